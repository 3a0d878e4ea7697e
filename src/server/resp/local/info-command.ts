/**
 * INFO: the node as people and monitoring read it, by Redis's names where the thing exists here.
 * Source: Redis 7.0, `server.c` (`genRedisInfoString`).
 */
import { totalmem } from "node:os";
import { type Reply, VerbatimReply } from "../../../commands/reply.js";
import { Args } from "../../../commands/types.js";
import { latin1ToBytes } from "../../../core/bytes.js";
import { keyspaceId } from "../../../core/ids.js";
import type { ClusterStatus, KeyspaceInfo, RequestContext } from "../../../node/protocol/database.js";
import { numbersIn } from "../../public-keyspaces.js";
import { presentPeers } from "../topology.js";
import type { LocalHandler, LocalServices } from "./services.js";
import { countOtherReplicas } from "./wait-command.js";

type Line = readonly [name: string, value: string | number];
type Section = (services: LocalServices, status: ClusterStatus, context: RequestContext) => Line[];

/** The release of Redis whose commands these are: clients choose by it what they may send. */
const REDIS_VERSION = "7.0.15";

const BYTES_PER_KILOBYTE = 1024;
const BYTES_PER_MEGABYTE = 1024 * 1024;
const BYTES_PER_GIGABYTE = 1024 * BYTES_PER_MEGABYTE;

function server(services: LocalServices, status: ClusterStatus): Line[] {
  return [
    ["redis_version", REDIS_VERSION],
    ["minikeydb_version", status.version],
    ["redis_mode", "standalone"],
    ["os", `${process.platform} ${process.arch}`],
    ["arch_bits", 64],
    ["process_id", process.pid],
    ["node_version", process.versions.node],
    ["run_id", status.clusterId],
    ["tcp_port", services.port()],
    ["server_time_usec", Math.floor(services.database.nowMs() * 1000)],
    ["uptime_in_seconds", Math.floor(status.uptimeSeconds)],
    ["uptime_in_days", Math.floor(status.uptimeSeconds / 86_400)],
  ];
}

function clients(services: LocalServices): Line[] {
  const { inputBytesMax, outputBytesMax } = services.clientBuffers.sizes;
  return [
    ["connected_clients", services.clients.size],
    ["cluster_connections", 0],
    ["maxclients", services.clientLimit.max],
    ["client_recent_max_input_buffer", inputBytesMax],
    ["client_recent_max_output_buffer", outputBytesMax],
    ["blocked_clients", services.blockedClients.all.size],
    ["tracking_clients", 0],
    ["clients_in_timeout_table", services.blockedClients.withTimeout.size],
    ["pending_requests", services.database.pendingRequests],
  ];
}

function memory(services: LocalServices): Line[] {
  const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
  const used = heapUsed + external;
  const peak = Math.max(process.resourceUsage().maxRSS * BYTES_PER_KILOBYTE, rss, used);
  const machineBytes = totalmem();
  return [
    ["used_memory", used],
    ["used_memory_human", forPeople(used)],
    ["used_memory_rss", rss],
    ["used_memory_rss_human", forPeople(rss)],
    ["used_memory_peak", peak],
    ["used_memory_peak_human", forPeople(peak)],
    ["used_memory_peak_perc", `${((100 * used) / peak).toFixed(2)}%`],
    ["allocator_allocated", heapUsed],
    ["allocator_active", heapTotal],
    ["total_system_memory", machineBytes],
    ["total_system_memory_human", forPeople(machineBytes)],
    ["maxmemory", 0],
    ["maxmemory_human", "0B"],
    ["maxmemory_policy", "noeviction"],
    ["mem_fragmentation_ratio", (rss / used).toFixed(2)],
    ["mem_clients_normal", services.clientBuffers.sizes.totalBytes],
  ];
}

/** As Redis writes sizes for people. */
const forPeople = (sizeBytes: number): string =>
  sizeBytes < BYTES_PER_GIGABYTE
    ? `${(sizeBytes / BYTES_PER_MEGABYTE).toFixed(2)}M`
    : `${(sizeBytes / BYTES_PER_GIGABYTE).toFixed(2)}G`;

