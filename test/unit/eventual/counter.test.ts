import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { INT64_MAX, INT64_MIN } from "../../../src/core/int64.js";
import { Fingerprint } from "../../../src/eventual/fingerprints.js";
import { compareStamped } from "../../../src/eventual/merge.js";
import type { EventualRecord } from "../../../src/eventual/types.js";
import { type Copy, ModelReplica, type Written } from "./model-replica.js";
import { sameRecord } from "./same-record.js";

const START = Date.UTC(2031, 0, 1);
const YEAR_MS = 365 * 86_400_000;
const REPLICAS = 3;

interface Step {
  readonly act: string;
  readonly replica: number;
  readonly amount: number;
}

const steps = (...acts: readonly string[]): fc.Arbitrary<Step[]> =>
  fc.array(
    fc.record({
      act: fc.constantFrom(...acts),
      replica: fc.nat({ max: REPLICAS - 1 }),
      amount: fc.nat({ max: 1000 }),
    }),
    { maxLength: 60, size: "max" },
  );

/** A few replicas, all copies that they ever made, and how far each one's clock is off. */
class World {
  readonly replicas = Array.from({ length: REPLICAS }, (_, i) => new ModelReplica(i + 1));
  readonly #copies: Copy[] = [];
  readonly #aheadMs: readonly number[];
  #elapsedMs = 0;

  constructor(aheadMs: readonly number[]) {
    this.#aheadMs = aheadMs;
  }

  nowMs(replica: number): number {
    return START + this.#elapsedMs + this.#aheadMs[replica];
  }

  do({ act, replica: i, amount }: Step): void {
    const replica = this.replicas[i];
    const nowMs = this.nowMs(i);
    this.#elapsedMs += 1;
    if (act === "add") replica.add(nowMs, BigInt(amount - 400));
    else if (act === "add much") replica.add(nowMs, (amount % 2 === 0 ? INT64_MAX : INT64_MIN) / 2n);
    else if (act === "set") replica.set(nowMs, BigInt(amount * 1000));
    else if (act === "set expiring") replica.set(nowMs, BigInt(amount * 1000), nowMs + 1 + amount * 3);
    else if (act === "expire") this.#expire(i, amount % 5 === 0 ? 0 : nowMs + 1 + amount * 3);
    else if (act === "expire late") this.#expire(i, nowMs + YEAR_MS);
    else if (act === "delete") replica.delete(nowMs);
    else if (act === "elsewhere") replica.writeElsewhere();
    else if (act === "copy") this.#copies.push(replica.copy());
    else if (act === "take") this.#take(replica, amount);
    else if (act === "meet") this.#meet(i, amount % REPLICAS);
    else if (act === "compare") this.#compare(replica, this.replicas[amount % REPLICAS]);
    else if (act === "round") replica.beginRound();
    else if (act === "drop") replica.finishRound(REPLICAS - 1);
    else if (act === "drop alone") this.#dropAlone(i);
    else if (act === "repair") this.#repair(replica, amount);
    else if (act === "wait") this.#wait(1000 + amount * 5);
    else assert.fail(act);
  }

