/** Sets. Source: Redis 7.0, `t_set.c`. */

import { MemberTable } from "../../collections/member-table.js";
import { type Span, spanOf } from "../../collections/node.js";
import { wholeOfKeys } from "../../collections/record.js";
import type { Tree } from "../../collections/tree.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { listOf } from "../../core/lists.js";
import { syntaxError } from "../errors.js";
import { type Reply, SetReply, Slice } from "../reply.js";
import { ALL_KEYS, seedOf, TWO_KEYS } from "../spec.js";
import type { Args, CommandSpec, KeyValueView } from "../types.js";
import { type CollectionFields, collectionCommand, randomCommand } from "./command.js";
import { countArg, countedKeys, isOption, keyCountArg } from "./count-args.js";
import { counting, itemByItem } from "./item-by-item.js";
import { isWorthTable, unionTable } from "./members-in-memory.js";
import { readTree, spanArg, spanReply, TreeEdit } from "./open.js";
import { removeAt } from "./positions.js";
import { choosePositions, itemsAt, randomCountArg } from "./random-items.js";
import { checkReplySize } from "./reply-size.js";
import { checkScanCursor, scanItems } from "./scan-items.js";

const NO_VALUE = spanOf(EMPTY_BYTES);

const readAt = (view: KeyValueView, args: Args, i: number): Tree | undefined =>
  readTree(view, args.key(i), "set");

const read = (view: KeyValueView, args: Args): Tree | undefined => readAt(view, args, 1);

const hasMember = (set: Tree | undefined, member: Span): boolean => set?.seek(member).isFound === true;

function* membersOf(set: Tree, from = 0): IterableIterator<Span> {
  const walk = set.walk(from);
  while (walk.advance()) yield { bytes: walk.bytes, start: walk.keyStart, end: walk.keyEnd };
}

const membersReply = (members: Iterable<Span>): SetReply => new SetReply(Array.from(members, spanReply));

// --- One set ---

const ADD = itemByItem(1, (view, args) => {
  const edit = new TreeEdit(view, args.key(1), "set");
  return counting(edit, (i) => {
    const member = spanArg(args, i);
    return !edit.tree.seek(member).isFound && edit.tree.put(member, NO_VALUE);
  });
});

const REMOVE = itemByItem(1, (view, args) => {
  const edit = new TreeEdit(view, args.key(1), "set");
  return counting(edit, (i) => edit.tree.remove(spanArg(args, i)));
});

function areMembers(view: KeyValueView, args: Args): Reply {
  const set = read(view, args);
  return listOf(args.count - 2, (i) => (hasMember(set, spanArg(args, i + 2)) ? 1 : 0));
}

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

/** `SPOP key [count]`, `SRANDMEMBER key [count]` */
const checkRandom =
  (parseCount: (args: Args, i: number) => number) =>
  (args: Args): void => {
    if (args.count > 3) throw syntaxError();
    if (args.count === 3) parseCount(args, 2);
  };

function membersAt(set: Tree, positions: readonly number[]): Slice[] {
  const members = itemsAt(positions, (position) => {
    const [member] = membersOf(set, position);
    return spanReply(member);
  });
  checkReplySize(members);
  return members;
}

function pop(view: KeyValueView, seededArgs: Args): Reply {
  const { seed, rest: args } = seedOf(seededArgs);
  const hasCount = args.count === 3;
  const edit = new TreeEdit(view, args.key(1), "set");
  const { before, tree } = edit;
  if (before === undefined) return hasCount ? new SetReply([]) : null;
  const positions = choosePositions(before.size, hasCount ? countArg(args, 2) : 1, seed);
  const popped = membersAt(before, positions);
  removeAt(tree, positions);
  if (positions.length > 0) edit.save();
  return hasCount ? new SetReply(popped) : popped[0];
}

function choose(view: KeyValueView, seededArgs: Args): Reply {
  const { seed, rest: args } = seedOf(seededArgs);
  const hasCount = args.count === 3;
  const set = read(view, args);
  if (set === undefined) return hasCount ? [] : null;
  const chosen = membersAt(set, choosePositions(set.size, hasCount ? randomCountArg(args, 2) : 1, seed));
  return hasCount ? chosen : chosen[0];
}

// --- Several sets ---

/** The members that sets have together, `countMax` at most where there may be a limit. Undefined: a key that is not there. */
type Combine = (sets: readonly (Tree | undefined)[], countMax: number) => Span[];

/** Of the sets at arguments `first` to `last`; throws when one of them is something else. */
function combined(
  view: KeyValueView,
  args: Args,
  [first, last]: readonly [number, number],
  combine: Combine,
  countMax = Number.POSITIVE_INFINITY,
): Span[] {
  const sets = listOf(last - first + 1, (i) => readAt(view, args, first + i));
  return combine(sets, countMax);
}

