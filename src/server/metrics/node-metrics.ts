/** Metrics of a node's part in its cluster: members, leaders, terms, how far replicas are, and what is stored. */
import type { KeyspaceId } from "../../core/ids.js";
import type { PartitionInfo, ReplicationInfo } from "../../node/protocol/database.js";
import { scheduleIn } from "../backup/schedule.js";
import { each, type Labels, type Metric, one, single } from "./metric.js";
import type { Scrape } from "./scrape.js";

type ByKeyspace = (scrape: Scrape) => Iterable<readonly [Labels, number]>;

/** Sums, or the highest where `join` says so, of what each item adds to its keyspace. */
function byKeyspace<T extends { readonly keyspace: KeyspaceId }>(
  items: (scrape: Scrape) => Iterable<T>,
  valueOf: (item: T, scrape: Scrape) => number,
  join: (a: number, b: number) => number = (a, b) => a + b,
): ByKeyspace {
  return (scrape) => {
    const values = new Map<string, number>();
    for (const item of items(scrape)) {
      const name = scrape.nameOf(item.keyspace);
      if (name !== undefined) values.set(name, join(values.get(name) ?? 0, valueOf(item, scrape)));
    }
    return Array.from(values, ([keyspace, value]) => [{ keyspace }, value] as const);
  };
}

const counted = (counts: (scrape: Scrape) => Iterable<readonly [KeyspaceId, number]>): ByKeyspace =>
  byKeyspace(
    (scrape) => Array.from(counts(scrape), ([keyspace, count]) => ({ keyspace, count })),
    ({ count }) => count,
  );

const partitions = ({ status }: Scrape): readonly PartitionInfo[] => status.partitions;
const replicas = ({ node }: Scrape) => node.replicas;
const KEYSPACE = ["keyspace"];

function* roles({ status, ...scrape }: Scrape): Iterable<readonly [Labels, number]> {
  const counts = new Map<KeyspaceId, Record<string, number>>();
  for (const { id, consistency } of status.keyspaces) {
    counts.set(
      id,
      consistency === "eventual" ? { replica: 0, learner: 0 } : { leader: 0, follower: 0, learner: 0 },
    );
  }
  for (const { keyspace, replicas } of status.partitions) {
    const own = replicas.find(({ node }) => node === status.nodeId);
    const ofKeyspace = counts.get(keyspace);
    if (own !== undefined && ofKeyspace !== undefined) ofKeyspace[own.role] = (ofKeyspace[own.role] ?? 0) + 1;
  }
  for (const [id, ofKeyspace] of counts) {
    const keyspace = scrape.nameOf(id);
    if (keyspace === undefined) continue;
    for (const [role, count] of Object.entries(ofKeyspace)) yield [{ keyspace, role }, count];
  }
}

/** Only a leader knows how far the others are. */
const lagOf = ({ leader, replicas }: PartitionInfo, { status }: Scrape): number =>
  leader === status.nodeId ? Math.max(0, ...replicas.map(({ lag }) => lag)) : 0;

const isStrong = ({ status }: Scrape, keyspace: KeyspaceId): boolean =>
  status.keyspaces.find(({ id }) => id === keyspace)?.consistency === "strong";

/** Partitions that others have taken over from keep a copy of the keys for a while. */
const presentKeys = ({ node, status }: Scrape) =>
  [...node.keys].filter(([keyspace]) => status.keyspaces.some(({ id }) => id === keyspace));

