/** Reads that go through large values, with a write behind them: they are not all carried out in that write's turn. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { listOf } from "../../../../../src/core/lists.js";
import { PartitionMachine } from "../../../../../src/node/partition/partition-machine.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import type { PlacedCommand } from "../../../../../src/node/requests/dispatch/placed-command.js";
import { ReadBatch } from "../../../../../src/node/requests/reads/read-batch.js";
import { outcomeOf, pass, startedCluster } from "../../scenario.js";

const READS = 40;

/**
 * Sends the pipeline once `filling` is carried out. `readsAtWrites`: how many reads were done when each write started.
 * `triedAtOnce`: how many were begun outside of steps.
 */
async function observe(t: TestContext, filling: readonly string[][], pipeline: readonly string[][]) {
  const cluster = await startedCluster({ distanceMs: 5 });
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  const send = (all: readonly string[][]) =>
    outcomeOf(cluster, "all are answered", Promise.all(all.map((words) => connection.send(words, 60_000))));
  await send(filling);
  await pass(cluster, 500);

  const reads = t.mock.method(ReadBatch.prototype, "take").mock;
  const start = Reflect.get(CommandStarter.prototype, "start");
  const readsAtWrites: number[] = [];
  t.mock.method(CommandStarter.prototype, "start", function (this: CommandStarter, command: PlacedCommand) {
    if (command.spec.access === "write") readsAtWrites.push(reads.callCount());
    start.call(this, command);
  });
  const atOnce = t.mock.method(PartitionMachine.prototype, "read").mock;
  return { answers: await send(pipeline), readsAtWrites, triedAtOnce: atOnce.callCount() };
}

for (const [textLength, waits] of [
  [1_000, false],
  [200_000, true],
] as const) {
  test(`a write ${waits ? "waits" : "does not wait"} for many reads in a document of ${textLength} bytes`, async (t) => {
    const filling = ["JSON.SET", "doc", "$", JSON.stringify({ text: "x".repeat(textLength), n: 1 })];
    const read = ["JSON.GET", "doc", "$.n"];
    const write = (n: number) => ["JSON.SET", "doc", "$.n", `${n}`];
    const pipeline = [write(2), ...listOf(READS, () => read), write(3), read];
    const { answers, readsAtWrites } = await observe(t, [filling], pipeline);
    assert.deepEqual(answers, ["OK", ...listOf(READS, () => "[2]"), "OK", "[3]"]);
    assert.deepEqual(readsAtWrites, [0, waits ? READS : 0]);
  });
}

for (const [length, search, waits] of [
  [1_000, "LPOS list new", false],
  [15_000, "LPOS list new", true],
  [15_000, "LPOS list new MAXLEN 0", true],
  [15_000, "LPOS list new RANK -1 MAXLEN 14000", true],
  [15_000, "LPOS list new RANK -1 MAXLEN 10", false],
] as const) {
  test(`a write ${waits ? "waits" : "does not wait"} for many of "${search}" in a list of ${length}`, async (t) => {
    const filling = ["RPUSH", "list", ...listOf(length, String)];
    const read = search.split(" ");
    const pipeline = [...listOf(READS, () => read), ["RPUSH", "list", "new"], read];
    const { answers, readsAtWrites } = await observe(t, [filling], pipeline);
    assert.deepEqual(answers, [...listOf(READS, () => null), length + 1, length]);
    assert.deepEqual(readsAtWrites, [waits ? READS : 0]);
  });
}

for (const [pending, waits] of [
  [10, false],
  [200, true],
] as const) {
  test(`a write ${waits ? "waits" : "does not wait"} for many searches among ${pending} pending entries`, async (t) => {
    const filling = [
      ...listOf(pending, (i) => ["XADD", "jobs", `${i + 1}`, "field", "value"]),
      ["XGROUP", "CREATE", "jobs", "g", "0"],
      ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">"],
    ];
    const read = ["XPENDING", "jobs", "g", "IDLE", "3600000", "-", "+", "1"];
    const pipeline = [...listOf(READS, () => read), ["XACK", "jobs", "g", "1"]];
    const { answers, readsAtWrites } = await observe(t, filling, pipeline);
    assert.deepEqual(answers, [...listOf(READS, () => []), 1]);
    assert.deepEqual(readsAtWrites, [waits ? READS : 0]);
  });
}

