/**
 * One table of a group: the active overlay, the frozen one while a checkpoint saves it, and below them a tree
 * in LMDB.
 *
 *     get ──► active overlay ──► frozen overlay ──► read cache ──► tree
 *     head, has ──► active overlay ──► heads of large values ──► as get
 *     range ──► active overlay ──► frozen overlay ──► tree
 *     put, delete ──► active overlay
 *
 * Counting is exact without reading the table: the tree's count is stored with the group, and each overlay
 * knows its effect (see overlay.ts). A write seldom has to ask whether the tree has its key, because the read
 * that came before it, as in every read-modify-write, has just told. For the others the next count asks, all at
 * once; so in a table that is counted again and again, as monitoring does, few are left to it.
 */

import { assert } from "../../core/assert.js";
import type { Bytes, Key } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import { type WantedKey } from "../../ports/preloader.js";
import type { RangeOptions, Splice, StoredValue } from "../../ports/storage-engine.js";
import {
  BELOW_ABSENT,
  BELOW_PRESENT,
  BELOW_UNKNOWN,
  type Below,
  Overlay,
  type OverlayParts,
  TOMBSTONE,
} from "../../storage/overlay/overlay.js";
import { type RangeBounds, rangeBounds } from "../../storage/range-bounds.js";
import type { TableOutline } from "../../storage/size-estimates.js";
import { spliceByCopy } from "../../storage/splice.js";
import { KEY_BYTES_MAX } from "../../storage/tables.js";
import type { HeldRead } from "./binding.js";
import { KeyGaps } from "./key-gaps.js";
import { LargeHeads } from "./large-heads.js";
import type { TreeState } from "./layout.js";
import { ReadCache } from "./read-cache.js";
import type { Reader } from "./reader.js";
import { TableRange } from "./table-range.js";

/** Entries that share a page, when they are small. */
const ENTRIES_A_PAGE = 24;
/** After a count another is expected for so long, and until the next checkpoint. */
const WATCHED_MS = 120_000;
/** So many keys are left for it to look up. */
const WATCHED_DOUBTS_MAX = 256;

