/** The replicas that are being made, and those that are to follow: for whoever runs the cluster. Decides nothing. */
import { type GroupId, groupOf, type NodeId, partitionId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { CopyInfo, MovesInfo } from "../../protocol/database.js";
import type { ClusterMap } from "../map/cluster-map.js";
import { rebalancePaceOf } from "../map/rebalance-pace.js";
import { isPublic } from "../map/split-map.js";
import type { Sizes } from "../sizes.js";
import { MovePace } from "./move-pace.js";
import { type Places, type PlannedCopy, type PlannerView, plannedCopies } from "./placement-planner.js";

export interface MoveWatchParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly planner: PlannerView;
  readonly places: Places;
  readonly sizes: Pick<Sizes, "of">;
  /** Undefined while nobody has told. */
  sizeOf(group: GroupId): number | undefined;
}

const LOOK_MS = 500;
const WARN_AGAIN_MS = 60_000;

export class MoveWatch {
  readonly #parts: MoveWatchParts;
  readonly #pace: MovePace;
  readonly #warnedMs = new Map<NodeId, number>();
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: MoveWatchParts) {
    this.#parts = parts;
    this.#pace = new MovePace(parts.clock);
  }

  /** From time to time. The node that plans says in its log what holds moves up. */
  run(map: ClusterMap, isPlanning: boolean): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#lookedMs < LOOK_MS) return;
    this.#lookedMs = nowMs;
    this.#pace.look(this.#underWay(map), rebalancePaceOf(map));
    for (const { to, state, bytes } of isPlanning ? this.#planned(map) : []) {
      const warnedMs = this.#warnedMs.get(to) ?? Number.NEGATIVE_INFINITY;
      if (state !== "no-room" || nowMs - warnedMs < WARN_AGAIN_MS) continue;
      this.#warnedMs.set(to, nowMs);
      this.#parts.logger.warn("a replica waits: the disk of its node has no room for it", { to, bytes });
    }
  }

  /** Undefined when everything is in its place. */
  info(map: ClusterMap): MovesInfo | undefined {
    const copies = [...this.#underWay(map), ...this.#planned(map)];
    if (copies.length === 0) return undefined;
    return { copies, pace: rebalancePaceOf(map), secondsLeft: this.#pace.secondsFor(copies) };
  }

  #underWay({ keyspaces }: ClusterMap): CopyInfo[] {
    return keyspaces.filter(isPublic).flatMap((keyspace) =>
      Object.keys(keyspace.moved ?? {}).flatMap((name) => {
        const partition = Number(name);
        const nodes = this.#parts.planner.comingTo(groupOf(keyspace.id, partitionId(partition)));
        return (nodes ?? []).map((to) => this.#describe({ keyspace, partition, to }, true));
      }),
    );
  }

  #planned(map: ClusterMap): CopyInfo[] {
    return plannedCopies(map, this.#parts.planner, this.#parts.places)
      .filter(({ keyspace }) => isPublic(keyspace))
      .map((copy) => this.#describe(copy, false));
  }

  #describe({ keyspace: { id: keyspace }, partition, to }: PlannedCopy, hasBegun: boolean): CopyInfo {
    const { planner, sizes } = this.#parts;
    const group = groupOf(keyspace, partitionId(partition));
    const bytes = this.#parts.sizeOf(group) ?? 0;
    const copiedBytes = hasBegun ? Math.min(bytes, sizes.of(group, [to]) ?? 0) : 0;
    const waiting = planner.hasRoom(to, group) ? "waiting" : "no-room";
    return { keyspace, partition, to, state: hasBegun ? "copying" : waiting, bytes, copiedBytes };
  }
}
