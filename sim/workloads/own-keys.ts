/**
 * Keys in several partitions that one connection alone writes, without waiting for answers: each of its reads must show
 * what it had written last, whether the commands before and after are about one key or about all.
 */
import assert from "node:assert/strict";
import { MinikeyError } from "../../src/core/errors.js";
import { unknownOutcome } from "../../src/node/requests/transactions/transaction-commits.js";
import { partitionOfSlot } from "../../src/sharding/partitions.js";
import { slotOfKey } from "../../src/sharding/slots.js";
import { type Answer, isKnown, isRefused } from "../cluster/client.js";
import type { World } from "../world/world.js";

const KEYS = 3;

type Value = string | null;

/** A command that was sent, and what is known of it. */
interface Sent {
  readonly words: readonly string[];
  /** What it writes, by key. */
  readonly writes: ReadonlyMap<string, Value>;
  /** Undefined as long as nobody knows. */
  answer: unknown;
  isRefused: boolean;
  /** Its error is that of a commit over partitions, which it has shared. */
  isInDoubtWithOthers?: boolean;
}

/** A `GET` or `MGET` never shows an older value than one that was sent before it. */
const isGet = ({ words: [name] }: Sent): boolean => name === "GET" || name === "MGET";

export class OwnKeys {
  readonly #keys: readonly string[];
  readonly #sent: Sent[] = [];

  constructor(name: string) {
    this.#keys = Array.from({ length: KEYS }, (_, i) => `${name}k${i}`);
  }

  /** The next command, and who is to be told its answer. */
  next({ random }: World): { words: readonly string[]; onAnswer: (answer: Answer) => void } {
    const keys = this.#keys;
    const key = random.pick(keys);
    const value = `${this.#sent.length}`;
    const choices: (readonly [words: readonly string[], writes: readonly (readonly [string, Value])[]])[] = [
      [["SET", key, value], [[key, value]]],
      [["SET", key, value], [[key, value]]],
      [["DEL", ...keys], keys.map((each) => [each, null])],
      [["MSET", ...keys.flatMap((each) => [each, value])], keys.map((each) => [each, value])],
      [["GET", key], []],
      [["MGET", ...keys], []],
      [["MGET", ...keys], []],
      [["QUERY", key], []],
      [["EXISTS", ...keys], []],
    ];
    const [words, writes] = random.pick(choices);
    const sent: Sent = { words, writes: new Map(writes), answer: undefined, isRefused: false };
    this.#sent.push(sent);
    const onAnswer = (answer: Answer) => {
      if (answer instanceof MinikeyError && answer.code === "PATH_NOT_FOUND") sent.answer = null;
      else if (isKnown(answer)) sent.answer = answer;
      else sent.isRefused = isRefused(answer);
      sent.isInDoubtWithOthers = answer instanceof Error && answer.message === unknownOutcome().message;
    };
    return { words, onAnswer };
  }

  check(partitions: number): void {
    const isSpread = new Set(this.#keys.map((key) => partitionOfSlot(slotOfKey(key), partitions))).size > 1;
    this.#sent.forEach(({ words, writes, answer }, at) => {
      if (writes.size > 0 || answer === undefined) return;
      const [name, ...keys] = words;
      const possible = keys.map((key) => this.#possibleAt(key, at, isSpread));
      if (name === "EXISTS") this.#checkCount(at, possible, Number(answer));
      else {
        const values = (name === "MGET" ? answer : [answer]) as readonly Value[];
        keys.forEach((key, i) => {
          const isPossible = possible[i].has(values[i]);
          assert(
            isPossible,
            `${key} was ${values[i]}, not ${[...possible[i]].join(" or ")}:${this.#before(at)}`,
          );
        });
      }
    });
  }

  #checkCount(at: number, possible: readonly ReadonlySet<Value>[], count: number): void {
    const least = possible.filter((values) => !values.has(null)).length;
    const most = possible.filter((values) => values.size > 1 || !values.has(null)).length;
    assert(
      count >= least && count <= most,
      `${count} keys were there, not ${least} to ${most}:${this.#before(at)}`,
    );
  }

  /**
   * What the key may be for the command at that place: what was written last, or a write of unknown outcome since. Such a write
   * may also take effect late, once. An `MSET` may at any time, and a write that has shared its commit; another may until a
   * later write is answered that is no `MSET` over partitions (docs/consistency.md, "The order of a connection").
   */
  #possibleAt(key: string, at: number, isSpread: boolean): ReadonlySet<Value> {
    const values = new Set<Value>();
    const replaced = new Set<Value>();
    let isCertain = false;
    let isBehindWrite = false;
    for (let i = at - 1; i >= 0; i -= 1) {
      const shown = this.#uncertainShownAt(key, i);
      if (shown !== undefined && isCertain) replaced.add(shown);
      else if (shown !== undefined && isGet(this.#sent[at])) {
        values.add(shown);
        isCertain = true;
      }
      const { words, writes, answer, isRefused: isLeftOut, isInDoubtWithOthers } = this.#sent[i];
      const value = writes.get(key);
      if (value === undefined || isLeftOut) continue;
      const isMset = words[0] === "MSET";
      const isTransaction = isMset || isInDoubtWithOthers === true;
      const mayBeLate = answer === undefined && (isTransaction || !isBehindWrite) && !replaced.has(value);
      if (!isCertain || mayBeLate) values.add(value);
      isCertain ||= answer !== undefined;
      isBehindWrite ||= answer !== undefined && !(isMset && isSpread);
    }
    if (!isCertain) values.add(null);
    return values;
  }

  /** What a `GET` or `MGET` at that place shows of the key, if it is of a write that nobody knows the end of. */
  #uncertainShownAt(key: string, at: number): string | undefined {
    const read = this.#sent[at];
    if (!isGet(read) || read.answer === undefined) return undefined;
    const [name, ...keys] = read.words;
    const value = ((name === "MGET" ? read.answer : [read.answer]) as readonly Value[])[keys.indexOf(key)];
    // A value is the place of its write.
    return typeof value === "string" && this.#sent[Number(value)]?.answer === undefined ? value : undefined;
  }

  #before(at: number): string {
    return this.#sent
      .slice(Math.max(0, at - 12), at + 1)
      .map(({ words, answer, isRefused: isLeftOut }) => {
        return `\n  ${words.join(" ")} → ${isLeftOut ? "refused" : JSON.stringify(answer)}`;
      })
      .join("");
  }
}