export class LmdbTable {
  readonly #reader: Reader;
  readonly #parts: OverlayParts;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #tree: number;
  #treeCount: number;
  #active: Overlay;
  #frozen: Overlay | undefined;
  readonly #cache: ReadCache;
  readonly #heads = new LargeHeads();
  /** While the writer commits the frozen overlay: the tree as it was before. */
  #pinned: HeldRead | undefined;
  /**
   * The key asked for last below the active overlay, and what came out. Commands ask several times for the key
   * they are about to write; and the write needs to know whether it was there.
   */
  #probedKey: Key | undefined;
  #probedBelow: Below = BELOW_UNKNOWN;
  #probedValue: StoredValue | undefined;
  /** What lies below each overlay, as it asks for it. */
  readonly #belowActive = {
    has: (key: Key): boolean => {
      this.visits += 1;
      return this.#hasBelow(key);
    },
  };
  readonly #belowFrozen = { has: (key: Key): boolean => this.#hasInTree(key) };
  #writes = 0;
  /** Values asked of the tree, or of its cache, since the last `prefetch`. */
  #treeReads = 0;
  readonly #gaps = new KeyGaps();
  /** When it was counted last; undefined when that is long ago. */
  #countedMs: number | undefined;
  /** Its keys are at hand when they are written, and may no longer be when they are counted. */
  #isPreloaded = false;
  /** Keys looked at by ranges and counts so far: for tests, which prove that these read little. */
  visits = 0;

  constructor(reader: Reader, parts: OverlayParts, clock: Pick<Clock, "monotonicMs">, state: TreeState) {
    this.#clock = clock;
    this.#reader = reader;
    this.#parts = parts;
    this.#active = new Overlay(parts);
    this.#cache = new ReadCache(parts);
    this.#tree = state.tree;
    this.#treeCount = state.count;
  }

  get tree(): number {
    return this.#tree;
  }

  /** The tree and its count as the last checkpoint left them. */
  get treeState(): TreeState {
    return { tree: this.#tree, count: this.#treeCount };
  }

  /** Memory that the writes since the last checkpoint began take. */
  get activeBytes(): number {
    return this.#active.isEmpty ? 0 : this.#active.sizeBytes;
  }

  /** Changes with every write; ranges check it. */
  get writes(): number {
    return this.#writes;
  }

  get(key: Key): StoredValue | undefined {
    const written = this.#active.get(key);
    return written === undefined ? this.#getUnwritten(key) : valueOf(written);
  }

  peek(key: Key): StoredValue | undefined {
    const written = this.#active.peek(key);
    return written === undefined ? this.#peekUnwritten(key) : valueOf(written);
  }

  head(key: Key): StoredValue | undefined {
    const written = this.#active.peek(key);
    if (written !== undefined) return valueOf(written);
    const head = this.#heads.get(key);
    if (head === undefined) return this.#peekUnwritten(key);
    if (key !== this.#probedKey) this.#noteProbe(key, true);
    return head;
  }

  /** As `#getUnwritten`, without a copy of what the last checkpoint has saved. */
  #peekUnwritten(key: Key): StoredValue | undefined {
    const saved = this.#active.cleared || this.#frozen !== undefined ? undefined : this.#cache.peekSaved(key);
    if (saved === undefined) return this.#getUnwritten(key);
    this.#treeReads += 1;
    this.#noteProbe(key, saved !== TOMBSTONE);
    return valueOf(saved);
  }

  /** The key is not in the active overlay. */
  #getUnwritten(key: Key): StoredValue | undefined {
    if (this.#active.cleared) return undefined;
    if (key === this.#probedKey) {
      if (this.#probedBelow === BELOW_ABSENT) return undefined;
      if (this.#probedValue !== undefined) return this.#probedValue;
    }
    const found = this.#getBelow(key);
    this.#noteProbe(key, found !== undefined, found);
    return found;
  }

  has(key: Key): boolean {
    const written = this.#active.has(key);
    if (written !== undefined) return written;
    if (this.#active.cleared) return false;
    if (key === this.#probedKey) return this.#probedBelow === BELOW_PRESENT;
    const found = this.#heads.has(key) || this.#hasBelow(key);
    this.#noteProbe(key, found);
    return found;
  }

  /** For who preloads: whether a lookup of the key would search the tree. */
  needsTree({ table, key, isHeadEnough }: WantedKey): boolean {
    // Nobody counts pages.
    this.#isPreloaded = table !== "meta";
    if (isHeadEnough === true && this.#heads.has(key)) return false;
    if (this.#treeCount === 0 || this.#active.cleared || this.#frozen?.cleared === true) return false;
    return (this.#active.has(key) ?? this.#frozen?.has(key) ?? this.#cache.has(key)) === undefined;
  }

  prefetch(bytes: Bytes, spans: readonly number[], from: number, to: number): void {
    this.#active.prefetch(bytes, spans, from, to);
    // Keys that are only written are not looked for there.
    if (2 * this.#treeReads >= to - from) this.#cache.prefetch(bytes, spans, from, to);
    this.#treeReads = 0;
  }

  reserve(key: Key, sizeBytes: number): StoredValue {
    return this.#replace(key, sizeBytes) ?? this.#active.add(key, sizeBytes, this.#knownBelow(key));
  }

  reserveBrief(key: Key, sizeBytes: number): StoredValue {
    return this.#replace(key, sizeBytes) ?? this.#active.addBrief(key, sizeBytes);
  }

  /** A value that is changed where it lies is small, and has no head. */
  splice(key: Key, change: Splice): StoredValue {
    const spliced = this.#active.splice(key, change);
    if (spliced === undefined) return spliceByCopy(this, key, change);
    this.#writes += 1;
    this.#gaps.onWrite(change.newKey);
    return spliced;
  }

  /** Begins a write; undefined when the key has yet to be added to the active overlay. */
  #replace(key: Key, sizeBytes: number): StoredValue | undefined {
    assert(key.length > 0 && key.length <= KEY_BYTES_MAX, "a key has 1 to 1,536 bytes");
    this.#noteWrite(key, sizeBytes);
    this.#gaps.onWrite(key);
    return this.#active.replace(key, sizeBytes);
  }

  delete(key: Key): void {
    if (this.#bury(key)) return;
    const below = this.#knownBelow(key);
    if (below !== BELOW_ABSENT) this.#active.addTombstone(key, below);
  }

  deleteExisting(key: Key): void {
    if (!this.#bury(key)) this.#active.addTombstone(key, BELOW_PRESENT);
  }

  /** Begins a delete; false when the key is not in the active overlay. */
  #bury(key: Key): boolean {
    this.#noteWrite(key, 0);
    return this.#active.bury(key);
  }

  #noteWrite(key: Key, sizeBytes: number): void {
    this.#writes += 1;
    if (this.#heads.has(key)) this.#noteProbe(key, true);
    this.#heads.onWrite(key, sizeBytes);
  }

  clear(): void {
    this.#writes += 1;
    this.#heads.clear();
    this.#active.clear();
  }

  count(): number {
    this.#countedMs = this.#clock.monotonicMs();
    return this.#count();
  }

  #count(): number {
    if (this.#active.isEmpty && this.#frozen === undefined) return this.#treeCount;
    return this.#active.count(this.#countBelow(), this.#belowActive);
  }

  isEmpty(): boolean {
    return !this.#active.hasValues && this.#count() === 0;
  }

  /** Of the tree alone: to count the overlays, or to go through them, takes time. */
  outline(): TableOutline {
    const overlays = [this.#active, this.#frozen].filter((overlay) => overlay?.isEmpty === false);
    const isCleared = overlays.some((overlay) => overlay?.cleared === true);
    const openTree = (bounds: RangeBounds) => this.#reader.cursor(this.#tree, bounds);
    return {
      count: isCleared ? 0 : this.#treeCount,
      unsavedBytes: overlays.reduce((sum, overlay) => sum + (overlay?.sizeBytes ?? 0), 0),
      entries: () =>
        new TableRange(this, { overlays: [], openTree, gaps: new KeyGaps() }, rangeBounds(undefined)),
    };
  }

  range(options: RangeOptions | undefined): TableRange {
    const overlays: Overlay[] = [this.#active];
    if (!this.#active.cleared && this.#frozen !== undefined) overlays.push(this.#frozen);
    const showsTree = this.#treeCount > 0 && overlays.every((overlay) => !overlay.cleared);
    const openTree = showsTree
      ? (bounds: RangeBounds) => this.#reader.cursor(this.#tree, { ...bounds, keysOnly: options?.keysOnly })
      : undefined;
    return new TableRange(
      this,
      { overlays, openTree, gaps: this.#gaps },
      rangeBounds(options),
      options?.onDeleted,
    );
  }

  /** Sets the writes so far aside, to be saved. Returns about how many pages of the tree they change. */
  freeze(): number {
    assert(this.#frozen === undefined, "one checkpoint at a time");
    if (this.#clock.monotonicMs() - (this.#countedMs ?? 0) > WATCHED_MS) this.#countedMs = undefined;
    if (this.#active.isEmpty) return 0;
    const writes = this.#active.size;
    this.#heads.learnWritten(this.#active);
    this.#cache.dropSaved();
    this.#frozen = this.#active;
    this.#active = new Overlay(this.#parts);
    this.#forgetProbe();
    return 1 + Math.min(writes, Math.ceil((writes + this.#treeCount) / ENTRIES_A_PAGE));
  }

  /** The frozen overlay, or undefined. */
  get frozen(): Overlay | undefined {
    return this.#frozen;
  }

  /** Reads of the tree see `held`, so that a commit under way is not counted twice; undefined ends that. */
  pin(held: HeldRead | undefined): void {
    this.#pinned = held;
  }

  /** The frozen overlay, if any, is in the tree, which is now `state`. */
  settle(state: TreeState): void {
    if (this.#frozen !== undefined) this.#cache.onTreeChanged(this.#frozen);
    this.#gaps.onCheckpoint();
    this.#moveTo(state);
  }

  /** Everything is replaced by the content of another tree. */
  replaceContent(state: TreeState): void {
    this.#active.release();
    this.#active = new Overlay(this.#parts);
    this.#forgetProbe();
    this.#writes += 1;
    this.#gaps.clear();
    this.#heads.clear();
    this.#cache.onTreeChanged(undefined);
    this.#moveTo(state);
  }

  #moveTo({ tree, count }: TreeState): void {
    this.#frozen = undefined;
    this.#tree = tree;
    this.#treeCount = count;
  }

  #noteProbe(key: Key, isPresent: boolean, value?: StoredValue): void {
    this.#probedKey = key;
    this.#probedBelow = isPresent ? BELOW_PRESENT : BELOW_ABSENT;
    this.#probedValue = value;
  }

  #forgetProbe(): void {
    this.#probedKey = undefined;
    this.#probedValue = undefined;
  }

  #getBelow(key: Key): StoredValue | undefined {
    const frozen = this.#frozen;
    if (frozen !== undefined) {
      const written = frozen.get(key);
      if (written !== undefined) return valueOf(written);
      if (frozen.cleared) return undefined;
    }
    return this.#treeCount === 0 ? undefined : this.#getInTree(key);
  }

  #getInTree(key: Key): StoredValue | undefined {
    this.#treeReads += 1;
    const known = this.#cache.get(key);
    if (known !== undefined) return valueOf(known);
    const found = this.#reader.get(this.#tree, key, this.#pinned);
    if (found === undefined) this.#cache.addAbsent(key);
    else {
      this.#cache.add(key, found);
      this.#heads.learn(key, found);
    }
    return found;
  }

  #hasBelow(key: Key): boolean {
    const frozen = this.#frozen;
    if (frozen !== undefined) {
      const written = frozen.has(key);
      if (written !== undefined) return written;
      if (frozen.cleared) return false;
    }
    return this.#hasInTree(key);
  }

  #hasInTree(key: Key): boolean {
    if (this.#treeCount === 0) return false;
    return this.#cache.has(key) ?? this.#reader.has(this.#tree, key, this.#pinned);
  }

  #countBelow(): number {
    if (this.#active.cleared) return 0;
    if (this.#frozen === undefined) return this.#treeCount;
    return this.#frozen.count(this.#treeCount, this.#belowFrozen);
  }

  /** Of a key that is not in the active overlay. The tree is searched only when a count would do so anyway. */
  #knownBelow(key: Key): Below {
    if (this.#active.cleared) return BELOW_ABSENT;
    const frozen = this.#frozen;
    if (frozen !== undefined) {
      const written = frozen.has(key);
      if (written !== undefined) return written ? BELOW_PRESENT : BELOW_ABSENT;
      if (frozen.cleared) return BELOW_ABSENT;
    }
    if (this.#treeCount === 0) return BELOW_ABSENT;
    if (key === this.#probedKey) return this.#probedBelow;
    const isWatched = this.#countedMs !== undefined && this.#active.doubts >= WATCHED_DOUBTS_MAX;
    if (!isWatched && !(this.#isPreloaded && this.#reader.watch.isCold)) return BELOW_UNKNOWN;
    return this.#hasInTree(key) ? BELOW_PRESENT : BELOW_ABSENT;
  }
}

/** What an overlay or the cache says: a value, or that there is none. */
const valueOf = (said: StoredValue): StoredValue | undefined => (said === TOMBSTONE ? undefined : said);
