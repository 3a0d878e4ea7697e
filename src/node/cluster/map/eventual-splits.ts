/**
 * What the cluster map says of an eventual keyspace that is split (docs/adr/0024). Each new partition takes slots of one
 * old partition alone, and begins with the same replicas on the same nodes: each of these fills its heirs from its own disk.
 *
 * Invariant: as long as replicas are filled from those of a keyspace, these stay where they are.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { KeyspaceId, NodeId } from "../../../core/ids.js";
import { type ClusterMap, type Keyspace, PARTITIONS_MAX, partitionReplica } from "./cluster-map.js";
import { holdersIn } from "./moved-partitions.js";

/** The old partitions and the new ones. */
export interface Halves {
  readonly source: Keyspace;
  readonly target: Keyspace;
}

/** The old partition whose slots a new one takes. */
export const sourceOf = ({ source, target }: Halves, partition: number): number =>
  Math.floor((partition * source.partitions) / target.partitions);

/** Throws `MinikeyError` when the partitions cannot be cut into so many. */
export function checkEventualSplit(
  { name, partitions: now, moved = {} }: Keyspace,
  partitions: number,
): void {
  if (partitions % now !== 0) {
    const times = Math.min(Math.ceil(partitions / now), Math.floor(PARTITIONS_MAX / now));
    throw new MinikeyError(
      "BAD_REQUEST",
      `'${name}' is eventual, and each of its ${now} partitions is cut into equally many: ` +
        (times > 1 ? `take ${times * now} in place of ${partitions}` : "it cannot get more"),
    );
  }
  const isMoving = Object.values(moved).some(
    ({ coming = [], leaving, left }) => coming.length + leaving.length + left.length > 0,
  );
  if (!isMoving) return;
  const from = new Set(Object.values(moved).flatMap(({ leaving, left }) => leaving.concat(left)));
  const ifGone = `. They leave ${[...from].join(", ")}: a node that is away for good has to be removed first`;
  throw new MinikeyError(
    "CONFLICT",
    `replicas of '${name}' are moving to other nodes: try again when 'minikey status' shows none that does` +
      (from.size > 0 ? ifGone : ""),
  );
}

/** Where new partitions begin, and with whom. */
export function placedLike(
  source: Keyspace,
  partitions: number,
): Pick<Keyspace, "placement" | "founders" | "moved"> {
  const sources = Array.from({ length: partitions }, (_, i) =>
    Math.floor((i * source.partitions) / partitions),
  );
  const moved = Object.fromEntries(
    sources.flatMap((before, i) => {
      const one = source.moved?.[before];
      return one === undefined ? [] : [[i, one]];
    }),
  );
  return {
    placement: sources.map((before) => source.placement[before]),
    founders: source.founders,
    ...(source.moved === undefined ? {} : { moved }),
  };
}

/** The node needs its replicas of the old partitions no more, and deletes them. */
export const isLeftBehind = ({ hidden, copied }: Keyspace, node: NodeId): boolean =>
  hidden === "replaced" && copied?.includes(node) === true;

/** By old partition, the new ones whose replicas on `node` take over from the one that it has of the old. */
export function heirsOn(
  { members }: Pick<ClusterMap, "members">,
  split: Halves,
  node: NodeId,
): ReadonlyMap<number, readonly number[]> {
  const { source, target } = split;
  const heirs = new Map<number, number[]>();
  const member = members.find(({ id }) => id === node);
  if (member === undefined || isLeftBehind(source, node)) return heirs;
  for (let partition = 0; partition < target.partitions; partition += 1) {
    const before = sourceOf(split, partition);
    // One that was given the partition anew since has another id, and is filled by the others.
    const isHeir =
      holdersIn(target, partition).includes(node) &&
      holdersIn(source, before).includes(node) &&
      partitionReplica(member, target, partition) === partitionReplica(member, source, before);
    if (!isHeir) continue;
    const known = heirs.get(before);
    if (known === undefined) heirs.set(before, [partition]);
    else known.push(partition);
  }
  return heirs;
}

/** `node` has copied what it has: nearly all of it for a keyspace that is `filling`, and all for one that is replaced. */
export function withCopied(map: ClusterMap, id: KeyspaceId, node: NodeId): ClusterMap {
  const keyspace = map.keyspaces.find((one) => one.id === id);
  if (keyspace?.hidden === undefined || keyspace.copied?.includes(node) === true) return map;
  const next: Keyspace = { ...keyspace, copied: [...(keyspace.copied ?? []), node] };
  return { ...map, keyspaces: map.keyspaces.map((one) => (one === keyspace ? next : one)) };
}

/** `node` has nearly all to copy still, or again, as after a restart: nothing may take over before it has. */
export function withCopyingAgain(map: ClusterMap, id: KeyspaceId, node: NodeId): ClusterMap {
  const keyspace = map.keyspaces.find((one) => one.id === id);
  if (keyspace?.hidden !== "filling" || keyspace.copied?.includes(node) !== true) return map;
  const next: Keyspace = { ...keyspace, copied: keyspace.copied.filter((one) => one !== node) };
  return { ...map, keyspaces: map.keyspaces.map((one) => (one === keyspace ? next : one)) };
}

/** Of each partition some node has copied its replica: where all are away, the old one serves as soon as any is back. */
export const isCopiedSomewhere = (keyspace: Keyspace): boolean =>
  keyspace.placement.every((_, i) =>
    holdersIn(keyspace, i).some((node) => keyspace.copied?.includes(node) === true),
  );

/** The members with replicas of the hidden keyspace that have not said so yet. */
export function copyingIn({ members }: Pick<ClusterMap, "members">, keyspace: Keyspace): readonly NodeId[] {
  const { copied = [], placement } = keyspace;
  return members
    .map(({ id }) => id)
    .filter((id) => !copied.includes(id) && placement.some((_, i) => holdersIn(keyspace, i).includes(id)));
}
