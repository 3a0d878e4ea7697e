/** The way from a root down to one item, as offsets: they hold for the nodes wherever these lie. */
import { childBefore, childFor } from "./children.js";
import { EditNode } from "./edit-node.js";
import { briefHashedKey } from "./hashed-keys.js";
import {
  behindItem,
  behindSize,
  behindSpan,
  isLeaf,
  LEVEL_BYTES,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
} from "./node.js";
import { type PageReader, seekInLeaf } from "./tree.js";

/** An inner node, and where in it the child begins that leads on. */
export interface Step {
  readonly node: NodeBytes;
  readonly offset: number;
  /** The child's. */
  readonly page: number;
}

export interface ItemPath {
  readonly shape: Shape;
  /** From the root down; none when that is the leaf. */
  readonly steps: readonly Step[];
  readonly leaf: NodeBytes;
  /** The item is `[from, to)` of the leaf. Where there is none these are the same: the place for a new one. */
  readonly from: number;
  readonly to: number;
}

export type Side = "first" | "last";

export const hasItem = ({ from, to }: ItemPath): boolean => from < to;

/** To the item with that key, or to where it belongs. */
export function pathToKey(root: NodeBytes, shape: Shape, key: Span, pages: PageReader): ItemPath {
  const steps: Step[] = [];
  const order = shape.isHashed && !isLeaf(root) ? briefHashedKey(key) : key;
  let node = root;
  while (!isLeaf(node)) {
    const { at } = childFor(node, order);
    const page = pageAt(node.bytes, at);
    steps.push({ node, offset: at - node.start, page });
    node = pages.read(page);
  }
  const { isFound, at } = seekInLeaf(node, shape, key);
  const end = isFound ? behindItem(node.bytes, at, shape) : at;
  return { shape, steps, leaf: node, from: at - node.start, to: end - node.start };
}

const lastChildOf = (node: NodeBytes, shape: Shape): number =>
  node instanceof EditNode ? node.lastChild(shape) : childBefore(node, shape, node.end);

/** To the place before all items, or behind them. */
export function pathToEnd(root: NodeBytes, shape: Shape, side: Side, pages: PageReader): ItemPath {
  const steps: Step[] = [];
  let node = root;
  while (!isLeaf(node)) {
    const at = side === "first" ? node.start + LEVEL_BYTES : lastChildOf(node, shape);
    const page = pageAt(node.bytes, at);
    steps.push({ node, offset: at - node.start, page });
    node = pages.read(page);
  }
  const offset = side === "first" ? LEVEL_BYTES : node.end - node.start;
  return { shape, steps, leaf: node, from: offset, to: offset };
}

/** From the place at an end of a tree with items to the item there. */
export function outermostItem({ shape, steps, leaf, from }: ItemPath): ItemPath {
  const { bytes, start } = leaf;
  let at = start + LEVEL_BYTES;
  let next = behindItem(bytes, at, shape);
  for (; next < start + from; next = behindItem(bytes, at, shape)) at = next;
  return { shape, steps, leaf, from: at - start, to: next - start };
}

/** The key of the item that the path leads to, in a tree with keys. */
export function keyAt({ leaf: { bytes, start }, from }: ItemPath): Span {
  return { bytes, start: behindSize(bytes, start + from), end: behindSpan(bytes, start + from) };
}

/** Its value, in a tree with values. */
export function valueAt({ shape, leaf: { bytes, start }, from, to }: ItemPath): Span {
  const at = shape.hasKeys ? behindSpan(bytes, start + from) : start + from;
  return { bytes, start: behindSize(bytes, at), end: start + to };
}
