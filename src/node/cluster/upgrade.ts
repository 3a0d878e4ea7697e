/**
 * When new formats begin: as soon as all nodes know them, or later, when somebody says so. Until then every node can go
 * back to the version before. The map has a bound (`formatsMax`), which every node also keeps in what it says of itself: so it
 * holds on those, too, that have not seen it yet.
 */
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import { pause } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import type { FormatsInfo } from "../protocol/database.js";
import { LOG_VERSION, type LogVersions } from "../replication/log-versions.js";
import type { ClusterMap } from "./map/cluster-map.js";
import type { MapReconciler } from "./map-reconciler.js";
import { changeAndSee } from "./seen-change.js";

export interface UpgradeParts {
  readonly clock: Clock;
  readonly versions: LogVersions;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
}

/** More than `LogVersions` takes to know what all nodes run. */
const SETTLE_MS = 7_500;
const LOOK_AGAIN_MS = 5;

export function formatsInfo({ versions, reconciler }: Omit<UpgradeParts, "clock">): FormatsInfo {
  return {
    inUse: versions.inUse,
    known: LOG_VERSION,
    held: reconciler.map.formatsMax !== undefined,
    older: versions.earlier,
  };
}

/** Resolves when this node keeps to them: then no other writes anything new. Rejects with `MinikeyError`. */
export async function holdFormats(parts: UpgradeParts): Promise<void> {
  await untilSettled(parts);
  const formatsMax = parts.versions.inUse;
  await changeAndSee(parts, (map) => (map.formatsMax === undefined ? { ...map, formatsMax } : map));
}

/** There is no way back from then on. Rejects with `MinikeyError`. */
export async function finishUpgrade(parts: UpgradeParts): Promise<void> {
  await changeAndSee(parts, (map) => {
    if (map.formatsMax === undefined) return map;
    const { formatsMax: _, ...rest } = map;
    return rest;
  });
}

/** What is written is less than this version knows as long as a node of an earlier one may be there. */
async function untilSettled({ clock, versions }: UpgradeParts): Promise<void> {
  const giveUpMs = clock.monotonicMs() + SETTLE_MS;
  while (!versions.isSettled) {
    if (clock.monotonicMs() > giveUpMs) {
      throw new MinikeyError("NOT_READY", "a node has yet to say which version it runs");
    }
    await pause(clock, LOOK_AGAIN_MS);
  }
}

/** What to do before anything that these nodes do not know, or that the upgrade's end is waited for with. */
export function upgradeFirst(
  { formatsMax }: Pick<ClusterMap, "formatsMax">,
  older: readonly NodeId[],
): string {
  if (formatsMax === undefined) return upgradeOrRemove(older);
  return "upgrade all nodes and type `minikey upgrade finish` first";
}

/** Who has died for good during the upgrade would be waited for. */
export function upgradeOrRemove(older: readonly NodeId[]): string {
  return `upgrade ${older.join(", ")} first; \`minikey node remove ID --force\` removes one that is gone for good`;
}
