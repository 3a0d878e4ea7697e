/** Replicated expiry: the leader of a partition proposes to purge the keys that are due by the cluster's time. */

import { type Clock } from "../../ports/clock.js";
import { ExpiryPasses } from "../partition/expiry-passes.js";
import type { ClusterTime } from "../replication/cluster-time.js";
import { GroupReplica } from "../replication/group-replica.js";
import { Groups } from "../replication/groups.js";
import { Requests } from "./requests.js";

export class Expiry {
  readonly #groups: Groups;
  readonly #requests: Requests;
  readonly #time: ClusterTime;
  readonly #busy = new Set<GroupReplica>();
  readonly #passes: ExpiryPasses<GroupReplica>;

  constructor(groups: Groups, requests: Requests, time: ClusterTime, clock: Clock) {
    this.#groups = groups;
    this.#requests = requests;
    this.#time = time;
    this.#passes = new ExpiryPasses(clock, (group, countMax) => this.#purgeDue(group, countMax));
  }

  run(): void {
    this.#passes.begin(this.#groups.all());
  }

  #purgeDue(group: GroupReplica, countMax: number): number {
    // A node that has heard of nobody may be hours off.
    if (!group.isLeader || !this.#time.isSure || this.#requests.isClosed) return 0;
    // In a partition that is closed by a split nothing can be removed.
    if (group.machine.transactions.isClosed || this.#busy.has(group)) return 0;
    const due = group.machine.view.dueKeys(this.#time.nowMs(), countMax);
    if (due.length === 0) return 0;
    this.#busy.add(group);
    let open = due.length;
    const onReply = () => {
      open -= 1;
      if (open === 0) this.#busy.delete(group);
    };
    for (const key of due) this.#requests.purgeKey(group.id, key, onReply);
    return due.length;
  }
}
