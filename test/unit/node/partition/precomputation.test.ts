/** A heavy command does the same to the byte whether its work is done beforehand, given up halfway, or not done at all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../../sim/cluster/client.js";
import { transactionWords } from "../../../../sim/workloads/transfers.js";
import { EventLog } from "../../../../src/commands/events/event-log.js";
import { type Bytes, copyBytes } from "../../../../src/core/bytes.js";
import type { GroupStore } from "../../../../src/ports/storage-engine.js";
import { batchOf, commandEntry, machineOn, newStore, type Words } from "./partition-fixture.js";

const EVENTS = "g$lshzxtnKE";
const items = (make: (i: number) => string | string[], count = 1_500): string[] =>
  Array.from({ length: count }, (_, i) => make(i)).flat();
const MEMBERS = items((i) => `member ${i}`);
const scored = (factor: number) => items((i) => [`${(i * factor) % 101}`, `member ${i}`]);
const multi = (...commands: string[][]) => transactionWords(commands, new Map());

/** Takes up to `stepsMax` steps before each entry. Between them it reads at a later time, and its engine takes its memory back. */
class Replica {
  steps = 0;
  readonly #store: GroupStore;
  readonly #machine;
  readonly #stepsMax: number;
  readonly #lent: Bytes[] = [];

  constructor(store: GroupStore, stepsMax: number) {
    const get = store.get.bind(store);
    store.get = (table, key) => {
      const value = get(table, key);
      if (value === undefined) return undefined;
      const bytes = copyBytes(value.bytes);
      this.#lent.push(bytes);
      return { ...value, bytes };
    };
    store.peek = (table, key) => store.get(table, key);
    this.#store = store;
    this.#machine = machineOn(store);
    this.#stepsMax = stepsMax;
  }

  /** Entry n has the time n seconds. */
  apply(words: Words) {
    const machine = this.#machine;
    const sequence = machine.appliedIndex + 1;
    const commands = [words, ["INCR", "behind it"]];
    const entry = commandEntry(
      sequence,
      batchOf({ session: 1, sequence, timeMs: sequence * 1_000, commands }),
    );
    const before = this.#state();
    const precomputation = machine.precompute(entry, new EventLog(EVENTS));
    let step = this.#stepsMax > 0 ? precomputation?.next() : undefined;
    for (this.steps = 0; step?.done === false && this.steps < this.#stepsMax; this.steps += 1) {
      for (const bytes of this.#lent.splice(0)) bytes.fill(0xff);
      machine.viewAt(1e9);
      step = precomputation?.next();
    }
    assert.deepEqual(this.#state(), before, "nothing changes before the entry is applied");
    const log = new EventLog(EVENTS);
    machine.view.events = log;
    const { replies } = machine.apply(entry, undefined, step?.value);
    machine.view.events = undefined;
    return { reply: plain(replies[0]), events: log.events, state: this.#state() };
  }

  #state() {
    const rows = (["data", "expiry", "meta"] as const).flatMap((table) =>
      Array.from(this.#store.range(table)),
    );
    return [
      this.#machine.capture(),
      rows.map(([key, { bytes, start, end }]) => key + bytes.latin1Slice(start, end)),
    ];
  }
}

/** Applies a command in all three ways, and tells its reply and whether it has paused. */
async function threeWays(): Promise<(words: Words) => readonly [reply: unknown, hasPaused: boolean]> {
  const [atOnce, halfway, inSteps] = await Promise.all(
    [0, 3, Number.POSITIVE_INFINITY].map(async (stepsMax) => new Replica(await newStore(), stepsMax)),
  );
  return (words) => {
    const expected = atOnce.apply(words);
    assert.deepEqual(halfway.apply(words), expected);
    assert.deepEqual(inSteps.apply(words), expected);
    return [expected.reply, inSteps.steps > 10];
  };
}

test("each command that takes many items is precomputed, on a new collection and on a large one", async () => {
  const apply = await threeWays();
  for (const [words, reply] of [
    [["ZADD", "z", ...scored(7)], 1_500],
    [["ZADD", "z", "XX", "CH", ...scored(11)], 1_485],
    [["ZREM", "z", ...MEMBERS.slice(1)], 1_499],
    [["SADD", "s", ...MEMBERS], 1_500],
    [["SADD", "s", ...MEMBERS], 0],
    [["SREM", "s", ...MEMBERS], 1_500],
    [["HSET", "h", ...scored(7).toReversed()], 1_500],
    [["HMSET", "h", ...scored(11).toReversed()], "OK"],
    [["HDEL", "h", ...MEMBERS.slice(100)], 1_400],
    [["RPUSH", "l", ...MEMBERS], 1_500],
    [["LPUSH", "l", ...MEMBERS], 3_000],
    [["LPUSHX", "l", ...MEMBERS], 4_500],
    [["ONCE", "client", "1", "RPUSHX", "l", ...MEMBERS], 6_000],
    [["ONCE", "client", "1", "RPUSHX", "l", ...MEMBERS], 6_000],
  ] as const) {
    assert.deepEqual(apply(words), [reply, true], words[0]);
  }
  assert.deepEqual(apply(["RPUSH", "l", ...MEMBERS.slice(500)]), [7_000, false]);
  assert.deepEqual(apply(["RPUSHX", "none", ...MEMBERS]), [0, false]);
  assert.match(String(apply(["SADD", "l", ...MEMBERS])[0]), /wrong kind of value/);
});

test("a key has expired, or not, by the time of the entry", async () => {
  const apply = await threeWays();
  apply(["SADD", "s", ...MEMBERS]);
  apply(["PEXPIREAT", "s", "3500"]);
  assert.deepEqual(apply(multi(["SADD", "t", ...MEMBERS], ["SADD", "s", ...MEMBERS])), [[1_500, 0], true]);
  assert.deepEqual(apply(["SADD", "s", ...MEMBERS]), [1_500, true]);
});

test("a transaction within the partition is precomputed, whatever becomes of it", async () => {
  const apply = await threeWays();
  apply(["ZADD", "z", ...scored(7)]);
  apply(["SET", "text", "as it was"]);
  const replacing = multi(
    ["GET", "text"],
    ["ZRANGE", "z", "0", "0"],
    ["RENAME", "z", "old"],
    ["ZADD", "z", ...scored(11)],
    ["EXPIRE", "z", "60"],
    ["DEL", "old"],
  );
  assert.deepEqual(apply(replacing), [["as it was", ["member 0"], "OK", 1_500, 1, 1], true]);
  const watched = new Map([["z", { version: 1 }]]);
  assert.deepEqual(apply(transactionWords([["SADD", "s", ...MEMBERS]], watched)), [null, false]);
  const withError = apply(multi(["SADD", "z", ...MEMBERS], ["SADD", "s", ...MEMBERS]));
  assert.match(String(withError), /wrong kind of value,1500,true$/);
  const growing = Array.from({ length: 70 }, () => ["SETRANGE", "text", "999999", "x"]);
  // Too long for the log, had a node bundled it.
  const [, ...tooMuch] = multi(["SADD", "t", ...MEMBERS], ...growing);
  assert.match(String(apply(["TRANSACT", ...tooMuch])[0]), /more than 64 MiB/);
});

test("a transaction that reads more than 16 MiB is carried out at once", async () => {
  const apply = await threeWays();
  const keys = items((i) => `large ${i}`, 17);
  apply(multi(...keys.map((key) => ["SETRANGE", key, "999999", "x"])));
  assert.deepEqual(apply(multi(["DEL", ...keys], ["SADD", "s", ...MEMBERS])), [[17, 1_500], false]);
});
