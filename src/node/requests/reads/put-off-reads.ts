/**
 * The reads that wait for a later turn (reply-budget.ts). Their owners take turns.
 *
 * Replies leave in the order of their commands, and are made faster than they are sent. So that they do not pile up beyond a
 * connection's limit, an owner's reads go in the order in which they came, and pause while its client is behind.
 */
import type { Clock } from "../../../ports/clock.js";
import type { ReadOwner, ReplySink } from "../../protocol/database.js";

/** How often is looked whether a client has caught up. */
const CLIENT_LOOK_MS = 5;
/** Then its reads go on, and its connection's limit decides. */
export const CLIENT_WAIT_MS_MAX = 5_000;
/** Reads that wait count towards the node's limits: among more, no client is waited for. */
export const PAUSED_READS_MAX = 16_384;

export type TurnClock = Pick<Clock, "monotonicMs"> & { after(delayMs: number, run: () => void): unknown };

export interface PutOffRead {
  /** A read that came later has a larger one. */
  readonly sequence: number;
  readonly sink?: ReplySink | undefined;
  readonly run: () => void;
}

/** One owner's. It has reads, or is held. */
class Line {
  readonly owner: ReadOwner;
  holders = 0;
  behindSinceMs: number | undefined;
  readonly #reads: PutOffRead[] = [];
  #isSorted = true;

  constructor(owner: ReadOwner) {
    this.owner = owner;
  }

  get isEmpty(): boolean {
    return this.#reads.length === 0;
  }

  /** They come partition by partition. */
  add(read: PutOffRead): void {
    if (read.sequence < (this.#reads.at(-1)?.sequence ?? 0)) this.#isSorted = false;
    this.#reads.push(read);
  }

  /** Not where the replies that have piled up may be waiting for one of these reads. */
  get isClientBehind(): boolean {
    return this.#reads.every(({ sink }) => this.owner.isClientBehind?.(sink) === true);
  }

  takeFirst(): PutOffRead | undefined {
    if (!this.#isSorted) this.#reads.sort((a, b) => a.sequence - b.sequence);
    this.#isSorted = true;
    return this.#reads.shift();
  }
}

export class PutOffReads {
  readonly #clock: TurnClock;
  readonly #onReady: () => void;
  readonly #lines = new Map<ReadOwner, Line>();
  /** Those that are not held. The first is next. */
  readonly #ready = new Set<Line>();
  #count = 0;

  /** `onReady`: there may be something to `take`. */
  constructor(clock: TurnClock, onReady: () => void) {
    this.#clock = clock;
    this.#onReady = onReady;
  }

  /** Also of one that is held. */
  has(owner: ReadOwner): boolean {
    return this.#lines.size > 0 && this.#lines.has(owner);
  }

  add(owner: ReadOwner, read: PutOffRead): void {
    const line = this.#lineOf(owner);
    line.add(read);
    this.#count += 1;
    this.#requeue(line);
    this.#onReady();
  }

  /** The owner gets no turn until the function is called that it returns. */
  hold(owner: ReadOwner): () => void {
    const line = this.#lineOf(owner);
    line.holders += 1;
    this.#ready.delete(line);
    return () => {
      line.holders -= 1;
      this.#requeue(line);
      if (this.#ready.has(line)) this.#onReady();
    };
  }

  /** Undefined when nobody may go on now. */
  take(): PutOffRead | undefined {
    for (const line of this.#ready) {
      if (this.#waitsForClient(line)) continue;
      const read = line.takeFirst();
      this.#count -= 1;
      this.#ready.delete(line);
      this.#requeue(line);
      return read;
    }
    return undefined;
  }

  #waitsForClient(line: Line): boolean {
    if (!line.isClientBehind) {
      line.behindSinceMs = undefined;
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    line.behindSinceMs ??= nowMs;
    if (nowMs - line.behindSinceMs >= CLIENT_WAIT_MS_MAX || this.#count > PAUSED_READS_MAX) return false;
    this.#clock.after(CLIENT_LOOK_MS, this.hold(line.owner));
    return true;
  }

  #lineOf(owner: ReadOwner): Line {
    let line = this.#lines.get(owner);
    if (line === undefined) this.#lines.set(owner, (line = new Line(owner)));
    return line;
  }

  #requeue(line: Line): void {
    if (line.holders > 0) return;
    if (line.isEmpty) this.#lines.delete(line.owner);
    else this.#ready.add(line);
  }
}
