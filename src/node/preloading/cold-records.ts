/** A key of a cold store as records of a backup. */
import type { BackedUpRecord } from "../../codec/backup-records.js";
import { copyOfSpan, isLeaf } from "../../collections/node.js";
import { itemTree, rootsOf } from "../../collections/record.js";
import type { PageReader } from "../../collections/tree.js";
import type { Entry } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import { isCollection } from "../../core/value-types.js";
import type { GroupKey } from "../../ports/preloader.js";
import { recordsOf } from "../partition/copied-records.js";
import { loadingLeaves } from "./cold-pages.js";

/** As `recordsOf`, in parts of no more than the leaves of one parent. Before each it yields the pages that are to be loaded. */
export function* coldRecordsOf(
  key: Key,
  entry: Entry,
  pages: PageReader & { readonly group: GroupId },
  sizeBytes: number,
): Generator<BackedUpRecord | readonly GroupKey[], void, undefined> {
  if (!isCollection(entry.type) || isLeaf(rootsOf(entry)[0])) {
    yield* recordsOf(key, entry, pages, sizeBytes);
    return;
  }
  const { root, size } = itemTree(entry.type, copyOfSpan(entry), pages);
  const cold = { group: pages.group, find: (page: number) => pages.read(page) };
  for (let position = 0; position < size; ) {
    const parent = yield* loadingLeaves(cold, root, position, size);
    assert(parent?.from === position, "a tree has as many items as it says");
    for (const record of recordsOf(key, { ...entry, ...parent.node }, pages, sizeBytes)) {
      yield { ...record, after: position + (record.after ?? 0) };
    }
    position = parent.to;
  }
}