const CLUSTER_METRICS: readonly Metric[] = [
  {
    name: "node_info",
    type: "gauge",
    help: "1, with the node's name and release.",
    labels: ["node", "version"],
    read: ({ status: { nodeId, version } }) => [[{ node: nodeId, version }, 1]],
  },
  {
    name: "ready",
    type: "gauge",
    help: "1 while clients should be sent to this node.",
    read: single(({ status }) => (status.ready ? 1 : 0)),
  },
  {
    name: "members",
    type: "gauge",
    help: "Nodes of the cluster, as this one hears them.",
    labels: ["state"],
    read: each("state", ({ status: { members } }) => {
      const count = (state: string) => members.filter((member) => member.state === state).length;
      return { active: count("active"), suspect: count("suspect"), inactive: count("inactive") };
    }),
  },
  {
    name: "cluster_map_epoch",
    type: "gauge",
    help: "Changes of the cluster map that this node has applied.",
    read: single(({ status }) => status.epoch),
  },
  {
    name: "keyspace_partitions",
    type: "gauge",
    help: "Partitions that the keyspace has in the whole cluster.",
    labels: KEYSPACE,
    read: ({ status }) => status.keyspaces.map(({ name, partitions }) => [{ keyspace: name }, partitions]),
  },
  {
    name: "partitions",
    type: "gauge",
    help: "Partitions that this node has a replica of, by its role.",
    labels: ["keyspace", "role"],
    read: roles,
  },
  {
    name: "partitions_without_leader",
    type: "gauge",
    help: "Partitions of the cluster that this node knows no leader of: they take no writes.",
    labels: KEYSPACE,
    read: byKeyspace(partitions, ({ leader, keyspace }, scrape) =>
      leader === undefined && isStrong(scrape, keyspace) ? 1 : 0,
    ),
  },
  {
    name: "partitions_moving",
    type: "gauge",
    help: "Partitions of the cluster that are on their way to other nodes.",
    labels: KEYSPACE,
    read: byKeyspace(partitions, ({ leaving, replicas }) =>
      leaving.length > 0 || replicas.some(({ role }) => role === "learner") ? 1 : 0,
    ),
  },
  {
    name: "raft_term",
    type: "gauge",
    help: "The highest term among this node's replicas.",
    labels: KEYSPACE,
    read: byKeyspace(replicas, ({ term }) => term, Math.max),
  },
  {
    name: "elections_won_total",
    type: "counter",
    help: "Times that this node has become a partition's leader.",
    labels: KEYSPACE,
    read: counted(({ node }) => node.elections),
  },
  {
    name: "replication_lag_entries",
    type: "gauge",
    help: "How far the slowest follower is behind, of the partitions that this node leads.",
    labels: KEYSPACE,
    read: byKeyspace(partitions, lagOf, Math.max),
  },
  {
    name: "metadata_leader",
    type: "gauge",
    help: "1 while this node leads the group that holds the cluster map.",
    read: single(({ node: { metadata } }) => metadata && (metadata.isLeader ? 1 : 0)),
  },
  {
    name: "metadata_term",
    type: "gauge",
    help: "The term of the group that holds the cluster map.",
    read: single(({ node: { metadata } }) => metadata?.term),
  },
  {
    name: "keys",
    type: "gauge",
    help: "Keys in the partitions that this node leads; in an eventual keyspace, in those that it holds.",
    labels: KEYSPACE,
    read: counted(presentKeys),
  },
  {
    name: "expired_keys_total",
    type: "counter",
    help: "Keys that this node has had removed because their time had come; in an eventual keyspace every replica counts its own.",
    read: single(({ database }) => database.expiredKeys),
  },
  {
    name: "compression_saved_bytes_total",
    type: "counter",
    help: "Bytes by which this node has made large writes shorter. Each replica's log and connection saves as many.",
    read: single(({ database }) => database.compressionSavedBytes),
  },
  {
    name: "shipped_transactions_total",
    type: "counter",
    help: "Scripts and transactions of this node's clients that another node has carried out, as both wanted their keys.",
    read: single(({ database }) => database.shippedTransactions),
  },
];

const replication = (valueOf: (info: ReplicationInfo) => number): ByKeyspace =>
  byKeyspace(({ status }) => status.replication, valueOf);

