/** The items of a script's reply. The short strings of a long list are no objects: V8's collector would copy them all in one turn. */
import { ByteStrings } from "../collections/byte-strings.js";
import type { Span } from "../collections/node.js";
import { SHORT_ITEMS_MAX } from "../commands/collections/item-replies.js";
import { type Reply, Slice } from "../commands/reply.js";
import { valueBytesOf } from "../commands/reply-encoding.js";
import { EMPTY_BYTES } from "../core/bytes.js";

/** So many share their memory, which is copied when it grows. */
const ITEMS_A_BLOCK = 1_024;
const PACKED_BYTES_MAX = 1_024;

export class GatheredItems {
  valueBytes = 0;
  /** Undefined for a string that is packed. */
  readonly #items: (Reply | undefined)[] = [];
  /** A string for each item behind the first `SHORT_ITEMS_MAX`: an empty one where it is not packed. */
  readonly #blocks: ByteStrings[] = [];

  get length(): number {
    return this.#items.length;
  }

  /** Whether further strings may be packed. */
  get isLong(): boolean {
    return this.#items.length >= SHORT_ITEMS_MAX;
  }

  push(item: Reply): void {
    if (this.isLong) this.#nextBlock().push(EMPTY_BYTES, 0, 0);
    this.#items.push(item);
    this.valueBytes += valueBytesOf(item);
  }

  /** Of a list that `isLong`: adds a copy of the string, if it is short. */
  tryPack({ bytes, start, end }: Span): boolean {
    if (end - start > PACKED_BYTES_MAX) return false;
    this.#nextBlock().push(bytes, start, end);
    this.#items.push(undefined);
    this.valueBytes += end - start;
    return true;
  }

  #nextBlock(): ByteStrings {
    const last = this.#blocks.at(-1);
    if (last !== undefined && last.length < ITEMS_A_BLOCK) return last;
    const block = new ByteStrings(ITEMS_A_BLOCK, last?.sizeBytes);
    this.#blocks.push(block);
    return block;
  }

  at(i: number): Reply {
    const item = this.#items[i];
    if (item !== undefined) return item;
    const place = i - SHORT_ITEMS_MAX;
    const { bytes, start, end } = this.#blocks[Math.floor(place / ITEMS_A_BLOCK)].at(place % ITEMS_A_BLOCK);
    return new Slice(bytes, start, end);
  }
}
