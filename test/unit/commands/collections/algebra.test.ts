/** Unions, intersections and differences of collections in pages: of like sizes, which go into tables, and of unlike ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Members } from "../../../../src/collections/members.js";
import { Tree } from "../../../../src/collections/tree.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { argsOf, plain } from "../../../support/commands.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

/** By key, the members 0, step, 2 step … below 6,000. Each has the step as its score. */
const STEPS = { a: 2, b: 3, few: 500, none: Number.POSITIVE_INFINITY };
type Name = keyof typeof STEPS;

const ALL = Array.from({ length: 6_000 }, (_, i) => i);
const has = (key: Name, member: number) => key !== "none" && member % STEPS[key] === 0;

const EXPECTED: Record<string, (keys: readonly Name[], member: number) => boolean> = {
  UNION: (keys, member) => keys.some((key) => has(key, member)),
  INTER: (keys, member) => keys.every((key) => has(key, member)),
  DIFF: ([first, ...others], member) => has(first, member) && !others.some((key) => has(key, member)),
};

const CHOICES: readonly (readonly Name[])[] = [
  ["a", "b"],
  ["few", "b"],
  ["b", "few"],
  ["b", "a", "few"],
  ["a", "none", "b"],
  ["a", "a"],
  ["a", "few", "few", "b", "none", "few"],
  ["few", "b", "b", "b", "a"],
];

function filled(type: "set" | "zset") {
  const database = new MemoryDatabase({ clock: systemClock(), partitions: 1 });
  const run = (...words: string[]) => plain(database.execute(argsOf(...words)));
  for (const key of ["a", "b", "few"] as const) {
    const members = ALL.filter((member) => has(key, member)).map(String);
    if (type === "set") run("SADD", key, ...members);
    else run("ZADD", key, ...members.flatMap((member) => [`${STEPS[key]}`, member]));
  }
  return run;
}

for (const [operation, isIn] of Object.entries(EXPECTED)) {
  test(`S${operation}STORE keeps the members that it should`, () => {
    const run = filled("set");
    for (const keys of CHOICES) {
      const expected = ALL.map((member) => Number(isIn(keys, member)));
      assert.equal(run(`S${operation}STORE`, "out", ...keys), expected.filter(Boolean).length, keys.join());
      assert.deepEqual(run("SMISMEMBER", "out", ...ALL.map(String)), expected, keys.join());
    }
  });

  test(`Z${operation}STORE keeps them, with the sums of their scores`, () => {
    const run = filled("zset");
    for (const keys of CHOICES) {
      const summed = operation === "DIFF" ? keys.slice(0, 1) : keys;
      const scoreOf = (member: number) =>
        summed.reduce((sum, key) => sum + (has(key, member) ? STEPS[key] : 0), 0);
      const expected = ALL.map((member) => (isIn(keys, member) ? scoreOf(member) : 0));
      run(`Z${operation}STORE`, "out", `${keys.length}`, ...keys);
      const scores = run("ZMSCORE", "out", ...ALL.map(String)) as readonly unknown[];
      assert.deepEqual(scores.map(Number), expected, keys.join());
    }
  });
}

for (const [type, letter] of [
  ["set", "S"],
  ["zset", "Z"],
] as const) {
  test(`${letter}INTERCARD searches a tree only for few members, or up to its limit`, (t) => {
    const run = filled(type);
    const seeks = t.mock.method(Tree.prototype, "seek").mock;
    const counted = (...words: string[]) => {
      seeks.resetCalls();
      return [run(`${letter}INTERCARD`, "2", ...words), seeks.callCount()];
    };
    assert.deepEqual(counted("a", "b"), [1_000, 0]);
    assert.deepEqual(counted("few", "b"), [4, 12]);
    assert.deepEqual(counted("a", "a", "LIMIT", "5"), [5, type === "set" ? 0 : 5]);
    assert.deepEqual(counted("a", "b", "LIMIT", "5")[0], 5);
    assert(seeks.callCount() >= 5 && seeks.callCount() < 100);
    assert.equal(counted("a", "b", "LIMIT", "1500")[0], 1_000);
  });

  test(`${letter}DIFF goes through its first key a few times, however many others there are`, (t) => {
    const run = filled(type);
    const others = Array.from({ length: 40 }, (_, i) => `other${i}`);
    for (const [i, key] of others.entries()) {
      // Long members are in no table.
      const members = [`${2 * i}`, "long".padEnd(i % 2 === 0 ? 0 : 600)];
      run(`${letter}ADD`, key, ...members.flatMap((member) => (type === "set" ? [member] : ["1", member])));
    }
    const adds = t.mock.method(Members.prototype, "add").mock;
    const keys = type === "set" ? ["a", ...others] : ["41", "a", ...others];
    assert.equal(run(`${letter}DIFFSTORE`, "out", ...keys), 2_960);
    assert(adds.callCount() < 5 * 3_000, `${adds.callCount()} members were copied`);
  });

  test(`${letter}INTERCARD puts no long members into a table`, (t) => {
    const run = filled(type);
    const long = Array.from({ length: 50 }, (_, i) => `${i}`.padEnd(600));
    run(`${letter}ADD`, "long", ...long.flatMap((member) => (type === "set" ? [member] : ["1", member])));
    const seeks = t.mock.method(Tree.prototype, "seek").mock;
    assert.deepEqual([run(`${letter}INTERCARD`, "2", "few", "long"), seeks.callCount()], [0, 12]);
  });
}
