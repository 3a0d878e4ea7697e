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
 * Few commands wait for nothing, nor do reads of a connection that waits for no write, nor the steps of transactions,
 * which hold keys. Nothing waits longer than `WAIT_MS_MAX`: a partition that does not commit keeps up no other.
 */
import type { GroupId, LogIndex } from "../../core/ids.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { TurnWork } from "./turn-work.js";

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

export class Rounds {
  readonly #host: RoundsHost;
  #readers: TurnWork[] = [];
  /** They go first: what waits for the end of a transaction is not to meet its locks. */
  #ownWriters: Writer[] = [];
  #writers: Writer[] = [];
  #proposed: Proposed[] = [];
  #leftMs = 0;
  #cancelTimer: CancelTimer | undefined;

  constructor(host: RoundsHost) {
    this.#host = host;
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

  /** At the end of a turn. */
  flush(): void {
    const mustWait = this.#mustWait();
    this.flushReaders(mustWait);
    if (!mustWait) this.#sendRound();
    else if (this.#writers.length > 0 || this.#readers.length > 0) this.#endWaitInTime();
  }

  /** Also before a writer sends by itself: reads must have their places before a later write leaves. */
  flushReaders(mayWait = false): void {
    const readers = this.#readers;
    this.#readers = [];
    for (const reader of readers) {
      if (mayWait && reader.mayWait === true) this.#readers.push(reader);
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
