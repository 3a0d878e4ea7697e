/**
 * Durable engines on a schedule, and the log shortened behind them.
 *
 * The disk engine holds what was written in memory until a checkpoint has saved it. When writes come faster than
 * the disk saves them, for long, that would grow without end: so past a bound the node is behind, and until the
 * disk has caught up it proposes no writes where it leads (they wait, and are refused with `OVERLOADED` when their
 * time is over). What the others lead it still follows, up to twice the bound. Then it takes no more of that either:
 * the rest of the cluster goes on without it, and brings it up to date later.
 */
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import type { GroupReplica } from "./group-replica.js";
import type { Groups } from "./groups.js";

/** Checkpoint when so much would have to be read or written again after a crash. */
const UNCHECKPOINTED_BYTES_MAX = 32 * 1024 * 1024;
/** Also what was replaced since: a short command may write kilobytes of a collection, each time in the same memory. */
const WRITTEN_BYTES_MAX = 256 * 1024 * 1024;
const LOG_BYTES_MAX = 192 * 1024 * 1024;
/** … and when nothing else asks for one. */
const CHECKPOINT_PERIOD_MS = 60_000;
/**
 * The memory engine writes each changed group anew. A large one is not saved for `UNCHECKPOINTED_BYTES_MAX`, but when a part of
 * its size was written, as Redis rewrites its append-only file. The other bounds hold for it as well.
 */
const LARGE_MEMORY_BYTES = 64 * 1024 * 1024;
const MEMORY_WRITTEN_PART = 1 / 2;

export interface CheckpointParts {
  readonly diskEngine: StorageEngine;
  readonly memoryEngine: StorageEngine;
  readonly groups: Groups;
  /** Told when what they wrote is saved. */
  readonly eventual: { onCheckpointed(): void };
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onFailure: (error: unknown) => void;
  /** Told how long each took. */
  readonly onCheckpoint?: ((durationMs: number) => void) | undefined;
}

/** `behind`: writes that this node leads wait. `far`: not even what others lead can be taken. */
export type StorageLag = "none" | "behind" | "far";

type Engines = "both" | "disk";

const FAR = 2;

function lagOf(unsavedBytes: number, bytesMax: number): StorageLag {
  if (unsavedBytes <= bytesMax) return "none";
  return unsavedBytes <= FAR * bytesMax ? "behind" : "far";
}

export class Checkpoints {
  readonly #parts: CheckpointParts;
  readonly #unsavedBytesMax: number;
  /** When the last checkpoint of both engines began. */
  #lastMs: number;
  /** The log's size after it: what it could not shorten asks for no other. */
  #logBytesLeft = 0;
  /** What each had written when it began. */
  readonly #writtenBefore = new WeakMap<GroupReplica, number>();
  #lag: StorageLag = "none";
  #running: Promise<void> | undefined;

  /** `unsavedBytesMax`: what the disk engine may hold in memory before writes have to wait for it. */
  constructor(parts: CheckpointParts, unsavedBytesMax: number) {
    this.#parts = parts;
    this.#unsavedBytesMax = unsavedBytesMax;
    this.#lastMs = parts.clock.monotonicMs();
  }

  /** As of the last look. */
  get lag(): StorageLag {
    return this.#lag;
  }

  /** Looks at how much there is to save, and starts a checkpoint when one is due. */
  run(): void {
    this.#look();
    const due = this.#running === undefined ? this.#dueEngines() : undefined;
    if (due !== undefined) this.#runNext(due).catch(this.#parts.onFailure);
  }

  #dueEngines(): Engines | undefined {
    const { diskEngine, memoryEngine, groups, clock } = this.#parts;
    const diskDirtyBytes = diskEngine.uncheckpointedBytes();
    const memoryDirtyBytes = memoryEngine.uncheckpointedBytes();
    const isOld = clock.monotonicMs() - this.#lastMs > CHECKPOINT_PERIOD_MS;
    // Entries that change nothing make the log longer, too.
    const isLogLong = groups.log.neededBytes() > this.#logBytesLeft + LOG_BYTES_MAX;
    if (
      isLogLong ||
      this.#writtenBytes() > WRITTEN_BYTES_MAX ||
      (isOld && diskDirtyBytes + memoryDirtyBytes > 0)
    )
      return "both";
    const heldBytes = memoryEngine.memoryBytes();
    const memoryWaits = heldBytes > LARGE_MEMORY_BYTES && memoryDirtyBytes < MEMORY_WRITTEN_PART * heldBytes;
    const dirtyBytes = memoryWaits ? diskDirtyBytes : diskDirtyBytes + memoryDirtyBytes;
    if (dirtyBytes <= UNCHECKPOINTED_BYTES_MAX && this.#lag === "none") return undefined;
    return memoryWaits ? "disk" : "both";
  }

  #writtenBytes(): number {
    let sizeBytes = 0;
    for (const group of this.#parts.groups.all()) {
      sizeBytes += group.machine.writtenBytes - (this.#writtenBefore.get(group) ?? 0);
    }
    return sizeBytes;
  }

  /** Resolves when everything applied so far is durable in the engines. */
  now(): Promise<void> {
    return this.#runNext("both");
  }

  async #runNext(engines: Engines): Promise<void> {
    await this.#running;
    const running = this.#checkpoint(engines);
    this.#running = running;
    await running;
    if (this.#running === running) this.#running = undefined;
  }

  async #checkpoint(engines: Engines): Promise<void> {
    const { diskEngine, memoryEngine, groups, eventual, clock, onFailure, onCheckpoint } = this.#parts;
    const beganMs = clock.monotonicMs();
    const isOfBoth = engines === "both";
    if (isOfBoth) {
      this.#lastMs = beganMs;
      for (const group of groups.all()) this.#writtenBefore.set(group, group.machine.writtenBytes);
    }
    try {
      await Promise.all([diskEngine.checkpoint(), isOfBoth ? memoryEngine.checkpoint() : undefined]);
      for (const group of groups.all()) group.onCheckpointed();
      eventual.onCheckpointed();
      groups.log.flush();
      onCheckpoint?.(clock.monotonicMs() - beganMs);
      if (isOfBoth) this.#logBytesLeft = Math.min(groups.log.neededBytes(), LOG_BYTES_MAX);
    } catch (error) {
      onFailure(error);
    }
  }

  #look(): void {
    const { diskEngine, logger } = this.#parts;
    const unsavedBytes = diskEngine.unsavedBytes();
    const before = this.#lag;
    this.#lag = lagOf(unsavedBytes, this.#unsavedBytesMax);
    if (this.#lag === "none" && before !== "none") {
      logger.info("the disk has caught up: writes go on", { unsavedBytes });
    } else if (this.#lag !== "none" && before === "none") {
      logger.warn("writes outrun the disk: they wait until it has saved more", { unsavedBytes });
    }
  }
}
