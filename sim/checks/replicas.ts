/** What must hold of the replicas of a cluster in which nothing is under way any more. */
import assert from "node:assert/strict";
import { ByteReader } from "../../src/codec/byte-reader.js";
import { readConfiguration } from "../../src/codec/raft-entry.js";
import type { Configuration } from "../../src/codec/raft-types.js";
import type { Key } from "../../src/core/bytes.js";
import { type GroupId, keyspaceOf, partitionOf } from "../../src/core/ids.js";
import type { Keyspace } from "../../src/node/cluster/map/cluster-map.js";
import { expiryKey } from "../../src/node/partition/expiry-table.js";
import { SPLIT_STATE_FORMAT } from "../../src/node/partition/partition-machine.js";
import { readRecord } from "../../src/node/partition/record.js";
import { Sessions } from "../../src/node/partition/sessions.js";
import { checkSplit } from "../../src/node/partition/split.js";
import { Transactions } from "../../src/node/partition/transactions.js";
import type { AppliedState } from "../../src/ports/storage-engine.js";
import { partitionOfSlot } from "../../src/sharding/partitions.js";
import { slotOfKey } from "../../src/sharding/slots.js";
import type { SimCluster, SimNode } from "../cluster/cluster.js";
import { TABLES, type Tables } from "../disk/durable.js";
import type { InspectedGroup } from "../disk/slow-disk.js";
import { checkPages, countMarks, withoutDropped } from "./pages.js";

interface Replica {
  readonly node: string;
  readonly applied: AppliedState;
  readonly group: InspectedGroup;
}

/** Every open group of consensus, or only `wanted`, with its replicas as of now. */
function replicasOf(cluster: SimCluster, wanted?: GroupId): Map<GroupId, Replica[]> {
  const groups = new Map<GroupId, Replica[]>();
  for (const { id, diskEngine, memoryEngine } of cluster.nodes) {
    for (const engine of [diskEngine, memoryEngine]) {
      for (const group of engine?.groups.values() ?? []) {
        if (cluster.isEventual(group.group) || (wanted !== undefined && group.group !== wanted)) continue;
        const applied = group.captureApplied();
        if (applied === undefined) continue;
        const replicas = groups.get(group.group) ?? [];
        replicas.push({ node: id, applied, group });
        groups.set(group.group, replicas);
      }
    }
  }
  return groups;
}

/** Replicas that differ, in words; empty when all are equal. */
export function differences(cluster: SimCluster): string[] {
  const found: string[] = [];
  for (const [group, [first, ...others]] of replicasOf(cluster)) {
    for (const other of others) {
      const difference = differenceOf(first, other);
      if (difference !== undefined)
        found.push(`group ${group}, ${first.node} and ${other.node}: ${difference}`);
    }
  }
  return found;
}

function comparedTables({ group }: Replica): Tables {
  const tables = group.captureTables();
  return { ...tables, meta: withoutDropped(tables) };
}

function differenceOf(a: Replica, b: Replica): string | undefined {
  if (a.applied.index !== b.applied.index) return `applied up to ${a.applied.index} and ${b.applied.index}`;
  if (!a.applied.state.equals(b.applied.state)) return "other sessions, transactions or members";
  const [ours, theirs] = [comparedTables(a), comparedTables(b)];
  for (const table of TABLES) {
    if (ours[table].size !== theirs[table].size) return `another number of entries in ${table}`;
    for (const [key, value] of ours[table]) {
      if (theirs[table].get(key)?.equals(value) !== true) return `another value of ${key} in ${table}`;
    }
  }
  return undefined;
}

/** What the group has done so far, as far as any replica knows. */
const latestOf = (replicas: readonly Replica[]): AppliedState =>
  replicas.map(({ applied }) => applied).reduce((a, b) => (b.index > a.index ? b : a));

/** Keys that transactions still hold, anywhere. */
export function lockedKeys(cluster: SimCluster): Key[] {
  return [...replicasOf(cluster).values()].flatMap((replicas) =>
    stateOf(latestOf(replicas))
      .transactions.allPrepared()
      .flatMap(({ locked }) => locked),
  );
}

/** Transactions that some partition has not forgotten, anywhere. */
export function openTransactions(cluster: SimCluster): string[] {
  return [...replicasOf(cluster)].flatMap(([group, replicas]) => openIn(group, latestOf(replicas)));
}

