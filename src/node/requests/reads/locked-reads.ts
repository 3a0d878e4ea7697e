/**
 * Reads of one keyspace that lock their keys (docs/adr/0013). Those of this node that have a key in common share a lock, and the
 * next ones wait for it. Each with its own, they would refuse each other again and again, and keep the writers out meanwhile.
 *
 * - A read joins no lock that was asked for before it came: its moment must lie after its arrival.
 * - Later reads leave the keys of a starving one free: else one of many keys would always find some of them locked.
 */
import type { Key } from "../../../core/bytes.js";
import type { Clock } from "../../../ports/clock.js";
import type { Route } from "../../cluster/router.js";
import { refusalError } from "../../protocol/refusal.js";
import type { Deadlines } from "../deadlines.js";
import { STARVING_MS } from "../lulls.js";
import type { Entries } from "./snapshot-reads.js";

export interface LockedReadsHost {
  readonly clock: Pick<Clock, "atTurnEnd" | "monotonicMs">;
  readonly deadlines: Pick<Deadlines, "isOver">;
  /** Locks the keys for a moment. Rejects with `MinikeyError`. */
  readLocked(keys: readonly Key[], route: Route, deadlineMs: number): Promise<Entries>;
}

interface Read {
  readonly keys: readonly Key[];
  readonly route: Route;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** False once a shared lock has failed, perhaps for the sake of another's key. */
  mayShare: boolean;
  resolve(entries: Entries): void;
  reject(error: unknown): void;
}

interface Lock {
  readonly reads: Read[];
  readonly keys: Key[];
  /** It is about to be asked for. */
  isOpen: boolean;
}

/** Up to so many keys a lock is shared: the more it has, the rarer are all of them free. */
const SHARED_KEYS_MAX = 1_024;

export class LockedReads {
  readonly #host: LockedReadsHost;
  readonly #locks = new Map<Key, Lock>();
  #waiting: Read[] = [];
  #isDue = false;

  constructor(host: LockedReadsHost) {
    this.#host = host;
  }

  /** `keys`: each once. The entries may be of further keys. Rejects with `MinikeyError`. */
  read(keys: readonly Key[], route: Route, deadlineMs: number): Promise<Entries> {
    return new Promise((resolve, reject) => {
      const sinceMs = this.#host.clock.monotonicMs();
      this.#waiting.push({ keys, route, sinceMs, deadlineMs, mayShare: true, resolve, reject });
      this.#beginSoon();
    });
  }

  #beginSoon(): void {
    if (this.#isDue || this.#waiting.length === 0) return;
    this.#isDue = true;
    this.#host.clock.atTurnEnd(() => {
      this.#isDue = false;
      this.#begin();
    });
  }

  #begin(): void {
    const nowMs = this.#host.clock.monotonicMs();
    const opened = new Set<Lock>();
    const reserved = new Set<Key>();
    const reads = this.#waiting;
    this.#waiting = [];
    for (const read of reads) {
      if (nowMs > read.deadlineMs && this.#host.deadlines.isOver(read.route.keyspace.id, read.deadlineMs)) {
        read.reject(refusalError("locked"));
        continue;
      }
      const lock = read.keys.some((key) => reserved.has(key)) ? undefined : this.#join(read);
      if (lock !== undefined) {
        opened.add(lock);
        continue;
      }
      this.#waiting.push(read);
      // One at a time, or reads with keys in common would all wait for each other.
      if (reserved.size === 0 && nowMs - read.sinceMs >= STARVING_MS)
        for (const key of read.keys) reserved.add(key);
    }
    for (const lock of opened) this.#take(lock);
  }

  /** Undefined when it has to wait. */
  #join(read: Read): Lock | undefined {
    const met = new Set(read.keys.flatMap((key) => this.#locks.get(key) ?? []));
    const further = read.keys.filter((key) => !this.#locks.has(key));
    const [lock = { reads: [], keys: [], isOpen: read.mayShare }] = met;
    const hasRoom = further.length === 0 || lock.keys.length + further.length <= SHARED_KEYS_MAX;
    if (met.size > 0 && !(met.size === 1 && lock.isOpen && read.mayShare && hasRoom)) return undefined;
    lock.reads.push(read);
    for (const key of further) {
      lock.keys.push(key);
      this.#locks.set(key, lock);
    }
    return lock;
  }

  #take(lock: Lock): void {
    const { reads, keys } = lock;
    const [first] = reads;
    lock.isOpen = false;
    const onRead = (entries: Entries): void => {
      for (const read of reads) read.resolve(entries);
      this.#release(lock);
    };
    const onError = (error: unknown): void => {
      for (const read of reads) read.mayShare = false;
      if (reads.length === 1) first.reject(error);
      else this.#waiting = reads.concat(this.#waiting);
      this.#release(lock);
    };
    this.#host.readLocked(keys, first.route, first.deadlineMs).then(onRead, onError);
  }

  #release({ keys }: Lock): void {
    for (const key of keys) this.#locks.delete(key);
    this.#beginSoon();
  }
}
