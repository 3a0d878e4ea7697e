/**
 * When a large memory engine is due for a checkpoint.
 *
 * The memory engine writes each changed group anew. A large one is saved apart from the disk engine, by bounds that grow with its
 * size, as Redis rewrites its append-only file.
 */
import { type GroupId, keyspaceOf } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { StorageEngine } from "../../ports/storage-engine.js";
import { CHECKPOINT_PERIOD_MS, LOG_BYTES_MAX, WRITTEN_BYTES_MAX } from "./checkpoint-bounds.js";
import type { Groups } from "./groups.js";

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

export interface MemoryScheduleParts {
  readonly memoryEngine: StorageEngine;
  readonly groups: Groups;
  readonly eventual: { all(): Iterable<{ readonly group: GroupId; readonly state: AppliedWork }> };
  readonly router: { keyspaceById(id: number): { readonly storage: StorageEngine["kind"] } | undefined };
  readonly clock: Clock;
}

export class MemorySchedule {
  readonly #parts: MemoryScheduleParts;
  readonly #replayBytesMax: number;
  /** When the last checkpoint of the memory engine began. */
  #lastMs: number;
  /** The log's size after it: what it could not shorten asks for no other. */
  #logBytesLeft = 0;
  /** What each had applied when it began. */
  readonly #workBefore = new WeakMap<AppliedWork, AppliedWork>();

  constructor(parts: MemoryScheduleParts, memoryBytesMax: number) {
    this.#parts = parts;
    this.#replayBytesMax = Math.min(REPLAY_BYTES_MAX, REPLAY_PART_OF_LIMIT * memoryBytesMax);
    this.#lastMs = parts.clock.monotonicMs();
  }

  /** A smaller engine is saved together with the disk engine. */
  get isLarge(): boolean {
    return this.#parts.memoryEngine.memoryBytes() > LARGE_MEMORY_BYTES;
  }

  isDue(): boolean {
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
      (replayBytes > 0 && clock.monotonicMs() - this.#lastMs > periodMs) ||
      replayBytes > Math.max(LOG_BYTES_MAX, Math.min(partBytes, this.#replayBytesMax)) ||
      writtenBytes > Math.max(WRITTEN_BYTES_MAX, heldBytes) ||
      // One unsaved entry keeps all later segments, whoever fills them.
      groups.log.neededBytes() > Math.min(this.#logBytesLeft, logBytesMax) + logBytesMax
    );
  }

  /** Of each checkpoint of the memory engine, large or not. */
  onBegun(): void {
    this.#lastMs = this.#parts.clock.monotonicMs();
    for (const machine of this.#machinesInMemory()) {
      this.#workBefore.set(machine, {
        replayBytes: machine.replayBytes,
        writtenBytes: machine.writtenBytes ?? 0,
      });
    }
  }

  onSaved(logBytesLeft: number): void {
    this.#logBytesLeft = logBytesLeft;
  }

  *#machinesInMemory(): Generator<AppliedWork> {
    const { groups, eventual, router } = this.#parts;
    const isInMemory = (group: GroupId) => router.keyspaceById(keyspaceOf(group))?.storage === "memory";
    for (const { id, machine } of groups.all()) if (isInMemory(id)) yield machine;
    for (const { group, state } of eventual.all()) if (isInMemory(group)) yield state;
  }
}
