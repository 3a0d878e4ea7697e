/** Entries for those who have no pages: other partitions, other nodes, and whoever asks for a value with its version. */
import { checkGatheredBytes } from "../../collections/byte-strings.js";
import { LEVEL_BYTES, type NodeBytes } from "../../collections/node.js";
import { partsOf, wholeOf } from "../../collections/record.js";
import { allocUnsafeBytes, copyInto, type Key } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";
import type { Work } from "../../core/work.js";
import type { Entry, KeyValueView, WeighedView } from "../types.js";
import { PART_BYTES_MAX } from "./list-parts.js";

/** With all items of a collection in its value (collections/record.ts). */
export function wholeEntry<T extends Entry | undefined>(
  { collections }: KeyValueView,
  key: Key,
  entry: T,
): Entry | T {
  if (entry === undefined || !isCollection(entry.type) || collections === undefined) return entry;
  const { type, version, expiresAtMs } = entry;
  const { bytes, start, end } = wholeOf(entry.type, entry, collections.pagesOf(key));
  return { type, version, expiresAtMs, bytes, start, end };
}

/** The same in steps, as `readInSteps` has them. Throws `VALUE_TOO_LARGE`. */
export function* wholeEntryInSteps({ collections }: WeighedView, key: Key, entry: Entry): Work<Entry> {
  if (!isCollection(entry.type) || collections === undefined) return entry;
  const leaves: NodeBytes[] = [];
  let sizeBytes = LEVEL_BYTES;
  for (const { leaf } of partsOf(entry.type, entry, collections.pagesOf(key), PART_BYTES_MAX)) {
    leaves.push(leaf);
    sizeBytes += leaf.end - leaf.start - LEVEL_BYTES;
    checkGatheredBytes(sizeBytes);
    yield;
  }
  // A leaf has the level 0 before its items.
  const bytes = allocUnsafeBytes(sizeBytes).fill(0, 0, LEVEL_BYTES);
  let end = LEVEL_BYTES;
  for (const leaf of leaves) {
    copyInto(bytes, end, leaf.bytes, leaf.start + LEVEL_BYTES, leaf.end);
    end += leaf.end - leaf.start - LEVEL_BYTES;
    yield;
  }
  return { ...entry, bytes, start: 0, end };
}