/** A group that has not forgotten some transaction. To be asked after every event, it looks at the `last` first. */
export function findOpenTransaction(cluster: SimCluster, last?: GroupId): GroupId | undefined {
  const isOpenIn = ([group, replicas]: [GroupId, Replica[]]) => openIn(group, latestOf(replicas)).length > 0;
  if (last !== undefined && [...replicasOf(cluster, last)].some(isOpenIn)) return last;
  return [...replicasOf(cluster)].find(isOpenIn)?.[0];
}

function openIn(group: GroupId, applied: AppliedState): string[] {
  const { transactions } = stateOf(applied);
  const prepared = transactions.allPrepared().map(({ id }) => `${id} prepared in ${group}`);
  const committed = [...transactions.allCommitted()].map(([id]) => `${id} committed in ${group}`);
  return prepared.concat(committed);
}

/** What a node's state machine says of a group's members; undefined while the group is not open there. */
export function configurationOn(
  { diskEngine, memoryEngine }: SimNode,
  group: GroupId,
): Configuration | undefined {
  const open = diskEngine?.groups.get(group) ?? memoryEngine?.groups.get(group);
  const applied = open?.captureApplied();
  return applied && stateOf(applied).configuration;
}

interface PartitionState {
  readonly revision: number;
  readonly configuration: Configuration;
  readonly transactions: Transactions;
}

function stateOf({ state }: AppliedState): PartitionState {
  const reader = new ByteReader(state, "state");
  const format = reader.u8();
  reader.u48();
  const revision = reader.u48();
  const configuration = readConfiguration(reader);
  new Sessions().decode(reader);
  const transactions = new Transactions();
  transactions.decode(reader);
  const hasPages = format > SPLIT_STATE_FORMAT;
  if (hasPages) reader.u48();
  if (hasPages ? reader.u8() === 1 : format === SPLIT_STATE_FORMAT) checkSplit(reader);
  reader.expectEnd();
  return { revision, configuration, transactions };
}

/** Each key is in its partition, versions are given once, and the expiry table lists exactly the keys that expire. */
export function checkTables(cluster: SimCluster): void {
  const keyspaces = new Map<number, Keyspace>(cluster.newestMap?.keyspaces.map((one) => [one.id, one]));
  for (const [group, [{ applied, group: store }]] of replicasOf(cluster)) {
    const { revision } = stateOf(applied);
    const tables = store.captureTables();
    const partitions = keyspaces.get(keyspaceOf(group))?.partitions;
    const versions = new Set<number>();
    const expiring = new Set<Key>();
    for (const [key, bytes] of tables.data) {
      const isHere =
        partitions === undefined || partitionOfSlot(slotOfKey(key), partitions) === partitionOf(group);
      assert(isHere, `group ${group}: ${key} belongs to another partition`);
      const { version, expiresAtMs } = readRecord({ bytes, start: 0, end: bytes.length });
      assert(
        version <= revision,
        `group ${group}: ${key} has version ${version}, ${revision} was given last`,
      );
      // Keys that came from several partitions may share one.
      assert(
        !versions.has(version) || cluster.isSplit(group),
        `group ${group}: version ${version} was given twice`,
      );
      versions.add(version);
      if (expiresAtMs !== 0) expiring.add(expiryKey(expiresAtMs, key));
    }
    assert.deepEqual(new Set(tables.expiry.keys()), expiring, `group ${group}: the expiry table`);
  }
}

/** Throws when some replica lacks a page, or keeps one that nothing leads to. */
export function checkAllPages(cluster: SimCluster): void {
  for (const [id, replicas] of replicasOf(cluster)) {
    for (const { node, group } of replicas) checkPages(group.captureTables(), `group ${id} on ${node}`);
  }
}

/** Replicas that keep dropped pages, in words. */
export function unsweptReplicas(cluster: SimCluster): string[] {
  return [...replicasOf(cluster)].flatMap(([id, replicas]) =>
    replicas.flatMap(({ node, group }) => {
      const marks = countMarks(group.captureTables());
      return marks === 0 ? [] : [`group ${id} on ${node} keeps ${marks} dropped pages`];
    }),
  );
}
