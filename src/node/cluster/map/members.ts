/**
 * Who belongs to the cluster, as the map has it: members enter, are drained, and leave. Pure: a map in, the changed one
 * out, the same one when there is nothing to change. What cannot be is thrown as `MinikeyError`.
 *
 * Invariant: a member's number is never given twice, also after the member has left (`nextMember`). A replica is told by
 * it, and whoever was away may still speak of an earlier one.
 */
import { MinikeyError } from "../../../core/errors.js";
import { type NodeId, nodeId } from "../../../core/ids.js";
import { shorten } from "../../../core/text.js";
import { type ClusterMap, type Keyspace, type Member, memberReplica, newMember } from "./cluster-map.js";
import { isLeftBehind } from "./eventual-splits.js";
import { countedIn, holdersIn, withDeleted, withLeft, withPlacement } from "./moved-partitions.js";

/** At the same time. */
export const MEMBERS_MAX = 256;
/** What a replica's id has room for. */
const NUMBER_MAX = 65_535;
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
const ADDRESS_LENGTH_MAX = 300;
/** Remembered: whoever left before them has been told long since, or finds nobody to listen. */
const REMOVED_MAX = 256;
/** Of a name that an error repeats. */
const NAME_LENGTH_MAX = 64;

export interface Newcomer {
  /** Empty for the next free one of n1, n2 and so on. */
  readonly id: string;
  /** Names its disk. */
  readonly disk: string;
  readonly peerAddress: string;
}

/** Asked twice for the same disk, it says the same. */
export function withMember(map: ClusterMap, { id, disk, peerAddress }: Newcomer): ClusterMap {
  const known = map.members.find((member) => member.disk === disk);
  if (known !== undefined) {
    if (id === "" || id === known.id) return map;
    throw refusal(`its data directory has entered as ${known.id}: start it with --id ${known.id}`);
  }
  if (map.members.some((member) => member.id === id)) {
    throw refusal(`the cluster has a member ${id} already: choose another --id`);
  }
  if (map.members.length >= MEMBERS_MAX) throw refusal(`a cluster has at most ${MEMBERS_MAX} members`);
  const number = nextNumber(map);
  if (number > NUMBER_MAX) throw refusal(`a cluster takes at most ${NUMBER_MAX} members in its life`);
  const name = id === "" ? freeName(map, number) : id;
  if (!NAME.test(name)) throw refusal(`'${name}' is no name for a node`);
  if (peerAddress === "" || peerAddress.length > ADDRESS_LENGTH_MAX) {
    throw refusal("it does not say where others reach it: start it with --advertise HOST:PORT");
  }
  const member = newMember({ id: nodeId(name), number, disk, peerAddress });
  return { ...map, nextMember: number + 1, members: [...map.members, member] };
}

export interface DrainRules {
  readonly isDraining: boolean;
  /** Also when too few nodes are left for all replicas. */
  readonly isForced: boolean;
  readonly isActive: (node: NodeId) => boolean;
}

/** Its replicas and leaders are to move to other nodes, or may come back. */
export function withDraining(map: ClusterMap, id: NodeId, rules: DrainRules): ClusterMap {
  const { isDraining } = rules;
  const member = requireMember(map, id);
  if ((member.isDraining === true) === isDraining) return map;
  if (isDraining) requireOthers(map, id, rules);
  const { isDraining: _, ...rest } = member;
  const next: Member = isDraining ? { ...rest, isDraining } : rest;
  return { ...map, members: map.members.map((one) => (one === member ? next : one)) };
}

/** Throws unless other nodes can take what `id` holds. */
function requireOthers({ members, keyspaces }: ClusterMap, id: NodeId, rules: DrainRules): void {
  const left = members.filter((other) => other.id !== id && other.isDraining !== true).map((one) => one.id);
  if (left.length === 0) throw refusal(`no other node could take what ${id} holds: add one first`);
  const away = left.filter((node) => !rules.isActive(node));
  const short = keyspaces.find(({ replicas }) => replicas > left.length - away.length);
  if (rules.isForced || short === undefined) return;
  const nodes = left.length === 1 ? "1 node" : `${left.length} nodes`;
  const wanted = `the keyspace '${short.name}' has ${short.replicas} replicas, and ${nodes} would be left`;
  throw refusal(
    away.length === 0
      ? `${wanted}: add one first, or take --force for fewer replicas`
      : `${wanted}, but nothing is heard of ${away.join(", ")}: start what is down, or add a node first`,
  );
}

export interface RemovalRules {
  /** Also when it still holds replicas. */
  readonly isForced: boolean;
  readonly isActive: (node: NodeId) => boolean;
  /**
   * Who votes in the group of a strong partition: not those that have yet to get its data, and undefined for a replica that
   * is gone with its disk. Nobody while that is not known.
   */
  readonly votersOf: (keyspace: Keyspace, partition: number) => readonly (NodeId | undefined)[];
  /** The removal itself, not a look ahead: where the node is being filled, it may have got a vote that is not told yet. */
  readonly isFinal?: boolean;
  /** Whether the node's replica of an eventual partition has its data. */
  readonly isFilled: (keyspace: Keyspace, partition: number, node: NodeId) => boolean;
}

/**
 * The member has left for good. What the map said of its replicas goes with it: those that are lacking are made anew
 * elsewhere. Never so that a partition could not go on.
 */