function filterMembers(set: Tree, countMax: number, isIn: (member: Span) => boolean): Span[] {
  const members: Span[] = [];
  const walk = set.walk(0);
  while (members.length < countMax && walk.advance()) {
    const member = { bytes: walk.bytes, start: walk.keyStart, end: walk.keyEnd };
    if (isIn(member)) members.push(member);
  }
  return members;
}

/** Tells whether something is a member, about so many times. */
function memberTest(set: Tree, times: number): (member: Span) => boolean {
  if (!isWorthTable(set, times)) return (member) => hasMember(set, member);
  const table = new MemberTable(set.size);
  for (const member of membersOf(set)) table.add(member);
  return (member) => table.find(member) >= 0;
}

/** The members of `first` that are in all others, or in none. Set by set, unless a few may be enough. */
function sift(first: Tree, others: readonly Tree[], countMax: number, staysIfIn: boolean): Span[] {
  if (countMax < first.size) {
    const stays = (member: Span) => others.every((set) => hasMember(set, member) === staysIfIn);
    return filterMembers(first, countMax, stays);
  }
  let members = filterMembers(first, countMax, () => true);
  for (const set of others) {
    const isIn = memberTest(set, members.length);
    members = members.filter((member) => isIn(member) === staysIfIn);
  }
  return members;
}

const intersect: Combine = (sets, countMax) => {
  const present = sets.filter((set) => set !== undefined);
  if (present.length < sets.length) return [];
  const [smallest, ...others] = present.sort((a, b) => a.size - b.size);
  return sift(smallest, others, countMax, true);
};

const subtract: Combine = ([first, ...others], countMax) =>
  first === undefined
    ? []
    : sift(
        first,
        others.filter((set) => set !== undefined),
        countMax,
        false,
      );

const unite: Combine = (sets) => {
  const present = sets.filter((set) => set !== undefined);
  const table = unionTable(present);
  for (const set of present) for (const member of membersOf(set)) table.add(member);
  return table.members;
};

const answer =
  (combine: Combine) =>
  (view: KeyValueView, args: Args): Reply =>
    membersReply(combined(view, args, [1, args.count - 1], combine));

/** `SUNIONSTORE destination key [key …]`: in the place of whatever the destination holds. */
const store =
  (combine: Combine) =>
  (view: KeyValueView, args: Args): Reply => {
    const members = combined(view, args, [2, args.count - 1], combine);
    const target = args.key(1);
    if (members.length === 0) view.delete(target);
    else {
      const { bytes, start, end } = wholeOfKeys(members);
      view.set(target, "set", bytes, start, end, 0);
    }
    return members.length;
  };

/** `SINTERCARD numkeys key [key …] [LIMIT limit]`; a limit of 0 is none. */
function parseCardinality(args: Args): { readonly lastKey: number; readonly limit: number } {
  const lastKey = 1 + keyCountArg(args, 1);
  if (lastKey >= args.count) {
    throw new MinikeyError("BAD_REQUEST", "Number of keys can't be greater than number of args");
  }
  let limit = 0;
  for (let i = lastKey + 1; i < args.count; i += 2) {
    if (!isOption(args, i, "LIMIT")) throw syntaxError();
    limit = countArg(args, i + 1, 0, "LIMIT can't be negative");
  }
  return { lastKey, limit: limit || Number.POSITIVE_INFINITY };
}

function countShared(view: KeyValueView, args: Args): Reply {
  const { lastKey, limit } = parseCardinality(args);
  return combined(view, args, [2, lastKey], intersect, limit).length;
}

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
    ...ADD,
  }),
  set({
    name: "SREM",
    opcode: 361,
    arity: -3,
    flags: "write fast",
    keyAccess: "RW delete",
    summary: "Remove one or more members from a set",
    ...REMOVE,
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
    check: checkRandom(countArg),
    run: pop,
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
    run: areMembers,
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
    run: (view, args) => {
      const members = read(view, args);
      return membersReply(members === undefined ? [] : membersOf(members));
    },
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
    check: checkRandom(randomCountArg),
    run: choose,
  }),
  set({
    ...COMBINE,
    name: "SINTER",
    opcode: 370,
    summary: "Intersect multiple sets",
    run: answer(intersect),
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
    run: countShared,
  }),
  set({
    ...STORE,
    name: "SINTERSTORE",
    opcode: 372,
    keyAccess: ["RW update", "RO access"],
    summary: "Intersect multiple sets and store the resulting set in a key",
    run: store(intersect),
  }),
  set({ ...COMBINE, name: "SUNION", opcode: 373, summary: "Add multiple sets", run: answer(unite) }),
  set({
    ...STORE,
    name: "SUNIONSTORE",
    opcode: 374,
    summary: "Add multiple sets and store the resulting set in a key",
    run: store(unite),
  }),
  set({ ...COMBINE, name: "SDIFF", opcode: 375, summary: "Subtract multiple sets", run: answer(subtract) }),
  set({
    ...STORE,
    name: "SDIFFSTORE",
    opcode: 376,
    summary: "Subtract multiple sets and store the resulting set in a key",
    run: store(subtract),
  }),
];
