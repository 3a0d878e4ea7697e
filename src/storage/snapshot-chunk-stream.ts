/** Reads the tables of a group as snapshot chunks, in slices that leave the event loop its turns. */
import type { Bytes, Key } from "../core/bytes.js";
import type { Clock } from "../ports/clock.js";
import type { StoredValue } from "../ports/storage-engine.js";
import { ChunkWriter } from "./snapshot-chunk.js";
import { TurnSlices } from "./turn-slices.js";

/** Goes through one table in key order. */
export interface EntryCursor {
  /** Undefined at the end. */
  readonly key: Key | undefined;
  readonly value: StoredValue;
  /** What to wait for before `key` is asked for, so that the event loop does not wait for the disk. */
  preload?(): Promise<void> | undefined;
  advance(): void;
}

/** Records between two looks at the clock. */
const RECORDS_A_LOOK = 64;
/** Room for larger ones is made when they come. */
const USUAL_RECORD_BYTES = 256;

export class ChunkStream {
  readonly #clock: Clock;
  readonly #cursors: readonly EntryCursor[];
  #table = 0;
  #records = 0;
  #closed = false;

  /** `cursors` by table number. */
  constructor(clock: Clock, cursors: readonly EntryCursor[]) {
    this.#clock = clock;
    this.#cursors = cursors;
  }

  /** Records read so far. */
  get records(): number {
    return this.#records;
  }

  /** As `GroupSnapshot.next`; undefined after `close`, too. */
  async next(sizeBytes: number, recordsMax = Number.POSITIVE_INFINITY): Promise<Bytes | undefined> {
    const slices = new TurnSlices(this.#clock);
    const chunk = new ChunkWriter(sizeBytes, recordsMax * USUAL_RECORD_BYTES);
    const end = this.#records + recordsMax;
    while (this.#table < this.#cursors.length && this.#records < end && !this.#closed) {
      const cursor = this.#cursors[this.#table];
      const loading = cursor.preload?.();
      if (loading !== undefined) await loading;
      if (this.#closed) break;
      const key = cursor.key;
      if (key === undefined) {
        this.#table += 1;
        continue;
      }
      const value = cursor.value;
      if (!chunk.fits(key, value)) break;
      chunk.add(this.#table, key, value);
      cursor.advance();
      this.#records += 1;
      if (this.#records % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
    }
    return chunk.isEmpty || this.#closed ? undefined : chunk.finish();
  }

  /** Stops reading: what the cursors read from may go. */
  close(): void {
    this.#closed = true;
  }
}
