/** One key that clients wait for: what was pushed to it, who waits, and what each was given. */
import assert from "node:assert/strict";
import { MinikeyError } from "../../../src/core/errors.js";
import { notJoined } from "../../../src/node/protocol/refusal.js";
import { type Answer, isKnown, isRefused } from "../../cluster/client.js";
import type { RedisConnection } from "../../library/redis-connection.js";
import { askHealed } from "../final-read.js";
import type { SimLoad } from "../workload.js";
import type { BlockingCommand } from "./blocking-commands.js";

/** A node's clock runs up to so much faster than time. */
const TEMPO_MAX = 1.1;

/** By a node that knows its cluster, and only has yet to hear from the others. */
const isSentAwayAtStart = (reply: Answer): boolean =>
  reply instanceof MinikeyError && reply.code === "NOT_READY" && !reply.message.includes(notJoined().message);

export class AwaitedKey {
  readonly name: string;
  readonly command: BlockingCommand;
  readonly #load: SimLoad;
  /** Connections whose command has no answer yet. */
  readonly waiting = new Set<RedisConnection>();
  #isPrepared: boolean;
  #sent = 0;
  readonly #pushed = new Set<string>();
  readonly #refused = new Set<string>();
  readonly #given = new Set<string>();
  /** Waits of unknown outcome: each may have taken an element with it. */
  #unanswered = 0;

  constructor(load: SimLoad, command: BlockingCommand, purpose: string) {
    this.name = `${command.name.toLowerCase()}-${purpose}`;
    this.command = command;
    this.#load = load;
    this.#isPrepared = command.prepare === undefined;
  }

  /** Returns whether the key can be used. */
  async prepare(connection: RedisConnection): Promise<boolean> {
    const words = this.#isPrepared ? undefined : this.command.prepare?.(this.name);
    if (words !== undefined && isKnown(await connection.send(words))) this.#isPrepared = true;
    return this.#isPrepared;
  }

  /** Returns whether that is known to be done. */
  async push(connection: RedisConnection, count: number): Promise<boolean> {
    if (!(await this.prepare(connection))) return false;
    const elements = Array.from({ length: count }, (_, i) => `e${this.#sent + i + 1}`);
    this.#sent += count;
    const answer = await connection.send(this.command.push(this.name, elements));
    for (const element of elements) {
      if (isKnown(answer)) this.#pushed.add(element);
      else if (isRefused(answer)) this.#refused.add(element);
    }
    return isKnown(answer);
  }

  /** Resolves with the element, with null when the time is over, or with undefined. `timeoutMs`: 0 for none. */
  async wait(connection: RedisConnection, timeoutMs: number): Promise<string | null | undefined> {
    if (!(await this.prepare(connection))) return undefined;
    const { world, expect } = this.#load;
    const [sinceMs, limitMs] = [world.nowMs, timeoutMs || Number.POSITIVE_INFINITY];
    this.waiting.add(connection);
    const reply = await connection.send(this.command.wait(this.name, timeoutMs), limitMs * TEMPO_MAX);
    this.waiting.delete(connection);
    const waitedMs = world.nowMs - sinceMs;
    const isTimeOver = waitedMs * TEMPO_MAX >= limitMs;
    if (!isKnown(reply)) {
      // At its end it is told why nobody could look: nil would say that there was nothing.
      expect(
        isTimeOver || !isSentAwayAtStart(reply),
        `a client of ${this.name} may not wait: ${String(reply)}`,
      );
      if (!isRefused(reply)) this.#unanswered += 1;
      return undefined;
    }
    if (reply === null) {
      const text = `a client of ${this.name} got nothing after ${waitedMs.toFixed(0)} of ${limitMs} ms`;
      expect(isTimeOver, text);
      return null;
    }
    const element = this.command.elementOf(reply);
    expect(!this.#given.has(element), `${element} of ${this.name} was given to two clients`);
    this.#given.add(element);
    return element;
  }

  /** The elements that are in the key, and those that the server keeps as taken, at one moment. */
  async read(): Promise<readonly [left: string[], taken: string[]]> {
    const { left, taken = "{}", prepare } = this.command;
    if (!this.#isPrepared && prepare !== undefined) await askHealed(this.#load, prepare(this.name));
    this.#isPrepared = true;
    const script = `local key = KEYS[1] return {${left}, ${taken}}`;
    return (await askHealed(this.#load, ["EVAL_RO", script, "1", this.name])) as [string[], string[]];
  }

  /** When nobody waits any more: each element is in one place. */
  async check(): Promise<void> {
    const [left, taken] = await this.read();
    const keepsTaken = this.command.taken !== undefined;
    const all = [...left, ...(keepsTaken ? taken : this.#given)];
    const found = new Set<string>();
    for (const element of all) {
      assert(!found.has(element), `${element} of ${this.name} is there twice`);
      assert(!this.#refused.has(element), `${element} of ${this.name} was refused, and is there`);
      found.add(element);
    }
    for (const element of keepsTaken ? this.#given : []) {
      assert(taken.includes(element), `${element} of ${this.name} was given to a client, and is not taken`);
    }
    const lost = [...this.#pushed].filter((element) => !found.has(element));
    const lostMax = keepsTaken ? 0 : this.#unanswered;
    assert(lost.length <= lostMax, `${this.name} has lost ${lost.join(" ")}; ${lostMax} replies were lost`);
  }
}
