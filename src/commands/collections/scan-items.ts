/** `HSCAN`, `SSCAN` and `ZSCAN`. Source: Redis 7.0, `db.c` (`scanGenericCommand`). */
import type { Cursor } from "../../collections/node.js";
import { readScore, SCORE_BYTES, type SortedSet } from "../../collections/sorted-set.js";
import type { Tree } from "../../collections/tree.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { syntaxError } from "../errors.js";
import { Glob, patternArg } from "../glob/glob.js";
import { parseCursor } from "../listing/scan.js";
import { formatDouble } from "../numbers/double-text.js";
import { type Reply, Slice } from "../reply.js";
import { isWord, numberArg } from "../spec.js";
import { itemCountAt } from "../stepwise.js";
import type { Args, WeighedView } from "../types.js";

const COUNT_DEFAULT = 10;

// These three decide replies inside transactions, which every replica must come to alike.
/** A call ends with the leaf in which it reaches so many items, or so many bytes: some milliseconds. */
const COUNT_MAX = 10_000;
const SCANNED_BYTES_MAX = 4 * 1024 * 1024;
/** A field may have megabytes, and a search takes a step for each of them and each 32 of these. */
const WILD_SEGMENT_BYTES_MAX = 256;

/** Of `key cursor [MATCH pattern] [COUNT count]`; Redis looks at the rest when there is something to scan. */
export function checkScanCursor(args: Args): void {
  parseCursor(args.text(2));
}

function parseWords(args: Args): { readonly count: number; readonly pattern: Key } {
  let count = COUNT_DEFAULT;
  let pattern = "*";
  for (let i = 3; i < args.count; i += 2) {
    if (i + 1 >= args.count) throw syntaxError();
    if (isWord(args, i, "COUNT")) {
      count = numberArg(args, i + 1);
      if (count < 1) throw syntaxError();
    } else if (isWord(args, i, "MATCH")) pattern = patternArg(args, i + 1);
    else throw syntaxError();
  }
  return { count: Math.min(count, COUNT_MAX), pattern };
}

function parseOptions(args: Args): { readonly count: number; readonly glob: Glob | undefined } {
  const { count, pattern } = parseWords(args);
  return { count, glob: pattern === "*" ? undefined : globOfItems(pattern) };
}

/** As `countRead`, but for the rest of its last leaf. */
export const countScanned = (view: WeighedView, args: Args): number =>
  Math.min(parseWords(args).count, itemCountAt(view, args.key(1)));

function globOfItems(pattern: Key): Glob {
  const glob = new Glob(pattern);
  if (glob.wildSegmentBytesMax <= WILD_SEGMENT_BYTES_MAX) return glob;
  throw new MinikeyError(
    "BAD_REQUEST",
    `between two '*', a part of a pattern with '?' or '[' matches at most ${WILD_SEGMENT_BYTES_MAX} bytes`,
  );
}

/** A small collection comes at once, as in Redis. `tree`: hashed; `show`: what an item adds to the reply. */
export function scanItems(
  tree: Tree | undefined,
  args: Args,
  show: (item: Cursor, bytes: Bytes) => readonly Reply[],
): Reply {
  if (tree === undefined) return ["0", []];
  const { count, glob } = parseOptions(args);
  const items: Reply[] = [];
  const stepsPerByte = glob?.stepsPerByte ?? 0;
  let scanned = 0;
  let scannedBytes = 0;
  const isEnough = (): boolean => scanned >= count || scannedBytes >= SCANNED_BYTES_MAX;
  const cursor = parseCursor(args.text(2));
  tree.expectScan(cursor, count, SCANNED_BYTES_MAX);
  const next = tree.scan(cursor, isEnough, (item, bytes) => {
    scanned += 1;
    // A byte that is searched counts once more for each step that it may take.
    scannedBytes += item.next - item.keyStart + stepsPerByte * (item.keyEnd - item.keyStart);
    if (glob?.matches(bytes.latin1Slice(item.keyStart, item.keyEnd)) !== false)
      items.push(...show(item, bytes));
  });
  return [String(next), items];
}

/** A small set comes in order; a larger one is gone through by its members. */
export function scanSortedSet(set: SortedSet | undefined, args: Args): Reply {
  const index = set?.index;
  if (set === undefined || index !== undefined) {
    return scanItems(index, args, ({ keyStart, keyEnd, valueStart }, bytes) => [
      new Slice(bytes, keyStart, keyEnd),
      formatDouble(readScore(bytes, valueStart)),
    ]);
  }
  const { glob } = parseOptions(args);
  const items: Reply[] = [];
  const walk = set.order.walk(0);
  while (walk.advance()) {
    const { bytes, keyStart, keyEnd } = walk;
    const memberStart = keyStart + SCORE_BYTES;
    if (glob?.matches(bytes.latin1Slice(memberStart, keyEnd)) === false) continue;
    items.push(new Slice(bytes, memberStart, keyEnd), formatDouble(readScore(bytes, keyStart)));
  }
  return ["0", items];
}
