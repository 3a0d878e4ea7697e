/**
 * Opens a node on this machine: the data directory and its lock, the log, the storage engines, the transport.
 */
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { performance } from "node:perf_hooks";
import { MinikeyError } from "../core/errors.js";
import type { NodeId } from "../core/ids.js";
import { greetingOf } from "../node/cluster/formation/bootstrap.js";
import { meetCluster } from "../node/cluster/formation/peer-check.js";
import { type Identity, readIdentity } from "../node/cluster/identity.js";
import type { KnownMembers } from "../node/cluster/known-members.js";
import { MinikeyNode } from "../node/node.js";
import type { NodeOptions, NodeParts } from "../node/node-options.js";
import { HOME_RULES } from "../node/replication/homes.js";
import { systemClock } from "../platform/clock.js";
import { enableFolding } from "../platform/crc32c-fold.js";
import { DeflateCompressor } from "../platform/deflate.js";
import { type DirectoryLock, lockDirectory } from "../platform/directory-lock.js";
import { openDisk } from "../platform/disk.js";
import { openLmdbEngine } from "../platform/lmdb/engine.js";
import { availableBytes, memoryKeyspacesBytesMax } from "../platform/memory.js";
import { noTransport } from "../platform/no-transport.js";
import type { PeerSecurity } from "../platform/peer-security/peer-security.js";
import { systemRandom } from "../platform/random.js";
import { TcpTransport } from "../platform/tcp-transport.js";
import type { Clock } from "../ports/clock.js";
import type { Disk } from "../ports/disk.js";
import type { Logger } from "../ports/logger.js";
import type { Random } from "../ports/random.js";
import type { Transport } from "../ports/transport.js";
import { LuaScripts } from "../scripts/scripts.js";
import { diskFailed } from "../storage/log/failures.js";
import { openLog } from "../storage/log/open-log.js";
import type { RecoveryReport } from "../storage/log/types.js";
import { openMemoryEngine } from "../storage/memory/engine.js";
import {
  DISK_DIRECTORY,
  LOG_DIRECTORY,
  MEMORY_DIRECTORY,
  type PreparedDirectory,
  peersOf,
  prepareDirectory,
  rebuildAgain,
  requireNoNodes,
} from "./data-directory.js";
import { asDiskFull } from "./full-disk.js";
import { StorageMeasures } from "./metrics/storage-measures.js";
import { NodeLife } from "./node-life.js";
import { openSecurity } from "./peer-security/credentials.js";

export interface NodeSettings {
  /** Undefined when the user names none: then its directory does, or the cluster that it joins. */
  readonly id: NodeId | undefined;
  readonly dataDir: string;
  /**
   * All members as of the cluster's founding, with their peer addresses; undefined when the user names none: then it is this
   * node alone, or those that its directory names.
   */
  readonly founders: readonly { readonly id: NodeId; readonly address: string }[] | undefined;
  /** `host:port` of members of a running cluster that a new node is to enter. */
  readonly join: readonly string[];
  /** Where to listen for peers; undefined for a node that takes none. */
  readonly listen: { readonly host: string; readonly port: number } | undefined;
  /** Where peers reach this node. */
  readonly advertise: string;
  readonly zone?: string | undefined;
  readonly replicas: number;
  readonly partitions: number;
  readonly valueBytesMax: number;
  readonly readMode: "quorum" | "lease";
  readonly requestTimeoutMs: number;
  /** As the node's own options. */
  readonly suspectAfterMs?: number;
  readonly inactiveAfterMs?: number;
  readonly replaceAfterMs?: number;
  /** Of keyspaces in memory; left out: by the memory there is. */
  readonly memoryBytesMax?: number | undefined;
  readonly leaders?: "follow" | "even";
  readonly compression?: NodeOptions["compression"];
  readonly version: string;
  /** Throw away what is here, once the cluster can do without it, and fetch it again from the other replicas. */
  readonly rebuild: boolean;
  /** What the nodes of the cluster know each other by, the newest first; empty when they prove nothing. */
  readonly secrets: readonly Buffer[];
  readonly logger: Logger;
  /** The node cannot go on; the process should end. Called at most once. */
  readonly onFatal: (error: unknown) => void;
  /** As `NodeParts` has it. */
  readonly onRemoval?: () => void;
}

