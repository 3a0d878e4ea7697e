/**
 * A large sorted set as it travels into a partition that takes over, in `SPLIT.TREE`: its two trees one after the other, each in
 * its own order. Were the second one made there from the first, each part would write a page anew for nearly each member.
 *
 * ```
 *  part   tree u8 · record as a backup has it, whose value is a leaf with items of that tree
 * ```
 */
import { type BackedUpRecord, readBackupRecord, writeBackupRecord } from "../../codec/backup-records.js";
import type { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { EditableTree, EMPTY_ROOT, type Pages } from "../../collections/editable-tree.js";
import { copyOfSpan, countOf, type NodeBytes } from "../../collections/node.js";
import { dropPages, itemsOfWhole, partsOfTree, recordOf, rootsOf } from "../../collections/record.js";
import { EditableSortedSet, MEMBERS_SHAPE, ORDER_SHAPE } from "../../collections/sorted-set.js";
import { type PageReader, Tree } from "../../collections/tree.js";
import type { Entry } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { estimatePagedBytes } from "./copied-records.js";

/** In the order of their roots in the record. */
const TREES = [ORDER_SHAPE, MEMBERS_SHAPE] as const;
/** A smaller one fits into a message, and gets its second tree in one go. */
const TREES_BYTES_MIN = 256 * 1024;

export interface TreePart extends BackedUpRecord {
  /** Its place in `TREES`. */
  readonly tree: number;
}

export const travelsAsTrees = (entry: Entry, pages: PageReader): boolean =>
  entry.type === "zset" &&
  rootsOf(entry).length === TREES.length &&
  estimatePagedBytes(entry, pages) > TREES_BYTES_MIN;

/** Parts of about `sizeBytes`. The entry and its pages are to be kept until the end. */
export function* encodeTreeParts(
  key: Key,
  entry: Entry,
  pages: PageReader,
  sizeBytes: number,
): IterableIterator<Bytes> {
  for (const [tree, root] of rootsOf(entry).entries()) {
    for (const { leaf, after } of partsOfTree(new Tree(TREES[tree], root, pages), sizeBytes)) {
      const writer = new ByteWriter(leaf.end - leaf.start + 1024);
      writer.u8(tree);
      writeBackupRecord(writer, key, {
        ...entry,
        after,
        bytes: leaf.bytes,
        start: leaf.start,
        end: leaf.end,
      });
      yield writer.toBytes();
    }
  }
}

/** Throws the reader's error for what is malformed. */
export function readTreePart(reader: ByteReader): TreePart {
  const tree = reader.u8();
  const record = readBackupRecord(reader);
  if (tree >= TREES.length || record.type !== "zset") throw reader.error(`tree ${tree} of a ${record.type}`);
  reader.expectEnd();
  return { ...record, tree };
}

/** Whether it is a sorted set whose last part has not come: its second tree lacks members. */
export function lacksTreeParts(entry: Entry): boolean {
  if (entry.type !== "zset") return false;
  const [listed, indexed = listed] = rootsOf(entry).map((root, tree) => countOf(root, TREES[tree]));
  return listed !== indexed;
}

/** The record of such a one with a second tree that is made from the first. */
export function withSecondTreeAnew(record: NodeBytes, pages: Pages): NodeBytes {
  const [order, members] = rootsOf(copyOfSpan(record));
  dropPages(members, pages);
  return recordOf(new EditableSortedSet([order], pages).finish());
}

/** The record with the part at the end of its tree; undefined when it does not belong there. Without one: of an empty set. */
export function withTreePart(
  record: NodeBytes | undefined,
  part: TreePart,
  pages: Pages,
): NodeBytes | undefined {
  const roots = record === undefined ? [EMPTY_ROOT, EMPTY_ROOT] : rootsOf(record);
  const { tree, after = 0 } = part;
  if (roots.length !== TREES.length || countOf(roots[tree], TREES[tree]) !== after) return undefined;
  // The root that stays lies in the engine's memory, which the new pages may take.
  const own = roots.map(copyOfSpan);
  const edited = new EditableTree(TREES[tree], own[tree], pages);
  edited.append(itemsOfWhole(part));
  return recordOf(own.with(tree, edited.finish()));
}
