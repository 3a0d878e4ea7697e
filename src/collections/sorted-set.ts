/**
 * Members with scores, in the order of these, and of the members where they are the same.
 *
 * A tree has the members in order: its keys are a score, so written that it sorts as bytes, and a member. In a small set,
 * which is a leaf, a member is looked for from the start. A larger one has a second tree, from members to scores.
 */
import { allocUnsafeBytes, type Bytes, copyInto, EMPTY_BYTES, readU32BE, writeU32BE } from "../core/bytes.js";
import { atOnce, repeat, TREE_ITEMS_A_STEP, type Work } from "../core/work.js";
import { EditNode } from "./edit-node.js";
import { EditableTree, EMPTY_ROOT, PAGE_BYTES_MAX, type Pages } from "./editable-tree.js";
import {
  behindSize,
  behindSpan,
  isLeaf,
  isSameSpan,
  itemBytes,
  LEVEL_BYTES,
  type NodeBytes,
  nextAfter,
  type Shape,
  type Span,
  spanOf,
  writeItem,
} from "./node.js";
import { type PageReader, Tree, type Walk } from "./tree.js";

export const ORDER_SHAPE: Shape = { hasKeys: true, hasValues: false, isHashed: false };
export const MEMBERS_SHAPE: Shape = { hasKeys: true, hasValues: true, isHashed: true };

export const SCORE_BYTES = 8;
/** A set that has become smaller needs no second tree; it is given up late, as the next member may ask for it again. */
const SMALL_BYTES = PAGE_BYTES_MAX / 2;

// These four decide the numbers of pages, and so are a part of the log's format.
/** From so many members on, the second tree is made in one go: a member then costs a fraction of what one does by itself. */
const MANY_MEMBERS = 1_024;
/** It is made anew when no more stay for each that goes: so many members, and so many bytes. */
const STAYING_MAX = 6;
const STAYING_BYTES_MAX = 256;
/** Of all that is put in at one go: it lies in one piece of memory. */
const INDEX_BYTES_MAX = 256 * 1024 * 1024;

/** A score as its two halves. */
const scratch = new DataView(new ArrayBuffer(SCORE_BYTES));
const SIGN = 1 << 31;

/** Writes a score that sorts as its bytes do: big-endian, with the sign inverted, or all bits of a negative one. −0 is 0. */
function writeScore(bytes: Bytes, at: number, score: number): void {
  scratch.setFloat64(0, score === 0 ? 0 : score);
  const flips = score < 0 ? -1 : 0;
  writeU32BE(bytes, at, scratch.getInt32(0) ^ (flips | SIGN));
  writeU32BE(bytes, at + 4, scratch.getInt32(4) ^ flips);
}

export function readScore(bytes: Bytes, at: number): number {
  const flips = bytes[at] >= 0x80 ? 0 : -1;
  scratch.setInt32(0, readU32BE(bytes, at) ^ (flips | SIGN));
  scratch.setInt32(4, readU32BE(bytes, at + 4) ^ flips);
  return scratch.getFloat64(0);
}

const NO_MEMBER = spanOf(EMPTY_BYTES);

/** The key of a member in the tree that is in order. Without one: what comes before all members with that score. */
export function orderKey(score: number, member: Span = NO_MEMBER): Span {
  const key = allocUnsafeBytes(SCORE_BYTES + member.end - member.start);
  writeScore(key, 0, score);
  copyInto(key, SCORE_BYTES, member.bytes, member.start, member.end);
  return spanOf(key);
}

/** Of a member of a small set. */
export function scoreInLeaf({ bytes, start, end }: NodeBytes, member: Span): number | undefined {
  for (let at = start + LEVEL_BYTES; at < end; ) {
    const keyStart = behindSize(bytes, at);
    at = behindSpan(bytes, at);
    if (isSameSpan(bytes, keyStart + SCORE_BYTES, at, member)) return readScore(bytes, keyStart);
  }
  return undefined;
}

export class SortedSet<T extends Tree = Tree> {
  /** Walks over it find a score at `keyStart`, and a member from `keyStart + SCORE_BYTES` to `keyEnd`. */
  readonly order: T;
  protected members: T | undefined;

  constructor(order: T, members: T | undefined) {
    this.order = order;
    this.members = members;
  }

  static read([order, members]: readonly NodeBytes[], pages: PageReader): SortedSet {
    const index = members === undefined ? undefined : new Tree(MEMBERS_SHAPE, members, pages);
    return new SortedSet(new Tree(ORDER_SHAPE, order, pages), index);
  }

  get size(): number {
    return this.order.size;
  }

  /** From members to scores, which are its values; undefined in a small set. */
  get index(): Tree | undefined {
    return this.members;
  }

  scoreOf(member: Span): number | undefined {
    if (this.members === undefined) return scoreInLeaf(this.order.root, member);
    const { isFound, value } = this.members.seek(member);
    return isFound ? readScore(value.bytes, value.start) : undefined;
  }

  /** How many come before a member that is there with that score. */
  rankOf(member: Span, score: number): number {
    return this.order.seek(orderKey(score, member)).position;
  }

  /** How many have a lower score, or, with `isAbove`, one that is not higher. */
  countBelow(score: number, isAbove: boolean): number {
    const { position } = this.order.seek(orderKey(score));
    if (!isAbove) return position;
    return this.order.seek(spanOf(nextAfter(orderKey(score).bytes))).position;
  }
}

