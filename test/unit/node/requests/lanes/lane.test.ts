/** A connection to a node that has no replica of its keys: commands keep their order, and do not take a round each. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { LOGGED_READ } from "../../../../../src/node/partition/logged-read.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { Proposals } from "../../../../../src/node/requests/writes/proposals.js";
import { runFirstRelease } from "../../first-release.js";
import { ask, pass, until } from "../../scenario.js";
import { lock, send, startRoles, untilAnswered } from "../roles.js";

async function start(t: TestContext) {
  const { outsider = assert.fail(), ...roles } = await startRoles(4);
  const batches = t.mock.method(Requests.prototype, "sendBatch").mock;
  const readRequests = t.mock.method(Requests.prototype, "sendReads").mock;
  const loggedReads = t.mock.method(LOGGED_READ, "apply").mock;
  const run = async (...commands: string[]): Promise<unknown[]> => {
    const answers = send(roles.cluster, outsider, ...commands);
    await untilAnswered(roles.cluster, answers);
    return answers;
  };
  const rounds = (): number => batches.callCount() + readRequests.callCount();
  return { ...roles, outsider, run, rounds, loggedReads };
}

const pairs = (count: number): string[] => listOf(count, (i) => [`SET k ${i}`, "GET k"]).flat();
const answersToPairs = (count: number): string[] => listOf(count, (i) => ["OK", `${i}`]).flat();

test("SET and GET of one key in turns share their rounds", async (t) => {
  const { run, rounds } = await start(t);
  assert.deepEqual(await run(...pairs(500)), answersToPairs(500));
  assert(rounds() <= 5, `${rounds()} rounds`);
});

test("so do numbered writes, and the reads of collections", async (t) => {
  const { run, rounds } = await start(t);
  await run(`RPUSH list ${listOf(5_000, (i) => `item${i}`).join(" ")}`);
  const commands = listOf(50, (i) => [`ONCE s ${i + 1} LPUSH list ${i}`, "LRANGE list 0 1", "LLEN list"]);
  const expected = listOf(50, (i) => [5_001 + i, [`${i}`, i === 0 ? "item0" : `${i - 1}`], 5_001 + i]);
  assert.deepEqual(await run(...commands.flat()), expected.flat());
  assert(rounds() <= 5, `${rounds()} rounds`);
});

for (const readLevel of ["linearizable", "stale"] as const) {
  test(`${readLevel} reads of one key go together, and stay out of the log`, async (t) => {
    const { cluster, outsider, run, rounds, loggedReads } = await start(t);
    await run("SET k v");
    const [context, answers] = [newContext({ readLevel }), [] as unknown[]];
    for (let i = 0; i < 200; i += 1)
      cluster.submissions.submit(outsider, ["GET", "k"], context, (answer) => answers.push(answer));
    await until(cluster, "all are answered", () => answers.length === 200);
    assert.deepEqual(new Set(answers), new Set(["v"]));
    assert(rounds() <= 3, `${rounds()} rounds`);
    assert.equal(loggedReads.callCount(), 0);
  });
}

test("a write waits for a read of another key in its partition", async (t) => {
  const { cluster, leader, outsider } = await start(t);
  const release = await lock(t, cluster, leader, "{t}a");
  const answers = send(cluster, outsider, "GET {t}a", "SET {t}b mine");
  await pass(cluster, 600);
  assert.equal(await ask(cluster, leader, ["GET", "{t}b"]), null);
  release();
  await untilAnswered(cluster, answers);
  assert.deepEqual(answers, ["old", "OK"]);
});

test("a read among writes that meets a lock holds up no other connection, and shows no later write", async (t) => {
  const { cluster, leader, outsider, run } = await start(t);
  const release = await lock(t, cluster, leader, "locked");
  const answers = send(cluster, outsider, "SET a 1", "GET locked", "SET locked new", "GET a");
  const others = send(cluster, outsider, ...pairs(3));
  await untilAnswered(cluster, others, 100);
  assert.deepEqual(others, answersToPairs(3));
  release();
  await untilAnswered(cluster, answers);
  assert.deepEqual(answers, ["OK", "old", "OK", "1"]);
  assert.deepEqual(await run("GET locked"), ["new"]);
});

for (const [what, count, sizeBytes] of [
  ["large values", 20, 1024 * 1024],
  ["many values", 200, 100 * 1024],
] as const) {
  test(`${what} that are read among writes refuse nobody, and show no later write`, async (t) => {
    const { cluster, outsider, run } = await start(t);
    const value = "x".repeat(sizeBytes);
    await run(`SET big ${value}`);
    const answers = send(cluster, outsider, "INCR n", ...listOf(count, () => "GET big"), "DEL big", "INCR n");
    const others = send(cluster, outsider, ...pairs(3));
    await untilAnswered(cluster, answers);
    assert.deepEqual(others, answersToPairs(3));
    assert.deepEqual(
      answers.map((answer) => (answer === value ? "the value" : answer)),
      [1, ...listOf(count, () => "the value"), 1, 2],
    );
  });
}

test("a read of a whole large collection is left to the leader", async (t) => {
  const { run, loggedReads } = await start(t);
  const items = listOf(2_000, (i) => `item${i}`);
  await run(`RPUSH list ${items.join(" ")}`);
  assert.deepEqual(await run("SET a 1", "LRANGE list 0 -1", "DEL list"), ["OK", items, 1]);
  assert(
    loggedReads.callCount() > 0 && loggedReads.calls.every(({ result }) => result instanceof MinikeyError),
  );
});

test("a run whose answer is lost with its leader answers its reads as at their first place", async (t) => {
  const { cluster, leader, outsider, loggedReads } = await start(t);
  cluster.world.network.stall(leader.id, outsider.id);
  const answers = send(cluster, outsider, ...pairs(10));
  await until(cluster, "the run is applied", () => loggedReads.callCount() >= 10);
  cluster.crash(leader);
  await untilAnswered(cluster, answers);
  assert.deepEqual(answers, answersToPairs(10));
});

test("a read in a run whose outcome is unknown is refused", async (t) => {
  const { cluster, leader, outsider, run } = await start(t);
  cluster.world.network.stall(leader.id, outsider.id);
  const answers = await run("SET k v", "GET k", "SET k w");
  assert.deepEqual(
    answers.map((answer) => answer instanceof MinikeyError && answer.code),
    ["OUTCOME_UNKNOWN", "NO_QUORUM", "OUTCOME_UNKNOWN"],
  );
});

test("the reads of a run are answered when the leader has no room for its writes", async (t) => {
  const { run } = await start(t);
  await run("SET k v");
  t.mock.method(Proposals.prototype, "propose", () => "overloaded");
  const answers = await run("SET k 1", "GET k", "SET k 2", "GET k");
  assert.deepEqual(
    answers.map((answer) => (answer instanceof MinikeyError ? answer.code : answer)),
    ["OVERLOADED", "v", "OVERLOADED", "v"],
  );
});

test("no read goes into the log while a node runs the first release", async (t) => {
  const { cluster, follower, outsider, run, loggedReads } = await start(t);
  runFirstRelease(cluster, follower);
  await until(cluster, "it is known to be old", () => outsider.node?.status().formats?.older.length === 1);
  assert.deepEqual(await run("GET k", ...pairs(5)), [null, ...answersToPairs(5)]);
  assert.equal(loggedReads.callCount(), 0);
});

const MANY_STEPS = [
  ["reads that cannot go into the log", listOf(200, (i) => [`SET k ${i}`, "HSCAN h 0"]).flat()],
  ["many runs", listOf(30, () => [`SET k ${"x".repeat(100_000)}`, "STRLEN k"]).flat()],
] as const;

for (const [what, commands] of MANY_STEPS) {
  for (const fault of ["the leader's answers are lost", "the majority is lost"] as const) {
    test(`${what} do not each wait a request's time when ${fault}`, async (t) => {
      const { cluster, leader, follower, outsider } = await start(t);
      if (fault === "the majority is lost") for (const sim of [leader, follower]) cluster.crash(sim);
      else cluster.world.network.stall(leader.id, outsider.id);
      const answers = send(cluster, outsider, ...commands);
      await untilAnswered(cluster, answers, 2 * cluster.requestTimeoutMs + 500);
      assert(answers.every((answer) => answer instanceof MinikeyError));
    });
  }
}

test("a replica makes one reply of a batch in vain, however many connections ask for too much", async (t) => {
  const { cluster, outsider, run, loggedReads } = await start(t);
  const item = "x".repeat(20_000);
  await run(`RPUSH list ${listOf(20, () => item).join(" ")}`);
  const connections = listOf(30, () => send(cluster, outsider, "SET a 1", "LRANGE list 0 19"));
  for (const answers of connections) {
    await untilAnswered(cluster, answers);
    assert.deepEqual(answers, ["OK", listOf(20, () => item)]);
  }
  assert(loggedReads.callCount() <= 3, `made ${loggedReads.callCount()} times`);
});

test("a read that searches a document, or lays it out, stays out of the log", async (t) => {
  const { run, loggedReads } = await start(t);
  await run('JSON.SET d $ {"a":[1]}');
  for (const read of [
    "GET d $..x",
    "TYPE d $.a[*]",
    "GET d $.a[?(@>1)]",
    "GET d INDENT x",
    "GET d $.a $.b",
  ]) {
    await run("SET a 1", `JSON.${read}`);
    assert.equal(loggedReads.callCount(), 0, read);
  }
  assert.deepEqual(await run("SET a 1", "JSON.GET d $.a[0]"), ["OK", "[1]"]);
  assert(loggedReads.callCount() > 0);
});
