/** A node that is being written: it grows and shrinks in memory that nothing else uses. */

import { allocUnsafeBytes, type Bytes, copyInto } from "../core/bytes.js";
import { childBefore } from "./children.js";
import { behindChild, behindItem, isLeaf, LEVEL_BYTES, type NodeBytes, type Shape } from "./node.js";

/** Room that is made beyond what is needed, for what comes next. */
const SLACK_BYTES = 256;

/** Gives at least so much memory, with any content. */
export type Allocate = (sizeBytes: number) => Bytes;

export class EditNode implements NodeBytes {
  bytes: Bytes;
  readonly start = 0;
  end: number;
  #lastChild: number | undefined = undefined;

  /** With a copy of `bytes[start, end)` behind the level. */
  constructor(
    level: number,
    bytes: Bytes,
    start: number,
    end: number,
    allocate: Allocate = allocUnsafeBytes,
  ) {
    this.end = LEVEL_BYTES + end - start;
    this.bytes = allocate(this.end + SLACK_BYTES);
    this.bytes[0] = level;
    copyInto(this.bytes, LEVEL_BYTES, bytes, start, end);
  }

  static copyOf({ bytes, start, end }: NodeBytes, allocate?: Allocate): EditNode {
    return new EditNode(bytes[start], bytes, start + LEVEL_BYTES, end, allocate);
  }

  get level(): number {
    return this.bytes[0];
  }

  /** Puts room for `sizeBytes` in the place of `[from, to)`. */
  splice(from: number, to: number, sizeBytes: number): void {
    if (from === to && sizeBytes === 0) return;
    const end = this.end + sizeBytes - (to - from);
    if (end > this.bytes.length) {
      const larger = allocUnsafeBytes(end + Math.max(SLACK_BYTES, end >>> 2));
      this.bytes.copy(larger, 0, 0, from);
      this.bytes.copy(larger, from + sizeBytes, to, this.end);
      this.bytes = larger;
    } else if (sizeBytes !== to - from && to < this.end) {
      this.bytes.copyWithin(from + sizeBytes, to, this.end);
    }
    this.end = end;
    this.#lastChild = undefined;
  }

  /** Where the last child of an inner node begins. */
  lastChild(shape: Shape): number {
    this.#lastChild ??= childBefore(this, shape, this.end);
    return this.#lastChild;
  }

  /** Where its items, or children, begin. */
  starts(shape: Shape): number[] {
    const { bytes, end } = this;
    const starts: number[] = [];
    if (isLeaf(this)) for (let at = LEVEL_BYTES; at < end; at = behindItem(bytes, at, shape)) starts.push(at);
    else for (let at = LEVEL_BYTES; at < end; at = behindChild(bytes, at)) starts.push(at);
    return starts;
  }

  /** The offset behind `count` items from offset `from` on. */
  offsetOf(count: number, shape: Shape, from = LEVEL_BYTES): number {
    let at = from;
    for (let i = 0; i < count; i += 1) at = behindItem(this.bytes, at, shape);
    return at;
  }
}
