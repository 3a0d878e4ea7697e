/**
 * The steps in which a keyspace gets more partitions, as the cluster map has them (docs/adr/0024). Pure: a map in, the
 * changed one out, the same one when there is nothing to change.
 *
 *     default ──withSplit──▶ default, and a hidden one that is filled from it
 *                                │ withGivenUp, withCalledOff ──▶ default
 *                                ▼ withTakenOver
 *                            default with the new partitions, and the old ones, hidden ──withoutReplaced──▶ default
 *
 * The new partitions are those of another keyspace, with an id of its own. It takes over the name and the number at one
 * moment; connections that know the former id are led on to it.
 *
 * Invariant: a hidden keyspace has the other one, whose place it takes or has left, in the map; else it goes. Those that are
 * filled from a backup (restore-map.ts) are hidden, too, and have rules of their own.
 */
import { MinikeyError } from "../../../core/errors.js";
import { type KeyspaceId, keyspaceId, type NodeId } from "../../../core/ids.js";
import { shorten } from "../../../core/text.js";
import { upgradeFirst } from "../upgrade.js";
import {
  type ClusterMap,
  foundersIn,
  type Keyspace,
  makeKeyspace,
  numberOf,
  PARTITIONS_MAX,
} from "./cluster-map.js";
import { checkEventualSplit, copyingIn, placedLike } from "./eventual-splits.js";
import { checkRoom } from "./keyspace-room.js";

/** Of a name that an error repeats. */
const NAME_LENGTH_MAX = 64;

/** What clients know of. */
export const isPublic = ({ hidden }: Keyspace): boolean => hidden === undefined;

/** The keyspace that this one is, or was, filled from. */
export const replacedBy = ({ former }: Keyspace): KeyspaceId | undefined => former?.at(-1)?.id;

/** A keyspace on its way to more partitions. */
export interface KeyspaceSplit {
  readonly source: Keyspace;
  readonly target: Keyspace;
  /** The new partitions are the keyspace now. */
  readonly isTakenOver: boolean;
}

export function splitsIn({ keyspaces }: Pick<ClusterMap, "keyspaces">): KeyspaceSplit[] {
  if (keyspaces.every(isPublic)) return [];
  return keyspaces.flatMap((target) => {
    const source = keyspaces.find(({ id }) => id === replacedBy(target));
    return source === undefined || target.hidden === "restoring"
      ? []
      : [{ source, target, isTakenOver: source.hidden === "replaced" }];
  });
}

/** Replicas of an eventual keyspace stay where they are as long as others are filled from them. */
export const isPinned = (map: Pick<ClusterMap, "keyspaces">, { id, consistency }: Keyspace): boolean =>
  consistency === "eventual" &&
  splitsIn(map).some(
    ({ source, target, isTakenOver }) => source.id === id || (target.id === id && !isTakenOver),
  );

/** `nodesWithout`: nodes that do not know of splits. Throws `MinikeyError` when it cannot be. */
export function withSplit(
  map: ClusterMap,
  name: string,
  partitions: number,
  nodesWithout: readonly NodeId[],
  away: readonly NodeId[] = [],
): ClusterMap {
  const source = map.keyspaces.find((keyspace) => keyspace.name === name && isPublic(keyspace));
  if (source === undefined) throw new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${name}'`);
  const problem = problemOf(source, partitions);
  if (problem !== undefined) throw new MinikeyError("BAD_REQUEST", problem);
  const running = splitsIn(map).find(({ source: one, target }) => one === source || target === source);
  if (running !== undefined) throw isSplitAlready(map, name, running);
  if (map.keyspaces.some((one) => one.hidden === "restoring" && replacedBy(one) === source.id)) {
    throw new MinikeyError("CONFLICT", `the keyspace '${name}' is being restored just now: try again`);
  }
  if (nodesWithout.length > 0) {
    throw new MinikeyError(
      "UNSUPPORTED",
      `keyspaces cannot be split while nodes run an earlier version: ${upgradeFirst(map, nodesWithout)}`,
    );
  }
  if (source.consistency === "eventual") checkEventualSplit(source, partitions);
  checkRoom(map, map.nextKeyspace);
  const { consistency, storage, replicas, former = [] } = source;
  const id = keyspaceId(map.nextKeyspace);
  const wanted = { id, name: hiddenName(name, partitions), consistency, storage, replicas, partitions };
  const target: Keyspace = {
    ...makeKeyspace(map, wanted, { away }),
    ...(consistency === "eventual" ? placedLike(source, partitions) : {}),
    former: [...former, { id: source.id, partitions: source.partitions }],
    hidden: "filling",
  };
  return { ...map, nextKeyspace: target.id + 1, keyspaces: [...map.keyspaces, target] };
}

