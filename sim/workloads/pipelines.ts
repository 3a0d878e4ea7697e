/**
 * Pipelines: a client sends many commands without waiting for an answer, in turns to lists of numbers in several
 * partitions. Each list must stay in order, without repeats, with everything that was acknowledged and nothing that was
 * refused. A read sees the acknowledged writes before it and none after it, also one of all lists at once. Others copy
 * the lists meanwhile, which locks them. Among all that are commands on keys that only this connection writes, one by
 * one and all at once (own-keys.ts).
 */
import assert from "node:assert/strict";
import { FollowerReads } from "../checks/follower-reads.js";
import { isKnown, isRefused, newContext, SimClient } from "../cluster/client.js";
import type { SimNode } from "../cluster/cluster.js";
import type { SimProcess } from "../world/world.js";
import { finalValue } from "./final-read.js";
import { OwnKeys } from "./own-keys.js";
import { repeat, type SimLoad, type SimWorkload } from "./workload.js";

/** One of a connection's lists. */
interface List {
  readonly key: string;
  readonly sim: SimNode;
  readonly process: SimProcess | undefined;
  sent: number;
  /** By number. */
  readonly acknowledged: Set<number>;
  readonly refused: Set<number>;
  /** Commands under way. */
  open: number;
}

/** What one client sends without waiting. */
interface Connection {
  readonly lists: readonly List[];
  readonly own: OwnKeys;
  readonly context: ReturnType<typeof newContext>;
}

/** Of a connection. */
const LISTS = 3;

const isWrite = ([name]: readonly string[]): boolean => name === "SET" || name === "DEL";

function numbersOf(text: string): number[] {
  return text.split(",").slice(0, -1).map(Number);
}

export class Pipelines implements SimWorkload {
  readonly name = "pipelines";
  readonly property = "order of a connection";
  readonly #lists: List[] = [];
  readonly #ownKeys: OwnKeys[] = [];
  readonly #seen: { key: string; text: string; invokedMs: number; returnedMs: number }[] = [];
  #followerReads: FollowerReads | undefined;
  /** By the context of a connection, when a write of it has failed first. */
  readonly #failedMs = new Map<object, number>();
  /** Judged at the end: a stale read is answered just before the failure that excuses it is. */
  readonly #misses: { readonly context: object; readonly atMs: number; readonly message: string }[] = [];

  start(load: SimLoad): void {
    this.#followerReads = new FollowerReads(load.cluster);
    for (let i = 0; i < 2; i += 1) this.#runWriter(load);
    const reader = new SimClient(load.cluster, {}, 0.3);
    repeat(load, (next) => this.#readSome(load, reader, next));
    const copier = new SimClient(load.cluster);
    repeat(load, (next) => this.#copySome(load, copier, next));
  }

  #runWriter(load: SimLoad): void {
    const { world } = load.cluster;
    let connection: Connection | undefined;
    const isUsable = ({ sim, process }: List) => sim.process === process && process?.isAlive === true;
    repeat(load, (next) => {
      if (connection?.lists.some(isUsable) !== true || world.random.chance(0.05)) {
        connection = this.#connect(world.random.pick(load.cluster.nodes));
      }
      const { lists } = connection;
      const open = lists.reduce((sum, list) => sum + list.open, 0);
      if (lists[0].sim.node !== undefined && open < 200) this.#sendBurst(load, connection);
      next();
    });
  }

  #connect(sim: SimNode): Connection {
    const own = new OwnKeys(`o${this.#ownKeys.length}`);
    this.#ownKeys.push(own);
    return { lists: Array.from({ length: LISTS }, () => this.#newList(sim)), own, context: newContext() };
  }

  #newList(sim: SimNode): List {
    const list: List = {
      key: `p${this.#lists.length}`,
      sim,
      process: sim.process,
      sent: 0,
      acknowledged: new Set(),
      refused: new Set(),
      open: 0,
    };
    this.#lists.push(list);
    return list;
  }

  #sendBurst(load: SimLoad, { lists, own, context }: Connection): void {
    const { world, submissions } = load.cluster;
    for (let left = 1 + world.random.below(8); left > 0; left -= 1) {
      const list = world.random.pick(lists);
      list.open += 1;
      if (world.random.chance(0.3)) {
        const { words, onAnswer } = own.next(world);
        submissions.submit(list.sim, words, context, (answer) => {
          list.open -= 1;
          if (isWrite(words) && !isKnown(answer)) this.#noteFailure(context, world.nowMs);
          onAnswer(answer);
        });
      } else if (world.random.chance(0.1)) this.#readStale(load, list, context);
      else if (world.random.chance(0.7)) {
        list.sent += 1;
        const number = list.sent;
        submissions.submit(list.sim, ["APPEND", list.key, `${number},`], context, (answer) => {
          list.open -= 1;
          if (isKnown(answer)) list.acknowledged.add(number);
          else this.#noteFailure(context, world.nowMs);
          if (isRefused(answer)) list.refused.add(number);
        });
      } else {
        const invokedMs = world.nowMs;
        const asked = world.random.chance(0.8) ? [list] : lists;
        const lastSent = asked.map(({ sent }) => sent);
        const words = [asked.length === 1 ? "GET" : "MGET", ...asked.map(({ key }) => key)];
        submissions.submit(list.sim, words, context, (answer) => {
          list.open -= 1;
          if (!isKnown(answer)) return;
          const texts = (Array.isArray(answer) ? answer : [answer]) as (string | null)[];
          asked.forEach((each, i) => {
            const text = texts[i] ?? "";
            const missed = missedIn(each, lastSent[i], text);
            load.expect(missed === undefined, missed ?? "");
            checkNothingLater(load, each, lastSent[i], text);
            this.#seen.push({ key: each.key, text, invokedMs, returnedMs: world.nowMs });
          });
        });
      }
    }
  }

