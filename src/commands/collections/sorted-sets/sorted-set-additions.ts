/** `ZADD` and `ZINCRBY`. Source: Redis 7.2, `t_zset.c`. */

import type { OpenCollection } from "../../../collections/in-place.js";
import { MemberInPlace } from "../../../collections/member-in-place.js";
import { MinikeyError } from "../../../core/errors.js";
import { notAFloat, syntaxError } from "../../errors.js";
import { parseDouble } from "../../numbers/double-text.js";
import { DoubleReply, type Reply } from "../../reply.js";
import { isWord } from "../../spec.js";
import type { Args, CommandSpec, LastingView } from "../../types.js";
import { type ItemEdit, itemByItem } from "../item-by-item.js";
import { type InPlaceForm, withInPlace } from "../one-item.js";
import { SortedSetEdit, spanArg } from "../open.js";

type Forms = Pick<CommandSpec, "check" | "run" | "steps" | "items">;

export const scoreReply = (score: number | undefined): Reply =>
  score === undefined ? null : new DoubleReply(score);

interface AddOptions {
  readonly onlyNew: boolean;
  readonly onlyOld: boolean;
  readonly onlyGreater: boolean;
  readonly onlyLess: boolean;
  readonly countsChanges: boolean;
  readonly increments: boolean;
  /** The argument with the first score. */
  readonly first: number;
}

const ADD_WORDS = ["NX", "XX", "GT", "LT", "CH", "INCR"] as const;

const NO_OPTIONS: AddOptions = {
  onlyNew: false,
  onlyOld: false,
  onlyGreater: false,
  onlyLess: false,
  countsChanges: false,
  increments: false,
  first: 2,
};
const INCREMENT: AddOptions = { ...NO_OPTIONS, increments: true };

export function parseAddOptions(args: Args): AddOptions {
  const isPlain = args.count > 2 && args.count % 2 === 0 && !ADD_WORDS.some((word) => isWord(args, 2, word));
  return isPlain ? NO_OPTIONS : parseGivenOptions(args);
}

function parseGivenOptions(args: Args): AddOptions {
  const given = new Set<(typeof ADD_WORDS)[number]>();
  let first = 2;
  for (; first < args.count; first += 1) {
    const word = ADD_WORDS.find((one) => isWord(args, first, one));
    if (word === undefined) break;
    given.add(word);
  }
  const pairs = args.count - first;
  if (pairs === 0 || pairs % 2 !== 0) throw syntaxError();
  const has = (word: (typeof ADD_WORDS)[number]) => given.has(word);
  if (has("NX") && has("XX")) {
    throw new MinikeyError("SYNTAX", "XX and NX options at the same time are not compatible");
  }
  if ((has("GT") && has("NX")) || (has("LT") && has("NX")) || (has("GT") && has("LT"))) {
    throw new MinikeyError("SYNTAX", "GT, LT, and/or NX options at the same time are not compatible");
  }
  if (has("INCR") && pairs > 2) {
    throw new MinikeyError("SYNTAX", "INCR option supports a single increment-element pair");
  }
  return {
    onlyNew: has("NX"),
    onlyOld: has("XX"),
    onlyGreater: has("GT"),
    onlyLess: has("LT"),
    countsChanges: has("CH"),
    increments: has("INCR"),
    first,
  };
}

function scoreArg(args: Args, i: number): number {
  const score = parseDouble(args.bytes, args.start(i), args.end(i));
  if (score === undefined) throw notAFloat();
  return score;
}

function checkAdd(args: Args): void {
  for (let i = parseAddOptions(args).first; i < args.count; i += 2) scoreArg(args, i);
}

/** What the pair at argument `i` makes of a member's score; undefined when the options leave the member alone. */
function newScore(args: Args, i: number, options: AddOptions, old: number | undefined): number | undefined {
  const { onlyNew, onlyOld, onlyGreater, onlyLess, increments } = options;
  if (old === undefined ? onlyOld : onlyNew) return undefined;
  const score = scoreArg(args, i) + (increments ? (old ?? 0) : 0);
  if (Number.isNaN(score)) throw new MinikeyError("OUT_OF_RANGE", "resulting score is not a number (NaN)");
  const isRefused = old !== undefined && ((onlyGreater && score <= old) || (onlyLess && score >= old));
  return isRefused ? undefined : score;
}

function addEach(view: LastingView, args: Args, options: AddOptions): ItemEdit {
  const edit = new SortedSetEdit(view, args.key(1));
  let added = 0;
  let updated = 0;
  let score: number | undefined;
  const take = (i: number): void => {
    const member = spanArg(args, i + 1);
    const old = edit.set.scoreOf(member);
    score = newScore(args, i, options, old);
    if (score === undefined || score === old) return;
    edit.set.put(member, score, old);
    if (old === undefined) added += 1;
    else updated += 1;
  };
  const reply = (): Reply => {
    if (options.increments) return scoreReply(score);
    return options.countsChanges ? added + updated : added;
  };
  return { first: options.first, take, toSave: () => (added + updated > 0 ? edit : undefined), reply };
}

function addInPlace(set: OpenCollection, args: Args, options: AddOptions): Reply | undefined {
  const member = MemberInPlace.find(set, spanArg(args, options.first + 1));
  if (member === undefined) return undefined;
  const old = member.score;
  const score = newScore(args, options.first, options, old);
  const isChanged = score !== undefined && score !== old;
  if (isChanged && !member.tryPut(score)) return undefined;
  if (options.increments) return scoreReply(score);
  return isChanged && (old === undefined || options.countsChanges) ? 1 : 0;
}

function adding(optionsOf: (args: Args) => AddOptions): Pick<CommandSpec, "run" | "steps" | "items"> {
  const inPlace: InPlaceForm = {
    type: "zset",
    hasOneItem: (args) => args.count === 4 || args.count === optionsOf(args).first + 2,
    run: (set, args) => addInPlace(set, args, optionsOf(args)),
  };
  return withInPlace(
    inPlace,
    itemByItem(2, (view, args) => addEach(view, args, optionsOf(args))),
  );
}

/** `ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member …]` */
export const ADD: Forms = { check: checkAdd, ...adding(parseAddOptions) };

/** `ZINCRBY key increment member` */
export const INCREMENT_BY: Forms = {
  // Redis reads the arguments as those of ZADD, so an option in the increment's place is a syntax error.
  check: checkAdd,
  ...adding(() => INCREMENT),
};
