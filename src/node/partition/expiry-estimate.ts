/**
 * How long keys have to live, without a look at all of them. The `expiry` table is in the order of time, and counts
 * itself. So a few entries are read at each of some moments, one second from now, two, four and so on: they say how
 * close entries lie there, and so how many there are up to the next moment. What lies evenly, or in heaps, is told
 * well, and a few entries exactly.
 */
import type { Key } from "../../core/bytes.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import { dueTime, dueTimeOf } from "./expiry-table.js";

/** Read at each moment. */
const SAMPLE = 16;
const FIRST_SPAN_MS = 1_000;
const SAMPLED_TABLES_MAX = 4;
/** A table with so many entries can stand for all. */
const TYPICAL_ENTRIES_MIN = 256;

type ExpiryTable = Pick<GroupStore, "count" | "range">;

/**
 * Of the partitions' tables, those that are read: keys are spread over them by chance. Of large ones just one, since it may take a
 * look at each entry that has gone since the last checkpoint: the median, as a `{tag}` may have filled the largest.
 */
export function typicalTables(tables: readonly ExpiryTable[]): readonly ExpiryTable[] {
  const filled = tables.filter((table) => table.count("expiry") > 0);
  const median = filled
    .toSorted((a, b) => a.count("expiry") - b.count("expiry"))
    .at((filled.length - 1) >> 1);
  const isTypical = median !== undefined && median.count("expiry") >= TYPICAL_ENTRIES_MIN;
  return isTypical ? [median] : filled.slice(0, SAMPLED_TABLES_MAX);
}

/** The average time until the entries of the `expiry` table are due, in milliseconds; 0 when there are none. */
export function averageTimeToLive(table: ExpiryTable, nowMs: number): number {
  const parts: Part[] = [];
  let left = table.count("expiry");
  let startMs = nowMs;
  let spanMs = FIRST_SPAN_MS;
  while (left > 0) {
    const due = readFrom(table, startMs);
    if (due.length === 0) break;
    while (nowMs + spanMs <= due[0]) spanMs *= 2;
    startMs = nowMs + spanMs;
    const part = partBefore(startMs, due, left);
    parts.push(part);
    left -= part.count ?? 0;
  }
  return Math.round(meanOf(parts, left) - (parts.length === 0 ? 0 : nowMs));
}

/** When the next entries from that moment on are due, in order. */
function readFrom(table: ExpiryTable, startMs: number): number[] {
  const due: number[] = [];
  const start: Key = dueTime(startMs);
  for (const [indexKey] of table.range("expiry", { start })) {
    due.push(dueTimeOf(indexKey));
    if (due.length === SAMPLE) break;
  }
  return due;
}

interface Part {
  /** Undefined for a heap: so close that it could be all that are left. */
  readonly count: number | undefined;
  readonly meanMs: number;
}

/** From the entries read on: as if they went on as close as those until `endMs`. */
function partBefore(endMs: number, due: readonly number[], left: number): Part {
  if (due.length < SAMPLE || due[SAMPLE - 1] >= endMs) {
    const inside = due.filter((dueMs) => dueMs < endMs);
    return { count: inside.length, meanMs: inside.reduce((sum, dueMs) => sum + dueMs, 0) / inside.length };
  }
  const gapMs = (due[SAMPLE - 1] - due[0]) / (SAMPLE - 1);
  const count = (endMs - due[0]) / gapMs;
  if (count >= left) return { count: undefined, meanMs: due[0] + (left * gapMs) / 2 };
  return { count, meanMs: (due[0] + endMs) / 2 };
}

/** Heaps share what is left. */
function meanOf(parts: readonly Part[], left: number): number {
  const heaps = parts.filter(({ count }) => count === undefined).length;
  let counted = 0;
  let sumMs = 0;
  for (const { count = left / heaps, meanMs } of parts) {
    counted += count;
    sumMs += count * meanMs;
  }
  return counted === 0 ? 0 : sumMs / counted;
}
