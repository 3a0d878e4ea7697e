/**
 * When what has gathered for the partitions leaves: at the end of the turn, or, while much is written through a node that
 * leads it, once the writes before are applied. A round costs each node a write of its log and two messages, and each
 * partition an entry, however few commands it carries (docs/adr/0036).
 *
 * ```
 *   commands   a b c d e f g h i j k l m …
 *   rounds     ▕ a b ▏▕ c d e f g h ▏▕ i j k l m ▏
 *                  applied       applied
 * ```
 *
 * Few commands do not wait for it, nor do reads of a connection that waits for no write, nor the steps of transactions,
 * which hold keys. Nothing waits longer than `WAIT_MS_MAX` for it: a partition that does not commit keeps up no other.
 *
 * Among many commands a round also waits for those that are about to come (gathering.ts), wherever it is led. So do the reads
 * of busy connections; others neither wait nor count.
 */
import type { GroupId, LogIndex } from "../../core/ids.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { GroupReplica } from "../replication/group-replica.js";
import { Gathering } from "./gathering.js";
import type { Awaited, TurnWork } from "./turn-work.js";

export interface RoundsHost {
  readonly clock: Pick<Clock, "monotonicMs" | "after">;
  replica(group: GroupId): GroupReplica | undefined;
  scheduleTurn(): void;
}

interface Writer extends TurnWork {
  readonly group: GroupId;
  /** Commands not answered yet. */
  readonly pending: number;
}

/** What a round has added to the log of a partition that is led here. */
interface Proposed {
  readonly writer: Writer;
  readonly replica: GroupReplica;
  readonly index: LogIndex;
}

/** Writes under way and waiting, from which on they go in rounds (PostgreSQL's `commit_siblings`). */
const WRITES_MIN = 16;
const WAIT_MS_MAX = 10;
/** Commands usually under way, from which on a round waits for those that are about to come. */
const COMMANDS_MIN = 32;

export class Rounds {
  readonly #host: RoundsHost;
  #readers: TurnWork[] = [];
  /** They go first: what waits for the end of a transaction is not to meet its locks. */
  #ownWriters: Writer[] = [];
  #writers: Writer[] = [];
  #proposed: Proposed[] = [];
  readonly #gathering: Gathering;
  /** Commands that have come since the last round. */
  #gathered = 0;
  /** Reads are among them, or were among those of the last round. */
  #hasReads = false;
  #hadReads = false;
  #isAwaited = false;
  #yieldsToAnswers = false;
  /** As counted last, and those that have come since. */
  #underWayMax = 0;
  #leftMs = 0;
  #cancelTimer: CancelTimer | undefined;

  constructor(host: RoundsHost) {
    this.#host = host;
    this.#gathering = new Gathering(COMMANDS_MIN, host.clock, () => host.scheduleTurn());
  }

  /** A command has come that can go with the next round. */
  count(access: "read" | "write"): void {
    this.#gathered += 1;
    this.#underWayMax += 1;
    if (access === "read") this.#hasReads = true;
    this.#host.scheduleTurn();
  }

  /** Commands wait for the next round, which would wait for them in vain. */
  hurry(): void {
    this.#isAwaited = true;
    this.#host.scheduleTurn();
  }

  /** Clients are about to be answered, and can work while the next round is sent: it goes behind all else at this turn's end. */
  yieldToAnswers(): void {
    this.#yieldsToAnswers = true;
  }

  wakeReader(reader: TurnWork): void {
    this.#wake(reader, this.#readers);
  }

  /** `isOwn`: of the node's own commands. */
  wakeWriter(writer: Writer, isOwn: boolean): void {
    this.#wake(writer, isOwn ? this.#ownWriters : this.#writers);
  }

  #wake<Work extends TurnWork>(work: Work, awake: Work[]): void {
    if (!work.isAwake) awake.push(work);
    work.isAwake = true;
    // Also for what is awake: it may be waiting for a round, and have got something that must not.
    this.#host.scheduleTurn();
  }

  /** At the end of a turn. `pending` counts the commands that are not answered, which takes a look at each partition. */
  flush(pending: (withReads: boolean) => number): void {
    if (this.#yieldsToAnswers) {
      this.#yieldsToAnswers = false;
      this.#host.scheduleTurn();
      return;
    }
    if (this.#underWayMax >= COMMANDS_MIN) this.#underWayMax = pending(this.#hasReads || this.#hadReads);
    const mayGather = !this.#isAwaited && this.#ownWriters.length === 0;
    if (mayGather && this.#gathering.mustWait(this.#gathered, this.#underWayMax)) {
      this.#flushReaders("company");
    } else if (this.#mustWait()) {
      this.#flushReaders("round");
      if (this.#writers.length > 0 || this.#readers.length > 0) this.#endWaitInTime();
    } else {
      this.#endGathering();
      this.flushReaders();
      this.#sendRound();
    }
  }

  #endGathering(): void {
    this.#isAwaited = false;
    if (this.#gathered === 0) return;
    this.#gathering.onLeft(this.#gathered);
    this.#gathered = 0;
    this.#hadReads = this.#hasReads;
    this.#hasReads = false;
  }

  /** Also before a writer sends by itself: reads must have their places before a later write leaves. */
  flushReaders(): void {
    this.#flushReaders(undefined);
  }

  #flushReaders(awaited: Awaited | undefined): void {
    const readers = this.#readers;
    if (readers.length === 0) return;
    this.#readers = [];
    for (const reader of readers) {
      if (awaited !== undefined && reader.mayWaitFor?.(awaited) === true) this.#readers.push(reader);
      else flush(reader);
    }
  }

  /** A replica here has come further: the round may be over. */
  onApplied(): void {
    if (this.#cancelTimer !== undefined) this.#host.scheduleTurn();
  }

  #mustWait(): boolean {
    if (this.#ownWriters.length > 0 || !this.#proposed.some(isOpen)) return false;
    let writes = 0;
    for (const { writer } of this.#proposed) if (!writer.isAwake) writes += writer.pending;
    for (const writer of this.#writers) writes += writer.pending;
    return writes >= WRITES_MIN && this.#waitMsLeft > 0;
  }

  get #waitMsLeft(): number {
    return this.#leftMs + WAIT_MS_MAX - this.#host.clock.monotonicMs();
  }

  #endWaitInTime(): void {
    this.#cancelTimer ??= this.#host.clock.after(Math.max(0, this.#waitMsLeft), () => {
      this.#cancelTimer = undefined;
      this.#proposed = [];
      this.#host.scheduleTurn();
    });
  }

  #sendRound(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#ownWriters.length === 0 && this.#writers.length === 0) return;
    const writers = [...this.#ownWriters, ...this.#writers];
    this.#ownWriters = [];
    this.#writers = [];
    this.#proposed = [];
    this.#leftMs = this.#host.clock.monotonicMs();
    for (const writer of writers) {
      flush(writer);
      const replica = this.#host.replica(writer.group);
      if (replica?.isLeader === true) this.#proposed.push({ writer, replica, index: replica.core.lastIndex });
    }
  }
}

const isOpen = ({ replica, index }: Proposed): boolean =>
  replica.isLeader && replica.machine.appliedIndex < index;

function flush(work: TurnWork): void {
  work.isAwake = false;
  work.flush();
}
