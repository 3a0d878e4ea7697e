/** Replies of any number of items. Of a long one, no item is an object before it is sent. */
import { ByteStrings } from "../../collections/byte-strings.js";
import type { Members } from "../../collections/members.js";
import type { Tree } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import type { Bytes } from "../../core/bytes.js";
import type { Work } from "../../core/work.js";
import { DoubleReply, inForm, type ListForm, LongList, type Reply, Slice } from "../reply.js";
import type { Args, CommandSpec, WeighedView } from "../types.js";
import { inParts, isPartFull, PART_ITEMS_MAX } from "./list-parts.js";
import { spanReply } from "./open.js";

/** More are sent in parts. */
export const SHORT_ITEMS_MAX = 8_192;

/** So are fewer that have more bytes: a long list is kept without a copy. */
const SHORT_BYTES_MAX = 1024 * 1024;

/** Every replica keeps the reply to a pop until its origin has it. As objects, the items of a pipeline would burden V8's collector. */
const POPPED_ITEMS_MAX = 256;

export const shortOrLong = (list: LongList, itemsMax = SHORT_ITEMS_MAX): Reply =>
  list.length > itemsMax || list.valueBytes > SHORT_BYTES_MAX ? list : list.whole();

export const poppedReply = (list: LongList): Reply => shortOrLong(list, POPPED_ITEMS_MAX);

export const stringsList = (strings: ByteStrings, form: ListForm = "list"): LongList =>
  new LongList(strings.length, strings.sizeBytes, (i) => spanReply(strings.at(i)), form);

export const stringsReply = (strings: ByteStrings, form?: ListForm): Reply =>
  shortOrLong(stringsList(strings, form));

export function membersList(members: Members, withScores: boolean): LongList {
  const { names, length } = members;
  if (!withScores) return stringsList(names);
  const itemAt = (i: number): Reply =>
    i % 2 === 0 ? spanReply(names.at(i / 2)) : new DoubleReply(members.scoreAt((i - 1) / 2));
  return new LongList(2 * length, names.sizeBytes, itemAt, "pairs");
}

export const membersReply = (members: Members, withScores: boolean): Reply =>
  shortOrLong(membersList(members, withScores));

export const pairReply = (members: Members, i: number): readonly [Slice, DoubleReply] => [
  spanReply(members.names.at(i)),
  new DoubleReply(members.scoreAt(i)),
];

/** A list of such pairs, in RESP2 too. */
export const pairsList = (members: Members): LongList =>
  new LongList(
    members.length,
    members.names.sizeBytes,
    (i) => pairReply(members, i),
    "list",
    2 * members.length,
  );

/** Some items of a tree in a row, and what is shown of each. */
export interface ItemRow {
  readonly from: number;
  readonly count: number;
  readonly direction: 1 | -1;
  readonly shown: "keys" | "values" | "both";
  /** It ends early, behind the item with which it has more. */
  readonly bytesMax?: number;
}

export const allOf = (tree: Tree | undefined, shown: ItemRow["shown"]): ItemRow => ({
  from: 0,
  count: tree?.size ?? 0,
  direction: 1,
  shown,
});

export function rowReply(tree: Tree | undefined, row: ItemRow, form: ListForm = "list"): Reply {
  if (row.count <= SHORT_ITEMS_MAX) return inForm(slicesOf(tree, row), form);
  return stringsReply(stringsOf(tree, row), form);
}

/** As `poppedReply`, of items that are still in their tree. */
export const poppedRowReply = (tree: Tree, row: ItemRow): Reply =>
  row.count <= POPPED_ITEMS_MAX ? slicesOf(tree, row) : stringsList(stringsOf(tree, row));

function stringsOf(tree: Tree | undefined, row: ItemRow): ByteStrings {
  const strings = new ByteStrings(row.shown === "both" ? 2 * row.count : row.count);
  visitRow(tree, row, (bytes, start, end) => strings.push(bytes, start, end));
  return strings;
}

export function* rowInSteps(tree: Tree | undefined, row: ItemRow, form: ListForm = "list"): Work<LongList> {
  let done = 0;
  let { bytesMax = Number.POSITIVE_INFINITY } = row;
  let roomBytes: number | undefined;
  return yield* inParts(() => {
    const strings = new ByteStrings(2 * PART_ITEMS_MAX, roomBytes);
    const rest = { ...row, from: row.from + done * row.direction, count: row.count - done, bytesMax };
    done += visitRow(tree, rest, (bytes, start, end) => strings.push(bytes, start, end), isPartFull);
    bytesMax -= strings.sizeBytes;
    // The next part is about as large.
    roomBytes = Math.ceil(1.125 * strings.sizeBytes);
    return stringsList(strings, form);
  });
}

/** A command that answers with a row of items. */
export const readingRow = (
  find: (view: WeighedView, args: Args) => readonly [Tree | undefined, ItemRow],
  form: ListForm = "list",
): Pick<CommandSpec, "run" | "readInSteps" | "countRead"> => ({
  countRead: (view, args) => find(view, args)[1].count,
  run(view, args) {
    const [tree, row] = find(view, args);
    return rowReply(tree, row, form);
  },
  *readInSteps(view, args) {
    const [tree, row] = find(view, args);
    return yield* rowInSteps(tree, row, form);
  },
});

/** They last as long as the tree's pages do. */
export function slicesOf(tree: Tree | undefined, row: ItemRow): Slice[] {
  const slices: Slice[] = [];
  visitRow(tree, row, (bytes, start, end) => slices.push(new Slice(bytes, start, end)));
  return slices;
}

/** Returns how many items it has visited. `isEnough` is told of those so far, with what is not shown of them. */
function visitRow(
  tree: Tree | undefined,
  { from, count, direction, shown, bytesMax = Number.POSITIVE_INFINITY }: ItemRow,
  visit: (bytes: Bytes, start: number, end: number) => void,
  isEnough?: (count: number, sizeBytes: number) => boolean,
): number {
  const walk = tree?.walk(from, direction, count);
  for (let i = 0, sizeBytes = 0; i < count; i += 1) {
    if (sizeBytes > bytesMax || isEnough?.(i, sizeBytes) === true) return i;
    assert(walk?.advance() === true, "a tree has as many items as it says");
    if (shown !== "values") visit(walk.bytes, walk.keyStart, walk.keyEnd);
    if (shown !== "keys") visit(walk.bytes, walk.valueStart, walk.valueEnd);
    sizeBytes += walk.keyEnd - walk.keyStart + walk.valueEnd - walk.valueStart;
  }
  return count;
}
