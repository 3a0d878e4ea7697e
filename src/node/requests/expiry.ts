/** Replicated expiry: the leader of a partition proposes to purge the keys that are due by the cluster's time. */
import type { ClusterTime } from "../replication/cluster-time.js";
import { GroupReplica } from "../replication/group-replica.js";
import { Groups } from "../replication/groups.js";
import { Requests } from "./requests.js";

/** Keys purged in one round of one partition. */
const PURGES_MAX = 1_000;

export class Expiry {
  readonly #groups: Groups;
  readonly #requests: Requests;
  readonly #time: ClusterTime;
  readonly #busy = new Set<GroupReplica>();

  constructor(groups: Groups, requests: Requests, time: ClusterTime) {
    this.#groups = groups;
    this.#requests = requests;
    this.#time = time;
  }

  run(): void {
    // A node that has heard of nobody may be hours off.
    if (!this.#time.isSure) return;
    for (const group of this.#groups.all()) {
      // In a partition that is closed by a split nothing can be removed.
      if (!group.isLeader || group.machine.transactions.isClosed) continue;
      if (!this.#busy.has(group)) this.#purgeDue(group);
    }
  }

  #purgeDue(group: GroupReplica): void {
    const due = group.machine.view.dueKeys(this.#time.nowMs(), PURGES_MAX);
    if (due.length === 0) return;
    this.#busy.add(group);
    let open = due.length;
    const onReply = () => {
      open -= 1;
      if (open === 0) this.#busy.delete(group);
    };
    for (const key of due) this.#requests.purgeKey(group.id, key, onReply);
  }
}
