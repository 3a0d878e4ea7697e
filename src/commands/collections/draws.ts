/**
 * `SRANDMEMBER`, `HRANDFIELD` and `ZRANDMEMBER`: `… key [count [WITHVALUES | WITHSCORES]]`. An item is read once, however often it
 * is drawn: each reading may copy its page.
 */
import { bytesIn, type Span } from "../../collections/node.js";
import { readScore, SCORE_BYTES } from "../../collections/sorted-set.js";
import type { Tree } from "../../collections/tree.js";
import { uint32s } from "../../core/columns.js";
import { MinikeyError } from "../../core/errors.js";
import { countUpTo, type Work } from "../../core/work.js";
import { syntaxError } from "../errors.js";
import { DoubleReply, LongList, type Reply } from "../reply.js";
import { isWord, numberArg, seedOf } from "../spec.js";
import { ITEM_WEIGHT, stepwise, weightOfTaking } from "../stepwise.js";
import type { Args, LastingView, Steps, Weigh } from "../types.js";
import { shortOrLong } from "./item-replies.js";
import { readSortedSet, readTree, spanReply } from "./open.js";
import { choosePositions, itemsAt, positionSet, randomNumbers } from "./random-items.js";
import { checkReplyBytes, REPLY_ITEMS_MAX } from "./reply-size.js";

type Drawable = "set" | "hash" | "zset";

/** The word that asks for pairs. */
const PAIRS_OPTION = { set: undefined, hash: "WITHVALUES", zset: "WITHSCORES" } as const;

/** So many different items, or, when it is negative, so many that may be the same. */
function countOf(args: Args): number {
  const count = args.count > 2 ? numberArg(args, 2) : 1;
  if (count >= -REPLY_ITEMS_MAX) return count;
  throw new MinikeyError(
    "OUT_OF_RANGE",
    `value is out of range, value must between -${REPLY_ITEMS_MAX} and 2^63 - 1`,
  );
}

function checkDraw(type: Drawable, args: Args): void {
  const option = PAIRS_OPTION[type];
  if (option === undefined && args.count > 3) throw syntaxError();
  countOf(args);
  if (option === undefined || args.count < 4) return;
  if (args.count > 4 || !isWord(args, 3, option)) throw syntaxError();
}

const weighDraw: Weigh = (view, seededArgs) => {
  const { rest: args } = seedOf(seededArgs);
  const count = countOf(args);
  return count < 0 ? ITEM_WEIGHT.edited * -count : weightOfTaking(view, args.key(1), count);
};

interface Draws {
  /** Each once, in order. */
  readonly positions: readonly number[];
  readonly count: number;
  /** Which of the positions draw `i` is. */
  readonly indexAt: (i: number) => number;
}

function differentDraws(size: number, count: number, seed: number): Draws {
  const positions = choosePositions(size, count, seed);
  return { positions, count: positions.length, indexAt: (i) => i };
}

function* independentDraws(size: number, count: number, seed: number): Work<Draws> {
  const below = randomNumbers(seed);
  const draws = uint32s(count);
  const chosen = positionSet(size, count);
  yield* countUpTo(count, (i) => {
    draws[i] = below(size);
    chosen.add(draws[i]);
  });
  const positions = chosen.inOrder();
  yield* countUpTo(count, (i) => (draws[i] = indexIn(positions, draws[i])));
  return { positions, count, indexAt: (i) => draws[i] };
}

function indexIn(positions: readonly number[], position: number): number {
  let [low, high] = [0, positions.length - 1];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (positions[middle] < position) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Throws `VALUE_TOO_LARGE`. */
function* repliesOf(type: Drawable, tree: Tree, draws: Draws, hasPairs: boolean): Work<LongList> {
  const { positions, count, indexAt } = draws;
  const withValues = hasPairs && type === "hash";
  const headBytes = type === "zset" ? SCORE_BYTES : 0;
  const items = yield* itemsAt(tree, positions, { withValues, headBytes });
  const keyOf = (i: number): Span => items.at(withValues ? 2 * indexAt(i) : indexAt(i));
  const valueOf = (i: number): Span => items.at(2 * indexAt(i) + 1);
  const nameOf = (i: number): Span => {
    const { bytes, start, end } = keyOf(i);
    return { bytes, start: start + headBytes, end };
  };
  let sizeBytes = 0;
  yield* countUpTo(count, (i) => (sizeBytes += bytesIn(nameOf(i)) + (withValues ? bytesIn(valueOf(i)) : 0)));
  checkReplyBytes(count, sizeBytes);
  if (!hasPairs) return new LongList(count, sizeBytes, (i) => spanReply(nameOf(i)));
  const secondOf = (i: number): Reply => {
    if (withValues) return spanReply(valueOf(i));
    const { bytes, start } = keyOf(i);
    return new DoubleReply(readScore(bytes, start));
  };
  const itemAt = (i: number): Reply => (i % 2 === 0 ? spanReply(nameOf(i / 2)) : secondOf((i - 1) / 2));
  return new LongList(2 * count, sizeBytes, itemAt, "pairs");
}

function* draw(type: Drawable, view: LastingView, seededArgs: Args): Steps {
  const { seed, rest: args } = seedOf(seededArgs);
  const key = args.key(1);
  const tree = type === "zset" ? readSortedSet(view, key)?.order : readTree(view, key, type);
  const count = countOf(args);
  if (tree === undefined || count === 0) return () => (args.count === 2 ? null : []);
  const { size } = tree;
  const draws = count < 0 ? yield* independentDraws(size, -count, seed) : differentDraws(size, count, seed);
  const replies = yield* repliesOf(type, tree, draws, args.count === 4);
  return () => (args.count === 2 ? replies.itemAt(0) : shortOrLong(replies));
}

export const drawing = (type: Drawable) => ({
  check: (args: Args) => checkDraw(type, args),
  ...stepwise(weighDraw, (view, args) => draw(type, view, args)),
});
