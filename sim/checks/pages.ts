/**
 * The pages of one replica (`src/node/partition/store-pages.ts`). Each belongs to exactly one collection or is marked as
 * dropped. No collection lacks one, and each count in a tree is that of the items below it.
 */
import assert from "node:assert/strict";
import {
  Cursor,
  countAt,
  countOf,
  isLeaf,
  LEVEL_BYTES,
  type NodeBytes,
  pageAt,
  type Shape,
  spanOf,
} from "../../src/collections/node.js";
import { childPages, rootsOf, SHAPES } from "../../src/collections/record.js";
import type { Bytes, Key } from "../../src/core/bytes.js";
import { isCollection } from "../../src/core/value-types.js";
import { readRecord } from "../../src/node/partition/record.js";
import type { Tables } from "../disk/durable.js";

const PAGE = "p";
const DROPPED_TREE = "t";
const MARKS = new Set(["x", DROPPED_TREE]);
const NUMBER_BYTES = 6;

function pageKey(page: number): Key {
  const name = Buffer.alloc(NUMBER_BYTES);
  name.writeUIntBE(page, 0, NUMBER_BYTES);
  return PAGE + name.toString("latin1");
}

const pageOf = (key: Key): number => Buffer.from(key, "latin1").readUIntBE(1, NUMBER_BYTES);

/** How many pages are marked as dropped. */
export const countMarks = ({ meta }: Tables): number =>
  [...meta.keys()].filter(([kind]) => MARKS.has(kind)).length;

/** The `meta` table without what is dropped: each replica sweeps that at its own pace. */
export function withoutDropped({ meta }: Tables): Map<Key, Bytes> {
  const kept = new Map(meta);
  const remove = (page: number, isTree: boolean): void => {
    const node = meta.get(pageKey(page));
    kept.delete(pageKey(page));
    if (isTree && node !== undefined) for (const child of childPages(spanOf(node))) remove(child, true);
  };
  for (const key of meta.keys()) {
    if (!MARKS.has(key[0])) continue;
    kept.delete(key);
    remove(pageOf(key), key[0] === DROPPED_TREE);
  }
  return kept;
}

/** Throws for what must not be. `where` names the replica. */
export function checkPages(tables: Tables, where: string): void {
  const unused = withoutDropped(tables);
  const countBelow = (node: NodeBytes, shape: Shape, key: Key): number => {
    const { bytes, start, end } = node;
    const cursor = new Cursor();
    for (let at = start + LEVEL_BYTES; at < end && !isLeaf(node); at = cursor.next) {
      const page = pageAt(bytes, at);
      const child = unused.get(pageKey(page));
      const why = tables.meta.has(pageKey(page)) ? "dropped, or used twice" : "missing";
      assert(child !== undefined, `${where}: page ${page} of ${key} is ${why}`);
      unused.delete(pageKey(page));
      const [count, counted] = [countBelow(spanOf(child), shape, key), countAt(bytes, at)];
      assert(count === counted, `${where}: page ${page} of ${key} has ${count} items, not ${counted}`);
      cursor.readChild(bytes, at);
    }
    return countOf(node, shape);
  };
  for (const [key, bytes] of tables.data) {
    const entry = readRecord(spanOf(bytes));
    if (!isCollection(entry.type)) continue;
    // A sorted set's second tree has the shape of a hash.
    const shapes = [SHAPES[entry.type], SHAPES.hash];
    const counts = rootsOf(entry).map((root, i) => countBelow(root, shapes[i], key));
    assert(counts[0] > 0, `${where}: ${key} is an empty ${entry.type}`);
    assert(new Set(counts).size === 1, `${where}: the trees of ${key} have ${counts.join(" and ")} items`);
  }
  const left = [...unused.keys()].map(pageOf);
  assert(left.length === 0, `${where}: nothing leads to ${left.length} pages, such as ${left[0]}`);
}
