/**
 * One partition as of one moment, for a backup: captured on its leader while its writes wait, and read while they go on.
 *
 * The store gives a snapshot of some later moment, when its disk has the time. What changes until then is kept as it was
 * (`BeforeImages`), and takes the place of what the snapshot has.
 *
 * A transaction that the partition has voted for is carried out in the backup exactly when all partitions have voted yes
 * at this moment: whoever asks for the backup finds that out, and says so by `decide`.
 */

import { type BackedUpRecord, isFirstRecord, writeBackupRecord } from "../../codec/backup-records.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { type NodeBytes } from "../../collections/node.js";
import { FIRST_NEW_PAGE, writePatch } from "../../collections/page-patch.js";
import type { PageReader } from "../../collections/tree.js";
import type { StagedWrite } from "../../commands/transactions/draft.js";
import type { Entry } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { type GroupKey, type Preloader } from "../../ports/preloader.js";
import { ChunkReader } from "../../storage/snapshot-chunk.js";
import { tableNumber } from "../../storage/tables.js";
import { TurnSlices } from "../../storage/turn-slices.js";
import { BeforeImages } from "../partition/before-images.js";
import { recordsOf } from "../partition/copied-records.js";
import { readRecord } from "../partition/record.js";
import type { Prepared, TransactionId } from "../partition/transactions.js";
import { coldRecordsOf } from "../preloading/cold-records.js";
import type { GroupReplica } from "../replication/group-replica.js";
import { HeldSnapshot } from "./held-snapshot.js";
import { Pieces, type RecordsPiece } from "./pieces.js";

/** A piece ends with the record that fills it. A part of a collection has as much, or one leaf. */
const PIECE_BYTES = 512 * 1024;
/** Records between two looks at the clock. */
const RECORDS_A_LOOK = 64;
const DATA = tableNumber("data");

/** Or pages that are to be loaded before the next. */
type RecordOrPages = BackedUpRecord | readonly GroupKey[];

export class PartitionCapture {
  /** The latest version that any key has had. */
  readonly revision: number;
  /** Voted for, and not ended here. */
  readonly prepared: readonly Prepared[];
  /** Resolves when the partition can be read; rejects with `CONFLICT` when the moment is lost. */
  readonly ready: Promise<void>;
  readonly #clock: Clock;
  readonly #group: GroupId;
  readonly #preloader: Preloader | undefined;
  readonly #nowMs: number;
  readonly #committed: ReadonlySet<TransactionId>;
  readonly #images: BeforeImages;
  readonly #pieces = new Pieces(() => this.#next());
  /** Of collections, which the snapshot has the roots of: they lie in the store, and are kept there until the end. */
  readonly #pages: PageReader;
  /** Those that the prepared transactions add. */
  readonly #patched = new Map<number, NodeBytes>();
  readonly #releasePages: () => void;
  readonly #snapshot = new HeldSnapshot();
  /** What is left of the snapshot's latest chunk, or of the images. Roots may lead to any number of pieces. */
  #records: Iterator<RecordOrPages> | undefined;
  /** Where the records after those come from: chunks of the snapshot, then what takes the place of some of its keys. */
  #upNext: "snapshot" | "images" | "nothing" = "snapshot";

