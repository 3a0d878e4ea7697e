/**
 * Has the cluster map say in which zone this node is, as it was told at its start: replicas are kept apart by it. The map is
 * written as a whole, and only when all nodes place replicas by what it says.
 */
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { type LogVersions, MOVES } from "../replication/log-versions.js";
import type { ClusterMap } from "./map/cluster-map.js";
import { memberNamed } from "./map/members.js";
import type { MapReconciler } from "./map-reconciler.js";

export interface OwnZoneParts {
  readonly self: NodeId;
  /** Undefined for none. */
  readonly zone?: string | undefined;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  readonly versions: Pick<LogVersions, "canAllApply">;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
}

const AGAIN_MS = 1_000;

export class OwnZone {
  readonly #parts: OwnZoneParts;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: OwnZoneParts) {
    this.#parts = parts;
  }

  /** From time to time. */
  run(): void {
    const { clock, logger, reconciler, self, versions, zone } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#askedMs < AGAIN_MS || withZone(reconciler.map, self, zone) === reconciler.map) return;
    if (!versions.canAllApply(MOVES)) return;
    this.#askedMs = nowMs;
    reconciler.editor
      .update((map) => withZone(map, self, zone))
      .catch((error: unknown) => {
        logger.debug("the map could not be told this node's zone yet", { error: String(error) });
      });
  }
}

/** The same map when that is what it says. */
function withZone(map: ClusterMap, id: NodeId, zone: string | undefined): ClusterMap {
  const member = memberNamed(map, id);
  if (member === undefined || member.zone === zone) return map;
  const { zone: _, ...rest } = member;
  const next = zone === undefined ? rest : { ...rest, zone };
  return { ...map, members: map.members.map((one) => (one === member ? next : one)) };
}
