/**
 * How large the items of one `KV.FILL` may be, and how they travel.
 *
 * The limit for values holds for each text, as it does in the commands that write them: a field, a value, a member, an
 * element, the name of a group or a consumer. So items may take more than one argument can have, and are sent in pieces.
 */
import { type Item, itemsOf } from "../../collections/items.js";
import { type Span, spanOf } from "../../collections/node.js";
import { forEachText, isEntry, nameInKey } from "../../collections/stream-layout.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { listOf } from "../../core/lists.js";
import type { CollectionType } from "../../core/value-types.js";
import { VALUE_LIMIT_BYTES_MIN } from "../check.js";
import { valueTooLarge } from "../errors.js";

/** Of what one answer holds of a collection: a millisecond or two of work. */
export const PART_BYTES_MAX = 1024 * 1024;

interface Sizes {
  readonly longestTextBytes: number;
  /** Of all items but the last, which may be any that a command can write. */
  readonly leadingBytes: number;
  /** Of the item that has the most. */
  readonly textCount: number;
}

function sizesOf(type: CollectionType, leaf: Span): Sizes {
  const sizes = { longestTextBytes: 0, leadingBytes: 0, textCount: 0 };
  let count = 0;
  let itemStart = leaf.start;
  const onText = (start: number, end: number): void => {
    sizes.longestTextBytes = Math.max(sizes.longestTextBytes, end - start);
    count += 1;
  };
  for (const item of itemsOf(type, leaf)) {
    count = 0;
    visitTexts(type, item, onText);
    sizes.textCount = Math.max(sizes.textCount, count);
    sizes.leadingBytes = itemStart - leaf.start;
    itemStart = item.value.end;
  }
  return sizes;
}

function visitTexts(type: CollectionType, item: Item, onText: (start: number, end: number) => void): void {
  if (type === "stream" && isEntry(item.name)) {
    forEachText(item.value, onText);
    return;
  }
  const name = type === "stream" ? nameInKey(item.name) : item.name;
  onText(name.start, name.end);
  onText(item.value.start, item.value.end);
}

/** Throws `VALUE_TOO_LARGE`. `leaf`: has passed `checkLeaf`. */
export function checkFillSize(type: CollectionType, leaf: Span, valueBytesMax: number): void {
  if (leaf.end - leaf.start <= valueBytesMax) return;
  const { longestTextBytes, leadingBytes, textCount } = sizesOf(type, leaf);
  if (longestTextBytes > valueBytesMax) throw valueTooLarge(longestTextBytes, valueBytesMax);
  // A node checks a part in one turn, and does nothing else meanwhile. A text takes a byte at least.
  const partBytesMax = Math.max(valueBytesMax, PART_BYTES_MAX);
  if (Math.max(leadingBytes, textCount) <= partBytesMax) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `items of ${leaf.end - leaf.start} bytes are more than the ${partBytesMax} bytes of one part: store them in several`,
  );
}

/** A leaf as arguments. A node that takes its longest text takes each of them, whatever its limit is. */
export function piecesOf(type: CollectionType, leaf: Bytes): Bytes[] {
  if (leaf.length <= VALUE_LIMIT_BYTES_MIN) return [leaf];
  const pieceBytes = Math.max(VALUE_LIMIT_BYTES_MIN, sizesOf(type, spanOf(leaf)).longestTextBytes);
  return listOf(Math.ceil(leaf.length / pieceBytes), (i) =>
    leaf.subarray(i * pieceBytes, (i + 1) * pieceBytes),
  );
}
