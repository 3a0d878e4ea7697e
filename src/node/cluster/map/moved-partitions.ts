/**
 * The steps in which a partition goes from some nodes to others, as the cluster map has them (docs/adr/0019). Pure: a map
 * in, the changed one out, the same one when there is nothing to change.
 *
 *     placement ──withPlacement──▶ leaving ──withLeft──▶ left ──withDeleted──▶ (may be given it anew)
 *                                     └──withPlacement──▶ placement
 *
 * A new replica of an eventual partition is `coming`, too, until `withArrived`: so the map says at each moment which
 * replicas count for levels (`countedIn`). One that is wanted no more before it has counted goes to `left` at once.
 *
 * Invariants: no node is in two of the lists `placement`, `leaving` and `left`; `coming` is a part of `placement`, and
 * never all that hold the partition: when those that counted are gone for good, the new ones count as they are.
 */
import { assert } from "../../../core/assert.js";
import type { KeyspaceId, NodeId } from "../../../core/ids.js";
import type { ClusterMap, Keyspace, MovedPartition } from "./cluster-map.js";

/** The nodes whose replicas of a partition count: those that are to hold it, then those that are to hold it no more. */
export function holdersIn(keyspace: Keyspace, partition: number): readonly NodeId[] {
  const leaving = keyspace.moved?.[partition]?.leaving ?? [];
  return leaving.length === 0
    ? keyspace.placement[partition]
    : [...keyspace.placement[partition], ...leaving];
}

/** The nodes whose replicas of an eventual partition count for levels, those that are to hold it first. */
export function countedIn(keyspace: Keyspace, partition: number): readonly NodeId[] {
  const coming = keyspace.moved?.[partition]?.coming ?? [];
  const holders = holdersIn(keyspace, partition);
  return coming.length === 0 ? holders : holders.filter((node) => !coming.includes(node));
}

/** The nodes that a partition's group began with. */
export function firstNodesOf(keyspace: Keyspace, partition: number): readonly NodeId[] {
  return keyspace.moved?.[partition]?.first ?? keyspace.placement[partition];
}

/** `nodes` are to hold the partition from now on. None of them may still have to delete an earlier replica. */
export function withPlacement(
  map: ClusterMap,
  id: KeyspaceId,
  partition: number,
  nodes: readonly NodeId[],
): ClusterMap {
  return changePartition(map, id, partition, (keyspace, moved) => {
    const before = keyspace.placement[partition];
    if (before.length === nodes.length && before.every((node, i) => node === nodes[i])) return undefined;
    assert(!moved.left.some((node) => nodes.includes(node)), "a replica is deleted before it is given anew");
    const leaving = [...moved.leaving, ...before].filter((node) => !nodes.includes(node));
    if (keyspace.consistency === "strong") return { placement: [...nodes], moved: { ...moved, leaving } };
    const { coming = [] } = moved;
    const isNew = (node: NodeId) =>
      coming.includes(node) || !(before.includes(node) || moved.leaving.includes(node));
    const isDropped = (node: NodeId) =>
      coming.includes(node) && map.members.some((member) => member.id === node);
    return {
      placement: [...nodes],
      moved: {
        ...moved,
        coming: nodes.filter(isNew),
        leaving: leaving.filter((node) => !coming.includes(node)),
        left: [...moved.left, ...leaving.filter(isDropped)],
      },
    };
  });
}

/** The replica of `node` in an eventual partition has been filled, and counts from now on. */
export function withArrived(map: ClusterMap, id: KeyspaceId, partition: number, node: NodeId): ClusterMap {
  return changePartition(map, id, partition, (_, moved) => {
    if (moved.coming?.includes(node) !== true) return undefined;
    return { moved: { ...moved, coming: moved.coming.filter((one) => one !== node) } };
  });
}

/** The group counts those of `nodes` no more that were leaving. Who is no member any more has nothing to delete. */
export function withLeft(
  map: ClusterMap,
  id: KeyspaceId,
  partition: number,
  nodes: readonly NodeId[],
): ClusterMap {
  const isMember = (node: NodeId) => map.members.some((member) => member.id === node);
  return changePartition(map, id, partition, (_, moved) => {
    const gone = moved.leaving.filter((node) => nodes.includes(node));
    if (gone.length === 0) return undefined;
    const leaving = moved.leaving.filter((node) => !gone.includes(node));
    return { moved: { ...moved, leaving, left: [...moved.left, ...gone.filter(isMember)] } };
  });
}

/** `node` has durably deleted its replica: the next one that it gets has another id. */
export function withDeleted(map: ClusterMap, id: KeyspaceId, partition: number, node: NodeId): ClusterMap {
  return changePartition(map, id, partition, (_, moved) => {
    if (!moved.left.includes(node)) return undefined;
    const again = { ...moved.again, [node]: (moved.again[node] ?? 0) + 1 };
    return { moved: { ...moved, again, left: moved.left.filter((one) => one !== node) } };
  });
}

type Change = { readonly placement?: readonly NodeId[]; readonly moved: MovedPartition };

function changePartition(
  map: ClusterMap,
  id: KeyspaceId,
  partition: number,
  change: (keyspace: Keyspace, moved: MovedPartition) => Change | undefined,
): ClusterMap {
  const keyspace = map.keyspaces.find((one) => one.id === id);
  if (keyspace === undefined) return map;
  const unmoved = { first: keyspace.placement[partition], again: {}, leaving: [], left: [] };
  const changed = change(keyspace, keyspace.moved?.[partition] ?? unmoved);
  if (changed === undefined) return map;
  const placement =
    changed.placement === undefined
      ? keyspace.placement
      : keyspace.placement.with(partition, changed.placement);
  const moved = { ...keyspace.moved, [partition]: withSomeCounted(placement[partition], changed.moved) };
  const next: Keyspace = { ...keyspace, placement, moved };
  return { ...map, keyspaces: map.keyspaces.map((one) => (one === keyspace ? next : one)) };
}

function withSomeCounted(placement: readonly NodeId[], moved: MovedPartition): MovedPartition {
  const areAllComing = moved.leaving.length === 0 && moved.coming?.length === placement.length;
  return areAllComing ? { ...moved, coming: [] } : moved;
}
