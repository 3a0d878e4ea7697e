/**
 * Pages of LMDB's data format 2, on 64 bits, little-endian (mdb.c: `MDB_page`, `MDB_node`). For any other bytes the functions
 * here return nonsense, and never throw.
 *
 *     page  0            18      20          24                      node  0        4       6          8
 *           +--------+ … +-------+-----------+-------------------+         +--------+-------+----------+-----+-------+
 *           | number |   | flags | 2 × nodes | u16 for each node:|         | value  | flags | key size | key | value |
 *           | u64    |   | u16   | u16       | its offset − 24   |         | size   | u16   | u16      |     |       |
 *           +--------+ … +-------+-----------+-------------------+         +--------+-------+----------+-----+-------+
 *
 * In a branch, the first six bytes of a node are the page of its child, and the first node has no key. In place of a large value
 * stands the first of its overflow pages, which follow each other.
 */
import type { Bytes, Key } from "../../../core/bytes.js";

export const BRANCH = 1;
export const LEAF = 2;
const PAGE_HEAD_BYTES = 24;
const NODE_HEAD_BYTES = 8;
const HAS_OVERFLOW = 1;
const OVERFLOW_LINK_BYTES = 24;

/** So many pages from one on. */
export interface Extent {
  readonly first: number;
  readonly count: number;
}

const u16 = (page: Bytes, at: number): number => page[at] | (page[at + 1] << 8);
const u32 = (page: Bytes, at: number): number => u16(page, at) + u16(page, at + 2) * 2 ** 16;
const u48 = (page: Bytes, at: number): number => u32(page, at) + u16(page, at + 4) * 2 ** 32;

export const isPage = (page: Bytes, number: number, kind: typeof BRANCH | typeof LEAF): boolean =>
  u48(page, 0) === number && (page[18] & kind) !== 0;

export const nodeCount = (page: Bytes): number => u16(page, 20) >>> 1;

const nodeAt = (page: Bytes, i: number): number => PAGE_HEAD_BYTES + u16(page, PAGE_HEAD_BYTES + 2 * i);

export const childAt = (branch: Bytes, i: number): number => u48(branch, nodeAt(branch, i));

export function keyAt(page: Bytes, i: number): Key {
  const node = nodeAt(page, i);
  const end = node + NODE_HEAD_BYTES + u16(page, node + 6);
  return end > page.length ? "" : page.latin1Slice(node + NODE_HEAD_BYTES, end);
}

/** Undefined for a value that lies in the leaf. */
export function overflowAt(leaf: Bytes, i: number): Extent | undefined {
  const node = nodeAt(leaf, i);
  if ((leaf[node + 4] & HAS_OVERFLOW) === 0) return undefined;
  const first = u48(leaf, node + NODE_HEAD_BYTES + u16(leaf, node + 6));
  return { first, count: Math.ceil((PAGE_HEAD_BYTES + u32(leaf, node)) / leaf.length) };
}

/** About what node `i` takes of its leaf. */
export function nodeBytesAt(leaf: Bytes, i: number): number {
  const node = nodeAt(leaf, i);
  const valueBytes = (leaf[node + 4] & HAS_OVERFLOW) === 0 ? u32(leaf, node) : OVERFLOW_LINK_BYTES;
  return NODE_HEAD_BYTES + u16(leaf, node + 6) + valueBytes;
}

/** Of all nodes, which fill a page from its end. The u16 at 22 is the offset of the lowest. */
export const nodesBytes = (page: Bytes): number => page.length - PAGE_HEAD_BYTES - u16(page, 22);

/** The last node whose key is not beyond `key`; else the first. */
export function search(page: Bytes, key: Key): number {
  let low = 0;
  for (let high = nodeCount(page) - 1; low < high; ) {
    const middle = (low + high + 1) >>> 1;
    if (isBeyond(page, nodeAt(page, middle), key)) high = middle - 1;
    else low = middle;
  }
  return low;
}

function isBeyond(page: Bytes, node: number, key: Key): boolean {
  const keyBytes = u16(page, node + 6);
  for (let i = 0; i < keyBytes && i < key.length; i += 1) {
    const difference = page[node + NODE_HEAD_BYTES + i] - key.charCodeAt(i);
    if (difference !== 0) return difference > 0;
  }
  return keyBytes > key.length;
}
