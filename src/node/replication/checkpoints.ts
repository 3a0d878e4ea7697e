/**
 * Durable engines on a schedule, and the log shortened behind them.
 *
 * The disk engine holds what was written in memory until a checkpoint has saved it. When writes come faster than
 * the disk saves them, for long, that would grow without end: so past a bound the node is behind, and until the
 * disk has saved more it proposes no writes where it leads (they wait, and are refused with `OVERLOADED` when their
 * time is over). What the others lead it still follows, up to twice the bound. Then it takes no more of that either:
 * the rest of the cluster goes on without it, and brings it up to date later.
 */

import type { Logger } from "../../ports/logger.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import { CHECKPOINT_PERIOD_MS, LOG_BYTES_MAX, UNCHECKPOINTED_BYTES_MAX } from "./checkpoint-bounds.js";
import { CheckpointSpacing, fillsOf, type Gathered } from "./checkpoint-spacing.js";
import type { GroupReplica } from "./group-replica.js";
import { type LogVersions, SLICED_CHECKPOINTS } from "./log-versions.js";
import { MemorySchedule, type MemoryScheduleParts } from "./memory-schedule.js";

export interface CheckpointParts extends MemoryScheduleParts {
  readonly diskEngine: StorageEngine;
  /** Told when what they wrote is saved. */
  readonly eventual: MemoryScheduleParts["eventual"] & { onCheckpointed(): void };
  readonly versions: Pick<LogVersions, "isSettled" | "canAllApply">;
  readonly logger: Logger;
  readonly onFailure: (error: unknown) => void;
  /** Told how long each took, and over how much time it might be spread. */
  readonly onCheckpoint?: ((durationMs: number, overMs: number) => void) | undefined;
}

/** `behind`: writes that this node leads wait. `far`: not even what others lead can be taken. */
export type StorageLag = "none" | "behind" | "far";

type Engines = "both" | "disk";

const FAR = 2;
/** Of the bound: so much may come in step with the slices of a group. Else writes would wait for seconds, until it is whole. */
const ADVANCED_SHARE = 0.25;
/** Of the bound, around which a disk at its limit goes up and down. */
const CAUGHT_UP_SHARE = 0.75;
/** A checkpoint is spread over this share of the time in which its writes came, as by PostgreSQL's `checkpoint_completion_target`. */
const SPREAD_SHARE = 0.5;
/** It hurries when so large a share of the next one's data has come. */
const HURRIED_SHARE = 0.75;
/** For the acknowledgement of a long reply. Without that a checkpoint has to save the reply, and encodes it in one turn. */
const ACKNOWLEDGEMENT_WAIT_MS_MAX = 2_000;

function lagOf(unsavedBytes: number, bytesMax: number): StorageLag {
  if (unsavedBytes <= bytesMax) return "none";
  return unsavedBytes <= FAR * bytesMax ? "behind" : "far";
}

export class Checkpoints {
  readonly #parts: CheckpointParts;
  readonly #unsavedBytesMax: number;
  readonly #memorySchedule: MemorySchedule;
  readonly #spacing: CheckpointSpacing;
  /** When the last checkpoint of the disk engine began. */
  #lastMs: number;
  /** The log's size after it: what it could not shorten asks for no other. */
  #logBytesLeft = 0;
  /** What each had written when it began. */
  readonly #writtenBefore = new WeakMap<GroupReplica, number>();
  /** A large memory engine, beside `#running`. */
  #isSavingMemory = false;
  /** Of one that has not begun yet. */
  #dueSinceMs: number | undefined;
  #lag: StorageLag = "none";
  #hasWarned = false;
  #running: Promise<void> | undefined;

  /** The limits are as `NodeOptions` has them. */
  constructor(parts: CheckpointParts, unsavedBytesMax: number, memoryBytesMax = Number.POSITIVE_INFINITY) {
    this.#parts = parts;
    this.#unsavedBytesMax = unsavedBytesMax;
    this.#memorySchedule = new MemorySchedule(parts, memoryBytesMax);
    this.#spacing = new CheckpointSpacing(unsavedBytesMax);
    this.#lastMs = parts.clock.monotonicMs();
  }

  /** As of the last look. */
  get lag(): StorageLag {
    return this.#lag;
  }

