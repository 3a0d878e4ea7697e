/** The pages of a command about one named item are found by going down its trees, for a fraction of what dry runs cost (docs/adr/0053). */
import type { Shape, Span } from "../../collections/node.js";
import { SHAPES } from "../../collections/record.js";
import { MEMBERS_SHAPE, ORDER_SHAPE, orderKey, readScore } from "../../collections/sorted-set.js";
import { seekInLeaf } from "../../collections/tree.js";
import { spanArg } from "../../commands/collections/open.js";
import { parseDouble } from "../../commands/numbers/double-text.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import type { CollectionType } from "../../core/value-types.js";
import { type ColdSource, ColdTrees } from "./cold-trees.js";
import { type Rounds, together } from "./rounds.js";

type Follow = (trees: ColdTrees, args: Args) => Rounds<unknown>;

const finding =
  (shape: Shape): Follow =>
  (trees, args) =>
    trees.loadingItem(shape, spanArg(args, 2));

const removing =
  (shape: Shape): Follow =>
  (trees, args) =>
    trees.loadingToRemove(shape, spanArg(args, 2));

function* scoreOf(trees: ColdTrees, member: Span): Rounds<number | undefined> {
  const leaf = yield* trees.loadingLeaf(MEMBERS_SHAPE, member);
  const spot = leaf && seekInLeaf(leaf, MEMBERS_SHAPE, member);
  return spot?.isFound === true ? readScore(spot.value.bytes, spot.value.start) : undefined;
}

function* ranking(trees: ColdTrees, args: Args): Rounds {
  const member = spanArg(args, 2);
  const score = yield* scoreOf(trees, member);
  if (score !== undefined) yield* trees.loadingItem(ORDER_SHAPE, orderKey(score, member));
}

function* removingScored(trees: ColdTrees, args: Args): Rounds {
  const member = spanArg(args, 2);
  const score = yield* scoreOf(trees, member);
  if (score === undefined) return;
  yield* together([
    trees.loadingToRemove(MEMBERS_SHAPE, member),
    trees.loadingToRemove(ORDER_SHAPE, orderKey(score, member)),
  ]);
}

function* scoring(trees: ColdTrees, args: Args, how: "to" | "by"): Rounds {
  const number = spanArg(args, 2);
  const given = parseDouble(number.bytes, number.start, number.end);
  if (given === undefined) return;
  const member = spanArg(args, 3);
  const old = yield* scoreOf(trees, member);
  const score = how === "by" ? given + (old ?? 0) : given;
  if (score === old) return;
  const adding = trees.loadingItem(ORDER_SHAPE, orderKey(score, member));
  if (old === undefined) yield* adding;
  else yield* together([adding, trees.loadingToRemove(ORDER_SHAPE, orderKey(old, member))]);
}

/** `argCount`: with one item, and no option. */
const ways = (names: string, type: CollectionType, argCount: number, follow: Follow) =>
  names.split(" ").map((name) => [name, { type, argCount, follow }] as const);

const WAYS = new Map([
  ...ways("HGET HMGET HEXISTS HSTRLEN", "hash", 3, finding(SHAPES.hash)),
  ...ways("HSET HMSET HSETNX HINCRBY HINCRBYFLOAT", "hash", 4, finding(SHAPES.hash)),
  ...ways("HDEL", "hash", 3, removing(SHAPES.hash)),
  ...ways("SADD SISMEMBER SMISMEMBER", "set", 3, finding(SHAPES.set)),
  ...ways("SREM", "set", 3, removing(SHAPES.set)),
  ...ways("ZSCORE ZMSCORE", "zset", 3, finding(MEMBERS_SHAPE)),
  ...ways("ZRANK ZREVRANK", "zset", 3, ranking),
  ...ways("ZREM", "zset", 3, removingScored),
  ...ways("ZADD", "zset", 4, (trees, args) => scoring(trees, args, "to")),
  ...ways("ZINCRBY", "zset", 4, (trees, args) => scoring(trees, args, "by")),
]);

/** Undefined for a command that needs dry runs. */
export function wayToItem(source: ColdSource, spec: CommandSpec, args: Args): Rounds<unknown> | undefined {
  const way = WAYS.get(spec.name);
  return way?.argCount === args.count
    ? way.follow(new ColdTrees(source, args.key(1), way.type), args)
    : undefined;
}
