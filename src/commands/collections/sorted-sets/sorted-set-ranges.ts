/**
 * The parts of sorted sets that commands ask for: by rank, by score, or by member where the members are in order. A range
 * is given by positions. Source: Redis 7.0, `t_zset.c`.
 */
import { Members } from "../../../collections/members.js";
import { compareSpans, type Span, spanOf } from "../../../collections/node.js";
import { orderKey, readScore, SCORE_BYTES, type SortedSet } from "../../../collections/sorted-set.js";
import type { Walk } from "../../../collections/tree.js";
import { assert } from "../../../core/assert.js";
import { concatBytes, latin1ToBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { atOnce, repeat, type Work } from "../../../core/work.js";
import { parseScoreBound } from "../../numbers/double-text.js";
import { DoubleReply, inForm, type Reply, Slice } from "../../reply.js";
import { numberArg } from "../../spec.js";
import type { Args } from "../../types.js";
import { membersList, membersReply, SHORT_ITEMS_MAX } from "../item-replies.js";
import { inParts, isPartFull, PART_ITEMS_MAX } from "../list-parts.js";
import { spanArg } from "../open.js";

/** The members from position `from` to before `to`. */
export interface Positions {
  readonly from: number;
  readonly to: number;
  /** Where some of them may lie outside the bounds that were asked for: the range ends at the first that does. */
  readonly isWithin?: (member: Span) => boolean;
}

export type RangeKind = "rank" | "score" | "member";

/** What arguments mean in a set. */
export type RangeOf = (set: SortedSet) => Positions;

const NOTHING: Positions = { from: 0, to: 0 };

/** From argument `lowest` to argument `highest`. Throws `MinikeyError`, as Redis does before it looks for the key. */
export function rangeArgs(args: Args, kind: RangeKind, lowest: number, highest: number): RangeOf {
  if (kind === "rank") return rankRange(args, lowest, highest);
  return kind === "score" ? scoreRange(args, lowest, highest) : memberRange(args, lowest, highest);
}

function rankRange(args: Args, first: number, last: number): RangeOf {
  const [from, to] = [numberArg(args, first), numberArg(args, last)];
  return ({ size }) => {
    const start = Math.max(from < 0 ? from + size : from, 0);
    const end = Math.min(to < 0 ? to + size : to, size - 1) + 1;
    return start < end ? { from: start, to: end } : NOTHING;
  };
}

// --- By score ---

const OPEN_BRACKET = 0x28;

interface ScoreBound {
  readonly score: number;
  readonly isExclusive: boolean;
}

function scoreBound(args: Args, i: number): ScoreBound {
  const start = args.start(i);
  const isExclusive = args.lengthBytes(i) > 0 && args.bytes[start] === OPEN_BRACKET;
  const score = parseScoreBound(args.bytes, isExclusive ? start + 1 : start, args.end(i));
  if (score === undefined) throw new MinikeyError("NOT_A_FLOAT", "min or max is not a float");
  return { score, isExclusive };
}

function scoreRange(args: Args, lowest: number, highest: number): RangeOf {
  const [min, max] = [scoreBound(args, lowest), scoreBound(args, highest)];
  return (set) => ({
    from: set.countBelow(min.score, min.isExclusive),
    to: set.countBelow(max.score, !max.isExclusive),
  });
}

// --- By member ---

const MINUS = 0x2d;
const PLUS = 0x2b;
const SQUARE_BRACKET = 0x5b;

interface MemberBound {
  /** Undefined for what comes before, or behind, all members. */
  readonly member: Span | undefined;
  readonly isBehindAll: boolean;
  readonly isExclusive: boolean;
}

function memberBound(args: Args, i: number): MemberBound {
  const { bytes, start, end } = spanArg(args, i);
  const first = start < end ? bytes[start] : 0;
  if ((first === MINUS || first === PLUS) && end === start + 1) {
    return { member: undefined, isBehindAll: first === PLUS, isExclusive: false };
  }
  if (first !== OPEN_BRACKET && first !== SQUARE_BRACKET) {
    throw new MinikeyError("SYNTAX", "min or max not valid string range item");
  }
  const member = { bytes, start: start + 1, end };
  return { member, isBehindAll: false, isExclusive: first === OPEN_BRACKET };
}

/** Members are in order where all scores are the same. Where these differ they may be, and then they are found, as in Redis. */
function memberRange(args: Args, lowest: number, highest: number): RangeOf {
  const [min, max] = [memberBound(args, lowest), memberBound(args, highest)];
  const isBelow = (member: Span) => isBefore(member, min, min.isExclusive);
  const isUpTo = (member: Span) => isBefore(member, max, !max.isExclusive);
  const isWithin = (member: Span) => !isBelow(member) && isUpTo(member);
  return (set) => {
    if (set.size === 0) return NOTHING;
    const { score } = scoredAt(set, 0);
    if (score === scoredAt(set, set.size - 1).score) {
      return { from: seek(set, score, min, min.isExclusive), to: seek(set, score, max, !max.isExclusive) };
    }
    return { from: bisect(set, isBelow), to: bisect(set, isUpTo), isWithin };
  };
}

/** Whether `one` comes before the bound, or, with `isAbove`, is not behind it. */
function isBefore(one: Span, { member, isBehindAll }: MemberBound, isAbove: boolean): boolean {
  if (member === undefined) return isBehindAll;
  return isAbove ? compare(one, member) <= 0 : compare(one, member) < 0;
}

/** How many members `isBefore` the bound, in a set where all have this score. */
function seek(set: SortedSet, score: number, { member, isBehindAll }: MemberBound, isAbove: boolean): number {
  if (member === undefined) return isBehindAll ? set.size : 0;
  const key = orderKey(score, member);
  return set.order.seek(isAbove ? spanOf(concatBytes([key.bytes, ZERO])) : key).position;
}

/** How many members pass a test that the first ones pass, and the others fail. */
function bisect(set: SortedSet, passes: (member: Span) => boolean): number {
  let [low, high] = [0, set.size];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (passes(scoredAt(set, middle).member)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Behind a member: the smallest that comes after it. */
const ZERO = latin1ToBytes("\0");

// --- Members ---

export const countIn = ({ from, to }: Positions): number => Math.max(0, to - from);

/** The members of a range, forwards or from its end. */
class RangeWalk {
  readonly #walk: Walk;
  readonly #isWithin: Positions["isWithin"];
  #left: number;

  constructor({ order }: SortedSet, range: Positions, isReversed: boolean) {
    this.#left = countIn(range);
    this.#isWithin = range.isWithin;
    this.#walk = isReversed
      ? order.walk(range.to - 1, -1, this.#left)
      : order.walk(range.from, 1, this.#left);
  }

  /** Goes to the next one; undefined behind the last. */
  nextMember(): Slice | undefined {
    if (this.#left === 0 || !this.#walk.advance()) return undefined;
    this.#left -= 1;
    const member = memberOf(this.#walk);
    return this.#isWithin?.(member) === false ? undefined : member;
  }

  /** Of that member. */
  get score(): number {
    return scoreOf(this.#walk);
  }

  /** Returns its bytes; false behind the last. */
  addNextTo(members: Members): number | false {
    const member = this.nextMember();
    if (member === undefined) return false;
    members.add(member, this.score);
    return member.end - member.start;
  }
}

/** The members of a range, forwards or from its end. Throws `VALUE_TOO_LARGE`. */
export function* membersIn(set: SortedSet, range: Positions, isReversed = false): Work<Members> {
  const members = new Members(countIn(range));
  const walk = new RangeWalk(set, range, isReversed);
  yield* repeat(() => walk.addNextTo(members));
  return members;
}

/** The same as a reply. A short one copies nothing. */
export function rangeReply(
  set: SortedSet,
  range: Positions,
  isReversed: boolean,
  withScores: boolean,
): Reply {
  if (countIn(range) > SHORT_ITEMS_MAX)
    return membersReply(atOnce(membersIn(set, range, isReversed)), withScores);
  const items: Reply[] = [];
  const walk = new RangeWalk(set, range, isReversed);
  for (let member = walk.nextMember(); member !== undefined; member = walk.nextMember()) {
    items.push(member);
    if (withScores) items.push(new DoubleReply(walk.score));
  }
  return inForm(items, withScores ? "pairs" : "list");
}

/** The same in steps. */
export function rangeReplyInSteps(
  set: SortedSet,
  range: Positions,
  isReversed: boolean,
  withScores: boolean,
): Work<Reply> {
  let done = 0;
  return inParts(() => {
    const members = new Members(PART_ITEMS_MAX);
    const rest = limited(range, done, -1, isReversed);
    const walk = new RangeWalk(set, rest, isReversed);
    while (!isPartFull(members.length, members.names.sizeBytes) && walk.addNextTo(members) !== false);
    done += members.length;
    return membersList(members, withScores);
  });
}

interface Scored {
  readonly member: Span;
  readonly score: number;
}

const memberOf = ({ bytes, keyStart, keyEnd }: Walk): Slice =>
  new Slice(bytes, keyStart + SCORE_BYTES, keyEnd);

const scoreOf = ({ bytes, keyStart }: Walk): number => readScore(bytes, keyStart);

function scoredAt(set: SortedSet, position: number): Scored {
  const walk = set.order.walk(position);
  assert(walk.advance(), "there is a member at %", position);
  return { member: memberOf(walk), score: scoreOf(walk) };
}

/** `LIMIT offset count` of a range that is read from its end when it is reversed; a negative count stands for all. */
export function limited(range: Positions, offset: number, count: number, isReversed: boolean): Positions {
  if (offset < 0 || count === 0) return NOTHING;
  const { from, to } = range;
  const size = count < 0 ? Number.POSITIVE_INFINITY : count;
  return isReversed
    ? { ...range, from: Math.max(from, to - offset - size), to: Math.max(from, to - offset) }
    : { ...range, from: Math.min(to, from + offset), to: Math.min(to, from + offset + size) };
}

const compare = (a: Span, b: Span): number => compareSpans(a.bytes, a.start, a.end, b.bytes, b.start, b.end);