  /** Looks at how much there is to save, and starts a checkpoint when one is due. */
  run(): void {
    this.#look();
    const { diskEngine, versions, onFailure } = this.#parts;
    const maySlice =
      diskEngine.slices !== undefined && versions.isSettled && versions.canAllApply(SLICED_CHECKPOINTS);
    diskEngine.slices?.allow(maySlice);
    const due = this.#due();
    if (this.#running !== undefined) {
      // A long log stays due until it is shortened: a restart would have to read all that comes during the rests.
      const hurriedFromBytes = HURRIED_SHARE * this.#fillsAllowed * UNCHECKPOINTED_BYTES_MAX;
      if (due !== undefined || diskEngine.uncheckpointedBytes() > hurriedFromBytes)
        diskEngine.slices?.hurry();
      return;
    }
    if (due === undefined || this.#waitsForAcknowledgement()) return;
    const overMs = maySlice ? SPREAD_SHARE * Math.min(this.#sinceMs, CHECKPOINT_PERIOD_MS) : 0;
    if (due === "large memory") this.#saveLargeMemory(overMs).catch(onFailure);
    else this.#runNext(due, overMs).catch(onFailure);
  }

  #waitsForAcknowledgement(): boolean {
    const { clock, groups } = this.#parts;
    this.#dueSinceMs ??= clock.monotonicMs();
    if (this.#lag !== "none" || clock.monotonicMs() - this.#dueSinceMs >= ACKNOWLEDGEMENT_WAIT_MS_MAX)
      return false;
    return [...groups.all()].some(({ machine }) => machine.sessions.hasLongUnacknowledged);
  }

  #due(): Engines | "large memory" | undefined {
    if (!this.#isSavingMemory) {
      if (!this.#memorySchedule.isLarge) return this.#isDue("both") ? "both" : undefined;
      if (this.#memorySchedule.isDue()) return "large memory";
    }
    return this.#isDue("disk") ? "disk" : undefined;
  }

  #isDue(engines: Engines): boolean {
    const gathered = this.#gathered(engines);
    const logBytesLeft =
      engines === "both" ? Math.min(this.#logBytesLeft, LOG_BYTES_MAX) : this.#logBytesLeft;
    return (
      fillsOf(gathered) > this.#fillsAllowed ||
      this.#lag !== "none" ||
      // Entries that change nothing make the log longer, too.
      this.#parts.groups.log.neededBytes() > logBytesLeft + LOG_BYTES_MAX ||
      (gathered.dirtyBytes > 0 && this.#sinceMs > CHECKPOINT_PERIOD_MS)
    );
  }

  get #sinceMs(): number {
    return this.#parts.clock.monotonicMs() - this.#lastMs;
  }

  get #fillsAllowed(): number {
    return this.#spacing.fillsAllowed(this.#sinceMs);
  }

  #gathered(engines: Engines): Gathered {
    const { diskEngine, memoryEngine } = this.#parts;
    const inMemoryBytes = engines === "both" ? memoryEngine.uncheckpointedBytes() : 0;
    return {
      dirtyBytes: diskEngine.uncheckpointedBytes() + inMemoryBytes,
      writtenBytes: this.#writtenBytes(),
    };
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
    this.#parts.diskEngine.slices?.hurry();
    return this.#runNext("both", 0);
  }

  async #runNext(engines: Engines, overMs: number): Promise<void> {
    await this.#running;
    const running = this.#checkpoint(engines, overMs);
    this.#running = running;
    await running;
    if (this.#running === running) this.#running = undefined;
  }

  async #checkpoint(engines: Engines, overMs: number): Promise<void> {
    const { diskEngine, groups, clock, onFailure } = this.#parts;
    const beganMs = clock.monotonicMs();
    this.#spacing.onBegun(this.#gathered(engines), this.#sinceMs);
    this.#lastMs = beganMs;
    this.#dueSinceMs = undefined;
    for (const group of groups.all()) this.#writtenBefore.set(group, group.machine.writtenBytes);
    try {
      const saved = diskEngine.slices?.spread(overMs) ?? diskEngine.checkpoint();
      await Promise.all([saved, engines === "both" ? this.#saveMemory() : undefined]);
      this.#onSaved(engines, beganMs, overMs);
    } catch (error) {
      onFailure(error);
    }
  }

  /** The disk engine begins with it, or it would keep the log. Its next checkpoints do not wait. */
  async #saveLargeMemory(overMs: number): Promise<void> {
    const beganMs = this.#parts.clock.monotonicMs();
    this.#isSavingMemory = true;
    await Promise.all([this.#runNext("disk", overMs), this.#saveMemory()]);
    this.#onSaved("both", beganMs, overMs);
    this.#isSavingMemory = false;
  }

  #saveMemory(): Promise<void> {
    this.#memorySchedule.onBegun();
    return this.#parts.memoryEngine.checkpoint();
  }

  /** The other engine may be saving: each replica goes by what its own store has made durable. */
  #onSaved(engines: Engines, beganMs: number, overMs: number): void {
    const { groups, eventual, clock, onCheckpoint } = this.#parts;
    for (const group of groups.all()) group.onCheckpointed();
    eventual.onCheckpointed();
    groups.log.flush();
    onCheckpoint?.(clock.monotonicMs() - beganMs, overMs);
    this.#logBytesLeft = groups.log.neededBytes();
    if (engines === "both") this.#memorySchedule.onSaved(this.#logBytesLeft);
  }

  #look(): void {
    const { diskEngine, logger } = this.#parts;
    const unsavedBytes = diskEngine.unsavedBytes();
    const bytesMax = this.#unsavedBytesMax;
    const committedBytes = diskEngine.slices?.committedBytes(ADVANCED_SHARE * bytesMax) ?? 0;
    this.#lag = lagOf(unsavedBytes - committedBytes, bytesMax);
    if (this.#hasWarned && unsavedBytes <= CAUGHT_UP_SHARE * bytesMax) {
      this.#hasWarned = false;
      logger.info("the disk has caught up: writes wait no more", { unsavedBytes });
    } else if (!this.#hasWarned && this.#lag !== "none") {
      this.#hasWarned = true;
      logger.warn("writes outrun the disk: they wait until it has saved more", { unsavedBytes });
    }
  }
}