  /** At a time to come: what is there stays as it is until then. */
  #expire(i: number, expiresAtMs: number): void {
    const [replica, nowMs] = [this.replicas[i], this.nowMs(i)];
    const before = replica.value(nowMs);
    replica.expire(nowMs, expiresAtMs);
    assert.equal(replica.value(nowMs), before);
  }

  #take(replica: ModelReplica, amount: number): void {
    const copy = this.#copies.at(amount % Math.max(this.#copies.length, 1));
    if (copy !== undefined && copy.from !== replica.id) replica.take(copy);
  }

  /** As trees are compared: a record with the same fingerprint is not sent, and the vector is taken over all the same. */
  #compare(replica: ModelReplica, other: ModelReplica): void {
    if (replica === other) return;
    const isSame = fingerprintOf(replica.record) === fingerprintOf(other.record);
    replica.take(isSame ? other.copy({ withRecord: false }) : other.copy());
  }

  /** What a read found elsewhere: a record, and nothing of what else is there. */
  #repair(replica: ModelReplica, amount: number): void {
    const copy = this.#copies.at(amount % Math.max(this.#copies.length, 1));
    if (copy !== undefined && copy.from !== replica.id) replica.takeRecord(copy);
  }

  /** A whole round of one replica; the others drop nothing. */
  #dropAlone(i: number): void {
    this.#sweep();
    this.replicas[i].beginRound();
    for (let round = 0; round < 2; round += 1) this.#meetAll();
    this.replicas[i].finishRound(REPLICAS - 1);
  }

  #wait(ms: number): void {
    this.#elapsedMs += ms;
    this.#sweep();
  }

  #sweep(): void {
    for (const [i, replica] of this.replicas.entries()) replica.sweep(this.nowMs(i));
  }

  #meetAll(): void {
    for (const to of this.replicas) {
      for (const from of this.replicas) if (to !== from) to.take(from.copy());
    }
  }

  #meet(i: number, other: number): void {
    if (i === other) return;
    const copy = this.replicas[other].copy();
    this.#copies.push(copy);
    this.replicas[i].take(copy);
  }

  /** Everybody hears everything; values whose time has come go. */
  settle(): void {
    this.#sweep();
    for (let round = 0; round < 3; round += 1) this.#meetAll();
  }

  dropTombstones(): void {
    for (let round = 0; round < 3; round += 1) {
      for (const replica of this.replicas) replica.beginRound();
      this.settle();
      for (const replica of this.replicas) replica.finishRound(REPLICAS - 1);
      this.settle();
    }
  }

  /** Until all that expires has. */
  waitLong(): void {
    this.#wait(10_000);
  }

  /** The value that all show; fails when they differ. */
  agreedValue(): string | undefined {
    const [value, ...others] = this.replicas.map((replica, i) => replica.value(this.nowMs(i)));
    for (const other of others) assert.equal(other, value);
    return value;
  }

  /** Comparing trees finds nothing. */
  agreedFingerprint(): void {
    const [first, ...others] = this.replicas.map(({ record }) => fingerprintOf(record));
    for (const other of others) assert.equal(other, first);
  }

  agreedRecord(): EventualRecord | undefined {
    const [first, ...others] = this.replicas;
    for (const other of others) {
      const same =
        first.record === undefined || other.record === undefined
          ? first.record === other.record
          : sameRecord(first.record, other.record);
      if (!same) assert.deepEqual(other.record, first.record);
    }
    return first.record;
  }
}

function fingerprintOf(record: EventualRecord | undefined): string {
  if (record === undefined) return "";
  const fingerprint = new Fingerprint();
  fingerprint.ofRecord("k", record);
  return `${fingerprint.high} ${fingerprint.low}`;
}

/** The latest base, and every addition that no base has seen. */
function expectedValue(written: Iterable<Written>): string | undefined {
  const all = [...written];
  const bases = all.filter((each) => each.kind === "base");
  const last = bases.toSorted((a, b) => compareStamped(a.write, b.write)).at(-1);
  const left = all.filter((each) => each.kind === "addition" && !bases.some(({ over }) => over.has(each)));
  if (last?.value === undefined && left.length === 0) return undefined;
  let value = last?.value ?? 0n;
  for (const each of left) if (each.kind === "addition") value += each.by;
  if (value > INT64_MAX) return INT64_MAX.toString();
  return (value < INT64_MIN ? INT64_MIN : value).toString();
}

const skews = fc.array(
  fc.oneof(fc.constant(0), fc.integer({ min: -400, max: 400 }), fc.integer({ min: -3e7, max: 3e7 })),
  { minLength: REPLICAS, maxLength: REPLICAS },
);
const small = fc.array(fc.integer({ min: -200, max: 200 }), { minLength: REPLICAS, maxLength: REPLICAS });

const RUNS = { numRuns: 600 };
const LIFE = [
  "add",
  "add",
  "set",
  "delete",
  "elsewhere",
  "copy",
  "take",
  "take",
  "meet",
  "meet",
  "compare",
  "compare",
];

