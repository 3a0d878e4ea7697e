/**
 * What makes one version of a collection into another: found from the two trees, and carried out on a copy of the first.
 *
 * A page never changes, so what lies below a page that both versions lead to is passed over unread: the work grows with the
 * changes, not with the collection. The copy has pages of its own, and its hashed leaves another order. So edits name items
 * by their keys, and those of a list by their positions.
 */
import { EMPTY_BYTES } from "../core/bytes.js";
import type { CollectionType } from "../core/value-types.js";
import { EditableTree, type Pages } from "./editable-tree.js";
import { hashOf } from "./hashed-keys.js";
import {
  behindChild,
  Cursor,
  compareSpans,
  copyOfSpan,
  countAt,
  isLeaf,
  isSameSpan,
  LEVEL_BYTES,
  levelOf,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
  spanOf,
} from "./node.js";
import { recordOf, rootsOf, SHAPES } from "./record.js";
import { EditableSortedSet, readScore, SCORE_BYTES } from "./sorted-set.js";
import type { PageReader } from "./tree.js";

/** Positions count in the list as the edits before have left it. */
export type Edit =
  | { readonly kind: "put"; readonly key: Span; readonly value: Span }
  | { readonly kind: "remove"; readonly key: Span }
  | { readonly kind: "insert"; readonly position: number; readonly value: Span }
  | { readonly kind: "cut"; readonly position: number; readonly count: number };

/** Edits in order, and `undefined` for each page that is read: a long search may be paused without having found any. */
export type EditSearch = Generator<Edit | undefined, void>;

/** A collection as it was. */
export interface EarlierVersion {
  readonly record: NodeBytes;
  /** How many pages its partition had made by then. */
  readonly pagesMade: number;
}

const NO_SPAN = spanOf(EMPTY_BYTES);

/** `pages` has those of both. The records must stay as they are; no page's memory is held over a `yield`. */
export function findEdits(
  type: CollectionType,
  earlier: EarlierVersion,
  record: NodeBytes,
  pages: PageReader,
): EditSearch {
  const [was, is] = [earlier.record, record].map((one) => new Rest(SHAPES[type], rootsOf(one)[0], pages));
  return type === "list" ? editsByPosition(was, is, earlier.pagesMade) : editsByKey(was, is);
}

/** Returns the new record. */
export function applyEdits(
  type: CollectionType,
  record: NodeBytes,
  edits: Iterable<Edit>,
  pages: Pages,
): NodeBytes {
  if (type === "zset") {
    const set = new EditableSortedSet(rootsOf(record), pages);
    for (const edit of edits) if ("key" in edit) editMember(set, edit.key, edit.kind === "put");
    return recordOf(set.finish());
  }
  const tree = new EditableTree(SHAPES[type], record, pages);
  for (const edit of edits) {
    if (edit.kind === "put") tree.put(edit.key, edit.value);
    else if (edit.kind === "remove") tree.remove(edit.key);
    else if (edit.kind === "insert") tree.insertAt(edit.position, { value: edit.value });
    else tree.removeRange(edit.position, edit.position + edit.count);
  }
  return tree.finish();
}

function editMember(set: EditableSortedSet, key: Span, isPut: boolean): void {
  const member = { bytes: key.bytes, start: key.start + SCORE_BYTES, end: key.end };
  const score = readScore(key.bytes, key.start);
  const known = set.scoreOf(member);
  if (isPut) set.put(member, score, known);
  // A member whose score has fallen was put with the new one already.
  else if (known === score) set.remove(member, score);
}

/** Merges the two in the order of their keys. */
function* editsByKey(was: Rest, is: Rest): EditSearch {
  while (was.next !== undefined || is.next !== undefined) {
    const [old, now] = [was.next, is.next];
    if (old?.kind === "page" && now?.kind === "page" && old.page === now.page) {
      was.pass();
      is.pass();
    } else if (old?.kind === "page" && (now?.kind !== "page" || old.level >= now.level)) yield was.open(old);
    else if (now?.kind === "page") yield is.open(now);
    else if (old?.kind !== "page") {
      const order = old === undefined ? 1 : now === undefined ? -1 : compareItems(old, now);
      if (order <= 0) was.pass();
      if (order >= 0) is.pass();
      if (old !== undefined && order < 0) yield { kind: "remove", key: old.key };
      else if (now !== undefined && (order > 0 || !hasValue(old, now.value))) {
        yield { kind: "put", key: now.key, value: now.value };
      }
    }
  }
}

