/** Whether a request that finds no leader is to wait, or be refused: by what this node knows of the group's elections. */
import { type GroupId, type KeyspaceId, keyspaceOf } from "../../core/ids.js";
import { within } from "../../core/within.js";
import { hearsMajority, NewPartitions } from "../cluster/new-partitions.js";
import { LeaderlessGroups, type Leadership } from "./leaderless-groups.js";
import { STEPS_GRACE_MS } from "./request-clock.js";
import type { RequestsHost } from "./requests-host.js";

export class LeaderWatch {
  readonly #host: RequestsHost;
  readonly #isServed: (group: GroupId) => boolean;
  readonly #leaderless: LeaderlessGroups;
  readonly #new: NewPartitions;
  /** When one of the keyspace's groups was last seen electing. */
  readonly #electingMs = new Map<KeyspaceId, number>();

  constructor(host: RequestsHost, isServed: (group: GroupId) => boolean) {
    this.#host = host;
    this.#isServed = isServed;
    this.#leaderless = new LeaderlessGroups(host.clock);
    this.#new = new NewPartitions(host);
  }

  /** To be called often. Also looks at groups that nothing was asked of: the first request is refused as soon as the next. */
  look(asked: Iterable<GroupId>): void {
    for (const { id } of this.#host.replicas()) this.#lookAt(id);
    for (const id of asked) this.#lookAt(id);
  }

  onNewMap(): void {
    this.#new.followMap();
  }

  forget(group: GroupId): void {
    this.#leaderless.forget(group);
    this.#electingMs.delete(keyspaceOf(group));
  }

  isLost(group: GroupId): boolean {
    return this.#leaderless.isLost(group) && !this.#new.isStarting(group);
  }

  isElecting(group: GroupId): boolean {
    return this.#new.isStarting(group) || this.#leaderless.isElecting(group);
  }

  isAnyStarting(keyspace: KeyspaceId): boolean {
    return this.#new.startingIn(keyspace).some((group) => !this.#isServed(group));
  }

  /** What a commit over partitions gives, or undefined when it is not over in time. That begins anew after an election. */
  awaitCommit<T>(keyspace: KeyspaceId, timeMs: number, commit: Promise<T>): Promise<T | undefined> {
    return within(this.#host.clock, timeMs + STEPS_GRACE_MS, commit, () => this.sinceElectionMs(keyspace));
  }

  /** Since one of the keyspace's groups was last seen electing; infinite when none ever was. */
  sinceElectionMs(keyspace: KeyspaceId): number {
    return this.#host.clock.monotonicMs() - (this.#electingMs.get(keyspace) ?? Number.NEGATIVE_INFINITY);
  }

  #lookAt(group: GroupId): void {
    const leadership = this.#leadershipOf(group);
    this.#leaderless.note(group, leadership);
    this.#new.note(group, leadership === "served");
    if (this.#leaderless.isElecting(group))
      this.#electingMs.set(keyspaceOf(group), this.#host.clock.monotonicMs());
  }

  #leadershipOf(group: GroupId): Leadership {
    if (this.#isServed(group)) return "served";
    const isElecting = this.#host.replica(group)?.core.isElecting === true;
    return isElecting && hearsMajority(this.#host, group) ? "electing" : "missing";
  }
}
