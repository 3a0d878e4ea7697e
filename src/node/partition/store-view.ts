/**
 * One partition's data as commands see it, over a storage engine: records with types, versions and expiry.
 *
 * Versions count every write of the partition, so that a key never gets one twice. The `expiry` table lists
 * keys by due time; it holds an entry for every key with an expiry, and nothing else.
 */
import { applyEdits } from "../../collections/edits.js";
import type { OpenCollection } from "../../collections/in-place.js";
import { isEmpty, type NodeBytes } from "../../collections/node.js";
import { type PagePatch, writePatch } from "../../collections/page-patch.js";
import { buildRecord, dropPages, itemsOfWhole, itemTree } from "../../collections/record.js";
import type {
  Collections,
  Entry,
  EntryHead,
  EventRecorder,
  KeyRange,
  KeyValueView,
} from "../../commands/types.js";
import { type Bytes, copyBytes, type Key } from "../../core/bytes.js";
import { type CollectionType, isCollection, type ValueType } from "../../core/value-types.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import { AbsentKeys } from "./absent-keys.js";
import type { BeforeImages } from "./before-images.js";
import type { CopiedEdits } from "./copied-edits.js";
import { lacksTreeParts, type TreePart, withSecondTreeAnew, withTreePart } from "./copied-trees.js";
import { dueKeys, moveExpiry } from "./expiry-table.js";
import type { InnerPageRoom } from "./inner-pages.js";
import { LiveKeys } from "./live-keys.js";
import {
  clampExpiry,
  readExpiry,
  readRecord,
  readType,
  readVersion,
  recordBytes,
  writeRecord,
} from "./record.js";
import { StorePages } from "./store-pages.js";
import { type CollectionHost, StoredCollection } from "./stored-collection.js";

/** A value as it is in another partition. Of a collection, the whole, or a part as a leaf. */
export interface CopiedValue extends NodeBytes {
  readonly type: ValueType;
  readonly expiresAtMs: number;
  readonly version: number;
  /** Of a further part: how many items come before it. */
  readonly after?: number;
}

/** Somebody waits for something to come to some of the partition's keys. */
export interface AwaitedKeys {
  noteWrite(key: Key): void;
  noteAllWritten(): void;
}

/** What the partition's split needs to know. */
export interface ChangeListener {
  noteChange(key: Key, revision: number): void;
  noteCleared(revision: number): void;
}

export class StoreView implements KeyValueView {
  nowMs = 0;
  /** Bytes of all values written so far by this process. */
  writtenBytes = 0;
  /** How often a lookup has found a key whose time has come, and said that there is none. */
  dueKeysMet = 0;
  /** Is told of every change, while the partition is copied into others. */
  changes: ChangeListener | undefined;
  /** Undefined while nobody waits. */
  awaited: AwaitedKeys | undefined;
  /** Keeps what changes as it was, while a backup needs it. */
  before: BeforeImages | undefined;
  /** Set while a batch is applied whose keyspace notifications this node publishes. */
  events: EventRecorder | undefined;
  #revision = 0;
  readonly valueBytesMax: number;
  readonly pages: StorePages;
  readonly collections: Collections;
  readonly #store: GroupStore;
  readonly #liveKeys: LiveKeys;
  readonly #collectionHost: CollectionHost;
  readonly #absent = new AbsentKeys();

  constructor(store: GroupStore, valueBytesMax: number, pageRoom?: InnerPageRoom) {
    this.#store = store;
    this.#liveKeys = new LiveKeys(store);
    this.valueBytesMax = valueBytesMax;
    this.pages = new StorePages(store, pageRoom);
    this.collections = {
      pagesOf: () => this.pages,
      put: (key, type, record, expiresAtMs) => this.#putRecord(key, type, record, expiresAtMs),
      rename: (from, to) => this.#rename(from, to),
    };
    const onWritten = (key: Key, sizeBytes: number) => this.#onWrittenInPlace(key, sizeBytes);
    this.#collectionHost = { store, pages: this.pages, onWritten };
  }

  /** Writes so far: the version given last. */
  get revision(): number {
    return this.#revision;
  }

