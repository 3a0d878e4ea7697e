/** What lookups come upon in entries that are at hand. */
import type { Found } from "../document/found.js";
import { lookUpPath } from "../document/lookup.js";
import type { PathCandidates } from "../document/path-candidates.js";
import { type PathCursor, SegmentsCursor } from "../document/path-cursor.js";
import type { Entry, Looked, Lookup, Resolved } from "./types.js";

/** Where in the entry's bytes the path leads. */
export const findIn = (entry: Entry, path: readonly string[]): Found =>
  findAlong(entry, new SegmentsCursor(path));

/** Bytes that are no document count as a text: no way leads into them. */
function findAlong({ type, bytes, start, end }: Entry, way: PathCursor): Found {
  if (type === "json") return lookUpPath(bytes, start, end, way);
  return way.next() ? { kind: "missing", depth: 0, at: "text", elements: 0 } : { kind: "value", start, end };
}

/** The lookup carried out on its key's entry. */
export function lookIn(entry: Entry | undefined, lookup: Lookup): Looked | undefined {
  if (entry === undefined) return undefined;
  const { type, version, expiresAtMs, bytes } = entry;
  return { type, version, expiresAtMs, found: findIn(entry, lookup.path), bytes };
}

/** The entry of the path's first key that exists, and where the way leads in it. */
export function resolveIn(entry: Entry, way: PathCursor, meaning: number): Resolved {
  const { type, version, expiresAtMs, bytes } = entry;
  return { meaning, type, version, expiresAtMs, found: findAlong(entry, way), bytes };
}

/** One lookup for every key that the paths may mean. */
export function lookupsOf(paths: readonly PathCandidates[]): Lookup[] {
  const lookups: Lookup[] = [];
  for (const path of paths) {
    for (let i = 0; i < path.count; i += 1) lookups.push({ key: path.keyAt(i), path: path.pathAt(i) });
  }
  return lookups;
}

/** What the paths mean, by what came of all their lookups (`lookupsOf`). */
export function resolveAll(
  paths: readonly PathCandidates[],
  looked: readonly (Looked | undefined)[],
): (Resolved | undefined)[] {
  let from = 0;
  return paths.map(({ count }) => {
    const first = from;
    from += count;
    for (let meaning = 0; meaning < count; meaning += 1) {
      const one = looked[first + meaning];
      if (one === undefined) continue;
      const { type, version, expiresAtMs, found, bytes } = one;
      return { meaning, type, version, expiresAtMs, found, bytes };
    }
    return undefined;
  });
}
