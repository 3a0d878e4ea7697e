/**
 * Shares the slots out among the masters that clients of Redis Cluster see (`topology.ts`).
 *
 * Every node shares them out alike, whoever leads at the moment: a client that found another master for a slot between
 * `WATCH` and `EXEC` would lose its watch. A node that is there keeps its own slots; those of the absent are shared out.
 */
import type { NodeId } from "../../core/ids.js";
import type { MemberInfo, PartitionInfo } from "../../node/protocol/database.js";
import { preferredLeaders } from "../../sharding/leaders.js";
import { SLOT_COUNT } from "../../sharding/slots.js";

export type SlotRange = readonly [first: number, last: number];

export const ALL_SLOTS: SlotRange = [0, SLOT_COUNT - 1];

/** Slots with the nodes that hold them. */
interface Share {
  readonly range: SlotRange;
  readonly holders: readonly NodeId[];
}

/** The slots of each of the `present` members, of which there is one at least. `partitions` are those of one keyspace. */
export function slotsByMaster(
  members: readonly MemberInfo[],
  partitions: readonly PartitionInfo[],
  present: ReadonlySet<NodeId>,
): Map<NodeId, SlotRange[]> {
  const masters = staying(members.filter(({ id }) => present.has(id))).map(({ id }) => id);
  const slots = new Map(masters.map((id): [NodeId, SlotRange[]] => [id, []]));
  for (const [id, shares] of shareOut(staying(members), partitions)) {
    for (const [i, { range, holders }] of shares.entries()) {
      slots.get(slots.has(id) ? id : heirOf(i, holders, masters))!.push(range);
    }
  }
  for (const ranges of slots.values()) ranges.sort(([a], [b]) => a - b);
  return slots;
}

/** A node that is drained is about to go: it is no master while there is another. */
export function staying(members: readonly MemberInfo[]): readonly MemberInfo[] {
  const others = members.filter(({ draining }) => !draining);
  return others.length > 0 ? others : members;
}

/**
 * While all are there. Who is to lead nothing takes half from the node that has most: clients keep an answer for long,
 * and can only fall back on masters that it named.
 */
function shareOut(
  members: readonly MemberInfo[],
  partitions: readonly PartitionInfo[],
): Map<NodeId, Share[]> {
  const shares = new Map(members.map(({ id }): [NodeId, Share[]] => [id, []]));
  const placement = partitions.map(({ replicas }) =>
    replicas.map(({ node }) => node).filter((node) => shares.has(node)),
  );
  for (const [i, leader = members[0].id] of preferredLeaders(placement).entries()) {
    shares.get(leader)!.push(...partitions[i].slots.map((range) => ({ range, holders: placement[i] })));
  }
  if (partitions.length === 0) shares.set(members[0].id, [{ range: ALL_SLOTS, holders: [] }]);
  for (const own of shares.values()) {
    if (own.length > 0) continue;
    own.push(...takeHalf([...shares.values()].reduce((a, b) => (countSlots(b) > countSlots(a) ? b : a))));
  }
  return shares;
}

/** Masters take the shares of a node that is gone in turns: those that hold the share, if any does. */
function heirOf(turn: number, holders: readonly NodeId[], masters: readonly NodeId[]): NodeId {
  const holding = masters.filter((id) => holders.includes(id));
  const heirs = holding.length > 0 ? holding : masters;
  return heirs[turn % heirs.length];
}

const countSlots = (shares: readonly Share[]): number =>
  shares.reduce((sum, { range: [first, last] }) => sum + last - first + 1, 0);

/** Removes the upper half of the slots, and returns it. */
function takeHalf(shares: Share[]): Share[] {
  const taken: Share[] = [];
  let missing = Math.floor(countSlots(shares) / 2);
  while (missing > 0) {
    const { range, holders } = shares.pop()!;
    const [first, last] = range;
    const from = Math.max(first, last - missing + 1);
    if (from > first) shares.push({ range: [first, from - 1], holders });
    taken.unshift({ range: [from, last], holders });
    missing -= last - from + 1;
  }
  return taken;
}
