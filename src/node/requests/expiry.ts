/** Replicated expiry: the leader of a partition proposes to purge the keys that are due by the cluster's time. */

import { type Reply } from "../../commands/reply.js";
import { MinikeyError } from "../../core/errors.js";
import type { BackgroundWork } from "../pacing/background-work.js";
import type { ClusterTime } from "../replication/cluster-time.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { Groups } from "../replication/groups.js";
import { BATCH_KEYS_MAX, PurgePace } from "./purge-pace.js";
import type { Requests } from "./requests.js";

export interface ExpiryParts {
  readonly groups: Groups;
  readonly requests: Requests;
  readonly time: ClusterTime;
  readonly background: BackgroundWork;
}

export class Expiry {
  readonly #parts: ExpiryParts;
  readonly #busy = new Set<GroupReplica>();
  readonly #pace = new PurgePace<GroupReplica>();

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  run(): void {
    this.#pace.keepOnly((group) => this.#mayPurge(group));
    for (const group of this.#parts.groups.all()) this.#purgeSoon(group);
  }

  #purgeSoon(group: GroupReplica): void {
    if (this.#mayPurge(group) && !this.#busy.has(group))
      this.#parts.background.add(() => this.#purgeDue(group), group);
  }

  #mayPurge(group: GroupReplica): boolean {
    const { groups, requests, time } = this.#parts;
    // A node that has heard of nobody may be hours off.
    if (!group.isLeader || !time.isSure || requests.isClosed || groups.get(group.id) !== group) return false;
    // In a partition that is closed by a split nothing can be removed.
    return !group.machine.transactions.isClosed && group.machine.view.hasExpiries;
  }

  #purgeDue(group: GroupReplica): void {
    if (!this.#mayPurge(group)) return;
    const { requests, time } = this.#parts;
    const { view } = group.machine;
    const isCold = requests.preloader?.holds(group.id) === true && requests.preloader.isCold;
    const countMax = this.#pace.keysMax(group, view, isCold);
    const due = view.dueKeys(time.nowMs(), countMax);
    this.#pace.onBatch(group, view, due.length);
    if (due.length === 0) return;
    this.#busy.add(group);
    let open = due.length;
    const onReply = (reply: Reply): void => {
      if (reply instanceof MinikeyError) this.#pace.onFailed(group);
      open -= 1;
      if (open > 0) return;
      this.#busy.delete(group);
      // The replicas set the pace of small batches, and not the ticks.
      if (reply === 1 && due.length === countMax && countMax < BATCH_KEYS_MAX) this.#purgeSoon(group);
    };
    for (const key of due) requests.purgeKey(group.id, key, onReply);
  }
}
