/**
 * A partition that is being replaced: its keyspace is split into more partitions (docs/adr/0024), and this one is copied
 * into those that take over its slots. A part of the replicated state, so that any later leader goes on where the last
 * one was.
 *
 * Invariants, of all keys as of the latest write that a `SPLIT.COPIED` tells of:
 * - What was written or deleted since is in `changed`. When that is too much to remember, all is copied anew.
 * - Of the others, those up to `copiedTo` are in their new partitions as they are here. Those behind it may be there as
 *   they were once: whatever the copy meets later, and what `changed` names, is sent again.
 * - Once the partition is sealed and holds no transaction, nothing changes here any more.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import type { Key } from "../../core/bytes.js";
import { type KeyspaceId, keyspaceId } from "../../core/ids.js";

/** How far a copy has come, as its leader says. */
export interface CopyProgress {
  /** The revision as of which all that had changed was sent. */
  readonly revision: number;
  /** The last key that was copied in order; undefined at the start. */
  readonly copiedTo: Key | undefined;
  /** There are no keys behind it. */
  readonly isAtEnd: boolean;
  /** Of the new partitions that took part, how many steps each has taken by now. */
  readonly taken: ReadonlyMap<number, number>;
  /** Large collections that are added to `SplitSource.edited`. Absent for none. */
  readonly edited?: readonly Key[];
}

/**
 * Changes that are noted at most, and the length of their keys: they take memory on each replica, and time in each of its
 * checkpoints.
 */
export const CHANGES_MAX = 100_000;
const CHANGED_BYTES_MAX = 8 * 1024 * 1024;

export class SplitSource {
  /** The keyspace whose partitions take over. */
  readonly into: KeyspaceId;
  /** Of the leader that copies: what an earlier one says does not count. */
  term = 0;
  copiedTo: Key | undefined;
  isAtEnd = false;
  /** Nothing is carried out here any more but the end of transactions. */
  isSealed = false;
  /** There were too many changes: unless others have taken over already, the split is to be given up. */
  isBehind = false;
  /**
   * The revision at which all keys were removed, or the copy had to begin anew; 0 once the new partitions have removed what
   * they had. Until then nothing need be noted: all that is here is still to be copied.
   */
  clearedAt = 0;
  /** By key, the revision of its latest write or delete; in that order. */
  readonly changed = new Map<Key, number>();
  #changedBytes = 0;
  /** How many steps each new partition has taken: one that knows of fewer has lost some. */
  readonly taken = new Map<number, number>();
  /**
   * Large collections that the leader has last sent as edits, and still remembers: their changes take little time to copy.
   * `SentCollections` bounds how many they are.
   */
  readonly edited = new Set<Key>();
  /**
   * The new partitions know what clients were answered up to `Sessions.noteCopied`. Only the replica knows that whose node
   * has told them: any other one tells them all again.
   */
  hasToldAnswers = false;

  constructor(into: KeyspaceId) {
    this.into = into;
  }

  noteChange(key: Key, revision: number): void {
    if (this.clearedAt > 0) return;
    if (!this.changed.delete(key)) this.#changedBytes += key.length;
    this.changed.set(key, revision);
    if (this.changed.size <= CHANGES_MAX && this.#changedBytes <= CHANGED_BYTES_MAX) return;
    this.isBehind = true;
    this.noteCleared(revision);
  }

  /** All keys were removed, or the new partitions are to be filled from the start for another reason. */
  noteCleared(revision: number): void {
    this.changed.clear();
    this.taken.clear();
    this.edited.clear();
    this.hasToldAnswers = false;
    this.#changedBytes = 0;
    this.clearedAt = revision;
    this.copiedTo = undefined;
    this.isAtEnd = false;
  }

  onCopied({ revision, copiedTo, isAtEnd, taken, edited = [] }: CopyProgress): void {
    // It was sent before all keys were removed: the copy begins anew.
    if (revision < this.clearedAt) return;
    this.clearedAt = 0;
    this.copiedTo = copiedTo;
    this.isAtEnd = isAtEnd;
    for (const key of edited) this.edited.add(key);
    for (const [target, steps] of taken) this.taken.set(target, steps);
    for (const [key, changedAt] of this.changed) {
      if (changedAt > revision) break;
      this.changed.delete(key);
      this.#changedBytes -= key.length;
    }
  }

  /** The new partitions have all there is. */
  get isCopied(): boolean {
    return this.isAtEnd && this.clearedAt === 0 && this.changed.size === 0;
  }

  encode(writer: ByteWriter): void {
    writer.varint(this.into);
    writer.varint(this.term);
    const hasCopied = this.copiedTo !== undefined;
    const flags = [this.isAtEnd, this.isSealed, hasCopied, this.isBehind, this.edited.size > 0];
    writer.u8(flags.reduce((bits, isSet, i) => (isSet ? bits | (1 << i) : bits), 0));
    writer.latin1(this.copiedTo ?? "");
    writer.u48(this.clearedAt);
    writeTaken(this.taken, writer);
    writer.varint(this.changed.size);
    for (const [key, revision] of this.changed) {
      writer.latin1(key);
      writer.u48(revision);
    }
    if (this.edited.size > 0) writeEdited([...this.edited], writer);
  }

  static decode(reader: ByteReader): SplitSource {
    const source = new SplitSource(keyspaceId(reader.varint()));
    source.term = reader.varint();
    const flags = reader.u8();
    const copiedTo = reader.latin1();
    source.isAtEnd = (flags & 1) !== 0;
    source.isSealed = (flags & 2) !== 0;
    source.copiedTo = (flags & 4) === 0 ? undefined : copiedTo;
    source.isBehind = (flags & 8) !== 0;
    source.clearedAt = reader.u48();
    for (const [target, steps] of readTaken(reader)) source.taken.set(target, steps);
    for (let left = reader.varint(); left > 0; left -= 1) {
      const key = reader.latin1();
      source.changed.set(key, reader.u48());
      source.#changedBytes += key.length;
    }
    if ((flags & 16) !== 0) for (const key of readEdited(reader)) source.edited.add(key);
    return source;
  }
}

export function writeTaken(taken: CopyProgress["taken"], writer: ByteWriter): void {
  writer.varint(taken.size);
  for (const [target, steps] of taken) {
    writer.varint(target);
    writer.varint(steps);
  }
}

export const readTaken = (reader: ByteReader): CopyProgress["taken"] =>
  new Map(reader.list(() => [reader.varint(), reader.varint()] as const));

export function writeEdited(keys: readonly Key[], writer: ByteWriter): void {
  writer.varint(keys.length);
  for (const key of keys) writer.latin1(key);
}

export const readEdited = (reader: ByteReader): Key[] => reader.list(() => reader.latin1());
