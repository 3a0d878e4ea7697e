/**
 * Durable engines on a schedule, and the log shortened behind them.
 *
 * The disk engine holds what was written in memory until a checkpoint has saved it. When writes come faster than
 * the disk saves them, for long, that would grow without end: so past a bound the node is behind, and until the
 * disk has caught up it proposes no writes where it leads (they wait, and are refused with `OVERLOADED` when their
 * time is over). What the others lead it still follows, up to twice the bound. Then it takes no more of that either:
 * the rest of the cluster goes on without it, and brings it up to date later.
 */
import { type GroupId, keyspaceOf } from "../../core/ids.js";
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
 * The memory engine writes each changed group anew. A large one is saved apart from the disk engine, by bounds that grow with its
 * size, as Redis rewrites its append-only file.
 */
const LARGE_MEMORY_BYTES = 64 * 1024 * 1024;
const MEMORY_WRITTEN_PART = 1 / 2;
/** A large one has one period for so many bytes that it holds. Only the clock bounds the replay of commands that take long and write little. */
const MEMORY_BYTES_A_PERIOD = 256 * 1024 * 1024;
/** Of the memory engine's limit: the entries that a restart loads must fit beside a full one. */
const REPLAY_PART_OF_LIMIT = 1 / 8;
/** … and into V8's heap, when they are tiny. */
const REPLAY_BYTES_MAX = 1024 * 1024 * 1024;

/** Counters of a state machine, which only grow. */
interface AppliedWork {
  readonly replayBytes: number;
  /** Left out where entries hold all that they write. */
  readonly writtenBytes?: number;
}

export interface CheckpointParts {
  readonly diskEngine: StorageEngine;
  readonly memoryEngine: StorageEngine;
  readonly groups: Groups;
  /** Told when what they wrote is saved. */
  readonly eventual: {
    onCheckpointed(): void;
    all(): Iterable<{ readonly group: GroupId; readonly state: AppliedWork }>;
  };
  readonly router: { keyspaceById(id: number): { readonly storage: StorageEngine["kind"] } | undefined };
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
  readonly #replayBytesMax: number;
  /** When the last checkpoint of the disk engine began. */
  #lastMs: number;
  /** The log's size after it: what it could not shorten asks for no other. */
  #logBytesLeft = 0;
  /** What each had written when it began. */
  readonly #writtenBefore = new WeakMap<GroupReplica, number>();
  /** The same three, of the last checkpoint of the memory engine. */
  #lastOfMemoryMs: number;
  #logBytesLeftByMemory = 0;
  readonly #workBefore = new WeakMap<AppliedWork, AppliedWork>();
  /** A large memory engine, beside `#running`. */
  #isSavingMemory = false;
  #lag: StorageLag = "none";
  #running: Promise<void> | undefined;

  /** The limits are as `NodeOptions` has them. */
  constructor(parts: CheckpointParts, unsavedBytesMax: number, memoryBytesMax = Number.POSITIVE_INFINITY) {
    this.#parts = parts;
    this.#unsavedBytesMax = unsavedBytesMax;
    this.#replayBytesMax = Math.min(REPLAY_BYTES_MAX, REPLAY_PART_OF_LIMIT * memoryBytesMax);
    this.#lastMs = parts.clock.monotonicMs();
    this.#lastOfMemoryMs = this.#lastMs;
  }

  /** As of the last look. */
  get lag(): StorageLag {
    return this.#lag;
  }

