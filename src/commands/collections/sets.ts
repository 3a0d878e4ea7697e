/** Sets. Source: Redis 7.0, `t_set.c`. */

import { bySize, countShared, difference, intersection, Source, union } from "../../collections/algebra.js";
import { tryPut } from "../../collections/in-place.js";
import { hasItem } from "../../collections/item-path.js";
import type { Members } from "../../collections/members.js";
import { type Span, spanOf } from "../../collections/node.js";
import type { Tree } from "../../collections/tree.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Work } from "../../core/work.js";
import { syntaxError } from "../errors.js";
import { type Reply, SetReply, Slice } from "../reply.js";
import { ALL_KEYS, seedOf, TWO_KEYS } from "../spec.js";
import { ITEM_WEIGHT, saving, stepwise, weightOfTaking } from "../stepwise.js";
import type { Args, CommandSpec, KeyValueView, LastingView, Steps, Weigh, WeighedView } from "../types.js";
import { combinedWeight, type Operation, storeMembers } from "./combining.js";
import { type CollectionFields, collectionCommand, randomCommand } from "./command.js";
import { countArg, countedKeys, isOption, keyCountArg } from "./count-args.js";
import { drawing } from "./draws.js";
import { answeringEach, counting, itemByItem } from "./item-by-item.js";
import { allOf, poppedReply, readingRow, stringsList, stringsReply } from "./item-replies.js";
import { hasWords, type InPlaceForm, pathToName, removingName, withInPlace } from "./one-item.js";
import { borrowTree, forManySearches, readTree, spanArg, spanReply, TreeEdit } from "./open.js";
import { removingAt } from "./positions.js";
import { choosePositions, itemsAt } from "./random-items.js";
import { distinctKeys, type KeyArgs } from "./repeated-keys.js";
import { checkScanCursor, countScanned, scanItems } from "./scan-items.js";

const NO_VALUE = spanOf(EMPTY_BYTES);

const read = (view: WeighedView, args: Args): Tree | undefined => borrowTree(view, args.key(1), "set");

const hasMember = (set: Tree | undefined, member: Span): boolean => set?.seek(member).isFound === true;

// --- One set ---

const ADD = itemByItem(1, (view, args) => {
  const edit = new TreeEdit(view, args.key(1), "set");
  return counting(edit, (i) => {
    const member = spanArg(args, i);
    return !edit.tree.seek(member).isFound && edit.tree.put(member, NO_VALUE);
  });
});

const ADD_IN_PLACE: InPlaceForm = {
  type: "set",
  hasOneItem: hasWords(3),
  run(set, args) {
    const path = pathToName(set, "set", args);
    if (hasItem(path)) return 0;
    return tryPut(set, path, spanArg(args, 2), NO_VALUE) ? 1 : undefined;
  },
};

const REMOVE = itemByItem(1, (view, args) => {
  const edit = new TreeEdit(view, args.key(1), "set");
  return counting(edit, (i) => edit.tree.remove(spanArg(args, i)));
});

const ARE_MEMBERS = answeringEach((view, args) => {
  const set = readTree(view, args.key(1), "set", forManySearches);
  return (i) => (hasMember(set, spanArg(args, i)) ? 1 : 0);
});

/** `SMOVE source destination member` */
function move(view: KeyValueView, args: Args): Reply {
  const source = new TreeEdit(view, args.key(1), "set");
  if (source.before === undefined) return 0;
  const target = new TreeEdit(view, args.key(2), "set");
  const member = spanArg(args, 3);
  if (!hasMember(source.before, member)) return 0;
  if (args.key(1) === args.key(2)) return 1;
  source.tree.remove(member);
  source.save();
  if (hasMember(target.before, member)) return 1;
  target.tree.put(member, NO_VALUE);
  target.save();
  return 1;
}

// --- At random ---

/** `SPOP key [count]` */
function checkPop(args: Args): void {
  if (args.count > 3) throw syntaxError();
  if (args.count === 3) countArg(args, 2);
}

const weighPop: Weigh = (view, seededArgs) => {
  const { rest: args } = seedOf(seededArgs);
  return weightOfTaking(view, args.key(1), args.count === 3 ? countArg(args, 2) : 1);
};