export class EditableSortedSet extends SortedSet<EditableTree> {
  readonly #pages: Pages;
  /** An index that is not needed any more. */
  #unused: EditableTree | undefined;

  constructor([order, members]: readonly NodeBytes[], pages: Pages) {
    const index = members === undefined ? undefined : new EditableTree(MEMBERS_SHAPE, members, pages);
    super(new EditableTree(ORDER_SHAPE, order, pages), index);
    this.#pages = pages;
    this.#fitIndex();
  }

  /** `old`: the member's score, as `scoreOf` gave it. */
  put(member: Span, score: number, old: number | undefined): void {
    if (old !== undefined) this.order.remove(orderKey(old, member));
    const key = orderKey(score, member);
    this.order.put(key, NO_MEMBER);
    this.members?.put(member, { bytes: key.bytes, start: 0, end: SCORE_BYTES });
    this.#fitIndex();
  }

  remove(member: Span, score: number): void {
    this.order.remove(orderKey(score, member));
    this.members?.remove(member);
    this.#fitIndex();
  }

  /** Removes the members from position `from` to before `to`. */
  *removingRange(from: number, to: number): Work {
    if (this.members !== undefined) yield* this.#removingFromIndex(this.members, from, to);
    this.order.removeRange(from, to);
    this.#fitIndex();
  }

  *#removingFromIndex(members: EditableTree, from: number, to: number): Work {
    const count = to - from;
    const areMany = count >= MANY_MEMBERS && this.size - count <= STAYING_MAX * count;
    const staying = areMany
      ? yield* indexItems(this.order, { from, to }, STAYING_BYTES_MAX * count)
      : undefined;
    if (staying !== undefined) {
      members.removeRange(0, members.size);
      yield* members.appending(staying);
      return;
    }
    const walk = this.order.walk(from);
    yield* repeat(() => {
      if (walk.position + 1 >= to || !walk.advance()) return false;
      members.remove(memberAt(walk));
      return walk.keyEnd - walk.keyStart;
    }, TREE_ITEMS_A_STEP);
  }

  /** Adds members as they lie in the leaves of the tree in order; behind all others. */
  *appending(items: Span): Work {
    const { size, members } = this;
    yield* this.order.appending(items);
    if (members !== undefined) yield* this.#indexing(members, size);
    else if (!isLeaf(this.order.root)) yield* this.#makingIndex();
    this.#fitIndex();
  }

  /** As of `EditableTree`. */
  *writingPages(): Work {
    yield* this.order.writingPages();
    if (this.members !== undefined) yield* this.members.writingPages();
  }

  finish(): readonly NodeBytes[] {
    const order = this.order.finish();
    this.#unused?.finish();
    return this.members === undefined ? [order] : [order, this.members.finish()];
  }

  #fitIndex(): void {
    const { root } = this.order;
    if (this.members === undefined && !isLeaf(root)) atOnce(this.#makingIndex());
    else if (this.members !== undefined && isLeaf(root) && root.end - root.start < SMALL_BYTES) {
      this.members.removeRange(0, this.members.size);
      // It may have pages to let go of. A newer one, made and given up since, has none.
      this.#unused ??= this.members;
      this.members = undefined;
    }
  }

  #makingIndex(): Work {
    this.members = new EditableTree(MEMBERS_SHAPE, EMPTY_ROOT, this.#pages);
    return this.#indexing(this.members, 0);
  }

  /** Adds the members from that position on. */
  *#indexing(members: EditableTree, from: number): Work {
    const all = from === 0 && this.size >= MANY_MEMBERS ? yield* indexItems(this.order) : undefined;
    if (all !== undefined) {
      yield* members.appending(all);
      return;
    }
    const walk = this.order.walk(from);
    yield* repeat(() => {
      if (!walk.advance()) return false;
      members.put(memberAt(walk), scoreAt(walk));
      return walk.keyEnd - walk.keyStart;
    }, TREE_ITEMS_A_STEP);
  }
}

/** Of a walk over the tree in order. */
const scoreAt = ({ bytes, keyStart }: Walk): Span => ({
  bytes,
  start: keyStart,
  end: keyStart + SCORE_BYTES,
});
const memberAt = ({ bytes, keyStart, keyEnd }: Walk): Span => ({
  bytes,
  start: keyStart + SCORE_BYTES,
  end: keyEnd,
});

/** The items of the second tree, but for the members at some positions. Undefined when they take more than `bytesMax`. */
function* indexItems(
  order: Tree,
  { from, to } = { from: 0, to: 0 },
  bytesMax = INDEX_BYTES_MAX,
): Work<Span | undefined> {
  const leaf = EditNode.copyOf(EMPTY_ROOT);
  let isTooLarge = false;
  for (const [start, end] of [
    [0, from],
    [to, order.size],
  ]) {
    const walk = order.walk(start);
    yield* repeat(() => {
      if (walk.position + 1 >= end || !walk.advance()) return false;
      const [member, score] = [memberAt(walk), scoreAt(walk)];
      const at = leaf.end;
      isTooLarge = at > Math.min(bytesMax, INDEX_BYTES_MAX);
      if (isTooLarge) return false;
      leaf.splice(at, at, itemBytes(MEMBERS_SHAPE, member, score));
      writeItem(leaf.bytes, at, MEMBERS_SHAPE, member, score);
      return leaf.end - at;
    });
    if (isTooLarge) return undefined;
  }
  return { bytes: leaf.bytes, start: LEVEL_BYTES, end: leaf.end };
}