  /** The partition as it is now. `nowMs`: the cluster's time. Throws `CONFLICT` while another backup captures it. */
  constructor(
    { machine, store }: Pick<GroupReplica, "machine" | "store">,
    clock: Clock,
    nowMs: number,
    preloader?: Preloader,
  ) {
    const { view, transactions } = machine;
    if (view.before !== undefined) throw lostMoment("another backup is being taken");
    this.#clock = clock;
    this.#group = store.group;
    this.#preloader = preloader?.holds(store.group) === true ? preloader : undefined;
    this.#nowMs = nowMs;
    this.revision = view.revision;
    this.prepared = transactions.allPrepared();
    this.#committed = new Set(Array.from(transactions.allCommitted(), ([id]) => id));
    const images = new BeforeImages();
    this.#images = images;
    view.before = images;
    this.#releasePages = view.pages.keep();
    this.#pages = {
      read: (page) =>
        this.#patched.get(page) ??
        view.pages.findKept(page) ??
        throwLost("a partition has moved, or was emptied: start it again"),
    };
    this.ready = store
      .snapshot()
      .finally(() => {
        view.before = undefined;
      })
      .then((snapshot) => {
        this.#snapshot.hold(snapshot);
        if (!images.isLost) return;
        this.#snapshot.finish();
        throw lostMoment("a partition changed too much at once");
      });
    // Whoever waits for it is told.
    this.ready.catch(() => undefined);
  }

  isCommitted(id: TransactionId): boolean {
    return this.#committed.has(id);
  }

  /** Carries out those of the prepared transactions that were committed. Once, when it is `ready`. */
  decide(committed: ReadonlySet<TransactionId>): void {
    let version = this.revision;
    for (const { id, writes } of this.prepared) {
      if (!committed.has(id)) continue;
      for (const write of writes.decode()) {
        version += 1;
        this.#images.entries.set(write.key, this.#entryAfter(write, version));
      }
    }
  }

  #entryAfter(write: StagedWrite, version: number): Entry | undefined {
    if (write.action === "delete") return undefined;
    const { type, expiresAtMs } = write;
    const { bytes, start, end } =
      write.action === "put"
        ? write.value
        : writePatch(write.patch, {
            newPage: () => FIRST_NEW_PAGE + this.#patched.size,
            write: (page, node) => this.#patched.set(page, node),
          });
    return { type, bytes, start, end, expiresAtMs, version };
  }

  /** Piece `number`, from 0 on; the last one that was read can be had again. */
  async read(number: number): Promise<RecordsPiece> {
    await this.ready;
    return await this.#pieces.read(number);
  }

  release(): void {
    this.#releasePages();
    this.#snapshot.giveUp();
  }

  async #next(): Promise<RecordsPiece> {
    const writer = new ByteWriter(PIECE_BYTES);
    let count = 0;
    while (writer.length === 0 && !this.#isRead) {
      this.#records ??= await this.#nextRecords();
      count += await this.#fill(writer, this.#records);
    }
    return { records: writer.toBytes(), count, isLast: this.#isRead };
  }

  get #isRead(): boolean {
    return this.#upNext === "nothing" && this.#records === undefined;
  }

  async #nextRecords(): Promise<Iterator<RecordOrPages>> {
    const chunk = this.#upNext === "snapshot" ? await this.#snapshot.next() : undefined;
    if (chunk !== undefined) return this.#unchangedRecords(chunk);
    this.#snapshot.finish();
    this.#upNext = "nothing";
    return this.#changedRecords();
  }

  /** Until the piece is full or the records end. Returns how many keys it has begun. */
  async #fill(writer: ByteWriter, records: Iterator<RecordOrPages>): Promise<number> {
    const slices = new TurnSlices(this.#clock);
    let count = 0;
    for (let written = 1; writer.length < PIECE_BYTES; written += 1) {
      const next = records.next();
      if (next.done === true) {
        this.#records = undefined;
        break;
      }
      if (!("key" in next.value)) {
        await this.#load(next.value);
        if (slices.isDue()) await slices.pause();
        continue;
      }
      writeBackupRecord(writer, next.value.key, next.value);
      if (isFirstRecord(next.value)) count += 1;
      if (written % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
    }
    return count;
  }

  #load(pages: readonly GroupKey[]): Promise<void> {
    return new Promise((resolve) => {
      // All partitions together have the turns of one client.
      if (this.#preloader?.preload(pages, PartitionCapture, resolve).isDone !== false) resolve();
    });
  }

  #recordsOf(key: Key, entry: Entry): IterableIterator<RecordOrPages> {
    if (this.#preloader?.isCold !== true) return recordsOf(key, entry, this.#pages, PIECE_BYTES);
    return coldRecordsOf(key, entry, { ...this.#pages, group: this.#group }, PIECE_BYTES);
  }

  /** What was not changed since the moment. */
  *#unchangedRecords(chunk: Bytes): IterableIterator<RecordOrPages> {
    const reader = new ChunkReader(chunk);
    while (reader.advance()) {
      if (reader.table !== DATA) {
        this.#upNext = "images";
        return;
      }
      const { key } = reader;
      if (this.#images.entries.has(key)) continue;
      const entry = readRecord({ bytes: chunk, start: reader.valueStart, end: reader.valueEnd });
      if (this.#isLive(entry)) yield* this.#recordsOf(key, entry);
    }
  }

  *#changedRecords(): IterableIterator<RecordOrPages> {
    for (const [key, entry] of this.#images.entries) {
      if (entry !== undefined && this.#isLive(entry)) yield* this.#recordsOf(key, entry);
    }
  }

  /** Its time had not come at the moment. */
  #isLive({ expiresAtMs }: Entry): boolean {
    return expiresAtMs === 0 || expiresAtMs > this.#nowMs;
  }
}

/** Worth trying again. */
const lostMoment = (why: string): MinikeyError =>
  new MinikeyError("CONFLICT", `no backup could be taken: ${why}`);

function throwLost(why: string): never {
  throw lostMoment(why);
}
