/** Whether a request that finds no leader is to wait, or be refused: by what this node knows of the group's elections. */
import { type GroupId, type KeyspaceId, keyspaceOf } from "../../core/ids.js";
import type { Election, Report } from "../cluster/cluster-view.js";
import { hearsMajority } from "../cluster/elections.js";
import { NewPartitions } from "../cluster/new-partitions.js";
import type { Deadlines } from "./deadlines.js";
import { LeaderlessGroups, type Leadership } from "./leaderless-groups.js";
import type { RequestsHost } from "./requests-host.js";

export class LeaderWatch {
  readonly #host: RequestsHost;
  readonly #isServed: (group: GroupId) => boolean;
  readonly #leaderless: LeaderlessGroups;
  readonly #new: NewPartitions;
  readonly #deadlines: Deadlines;

  constructor(host: RequestsHost, deadlines: Deadlines, isServed: (group: GroupId) => boolean) {
    this.#host = host;
    this.#deadlines = deadlines;
    this.#isServed = isServed;
    this.#leaderless = new LeaderlessGroups(host.clock);
    this.#new = new NewPartitions(host);
  }

  /** To be called often. Also looks at groups that nothing was asked of: the first request is refused as soon as the next. */
  look(asked: Iterable<GroupId>): void {
    for (const { id } of this.#host.replicas()) this.#lookAt(id);
    for (const id of asked) this.#lookAt(id);
    // Locks in the groups that were asked may be waiting for any other.
    for (const id of this.#host.view.electing()) this.#deadlines.notePause(keyspaceOf(id));
  }

  onNewMap(): void {
    this.#new.followMap();
  }

  forget(group: GroupId): void {
    this.#leaderless.forget(group);
    this.#deadlines.forget(keyspaceOf(group));
  }

  isLost(group: GroupId): boolean {
    return this.#leaderless.isLost(group) && !this.#new.isStarting(group);
  }

  isElecting(group: GroupId): boolean {
    return this.#new.isStarting(group) || this.#leaderless.isElecting(group);
  }

  hearsMajority(group: GroupId): boolean {
    return hearsMajority(this.#host, group);
  }

  /** Its requests, or its entries, may be waiting in a full connection; or its answers, for this node that has stood still. */
  isCongested(group: GroupId): boolean {
    const { congestion } = this.#host;
    if (congestion.hasJustStoodStill) return true;
    const leader = congestion.isAnywhere ? this.#host.leaderOf(group) : undefined;
    return leader !== undefined && congestion.isAt(leader) && hearsMajority(this.#host, group);
  }

  isAnyStarting(keyspace: KeyspaceId): boolean {
    return this.#new.startingIn(keyspace).some((group) => !this.#isServed(group));
  }

  /** For nodes without a replica. What others have reported is not passed on. */
  news(): Pick<Report, "electing"> {
    const electing: Election[] = [];
    for (const group of this.#leaderless.electing()) {
      const replica = this.#host.replica(group);
      if (replica !== undefined) electing.push([group, replica.core.term]);
    }
    return electing.length === 0 ? {} : { electing };
  }

  #lookAt(group: GroupId): void {
    const leadership = this.#leadershipOf(group);
    this.#leaderless.note(group, leadership);
    this.#new.note(group, leadership === "served");
    if (this.#leaderless.isElecting(group) || this.isCongested(group))
      this.#deadlines.notePause(keyspaceOf(group));
  }

  #leadershipOf(group: GroupId): Leadership {
    const replica = this.#host.replica(group);
    // Without a replica the last leader counts as serving while it is connected, also when it hangs or has handed over.
    const isReported = replica === undefined && this.#host.view.isElecting(group);
    if (!isReported && this.#isServed(group)) return "served";
    const isElecting = isReported || replica?.core.isElecting === true;
    return isElecting && hearsMajority(this.#host, group) ? "electing" : "missing";
  }
}