export function withoutMember(map: ClusterMap, id: NodeId, rules: RemovalRules): ClusterMap {
  const member = requireMember(map, id);
  if (map.members.length === 1) throw refusal("the last node cannot be removed");
  const held = partitionsOf(map, id);
  if (held.length > 0 && !rules.isForced) {
    throw refusal(
      `${id} still holds ${held.length} ${held.length === 1 ? "replica" : "replicas"}: \`minikey node drain ${id}\` ` +
        "moves them to other nodes; with --force they are made anew from the others",
    );
  }
  for (const { keyspace, partition } of held) {
    if (canGoOn(keyspace, partition, id, rules)) continue;
    throw refusal(
      `partition ${partition} of the keyspace '${keyspace.name}' cannot go on without ${id}: of its replicas on ` +
        `${holdersIn(keyspace, partition).join(", ")} too few complete ones would be left; drain ${id}, or start the others first ` +
        `(if ${id} is lost for good, and they cannot do without it: \`minikey node recover\`)`,
    );
  }
  return withoutItsData(map, member);
}

/** The same, whatever becomes of its partitions. */
export function withoutItsData(map: ClusterMap, member: Member): ClusterMap {
  const { id, number, incarnation, keys } = member;
  const removed = [
    { id, number, incarnation, ...(keys === undefined ? {} : { keys }) },
    ...(map.removed ?? []),
  ];
  return {
    ...withoutReplicas(map, id),
    nextMember: nextNumber(map),
    members: map.members.filter((one) => one !== member),
    removed: removed.slice(0, REMOVED_MAX),
  };
}

/** Whether enough of those that have a partition's data are left without `id`: replicas that are being filled have none. */
function canGoOn(
  keyspace: Keyspace,
  partition: number,
  id: NodeId,
  { isActive, votersOf, isFilled, isFinal }: RemovalRules,
): boolean {
  const isLeft = (node: NodeId | undefined) => node !== undefined && node !== id && isActive(node);
  if (keyspace.consistency === "eventual") {
    // Its keys are in the partitions that have taken over, which are asked about themselves.
    if (keyspace.hidden === "replaced") return true;
    const left = countedIn(keyspace, partition).filter(isLeft);
    const hasData = (node: NodeId) => isFilled(keyspace, partition, node);
    // It may be the last one with a write that an emptied disk had, too: while it is there, that can be had of it.
    return left.some(hasData) && (!isActive(id) || left.every(hasData));
  }
  const voters = votersOf(keyspace, partition);
  // One that is leaving and votes no more is still needed to end the change by which it lost its vote.
  const isGoing = keyspace.moved?.[partition]?.leaving.includes(id) === true && !voters.includes(id);
  const placed = keyspace.placement[partition];
  const isComing = isFinal === true && placed.includes(id) && !voters.includes(id);
  // As told; with its vote added; and with the whole move done.
  const possible = isComing ? [voters, [...voters, id], placed] : [voters];
  return !isGoing && possible.every((some) => some.filter(isLeft).length * 2 > some.length);
}

/** Through the same steps as a move, so that a group's first voters stay known. */
function withoutReplicas(map: ClusterMap, id: NodeId): ClusterMap {
  let next = map;
  for (const { id: keyspace, placement } of map.keyspaces) {
    placement.forEach((nodes, partition) => {
      const others = nodes.filter((node) => node !== id);
      next = withPlacement(next, keyspace, partition, others);
      next = withLeft(next, keyspace, partition, [id]);
      next = withDeleted(next, keyspace, partition, id);
    });
  }
  return next;
}

/** Those of which a replica on the node counts. Of a keyspace that was split, nodes that are away may be waited for long. */
export function partitionsOf(
  { keyspaces }: Pick<ClusterMap, "keyspaces">,
  id: NodeId,
): { readonly keyspace: Keyspace; readonly partition: number }[] {
  return keyspaces
    .filter((keyspace) => !isLeftBehind(keyspace, id))
    .flatMap((keyspace) =>
      keyspace.placement.flatMap((_, partition) =>
        holdersIn(keyspace, partition).includes(id) ? [{ keyspace, partition }] : [],
      ),
    );
}

/**
 * Whether the member of that number is none any more. One that a map from before it does not know has not left: its number
 * is not given yet there.
 */
export function hasLeft({ members, nextMember = 0 }: ClusterMap, number: number): boolean {
  return number < nextMember && !members.some((member) => member.number === number);
}

/** Whether a member has ever been removed, or has come back with another disk. */
export function hasLostDisks({ members, removed = [] }: ClusterMap): boolean {
  return removed.length > 0 || members.some(({ incarnation }) => incarnation > 1);
}

/** How many of the disks that the members had `before` are gone: with their members, or replaced by others. */
export function disksGone(before: ClusterMap, now: ClusterMap): number {
  const kept = new Set(now.members.map(memberReplica));
  return before.members.filter((member) => !kept.has(memberReplica(member))).length;
}

/** Whether a member of that name has left, and no other has it now, as far as the map knows. */
export function isRemoved(map: ClusterMap, id: NodeId): boolean {
  return map.removed?.some((one) => one.id === id) === true && memberNamed(map, id) === undefined;
}

export function memberNamed(map: Pick<ClusterMap, "members">, id: NodeId | string): Member | undefined {
  return map.members.find((member) => member.id === id);
}

function requireMember(map: ClusterMap, id: NodeId): Member {
  const member = memberNamed(map, id);
  if (member !== undefined) return member;
  const names = map.members.map((one) => one.id).join(", ");
  throw new MinikeyError(
    "NOT_FOUND",
    `the cluster has no member ${shorten(id, NAME_LENGTH_MAX)}: its members are ${names}`,
  );
}

function nextNumber({ members, nextMember }: ClusterMap): number {
  return nextMember ?? Math.max(...members.map(({ number }) => number)) + 1;
}

function freeName(map: ClusterMap, number: number): string {
  let next = number;
  while (memberNamed(map, `n${next}`) !== undefined) next += 1;
  return `n${next}`;
}

const refusal = (message: string): MinikeyError => new MinikeyError("BAD_REQUEST", message);
