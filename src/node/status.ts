/** The cluster as one node sees it, for `status`, `CLUSTER` and `/cluster`. */

import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  keyspaceOf,
  META_GROUP,
  memberNumberOf,
  type NodeId,
  partitionId,
  type ReplicaId,
} from "../core/ids.js";
import type { Random } from "../ports/random.js";
import type { GroupStore } from "../ports/storage-engine.js";
import { slotRangeOf } from "../sharding/partitions.js";
import type { ClusterView } from "./cluster/cluster-view.js";
import { keyspaceInfo } from "./cluster/keyspaces.js";
import { type ClusterMap, type Keyspace, type Member, partitionReplica } from "./cluster/map/cluster-map.js";
import { partitionsOf } from "./cluster/map/members.js";
import { isPublic, splitsIn } from "./cluster/map/split-map.js";
import { type EventualSource, eventualReplicaInfo, replicationInfo } from "./eventual/status.js";
import { averageTimeToLive, typicalTables } from "./partition/expiry-estimate.js";
import { sampleKeys } from "./partition/key-sample.js";
import { measureIn } from "./partition/record-size.js";
import type {
  ClusterStatus,
  ExpiryInfo,
  KeySample,
  KeyspaceInfo,
  MemberInfo,
  NodeMeasures,
  PartitionInfo,
  ReplicaMeasures,
  ReplicationInfo,
} from "./protocol/database.js";
import type { Groups } from "./replication/groups.js";

export interface StatusSource {
  readonly self: NodeId;
  readonly map: ClusterMap;
  readonly view: ClusterView;
  readonly groups: Pick<Groups, "get">;
  readonly eventual: EventualSource;
  leaderOf(group: GroupId): NodeId | undefined;
}

export function memberInfos(source: StatusSource): MemberInfo[] {
  return source.map.members.map((member) => ({
    id: member.id,
    incarnation: member.incarnation,
    state: member.id === source.self ? "active" : source.view.stateOf(member.id),
    zone: member.zone ?? "",
    peerAddress: member.peerAddress,
    respAddress: member.respAddress,
    httpAddress: member.httpAddress,
    self: member.id === source.self,
    draining: member.isDraining === true,
    replicas: partitionsOf(source.map, member.id).length,
  }));
}

export function partitionInfos(source: StatusSource): PartitionInfo[] {
  return source.map.keyspaces
    .filter(isPublic)
    .flatMap((keyspace) => keyspace.placement.map((nodes, i) => partitionInfo(source, keyspace, nodes, i)));
}

/** Of the eventual keyspaces that this node holds replicas of. */
function replicationInfos({ map, eventual }: StatusSource): ReplicationInfo[] {
  const nodeOf = (replica: ReplicaId) =>
    map.members.find(({ number }) => number === memberNumberOf(replica))?.id;
  return map.keyspaces.flatMap((keyspace) => {
    if (keyspace.consistency !== "eventual") return [];
    const { id, partitions } = keyspace;
    const former = (keyspace.former ?? []).filter(
      (one) => !map.keyspaces.some((other) => other.id === one.id),
    );
    return replicationInfo(eventual, { id, partitions, former }, nodeOf) ?? [];
  });
}

/** As clients know them. */
function keyspaceInfos(map: ClusterMap): KeyspaceInfo[] {
  const splits = splitsIn(map);
  return map.keyspaces.filter(isPublic).map((keyspace) => {
    const info = keyspaceInfo(keyspace);
    const split = splits.find(({ source }) => source === keyspace);
    return split === undefined ? info : Object.assign(info, { splittingInto: split.target.partitions });
  });
}

/** All that hangs on the cluster map. */
export function mapInfos(
  source: StatusSource,
): Pick<ClusterStatus, "members" | "keyspaces" | "partitions" | "replication"> {
  return {
    members: memberInfos(source),
    keyspaces: keyspaceInfos(source.map),
    partitions: partitionInfos(source),
    replication: replicationInfos(source),
  };
}

/** From the replicas that this node holds. */
export function expiryInfo(source: StatusSource, keyspace: KeyspaceId, nowMs: number): ExpiryInfo {
  const partitions = source.map.keyspaces.find(({ id }) => id === keyspace)?.partitions ?? 0;
  const stores = Array.from({ length: partitions }, (_, i) =>
    storeOf(source, groupOf(keyspace, partitionId(i))),
  );
  const here = stores.filter((store) => store !== undefined);
  const keys = here.reduce((sum, store) => sum + store.count("expiry"), 0);
  if (keys === 0) return { keys: 0, averageTtlMs: 0 };
  const sampled = typicalTables(here);
  const sumMs = sampled.reduce((sum, store) => sum + averageTimeToLive(store, nowMs), 0);
  return {
    keys: Math.round((keys * partitions) / here.length),
    averageTtlMs: Math.round(sumMs / sampled.length),
  };
}

/** At most so many partitions are looked at, as keys are spread over them by chance; fewer of them several times. */
const STEPS_MAX = 48;