  /** Goes on from a state that was taken at this revision. */
  resumeAt(revision: number): void {
    this.before?.lose();
    this.#revision = revision;
    this.#liveKeys.onExpiriesChanged();
    this.#absent.onAllDeleted(this.#revision);
  }

  /** Of a key that does not exist: it has not since this revision at the latest. One that is due goes with a later one. */
  absentSince(key: Key): number {
    return this.isOverdue(key) ? this.#revision + 1 : this.#absent.since(key);
  }

  /** Whether a key that is not stored has not been since `revision` at the latest: no wrong yes, but perhaps a wrong no. */
  isAbsentSince(key: Key, revision: number): boolean {
    return this.#absent.deletedLast <= revision || this.absentSince(key) <= revision;
  }

  absenceOf(key: Key): readonly [since: number, now: number] {
    const since = this.#absent.follow(key);
    return [this.isOverdue(key) ? this.#revision + 1 : since, this.#revision];
  }

  get(key: Key): Entry | undefined {
    const entry = this.peek(key);
    return entry === undefined || this.#countIfDue(entry.expiresAtMs) ? undefined : entry;
  }

  borrow(key: Key): Entry | undefined {
    const stored = this.#store.peek("data", key);
    return stored === undefined || this.#countIfDue(readExpiry(stored)) ? undefined : readRecord(stored);
  }

  head(key: Key): EntryHead | undefined {
    const stored = this.#store.head("data", key);
    return stored === undefined || this.#countIfDue(readExpiry(stored)) ? undefined : readRecord(stored);
  }

  /** 0 for a key that is not there. */
  versionOf(key: Key): number {
    const stored = this.#store.head("data", key);
    return stored === undefined || this.#countIfDue(readExpiry(stored)) ? 0 : readVersion(stored);
  }

  #countIfDue(expiresAtMs: number): boolean {
    const isDue = this.#hasCome(expiresAtMs);
    if (isDue) this.dueKeysMet += 1;
    return isDue;
  }

