/**
 * What can be done for groups whose majority is lost for good, once somebody has decided to go on without it. Pure.
 *
 * Of the replicas that are left, the one with the most complete log goes on alone (raft/lead-alone.ts), and the others join
 * it again. It has all that any of them knows to be committed; what only the lost ones had is gone. A partition of which
 * nothing is left begins anew, empty.
 */
import type { Configuration } from "../../../codec/raft-types.js";
import {
  type GroupId,
  groupOf,
  type NodeId,
  partitionId,
  type ReplicaId,
  type Term,
} from "../../../core/ids.js";
import { placeReplicas } from "../../../sharding/ring.js";
import type { KeyspaceLoss } from "../../protocol/database.js";
import { type ClusterMap, type Keyspace, partitionReplica, zonesOf } from "../map/cluster-map.js";
import type { FilledReplicas } from "../map/filled-replicas.js";
import { memberNamed, withoutItsData } from "../map/members.js";
import { countedIn, holdersIn, withPlacement } from "../map/moved-partitions.js";
import { withoutRestores } from "../map/restore-map.js";
import { splitsIn, withGivenUp } from "../map/split-map.js";

/** How far a replica is, and whom it takes for the members of its group. */
export interface ReplicaLog {
  readonly group: GroupId;
  readonly replica: ReplicaId;
  readonly term: Term;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly members: Pick<Configuration, "voters" | "votersOutgoing">;
}

/** Whose log is the most complete (§3.6.1); of equal ones always the same. Undefined of none. */
export function newestOf(logs: readonly ReplicaLog[]): ReplicaLog | undefined {
  const isNewer = (a: ReplicaLog, b: ReplicaLog): boolean => {
    if (a.lastTerm !== b.lastTerm) return a.lastTerm > b.lastTerm;
    return a.lastIndex === b.lastIndex ? a.replica < b.replica : a.lastIndex > b.lastIndex;
  };
  return logs.reduce<ReplicaLog | undefined>(
    (best, log) => (best === undefined || isNewer(log, best) ? log : best),
    undefined,
  );
}

/** Whether a group with these members can never have a leader again when `left` is all that is left of it. */
export function hasLostMajority(
  { voters, votersOutgoing }: ReplicaLog["members"],
  left: readonly ReplicaId[],
): boolean {
  const isLost = (half: readonly ReplicaId[]) =>
    half.filter((voter) => left.includes(voter)).length * 2 <= half.length;
  return isLost(voters) || (votersOutgoing.length > 0 && isLost(votersOutgoing));
}

/**
 * Whether something may have been answered that nobody of `left` has: the others were enough for that. They may have ended a
 * change of members among themselves, so that its outgoing voters do not count.
 */
export function mayLackWrites({ voters }: ReplicaLog["members"], left: readonly ReplicaId[]): boolean {
  return voters.filter((voter) => !left.includes(voter)).length * 2 > voters.length;
}

/** The replicas of a partition that the map knows, but for those on the nodes `without`. */
export function replicasLeft(
  map: ClusterMap,
  keyspace: Keyspace,
  partition: number,
  without: ReadonlySet<NodeId> = new Set(),
): ReplicaId[] {
  return holdersIn(keyspace, partition).flatMap((node) => {
    const member = without.has(node) ? undefined : memberNamed(map, node);
    return member === undefined ? [] : [partitionReplica(member, keyspace, partition)];
  });
}

/**
 * The members `lost` are none any more, and what they held is to be brought back. Splits are given up, unless the new
 * partitions serve already: what these have lost, the old ones take for copied. So are keyspaces that are being restored.
 */
export function withoutLost(map: ClusterMap, lost: readonly NodeId[]): ClusterMap {
  const gone = lost.filter((id) => memberNamed(map, id) !== undefined);
  if (gone.length === 0) return map;
  let next = splitsIn(map).reduce((left, { target }) => withGivenUp(left, target.id), map);
  next = withoutRestores(next, () => true);
  for (const id of gone) {
    const member = memberNamed(next, id);
    if (member !== undefined) next = withoutItsData(next, member);
  }
  return withHolders({ ...next, recovering: [...new Set([...(map.recovering ?? []), ...gone])] });
}

/** Partitions that nobody is to hold any more get new nodes. The same map when there is none, or no node that could. */
export function withHolders(map: ClusterMap): ClusterMap {
  let next = map;
  for (const keyspace of map.keyspaces) {
    if (keyspace.placement.every((nodes) => nodes.length > 0)) continue;
    const places = placesOf(map, keyspace);
    keyspace.placement.forEach((nodes, partition) => {
      if (nodes.length > 0) return;
      const { leaving = [], left = [] } = keyspace.moved?.[partition] ?? {};
      // Who was about to leave has the data.
      const holders = leaving.length > 0 ? leaving : places[partition].filter((node) => !left.includes(node));
      next = withPlacement(next, keyspace.id, partition, holders);
    });
  }
  return next;
}

function placesOf(
  { members }: ClusterMap,
  { id, partitions, replicas }: Keyspace,
): readonly (readonly NodeId[])[] {
  const staying = members.filter(({ isDraining }) => isDraining !== true);
  const nodes = staying.length === 0 ? members : staying;
  return placeReplicas({
    nodes: nodes.map((member) => member.id),
    zones: zonesOf(nodes),
    partitions,
    replicas,
    salt: id,
  });
}

/** What giving up `lost` does to a keyspace. `logs`: of all replicas that are left, those of strong partitions. */
export function lossOf(
  map: ClusterMap,
  keyspace: Keyspace,
  lost: ReadonlySet<NodeId>,
  logs: readonly ReplicaLog[],
  filled: Pick<FilledReplicas, "has">,
): KeyspaceLoss {
  const byReplica = new Map<string, ReplicaLog>(logs.map((log) => [`${log.group} ${log.replica}`, log]));
  let stopped = 0;
  let behind = 0;
  let gone = 0;
  keyspace.placement.forEach((_, partition) => {
    if (keyspace.consistency === "eventual") {
      const counted = countedIn(keyspace, partition);
      const left = counted.filter((node) => !lost.has(node));
      if (!left.some((node) => filled.has(map, keyspace, partition, node))) gone += 1;
      else if (left.length < counted.length) behind += 1;
      return;
    }
    const group = groupOf(keyspace.id, partitionId(partition));
    const left = replicasLeft(map, keyspace, partition, lost);
    const newest = newestOf(left.flatMap((replica) => byReplica.get(`${group} ${replica}`) ?? []));
    const isGone = newest === undefined || newest.lastIndex === 0;
    if (isGone || hasLostMajority(newest.members, left)) stopped += 1;
    if (isGone) gone += 1;
    else if (mayLackWrites(newest.members, left)) behind += 1;
  });
  const { name, partitions } = keyspace;
  // It is a copy, and is given up: the keys are where they were.
  if (keyspace.hidden === "filling" || keyspace.hidden === "restoring")
    return { name, partitions, stopped, behind: 0, gone: 0 };
  return { name, partitions, stopped, behind, gone };
}
