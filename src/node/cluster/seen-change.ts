/** A change of the map that holds on the node that was asked when it is answered. */
import { pauseUntil } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import { notSeen } from "./followed-document.js";
import type { ClusterMap } from "./map/cluster-map.js";
import type { MapEditor } from "./map-editor.js";

/** A node follows the map within moments. */
const FOLLOW_MS = 2_500;
const LOOK_AGAIN_MS = 5;

interface SeenChangeParts {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly reconciler: { readonly map: ClusterMap; readonly editor: Pick<MapEditor, "update"> };
}

/** As `MapEditor.update`. Resolves when this node follows that map or a later one, in which somebody may have undone it. */
export async function changeAndSee(
  { clock, reconciler }: SeenChangeParts,
  make: (map: ClusterMap) => ClusterMap,
): Promise<void> {
  let epoch = 0;
  await reconciler.editor.update((map) => {
    const next = make(map);
    epoch = next === map ? map.epoch : map.epoch + 1;
    return next;
  });
  const isSeen = (): boolean => reconciler.map.epoch >= epoch;
  await pauseUntil(clock, isSeen, LOOK_AGAIN_MS, FOLLOW_MS);
  if (!isSeen()) throw notSeen();
}
