/** Replicated expiry: the leader of a partition proposes to purge the keys that are due by the cluster's time. */

import type { BackgroundWork } from "../pacing/background-work.js";
import type { ClusterTime } from "../replication/cluster-time.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { Groups } from "../replication/groups.js";
import type { Requests } from "./requests.js";

/** Of one partition, under way at once. */
const PURGED_KEYS_MAX = 1_000;

export interface ExpiryParts {
  readonly groups: Groups;
  readonly requests: Requests;
  readonly time: ClusterTime;
  readonly background: BackgroundWork;
}

export class Expiry {
  readonly #parts: ExpiryParts;
  readonly #busy = new Set<GroupReplica>();

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  run(): void {
    const { groups, background } = this.#parts;
    for (const group of groups.all())
      if (this.#mayPurge(group)) background.add(() => this.#purgeDue(group), group);
  }

  #mayPurge(group: GroupReplica): boolean {
    const { groups, requests, time } = this.#parts;
    // A node that has heard of nobody may be hours off.
    if (!group.isLeader || !time.isSure || requests.isClosed || groups.get(group.id) !== group) return false;
    // In a partition that is closed by a split nothing can be removed.
    return !group.machine.transactions.isClosed && !this.#busy.has(group) && group.machine.view.hasExpiries;
  }

  #purgeDue(group: GroupReplica): void {
    if (!this.#mayPurge(group)) return;
    const { requests, time } = this.#parts;
    const due = group.machine.view.dueKeys(time.nowMs(), PURGED_KEYS_MAX);
    if (due.length === 0) return;
    this.#busy.add(group);
    let open = due.length;
    const onReply = () => {
      open -= 1;
      if (open === 0) this.#busy.delete(group);
    };
    for (const key of due) requests.purgeKey(group.id, key, onReply);
  }
}