test("a counter ends equal everywhere, at its latest base and every addition that no base has seen", () => {
  fc.assert(
    fc.property(skews, steps(...LIFE, "add much"), (aheadMs, life) => {
      const world = new World(aheadMs);
      for (const step of life) world.do(step);
      world.settle();
      world.agreedRecord();
      assert.equal(world.agreedValue(), expectedValue(world.replicas[0].known));
    }),
    RUNS,
  );
});

test("a counter ends equal also when deletions are dropped on the way, and copies from any time come late", () => {
  fc.assert(
    fc.property(skews, steps(...LIFE, "delete", "round", "drop", "drop alone", "repair"), (aheadMs, life) => {
      const world = new World(aheadMs);
      for (const step of life) world.do(step);
      world.settle();
      assert.equal(world.agreedValue(), expectedValue(world.replicas[0].known));
      world.dropTombstones();
      assert.equal(world.agreedValue(), expectedValue(world.replicas[0].known));
      world.agreedFingerprint();
      if (world.agreedValue() === undefined) assert.equal(world.agreedRecord(), undefined);
    }),
    { numRuns: 600 },
  );
});

const [BYSTANDER, WINNER, LOSER] = [0, 1, 2];

/** The loser's additions count no more, for the reason that `ending` gives; a bystander has the first of them. */
function valuesAfter(...ending: readonly (readonly [act: string, amount: number])[]): (string | undefined)[] {
  const world = new World([0, 0, 0]);
  const does = (replica: number, act: string, amount: number) => world.do({ act, replica, amount });
  does(LOSER, "add", 407);
  does(BYSTANDER, "meet", LOSER);
  for (const [act, amount] of ending) does(LOSER, act, amount);
  does(WINNER, "set", 2);
  does(LOSER, "meet", WINNER);
  does(WINNER, "compare", LOSER);
  does(BYSTANDER, "add", 401);
  does(WINNER, "meet", BYSTANDER);
  const atOnce = world.replicas[WINNER].value(world.nowMs(WINNER));
  world.settle();
  return [atOnce, world.agreedValue()];
}

test("who takes over a vector has all that its writes wrote over, whichever value won", () => {
  assert.deepEqual(valuesAfter(["set", 1]), ["2001", "2001"]);
});

test("who takes over a vector knows which additions have expired, though they count no more", () => {
  assert.deepEqual(valuesAfter(["expire", 11], ["add", 402], ["wait", 200]), ["2001", "2001"]);
});

test("an expiry takes nothing from what is added, set or deleted at the same time", () => {
  const acts = [...LIFE, "expire late", "expire late", "round", "drop", "drop alone", "repair"];
  const withoutSet = acts.filter((act) => act !== "set");
  // Where clocks differ, a value may be set at the very stamp of a deletion, and the expiry's is the next.
  for (const [clocks, life] of [
    [fc.constant([0, 0, 0]), steps(...acts)],
    [skews, steps(...withoutSet)],
  ] as const) {
    fc.assert(
      fc.property(clocks, life, (aheadMs, toDo) => {
        const world = new World(aheadMs);
        for (const step of toDo) world.do(step);
        world.settle();
        const value = world.agreedValue();
        assert.equal(BigInt(value ?? 0), BigInt(expectedValue(world.replicas[0].known) ?? 0));
        world.dropTombstones();
        assert.equal(world.agreedValue(), value);
        world.agreedFingerprint();
      }),
      RUNS,
    );
  }
});

test("keys that expire end equal everywhere, also when what has expired is dropped before another adds to it", () => {
  const acts = [
    "add",
    "add",
    "set expiring",
    "expire",
    "delete",
    "meet",
    "compare",
    "wait",
    "wait",
    "drop alone",
    "drop alone",
  ];
  fc.assert(
    fc.property(small, steps(...acts), (aheadMs, life) => {
      const world = new World(aheadMs);
      for (const step of life) world.do(step);
      world.settle();
      world.waitLong();
      world.settle();
      world.agreedValue();
      world.dropTombstones();
      world.agreedFingerprint();
      if (world.agreedValue() === undefined) assert.equal(world.agreedRecord(), undefined);
    }),
    { numRuns: 500 },
  );
});
