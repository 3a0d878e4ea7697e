/**
 * Commands that wait until there is something to take. What is here takes it, or finds nothing, and never waits: so they are
 * carried out inside MULTI and scripts. Connections repeat them (`server/resp/blocked-command.ts`).
 * Source: Redis 7.0, `t_list.c`, `t_zset.c`, `timeout.c`.
 */
import { assert } from "../../core/assert.js";
import { type Bytes, copyBytes, type Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { keyArguments } from "../key-positions.js";
import { formatDouble, parseDouble } from "../numbers/double-text.js";
import { DoubleReply, LongList, type Reply, Slice } from "../reply.js";
import { TWO_KEYS } from "../spec.js";
import { checkTimeout } from "../timeout-arg.js";
import type { Args, CommandSpec, KeyPositions, Waiting } from "../types.js";
import { collectionCommand } from "./command.js";
import { countedKeys, keyCountArg } from "./count-args.js";
import { type End, endArg, multiPop, parseMultiPop, popFromFirst } from "./list-pops.js";
import { move } from "./lists.js";
import {
  multiPop as multiPopOfSet,
  parseMultiPop as parseMultiPopOfSet,
  popFromFirst as popFromFirstSet,
} from "./sorted-sets/sorted-set-removal.js";

/** Seconds, with a fraction; in milliseconds, rounded up. */
function timeoutArg(args: Args, i: number): number {
  const seconds = parseDouble(args.bytes, args.start(i), args.end(i));
  if (seconds === undefined) {
    throw new MinikeyError("NOT_A_FLOAT", "timeout is not a float or out of range");
  }
  return checkTimeout(Math.ceil(seconds * 1000));
}

/** In memory of its own. */
function bytesOf(reply: Reply): Bytes {
  assert(reply instanceof Slice, "what is taken is bytes");
  return copyBytes(reply.bytes, reply.start, reply.end);
}

function listOf(reply: Reply): readonly Reply[] {
  if (reply instanceof LongList) return reply.toArray();
  assert(Array.isArray(reply), "what is taken comes as a list");
  return reply as readonly Reply[];
}

/** So that the first one taken is the first one again. */
const pushBack = (end: End, key: Reply, taken: readonly Reply[]): readonly (string | Bytes)[] => [
  end === "LEFT" ? "LPUSH" : "RPUSH",
  bytesOf(key),
  ...taken.toReversed().map(bytesOf),
];

/** A member that has come again meanwhile stays as it is. */
const addBack = (key: Reply, taken: readonly Reply[]): readonly (string | Bytes)[] => [
  ...["ZADD", bytesOf(key), "NX"],
  ...taken.flatMap((pair) => {
    const [member, score] = listOf(pair);
    return [score instanceof DoubleReply ? formatDouble(score.value) : bytesOf(score), bytesOf(member)];
  }),
];

// --- BLPOP, BZPOPMIN: the keys, then the timeout ---

const KEYS_BEFORE_TIMEOUT: KeyPositions = { first: 1, last: -2, step: 1 };

const LAST_IS_TIMEOUT = {
  keysIn: (args: Args) => keyArguments(KEYS_BEFORE_TIMEOUT, args),
  timeoutMs: (args: Args) => timeoutArg(args, args.count - 1),
} as const satisfies Partial<Waiting>;

const forKeyBeforeTimeout = (args: Args, key: Key): readonly string[] => [
  args.key(0),
  key,
  args.key(args.count - 1),
];

function checkLast(args: Args): void {
  timeoutArg(args, args.count - 1);
}

const POP = {
  arity: -3,
  keys: KEYS_BEFORE_TIMEOUT,
  keyAccess: "RW access delete",
  check: checkLast,
} as const;

function listPop(name: string, opcode: number, end: End, which: string): CommandSpec {
  return collectionCommand("list", {
    ...POP,
    name,
    opcode,
    flags: "write blocking",
    summary: `Remove and get the ${which} element in a list, or block until one is available`,
    run: (view, args) => popFromFirst(view, args, { keys: [1, args.count - 2], end }),
    waits: {
      ...LAST_IS_TIMEOUT,
      type: "list",
      forKey: forKeyBeforeTimeout,
      putBack(_args, reply) {
        const [key, element] = listOf(reply);
        return pushBack(end, key, [element]);
      },
    },
  });
}

function setPop(name: string, opcode: number, isHighest: boolean): CommandSpec {
  const which = isHighest ? "highest" : "lowest";
  return collectionCommand("sorted-set", {
    ...POP,
    name,
    opcode,
    flags: "write blocking fast",
    summary: `Remove and return the member with the ${which} score from one or more sorted sets, or block until one is available`,
    run: (view, args) => popFromFirstSet(view, args, [1, args.count - 2], isHighest),
    waits: {
      ...LAST_IS_TIMEOUT,
      type: "zset",
      forKey: forKeyBeforeTimeout,
      putBack(_args, reply) {
        const [key, member, score] = listOf(reply);
        return addBack(key, [[member, score]]);
      },
    },
  });
}

// --- BLMOVE, BRPOPLPUSH: what is taken is in the other list, where it is looked for when its taker has died ---

const MOVE = {
  flags: "write denyoom blocking",
  keys: TWO_KEYS,
  keyAccess: ["RW access delete", "RW insert"],
  waits: { ...LAST_IS_TIMEOUT, type: "list", keysIn: () => [1] },
} as const;

// --- BLMPOP, BZMPOP: the timeout, the number of keys, the keys ---

const TIMEOUT_FIRST = {
  arity: -5,
  flags: "write blocking movablekeys",
  keys: countedKeys(2),
  keyAccess: "RW access delete",
} as const;

const FIRST_IS_TIMEOUT = {
  keysIn: (args: Args) => keyArguments(TIMEOUT_FIRST.keys, args),
  forKey(args: Args, key: Key): readonly string[] {
    const words = Array.from({ length: args.count }, (_, i) => args.key(i));
    return [...words.slice(0, 2), "1", key, ...words.slice(3 + keyCountArg(args, 2))];
  },
  timeoutMs: (args: Args) => timeoutArg(args, 1),
} as const satisfies Partial<Waiting>;

// --- Table ---

export const BLOCKING_COMMANDS: readonly CommandSpec[] = [
  listPop("BLPOP", 347, "LEFT", "first"),
  listPop("BRPOP", 348, "RIGHT", "last"),
  collectionCommand("list", {
    ...MOVE,
    name: "BLMOVE",
    opcode: 349,
    arity: 6,
    summary:
      "Pop an element from a list, push it to another list and return it; or block until one is available",
    check(args) {
      endArg(args, 3);
      endArg(args, 4);
      checkLast(args);
    },
    run: (view, args) => move(view, args, endArg(args, 3), endArg(args, 4)),
  }),
  collectionCommand("list", {
    ...MOVE,
    name: "BRPOPLPUSH",
    opcode: 350,
    arity: 4,
    summary:
      "Pop an element from a list, push it to another list and return it; or block until one is available",
    check: checkLast,
    run: (view, args) => move(view, args, "RIGHT", "LEFT"),
  }),
  collectionCommand("list", {
    ...TIMEOUT_FIRST,
    name: "BLMPOP",
    opcode: 351,
    summary: "Pop elements from a list, or block until one is available",
    check(args) {
      parseMultiPop(args, 2);
      timeoutArg(args, 1);
    },
    ...multiPop(2),
    waits: {
      ...FIRST_IS_TIMEOUT,
      type: "list",
      countOf: (args) => parseMultiPop(args, 2).count,
      putBack(args, reply) {
        const [key, taken] = listOf(reply);
        return pushBack(parseMultiPop(args, 2).end, key, listOf(taken));
      },
    },
  }),
  setPop("BZPOPMIN", 432, false),
  setPop("BZPOPMAX", 433, true),
  collectionCommand("sorted-set", {
    ...TIMEOUT_FIRST,
    name: "BZMPOP",
    opcode: 434,
    summary: "Remove and return members with scores in a sorted set or block until one is available",
    check(args) {
      parseMultiPopOfSet(args, 2);
      timeoutArg(args, 1);
    },
    ...multiPopOfSet(2),
    waits: {
      ...FIRST_IS_TIMEOUT,
      type: "zset",
      countOf: (args) => parseMultiPopOfSet(args, 2).count,
      putBack(_args, reply) {
        const [key, taken] = listOf(reply);
        return addBack(key, listOf(taken));
      },
    },
  }),
];