  /**
   * It keeps the order of its connection, too, and must not make the reads around it stale. It may miss earlier writes when it is
   * passed on to a follower, or another write of its connection has failed (docs/consistency.md, "Levels").
   */
  #readStale(load: SimLoad, list: List, context: Connection["context"]): void {
    const lastSent = list.sent;
    const sentMs = load.world.nowMs;
    const { process } = list.sim;
    process?.deliver(() => (context.readLevel = "stale"));
    load.cluster.submissions.submit(list.sim, ["GET", list.key], context, (answer) => {
      list.open -= 1;
      if (!isKnown(answer)) return;
      const text = (answer as string | null) ?? "";
      checkNothingLater(load, list, lastSent, text);
      const message = missedIn(list, lastSent, text);
      if (message === undefined || this.#followerReads?.hasAskedSince(list.sim.id, sentMs) === true) return;
      this.#misses.push({ context, atMs: load.world.nowMs, message });
    });
    process?.deliver(() => (context.readLevel = "default"));
  }

  #noteFailure(context: object, nowMs: number): void {
    if (!this.#failedMs.has(context)) this.#failedMs.set(context, nowMs);
  }

  #readSome(load: SimLoad, client: SimClient, next: () => void): void {
    const { world } = load.cluster;
    if (this.#lists.length === 0) {
      next();
      return;
    }
    const { key } = world.random.pick(this.#lists.slice(-4));
    const invokedMs = world.nowMs;
    client.send(["GET", key], (answer) => {
      if (typeof answer === "string") {
        this.#seen.push({ key, text: answer, invokedMs, returnedMs: world.nowMs });
      }
      next();
    });
  }

  #copySome(_load: SimLoad, client: SimClient, next: () => void): void {
    const list = this.#lists.at(-1);
    if (list === undefined) {
      next();
      return;
    }
    client.send(["COPY", list.key, `c${list.key}`, "REPLACE"], () => next());
  }

  async check(load: SimLoad): Promise<void> {
    const { world } = load.cluster;
    const client = new SimClient(load.cluster);
    for (const { context, atMs, message } of this.#misses) {
      assert((this.#failedMs.get(context) ?? Number.POSITIVE_INFINITY) <= atMs, message);
    }
    for (const own of this.#ownKeys) own.check(load.cluster.partitionsNow);
    for (const list of this.#lists) {
      for (const key of [list.key, `c${list.key}`]) {
        const text = await finalValue(load, client, key);
        const numbers = numbersOf(text ?? "");
        checkOrder(list, numbers);
        if (key !== list.key) continue;
        for (const number of list.acknowledged) {
          assert(numbers.includes(number), `${key}: ${number} was acknowledged and is lost: ${text}`);
        }
        this.#seen.push({ key, text: text ?? "", invokedMs: world.nowMs, returnedMs: world.nowMs });
      }
      this.#checkReads(list);
    }
  }

  /** Lists only grow: whatever was read is how the list begins, and who reads later reads no less. */
  #checkReads({ key }: List): void {
    const seen = this.#seen.filter((read) => read.key === key);
    const whole = seen.at(-1)?.text ?? "";
    for (const { text } of seen) {
      const isBeginning = whole.startsWith(text) && (text === "" || text.endsWith(","));
      assert(isBeginning, `${key}: ${text} was read, and later ${whole}`);
    }
    const returned = [...seen].sort((a, b) => a.returnedMs - b.returnedMs);
    let [longest, at] = ["", 0];
    for (const { text, invokedMs } of [...seen].sort((a, b) => a.invokedMs - b.invokedMs)) {
      for (; at < returned.length && returned[at].returnedMs < invokedMs; at += 1) {
        if (returned[at].text.length > longest.length) longest = returned[at].text;
      }
      assert(text.length >= longest.length, `${key}: ${longest} was read, and later ${text}`);
    }
  }
}

/** Says which write a read lacks, of those that its connection had sent before it and was told of. */
function missedIn({ key, acknowledged }: List, lastSent: number, text: string): string | undefined {
  const numbers = new Set(numbersOf(text));
  const missed = [...acknowledged].find((number) => number <= lastSent && !numbers.has(number));
  return missed === undefined ? undefined : `${key}: ${missed} was acknowledged and is not in ${text}`;
}

function checkNothingLater(load: SimLoad, { key }: List, lastSent: number, text: string): void {
  for (const number of numbersOf(text)) {
    load.expect(number <= lastSent, `${key}: ${number} was sent after the read that shows it, ${text}`);
  }
}

function checkOrder(list: List, numbers: readonly number[]): void {
  for (let i = 1; i < numbers.length; i += 1) {
    assert(numbers[i - 1] < numbers[i], `${list.key} is out of order: ${numbers.join(",")}`);
  }
  const ghost = numbers.find((number) => list.refused.has(number));
  assert(ghost === undefined, `${list.key}: ${ghost} was refused as not applied, but is there`);
}
