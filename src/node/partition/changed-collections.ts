/** Large collections that have changed since a split has copied them: a leader that has not sent one before sends it whole. */
import { hasPages } from "../../collections/record.js";
import { estimateBytes } from "../../collections/size.js";
import type { Key } from "../../core/bytes.js";
import { isCollection } from "../../core/value-types.js";
import type { StoreView } from "./store-view.js";

/** What is copied while the partition is closed, at most: changed keys, and the bytes of collections among them. */
export const READY_CHANGES_MAX = 1_000;
const READY_BYTES_MAX = 32 * 1024 * 1024;

/** The largest of them, when together they are too much to be copied while clients wait. */
export function tooLargeAmong(keys: Iterable<Key>, view: Pick<StoreView, "peek" | "pages">): Key | undefined {
  if (view.pages.made === 0) return undefined;
  let allBytes = 0;
  let largest = { key: "", bytes: 0 };
  for (const key of keys) {
    const entry = view.peek(key);
    if (entry === undefined || !isCollection(entry.type) || !hasPages(entry)) continue;
    const bytes = estimateBytes(entry.type, entry, view.pages);
    allBytes += bytes;
    if (bytes > largest.bytes) largest = { key, bytes };
  }
  return allBytes > READY_BYTES_MAX ? largest.key : undefined;
}
