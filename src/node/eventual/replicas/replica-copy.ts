/**
 * Fills the replicas that take over from one of an eventual partition, on the same node and disk (docs/adr/0024): each
 * gets the records of its slots, as if another replica had them, and in the end all that the old one knows of the others.
 *
 * ```
 *   old    ▓▓▓▓▓▓▓▓▓▓░░░░░░   ▓ copied; what is merged there meanwhile is copied again
 *                  │
 *              copiedTo       ░ still to be copied
 * ```
 * Invariant: of each key that is in neither part, its new replica has, on disk, the record that the old one has, or has
 * merged more. Deletions do not end in the old one meanwhile (`ReplicaHost.isCopied`): so none is missed.
 *
 * Nothing of it is remembered by a restart, after which all is copied again: records merge.
 */
import type { Bytes, Key } from "../../../core/bytes.js";
import { BatchReader, BatchWriter } from "../../../eventual/batch.js";
import { slotOfKey } from "../../../sharding/slots.js";
import type { Inheritance } from "./inheritance.js";
import type { EventualReplica } from "./replica.js";
import type { EventualState } from "./state.js";

/** Of one step. */
const STEP_BYTES = 128 * 1024;
const STEP_KEYS = 1_000;
/** As many changes can be copied in a moment. */
const READY_CHANGES_MAX = 1_000;
/** With more, changes come first, and steps follow each other without a rest: else it might never end while much is written. */
const HURRIED_CHANGES = 10_000;
/** The same once each record has been copied. */
const HURRIED_AT_END = READY_CHANGES_MAX / 2;
/** More are not remembered: then all is copied again. */
const CHANGES_MAX = 100_000;
/** Own writes that the new replicas remember for others; of those before them, trees tell. */
const HINTS_MAX = 4_096;
const HINT_BYTES_MAX = 1024 * 1024;

/** Of one new replica, what a step brings. */
interface Share {
  readonly target: EventualReplica;
  readonly writer: BatchWriter;
  readonly keys: Key[];
}

export class ReplicaCopy {
  readonly source: EventualReplica;
  /** By their partitions. */
  readonly #targets: ReadonlyMap<number, EventualReplica>;
  readonly #partitionOf: (slot: number) => number;
  #copiedTo: Key = "";
  #isAtEnd = false;
  /** Of the keys up to there: merged since they were copied. */
  readonly #changed = new Set<Key>();
  #isSealed = false;
  /** What waits for the disk: a replica that is closed meanwhile does not say that it will not come. */
  readonly #waiting = new Set<() => void>();
  #isClosed = false;

  /** `partitionOf`: the new partition of a slot. */
  constructor(
    source: EventualReplica,
    targets: ReadonlyMap<number, EventualReplica>,
    partitionOf: (slot: number) => number,
  ) {
    this.source = source;
    this.#targets = targets;
    this.#partitionOf = partitionOf;
    source.onMerged = (batch) => this.#onMerged(batch);
  }