function* pop(view: LastingView, seededArgs: Args): Steps {
  const { seed, rest: args } = seedOf(seededArgs);
  const hasCount = args.count === 3;
  const edit = new TreeEdit(view, args.key(1), "set");
  const { before, tree } = edit;
  const positions = choosePositions(before?.size ?? 0, hasCount ? countArg(args, 2) : 1, seed);
  if (before === undefined || positions.length === 0) return () => (hasCount ? new SetReply([]) : null);
  const popped = yield* itemsAt(before, positions);
  yield* removingAt(tree, positions);
  return saving(edit, hasCount ? poppedReply(stringsList(popped, "set")) : spanReply(popped.at(0)));
}

// --- Several sets ---

/** Each key once; the first of a difference may also be among those that are taken from it. Throws when one is no set. */
function sourcesAt(view: LastingView, args: Args, keys: KeyArgs, operation: Operation): readonly Source[] {
  const { first, count } = keys;
  const distinct =
    operation === "difference"
      ? [args.key(first), ...distinctKeys(args, { first: first + 1, count: count - 1 })]
      : distinctKeys(args, keys);
  return distinct.map((key) => new Source(readTree(view, key, "set")));
}

const COMBINING: Readonly<Record<Operation, (sources: readonly Source[]) => Work<Members>>> = {
  union,
  intersection: (sources) => intersection(bySize(sources)),
  difference,
};

/** `SUNION key [key …]`, or `SUNIONSTORE destination key [key …]`. */
function combining(
  operation: Operation,
  result: "shown" | "stored",
): Pick<CommandSpec, "run" | "steps" | "weigh"> {
  const [first, itemWeight] = result === "shown" ? [1, ITEM_WEIGHT.matched] : [2, ITEM_WEIGHT.combined];
  const keysOf = (args: Args): KeyArgs => ({ first, count: args.count - first });
  return stepwise(
    (view, args) => combinedWeight(view, args, keysOf(args), operation, itemWeight),
    function* (view, args) {
      const members = yield* COMBINING[operation](sourcesAt(view, args, keysOf(args), operation));
      if (result === "shown") return () => stringsReply(members.names, "set");
      return yield* storeMembers(view, args.key(1), "set", members);
    },
  );
}

/** `SINTERCARD numkeys key [key …] [LIMIT limit]`; a limit of 0 is none. */
function parseCardinality(args: Args): { readonly keys: KeyArgs; readonly limit: number } {
  const lastKey = 1 + keyCountArg(args, 1);
  if (lastKey >= args.count) {
    throw new MinikeyError("BAD_REQUEST", "Number of keys can't be greater than number of args");
  }
  let limit = 0;
  for (let i = lastKey + 1; i < args.count; i += 2) {
    if (!isOption(args, i, "LIMIT")) throw syntaxError();
    limit = countArg(args, i + 1, 0, "LIMIT can't be negative");
  }
  return { keys: { first: 2, count: lastKey - 1 }, limit: limit || Number.POSITIVE_INFINITY };
}

const CARDINALITY = stepwise(
  (view, args) =>
    combinedWeight(view, args, parseCardinality(args).keys, "intersection", ITEM_WEIGHT.matched),
  function* (view, args) {
    const { keys, limit } = parseCardinality(args);
    const count = yield* countShared(sourcesAt(view, args, keys, "intersection"), limit);
    return () => count;
  },
);

// --- Table ---

const set = (fields: CollectionFields): CommandSpec => collectionCommand("set", fields);

const ANY_ORDER = { tips: ["nondeterministic_output_order"] } as const;
const ANY_OUTPUT = { tips: ["nondeterministic_output"] } as const;
const COMBINE = {
  ...ANY_ORDER,
  arity: -2,
  flags: "readonly",
  keys: ALL_KEYS,
  keyAccess: "RO access",
} as const;
const STORE = {
  arity: -3,
  flags: "write denyoom",
  keys: ALL_KEYS,
  keyAccess: ["OW update", "RO access"],
} as const;

