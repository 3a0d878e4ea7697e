/**
 * The cluster as clients of Redis Cluster are to see it: masters with their slots, and their replicas.
 *
 * Any node here takes any command and answers for all keys, so every division of the slots is right. By default every
 * node that is there is the master of the slots that it leads when leaders are spread (`leaders`): commands go straight to their leader, and
 * clients that turn only to other masters when one is gone find them. Such clients add up `DBSIZE`, `KEYS` and `SCAN`
 * over all masters. For who needs that, the node that is asked calls itself the master of all slots and the others its
 * replicas (`one`). docs/adr/0016-masters-for-cluster-clients.md says why both cannot be had.
 */
import { utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { KeyspaceId, NodeId } from "../../core/ids.js";
import { sha1 } from "../../core/sha1.js";
import type { ClusterStatus, Database, MemberInfo } from "../../node/protocol/database.js";
import { balanceLeaders } from "../../sharding/leaders.js";
import { SLOT_COUNT } from "../../sharding/slots.js";
import { presentId } from "../public-keyspaces.js";
import { findSlotHolders } from "./slot-holders.js";

export type SlotRange = readonly [first: number, last: number];

/** A master and what copies it. */
export interface Shard {
  readonly master: MemberInfo;
  readonly slots: readonly SlotRange[];
  /** Those that are heard and can be reached by clients. */
  readonly replicas: readonly MemberInfo[];
  /** The others: gone, or so new that nobody knows their address. */
  readonly absent: readonly MemberInfo[];
}

export interface Topology {
  /** That of the node that is asked first. */
  readonly shards: readonly [Shard, ...Shard[]];
  /** False for a node that is cut off from most others, where clients are to go elsewhere. */
  readonly isServing: boolean;
}

export interface TopologySource {
  readonly database: Pick<Database, "status">;
  readonly clusterMasters: "one" | "leaders";
}

const ALL_SLOTS: readonly SlotRange[] = [[0, SLOT_COUNT - 1]];

/** `reachedAt` is where the client that asks has found this node: told while the cluster knows no address of it. */
export function topologyOf(source: TopologySource, keyspace: KeyspaceId, reachedAt: string): Topology {
  const status = source.database.status();
  const { members, keyspaces } = status;
  const known = members.find((member) => member.self);
  if (known === undefined)
    throw new MinikeyError("NOT_READY", "this node is not a member of its cluster yet");
  const self = { ...known, respAddress: known.respAddress || reachedAt };
  const others = members.filter((member) => !member.self);
  const heard = 1 + others.filter((member) => member.state === "active").length;
  const isEventual = keyspaces.find(({ id }) => id === keyspace)?.consistency === "eventual";
  const isServing = isEventual || heard * 2 > members.length;
  if (source.clusterMasters === "leaders") {
    if (isServing) return { isServing, shards: shardsByLeader(status, keyspace, self, others) };
    return { isServing, shards: [alone(self, []), ...others.map((member) => alone(member, []))] };
  }
  const shard = {
    master: self,
    slots: isServing ? ALL_SLOTS : [],
    replicas: others.filter(isPresent),
    absent: others.filter((member) => !isPresent(member)),
  };
  return { isServing, shards: [shard] };
}

const alone = (master: MemberInfo, slots: readonly SlotRange[]): Shard => ({
  master,
  slots,
  replicas: [],
  absent: [],
});

/**
 * What nobody leads who can be reached, this node takes. Who leads nothing takes half from the node that has most:
 * clients keep an answer for long, and can only fall back on masters that it named. A node that is drained takes none: it is about to go.
 */
function shardsByLeader(
  status: ClusterStatus,
  keyspace: KeyspaceId,
  self: MemberInfo,
  others: readonly MemberInfo[],
): [Shard, ...Shard[]] {
  const present = new Set([self, ...others.filter(isPresent)].map(({ id }) => id));
  // In the order of the members, so that all nodes share out alike.
  const led = new Map<NodeId, SlotRange[]>(
    status.members.filter(({ id }) => present.has(id)).map(({ id }) => [id, []]),
  );
  const own = led.get(self.id)!;
  let next = 0;
  for (const { first, last, nodes } of findSlotHolders(
    withLeadersSpread(status, keyspace, present),
    keyspace,
  )) {
    if (first > next) own.push([next, first - 1]);
    (led.get(nodes[0]) ?? own).push([first, last]);
    next = last + 1;
  }
  if (next < SLOT_COUNT) own.push([next, SLOT_COUNT - 1]);
  const drained = new Set(status.members.filter(({ draining }) => draining).map(({ id }) => id));
  for (const [id, slots] of led) {
    if (slots.length === 0 && !drained.has(id)) slots.push(...takeHalf(mostSlots([...led.values()])));
  }
  return [alone(self, own), ...others.map((member) => alone(member, led.get(member.id) ?? []))];
}

/**
 * While one node is a keyspace's home (docs/adr/0036), clients that were sent to its leaders would keep it so. They are
 * spread by the placement alone: by who leads now, a client with one busy slot and its home would chase each other.
 */
function withLeadersSpread(
  status: ClusterStatus,
  selected: KeyspaceId,
  available: ReadonlySet<NodeId>,
): ClusterStatus {
  const keyspace = presentId(status, selected);
  const partitions = status.partitions.filter((partition) => partition.keyspace === keyspace);
  const placement = partitions.map(({ replicas }) => replicas.map(({ node }) => node));
  const leaders = partitions.map(({ leader }) => leader);
  if (balanceLeaders({ placement, current: leaders, available }).length === 0) return status;
  const current = placement.map((nodes, i) => leaders[i] && nodes.find((node) => available.has(node)));
  for (const { partition, to } of balanceLeaders({ placement, current, available })) current[partition] = to;
  for (const [i, leader] of current.entries()) partitions[i] = { ...partitions[i], leader };
  return { ...status, partitions };
}

const countSlots = (ranges: readonly SlotRange[]): number =>
  ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);

const mostSlots = (all: readonly SlotRange[][]): SlotRange[] =>
  all.reduce((most, ranges) => (countSlots(ranges) > countSlots(most) ? ranges : most));

/** Removes the upper half of the slots, and returns it. */
function takeHalf(ranges: SlotRange[]): SlotRange[] {
  const taken: SlotRange[] = [];
  let missing = Math.floor(countSlots(ranges) / 2);
  while (missing > 0) {
    const [first, last] = ranges.pop()!;
    const from = Math.max(first, last - missing + 1);
    if (from > first) ranges.push([first, from - 1]);
    taken.unshift([from, last]);
    missing -= last - from + 1;
  }
  return taken;
}

/** The other nodes that are there: they copy what this one leads. */
export const presentPeers = ({ members }: ClusterStatus): MemberInfo[] =>
  members.filter((member) => !member.self && isPresent(member));

function isPresent({ state, respAddress }: MemberInfo): boolean {
  return state === "active" && respAddress !== "";
}

/** 40 hexadecimal digits, as Redis names nodes: always the same for the same name. */
export function clusterNodeId(node: NodeId): string {
  return Array.from(sha1(utf8ToBytes(node)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