const EVENTUAL_METRICS: readonly Metric[] = [
  {
    name: "eventual_lag_writes",
    type: "gauge",
    help: "Writes of this node that some other replica has not confirmed.",
    labels: KEYSPACE,
    read: replication(({ lag }) => lag),
  },
  {
    name: "eventual_hints",
    type: "gauge",
    help: "Those of them that this node remembers, to send them on.",
    labels: KEYSPACE,
    read: replication(({ hints }) => hints),
  },
  {
    name: "eventual_tombstones",
    type: "gauge",
    help: "Deletions and expired keys that are kept until every replica has them.",
    labels: KEYSPACE,
    read: replication(({ tombstones }) => tombstones),
  },
  {
    name: "eventual_read_repairs_total",
    type: "counter",
    help: "Records that reads through this node have put right.",
    labels: KEYSPACE,
    read: replication(({ readRepairs }) => readRepairs),
  },
  {
    name: "eventual_comparisons_total",
    type: "counter",
    help: "Comparisons with other replicas.",
    labels: KEYSPACE,
    read: replication(({ comparisons }) => comparisons),
  },
  {
    name: "eventual_repaired_records_total",
    type: "counter",
    help: "Records that comparisons brought to this node.",
    labels: KEYSPACE,
    read: replication(({ repaired }) => repaired),
  },
];

const STORAGE_METRICS: readonly Metric[] = [
  {
    name: "log_write_duration_seconds",
    type: "histogram",
    help: "Writes of the write-ahead log, until they are durable.",
    read: one(({ measures }) => measures.storage?.logWrites),
  },
  {
    name: "log_written_bytes_total",
    type: "counter",
    help: "Written to the write-ahead log.",
    read: single(({ measures }) => measures.storage?.logBytes),
  },
  {
    name: "log_recovery_bytes",
    type: "gauge",
    help: "What a restart would have to read of the write-ahead log.",
    read: single(({ measures }) => measures.storage?.recoveryBytes),
  },
  {
    name: "checkpoint_duration_seconds",
    type: "histogram",
    help: "Checkpoints, which make storage engines durable, with their rests.",
    read: one(({ measures }) => measures.storage?.checkpoints),
  },
  {
    name: "storage_memory_bytes",
    type: "gauge",
    help: "Memory of a storage engine: all its data, or for `disk` what is not saved yet.",
    labels: ["engine"],
    read: ({ measures }) =>
      (measures.storage?.engines ?? []).map((engine) => [{ engine: engine.kind }, engine.memoryBytes()]),
  },
  {
    name: "memory_keyspaces_limit_bytes",
    type: "gauge",
    help: "The limit of keyspaces in memory, `--memory-keyspaces-size`.",
    read: single(({ measures }) => measures.storage?.memoryBytesMax),
  },
  {
    name: "memory_keyspaces_used_ratio",
    type: "gauge",
    help: "How full keyspaces in memory are: from 1 on, they take no more data.",
    read: single(({ measures }) => measures.storage?.memoryFullness),
  },
  {
    name: "disk_store_cold",
    type: "gauge",
    help: "1 while lookups in keyspaces on disk miss the page cache, and after a start until that is known.",
    read: single(({ measures }) => measures.storage && Number(measures.storage.isDiskCold)),
  },
  {
    name: "disk_used_bytes",
    type: "gauge",
    help: "Room that the data directory takes: the write-ahead log, and the files of each storage engine.",
    labels: ["part"],
    read: each("part", ({ sizes }) => sizes?.disk),
  },
  {
    name: "disk_available_bytes",
    type: "gauge",
    help: "Room that is left on the file system of the data directory.",
    read: single(({ sizes }) => sizes?.availableBytes),
  },
  {
    name: "disk_size_bytes",
    type: "gauge",
    help: "Size of the file system of the data directory.",
    read: single(({ sizes }) => sizes?.totalBytes),
  },
];

/** Every node knows them: no series without a schedule. */
const BACKUP_METRICS: readonly Metric[] = [
  {
    name: "backup_interval_seconds",
    type: "gauge",
    help: "How often the cluster is to take a backup by itself.",
    read: single(({ database }) => scheduleIn(database.backups.schedule)?.everySeconds),
  },
  {
    name: "backup_last_timestamp_seconds",
    type: "gauge",
    help: "The moment that the newest of these backups shows, in seconds since 1970; 0 before the first.",
    read: single(({ database }) => {
      const schedule = scheduleIn(database.backups.schedule);
      return schedule && (schedule.last?.takenAtMs ?? 0) / 1000;
    }),
  },
];

export const NODE_METRICS: readonly Metric[] = [
  ...CLUSTER_METRICS,
  ...EVENTUAL_METRICS,
  ...STORAGE_METRICS,
  ...BACKUP_METRICS,
];
