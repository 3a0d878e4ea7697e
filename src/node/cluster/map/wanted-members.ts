/** Which replicas are to be members of a group, and which of them vote, as the cluster map has it. Pure. */
import type { NodeId, ReplicaId } from "../../../core/ids.js";
import { type LogVersions, MOVES } from "../../replication/log-versions.js";
import type { WantedMembers } from "../../replication/next-configuration.js";
import {
  type ClusterMap,
  type Keyspace,
  type Member,
  memberReplica,
  partitionReplica,
} from "./cluster-map.js";

/** Beyond, more voters make each change of the map slower and lose no fewer nodes that anybody expects to lose. */
const METADATA_VOTERS_MAX = 5;

/** Of a partition of a strong keyspace. */
export function partitionMembers(map: ClusterMap, keyspace: Keyspace, partition: number): WantedMembers {
  const replicasOn = (nodes: readonly NodeId[]): ReplicaId[] =>
    nodes.flatMap((node) => {
      const member = map.members.find(({ id }) => id === node);
      return member === undefined ? [] : [partitionReplica(member, keyspace, partition)];
    });
  return {
    voters: replicasOn(keyspace.placement[partition]),
    leaving: replicasOn(keyspace.moved?.[partition]?.leaving ?? []),
    learners: [],
  };
}

/**
 * The same while a third copy is expected: the second waits for it without a vote. A partition goes on when its second copy
 * is lost, as long as that does not vote; of two that do, it needs both.
 */
export function untilThird(wanted: WantedMembers, votersNow: readonly ReplicaId[]): WantedMembers {
  const others = wanted.voters.filter((replica) => !votersNow.includes(replica));
  const isPair = votersNow.length === 1 && wanted.voters.length === 2 && others.length === 1;
  return isPair ? { voters: votersNow, leaving: [], learners: others } : wanted;
}

/** What is known of the members beside the map. */
export interface MemberStates {
  /** Can be heard. */
  isActive(node: NodeId): boolean;
  /** Was not heard for so long that others take its place. */
  isGone(node: NodeId): boolean;
}

/**
 * Of the metadata group: a replica on every member, of which up to three all vote, and an odd number of more. Whoever
 * votes does so as long as it can be expected to: members that drain, and those that are gone, are replaced.
 */
export function metadataMembers(
  map: ClusterMap,
  votersNow: readonly ReplicaId[],
  states: MemberStates,
): WantedMembers {
  const staying = map.members.filter(({ isDraining }) => isDraining !== true);
  const candidates = staying.length === 0 ? map.members : staying;
  const present = candidates.filter(({ id }) => !states.isGone(id));
  // Without anybody to take its place, one that is gone keeps it.
  const count = votersFor(Math.max(present.length, Math.min(candidates.length, 3)));
  const rankOf = (member: ClusterMap["members"][number]): number => {
    if (states.isGone(member.id)) return 3;
    if (votersNow.includes(memberReplica(member))) return 0;
    return states.isActive(member.id) ? 1 : 2;
  };
  const ranked = candidates.toSorted((a, b) => rankOf(a) - rankOf(b) || a.number - b.number);
  const here = ranked.filter(({ id }) => !states.isGone(id));
  const choose = (votes: number) => [...spread(here, votes), ...ranked.slice(here.length)].slice(0, votes);
  const most = choose(count);
  // Three in three zones outlive any of them, and five of which one zone has three do not.
  const isBetterWithThree = hasZoneWithMajority(most) && new Set(here.map(zoneOf)).size >= 3;
  const voters = (isBetterWithThree ? choose(3) : most).map(memberReplica);
  const others = map.members.map(memberReplica).filter((replica) => !voters.includes(replica));
  return { voters: voters.sort((a, b) => a - b), leaving: others, learners: others };
}

/** One without a zone is a place of its own. */
const zoneOf = ({ id, zone }: Member): string => (zone === undefined ? `node ${id}` : `zone ${zone}`);

function hasZoneWithMajority(voters: readonly Member[]): boolean {
  const zones = voters.map(zoneOf);
  return zones.some((zone) => zones.filter((other) => other === zone).length * 2 > zones.length);
}

/** In another order: the first `count` are as far apart as can be, so that the loss of a zone is not that of the map. */
function spread(ranked: readonly Member[], count: number): readonly Member[] {
  const inZoneMax = Math.ceil(count / new Set(ranked.map(zoneOf)).size);
  const taken = new Map<string, number>();
  const isFirst = (member: Member): boolean => {
    const inZone = taken.get(zoneOf(member)) ?? 0;
    taken.set(zoneOf(member), inZone + 1);
    return inZone < inZoneMax;
  };
  const first = ranked.filter(isFirst);
  return [...first, ...ranked.filter((member) => !first.includes(member))];
}

function votersFor(members: number): number {
  if (members <= 3) return members;
  return Math.min(METADATA_VOTERS_MAX, members % 2 === 0 ? members - 1 : members);
}

/**
 * The same while the cluster is upgraded: nodes of earlier releases expect to vote. While it is not known what all nodes run,
 * as for a moment after each start, those vote who do, and the others learn: a new node says nothing before it has the map.
 */
export function metadataMembersIn(
  versions: Pick<LogVersions, "canAllApply" | "olderThan">,
  map: ClusterMap,
  votersNow: readonly ReplicaId[],
  states: MemberStates,
): WantedMembers {
  if (versions.canAllApply(MOVES)) return metadataMembers(map, votersNow, states);
  const all = map.members.map(memberReplica);
  const isUpgrade = (versions.olderThan(MOVES) ?? []).length > 0;
  const voters = isUpgrade ? all : all.filter((replica) => votersNow.includes(replica));
  return { voters, leaving: [], learners: all.filter((replica) => !voters.includes(replica)) };
}