  /** Looks at how much there is to save, and starts a checkpoint when one is due. */
  run(): void {
    this.#look();
    if (this.#running !== undefined) return;
    const { memoryEngine, onFailure } = this.#parts;
    if (!this.#isSavingMemory && memoryEngine.memoryBytes() <= LARGE_MEMORY_BYTES) {
      if (this.#isDue("both")) this.#runNext("both").catch(onFailure);
    } else if (!this.#isSavingMemory && this.#isLargeMemoryDue()) this.#saveLargeMemory().catch(onFailure);
    else if (this.#isDue("disk")) this.#runNext("disk").catch(onFailure);
  }

  #isDue(engines: Engines): boolean {
    const { diskEngine, memoryEngine, groups, clock } = this.#parts;
    const isOfBoth = engines === "both";
    const dirtyBytes = diskEngine.uncheckpointedBytes() + (isOfBoth ? memoryEngine.uncheckpointedBytes() : 0);
    const logBytesLeft = isOfBoth ? Math.min(this.#logBytesLeft, LOG_BYTES_MAX) : this.#logBytesLeft;
    return (
      dirtyBytes > UNCHECKPOINTED_BYTES_MAX ||
      this.#lag !== "none" ||
      // Entries that change nothing make the log longer, too.
      groups.log.neededBytes() > logBytesLeft + LOG_BYTES_MAX ||
      this.#writtenBytes() > WRITTEN_BYTES_MAX ||
      (dirtyBytes > 0 && clock.monotonicMs() - this.#lastMs > CHECKPOINT_PERIOD_MS)
    );
  }

  #isLargeMemoryDue(): boolean {
    const { memoryEngine, groups, clock } = this.#parts;
    const heldBytes = memoryEngine.memoryBytes();
    const partBytes = MEMORY_WRITTEN_PART * heldBytes;
    const logBytesMax = Math.max(LOG_BYTES_MAX, heldBytes);
    const periodMs = CHECKPOINT_PERIOD_MS * Math.max(1, heldBytes / MEMORY_BYTES_A_PERIOD);
    let replayBytes = 0;
    let writtenBytes = 0;
    for (const machine of this.#machinesInMemory()) {
      const before = this.#workBefore.get(machine);
      replayBytes += machine.replayBytes - (before?.replayBytes ?? 0);
      writtenBytes += (machine.writtenBytes ?? 0) - (before?.writtenBytes ?? 0);
    }
    return (
      memoryEngine.uncheckpointedBytes() >= partBytes ||
      (replayBytes > 0 && clock.monotonicMs() - this.#lastOfMemoryMs > periodMs) ||
      replayBytes > Math.max(LOG_BYTES_MAX, Math.min(partBytes, this.#replayBytesMax)) ||
      writtenBytes > Math.max(WRITTEN_BYTES_MAX, heldBytes) ||
      // One unsaved entry keeps all later segments, whoever fills them.
      groups.log.neededBytes() > Math.min(this.#logBytesLeftByMemory, logBytesMax) + logBytesMax
    );
  }

  *#machinesInMemory(): Generator<AppliedWork> {
    const { groups, eventual, router } = this.#parts;
    const isInMemory = (group: GroupId) => router.keyspaceById(keyspaceOf(group))?.storage === "memory";
    for (const { id, machine } of groups.all()) if (isInMemory(id)) yield machine;
    for (const { group, state } of eventual.all()) if (isInMemory(group)) yield state;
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
    const { diskEngine, groups, clock, onFailure } = this.#parts;
    const beganMs = clock.monotonicMs();
    this.#lastMs = beganMs;
    for (const group of groups.all()) this.#writtenBefore.set(group, group.machine.writtenBytes);
    try {
      await Promise.all([diskEngine.checkpoint(), engines === "both" ? this.#saveMemory() : undefined]);
      this.#onSaved(engines, beganMs);
    } catch (error) {
      onFailure(error);
    }
  }

  /** The disk engine begins with it, or it would keep the log. Its next checkpoints do not wait. */
  async #saveLargeMemory(): Promise<void> {
    const beganMs = this.#parts.clock.monotonicMs();
    this.#isSavingMemory = true;
    await Promise.all([this.#runNext("disk"), this.#saveMemory()]);
    this.#onSaved("both", beganMs);
    this.#isSavingMemory = false;
  }

  #saveMemory(): Promise<void> {
    this.#lastOfMemoryMs = this.#parts.clock.monotonicMs();
    for (const machine of this.#machinesInMemory()) {
      this.#workBefore.set(machine, {
        replayBytes: machine.replayBytes,
        writtenBytes: machine.writtenBytes ?? 0,
      });
    }
    return this.#parts.memoryEngine.checkpoint();
  }

  /** The other engine may be saving: each replica goes by what its own store has made durable. */
  #onSaved(engines: Engines, beganMs: number): void {
    const { groups, eventual, clock, onCheckpoint } = this.#parts;
    for (const group of groups.all()) group.onCheckpointed();
    eventual.onCheckpointed();
    groups.log.flush();
    onCheckpoint?.(clock.monotonicMs() - beganMs);
    this.#logBytesLeft = groups.log.neededBytes();
    if (engines === "both") this.#logBytesLeftByMemory = this.#logBytesLeft;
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
