/** Keys as records that travel: into a backup, and from a partition into those that take over from it. */
import type { BackedUpRecord } from "../../codec/backup-records.js";
import { isLeaf, spanOf } from "../../collections/node.js";
import { hasPages, partsOf, rootsOf } from "../../collections/record.js";
import { estimateBytes } from "../../collections/size.js";
import type { PageReader } from "../../collections/tree.js";
import type { Entry } from "../../commands/types.js";
import { copyBytes, type Key } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";

/** Whether the entry has no more than the root of its value. */
export const isPaged = (entry: Entry): boolean => isCollection(entry.type) && hasPages(entry);

/** About what the entry leads to, beside its own bytes. Far too little where a few items are much larger than the others. */
export function estimatePagedBytes(entry: Entry | undefined, pages: PageReader): number {
  if (entry === undefined || !isCollection(entry.type)) return 0;
  return estimateBytes(entry.type, entry, pages) - (entry.end - entry.start);
}

/** The key in one record, or, when it holds a large collection, in several of about `sizeBytes`. */
export function* recordsOf(
  key: Key,
  entry: Entry,
  pages: PageReader,
  sizeBytes: number,
): IterableIterator<BackedUpRecord> {
  const { type, version, expiresAtMs } = entry;
  if (!isCollection(type)) {
    yield { key, ...entry };
    return;
  }
  // The root lies in the engine's memory, and the rest is asked for later.
  const record = isLeaf(rootsOf(entry)[0]) ? entry : spanOf(copyBytes(entry.bytes, entry.start, entry.end));
  for (const { leaf, after } of partsOf(type, record, pages, sizeBytes)) {
    const { bytes, start, end } = leaf;
    yield { key, type, version, expiresAtMs, after, bytes, start, end };
  }
}