  #hasCome(expiresAtMs: number): boolean {
    return expiresAtMs !== 0 && expiresAtMs <= this.nowMs;
  }

  /** What is stored, also when its time has come: then it must be purged before anyone is told that it is gone. */
  peek(key: Key): Entry | undefined {
    const stored = this.#store.get("data", key);
    return stored === undefined ? undefined : readRecord(stored);
  }

  /** A hint: the keys `bytes[spans[2i], spans[2i + 1])`, at most `PREFETCH_KEYS_MAX`, are about to be asked for. */
  prefetch(bytes: Bytes, spans: readonly number[], from: number, to: number): void {
    this.#store.prefetch("data", bytes, spans, from, to);
  }

  /** Whether the entry's time has come. */
  isDue({ expiresAtMs }: Entry): boolean {
    return this.#hasCome(expiresAtMs);
  }

  /** True when the key is there but its time has come: it must be purged before anyone is told that it is gone. */
  isOverdue(key: Key): boolean {
    return this.#hasCome(this.#expiryOf(key));
  }

  has(key: Key): boolean {
    if (this.#store.isEmpty("expiry")) return this.#store.has("data", key);
    const stored = this.#store.head("data", key);
    return stored !== undefined && !this.#countIfDue(readExpiry(stored));
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    this.#releasePages(key);
    if (!isCollection(type)) return this.#put(key, type, bytes, start, end, expiresAtMs);
    const record = buildRecord(type, itemsOfWhole({ bytes, start, end }), this.pages);
    return this.#put(key, type, record.bytes, record.start, record.end, expiresAtMs);
  }

  openInPlace(key: Key, type: CollectionType): OpenCollection | undefined {
    if (this.before !== undefined || !this.pages.isUnread) return undefined;
    const stored = this.#store.peek("data", key);
    if (stored === undefined || readType(stored) !== type || this.#hasCome(readExpiry(stored)))
      return undefined;
    return new StoredCollection(this.#collectionHost, key, stored, this.#revision + 1);
  }

  /** Changes a large collection that is as it was when the patch was made, whether or not its time has come since. */
  patch(key: Key, type: CollectionType, patch: PagePatch, expiresAtMs: number): void {
    const { bytes, start, end } = writePatch(patch, this.pages);
    for (const page of patch.dropped) this.pages.drop(page);
    for (const page of patch.droppedTrees) this.pages.dropTree(page);
    this.#put(key, type, bytes, start, end, expiresAtMs);
  }

  #put(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    this.#revision += 1;
    this.#write(key, type, bytes, start, end, clampExpiry(expiresAtMs), this.#revision);
    this.#noteChange(key);
    return this.#revision;
  }

  #onWrittenInPlace(key: Key, sizeBytes: number): void {
    this.#revision += 1;
    this.writtenBytes += sizeBytes;
    this.#noteChange(key);
  }

  #noteChange(key: Key): void {
    this.changes?.noteChange(key, this.#revision);
    this.awaited?.noteWrite(key);
  }

  #putRecord(key: Key, type: CollectionType, record: NodeBytes, expiresAtMs: number): void {
    const { bytes, start, end } = record;
    // The record is of a new collection when the time of what was there has come.
    if (this.isOverdue(key)) this.#releasePages(key);
    if (!isEmpty(record)) this.#put(key, type, bytes, start, end, expiresAtMs);
    else if (this.#store.has("data", key)) this.#remove(key);
  }

  #rename(from: Key, to: Key): void {
    const entry = this.get(from);
    if (entry === undefined) return;
    const { type, expiresAtMs } = entry;
    const value = copyBytes(entry.bytes, entry.start, entry.end);
    this.#releasePages(to);
    this.#remove(from);
    this.#put(to, type, value, 0, value.length, expiresAtMs);
  }

  /** What the key holds is replaced, or goes: so do its pages. */
  #releasePages(key: Key): void {
    if (this.pages.made === 0) return;
    const stored = this.#store.head("data", key);
    const entry = stored !== undefined && isCollection(readType(stored)) ? this.peek(key) : undefined;
    if (entry !== undefined) dropPages(entry, this.pages);
  }

  #write(
    key: Key,
    type: ValueType,
    bytes: Bytes,
    start: number,
    end: number,
    dueMs: number,
    version: number,
  ): void {
    this.before?.keep(key, this);
    this.#moveExpiry(key, dueMs);
    this.writtenBytes += end - start;
    const room = this.#store.reserve("data", key, recordBytes(end - start, dueMs));
    writeRecord(room.bytes, room.start, type, version, dueMs, bytes, start, end);
  }

  // --- Copies of another partition's keys: no writes of this one, which has yet to open ---

  /** The key as it is there, or the next part of a large collection; nothing for what is here already. */
  putCopy(key: Key, copy: CopiedValue): void {
    const { type, version, expiresAtMs, after = 0 } = copy;
    const known = this.peek(key);
    if (after > 0 ? !this.#lacks(known, copy, after) : (known?.version ?? 0) >= version) return;
    if (after === 0) this.#releasePages(key);
    const { bytes, start, end } = isCollection(type)
      ? buildRecord(type, itemsOfWhole(copy), this.pages, after === 0 ? undefined : known)
      : copy;
    this.#write(key, type, bytes, start, end, expiresAtMs, version);
  }

  /** Whether a part belongs behind what is there of its collection. */
  #lacks(known: Entry | undefined, { type, version }: CopiedValue, after: number): boolean {
    if (known?.version !== version || known.type !== type || !isCollection(type)) return false;
    return itemTree(type, known, this.pages).size === after;
  }

  /** As `putCopy`, for a sorted set that comes tree by tree. */
  putTreeCopy(part: TreePart): void {
    const { key, type, version, expiresAtMs, tree, after = 0 } = part;
    const known = this.peek(key);
    const isFirst = tree === 0 && after === 0;
    if (isFirst ? (known?.version ?? 0) >= version : known?.version !== version || known.type !== type)
      return;
    if (isFirst) this.#releasePages(key);
    const record = withTreePart(isFirst ? undefined : known, part, this.pages);
    if (record !== undefined)
      this.#write(key, type, record.bytes, record.start, record.end, expiresAtMs, version);
  }

  /** No more parts will come: a sorted set that has come in part keeps the members that are here. Looks at every key. */
  endTreeCopies(): void {
    if (this.pages.made === 0) return;
    const unfinished: Key[] = [];
    for (const [key, stored] of this.#store.range("data", {})) {
      if (lacksTreeParts(readRecord(stored))) unfinished.push(key);
    }
    for (const key of unfinished) {
      const known = this.peek(key);
      if (known === undefined) continue;
      const { bytes, start, end } = withSecondTreeAnew(known, this.pages);
      this.#write(key, known.type, bytes, start, end, known.expiresAtMs, known.version);
    }
  }

  /** False, and nothing is changed, when the version that they are edits of is not here. */
  editCopy({ key, type, from, version, expiresAtMs, edits }: CopiedEdits): boolean {
    const known = this.peek(key);
    if (known?.version !== from || known.type !== type) return false;
    const { bytes, start, end } = applyEdits(type, known, edits, this.pages);
    this.#write(key, type, bytes, start, end, expiresAtMs, version);
    return true;
  }

  dropCopy(key: Key): void {
    this.#releasePages(key);
    this.before?.keep(key, this);
    this.#moveExpiry(key, 0);
    this.#store.delete("data", key);
  }

  /** Those whose time has come, too. */
  *storedKeys(after: Key | undefined): IterableIterator<Key> {
    const range = { start: after ?? "", exclusive: true, keysOnly: true };
    for (const [key] of this.#store.range("data", range)) yield key;
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    const entry = this.get(key);
    if (entry === undefined) return 0;
    return this.#put(key, entry.type, entry.bytes, entry.start, entry.end, expiresAtMs);
  }

  delete(key: Key): boolean {
    const existed = this.has(key);
    // An overdue record goes too: for the caller it was not there.
    if (!existed && !this.#store.has("data", key)) return false;
    this.#releasePages(key);
    this.#remove(key);
    return existed;
  }

  #remove(key: Key): void {
    this.before?.keep(key, this);
    this.#moveExpiry(key, 0);
    this.#store.delete("data", key);
    this.#revision += 1;
    this.#absent.onDeleted(key, this.#revision);
    this.#noteChange(key);
  }

  /** Up to `countMax` keys whose time has come by `timeMs`, the first due first. */
  dueKeys(timeMs: number, countMax: number): Key[] {
    return dueKeys(this.#store, timeMs, countMax);
  }

  get hasExpiries(): boolean {
    return !this.#store.isEmpty("expiry");
  }

  /** Keys with a time to live. */
  get expiring(): number {
    return this.#store.count("expiry");
  }

  /** Removes a key whose time has come; false when it is not (or no longer) due. */
  purge(key: Key): boolean {
    if (!this.isOverdue(key)) return false;
    this.delete(key);
    return true;
  }

  clear(): void {
    this.before?.lose();
    this.#store.clear("data");
    this.#store.clear("expiry");
    this.pages.clear();
    this.#revision += 1;
    this.#absent.onAllDeleted(this.#revision);
    this.changes?.noteCleared(this.#revision);
    this.awaited?.noteAllWritten();
  }

  count(): number {
    return this.#store.count("data");
  }

  keys(range: KeyRange): IterableIterator<Key> {
    return this.#liveKeys.at(this.nowMs, range);
  }

  /** Of what is stored; 0 for never, and for nothing. */
  #expiryOf(key: Key): number {
    const stored = this.#store.isEmpty("expiry") ? undefined : this.#store.head("data", key);
    return stored === undefined ? 0 : readExpiry(stored);
  }

  /** The key's record is about to be replaced by one that is due then, or to be removed. */
  #moveExpiry(key: Key, dueMs: number): void {
    const formerMs = this.#expiryOf(key);
    if (formerMs !== 0 && formerMs <= this.nowMs) this.events?.noteExpired(key);
    moveExpiry(this.#store, key, formerMs, dueMs);
    this.#liveKeys.onExpiriesChanged();
  }
}