/** Clients send no command while `loading` is 1: it must not be while any keyspace can be used. */
function persistence(services: LocalServices, status: ClusterStatus): Line[] {
  return [
    ["loading", status.loading ? 1 : 0],
    ["async_loading", 0],
    // Every write is on disk before it is answered.
    ["rdb_changes_since_last_save", 0],
    ["rdb_bgsave_in_progress", 0],
    ["rdb_last_save_time", Math.floor(services.clock.wallMs() / 1000)],
    ["rdb_last_bgsave_status", "ok"],
    ["aof_enabled", 1],
    ["aof_rewrite_in_progress", 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_bgrewrite_status", "ok"],
    ["aof_last_write_status", "ok"],
  ];
}

function statistics(services: LocalServices): Line[] {
  const { stats } = services;
  return [
    ["total_connections_received", stats.connectionsReceived],
    ["total_commands_processed", stats.commands],
    ["instantaneous_ops_per_sec", stats.commandsPerSecond],
    ["total_net_input_bytes", stats.inputBytes],
    ["total_net_output_bytes", stats.outputBytes],
    ["instantaneous_input_kbps", (stats.inputBytesPerSecond / BYTES_PER_KILOBYTE).toFixed(2)],
    ["instantaneous_output_kbps", (stats.outputBytesPerSecond / BYTES_PER_KILOBYTE).toFixed(2)],
    ["rejected_connections", stats.rejectedConnections],
    ["expired_keys", services.database.expiredKeys - stats.expiredKeysAtReset],
    ["evicted_keys", 0],
    ["evicted_clients", stats.evictedClients],
    ["keyspace_hits", stats.keyspaceHits],
    ["keyspace_misses", stats.keyspaceMisses],
    ["pubsub_channels", services.database.pubsub.topicCount("channel")],
    ["pubsub_patterns", services.database.pubsub.topicCount("pattern")],
    ["pubsubshard_channels", services.database.pubsub.topicCount("shard")],
    ["total_error_replies", [...stats.errors.values()].reduce((sum, count) => sum + count, 0)],
  ];
}

/** Clients `WAIT` for as many replicas as are connected. Redisson gives a lock back when none of them confirms it. */
function replication(_services: LocalServices, status: ClusterStatus, context: RequestContext): Line[] {
  return [
    ["role", "master"],
    ["connected_slaves", Math.min(presentPeers(status).length, countOtherReplicas(status, context))],
  ];
}

function cpu(): Line[] {
  const { user, system } = process.cpuUsage();
  return [
    ["used_cpu_sys", (system / 1e6).toFixed(6)],
    ["used_cpu_user", (user / 1e6).toFixed(6)],
  ];
}

/** By the first word of the error. */
function errorStatistics({ stats }: LocalServices): Line[] {
  return [...stats.errors].map(([word, count]) => [`errorstat_${word}`, `count=${count}`]);
}

function cluster(_services: LocalServices, status: ClusterStatus): Line[] {
  return [
    ["cluster_enabled", 1],
    ["cluster_id", status.clusterId],
    ["cluster_epoch", status.epoch],
    ["node_id", status.nodeId],
  ];
}

/** A line a keyspace, as in `Keyspace`: what this node's replicas say of themselves. Not there without any. */
function eventual(status: ClusterStatus): Line[] {
  const numberOf = numbersIn(status);
  return status.replication.map((one): Line => {
    const { lag, lagMax, hints, tombstones, readRepairs, comparisons, repaired, lastRepair } = one;
    const facts = {
      lag,
      lag_max: lagMax,
      hints,
      tombstones,
      read_repairs: readRepairs,
      comparisons,
      repaired,
      last_repair_ms: lastRepair?.finishedMs ?? 0,
      last_repair_records: (lastRepair?.recordsTaken ?? 0) + (lastRepair?.recordsGiven ?? 0),
      last_repair_bytes: lastRepair?.bytes ?? 0,
    };
    const text = Object.entries(facts).map(([name, value]) => `${name}=${value}`);
    return [`db${numberOf(one.keyspace)}`, text.join(",")];
  });
}

/** In the order in which Redis lists them; `keyspace` comes last, and asks the partitions. */
const SECTIONS: readonly (readonly [title: string, lines: Section])[] = [
  ["Server", server],
  ["Clients", clients],
  ["Memory", memory],
  ["Persistence", persistence],
  ["Stats", statistics],
  ["Replication", replication],
  ["CPU", cpu],
  ["Modules", () => []],
  ["Errorstats", errorStatistics],
  ["Cluster", cluster],
];

const EVENTUAL_TITLE = "Eventual";
const KEYSPACE_TITLE = "Keyspace";

/** `INFO [section …]` */
export const infoCommand: LocalHandler = (services, { session }, args) =>
  infoReply(services, session.context, args);

export function infoReply(
  services: LocalServices,
  context: RequestContext,
  args: Args,
): Reply | Promise<Reply> {
  const wanted = new Set<string>();
  for (let i = 1; i < args.count; i += 1) wanted.add(args.text(i).toLowerCase());
  const all = wanted.size === 0 || ["all", "default", "everything"].some((word) => wanted.has(word));
  const isWanted = (title: string): boolean => all || wanted.has(title.toLowerCase());
  const status = services.database.status();
  const sections = SECTIONS.filter(([title]) => isWanted(title)).map(([title, lines]) =>
    sectionText(title, lines(services, status, context)),
  );
  const eventualLines = isWanted(EVENTUAL_TITLE) ? eventual(status) : [];
  if (eventualLines.length > 0) sections.push(sectionText(EVENTUAL_TITLE, eventualLines));
  if (!isWanted(KEYSPACE_TITLE)) return new VerbatimReply(sections.join("\r\n"));
  return keyspaceLines(services, status).then(
    (lines) => new VerbatimReply([...sections, sectionText(KEYSPACE_TITLE, lines)].join("\r\n")),
  );
}

function sectionText(title: string, lines: readonly Line[]): string {
  return [`# ${title}`, ...lines.map(([name, value]) => `${name}:${value}`), ""].join("\r\n");
}

/** A keyspace whose keys cannot be counted now is left out, as Redis leaves out an empty one. */
async function keyspaceLines(services: LocalServices, status: ClusterStatus): Promise<Line[]> {
  const keyspaces = status.keyspaces.toSorted((a, b) => a.number - b.number);
  const counts = await Promise.all(keyspaces.map((keyspace) => countKeys(services, keyspace)));
  return keyspaces.flatMap((keyspace, i): Line[] => {
    const count = counts[i];
    if (typeof count !== "number" || count === 0) return [];
    const { keys: expires, averageTtlMs } = services.database.expiryInfo(keyspace.id);
    const facts = `keys=${count},expires=${Math.min(expires, count)},avg_ttl=${averageTtlMs}`;
    return [[`db${keyspace.number}`, facts]];
  });
}

const DBSIZE = latin1ToBytes("DBSIZE");

function countKeys(services: LocalServices, keyspace: KeyspaceInfo): Promise<Reply> {
  const args = new Args(DBSIZE);
  args.push(0, DBSIZE.length);
  return new Promise((resolve) => {
    services.database.submit(
      args,
      { keyspace: keyspaceId(keyspace.id), readLevel: "stale", writeLevel: "quorum" },
      { onReply: resolve },
    );
  });
}
