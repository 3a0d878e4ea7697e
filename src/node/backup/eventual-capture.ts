/**
 * Partitions of eventual keyspaces in a backup. They have no common moment: each replica's records are read as they are,
 * and merged where the backup is made, as the replicas would merge them. Deletions are left out.
 */

import { type BackedUpValue, writeBackupRecord } from "../../codec/backup-records.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { type Bytes, EMPTY_BYTES, type Key } from "../../core/bytes.js";
import { merge } from "../../eventual/merge.js";
import { readEventual } from "../../eventual/record.js";
import type { EventualRecord } from "../../eventual/types.js";
import type { Clock } from "../../ports/clock.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import { ChunkReader } from "../../storage/snapshot-chunk.js";
import { tableNumber } from "../../storage/tables.js";
import { TurnSlices } from "../../storage/turn-slices.js";
import { entryOf } from "../eventual/replicas/view.js";
import { HeldSnapshot } from "./held-snapshot.js";
import { Pieces, type RecordsPiece } from "./pieces.js";

const PIECE_BYTES = 512 * 1024;
/** Records between two looks at the clock. */
const RECORDS_A_LOOK = 64;
const DATA = tableNumber("data");

/** One replica's records, in chunks of its snapshot: in the order of their keys. */
export class EventualCapture {
  readonly ready: Promise<void>;
  readonly #pieces = new Pieces(() => this.#next());
  readonly #snapshot = new HeldSnapshot();

  constructor(store: Pick<GroupStore, "snapshot">) {
    this.ready = store.snapshot().then((snapshot) => this.#snapshot.hold(snapshot));
    this.ready.catch(() => undefined);
  }

  async read(number: number): Promise<RecordsPiece> {
    await this.ready;
    return await this.#pieces.read(number);
  }

  release(): void {
    this.#snapshot.giveUp();
  }

  async #next(): Promise<RecordsPiece> {
    const records = await this.#snapshot.next();
    return { records: records ?? EMPTY_BYTES, count: 0, isLast: records === undefined };
  }
}

/** Goes through the records of one replica. */
class ReplicaRecords {
  readonly #read: () => Promise<Bytes | undefined>;
  #chunk: ChunkReader | undefined;
  /** Undefined at the end. */
  key: Key | undefined;

  constructor(read: () => Promise<Bytes | undefined>) {
    this.#read = read;
  }

  /** Goes to the next key, as long as it is at hand. */
  tryAdvance(): boolean {
    if (this.#chunk?.advance() !== true) return false;
    this.key = this.#chunk.table === DATA ? this.#chunk.key : undefined;
    return true;
  }

  async advance(): Promise<void> {
    while (!this.tryAdvance()) {
      const bytes = await this.#read();
      if (bytes === undefined) {
        this.key = undefined;
        return;
      }
      this.#chunk = new ChunkReader(bytes);
    }
  }

  get record(): EventualRecord {
    const { bytes, valueStart, valueEnd } = this.#chunk as ChunkReader;
    return readEventual({ bytes, start: valueStart, end: valueEnd });
  }
}

/** What the replicas of a partition have together. */
export class MergedRecords {
  readonly #replicas: readonly ReplicaRecords[];
  readonly #clock: Clock;
  readonly #nowMs: number;
  #isOpen = false;

  /** `replicas`: each gives the next chunk of one, undefined at its end. `nowMs`: what has expired by then is left out. */
  constructor(replicas: readonly (() => Promise<Bytes | undefined>)[], clock: Clock, nowMs: number) {
    this.#replicas = replicas.map((read) => new ReplicaRecords(read));
    this.#clock = clock;
    this.#nowMs = nowMs;
  }

  async next(): Promise<RecordsPiece> {
    if (!this.#isOpen) await Promise.all(this.#replicas.map(async (replica) => await replica.advance()));
    this.#isOpen = true;
    const writer = new ByteWriter(PIECE_BYTES);
    const slices = new TurnSlices(this.#clock);
    let count = 0;
    for (let looked = 1; writer.length < PIECE_BYTES; looked += 1) {
      if (looked % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
      const key = this.#smallestKey();
      if (key === undefined) return { records: writer.toBytes(), count, isLast: true };
      let merged: EventualRecord | undefined;
      const holders = this.#replicas.filter((replica) => replica.key === key);
      for (const { record } of holders) merged = merged === undefined ? record : merge(merged, record);
      const entry = merged && entryOf(merged, this.#nowMs);
      if (entry !== undefined) {
        writeBackupRecord(writer, key, unversioned(entry));
        count += 1;
      }
      for (const holder of holders) if (!holder.tryAdvance()) await holder.advance();
    }
    return { records: writer.toBytes(), count, isLast: false };
  }

  #smallestKey(): Key | undefined {
    let smallest: Key | undefined;
    for (const { key } of this.#replicas) {
      if (key !== undefined && (smallest === undefined || key < smallest)) smallest = key;
    }
    return smallest;
  }
}

/** A version is a time stamp there, and is given anew. */
const unversioned = (value: BackedUpValue): BackedUpValue => ({ ...value, version: 0 });