/** As `Database` has it. */
export function* sampleStored(
  source: StatusSource,
  keyspace: KeyspaceId,
  random: Pick<Random, "below">,
): Generator<KeySample> {
  const partitions = source.map.keyspaces.find(({ id }) => id === keyspace)?.partitions ?? 0;
  const groups = Array.from({ length: partitions }, (_, i) => groupOf(keyspace, partitionId(i)));
  const here = groups.filter((group) => storeOf(source, group) !== undefined);
  if (here.length === 0) return;
  const steps = here.length * Math.floor(STEPS_MAX / here.length) || STEPS_MAX;
  const first = random.below(here.length);
  for (let i = 0; i < steps; i += 1) {
    // It may have gone since the last step.
    const group = here[(first + i) % here.length];
    const store = storeOf(source, group);
    if (store === undefined || store.count("data") === 0) continue;
    // Eventual keyspaces have no collections, and records of their own.
    const pages = source.groups.get(group)?.machine.view.pages;
    const measure = pages && measureIn(pages);
    yield { keys: sampleKeys(store, random, measure), total: (store.count("data") * partitions) / steps };
  }
}

const storeOf = ({ groups, eventual }: StatusSource, group: GroupId): GroupStore | undefined =>
  groups.get(group)?.store ?? eventual.replicas.get(group)?.store;

function partitionInfo(
  source: StatusSource,
  keyspace: Keyspace,
  nodes: readonly NodeId[],
  i: number,
): PartitionInfo {
  const group = groupOf(keyspace.id, partitionId(i));
  const leader = shownLeaderOf(source, group);
  return {
    keyspace: keyspace.id,
    partition: i,
    slots: [slotRangeOf(partitionId(i), keyspace.partitions)],
    leader,
    leaving: keyspace.moved?.[i]?.leaving ?? [],
    replicas: nodes.map((node) => {
      const member = source.map.members.find((candidate) => candidate.id === node);
      const replica = member && partitionReplica(member, keyspace, i);
      if (keyspace.consistency === "eventual") {
        const isComing = keyspace.moved?.[i]?.coming?.includes(node) === true;
        return eventualReplicaInfo(source.eventual, source.self, group, node, replica, isComing);
      }
      const held = { group, member, replica, leader };
      return { node, role: roleOf(source, held), lag: lagOf(source, held) };
    }),
  };
}

/** Without a replica, requests go to whoever has led last: that one is shown only while it says that it does. */
function shownLeaderOf(source: StatusSource, group: GroupId): NodeId | undefined {
  const isHere = source.groups.get(group) !== undefined;
  return !isHere && source.view.hasLostLeader(group) ? undefined : source.leaderOf(group);
}

interface Held {
  readonly group: GroupId;
  /** Undefined for a node that is no member any more. */
  readonly member: Member | undefined;
  readonly replica: ReplicaId | undefined;
  readonly leader: NodeId | undefined;
}

function roleOf(
  { groups, view }: StatusSource,
  { group, member, replica, leader }: Held,
): "leader" | "follower" | "learner" {
  if (member === undefined || replica === undefined) return "learner";
  if (member.id === leader) return "leader";
  const core = groups.get(group)?.core;
  // A replica that is new does not know the members yet.
  const voters = core?.configuration.voters.length ? core.configuration.voters : view.led(group)?.voters;
  return voters === undefined || voters.includes(replica) ? "follower" : "learner";
}

function lagOf({ groups, view }: StatusSource, { group, member, replica, leader }: Held): number {
  if (member === undefined || replica === undefined || leader === undefined) return -1;
  if (member.id === leader) return 0;
  const core = groups.get(group)?.core;
  if (core?.role === "leader") return Math.max(0, core.commit - core.matchOf(replica));
  const led = view.led(group);
  const match = led?.matches.get(replica);
  return led === undefined || match === undefined ? -1 : Math.max(0, led.commit - match);
}

/** What monitoring reads of the groups here. */
export function measure(
  groups: Pick<Groups, "all" | "electionsWon" | "formerElections">,
  eventual: { all(): Iterable<{ readonly group: GroupId; readonly state: { readonly live: number } }> },
): NodeMeasures {
  const replicas: ReplicaMeasures[] = [];
  const keys = new Map<KeyspaceId, number>();
  const elections = new Map(groups.formerElections);
  const addKeys = (keyspace: KeyspaceId, count: number): void => {
    keys.set(keyspace, (keys.get(keyspace) ?? 0) + count);
  };
  let metadata: NodeMeasures["metadata"];
  for (const { id, core, isLeader, store } of groups.all()) {
    const { term } = core;
    if (id === META_GROUP) {
      metadata = { term, isLeader };
      continue;
    }
    const keyspace = keyspaceOf(id);
    replicas.push({ keyspace, term });
    elections.set(keyspace, (elections.get(keyspace) ?? 0) + groups.electionsWon(id));
    if (isLeader) addKeys(keyspace, store.count("data"));
  }
  for (const { group, state } of eventual.all()) addKeys(keyspaceOf(group), state.live);
  return { replicas, metadata, keys, elections };
}