export const SET_COMMANDS: readonly CommandSpec[] = [
  set({
    name: "SADD",
    opcode: 360,
    arity: -3,
    flags: "write denyoom fast",
    keyAccess: "RW insert",
    summary: "Add one or more members to a set",
    ...withInPlace(ADD_IN_PLACE, ADD),
  }),
  set({
    name: "SREM",
    opcode: 361,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Remove one or more members from a set",
    ...withInPlace(removingName("set"), REMOVE),
  }),
  set({
    name: "SMOVE",
    opcode: 362,
    arity: 4,
    flags: "write fast",
    keys: TWO_KEYS,
    keyAccess: ["RW access delete", "RW insert"],
    summary: "Move a member from one set to another",
    run: move,
  }),
  ...randomCommand("set", {
    name: "SPOP",
    opcode: 363,
    arity: -2,
    flags: "write fast",
    keyAccess: "RW access delete",
    ...ANY_OUTPUT,
    summary: "Remove and return one or multiple random members from a set",
    check: checkPop,
    ...stepwise(weighPop, pop),
  }),
  set({
    name: "SISMEMBER",
    opcode: 364,
    arity: 3,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Determine if a given value is a member of a set",
    run: (view, args) => (hasMember(read(view, args), spanArg(args, 2)) ? 1 : 0),
  }),
  set({
    name: "SMISMEMBER",
    opcode: 365,
    arity: -3,
    flags: "readonly fast",
    keyAccess: "RO access",
    summary: "Returns the membership associated with the given elements for a set",
    ...ARE_MEMBERS,
  }),
  set({
    name: "SCARD",
    opcode: 366,
    arity: 2,
    flags: "readonly fast",
    keyAccess: "RO",
    summary: "Get the number of members in a set",
    run: (view, args) => read(view, args)?.size ?? 0,
  }),
  set({
    name: "SMEMBERS",
    opcode: 367,
    arity: 2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_ORDER,
    summary: "Get all the members in a set",
    ...readingRow((view, args) => {
      const members = read(view, args);
      return [members, allOf(members, "keys")];
    }, "set"),
  }),
  set({
    name: "SSCAN",
    opcode: 368,
    arity: -3,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_OUTPUT,
    summary: "Incrementally iterate Set elements",
    check: checkScanCursor,
    countRead: countScanned,
    run: (view, args) =>
      scanItems(read(view, args), args, ({ keyStart, keyEnd }, bytes) => [
        new Slice(bytes, keyStart, keyEnd),
      ]),
  }),
  ...randomCommand("set", {
    name: "SRANDMEMBER",
    opcode: 369,
    arity: -2,
    flags: "readonly",
    keyAccess: "RO access",
    ...ANY_OUTPUT,
    summary: "Get one or multiple random members from a set",
    ...drawing("set"),
  }),
  set({
    ...COMBINE,
    name: "SINTER",
    opcode: 370,
    summary: "Intersect multiple sets",
    ...combining("intersection", "shown"),
  }),
  set({
    name: "SINTERCARD",
    opcode: 371,
    arity: -3,
    flags: "readonly movablekeys",
    keys: countedKeys(1),
    keyAccess: "RO access",
    summary: "Intersect multiple sets and return the cardinality of the result",
    check: (args) => {
      parseCardinality(args);
    },
    ...CARDINALITY,
  }),
  set({
    ...STORE,
    name: "SINTERSTORE",
    opcode: 372,
    keyAccess: ["RW update", "RO access"],
    summary: "Intersect multiple sets and store the resulting set in a key",
    ...combining("intersection", "stored"),
  }),
  set({
    ...COMBINE,
    name: "SUNION",
    opcode: 373,
    summary: "Add multiple sets",
    ...combining("union", "shown"),
  }),
  set({
    ...STORE,
    name: "SUNIONSTORE",
    opcode: 374,
    summary: "Add multiple sets and store the resulting set in a key",
    ...combining("union", "stored"),
  }),
  set({
    ...COMBINE,
    name: "SDIFF",
    opcode: 375,
    summary: "Subtract multiple sets",
    ...combining("difference", "shown"),
  }),
  set({
    ...STORE,
    name: "SDIFFSTORE",
    opcode: 376,
    summary: "Subtract multiple sets and store the resulting set in a key",
    ...combining("difference", "stored"),
  }),
];
