/** How much of its collections a read may go through at once. One that wants more is stopped, and goes in steps (docs/adr/0055). */
import { isLeaf, type NodeBytes } from "../../collections/node.js";
import type { ItemRange } from "../../collections/tree.js";

/** Either takes 5 to 15 ms to read and send. Steps cost a copy more. */
const ITEMS_MAX = 8_192;
const BYTES_MAX = 2 * 1024 * 1024;

/** Thrown through the command. One serves for all: a stack trace would cost more than the read so far. */
export const BEYOND_LIMIT = new Error("a read is too long for one turn");

export class ReadLimit {
  readonly #bytesMax: number;
  readonly #itemsMax: number;
  #items = 0;
  #sizeBytes = 0;

  constructor(bytesMax = BYTES_MAX, itemsMax = ITEMS_MAX) {
    this.#itemsMax = itemsMax;
    this.#bytesMax = bytesMax;
  }

  /** Of the leaves that were read since `reset`. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** For the next read. */
  reset(): void {
    this.#items = 0;
    this.#sizeBytes = 0;
  }

  /** As `PageReader` has it. */
  readonly expect = ({ from, to }: ItemRange): void => {
    this.#items += to - from;
    if (this.#items > this.#itemsMax) throw BEYOND_LIMIT;
  };

  /** Inner pages do not count: the same ones are passed on the way to each leaf. */
  onRead(node: NodeBytes): void {
    if (isLeaf(node)) this.#sizeBytes += node.end - node.start;
    if (this.#sizeBytes > this.#bytesMax) throw BEYOND_LIMIT;
  }
}