for (const [count, waits] of [
  [100, false],
  [2_000, true],
] as const) {
  test(`a write ${waits ? "waits" : "does not wait"} for many scans of ${count} members`, async (t) => {
    const read = ["SSCAN", "set", "0", "MATCH", "new", "COUNT", `${count}`];
    const pipeline = [...listOf(READS, () => read), ["SADD", "set", "new"]];
    const { answers, readsAtWrites } = await observe(
      t,
      [["SADD", "set", ...listOf(3_000, String)]],
      pipeline,
    );
    assert.deepEqual([(answers as unknown[]).at(-1), readsAtWrites], [1, [waits ? READS : 0]]);
  });
}

const PAIRS = 200;
/** So often the writes have waited for reads. */
const roundsOf = (readsAtWrites: readonly number[]): number => new Set(readsAtWrites).size;

const LONG_LENGTH = 70_000;
const LONG_LIST = listOf(LONG_LENGTH / 1_000, (i) => [
  "RPUSH",
  "list",
  ...listOf(1_000, (j) => `element:${1_000 * i + j}`),
]);
const EARLY_SEARCHES = listOf(READS, () => ["LPOS", "list", "element:0"]);

test("writes seldom wait for searches of a long list that end early", async (t) => {
  const pairs = listOf(PAIRS, (i) => [
    ["LPUSH", "list", `new:${i}`],
    ["LPOS", "list", `new:${i}`],
  ]);
  const { answers, readsAtWrites } = await observe(t, LONG_LIST, pairs.flat());
  assert.deepEqual(answers, listOf(PAIRS, (i) => [LONG_LENGTH + i + 1, 0]).flat());
  assert.ok(roundsOf(readsAtWrites) <= 5, `${roundsOf(readsAtWrites)} rounds`);
});

test("writes seldom wait for searches among many pending entries that end early", async (t) => {
  const filling = [
    ...listOf(2_000, (i) => ["XADD", "jobs", `${i + 1}`, "field", "value"]),
    ["XGROUP", "CREATE", "jobs", "g", "0"],
    ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">"],
  ];
  const pairs = listOf(PAIRS, (i) => [
    ["XPENDING", "jobs", "g", "IDLE", "1", "-", "+", "1"],
    ["XACK", "jobs", "g", `${i + 1}`],
  ]);
  const { answers, readsAtWrites } = await observe(t, filling, pairs.flat());
  assert.deepEqual(
    (answers as unknown[]).map((answer) => (Array.isArray(answer) ? answer.flat()[0] : answer)),
    listOf(PAIRS, (i) => [`${i + 1}-0`, 1]).flat(),
  );
  assert.ok(roundsOf(readsAtWrites) <= 10, `${roundsOf(readsAtWrites)} rounds`);
});

test("searches that turn out long after short ones take steps, and show nothing of the write behind them", async (t) => {
  const read = ["LPOS", "list", "new"];
  const pipeline = [...listOf(READS, () => read), ["RPUSH", "list", "new"]];
  const { answers, readsAtWrites, triedAtOnce } = await observe(
    t,
    [...LONG_LIST, ...EARLY_SEARCHES],
    pipeline,
  );
  assert.deepEqual(answers, [...listOf(READS, () => null), LONG_LENGTH + 1]);
  assert.deepEqual(readsAtWrites, [0]);
  assert.equal(triedAtOnce, 1);
});

const WAITS: readonly (readonly [when: string, before: string[][], count: number])[] = [
  ["again after a long one", [...EARLY_SEARCHES, ["LPOS", "list", "absent"]], READS],
  ["after short ones in a short list", listOf(READS, () => ["LPOS", "short", "a"]), READS],
  ["that are very many, however short the last ones were", EARLY_SEARCHES, PAIRS],
];

for (const [when, before, count] of WAITS) {
  test(`a write waits for searches ${when}`, async (t) => {
    const pipeline = [...listOf(count, () => ["LPOS", "list", "element:0"]), ["RPUSH", "list", "new"]];
    const filling = [...LONG_LIST, ["RPUSH", "short", "a"], ...before];
    const { readsAtWrites } = await observe(t, filling, pipeline);
    assert.deepEqual(readsAtWrites, [count]);
  });
}
