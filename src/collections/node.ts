/**
 * One node of a collection's tree (tree.ts), as bytes.
 *
 * ```
 *  leaf   ┌───┬──────┬──────┬ …     item   ┌──────────┬─────┬────────────┬───────┐
 *         │ 0 │ item │ item │              │ key size │ key │ value size │ value │
 *         └───┴──────┴──────┴ …            └──────────┴─────┴────────────┴───────┘
 *  inner  ┌───────┬───────┬───────┬ …      child  ┌──────────┬───────────┬────────────────┬───────────┐
 *         │ level │ child │ child │               │ page u48 │ items u32 │ separator size │ separator │
 *         └───────┴───────┴───────┴ …             └──────────┴───────────┴────────────────┴───────────┘
 * ```
 * Sizes are varints (LEB128). A list's items have no keys and a set's no values: what an item has is its tree's `Shape`.
 * The separator of a child is at most its first key, and greater than the last key before it (or what a hashed key is
 * ordered by); that of the first child is never looked at, and lists have none.
 */
import { type Bytes, copyInto, pooledCopy, readU48, writeU48 } from "../core/bytes.js";

/** What the items of a tree are made of. */
export interface Shape {
  readonly hasKeys: boolean;
  readonly hasValues: boolean;
  /** They are in the order of hashed-keys.ts, not in that of their keys. */
  readonly isHashed: boolean;
}

/** A node is `bytes[start, end)`. */
export interface NodeBytes {
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

export const LEVEL_BYTES = 1;
const PAGE_BYTES = 6;
const COUNT_BYTES = 4;
const CHILD_HEAD_BYTES = PAGE_BYTES + COUNT_BYTES;
/** In a tree without keys, whose separators are empty. */
export const KEYLESS_CHILD_BYTES: number = CHILD_HEAD_BYTES + 1;

/** Where the parts of what was read last lie. One that a reader keeps is written over by its next read. */
export class Cursor {
  /** Of an item's key, or a child's separator. */
  keyStart = 0;
  keyEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  /** Where the next item, or child, begins. */
  next = 0;

  readItem(bytes: Bytes, at: number, { hasKeys, hasValues }: Shape): void {
    this.keyStart = hasKeys ? behindSize(bytes, at) : at;
    const valueAt = hasKeys ? behindSpan(bytes, at) : at;
    this.keyEnd = valueAt;
    this.valueStart = hasValues ? behindSize(bytes, valueAt) : valueAt;
    this.next = hasValues ? behindSpan(bytes, valueAt) : valueAt;
    this.valueEnd = this.next;
  }

