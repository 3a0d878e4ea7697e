/** Hashes. Source: Redis 7.0, `t_hash.c`. */

import { tryPut } from "../../collections/in-place.js";
import { hasItem, valueAt } from "../../collections/item-path.js";
import { copyOfSpan, type Span, spanOf } from "../../collections/node.js";
import type { PageReader, Tree } from "../../collections/tree.js";
import { latin1ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { addInt64, type Int64, parseInt64 } from "../../core/int64.js";
import type { Work } from "../../core/work.js";
import { notAFloat, wrongArity } from "../errors.js";
import {
  addLongDoubles,
  formatLongDouble,
  type LongDouble,
  parseLongDouble,
} from "../numbers/long-double.js";
import { ITEM_BYTES_MAX, ReadSize } from "../read-size.js";
import { type ListForm, LongList, OK, type Reply, Slice } from "../reply.js";
import { integerArg } from "../spec.js";
import type { Args, CommandSpec, KeyValueView, WeighedView } from "../types.js";
import { type CollectionFields, collectionCommand, randomCommand } from "./command.js";
import { drawing } from "./draws.js";
import { answeringEach, counting, itemByItem } from "./item-by-item.js";
import { allOf, type ItemRow, readingRow } from "./item-replies.js";
import { inParts, isPartFull } from "./list-parts.js";
import { hasWords, type InPlaceForm, inPlaceOr, pathToName, removingName, withInPlace } from "./one-item.js";
import { borrowTree, forManySearches, readTree, spanArg, spanReply, TreeEdit } from "./open.js";
import { checkScanCursor, countScanned, scanItems } from "./scan-items.js";

const read = (view: WeighedView, args: Args): Tree | undefined => borrowTree(view, args.key(1), "hash");

const valueReply = (value: Span | undefined): Reply => (value === undefined ? null : spanReply(value));

function valueOf(hash: Tree | undefined, field: Span): Span | undefined {
  const spot = hash?.seek(field);
  return spot?.isFound === true ? spot.value : undefined;
}

const all = (shown: ItemRow["shown"], form: ListForm = "list") =>
  readingRow((view, args) => {
    const hash = read(view, args);
    return [hash, allOf(hash, shown)];
  }, form);

// --- Writing ---

const checkPairs =
  (name: string) =>
  (args: Args): void => {
    if (args.count % 2 !== 0) throw wrongArity(name);
  };

/** Is told how many fields are new. */
type SetReplyOf = (added: number) => Reply;

const setPairs = (replyOf: SetReplyOf) => withInPlace(setPairInPlace(replyOf), setEachPair(replyOf));

const setPairInPlace = (replyOf: SetReplyOf): InPlaceForm => ({
  type: "hash",
  hasOneItem: hasWords(4),
  run(hash, args) {
    const path = pathToName(hash, "hash", args);
    return tryPut(hash, path, spanArg(args, 2), spanArg(args, 3))
      ? replyOf(hasItem(path) ? 0 : 1)
      : undefined;
  },
});

const setEachPair = (replyOf: SetReplyOf) =>
  itemByItem(2, (view, args) => {
    const edit = new TreeEdit(view, args.key(1), "hash");
    let added = 0;
    return {
      first: 2,
      take(i) {
        if (edit.tree.put(spanArg(args, i), spanArg(args, i + 1))) added += 1;
      },
      toSave: () => edit,
      reply: () => replyOf(added),
    };
  });

function setIfAbsent(view: KeyValueView, args: Args): Reply {
  const edit = new TreeEdit(view, args.key(1), "hash");
  const field = spanArg(args, 2);
  if (edit.tree.seek(field).isFound) return 0;
  edit.tree.put(field, spanArg(args, 3));
  edit.save();
  return 1;
}

const REMOVE = itemByItem(1, (view, args) => {
  const edit = new TreeEdit(view, args.key(1), "hash");
  return counting(edit, (i) => edit.tree.remove(spanArg(args, i)));
});

/** Puts what `change` makes of the field's value, which may not be there. */
function changeValue(view: KeyValueView, args: Args, change: (old: Span | undefined) => string): Span {
  const edit = new TreeEdit(view, args.key(1), "hash");
  const field = spanArg(args, 2);
  const spot = edit.tree.seek(field);
  const value = spanOf(latin1ToBytes(change(spot.isFound ? spot.value : undefined)));
  edit.tree.put(field, value);
  edit.save();
  return value;
}

function sumOf(old: Span | undefined, by: Int64): Int64 {
  const before = old === undefined ? 0 : parseInt64(old.bytes, old.start, old.end);
  if (before === undefined) throw new MinikeyError("NOT_AN_INTEGER", "hash value is not an integer");
  const sum = addInt64(before, by);
  if (sum === undefined) throw new MinikeyError("OUT_OF_RANGE", "increment or decrement would overflow");
  return sum;
}

function increment(view: KeyValueView, args: Args): Reply {
  const by = integerArg(args, 3);
  let sum: Int64 = 0;
  changeValue(view, args, (old) => {
    sum = sumOf(old, by);
    return String(sum);
  });
  return sum;
}

const INCREMENT_IN_PLACE: InPlaceForm = {
  type: "hash",
  hasOneItem: hasWords(4),
  run(hash, args) {
    const path = pathToName(hash, "hash", args);
    const sum = sumOf(hasItem(path) ? valueAt(path) : undefined, integerArg(args, 3));
    return tryPut(hash, path, spanArg(args, 2), spanOf(latin1ToBytes(String(sum)))) ? sum : undefined;
  },
};

function floatArg(args: Args): LongDouble {
  const by = parseLongDouble(args.bytes, args.start(3), args.end(3));
  if (by === undefined) throw notAFloat();
  if (!by.finite) throw new MinikeyError("OUT_OF_RANGE", "value is NaN or Infinity");
  return by;
}

function incrementByFloat(view: KeyValueView, args: Args): Reply {
  const by = floatArg(args);
  return spanReply(
    changeValue(view, args, (old) => {
      const before = old && parseLongDouble(old.bytes, old.start, old.end);
      if (old !== undefined && before === undefined) {
        throw new MinikeyError("NOT_A_FLOAT", "hash value is not a float");
      }
      const sum = before === undefined ? by : addLongDoubles(before, by);
      if (!sum.finite) throw new MinikeyError("OUT_OF_RANGE", "increment would produce NaN or Infinity");
      return formatLongDouble(sum);
    }),
  );
}

// --- Several fields ---

const VALUES = answeringEach((view, args) => {
  const hash = readTree(view, args.key(1), "hash", forManySearches);
  const size = new ReadSize(ITEM_BYTES_MAX);
  return (i) => {
    const value = valueOf(hash, spanArg(args, i));
    if (value !== undefined) size.add(value.end - value.start);
    return valueReply(value);
  };
});

/** The same where the values turn out large. A part ends by the pages that it has read, too: these may hold other values. */
function valuesInSteps(view: WeighedView, args: Args): Work<Reply> {
  const size = new ReadSize(ITEM_BYTES_MAX);
  let pageBytes = 0;
  const copying = (pages: PageReader): PageReader => ({
    read(page) {
      const node = copyOfSpan(pages.read(page));
      pageBytes += node.end - node.start;
      return node;
    },
  });
  const hash = readTree(view, args.key(1), "hash", (pages) => forManySearches(copying(pages)));
  let next = 2;
  return inParts(() => {
    const values: Reply[] = [];
    let valueBytes = 0;
    for (
      pageBytes = 0;
      next < args.count && !isPartFull(values.length, Math.max(pageBytes, valueBytes));
      next += 1
    ) {
      const value = valueOf(hash, spanArg(args, next));
      valueBytes += value === undefined ? 0 : value.end - value.start;
      values.push(valueReply(value && withoutRestOfPage(value)));
    }
    size.add(valueBytes);
    return new LongList(values.length, valueBytes, (i) => values[i]);
  });
}

/** A reply keeps alive no more than twice what it counts. */
const withoutRestOfPage = (value: Span): Span =>
  2 * (value.end - value.start) >= value.bytes.length ? value : copyOfSpan(value);

// --- Scanning ---

function runScan(view: KeyValueView, args: Args): Reply {
  return scanItems(read(view, args), args, ({ keyStart, keyEnd, valueStart, valueEnd }, bytes) => [
    new Slice(bytes, keyStart, keyEnd),
    new Slice(bytes, valueStart, valueEnd),
  ]);
}

// --- Table ---

const hash = (fields: CollectionFields): CommandSpec => collectionCommand("hash", fields);

const ANY_ORDER = { tips: ["nondeterministic_output_order"] } as const;
const ANY_OUTPUT = { tips: ["nondeterministic_output"] } as const;

export const HASH_COMMANDS: readonly CommandSpec[] = [
  hash({
    name: "HSET",
    opcode: 300,
    arity: -4,
    flags: "write denyoom fast",
    keyAccess: "RW update",
    summary: "Set the string value of a hash field",
    check: checkPairs("hset"),
    ...setPairs((added) => added),
  }),
  hash({
    name: "HMSET",
    opcode: 301,
    arity: -4,
    flags: "write denyoom fast",
    keyAccess: "RW update",
    summary: "Set multiple hash fields to multiple values",
    check: checkPairs("hmset"),
    ...setPairs(() => OK),
  }),
  hash({
    name: "HSETNX",
    opcode: 302,
    arity: 4,
    flags: "write denyoom fast",
    keyAccess: "RW insert",
    summary: "Set the value of a hash field, only if the field does not exist",
    run: setIfAbsent,
  }),
  hash({
    name: "HDEL",
    opcode: 303,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Delete one or more hash fields",
    ...withInPlace(removingName("hash"), REMOVE),
  }),
  hash({
    name: "HINCRBY",
    opcode: 304,
    arity: 4,
    flags: "write denyoom fast",
    keyAccess: "RW access update",
    summary: "Increment the integer value of a hash field by the given number",
    check: (args) => {
      integerArg(args, 3);
    },
    run: inPlaceOr(INCREMENT_IN_PLACE, increment),
  }),
  hash({
    name: "HINCRBYFLOAT",
    opcode: 305,
    arity: 4,
    flags: "write denyoom fast",
    keyAccess: "RW access update",
    summary: "Increment the float value of a hash field by the given amount",
    check: (args) => {
      floatArg(args);
    },
    run: incrementByFloat,
  }),
  hash({
    name: "HGET",
    opcode: 306,
    arity: 3,
    flags: "readonly fast",
    keyAccess: "RO access",
    summary: "Get the value of a hash field",
    run: (view, args) => valueReply(valueOf(read(view, args), spanArg(args, 2))),
  }),
  hash({
    name: "HMGET",
    opcode: 307,
    arity: -3,
    flags: "readonly fast",
    keyAccess: "RO access",
    summary: "Get the values of all the given hash fields",
    ...VALUES,
    readInSteps: valuesInSteps,
  }),
  hash({
    name: "HEXISTS",
    opcode: 308,
    arity: 3,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Determine if a hash field exists",
    run: (view, args) => (valueOf(read(view, args), spanArg(args, 2)) === undefined ? 0 : 1),
  }),
  hash({
    name: "HSTRLEN",
    opcode: 309,
    arity: 3,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Get the length of the value of a hash field",
    run: (view, args) => {
      const value = valueOf(read(view, args), spanArg(args, 2));
      return value === undefined ? 0 : value.end - value.start;
    },
  }),
  hash({
    name: "HLEN",
    opcode: 310,
    arity: 2,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Get the number of fields in a hash",
    run: (view, args) => read(view, args)?.size ?? 0,
  }),
  hash({
    name: "HGETALL",
    opcode: 311,
    arity: 2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_ORDER,
    summary: "Get all the fields and values in a hash",
    ...all("both", "map"),
  }),
  hash({
    name: "HKEYS",
    opcode: 312,
    arity: 2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_ORDER,
    summary: "Get all the fields in a hash",
    ...all("keys"),
  }),
  hash({
    name: "HVALS",
    opcode: 313,
    arity: 2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_ORDER,
    summary: "Get all the values in a hash",
    ...all("values"),
  }),
  hash({
    name: "HSCAN",
    opcode: 314,
    arity: -3,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_OUTPUT,
    summary: "Incrementally iterate hash fields and associated values",
    check: checkScanCursor,
    countRead: countScanned,
    run: runScan,
  }),
  ...randomCommand("hash", {
    name: "HRANDFIELD",
    opcode: 315,
    arity: -2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_OUTPUT,
    summary: "Get one or multiple random fields from a hash",
    ...drawing("hash"),
  }),
];