/** A follower that lacks no more than its partition's share of this gets it from the log in any case. */
const LOG_BYTES_KEPT = 16 * 1024 * 1024;

/** Others dial a node that they miss twice a second. */
const LOOK_AROUND_MS = 1_000;

/** Of the memory there is, for writes that the disk engine has not saved yet; within these bounds. */
const UNSAVED_PART = 1 / 8;
const UNSAVED_BYTES_LEAST = 128 * 1024 * 1024;
const UNSAVED_BYTES_MOST = 512 * 1024 * 1024;

function unsavedBytesMax(): number {
  const part = availableBytes() * UNSAVED_PART;
  return Math.min(UNSAVED_BYTES_MOST, Math.max(UNSAVED_BYTES_LEAST, part));
}

export interface OpenNode {
  readonly node: MinikeyNode;
  readonly clock: Clock;
  readonly storage: StorageMeasures;
  /** Brings the node into its cluster. Rejects as `openNode` does. */
  readonly start: () => Promise<void>;
  /** As `NodeLife` has it. The directory is free afterwards, also when this rejects. */
  readonly stop: NodeLife["stop"];
}

/**
 * Opens what the node needs; `start()` then brings it into its cluster. Rejects with `MinikeyError`:
 * `BAD_CONFIG`, `DATA_IN_USE`, `DATA_CORRUPT`, `DATA_NEWER`, `WRONG_CLUSTER`, `DISK_FAILED`.
 */
export async function openNode(settings: NodeSettings): Promise<OpenNode> {
  await enableFolding();
  const advise = (error: unknown): never => {
    throw withAdvice(error, settings, adviceAtStart);
  };
  // Storage can fail while it is opened, when there is no life to tell yet.
  let tellLife: (() => void) | undefined = undefined;
  const onFatal = (error: unknown): void => {
    tellLife?.();
    settings.onFatal(error);
  };
  const { close, ...opened } = await lockAndOpen({ ...settings, onFatal }).catch(advise);
  const life = new NodeLife({ ...opened, logger: settings.logger, close });
  tellLife = () => life.onFatal();
  return {
    ...opened,
    start: async () => await life.start().catch(advise),
    stop: (endClients) => life.stop(endClients),
  };
}

type LockedNode = Omit<OpenNode, "start" | "stop"> & { readonly close: () => Promise<void> };