  readChild(bytes: Bytes, at: number): void {
    this.keyStart = separatorAt(bytes, at);
    this.next = behindChild(bytes, at);
    this.keyEnd = this.next;
  }
}

// --- Going through a node, without a cursor: a search passes up to a few hundred items ---

/** Where the bytes begin whose size is at `at`. */
export function behindSize(bytes: Bytes, at: number): number {
  let next = at + 1;
  while (bytes[next - 1] >= 0x80) next += 1;
  return next;
}

/** Where they end. */
export const behindSpan = (bytes: Bytes, at: number): number =>
  bytes[at] < 0x80 ? at + 1 + bytes[at] : behindLongSpan(bytes, at);

function behindLongSpan(bytes: Bytes, at: number): number {
  let size = 0;
  let next = at;
  for (let scale = 1; ; scale *= 0x80) {
    const byte = bytes[next];
    next += 1;
    size += (byte & 0x7f) * scale;
    if (!(byte >= 0x80)) return next + size;
  }
}

export function behindItem(bytes: Bytes, at: number, shape: Shape): number {
  const next = behindSpan(bytes, at);
  return shape.hasKeys && shape.hasValues ? behindSpan(bytes, next) : next;
}

export const behindChild = (bytes: Bytes, at: number): number => behindSpan(bytes, at + CHILD_HEAD_BYTES);

/** Where the separator of the child at `at` begins; it ends with the child. */
export const separatorAt = (bytes: Bytes, at: number): number => behindSize(bytes, at + CHILD_HEAD_BYTES);

/** How many levels are below it. */
export const levelOf = ({ bytes, start }: NodeBytes): number => bytes[start];

export const isLeaf = (node: NodeBytes): boolean => levelOf(node) === 0;

/** No items at all: only a root can be so. */
export const isEmpty = ({ start, end }: NodeBytes): boolean => end - start === LEVEL_BYTES;

/** The page of the child at `at`. */
export const pageAt = (bytes: Bytes, at: number): number => readU48(bytes, at);

export function setPageAt(bytes: Bytes, at: number, page: number): void {
  writeU48(bytes, at, page);
}

/** How many items are below the child at `at`. */
export const countAt = (bytes: Bytes, at: number): number =>
  (bytes[at + PAGE_BYTES] |
    (bytes[at + PAGE_BYTES + 1] << 8) |
    (bytes[at + PAGE_BYTES + 2] << 16) |
    (bytes[at + PAGE_BYTES + 3] << 24)) >>>
  0;

export function setCountAt(bytes: Bytes, at: number, count: number): void {
  bytes.writeUInt32LE(count, at + PAGE_BYTES);
}

/** Items of the node, and of all below it. */
export function countOf(node: NodeBytes, shape: Shape): number {
  const { bytes, end } = node;
  let at = node.start + LEVEL_BYTES;
  let count = 0;
  if (isLeaf(node)) for (; at < end; at = behindItem(bytes, at, shape)) count += 1;
  else for (; at < end; at = behindChild(bytes, at)) count += countAt(bytes, at);
  return count;
}

/** A part of some bytes: `bytes[start, end)`. */
export interface Span {
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

export const spanOf = (bytes: Bytes): Span => ({ bytes, start: 0, end: bytes.length });

export const bytesIn = ({ start, end }: Span): number => end - start;

/** For what an engine gives, which lasts until the turn ends. */
export const copyOfSpan = ({ bytes, start, end }: Span): Span => spanOf(pooledCopy(bytes, start, end));

/** From so many bytes on, a call into native code compares faster than a loop, should they have most in common. */
const NATIVE_COMPARISON_BYTES_MIN = 512;

/** Below 0 when `a[aStart, aEnd)` comes before `b[bStart, bEnd)` in byte order, 0 when they are the same. */
export function compareSpans(
  a: Bytes,
  aStart: number,
  aEnd: number,
  b: Bytes,
  bStart: number,
  bEnd: number,
): number {
  const shared = Math.min(aEnd - aStart, bEnd - bStart);
  if (shared >= NATIVE_COMPARISON_BYTES_MIN) return a.compare(b, bStart, bEnd, aStart, aEnd);
  for (let i = 0; i < shared; i += 1) {
    const difference = a[aStart + i] - b[bStart + i];
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

/** Whether `bytes[start, end)` is as `other`. From the end, where the names in a collection mostly differ. */
export function isSameSpan(bytes: Bytes, start: number, end: number, other: Span): boolean {
  if (end - start !== other.end - other.start) return false;
  if (end - start >= NATIVE_COMPARISON_BYTES_MIN)
    return bytes.compare(other.bytes, other.start, other.end, start, end) === 0;
  for (let i = end - start - 1; i >= 0; i -= 1) {
    if (bytes[start + i] !== other.bytes[other.start + i]) return false;
  }
  return true;
}

/** The smallest key behind all those that begin with `prefix`, whose bytes are not all 0xff. Changes `prefix` into it. */
export function nextAfter(prefix: Bytes): Bytes {
  const next = prefix;
  let i = next.length - 1;
  while (next[i] === 0xff) {
    next[i] = 0;
    i -= 1;
  }
  next[i] += 1;
  return next;
}

// --- Writing ---

const sizeOfSize = (size: number): number => (size < 0x80 ? 1 : 1 + sizeOfSize(Math.floor(size / 0x80)));

function writeSize(bytes: Bytes, at: number, size: number): number {
  let rest = size;
  let next = at;
  while (rest >= 0x80) {
    bytes[next] = (rest % 0x80) | 0x80;
    rest = Math.floor(rest / 0x80);
    next += 1;
  }
  bytes[next] = rest;
  return next + 1;
}

function writeSpan(bytes: Bytes, at: number, span: Span): number {
  const valueAt = writeSize(bytes, at, span.end - span.start);
  copyInto(bytes, valueAt, span.bytes, span.start, span.end);
  return valueAt + span.end - span.start;
}

const spanBytes = ({ start, end }: Span): number => sizeOfSize(end - start) + end - start;

export function itemBytes(shape: Shape, key: Span, value: Span): number {
  return (shape.hasKeys ? spanBytes(key) : 0) + (shape.hasValues ? spanBytes(value) : 0);
}

/** Returns where the item ends. */
export function writeItem(bytes: Bytes, at: number, shape: Shape, key: Span, value: Span): number {
  const valueAt = shape.hasKeys ? writeSpan(bytes, at, key) : at;
  return shape.hasValues ? writeSpan(bytes, valueAt, value) : valueAt;
}

export const childBytes = (separator: Span): number => CHILD_HEAD_BYTES + spanBytes(separator);

/** Returns where the child ends. */
export function writeChild(bytes: Bytes, at: number, page: number, count: number, separator: Span): number {
  setPageAt(bytes, at, page);
  setCountAt(bytes, at, count);
  return writeSpan(bytes, at + CHILD_HEAD_BYTES, separator);
}
