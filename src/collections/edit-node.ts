/** A node that is being written: it grows and shrinks in memory of its own. */
import { allocUnsafeBytes, type Bytes, copyInto } from "../core/bytes.js";
import { Cursor, isLeaf, LEVEL_BYTES, type NodeBytes, type Shape } from "./node.js";

/** Room that is made beyond what is needed, for what comes next. */
const SLACK_BYTES = 256;

export class EditNode implements NodeBytes {
  bytes: Bytes;
  readonly start = 0;
  end: number;

  /** With a copy of `bytes[start, end)` behind the level. */
  constructor(level: number, bytes: Bytes, start: number, end: number) {
    this.end = LEVEL_BYTES + end - start;
    this.bytes = allocUnsafeBytes(this.end + SLACK_BYTES);
    this.bytes[0] = level;
    copyInto(this.bytes, LEVEL_BYTES, bytes, start, end);
  }

  static copyOf({ bytes, start, end }: NodeBytes): EditNode {
    return new EditNode(bytes[start], bytes, start + LEVEL_BYTES, end);
  }

  get level(): number {
    return this.bytes[0];
  }

  /** Puts room for `sizeBytes` in the place of `[from, to)`. */
  splice(from: number, to: number, sizeBytes: number): void {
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
  }

  /** Where its items, or children, begin. */
  starts(shape: Shape): number[] {
    const cursor = new Cursor();
    const starts: number[] = [];
    const isOfItems = isLeaf(this);
    for (let at = LEVEL_BYTES; at < this.end; at = cursor.next) {
      starts.push(at);
      if (isOfItems) cursor.readItem(this.bytes, at, shape);
      else cursor.readChild(this.bytes, at);
    }
    return starts;
  }

  /** Where the item at `position` begins; the end for the position behind the last. */
  offsetOf(position: number, shape: Shape): number {
    const cursor = new Cursor();
    cursor.next = LEVEL_BYTES;
    for (let i = 0; i < position; i += 1) cursor.readItem(this.bytes, cursor.next, shape);
    return cursor.next;
  }
}
