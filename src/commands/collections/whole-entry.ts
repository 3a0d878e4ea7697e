/** Entries for those who have no pages: other partitions, other nodes, and whoever asks for a value with its version. */
import { wholeOf } from "../../collections/record.js";
import type { Key } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";
import type { Entry, KeyValueView } from "../types.js";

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
