/**
 * Shares the event loop among those who read large values: so many bytes are answered in one turn, and further reads
 * wait for the next, where their owners take turns (put-off-reads.ts). An owner is a connection, or a request that has none.
 *
 * How long an answer is shows when it is read. So whoever has read one in vain is not tried again in that turn, while
 * short answers to others are never put off.
 *
 * Reads that take long, as of a whole collection or a field of a large document, are shared out in the same way, by their time.
 */
import { type Reply, Slice } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import type { CommandSpec } from "../../../commands/types.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { type PutOffRead, PutOffReads, type TurnClock } from "./put-off-reads.js";

/** A millisecond's work, as each byte is copied a few times on its way to the socket. */
export const ANSWERED_BYTES_MAX = 1024 * 1024;
/** With what was read in vain. */
const READ_BYTES_MAX = 8 * 1024 * 1024;
/** Shorter answers are not counted. */
const LARGE_BYTES = 4 * 1024;

const WORK_MS_MAX = 5;
/** With the reads that cannot be put off. */
const OVERDRAWN_MS = 2 * WORK_MS_MAX;
/** Quicker reads are not counted. */
const SLOW_MS = 0.1;

/** A read may take much longer than its answer shows, unless that is the whole value. The most frequent one is spared the clock. */
export const isTimed = ({ access, name }: CommandSpec): boolean => access === "read" && name !== "GET";

/** Whose share of a turn a read takes. */
export const ownerOf = (sink: ReplySink, context: RequestContext | undefined): object =>
  context ?? sink.owner ?? sink;

export class ReplyBudget {
  /** Of answers that are read and wait for their turn (kept-replies.ts). */
  keptBytes = 0;
  readonly #clock: TurnClock;
  /** Read in this turn, of large answers. */
  #readBytes = 0;
  /** Of the slow reads of this turn, and whose they were. */
  #workMs = 0;
  readonly #workers = new Set<object>();
  #isTurnDue = false;
  readonly #putOff: PutOffReads;
  #lastSequence = 0;

  constructor(clock: TurnClock) {
    this.#clock = clock;
    this.#putOff = new PutOffReads(clock, () => this.#awaitTurn());
  }

  /** For a read that comes now, in case it is put off. */
  nextSequence(): number {
    this.#lastSequence += 1;
    return this.#lastSequence;
  }

  /** Whether a read of this owner may be carried out in this turn. */
  mayRead(owner: object): boolean {
    if (this.#workMs >= WORK_MS_MAX && this.#workers.has(owner)) return false;
    return this.#readBytes < READ_BYTES_MAX && !this.hasPutOff(owner);
  }

  /** Whether its reads that cannot be put off have had their time in this turn, too. */
  isOverdrawn(owner: object): boolean {
    return this.#workMs >= OVERDRAWN_MS && this.#workers.has(owner);
  }

  hasPutOff(owner: object): boolean {
    return this.#putOff.has(owner);
  }

  /** The owner's reads are put off until the function is called that it returns. */
  hold(owner: object): () => void {
    return this.#putOff.hold(owner);
  }

  /** A read of this owner has taken so long. */
  noteWork(owner: object, tookMs: number): void {
    if (tookMs < SLOW_MS) return;
    this.#workMs += tookMs;
    this.#workers.add(owner);
    this.#awaitTurn();
  }

  /** Counts what was read. False: it is too much for this turn, and to be read again in a later one. */
  mayAnswer(reply: Reply): boolean {
    return this.mayTake(reply instanceof Slice ? reply.end - reply.start : valueBytesOf(reply));
  }

  /** The same, of an answer of that size. */
  mayTake(sizeBytes: number): boolean {
    if (sizeBytes < LARGE_BYTES) return true;
    const isLeft = this.#readBytes < ANSWERED_BYTES_MAX;
    this.#readBytes += sizeBytes;
    this.#awaitTurn();
    return isLeft;
  }

  /** Calls `run` in a later turn, behind the reads that this owner has put off and that came before `read`; without one, before now. */
  putOff(owner: object, run: () => void, read?: Omit<PutOffRead, "run">): void {
    this.#putOff.add(owner, { sequence: read?.sequence ?? this.nextSequence(), sink: read?.sink, run });
  }

  #awaitTurn(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#clock.after(0, () => this.#onTurn());
  }

  #onTurn(): void {
    this.#isTurnDue = false;
    this.#readBytes = 0;
    this.#workMs = 0;
    this.#workers.clear();
    while (this.#readBytes < ANSWERED_BYTES_MAX && this.#workMs < WORK_MS_MAX) {
      const read = this.#putOff.take();
      if (read === undefined) return;
      read.run();
    }
    this.#awaitTurn();
  }
}
