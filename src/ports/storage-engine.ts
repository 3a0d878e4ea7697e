/**
 * Where the state of consensus groups lives. One engine a node and kind (`disk`, `memory`); one `GroupStore`
 * a group, with a few ordered tables.
 *
 * The log is the truth until a checkpoint: a write to a `GroupStore` is visible to reads at once and durable
 * after the next `checkpoint` that began later. A checkpoint is atomic for each group: after a crash a group
 * is as of one `AppliedState`, with exactly the writes made up to that moment.
 */

import type { Bytes, Key } from "../core/bytes.js";
import type { GroupId, LogIndex, Term } from "../core/ids.js";
import { type Preloader } from "./preloader.js";

/** `data`: keys to records. `expiry`: due times to keys. `meta`: what belongs to the group itself. */
export type TableName = "data" | "expiry" | "meta";

/** A stored value: `bytes[start, end)`. Belongs to the engine: read it before the turn ends, never change it. */
export interface StoredValue {
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

/** Room for `sizeBytes` in the place of a value's bytes `[from, to)`. */
export interface Splice {
  readonly from: number;
  readonly to: number;
  readonly sizeBytes: number;
  /** The value's key from now on: the same, or one as for `reserveBrief`. */
  readonly newKey: Key;
}

export const HEAD_BYTES = 16;

/** What is fetched for the first key must still be at hand when the last is fetched. */
export const PREFETCH_KEYS_MAX = 64;

/** How far a group's state machine has come, and what it needs to go on from there. */
export interface AppliedState {
  readonly index: LogIndex;
  readonly term: Term;
  /** Opaque to the engine: sessions, counters, configuration. Kept, not copied. */
  readonly state: Bytes;
}

/** Checkpoints in short commits, between which the disk is the log's (docs/adr/0054). */
export interface SlicedCheckpoints {
  /** Whether those are sliced that begin from now on; at first not. Version 0.1.0 refuses what a crash in one leaves. */
  allow(isAllowed: boolean): void;
  /** As `checkpoint`; while slices are allowed, over so much time at most where the disk keeps up. */
  spread(overMs: number): Promise<void>;
  /** The one that is being spread goes on without rests. */
  hurry(): void;
  /**
   * How much of `unsavedBytes` is in committed slices: that falls only when a group is saved whole. For a group of more than
   * `bytesMax`, the same share of those.
   */
  committedBytes(bytesMax: number): number;
}

export interface StorageEngine {
  readonly kind: "disk" | "memory";
  /** Absent where all data are in memory. */
  readonly preloader?: Preloader;
  /** Absent where a checkpoint writes no scattered pages. */
  readonly slices?: SlicedCheckpoints;
  /** Opens or creates a group. The same id opens the same store; a second open before `close` is a mistake. */
  openGroup(group: GroupId): Promise<GroupStore>;
  /** Groups that exist on disk. */
  listGroups(): Promise<GroupId[]>;
  /** Removes a group that is not open for good, without a look at what it holds: that may be damaged. */
  removeGroup(group: GroupId): Promise<void>;
  /**
   * Makes all writes of all open groups so far durable. Calls made while one runs share the next.
   * Rejects when the disk fails: the process must then stop.
   */
  checkpoint(): Promise<void>;
  /** Bytes written to groups since the last checkpoint began, for deciding on the next. What is replaced may count once. */
  uncheckpointedBytes(): number;
  /** Memory that holds writes until they are on disk; 0 for an engine that holds all its data in memory. */
  unsavedBytes(): number;
  /** About what the open groups of that kind take on disk, and what is free for more. */
  diskRoom(isMeant: (group: GroupId) => boolean): DiskRoom;
  /** Rougher than that, and cheap: hardly anything is read. */
  sizes(): EngineSizes;
  /** Memory that its data takes: all of it, or what is not on disk yet. */
  memoryBytes(): number;
  /** Of an engine with all its data in memory: the part that is taken of `bytesMax`, or of what it can hold at all. */
  fullness?(bytesMax: number): number;
  /** Of such an engine, once a tick: closes the gaps in its memory, in the background, if they are large. */
  defragment?(): void;
  close(): Promise<void>;
}

export interface DiskRoom {
  readonly usedBytes: number;
  /** On the disk, and in files that are there; infinite where nobody can tell. */
  readonly freeBytes: number;
}

export interface EngineSizes {
  /** About the bytes of the keys and values of each open group. */
  readonly ofGroups: ReadonlyMap<GroupId, number>;
  /** As of `DiskRoom`. */
  readonly freeBytes: number;
}

export interface RangeOptions {
  /** First key, inclusive. Default: the smallest. */
  readonly start?: Key;
  /** Only keys before this one. */
  readonly end?: Key;
  /** Only keys with this prefix. */
  readonly prefix?: Key;
  /** Start after `start` rather than at it. */
  readonly exclusive?: boolean;
  /** The values are not wanted: an engine may give empty ones, and leave them on its disk. */
  readonly keysOnly?: boolean;
  /** Told of each deleted key that the engine still has to pass. False ends the range behind it. */
  readonly onDeleted?: ((key: Key) => boolean) | undefined;
}

export interface GroupStore {
  readonly group: GroupId;
  /** The durable state at open, or undefined for a new group. */
  readonly restored: AppliedState | undefined;
  get(table: TableName, key: Key): StoredValue | undefined;
  /** As `get`, without a copy: what it returns is to be read before anything is written to the group. */
  peek(table: TableName, key: Key): StoredValue | undefined;
  /** As `peek`, for who needs only the first `HEAD_BYTES`: a longer value may end there, and stay on the disk. */
  head(table: TableName, key: Key): StoredValue | undefined;
  has(table: TableName, key: Key): boolean;
  /**
   * A hint, which changes nothing: the keys `bytes[spans[2i], spans[2i + 1])`, `from` ≤ i < `to`, are about to be
   * asked for or written, in this order. At most `PREFETCH_KEYS_MAX`.
   */
  prefetch(table: TableName, bytes: Bytes, spans: readonly number[], from: number, to: number): void;
  /** Keeps a copy of the value. */
  put(table: TableName, key: Key, value: StoredValue): void;
  /**
   * Puts a value of `sizeBytes` that the caller lays out where it will lie: `bytes[start, end)` of the result, all
   * of it, before anything else is asked of the engine.
   */
  reserve(table: TableName, key: Key, sizeBytes: number): StoredValue;
  /** As `reserve`, of a key that the table does not have, and that is likely to be deleted soon: that may cost less. */
  reserveBrief(table: TableName, key: Key, sizeBytes: number): StoredValue;
  /**
   * Changes a value that the table has, where it lies if the engine can. The caller lays the new part out in the result, and may
   * write anywhere else in it, as with `reserve`. What `get` has returned stays as it was.
   */
  splice(table: TableName, key: Key, change: Splice): StoredValue;
  /** Returns nothing: deleting a missing key is allowed. */
  delete(table: TableName, key: Key): void;
  /** As `delete`, of a key that the table has: no count will look it up. For a missing one, `count` and `isEmpty` go wrong. */
  deleteExisting(table: TableName, key: Key): void;
  /** Removes everything in a table. */
  clear(table: TableName): void;
  /** Entries in a table. */
  count(table: TableName): number;
  /** Cheaper than to count: that may have to look up what was written. */
  isEmpty(table: TableName): boolean;
  /** In key order. The store must not be written to between two steps. Touches only what it yields. */
  range(table: TableName, options?: RangeOptions): IterableIterator<[Key, StoredValue]>;
  /** Asked at the start of each checkpoint and snapshot for the state that the writes so far belong to. */
  onCheckpoint(capture: () => AppliedState): void;
  /** The last durable applied index: the log up to here is no longer needed for recovery. */
  durableIndex(): LogIndex;
  /** A consistent view of one moment, at which `applied` held. Stays valid while writes go on. */
  snapshot(options?: SnapshotOptions): Promise<GroupSnapshot>;
  /** Starts replacing the whole group; reads and writes see the old content until `commit` resolves. */
  beginInstall(): GroupInstall;
  close(): Promise<void>;
  /** Removes the group for good. */
  destroy(): Promise<void>;
}

export interface SnapshotOptions {
  /** Nobody is in a hurry for it: what has to be saved first is no more than the group, and is spread over time. */
  readonly isGentle?: boolean;
}

/** Read in order, in chunks; each chunk can be handed to `GroupInstall.write` of any engine kind. */
export interface GroupSnapshot {
  readonly applied: AppliedState;
  /** The next chunk of about `sizeBytes` and at most `recordsMax` records, or undefined at the end. */
  next(sizeBytes: number, recordsMax?: number): Promise<Bytes | undefined>;
  release(): void;
}

export interface GroupInstall {
  /** Chunks in the order they were read. Rejects with `MinikeyError` `DATA_CORRUPT` for a malformed chunk. */
  write(chunk: Bytes): Promise<void>;
  /** Replaces the group's content, atomically and durably. */
  commit(applied: AppliedState): Promise<void>;
  abort(): Promise<void>;
}
