/**
 * Values on their way out of the database and back, whatever their type: for exports, loads and imports.
 *
 * | command | arguments | reply |
 * | --- | --- | --- |
 * | `KV.ITEMS` | key after bytes [`STRICT`] | null or [type, version, expiresAtMs, value, after] |
 * | `KV.FILL` | key type condition version expiresAtMs-or-ttl after items [more …] | as `KV.PUT` |
 *
 * `KV.ITEMS` answers as `KV.GET`, but of a large collection no more than about so many bytes, from the item on that has
 * `after` others before it; then it says where to go on, and 0 at the end. With `STRICT` the value is null
 * where it would have more than those bytes. `KV.FILL` puts such items in the place of what the key holds, or, with `after`,
 * behind the first so many. It may be sent again. Its items may be cut into several arguments anywhere (fill-size.ts).
 */
import { checkLeaf, itemsOf } from "../../collections/items.js";
import { countOf, type NodeBytes, type Span } from "../../collections/node.js";
import { partAt } from "../../collections/parts.js";
import { itemsOfWhole, itemTree, recordOf, SHAPES } from "../../collections/record.js";
import { EditableStream } from "../../collections/stream.js";
import { checkStreamItems } from "../../collections/stream-fill.js";
import { hasZeroId } from "../../collections/stream-layout.js";
import { MinikeyError } from "../../core/errors.js";
import { type CollectionType, isCollection, VALUE_TYPES } from "../../core/value-types.js";
import { atOnce, TREE_ITEMS_A_STEP, visitAll, type Work } from "../../core/work.js";
import type { Limits } from "../check.js";
import { invalidExpireTime, notAnInteger, syntaxError } from "../errors.js";
import { type Reply, Slice } from "../reply.js";
import { command, isWord, numberArg, ONE_KEY, withJoinedArguments } from "../spec.js";
import type {
  Args,
  CommandSpec,
  EventualRule,
  KeyValueView,
  LastingView,
  Steps,
  WeighedView,
} from "../types.js";
import { checkConditionArgs, checkFoundVersion, EXPIRY_ARG, withExpiryMoment } from "../versioned.js";
import { COLLECTION_FACTS } from "./collection-types.js";
import { countArg } from "./count-args.js";
import { checkFillSize, PART_BYTES_MAX } from "./fill-size.js";
import {
  collectionsOf,
  noCollections,
  readStream,
  replaceCollection,
  SortedSetEdit,
  spanArg,
  TreeEdit,
} from "./open.js";

const STRICT_ARG = 4;

function checkItems(args: Args): void {
  const isStrict = args.count === STRICT_ARG + 1 && isWord(args, STRICT_ARG, "STRICT");
  if (args.count > STRICT_ARG && !isStrict) throw syntaxError();
  countArg(args, 2);
  if (countArg(args, 3, 1) > PART_BYTES_MAX) {
    throw new MinikeyError("OUT_OF_RANGE", `KV.ITEMS tells ${PART_BYTES_MAX} bytes at once at most`);
  }
}

function runItems(view: KeyValueView, args: Args): Reply {
  const entry = view.get(args.key(1));
  if (entry === undefined) return null;
  const { type, version, expiresAtMs } = entry;
  if (!isCollection(type) || view.collections === undefined) {
    return [type, version, expiresAtMs, valueReply(entry, args), 0];
  }
  const pages = view.collections.pagesOf(args.key(1));
  const { leaf, next } = partAt(type, entry, pages, numberArg(args, 2), numberArg(args, 3));
  return [type, version, expiresAtMs, valueReply(leaf, args), next];
}

const valueReply = ({ bytes, start, end }: Span, args: Args): Reply =>
  args.count > STRICT_ARG && end - start > numberArg(args, 3) ? null : new Slice(bytes, start, end);

const AFTER_ARG = 6;
const ITEMS_ARG = 7;

function typeArg(args: Args): CollectionType {
  const type = VALUE_TYPES.find((name) => isWord(args, 2, name.toUpperCase()));
  if (type === undefined || !isCollection(type)) throw syntaxError();
  return type;
}

function checkFill(args: Args, { valueBytesMax }: Limits): void {
  const type = typeArg(args);
  checkConditionArgs(args);
  if (numberArg(args, EXPIRY_ARG) < 0 || numberArg(args, AFTER_ARG) < 0) throw notAnInteger();
  if (numberArg(args, EXPIRY_ARG) > Number.MAX_SAFE_INTEGER) throw invalidExpireTime("kv.fill");
  checkLeaf(type, spanArg(args, ITEMS_ARG));
  checkFillSize(type, spanArg(args, ITEMS_ARG), valueBytesMax);
  if (type === "stream") checkIds(spanArg(args, ITEMS_ARG));
}

function checkIds(leaf: Span): void {
  for (const { name } of itemsOf("stream", leaf)) {
    if (hasZeroId(name)) throw new MinikeyError("BAD_REQUEST", "the ID of an entry must be greater than 0-0");
  }
}

