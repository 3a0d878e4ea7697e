/**
 * Backups and restores that clients have under way on this node, by the command `BACKUP`: their files travel in pieces, each
 * with its number, so that a piece can be asked for, or sent, again after a lost connection.
 */
import { randomBytes } from "node:crypto";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { BackupReading } from "../../node/protocol/backup-control.js";
import type { Clock } from "../../ports/clock.js";
import { BackupFileWriter } from "./file-blocks.js";
import { type ChosenKeyspace, RestoreFile, type RestoreSummary, type RestoreTarget } from "./restore-file.js";

/** A client that asks for nothing for so long is taken to be gone. */
const IDLE_MS = 120_000;
const TRANSFERS_MAX = 8;

interface Transfer {
  /** Of the last piece. */
  number: number;
  usedMs: number;
  busy: number;
  end(): Promise<void>;
}

class Reading implements Transfer {
  number = -1;
  usedMs = 0;
  busy = 0;
  readonly #reading: BackupReading;
  readonly #file: BackupFileWriter;
  #piece: Promise<Bytes | undefined> | undefined;

  constructor(reading: BackupReading) {
    this.#reading = reading;
    this.#file = new BackupFileWriter(reading);
  }

  async piece(number: number): Promise<Bytes | undefined> {
    if (number === this.number + 1) {
      this.number = number;
      this.#piece = this.#makeNext(this.#piece);
    } else if (number !== this.number || this.#piece === undefined) throw wrongPiece(number, this.number + 1);
    return await this.#piece;
  }

  /** Behind one that failed there is none: the file would seem whole without it. */
  async #makeNext(last: Promise<unknown> | undefined): Promise<Bytes | undefined> {
    await last;
    return await this.#file.next();
  }

  async end(): Promise<void> {
    this.#reading.close();
  }
}

class Writing implements Transfer {
  number = -1;
  usedMs = 0;
  busy = 0;
  readonly #file: RestoreFile;
  #taken: Promise<void> = Promise.resolve();
  #summary: Promise<RestoreSummary> | undefined;

  constructor(file: RestoreFile) {
    this.#file = file;
  }

  async take(number: number, bytes: Bytes): Promise<void> {
    if (number === this.number + 1) {
      this.number = number;
      this.#taken = this.#takeNext(this.#taken, bytes);
    } else if (number !== this.number) throw wrongPiece(number, this.number + 1);
    await this.#taken;
  }

  /** Behind one that failed none is taken: the restore would seem whole without it. */
  async #takeNext(last: Promise<void>, bytes: Bytes): Promise<void> {
    await last;
    await this.#file.take(bytes);
  }

  async finish(): Promise<RestoreSummary> {
    await this.#taken;
    this.#summary ??= this.#file.finish();
    return await this.#summary;
  }

  async end(): Promise<void> {
    await this.#file.abort();
  }
}

export class Transfers {
  readonly #database: RestoreTarget;
  readonly #clock: Clock;
  readonly #open = new Map<string, Transfer>();
  #cancelSweep: (() => void) | undefined;

  constructor(database: RestoreTarget, clock: Clock) {
    this.#database = database;
    this.#clock = clock;
  }

  /** Everything as of this moment, or one keyspace. Resolves with what names it from now on. */
  async beginBackup(keyspace: string | undefined): Promise<string> {
    this.#requireRoom();
    return this.#add(new Reading(await this.#database.backups.take(keyspace)));
  }

  /** Piece `number` of the file, from 0 on; undefined behind its end. */
  async read(id: string, number: number): Promise<Bytes | undefined> {
    return await this.#use(id, Reading, async (reading) => await reading.piece(number));
  }

  /** `maySetUsers`: whoever asks may add users with any rights. */
  beginRestore(chosen: ChosenKeyspace | undefined, maySetUsers: boolean): string {
    this.#requireRoom();
    return this.#add(new Writing(new RestoreFile(this.#database, chosen, maySetUsers)));
  }

  /** Piece `number` of the file, from 0 on. */
  async write(id: string, number: number, bytes: Bytes): Promise<void> {
    await this.#use(id, Writing, async (writing) => await writing.take(number, bytes));
  }

  /** The file has ended: all of it is shown. */
  async finish(id: string): Promise<RestoreSummary> {
    return await this.#use(id, Writing, async (writing) => await writing.finish());
  }

  /** Harmless for one that is over. */
  async end(id: string): Promise<void> {
    const transfer = this.#open.get(id);
    this.#open.delete(id);
    if (this.#open.size === 0) this.#stopSweep();
    await transfer?.end();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open.keys()].map(async (id) => await this.end(id).catch(() => undefined)));
  }

  #requireRoom(): void {
    if (this.#open.size < TRANSFERS_MAX) return;
    throw new MinikeyError(
      "OVERLOADED",
      `${TRANSFERS_MAX} backups and restores are under way on this node already`,
    );
  }

  #add(transfer: Transfer): string {
    const id = randomBytes(12).toString("hex");
    transfer.usedMs = this.#clock.monotonicMs();
    this.#open.set(id, transfer);
    this.#cancelSweep ??= this.#clock.every(IDLE_MS / 4, () => this.#sweep());
    return id;
  }

  async #use<T extends Transfer, R>(
    id: string,
    kind: abstract new (...args: never[]) => T,
    use: (transfer: T) => Promise<R>,
  ): Promise<R> {
    const transfer = this.#open.get(id);
    if (!(transfer instanceof kind)) {
      throw new MinikeyError(
        "NOT_FOUND",
        "this node has no such backup or restore under way (any more): start it again",
      );
    }
    transfer.busy += 1;
    try {
      return await use(transfer);
    } finally {
      transfer.busy -= 1;
      transfer.usedMs = this.#clock.monotonicMs();
    }
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { usedMs, busy }] of this.#open) {
      if (busy === 0 && nowMs - usedMs > IDLE_MS) this.end(id).catch(() => undefined);
    }
  }

  #stopSweep(): void {
    this.#cancelSweep?.();
    this.#cancelSweep = undefined;
  }
}

const wrongPiece = (number: number, next: number): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `piece ${number} of the file was not expected, but piece ${next}`);
