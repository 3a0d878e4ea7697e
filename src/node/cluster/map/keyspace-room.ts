/** How many keyspaces a cluster can have. One that is split takes the room and the id of another. */
import { MinikeyError } from "../../../core/errors.js";
import type { ClusterMap } from "./cluster-map.js";

/** At the same time. */
export const KEYSPACES_MAX = 1024;
/** The metadata group has the one above. */
const ID_MAX = 65_534;

/** Throws `MinikeyError` when the map takes no other keyspace, or not with that id. */
export function checkRoom({ keyspaces }: Pick<ClusterMap, "keyspaces">, id: number): void {
  if (keyspaces.length >= KEYSPACES_MAX) {
    throw new MinikeyError(
      "BAD_REQUEST",
      `a cluster has at most ${KEYSPACES_MAX} keyspaces, and one that is being split counts twice`,
    );
  }
  if (id > ID_MAX) {
    throw new MinikeyError(
      "BAD_REQUEST",
      `a cluster makes at most ${ID_MAX} keyspaces in its life, splits included`,
    );
  }
}
