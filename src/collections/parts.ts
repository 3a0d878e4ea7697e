/**
 * Collections as they leave the database: in parts that are read one after the other, each a leaf.
 *
 * Of the same items the parts are the same, however these have come about: a leaf of a hash or a set has its items in the
 * order in which they came, so those of a large one are put in order first. A small one, which is a leaf, keeps its order.
 */
import { EMPTY_BYTES } from "../core/bytes.js";
import type { CollectionType } from "../core/value-types.js";
import { EditNode } from "./edit-node.js";
import { sortedItems } from "./hashed-keys.js";
import { Cursor, isLeaf, LEVEL_BYTES, type NodeBytes, type Shape, type Span } from "./node.js";
import { itemTree, rootsOf, SHAPES } from "./record.js";
import type { PageReader } from "./tree.js";

export interface Part {
  readonly leaf: NodeBytes;
  /** How many items come before the next part; 0 when this is the last. */
  readonly next: number;
}

/** The items from position `after` on, about `sizeBytes` of them or one. */
export function partAt(
  type: CollectionType,
  record: NodeBytes,
  pages: PageReader,
  after: number,
  sizeBytes: number,
): Part {
  const [root] = rootsOf(record);
  if (isLeaf(root) && after === 0) return { leaf: root, next: 0 };
  const shape = SHAPES[type];
  const tree = itemTree(type, record, pages);
  const { size } = tree;
  const part = new EditNode(0, EMPTY_BYTES, 0, 0);
  for (let position = after; position < size; ) {
    const { leaf, before } = tree.leafAt(position);
    const items = { bytes: leaf.bytes, start: leaf.start + LEVEL_BYTES, end: leaf.end };
    const inOrder = shape.isHashed ? [...sortedItems(items, shape)] : itemsIn(items, shape);
    for (const { bytes, start, end } of inOrder.slice(position - before)) {
      const at = part.end;
      if (at > LEVEL_BYTES && at + end - start > sizeBytes) return { leaf: part, next: position };
      part.splice(at, at, end - start);
      bytes.copy(part.bytes, at, start, end);
      position += 1;
    }
  }
  return { leaf: part, next: 0 };
}

/** Where the items lie that are in a row. */
export function itemsIn({ bytes, start, end }: Span, shape: Shape): readonly Span[] {
  const items: Span[] = [];
  const cursor = new Cursor();
  for (let at = start; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, shape);
    items.push({ bytes, start: at, end: cursor.next });
  }
  return items;
}
