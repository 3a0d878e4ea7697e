/**
 * The log of one replica, in memory: every entry after the last compaction, durable or not.
 *
 *   startIndex          firstIndex = startIndex + 1                         lastIndex
 *   ┌──────────────────┬──────────────────────────────────────────────────┬───────────┐
 *   │ compacted: only  │ entries, consecutive, terms never falling        │           │
 *   │ index and term   │                                                  │           │
 *   └──────────────────┴──────────────────────────────────────────────────┴───────────┘
 *
 * Source: dissertation §3.5 (log matching, up-to-date check §3.6.1), §5.1 (compaction).
 */

import type { Entry, SnapshotMeta } from "../codec/raft-types.js";
import { assert } from "../core/assert.js";
import { allocOwnBytes } from "../core/bytes.js";
import { type LogIndex, logIndex, type Term, term } from "../core/ids.js";
import type { EntrySize } from "./types.js";

const NO_TERM: Term = term(0);
const NO_ENTRIES: readonly Entry[] = [];
/** What an entry takes in memory beside its data, which is often less. */
const ENTRY_BYTES = 256;
/** Smaller data may share its memory with other messages, and keep kilobytes of them alive. */
const PACKED_BYTES_MAX = 2 * 1024;

export class RaftLog {
  #startIndex: LogIndex;
  #startTerm: Term;
  readonly #entries: Entry[] = [];
  /** A running sum of the entries' sizes: at the start, and behind each entry. */
  readonly #byteSums = [0];
  #packedTo = 0;
  /** What all bytes here are counted by, memory too: an entry may take less than it counts for. */
  readonly sizeOf: EntrySize;

  /** A log that starts after `start.index`, with these consecutive entries. */
  constructor(start: SnapshotMeta, entries: readonly Entry[], sizeOf: EntrySize = ({ data }) => data.length) {
    this.sizeOf = sizeOf;
    this.#startIndex = start.index;
    this.#startTerm = start.term;
    for (const entry of entries) this.append(entry);
  }

  /** The last index that is no longer held: 0 for a whole log. */
  get startIndex(): LogIndex {
    return this.#startIndex;
  }

  get firstIndex(): LogIndex {
    return logIndex(this.#startIndex + 1);
  }

  get lastIndex(): LogIndex {
    return logIndex(this.#startIndex + this.#entries.length);
  }

  get lastTerm(): Term {
    return this.#entries.length === 0 ? this.#startTerm : this.#entries[this.#entries.length - 1].term;
  }

  /** Undefined for an index that was compacted away or does not exist yet. */
  termAt(index: LogIndex): Term | undefined {
    const offset = index - this.#startIndex;
    if (offset === 0) return this.#startTerm;
    if (offset < 0 || offset > this.#entries.length) return undefined;
    return this.#entries[offset - 1].term;
  }

  /** The entry at `index`, which must be held. */
  at(index: LogIndex): Entry {
    const offset = index - this.#startIndex;
    assert(offset > 0 && offset <= this.#entries.length, "entry % is not in the log", index);
    return this.#entries[offset - 1];
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "entry % does not follow %", entry.index, this.lastIndex);
    assert(entry.term >= this.lastTerm, "term % at % is below %", entry.term, entry.index, this.lastTerm);
    this.#byteSums.push(this.#byteSums[this.#entries.length] + this.sizeOf(entry));
    this.#entries.push(entry);
  }

  /** Removes `index` and everything after it. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.#startIndex, "truncation at %, before the log's start", index);
    this.#byteSums.length = index - this.#startIndex;
    this.#entries.length = index - this.#startIndex - 1;
  }

  /** Entries `from` to `to`, both included; none when `from` is past `to`. */
  slice(from: LogIndex, to: LogIndex): readonly Entry[] {
    if (from > to) return NO_ENTRIES;
    assert(from > this.#startIndex, "entry % was compacted away", from);
    return this.#entries.slice(from - this.#startIndex - 1, to - this.#startIndex);
  }

  /** Entries from `from` on: at least one if there is one, and not more than `bytesMax` otherwise. */
  sliceBytes(from: LogIndex, bytesMax: number): readonly Entry[] {
    let to: LogIndex = from;
    let bytes = 0;
    while (to <= this.lastIndex) {
      bytes += this.sizeOf(this.at(to));
      if (bytes > bytesMax && to > from) break;
      to = logIndex(to + 1);
    }
    return this.slice(from, logIndex(to - 1));
  }

  /** The sizes of entries `from` to `to`, both included. */
  bytesBetween(from: LogIndex, to: LogIndex): number {
    if (from > to) return 0;
    assert(from > this.#startIndex && to <= this.lastIndex, "entries % to % are not in the log", from, to);
    return this.#byteSums[to - this.#startIndex] - this.#byteSums[from - 1 - this.#startIndex];
  }

  /** What the entries after `index` take. */
  memoryAfter(index: LogIndex): number {
    return this.bytesBetween(logIndex(index + 1), this.lastIndex) + ENTRY_BYTES * (this.lastIndex - index);
  }

  /** The last index after which entries take at least `bytes` of memory; the log's start when there is none. */
  indexBefore(bytes: number): LogIndex {
    let low = this.#startIndex;
    let high = this.lastIndex;
    while (low < high) {
      const middle = logIndex(Math.ceil((low + high) / 2));
      if (this.memoryAfter(middle) >= bytes) low = middle;
      else high = logIndex(middle - 1);
    }
    return low;
  }

  /** Is a log that ends thus at least as complete as this one? (§3.6.1) */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * The largest index up to `index` whose term is not above `maxTerm`: two logs of which one has `maxTerm` at
   * or before `index` cannot agree after it (§3.5, fast back-tracking). Never before the log's start.
   */
  findAgreement(index: LogIndex, maxTerm: Term): LogIndex {
    let candidate = logIndex(Math.min(index, this.lastIndex));
    while (candidate > this.#startIndex && (this.termAt(candidate) ?? NO_TERM) > maxTerm) {
      candidate = logIndex(candidate - 1);
    }
    return candidate;
  }

  /** Drops everything up to `index`, which must be in the log. */
  compact(index: LogIndex): void {
    if (index <= this.#startIndex) return;
    const newStartTerm = this.termAt(index);
    assert(newStartTerm !== undefined, "compaction at %, past the end %", index, this.lastIndex);
    this.#byteSums.splice(0, index - this.#startIndex);
    this.#entries.splice(0, index - this.#startIndex);
    this.#startIndex = index;
    this.#startTerm = newStartTerm;
  }

  /** Moves the data of small entries up to `index`, which is committed, together. Each is moved once. */
  pack(index: LogIndex): void {
    const from = logIndex(Math.max(this.#packedTo, this.#startIndex) + 1);
    const small = this.slice(from, index).filter(({ data }) => data.length <= PACKED_BYTES_MAX);
    this.#packedTo = Math.max(this.#packedTo, index);
    const block = allocOwnBytes(small.reduce((sum, { data }) => sum + data.length, 0));
    let at = 0;
    for (const entry of small) {
      const data = block.subarray(at, at + entry.data.length);
      data.set(entry.data);
      at += data.length;
      this.#entries[entry.index - this.firstIndex] = { ...entry, data };
    }
  }

  /** Replaces everything by a snapshot: the log is then empty and starts after it. */
  restore(meta: SnapshotMeta): void {
    this.#entries.length = 0;
    this.#byteSums.length = 1;
    this.#startIndex = meta.index;
    this.#startTerm = meta.term;
  }
}
