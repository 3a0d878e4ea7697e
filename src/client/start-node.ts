/**
 * `startNode`: a node inside the program. Alone it is a one-node cluster that opens no port, in the program's own thread;
 * with peers, or with ports for clients, it has a thread of its own.
 */
import { MinikeyError } from "../core/errors.js";
import type { NodeConfig } from "../server/config/node-config.js";
import { Client } from "./client.js";
import { DirectChannel } from "./direct-channel.js";
import { Holds } from "./holds.js";
import {
  guardOnLog,
  LOG_LEVELS,
  type LogLevel,
  type LogLine,
  type LogWish,
  openProgramLogger,
} from "./log-lines.js";
import { checkPartitions, checkValueBytesMax, type Paths, resolvePaths } from "./start-options.js";

/**
 * What makes the node a member of a cluster, or lets others in: the flags of `minikey start`, by their names in the
 * configuration file (docs/configuration.md).
 */
export type MemberOptions = Partial<
  Omit<NodeConfig, "data" | "maxValueSize" | "partitions" | "logLevel" | "cluster" | "join">
>;

export interface StartNodeOptions extends MemberOptions {
  /** Where the data is; made when it is missing. One process at a time. */
  readonly dataDir: string;
  /** Partitions of a new database, 1 to 4,096. 12 when absent. */
  readonly partitions?: number;
  /** 8 MiB when absent. */
  readonly maxValueSizeBytes?: number;
  /**
   * All members of a new cluster with the addresses where they reach each other, this one among them: as
   * `{ n1: "10.0.0.1:7380", … }` or `"n1=10.0.0.1:7380,…"`.
   */
  readonly cluster?: Readonly<Record<string, string>> | string;
  /**
   * Addresses where members of a running cluster reach each other, which a new node enters: as `["10.0.0.1:7380"]` or
   * `"10.0.0.1:7380,…"`.
   */
  readonly join?: readonly string[] | string;
  /** The node's log, which is silent by default. Without a `logLevel`, from `info` on. */
  readonly onLog?: (line: LogLine) => void;
  /** The least important lines to log; to stderr where there is no `onLog`. */
  readonly logLevel?: LogLevel;
  /**
   * Called when the node cannot go on, because its disk failed or its cluster has no place for it, say: everything answered
   * so far is safe, and every further call rejects. By default the error is thrown where nothing catches it, and the
   * process ends.
   */
  readonly onFatal?: (error: unknown) => void;
}

export interface EmbeddedNode {
  /** A client without a network between; the same interface as `connect` gives. */
  client(): Client;
  /** Answers what is under way, hands leadership over, makes everything durable, closes. */
  stop(): Promise<void>;
}

/** Those that change nothing about where the node runs. */
const OF_ANY_NODE = ["dataDir", "partitions", "maxValueSizeBytes", "onLog", "logLevel", "onFatal"];

/**
 * Opens a database in this process. Rejects with `MinikeyError`: `BAD_CONFIG`, `DATA_IN_USE`, `DATA_CORRUPT`, `DATA_NEWER`,
 * `DISK_FAILED`; with peers also `PORT_IN_USE` and `WRONG_CLUSTER`.
 */
export async function startNode(options: StartNodeOptions): Promise<EmbeddedNode> {
  if (typeof options.dataDir !== "string" || options.dataDir === "") {
    throw new MinikeyError("BAD_CONFIG", "startNode needs a dataDir: the directory that holds the data");
  }
  const { logLevel } = options;
  if (logLevel !== undefined && !LOG_LEVELS.includes(logLevel)) {
    throw new MinikeyError("BAD_CONFIG", `logLevel: expected ${LOG_LEVELS.join(", ")}, got ${logLevel}`);
  }
  // Before the first `await`, during which the program goes on.
  const paths = resolvePaths(options);
  const names = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [name]));
  const start = (await isMember(paths.dataDir, names)) ? startMember : startAlone;
  return await start(options, paths);
}

/** By the options, or as the directory is that of a member, which knows the others. */
async function isMember(dataDir: string, names: readonly string[]): Promise<boolean> {
  if (!names.every((name) => OF_ANY_NODE.includes(name))) {
    const { hasNodeOptions } = await import("../server/config/program-options.js");
    if (hasNodeOptions(names, OF_ANY_NODE)) return true;
  }
  const { countMembers } = await import("../server/data-directory.js");
  return (await countMembers(dataDir)) > 1;
}

async function startAlone(options: StartNodeOptions, { dataDir }: Paths): Promise<EmbeddedNode> {
  // A program that only connects does not load a storage engine.
  const { EmbeddedCommands, openEmbeddedNode } = await import("../server/embedded.js");
  const { countMembers } = await import("../server/data-directory.js");
  const partitions = checkPartitions(options.partitions, (await countMembers(dataDir)) === 0);
  const valueBytesMax = checkValueBytesMax(options.maxValueSizeBytes);
  const onFatal = options.onFatal ?? throwLater;
  const holds = new Holds();
  const opened = await openEmbeddedNode({
    dataDir,
    partitions,
    valueBytesMax,
    logger: await openProgramLogger(logWishOf(options), guardOnLog(options.onLog)),
    onFatal: (error) => {
      holds.fail(error);
      onFatal(error);
    },
  });
  const local = new EmbeddedCommands(opened, valueBytesMax);
  return {
    client: () => new Client(new DirectChannel(opened.node, local, holds)),
    stop: () => opened.stop(() => holds.stop().then(() => local.close())),
  };
}

/** A node with peers must not stand still when the program does. */
async function startMember(options: StartNodeOptions, paths: Paths): Promise<EmbeddedNode> {
  const { startInThread } = await import("./thread/start-thread.js");
  const { onLog, onFatal, logLevel: _, ...others } = options;
  return await startInThread({
    node: { ...others, ...paths },
    log: logWishOf(options),
    onLog: guardOnLog(onLog),
    onFatal: onFatal ?? throwLater,
  });
}

function logWishOf({ onLog, logLevel }: StartNodeOptions): LogWish | undefined {
  if (onLog === undefined && logLevel === undefined) return undefined;
  return { level: logLevel ?? "info", isForProgram: onLog !== undefined };
}

function throwLater(error: unknown): void {
  setImmediate(() => {
    throw error;
  });
}
