/**
 * Which partitions of new keyspaces are starting: their nodes open the replicas and elect the first leaders. On busy
 * machines that takes longer than a fail-over, though no node is missing. Requests to such a partition wait.
 *
 * A partition is starting while all of this holds:
 * - Its keyspace came into this node's map less than `ELECTIONS_MS_MAX` ago.
 * - This node has not known it to have a leader.
 * - A majority of its nodes is heard.
 */
import { type GroupId, type KeyspaceId, keyspaceOf } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { ELECTIONS_MS_MAX, type ElectionsHost, hearsMajority } from "./elections.js";
import type { ClusterMap } from "./map/cluster-map.js";
import { groupIn } from "./router.js";

export interface NewPartitionsHost extends ElectionsHost {
  readonly clock: Pick<Clock, "monotonicMs">;
  map(): ClusterMap;
}

export class NewPartitions {
  readonly #host: NewPartitionsHost;
  /** Of the partitions that have had no leader yet: when their time is over. */
  readonly #untilMs = new Map<GroupId, number>();
  /** As seen last. */
  #map: ClusterMap | undefined;

  constructor(host: NewPartitionsHost) {
    this.#host = host;
  }

  /** To be told often, of each group that requests may go to. */
  note(group: GroupId, isServed: boolean): void {
    this.followMap();
    if (isServed) this.#untilMs.delete(group);
  }

  isStarting(group: GroupId): boolean {
    this.followMap();
    const untilMs = this.#untilMs.get(group);
    if (untilMs === undefined) return false;
    if (this.#host.clock.monotonicMs() >= untilMs) {
      this.#untilMs.delete(group);
      return false;
    }
    return hearsMajority(this.#host, group);
  }

  /** Also those of which nobody has told `note` that they have a leader. */
  startingIn(keyspace: KeyspaceId): readonly GroupId[] {
    this.followMap();
    if (this.#untilMs.size === 0) return [];
    return [...this.#untilMs.keys()].filter(
      (group) => keyspaceOf(group) === keyspace && this.isStarting(group),
    );
  }

  /** To be told of each map, too: the first must be seen by itself. */
  followMap(): void {
    const before = this.#map;
    const map = this.#host.map();
    if (map === before) return;
    this.#map = map;
    // The keyspaces of a node's first map may be of any age.
    if (before === undefined || before.epoch === 0) return;
    const nowMs = this.#host.clock.monotonicMs();
    for (const [group, untilMs] of this.#untilMs) if (nowMs >= untilMs) this.#untilMs.delete(group);
    for (const keyspace of map.keyspaces) {
      if (keyspace.id < before.nextKeyspace || keyspace.consistency !== "strong") continue;
      for (let partition = 0; partition < keyspace.partitions; partition += 1)
        this.#untilMs.set(groupIn(keyspace, partition), nowMs + ELECTIONS_MS_MAX);
    }
  }
}
