/** What a node's log and storage engines tell: times as they go, sizes when somebody asks. */
import { readdir, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { Durations } from "../../core/durations.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import type { WriteAheadLog } from "../../storage/log/types.js";
import { DISK_DIRECTORY, LOG_DIRECTORY, MEMORY_DIRECTORY } from "../data-directory.js";

/** On the disk, by what holds it. */
export type DiskUse = Readonly<Record<"log" | "disk" | "memory", number>>;

export interface StorageSizes {
  readonly disk: DiskUse;
  /** Of the file system, for who is not root. */
  readonly availableBytes: number;
  readonly totalBytes: number;
}

/** `stat` tells sizes in these, whatever the file system's own blocks are. */
const STAT_BLOCK_BYTES = 512;

export class StorageMeasures {
  /** A write of the log returns when it is durable. */
  readonly logWrites = new Durations();
  logBytes = 0;
  readonly checkpoints = new Durations();
  /** The limit of keyspaces in memory. */
  memoryBytesMax = Number.POSITIVE_INFINITY;
  readonly #dataDir: string;
  #onEvent: (event: "log-write" | "checkpoint", durationMs: number) => void = () => undefined;
  #log: WriteAheadLog | undefined;
  #engines: readonly StorageEngine[] = [];

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  readonly onLogWritten = (durationMs: number, sizeBytes: number): void => {
    this.logWrites.addMs(durationMs);
    this.logBytes += sizeBytes;
    this.#onEvent("log-write", durationMs);
  };

  readonly onCheckpoint = (durationMs: number, overMs: number): void => {
    this.checkpoints.addMs(durationMs);
    this.#onEvent("checkpoint", Math.max(0, durationMs - overMs));
  };

  /** Who else is to hear of each. */
  tell(onEvent: (event: "log-write" | "checkpoint", durationMs: number) => void): void {
    this.#onEvent = onEvent;
  }

  watch(log: WriteAheadLog, engines: readonly StorageEngine[]): void {
    this.#log = log;
    this.#engines = engines;
  }

  /** Of the log: what a restart would have to read. */
  get recoveryBytes(): number {
    return this.#log?.sizeBytes() ?? 0;
  }

  get engines(): readonly StorageEngine[] {
    return this.#engines;
  }

  get memoryFullness(): number | undefined {
    return this.#engines.find(({ kind }) => kind === "memory")?.fullness?.(this.memoryBytesMax);
  }

  get isDiskCold(): boolean {
    return this.#engines.some(({ preloader }) => preloader?.isCold === true);
  }

  async sizes(): Promise<StorageSizes> {
    const [log, disk, memory, { bavail, blocks, bsize }] = await Promise.all([
      usedBytes(join(this.#dataDir, LOG_DIRECTORY)),
      usedBytes(join(this.#dataDir, DISK_DIRECTORY)),
      usedBytes(join(this.#dataDir, MEMORY_DIRECTORY)),
      statfs(this.#dataDir),
    ]);
    return { disk: { log, disk, memory }, availableBytes: bavail * bsize, totalBytes: blocks * bsize };
  }
}

async function usedBytes(directory: string): Promise<number> {
  const names = await unlessGone(readdir(directory), []);
  const sizes = await Promise.all(
    names.map(async (name) => (await unlessGone(stat(join(directory, name)), undefined))?.blocks ?? 0),
  );
  return sizes.reduce((sum, blocks) => sum + blocks, 0) * STAT_BLOCK_BYTES;
}

/** Files come and go while they are looked at. */
async function unlessGone<T, U>(looked: Promise<T>, otherwise: U): Promise<T | U> {
  try {
    return await looked;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return otherwise;
    throw error;
  }
}