/** In steps: one part may have a million items, as that of an HTTP `PUT` does (docs/adr/0041). */
function* filling(view: LastingView, args: Args): Steps {
  const key = args.key(1);
  const type = typeArg(args);
  const after = numberArg(args, AFTER_ARG);
  const old = view.get(key);
  const expiresAtMs = numberArg(args, EXPIRY_ARG);
  // The items before these have expired.
  if (after > 0 && old === undefined && expiresAtMs !== 0 && expiresAtMs <= view.nowMs) return () => [0, 0];
  checkFoundVersion(args, old?.version);
  if (after > 0) checkBefore(view, args, type, after);
  if (type === "stream") {
    checkStreamItems(itemsOf(type, spanArg(args, ITEMS_ARG)), after > 0 ? readStream(view, key) : undefined);
  }
  if (after > 0) {
    const finish = yield* puttingItems(view, args, type, after);
    return (target) => {
      collectionsOf(target).put(key, type, finish(), old?.expiresAtMs ?? 0);
      return [0, target.get(key)?.version ?? 0];
    };
  }
  const withoutKey = { get: () => undefined, collections: collectionsOf(view) };
  const record = (yield* puttingItems(withoutKey, args, type, 0))();
  return (target) => {
    replaceCollection(target, key, type, record, 0);
    const dueVersion = expiresAtMs === 0 ? undefined : target.setExpiry(key, expiresAtMs);
    return [old === undefined ? 1 : 0, dueVersion ?? target.get(key)?.version ?? 0];
  };
}

/** Further items belong behind those that a collection has already. */
function checkBefore(view: LastingView, args: Args, type: CollectionType, after: number): void {
  const entry = view.get(args.key(1));
  const { collections } = view;
  const isThere = entry?.type === type && collections !== undefined;
  const size = isThere ? itemTree(type, entry, collections.pagesOf(args.key(1))).size : 0;
  if (size >= after) return;
  throw new MinikeyError(
    "BAD_REQUEST",
    `these items belong behind ${after} others of a ${type}, and the key has ${size}: store those first`,
  );
}

/** Ends with what writes the changed pages, and gives the key's record. */
function* puttingItems(
  source: WeighedView,
  args: Args,
  type: CollectionType,
  after: number,
): Work<() => NodeBytes> {
  const key = args.key(1);
  const leaf = spanArg(args, ITEMS_ARG);
  const items = itemsOf(type, leaf);
  if (type === "zset") {
    const { set } = new SortedSetEdit(source, key);
    yield* visitAll(items, ({ name, score }) => set.put(name, score, set.scoreOf(name)), TREE_ITEMS_A_STEP);
    return () => recordOf(set.finish());
  }
  const { tree } = new TreeEdit(source, key, type);
  if (type === "stream") yield* new EditableStream(tree).filling(items);
  else if (type === "list") {
    // Those that are there already come from the same command, sent before.
    tree.removeRange(after, tree.size);
    yield* tree.appending(itemsOfWhole(leaf));
  } else yield* visitAll(items, ({ name, value }) => tree.put(name, value), TREE_ITEMS_A_STEP);
  return () => tree.finish();
}

/** Who loads a file, or writes over HTTP, has not heard of this command. */
const refuseByName: EventualRule = (args) => {
  const refusal = noCollections(COLLECTION_FACTS[typeArg(args)].name);
  return typeof refusal === "string" ? undefined : refusal(args);
};

export const WHOLE_COMMANDS: readonly CommandSpec[] = [
  command({
    name: "KV.ITEMS",
    opcode: 180,
    arity: -4,
    keys: ONE_KEY,
    routing: "single",
    access: "read",
    needs: "collections",
    flags: ["readonly", "fast"],
    categories: ["@keyspace", "@read", "@fast"],
    group: "minikey",
    summary: "Get a value with its type, version and expiry; a large collection in parts",
    check: checkItems,
    run: runItems,
  }),
  command({
    name: "KV.FILL",
    opcode: 181,
    arity: -8,
    keys: ONE_KEY,
    // Of what the key holds it tells no more than `KV.PUT` and `RPUSH` do: its version and its size.
    keyAccess: ["RW update"],
    routing: "single",
    access: "write",
    eventual: refuseByName,
    needs: "collections",
    flags: ["write", "denyoom"],
    categories: ["@keyspace", "@write", "@slow"],
    group: "minikey",
    summary: "Set a collection as a whole or in parts, under a condition, and get its version",
    checksSizes: true,
    prepare(args, rules) {
      const prepared = withExpiryMoment(withJoinedArguments(args, ITEMS_ARG), rules, "kv.fill");
      checkFill(prepared, rules);
      return prepared;
    },
    run: (view, args) => atOnce(filling(view, args))(view, args),
    steps: filling,
    weigh: (_view, args) => countOf(spanArg(args, ITEMS_ARG), SHAPES[typeArg(args)]),
  }),
];