async function lockAndOpen(settings: NodeSettings): Promise<LockedNode> {
  const disk = await openDataDirectory(settings.dataDir);
  const lock = await lockFor(settings.dataDir, disk);
  try {
    if (lock.whyUnseen !== undefined) {
      settings.logger.warn("a node in another container could open this data directory too, and damage it", {
        reason: lock.whyUnseen,
      });
    }
    const parts = { clock: systemClock(), random: systemRandom(), disk };
    const measures = new StorageMeasures(settings.dataDir);
    const { node, storage } = await assemble(settings, { ...parts, measures });
    const close = async () => {
      try {
        await node.stop();
      } catch (error) {
        // Nothing may write any more when the lock is given up.
        await closeStorage(storage);
        throw error;
      } finally {
        await lock.release();
      }
    };
    return { node, clock: parts.clock, storage: measures, close };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** A running `minikey cluster` holds the directory around those of its nodes: then that is what to say. */
async function lockFor(dataDir: string, disk: Disk): Promise<DirectoryLock> {
  try {
    return await lockDirectory(dataDir);
  } catch (error) {
    await requireNoNodes(dataDir, disk);
    throw diskFailed("lock", "the data directory", error);
  }
}

async function openDataDirectory(path: string): Promise<Disk> {
  try {
    return await openDisk(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const full = asDiskFull(code === "ENOENT" ? await findMkdirFailure(path) : error);
    if (full !== undefined) throw full;
    const isTaken = code === "EEXIST" || code === "ENOTDIR";
    const why = isTaken ? "a file of that name is in the way" : (error as Error).message;
    throw new MinikeyError("BAD_CONFIG", `cannot make the data directory ${path}: ${why}`, { cause: error });
  }
}

/** A recursive `mkdir` of Node.js reports a full disk as ENOENT. A plain one of the first missing directory does not. */
async function findMkdirFailure(path: string): Promise<unknown> {
  const failure = await mkdir(path, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => error);
  const lacksParent = failure?.code === "ENOENT" && dirname(path) !== path;
  return lacksParent ? await findMkdirFailure(dirname(path)) : failure;
}

/** What a person can do about it is said together with what is wrong, and where. */
function withAdvice(failure: unknown, { dataDir, listen }: NodeSettings, advise = adviceFor): unknown {
  const error = asDiskFull(failure) ?? failure;
  if (!(error instanceof MinikeyError)) return error;
  const advice = advise(error, listen !== undefined);
  if (advice === undefined) return error;
  return new MinikeyError(error.code, `${dataDir}: ${error.message}; ${advice}`, { cause: error });
}

function adviceAtStart(error: MinikeyError, hasPeers: boolean): string | undefined {
  if (error.code === "DISK_FAILED" && /\b(?:EACCES|EPERM|EROFS)\b/.test(error.message)) {
    return "the node's user must be able to read and write all in that directory";
  }
  if (error.code === "DISK_FAILED" && /\bEIO\b/.test(error.message)) {
    return "check the disk, and start the node again";
  }
  return adviceFor(error, hasPeers);
}

function adviceFor({ code, message }: MinikeyError, hasPeers: boolean): string | undefined {
  if (code === "DISK_FAILED" && /ENOSPC|EDQUOT/.test(message)) {
    return "free some space there and start the node again: it has all that was answered";
  }
  if (code !== "DATA_CORRUPT") return undefined;
  return hasPeers
    ? "minikey start --rebuild fetches it again from the other replicas, and keeps what is here until they can do without"
    : "restore the directory from a backup";
}

interface OpenParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly measures: StorageMeasures;
}

async function assemble(
  settings: NodeSettings,
  parts: OpenParts,
): Promise<{ node: MinikeyNode; storage: Storage }> {
  const { clock, random, disk, measures } = parts;
  const { logger } = settings;
  const onFatal = onlyOnce((error) => settings.onFatal(withAdvice(error, settings)));
  const security = await openPeerSecurity(settings, disk);
  const transportOf = (identity: Identity) => openTransport(settings, clock, identity, security);
  const { identity, known, storage } = await openDirectory(settings, parts, transportOf, onFatal);
  const { log, report, diskEngine, memoryEngine } = storage;
  if (report.tornTail !== undefined) logger.warn("cut off a torn tail of the log", report.tornTail);
  const transport = transportOf(identity);
  const others = known.members.filter(({ id }) => id !== identity.nodeId).map(({ address }) => address);
  const memoryBytesMax = settings.memoryBytesMax ?? memoryKeyspacesBytesMax(settings.advertise, others);
  measures.memoryBytesMax = memoryBytesMax;
  const node = new MinikeyNode(
    identity,
    {
      known,
      peerAddress: settings.advertise,
      lookAroundMs: settings.listen === undefined ? 0 : LOOK_AROUND_MS,
      zone: settings.zone,
      replicas: settings.replicas,
      partitions: settings.partitions,
      valueBytesMax: settings.valueBytesMax,
      readMode: settings.readMode,
      requestTimeoutMs: settings.requestTimeoutMs,
      suspectAfterMs: settings.suspectAfterMs,
      inactiveAfterMs: settings.inactiveAfterMs,
      replaceAfterMs: settings.replaceAfterMs,
      homeRules: settings.leaders === "follow" ? HOME_RULES : undefined,
      compression: settings.compression,
      logBytesKept: LOG_BYTES_KEPT,
      missedBytesMax: unsavedBytesMax() / 2,
      unsavedBytesMax: unsavedBytesMax(),
      memoryBytesMax,
      version: settings.version,
    },
    {
      clock,
      random,
      disk,
      compressor: new DeflateCompressor(),
      logger,
      transport,
      trust: security,
      onRemoval: settings.onRemoval,
      idleMs: () => performance.nodeTiming.idleTime,
      scripts: new LuaScripts({
        seed: 1 + random.below(2 ** 30),
        nowMs: () => clock.monotonicMs(),
        logger,
      }),
      log,
      recovery: report,
      diskEngine,
      memoryEngine,
      preloader: diskEngine.preloader,
      onFatal,
      onCheckpoint: measures.onCheckpoint,
    },
  );
  return { node, storage };
}

/** Undefined for a node without peers, or without a secret. */
async function openPeerSecurity(
  { listen, logger, rebuild, secrets }: NodeSettings,
  disk: Disk,
): Promise<PeerSecurity | undefined> {
  if (listen === undefined || secrets.length === 0) return undefined;
  // Whatever is wrong with the file is said when the directory is prepared.
  const identity = await readIdentity(disk).catch(() => undefined);
  return await openSecurity({ secrets, disk, logger, rebuild, isMember: identity?.stage === "formed" });
}

function openTransport(
  { listen, advertise, logger }: NodeSettings,
  clock: Clock,
  identity: Identity,
  security: PeerSecurity | undefined,
): Transport {
  if (listen === undefined) return noTransport();
  return new TcpTransport({ greeting: greetingOf(identity, advertise), listen, clock, logger, security });
}

type Storage = Pick<NodeParts, "log" | "diskEngine" | "memoryEngine"> & { readonly report: RecoveryReport };

/** The identity and the storage of a directory that is fit to go on with. */
async function openDirectory(
  settings: NodeSettings,
  parts: OpenParts,
  transportOf: (identity: Identity) => Transport,
  onFatal: (error: unknown) => void,
): Promise<PreparedDirectory & { readonly storage: Storage }> {
  const directory = {
    ...settings,
    ...parts,
    transportOf,
    address: settings.advertise,
    async meetCluster(member: Identity, known: KnownMembers) {
      const transport = transportOf(member);
      const peers = peersOf(member.nodeId, known);
      await meetCluster({ ...member, peers, join: settings.join }, { clock: parts.clock, transport });
    },
    async beginLog() {
      const { random, disk } = parts;
      const { log } = await openLog(disk, LOG_DIRECTORY, { random, onFailure: onFatal });
      await log.close();
    },
  };
  const prepared = await prepareDirectory(directory);
  try {
    return { ...prepared, storage: await openStorage(settings, parts, prepared.identity, onFatal) };
  } catch (error) {
    // What `--rebuild` fetched the last time has been damaged since.
    const isDamaged = error instanceof MinikeyError && error.code === "DATA_CORRUPT";
    if (!isDamaged || !settings.rebuild) throw error;
    const rebuilt = await rebuildAgain(directory, prepared);
    return { ...rebuilt, storage: await openStorage(settings, parts, rebuilt.identity, onFatal) };
  }
}

/** All of it, or nothing: what was opened before something failed is closed again. */
async function openStorage(
  { dataDir, logger }: NodeSettings,
  { clock, random, disk, measures }: OpenParts,
  { stage }: Identity,
  onFailure: (error: unknown) => void,
): Promise<Storage> {
  const opened: { close(): Promise<void> }[] = [];
  try {
    // First: it removes unfinished files, whose room the log may need.
    const memoryEngine = await openMemoryEngine({ disk, directory: MEMORY_DIRECTORY, clock, logger });
    const { log, report } = await openLog(disk, LOG_DIRECTORY, {
      random,
      clock,
      onFailure,
      mustExist: stage === "formed",
      onWritten: measures.onLogWritten,
      onFull: (file) =>
        logger.warn("the disk is full: writes go on while the log's current segment has room", { file }),
    });
    opened.push(log);
    const path = join(dataDir, DISK_DIRECTORY);
    const diskEngine = await openLmdbEngine({ path, clock, logger, onFailure });
    opened.push(diskEngine);
    measures.watch(log, [diskEngine, memoryEngine]);
    return { log, report, diskEngine, memoryEngine };
  } catch (error) {
    for (const part of opened.toReversed()) await part.close();
    throw error;
  }
}

/** As far as it goes, behind a failure that is told. */
async function closeStorage({ log, diskEngine, memoryEngine }: Storage): Promise<void> {
  for (const part of [log, diskEngine, memoryEngine]) await part.close().catch(() => undefined);
}

function onlyOnce(handler: (error: unknown) => void): (error: unknown) => void {
  let isCalled = false;
  return (error) => {
    if (isCalled) return;
    isCalled = true;
    handler(error);
  };
}