const hasValue = (item: Item | undefined, { bytes, start, end }: Span): boolean =>
  item !== undefined && isSameSpan(bytes, start, end, item.value);

/** The items of new leaves are inserted, and what lay between the pages that both have is cut out. */
function* editsByPosition(was: Rest, is: Rest, pagesMade: number): EditSearch {
  let position = 0;
  for (let now = is.next; now !== undefined; now = is.next) {
    if (now.kind === "item") {
      is.pass();
      yield { kind: "insert", position, value: now.value };
      position += 1;
    } else if (now.page <= pagesMade && (yield* cuttingUpTo(was, now, position))) {
      is.pass();
      position += now.count;
    } else yield is.open(now);
  }
  yield* cuttingUpTo(was, undefined, position);
}

/** Passes that page, or all that is left. False when it was not met, as that of another list which was renamed. */
function* cuttingUpTo(
  was: Rest,
  shared: Subtree | undefined,
  position: number,
): Generator<Edit | undefined, boolean> {
  let count = 0;
  let isMet = false;
  for (let old = was.next; old !== undefined && !isMet; old = was.next) {
    if (old.kind === "page" && shared !== undefined && old.level > shared.level) yield was.open(old);
    else {
      was.pass();
      isMet = old.kind === "page" && old.page === shared?.page;
      if (!isMet) count += old.kind === "page" ? old.count : 1;
    }
  }
  if (count > 0) yield { kind: "cut", position, count };
  return isMet;
}

interface Item {
  readonly kind: "item";
  /** 0 where the tree is not hashed. */
  readonly hash: number;
  readonly key: Span;
  readonly value: Span;
}

interface Subtree {
  readonly kind: "page";
  readonly page: number;
  readonly level: number;
  /** Of the items below it. */
  readonly count: number;
}

const compareItems = ({ hash, key }: Item, other: Item): number =>
  hash - other.hash ||
  compareSpans(key.bytes, key.start, key.end, other.key.bytes, other.key.start, other.key.end);

/** What is left of a tree that is gone through in order: items, and pages that have not been opened. */
class Rest {
  readonly #shape: Shape;
  readonly #pages: PageReader;
  /** The next one last. */
  readonly #stack: (Item | Subtree)[] = [];

  constructor(shape: Shape, root: NodeBytes, pages: PageReader) {
    this.#shape = shape;
    this.#pages = pages;
    this.#push(root);
  }

  get next(): Item | Subtree | undefined {
    return this.#stack.at(-1);
  }

  pass(): void {
    this.#stack.pop();
  }

  /** What the next one holds takes its place. */
  open(next: Subtree): undefined {
    this.pass();
    this.#push(this.#pages.read(next.page));
  }

  #push(node: NodeBytes): void {
    const inOrder = isLeaf(node) ? itemsOf(copyOfSpan(node), this.#shape) : subtreesOf(node);
    this.#stack.push(...inOrder.toReversed());
  }
}

function itemsOf({ bytes, start, end }: NodeBytes, shape: Shape): Item[] {
  const items: Item[] = [];
  const cursor = new Cursor();
  for (let at = start + LEVEL_BYTES; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, shape);
    items.push({
      kind: "item",
      hash: shape.isHashed ? hashOf(bytes, cursor.keyStart, cursor.keyEnd) : 0,
      key: { bytes, start: cursor.keyStart, end: cursor.keyEnd },
      value: shape.hasValues ? { bytes, start: cursor.valueStart, end: cursor.valueEnd } : NO_SPAN,
    });
  }
  return shape.isHashed ? items.sort(compareItems) : items;
}

function subtreesOf(node: NodeBytes): Subtree[] {
  const { bytes, start, end } = node;
  const level = levelOf(node) - 1;
  const subtrees: Subtree[] = [];
  for (let at = start + LEVEL_BYTES; at < end; at = behindChild(bytes, at)) {
    subtrees.push({ kind: "page", page: pageAt(bytes, at), level, count: countAt(bytes, at) });
  }
  return subtrees;
}