  /** The new replicas have taken over. */
  get isOver(): boolean {
    for (const target of this.#targets.values()) if (target.isFilling) return false;
    return true;
  }

  /** What is left to copy takes a moment. */
  get isReady(): boolean {
    return this.#isAtEnd && this.#changed.size <= READY_CHANGES_MAX;
  }

  get isCopied(): boolean {
    return this.#isAtEnd && this.#changed.size === 0;
  }

  /** Each record has been copied once. */
  get isAtEnd(): boolean {
    return this.#isAtEnd;
  }

  /** Commands wait for the new replicas, which take over soon; or changes come faster than they are copied. */
  get isUrgent(): boolean {
    if (!this.#isAtEnd) return this.#changed.size > HURRIED_CHANGES;
    return this.#isSealed || this.#changed.size > HURRIED_AT_END;
  }

  /** The new partitions are the keyspace now: the old replica takes nothing more, but for what is on its way to the disk. */
  seal(): void {
    this.#isSealed = true;
    for (const target of this.#targets.values()) target.isNearlyFilled = this.isReady;
    this.source.pause();
  }

  /** Nothing is copied any more. */
  close(): void {
    this.#isClosed = true;
    this.source.onMerged = undefined;
    this.#changed.clear();
    for (const give of [...this.#waiting]) give();
  }

  /** Resolves with true once what `begin` was given is called, or with false when it is not taken, or never will be. */
  async #merged(begin: (onMerged: () => void) => boolean): Promise<boolean> {
    return await new Promise<boolean>((resolve) => {
      const finish = (isMerged: boolean) => {
        this.#waiting.delete(giveUp);
        resolve(isMerged);
      };
      const giveUp = () => finish(false);
      this.#waiting.add(giveUp);
      if (!begin(() => finish(true))) giveUp();
    });
  }

  #onMerged(batch: Bytes): void {
    const reader = new BatchReader(batch);
    while (reader.next()) {
      const { key } = reader;
      if (this.#isAtEnd || key <= this.#copiedTo) this.#changed.add(key);
    }
    if (this.#changed.size <= CHANGES_MAX) return;
    this.#changed.clear();
    this.#copiedTo = "";
    this.#isAtEnd = false;
  }

  /**
   * Copies the next records; those that have changed when all were copied once, or when they are too many. Resolves once they
   * are on this disk; with false when it is too far behind to take them all now.
   */
  async step(): Promise<boolean> {
    if (this.#isClosed) return false;
    const areTaken = await Promise.all(
      this.#nextShares().map(async ({ target, writer, keys }) => {
        const batch = writer.take();
        const isTaken = await this.#merged((onMerged) => target.take(batch, onMerged));
        if (!isTaken) for (const key of keys) this.#changed.add(key);
        return isTaken;
      }),
    );
    return !areTaken.includes(false);
  }

  #nextShares(): Share[] {
    const { state } = this.source;
    const shares = new Map<EventualReplica, Share>();
    let looked = 0;
    let sizeBytes = 0;
    const add = (key: Key, stored: NonNullable<ReturnType<EventualState["stored"]>>) => {
      const target = this.#targets.get(this.#partitionOf(slotOfKey(key)));
      if (target?.isFilling !== true) return;
      let share = shares.get(target);
      if (share === undefined) {
        share = { target, writer: new BatchWriter(), keys: [] };
        shares.set(target, share);
      }
      share.writer.stored(key, stored);
      share.keys.push(key);
      sizeBytes += key.length + stored.end - stored.start;
    };
    const isFull = () => looked >= STEP_KEYS || sizeBytes >= STEP_BYTES;
    for (const key of this.#isAtEnd || this.isUrgent ? this.#changed : []) {
      if (isFull()) return [...shares.values()];
      looked += 1;
      this.#changed.delete(key);
      const stored = state.stored(key);
      if (stored !== undefined) add(key, stored);
    }
    if (this.#isAtEnd) return [...shares.values()];
    for (const [key, stored] of state.records(
      this.#copiedTo === "" ? undefined : this.#copiedTo,
      undefined,
    )) {
      if (isFull()) return [...shares.values()];
      looked += 1;
      this.#copiedTo = key;
      add(key, stored);
    }
    this.#isAtEnd = true;
    return [...shares.values()];
  }

  /** All is copied, and nothing changes in the old replica any more: the new ones take over. Resolves when they have. */
  async handOver(): Promise<void> {
    const inheritance = inheritanceOf(this.source.state);
    const heirs = [...this.#targets.values()].filter(({ isFilling }) => isFilling);
    await Promise.all(
      heirs.map(async (heir) => await this.#merged((onMerged) => heir.inherit(inheritance, onMerged))),
    );
  }
}

/** One that had let go, and was to stay after all, may lack something: it is filled by the others. */
function inheritanceOf({ isComplete, letGoIn, floor, vector, hints, self }: EventualState): Inheritance {
  const last = vector.get(self);
  const kept: Key[] = [];
  let keptBytes = 0;
  for (const { key } of hints.after(Math.max(hints.from, last - HINTS_MAX), HINTS_MAX).toReversed()) {
    keptBytes += key.length;
    if (keptBytes > HINT_BYTES_MAX) break;
    kept.push(key);
  }
  return {
    isComplete: isComplete && letGoIn === undefined,
    floor,
    vector,
    hintsFrom: last - kept.length,
    hints: kept.toReversed(),
  };
}
