/**
 * The places of reads among the writes that this node sends to one partition.
 *
 * A connection sends `SET a 1`, `GET a`, `SET a 2` without waiting for answers. The read has to see the first write and
 * not the second, and nobody is to wait. So this node's replica carries the read out when it applies these writes, at
 * the place between them:
 *
 * ```
 *   sent by this node      w1   r   w2          place of r: behind write 1
 *   log of the partition   … x  w1  y  w2 …     x, y: writes of others
 *   carried out                      ▲ r: at the latest here, right before w2
 * ```
 *
 * That is linearizable: `w2` came later than `r`, so it was not in the log yet, and all that anybody was told before `r`
 * came is before `w2` there. A read that does not wait for a write of its own connection needs no such place, and is
 * carried out as soon as a ReadIndex allows.
 *
 * Writes are counted from 1 on, in the order in which they came. They reach the log in that order, whatever becomes of
 * leaders and sessions.
 */

/** A batch that may be in the log, and that this node's replica has not applied. */
export interface SentBatch {
  readonly session: number;
  readonly sequence: number;
  readonly first: number;
  readonly count: number;
}

interface Waiting {
  readonly write: number;
  /** It is to be seen here, and not only by those who ask the leader. */
  readonly isForStale: boolean;
  readonly run: () => void;
}

/** Beyond it a replica is so far behind that no read waits any more for what it applies. */
const BATCHES_MAX = 65_536;

export class WritePlaces {
  /** Writes so far: a read that comes now has its place behind the last of them. */
  given = 0;
  /** Writes up to this one may be in the log. */
  sent = 0;
  /** Writes up to this one are applied here, or never will be. */
  applied = 0;
  /** Writes up to this one count as applied since there was no replica here: one that comes has no places among them. */
  appliedElsewhere = 0;
  /** The latest write that a leader has answered. */
  confirmed = 0;
  /** Of writes up to this one it is decided what has become: they are committed, or were given up. */
  #decided = 0;
  /** Given up, while others before them are not decided. */
  #givenUpEarly: { readonly first: number; readonly last: number }[] = [];
  /** For writes to be confirmed or given up. */
  #waiting: Waiting[] = [];
  #batches: SentBatch[] = [];
  /** Theirs: most batches that are applied here are of other nodes. */
  readonly #sessions = new Set<number>();
  /** Answered as failed, or as unknown: whether they are applied or not, nobody waits for them. */
  #givenUp: { readonly first: number; readonly last: number }[] = [];

  /** `count` writes from `first` on leave under this number. */
  onSent(session: number, sequence: number, first: number, count: number): void {
    if (this.#batches.length === 0) this.#sessions.clear();
    this.#sessions.add(session);
    this.#batches.push({ session, sequence, first, count });
    if (this.#batches.length > BATCHES_MAX) this.#batches.shift();
    this.sent = Math.max(this.sent, first + count - 1);
  }

  /** These writes were answered without being known to be applied. */
  onGivenUp(first: number, count: number): void {
    const before = this.#givenUp.at(-1);
    const range = { first, last: first + count - 1 };
    if (before?.last === first - 1)
      this.#givenUp[this.#givenUp.length - 1] = { ...range, first: before.first };
    else this.#givenUp.push(range);
    this.#givenUpEarly.push(range);
    this.#decide(this.#decided);
  }

  /** A batch that is applied now; undefined for one that this node has not sent. */
  enter(session: number, sequence: number): SentBatch | undefined {
    if (!this.#sessions.has(session)) return undefined;
    const at = this.#batches.findIndex((batch) => batch.session === session && batch.sequence === sequence);
    if (at === -1) return undefined;
    const entered = this.#batches[at];
    this.#batches.splice(0, at + 1);
    this.onApplied(entered.first - 1);
    return entered;
  }

  onApplied(last: number): void {
    if (last <= this.applied) return;
    this.applied = last;
    if (this.#givenUp.length > 0) this.#givenUp = this.#givenUp.filter((range) => range.last > last);
    this.#release();
  }

  /** The batch is answered, and this node has no replica. */
  onAppliedElsewhere({ session, sequence, first, count }: SentBatch): void {
    this.appliedElsewhere = first + count - 1;
    this.enter(session, sequence);
    this.onApplied(this.appliedElsewhere);
  }

  /** After a snapshot. `appliedOf`: how many commands of a batch are in it. */
  onInstalled(appliedOf: (session: number, sequence: number) => number): void {
    let count = 0;
    let last = 0;
    this.#batches.forEach((batch, i) => {
      const applied = Math.min(batch.count, appliedOf(batch.session, batch.sequence));
      if (applied === 0) return;
      count = i + 1;
      last = batch.first + applied - 1;
    });
    this.#batches.splice(0, count);
    this.onApplied(last);
  }

  /** Nothing is applied here any more. */
  onReplicaRetired(): void {
    this.#batches = this.#batches.filter(({ first, count }) => first + count - 1 > this.#decided);
    this.onApplied(this.#decided);
  }

  /** Some that were answered as failed may yet be applied: what is written by another way could overtake them. */
  get hasGivenUp(): boolean {
    return this.#givenUp.length > 0;
  }

  /** Whether a read behind this write need not wait for it any more. */
  isSettled(write: number): boolean {
    return write <= this.applied || this.#givenUp.some(({ first, last }) => first <= write && write <= last);
  }

  /** Whoever reads from now on, wherever, sees what became of this write and those before it. */
  isDecided(write: number): boolean {
    return write <= this.#decided;
  }

  /** Calls `run` once a read sees what became of this write: also a stale one, which is carried out here as it is. */
  afterWrite(write: number, isForStale: boolean, run: () => void): void {
    this.#runOrKeep({ write, isForStale, run });
  }

  /** Nothing more becomes of any write here: other partitions have taken over. */
  end(): void {
    this.#decided = Number.POSITIVE_INFINITY;
    this.onApplied(Number.POSITIVE_INFINITY);
    this.#release();
  }

  /** The leader has answered: writes up to this one are committed. */
  onConfirmed(last: number): void {
    this.confirmed = Math.max(this.confirmed, last);
    if (last > this.#decided) this.#decide(last);
  }

  #decide(last: number): void {
    this.#decided = last;
    const early = this.#givenUpEarly;
    for (let at = 0; at < early.length; ) {
      const { first, last: end } = early[at];
      if (first > this.#decided + 1) {
        at += 1;
        continue;
      }
      this.#decided = Math.max(this.#decided, end);
      early.splice(at, 1);
      at = 0;
    }
    this.#release();
  }

  #release(): void {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) this.#runOrKeep(each);
  }

  #runOrKeep(waiting: Waiting): void {
    const { write, isForStale, run } = waiting;
    if (isForStale ? this.isSettled(write) : this.isDecided(write)) run();
    else this.#waiting.push(waiting);
  }
}
