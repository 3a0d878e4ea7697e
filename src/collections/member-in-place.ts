/** One member of a sorted set, changed as in-place.ts does: in both trees, in the order that `EditableSortedSet` has. */
import { EMPTY_BYTES } from "../core/bytes.js";
import { canPut, canRemove, InPlaceEdit, type OpenCollection } from "./in-place.js";
import { hasItem, type ItemPath, pathToKey, valueAt } from "./item-path.js";
import { isLeaf, type NodeBytes, type Span, spanOf } from "./node.js";
import { rootsOf } from "./record.js";
import { MEMBERS_SHAPE, ORDER_SHAPE, orderKey, readScore, SCORE_BYTES, scoreInLeaf } from "./sorted-set.js";

const NO_VALUE = spanOf(EMPTY_BYTES);

export class MemberInPlace {
  /** Undefined when the set does not have it. */
  readonly score: number | undefined;
  readonly #collection: OpenCollection;
  readonly #member: Span;
  readonly #order: NodeBytes;
  /** In the second tree; undefined in a small set. */
  readonly #indexed: ItemPath | undefined;

  private constructor(collection: OpenCollection, member: Span, order: NodeBytes, index?: NodeBytes) {
    this.#collection = collection;
    this.#member = member;
    this.#order = order;
    this.#indexed = index && pathToKey(index, MEMBERS_SHAPE, member, collection);
    this.score = this.#indexed === undefined ? scoreInLeaf(order, member) : scoreAt(this.#indexed);
  }

  /** Undefined for a set between small and large, which may gain or lose its second tree. */
  static find(collection: OpenCollection, member: Span): MemberInPlace | undefined {
    const roots = rootsOf(collection.record);
    const order = roots[0];
    if (roots.length === 1) return isLeaf(order) ? new MemberInPlace(collection, member, order) : undefined;
    const index = roots[1];
    return isLeaf(order) || isLeaf(index) ? undefined : new MemberInPlace(collection, member, order, index);
  }

  /** Gives it another score than it has. False when nothing is done. */
  tryPut(score: number): boolean {
    const collection = this.#collection;
    const indexed = this.#indexed;
    const key = orderKey(score, this.#member);
    const scoreBytes = { bytes: key.bytes, start: key.start, end: key.start + SCORE_BYTES };
    if (indexed !== undefined && !canPut(indexed, this.#member, scoreBytes)) return false;
    const place = pathToKey(this.#order, ORDER_SHAPE, key, collection);
    if (!canPut(place, key, NO_VALUE)) return false;
    const old = this.#pathInOrder();
    if (old !== undefined && !canRemove(collection, old)) return false;
    const edit = new InPlaceEdit(collection);
    if (old !== undefined) edit.remove(old);
    edit.put(old === undefined ? place : afterRemoval(place, old), key, NO_VALUE);
    if (indexed !== undefined) edit.put(indexed, this.#member, scoreBytes);
    edit.finish();
    return true;
  }

  /** False when nothing is done. */
  tryRemove(): boolean {
    const collection = this.#collection;
    const indexed = this.#indexed;
    const old = this.#pathInOrder();
    if (old === undefined || !canRemove(collection, old)) return false;
    if (indexed !== undefined && !canRemove(collection, indexed)) return false;
    const edit = new InPlaceEdit(collection);
    edit.remove(old);
    if (indexed !== undefined) edit.remove(indexed);
    edit.finish();
    return true;
  }

  #pathInOrder(): ItemPath | undefined {
    if (this.score === undefined) return undefined;
    return pathToKey(this.#order, ORDER_SHAPE, orderKey(this.score, this.#member), this.#collection);
  }
}

function scoreAt(indexed: ItemPath): number | undefined {
  if (!hasItem(indexed)) return undefined;
  const { bytes, start } = valueAt(indexed);
  return readScore(bytes, start);
}

/** A place behind the removed item, in the same leaf, has moved up. */
function afterRemoval(place: ItemPath, removed: ItemPath): ItemPath {
  const { shape, steps, leaf } = place;
  const isBehind = place.from > removed.from && steps.at(-1)?.page === removed.steps.at(-1)?.page;
  if (!isBehind) return place;
  const from = place.from - (removed.to - removed.from);
  return { shape, steps, leaf, from, to: from };
}
