/**
 * A long reply that is gathered part by part, a part a step (docs/adr/0055). Each part has memory of its own, so none is copied
 * as the reply grows.
 */
import { checkGatheredBytes } from "../../collections/byte-strings.js";
import { LIGHT_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { LongList, type Reply } from "../reply.js";

/** A part ends behind the item with which it has so many items, or bytes. */
export const PART_ITEMS_MAX = LIGHT_ITEMS_A_STEP;
export const PART_BYTES_MAX = 256 * 1024;

export const isPartFull = (count: number, sizeBytes: number): boolean =>
  count >= PART_ITEMS_MAX || sizeBytes >= PART_BYTES_MAX;

/** All parts as one list. `nextPart` gives an empty one at the end. Throws `VALUE_TOO_LARGE`. */
export function* inParts(nextPart: () => LongList): Work<LongList> {
  const parts: LongList[] = [];
  let [length, valueBytes, innerItems] = [0, 0, 0];
  for (;;) {
    const part = nextPart();
    if (part.length === 0) return new LongList(length, valueBytes, itemsOf(parts), part.form, innerItems);
    parts.push(part);
    length += part.length;
    valueBytes += part.valueBytes;
    innerItems += part.innerItems;
    checkGatheredBytes(valueBytes);
    yield;
  }
}

/** Items are asked for in order, so the search begins at the part of the last one. */
export function itemsOf(parts: readonly Pick<LongList, "length" | "itemAt">[]): (i: number) => Reply {
  let [at, first] = [0, 0];
  return (i) => {
    if (i < first) [at, first] = [0, 0];
    for (; i >= first + parts[at].length; at += 1) first += parts[at].length;
    return parts[at].itemAt(i - first);
  };
}
