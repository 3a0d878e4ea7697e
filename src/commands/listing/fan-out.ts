/**
 * Commands that concern every partition, as a scatter-gather: `next` says which parts (`internal.ts`) to ask of
 * which partitions, takes their answers, and in the end gives the reply. Whoever drives it may ask the
 * questions of one step side by side. Parts are small, so that no partition is busy for long.
 */

import { AssertionFailure } from "../../core/assert.js";
import { type Key, latin1ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { malformedAnswer } from "../errors.js";
import { patternArg } from "../glob/glob.js";
import { LongList, OK, type Reply, Slice } from "../reply.js";
import { keyReply, numberArg } from "../spec.js";
import { Args, type CommandSpec } from "../types.js";
import { parseScan, type ScanRequest } from "./scan.js";
import { cursorOffset, resolveCursor, type ScanCursors, type ScanPosition } from "./scan-cursor.js";

/** A part to be carried out by `partition`. */
export interface Question {
  readonly partition: number;
  readonly args: Args;
}

export type FanOutStep =
  | { readonly kind: "ask"; readonly questions: readonly Question[] }
  | { readonly kind: "done"; readonly reply: Reply };

export interface FanOut {
  /** `answers` to the last step's questions, in their order; none at first. Keeps nothing of them. */
  next(answers: readonly Reply[]): FanOutStep;
}

export interface FanOutContext {
  /** Partitions of the keyspace. */
  readonly partitions: number;
  /** How many it had before each time that it was split. */
  readonly formerPartitions?: readonly number[];
  readonly cursors: ScanCursors;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** In an eventual keyspace keys are removed one by one: each leaves a deletion for the other replicas. */
  readonly isEventual: boolean;
  /** Keys have to be read from the disk. */
  readonly isCold?: () => boolean;
}

/** The scatter-gather of a command of routing `all`. Throws `MinikeyError` for arguments that are not right. */
export function fanOut(spec: CommandSpec, args: Args, context: FanOutContext): FanOut {
  switch (spec.name) {
    case "SCAN":
      return new Scan(parseScan(args), context);
    case "KEYS":
      return new AllKeys(patternArg(args, 1), context);
    case "KV.LIST":
      return new SortedPage(args, context.partitions);
    case "RANDOMKEY":
      return new RandomKey(context);
    case "FLUSHDB":
      return context.isEventual ? new FlushKeys(context) : new Flush(context.partitions);
    default:
      throw new AssertionFailure(`${spec.name} does not concern every partition`);
  }
}

/** The most keys that one part looks at, and about as many as those of one step do together: a few milliseconds. */
const PART_KEYS_MAX = 1_000;
const STEP_KEYS = 2_000;
const COLD_STEP_KEYS = 256;
/** As above, where looking at a key costs less. */
const FIND_KEYS_MAX = 10_000;

/** A part's arguments, one character a byte. */
function part(partition: number, ...words: string[]): Question {
  const args = new Args(latin1ToBytes(words.join("")));
  let at = 0;
  for (const word of words) {
    args.push(at, at + word.length);
    at += word.length;
  }
  return { partition, args };
}

/** Keys that each of so many parts asked side by side looks at. */
const keysAPart = (parts: number, { isCold }: FanOutContext): number =>
  Math.min(PART_KEYS_MAX, Math.ceil((isCold?.() === true ? COLD_STEP_KEYS : STEP_KEYS) / parts));

const ask = (questions: readonly Question[]): FanOutStep => ({ kind: "ask", questions });
const done = (reply: Reply): FanOutStep => ({ kind: "done", reply });

function everyPartition(partitions: number, ...words: string[]): Question[] {
  return Array.from({ length: partitions }, (_, partition) => part(partition, ...words));
}

function firstError(answers: readonly Reply[]): MinikeyError | undefined {
  return answers.find((answer) => answer instanceof MinikeyError);
}

// --- Reading answers: their shapes are those of internal.ts, or they are refused ---

function listOf(reply: Reply): readonly Reply[] {
  if (!Array.isArray(reply)) throw malformedAnswer();
  return reply as readonly Reply[];
}

function keyOf(reply: Reply): Key {
  if (!(reply instanceof Slice)) throw malformedAnswer();
  return reply.bytes.latin1Slice(reply.start, reply.end);
}

const optionalKeyOf = (reply: Reply): Key | undefined => (reply === null ? undefined : keyOf(reply));

/** More keys make a list that is sent by and by. */
const SHORT_LIST_MAX = 4_096;

function keysReply(keys: readonly Key[]): Reply {
  if (keys.length <= SHORT_LIST_MAX) return keys.map(keyReply);
  const sizeBytes = keys.reduce((sum, key) => sum + key.length, 0);
  return new LongList(keys.length, sizeBytes, (i) => keyReply(keys[i]));
}

function numberOf(reply: Reply): number {
  if (typeof reply !== "number") throw malformedAnswer();
  return reply;
}

// --- SCAN ---

/** Partitions asked at once, at most. */
const SCAN_WIDTH_MAX = 16;

/**
 * Goes through the partitions in order. While they turn out to hold less than is wanted, twice as many are
 * asked at once; what comes from behind a partition that is not at its end is thrown away.
 */
class Scan implements FanOut {
  readonly #request: ScanRequest;
  readonly #context: FanOutContext;
  readonly #keys: Key[] = [];
  #left: number;
  /** Keys that each part was asked to look at. */
  #count = 0;
  #width = 1;
  #position: ScanPosition;
  /** How far the search for the key with the position's hash has come. */
  #searchedUpTo: Key | undefined;
  #asked: "nothing" | "find" | "keys" = "nothing";

  constructor(request: ScanRequest, context: FanOutContext) {
    this.#request = request;
    this.#context = context;
    this.#left = request.count;
    const { cursors, partitions, formerPartitions = [] } = context;
    this.#position = resolveCursor(cursors, request.cursor, partitions, formerPartitions);
  }

  next(answers: readonly Reply[]): FanOutStep {
    const error = firstError(answers);
    if (error !== undefined) return done(error);
    if (this.#asked === "find") this.#onFound(answers[0]);
    if (this.#asked === "keys") {
      const reply = this.#onKeys(answers);
      if (reply !== undefined) return done(reply);
    }
    const { partition, hash, after } = this.#position;
    if (hash !== 0 && after === undefined) {
      this.#asked = "find";
      const count = this.#context.isCold?.() === true ? COLD_STEP_KEYS : FIND_KEYS_MAX;
      return ask([part(partition, "SCANFIND", `${hash}`, this.#searchedUpTo ?? "", `${count}`)]);
    }
    this.#asked = "keys";
    return ask(this.#questions());
  }

  #questions(): Question[] {
    const { partition: first, after } = this.#position;
    const { pattern, type } = this.#request;
    this.#count = Math.max(1, Math.min(this.#left, keysAPart(this.#width, this.#context)));
    const end = Math.min(first + this.#width, this.#context.partitions);
    const questions: Question[] = [];
    for (let partition = first; partition < end; partition += 1) {
      const from = partition === first ? (after ?? "") : "";
      questions.push(part(partition, "SCANPART", from, `${this.#count}`, pattern, type));
    }
    return questions;
  }

  #onFound(answer: Reply): void {
    const [found, searchedUpTo] = listOf(answer);
    this.#searchedUpTo = optionalKeyOf(searchedUpTo);
    const { partition, hash } = this.#position;
    if (found !== null) this.#position = { partition, hash, after: keyOf(found) };
    else if (searchedUpTo === null) this.#position = { partition, hash: 0, after: undefined };
  }

  /** The reply, when enough keys have been looked at or there are no more. */
  #onKeys(answers: readonly Reply[]): Reply | undefined {
    for (const answer of answers) {
      const [keys, lastKey, examined] = listOf(answer);
      for (const key of listOf(keys)) this.#keys.push(keyOf(key));
      this.#left -= numberOf(examined);
      const after = optionalKeyOf(lastKey);
      const { partition, hash } = this.#position;
      if (after !== undefined) {
        this.#position = { partition, hash, after };
        // What the partitions behind it say is not needed before it is at its end.
        this.#width = 1;
        // A cursor stands for a key that is there: a part that ended early may have ended at one that was deleted.
        const isFull = numberOf(examined) === this.#count;
        return this.#left > 0 || !isFull ? undefined : this.#reply();
      }
      this.#position = { partition: partition + 1, hash: 0, after: undefined };
    }
    this.#width = Math.min(2 * this.#width, SCAN_WIDTH_MAX);
    return this.#left > 0 && this.#position.partition < this.#context.partitions ? undefined : this.#reply();
  }

  #reply(): Reply {
    const { partition, after } = this.#position;
    const { partitions, cursors, formerPartitions = [] } = this.#context;
    const offset = cursorOffset(formerPartitions.length);
    const cursor = partition < partitions ? offset + cursors.give(partition, partitions, after) : 0;
    return [`${cursor}`, keysReply(this.#keys)];
  }
}

// --- KEYS ---

class AllKeys implements FanOut {
  readonly #pattern: Key;
  readonly #context: FanOutContext;
  readonly #keys: Key[] = [];
  #questions: readonly Question[];

  constructor(pattern: Key, context: FanOutContext) {
    const { partitions } = context;
    this.#context = context;
    this.#pattern = pattern;
    this.#questions = everyPartition(
      partitions,
      "SCANPART",
      "",
      `${keysAPart(partitions, context)}`,
      pattern,
      "",
    );
  }

  next(answers: readonly Reply[]): FanOutStep {
    const error = firstError(answers);
    if (error !== undefined) return done(error);
    const rest: [partition: number, lastKey: Key][] = [];
    for (const [i, answer] of answers.entries()) {
      const [keys, lastKey] = listOf(answer);
      for (const key of listOf(keys)) this.#keys.push(keyOf(key));
      if (lastKey !== null) rest.push([this.#questions[i].partition, keyOf(lastKey)]);
    }
    const count = `${keysAPart(rest.length, this.#context)}`;
    const more = rest.map(([partition, lastKey]) =>
      part(partition, "SCANPART", lastKey, count, this.#pattern, ""),
    );
    if (answers.length > 0) this.#questions = more;
    return this.#questions.length > 0 ? ask(this.#questions) : done(keysReply(this.#keys));
  }
}

// --- KV.LIST ---

/** Of a page up to this size, each partition is asked for as many keys: one round is all that it takes. */
const WHOLE_PAGE_KEYS = 100;

/** Where a partition's part of the page ends so far. */
interface Reached {
  readonly partition: number;
  readonly key: Key;
  /** It has a key behind that one for certain; else it has not looked further. */
  readonly hasMore: boolean;
}

/**
 * A page of keys in order, merged from those of all partitions. Of a long one each partition is asked for its share and a
 * little more; then those that may have more keys before the end of the page are asked again.
 */
class SortedPage implements FanOut {
  readonly #prefix: Key;
  readonly #limit: number;
  /** Keys that each partition is asked for. */
  readonly #share: string;
  #keys: Key[] = [];
  #questions: readonly Question[];
  /** Partitions that are not at their end. */
  #open: Reached[] = [];

  constructor(args: Args, partitions: number) {
    this.#prefix = args.key(1);
    this.#limit = numberArg(args, 3);
    const isWhole = this.#limit <= WHOLE_PAGE_KEYS || partitions === 1;
    const share = isWhole ? this.#limit : Math.ceil((this.#limit / partitions) * 1.25) + 16;
    this.#share = `${Math.min(this.#limit, share)}`;
    this.#questions = everyPartition(partitions, "KV.LIST", this.#prefix, args.key(2), this.#share);
  }

  next(answers: readonly Reply[]): FanOutStep {
    const error = firstError(answers);
    if (error !== undefined) return done(error);
    if (answers.length > 0) {
      this.#onPages(answers);
      this.#questions = this.#missing();
    }
    return this.#questions.length > 0 ? ask(this.#questions) : done(this.#reply());
  }

  #onPages(answers: readonly Reply[]): void {
    const asked = new Set(this.#questions.map(({ partition }) => partition));
    this.#open = this.#open.filter(({ partition }) => !asked.has(partition));
    for (const [i, answer] of answers.entries()) {
      const [page, hasMore, lookedUpTo] = listOf(answer);
      const keys = listOf(page).map(keyOf);
      for (const key of keys) this.#keys.push(key);
      const key = lookedUpTo === undefined ? keys.at(-1) : keyOf(lookedUpTo);
      const isOpen = hasMore === 1 || lookedUpTo !== undefined;
      const { partition } = this.#questions[i];
      if (isOpen && key !== undefined) this.#open.push({ partition, key, hasMore: hasMore === 1 });
    }
    // The default order of strings is that of their characters, which here are bytes.
    this.#keys.sort();
  }

  /** Of a page that is full. */
  get #hasMore(): boolean {
    return this.#keys.length > this.#limit || this.#open.some(({ hasMore }) => hasMore);
  }

  /** Partitions that may have keys of the page behind those that they gave, or the first key behind the page. */
  #missing(): Question[] {
    const last = this.#hasMore ? this.#keys.at(this.#limit - 1) : undefined;
    return this.#open
      .filter(({ key }) => last === undefined || key < last)
      .map(({ partition, key }) => part(partition, "KV.LIST", this.#prefix, key, this.#share));
  }

  #reply(): Reply {
    return [this.#keys.slice(0, this.#limit).map(keyReply), this.#hasMore ? 1 : 0];
  }
}

// --- RANDOMKEY ---

/** Chooses a partition by its number of keys, then a key of it. */
class RandomKey implements FanOut {
  readonly #context: FanOutContext;
  #counts: number[] | undefined;
  #chosen = -1;

  constructor(context: FanOutContext) {
    this.#context = context;
  }

  next(answers: readonly Reply[]): FanOutStep {
    if (answers.length === 0) return ask(everyPartition(this.#context.partitions, "COUNT"));
    const error = firstError(answers);
    if (error !== undefined) return done(error);
    if (this.#counts === undefined) {
      this.#counts = answers.map(numberOf);
      return this.#choose(this.#counts);
    }
    const [answer] = answers;
    if (Array.isArray(answer)) return this.#onDeletions(answer, this.#counts);
    if (answer !== null) return done(keyReply(keyOf(answer)));
    this.#counts[this.#chosen] = 0;
    return this.#choose(this.#counts);
  }

  /** The partition begins with many deletions: the first key after them will do. */
  #onDeletions([keys, lookedUpTo]: readonly Reply[], counts: number[]): FanOutStep {
    const [key] = listOf(keys);
    if (key !== undefined) return done(keyReply(keyOf(key)));
    if (lookedUpTo !== null) return ask([part(this.#chosen, "SCANPART", keyOf(lookedUpTo), "1", "*", "")]);
    counts[this.#chosen] = 0;
    return this.#choose(counts);
  }

  /** Of a partition that counts keys, all may have expired: then another is chosen. */
  #choose(counts: readonly number[]): FanOutStep {
    const total = counts.reduce((sum, count) => sum + count, 0);
    if (total === 0) return done(null);
    let left = Math.floor(this.#context.random() * total);
    this.#chosen = counts.findIndex((count) => {
      left -= count;
      return left < 0;
    });
    const seed = 1 + Math.floor(this.#context.random() * 0xffff_fffe);
    return ask([part(this.#chosen, "RANDOMPART", `${seed}`)]);
  }
}

// --- FLUSHDB ---

class Flush implements FanOut {
  readonly #partitions: number;

  constructor(partitions: number) {
    this.#partitions = partitions;
  }

  next(answers: readonly Reply[]): FanOutStep {
    if (answers.length === 0) return ask(everyPartition(this.#partitions, "FLUSHPART"));
    const error = firstError(answers);
    if (error === undefined) return done(OK);
    const nothingDone = answers.every(
      (answer) => answer instanceof MinikeyError && answer.outcome !== "unknown",
    );
    return done(nothingDone ? error : partlyFlushed(error));
  }
}

const partlyFlushed = (error: MinikeyError): MinikeyError =>
  new MinikeyError("OUTCOME_UNKNOWN", `not every partition was flushed: ${error.message}`);

/** Part by part: the next keys of each partition, then their removal. What is written meanwhile may stay. */
class FlushKeys implements FanOut {
  #questions: readonly Question[];
  #asked: "keys" | "removals" = "keys";
  /** Where each partition that is not at its end goes on. */
  #next: Question[] = [];
  #hasRemoved = false;
  /** Keys that each part looks at. */
  readonly #count: string;

  constructor(context: FanOutContext) {
    const { partitions } = context;
    this.#count = `${keysAPart(partitions, context)}`;
    this.#questions = everyPartition(partitions, "SCANPART", "", this.#count, "*", "");
  }

  next(answers: readonly Reply[]): FanOutStep {
    const error = firstError(answers);
    if (error !== undefined) {
      const mayHaveRemoved = this.#asked === "removals" && answers.some(hasRemoved);
      return done(this.#hasRemoved || mayHaveRemoved ? partlyFlushed(error) : error);
    }
    if (answers.length === 0) return ask(this.#questions);
    if (this.#asked === "keys") {
      const removals = this.#onKeys(answers);
      if (removals.length > 0) return ask(removals);
    } else {
      this.#hasRemoved = true;
    }
    this.#asked = "keys";
    this.#questions = this.#next;
    this.#next = [];
    return this.#questions.length > 0 ? ask(this.#questions) : done(OK);
  }

  #onKeys(answers: readonly Reply[]): Question[] {
    this.#asked = "removals";
    const removals: Question[] = [];
    for (const [i, answer] of answers.entries()) {
      const { partition } = this.#questions[i];
      const [keys, lastKey] = listOf(answer);
      const words = listOf(keys).map(keyOf);
      if (words.length > 0) removals.push(part(partition, "DEL", ...words));
      if (lastKey === null) continue;
      this.#next.push(part(partition, "SCANPART", keyOf(lastKey), this.#count, "*", ""));
    }
    return removals;
  }
}

/** What several replicas answer to one `SCANPART`, as one answer: all their keys, up to where the slowest has come. */
export function mergedPages(pages: readonly Reply[]): Reply {
  const keys = new Set(pages.flatMap((page) => listOf(listOf(page)[0]).map(keyOf)));
  const ends = pages.flatMap((page) => listOf(page)[1] ?? []).map(keyOf);
  const end = ends.toSorted().at(0);
  const reached = [...keys].filter((key) => end === undefined || key <= end);
  return [reached.map(keyReply), end === undefined ? null : keyReply(end)];
}

/** Of an answer to a removal: something may be gone. */
const hasRemoved = (answer: Reply): boolean =>
  !(answer instanceof MinikeyError) || answer.outcome === "unknown";