function problemOf({ name, partitions: now }: Keyspace, partitions: number): string | undefined {
  if (!Number.isInteger(partitions) || partitions < 1 || partitions > PARTITIONS_MAX) {
    return `partitions must be 1 to ${PARTITIONS_MAX}, got ${partitions}`;
  }
  if (partitions > now) return undefined;
  return `'${name}' has ${now} partitions, and can only get more, not ${partitions}`;
}

function isSplitAlready(map: ClusterMap, name: string, { source, isTakenOver }: KeyspaceSplit): MinikeyError {
  const awaited = isTakenOver && source.consistency === "eventual" ? copyingIn(map, source) : [];
  let advice = "'minikey status' shows how far";
  if (isTakenOver) advice = "that is over in a moment";
  if (awaited.length > 0) {
    advice = `${awaited.join(", ")} has yet to take over what it holds; if it is down, start it or remove it`;
  }
  return new MinikeyError("CONFLICT", `'${name}' is being split already: ${advice}`);
}

/** No name that anybody can give. */
const hiddenName = (name: string, partitions: number): string => `${name}:${partitions}`;

/** The keyspace's new partitions take its place. */
export function withTakenOver(map: ClusterMap, id: KeyspaceId): ClusterMap {
  const split = splitsIn(map).find(({ target }) => target.id === id);
  if (split === undefined || split.isTakenOver) return map;
  const { source, target } = split;
  const { hidden: _, copied: __, ...shown } = target;
  const { number: ___, ...unnumbered } = source;
  const { name, replicas } = source;
  const next: Keyspace = { ...shown, name, number: numberOf(source), replicas };
  const replaced: Keyspace = {
    ...unnumbered,
    name: hiddenName(name, source.partitions),
    hidden: "replaced",
  };
  const others = map.keyspaces.filter((keyspace) => keyspace !== target);
  return {
    ...map,
    // The first keyspace tells no more who the founders were.
    founders: foundersIn(map),
    keyspaces: [...others.map((keyspace) => (keyspace === source ? next : keyspace)), replaced],
  };
}

/** The split is not to be: the keyspace stays as it is. */
export function withGivenUp(map: ClusterMap, id: KeyspaceId): ClusterMap {
  return without(map, (keyspace) => keyspace.id === id && keyspace.hidden === "filling");
}

/** Whoever runs the cluster does not want the split any more. Throws `MinikeyError` when it is too late. */
export function withCalledOff(map: ClusterMap, name: string): ClusterMap {
  const keyspace = map.keyspaces.find((one) => one.name === name && isPublic(one));
  if (keyspace === undefined) {
    throw new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${shorten(name, NAME_LENGTH_MAX)}'`);
  }
  const split = splitsIn(map).find(({ source, target }) => source === keyspace || target === keyspace);
  if (split === undefined) throw new MinikeyError("BAD_REQUEST", `'${name}' is not being split`);
  if (!split.isTakenOver) return withGivenUp(map, split.target.id);
  throw new MinikeyError(
    "UNSUPPORTED",
    `the new partitions of '${name}' have taken over already: the split cannot be called off any more`,
  );
}

/** All new partitions are complete, and nobody needs the old ones. */
export function withoutReplaced(map: ClusterMap, id: KeyspaceId): ClusterMap {
  return without(map, (keyspace) => keyspace.id === id && keyspace.hidden === "replaced");
}

/** Without what belongs to keyspaces that were dropped while they were split. */
export function withoutOrphans(map: ClusterMap): ClusterMap {
  if (map.keyspaces.every(isPublic)) return map;
  const splits = splitsIn(map);
  return without(
    map,
    (keyspace) =>
      !isPublic(keyspace) &&
      keyspace.hidden !== "restoring" &&
      !splits.some((one) => one.source === keyspace || one.target === keyspace),
  );
}

function without(map: ClusterMap, isGone: (keyspace: Keyspace) => boolean): ClusterMap {
  const keyspaces = map.keyspaces.filter((keyspace) => !isGone(keyspace));
  return keyspaces.length === map.keyspaces.length ? map : { ...map, keyspaces };
}
