/** The keyspace that operators race for. Under its name one generation follows another, each from a create to a drop. */
import { MinikeyError } from "../../../src/core/errors.js";
import type { KeyspaceId } from "../../../src/core/ids.js";
import type { ClusterMap, Keyspace } from "../../../src/node/cluster/map/cluster-map.js";
import { isPublic } from "../../../src/node/cluster/map/split-map.js";

export const NAME = "contested";
/** Keys that are always written together, to their generation's number. */
export const MARKS = ["m0", "m1", "m2", "m3"];
export const COUNTER = "count";
/** What they are in the backup that is restored. */
export const RESTORED = { mark: "restored", count: 1_000_000 } as const;

export const contestedIn = (map: ClusterMap | undefined): Keyspace | undefined =>
  map?.keyspaces.find((keyspace) => keyspace.name === NAME && isPublic(keyspace));

/** Its first id: splits and restores give it others. */
export const generationOf = ({ former, id }: Keyspace): KeyspaceId => former?.[0].id ?? id;

/** These are written to only while a restore is under way, and seldom: it often finds them empty. */
export const isQuiet = (keyspace: Keyspace): boolean => generationOf(keyspace) % 2 === 0;

/** Whoever loses a race is refused, and not told of a mistake of the node. */
export const isNodesMistake = (error: unknown): boolean =>
  !(error instanceof MinikeyError) || error.code === "INTERNAL";
