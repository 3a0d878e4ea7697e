/** A program that keeps many commands under way, with transactions among them: all share whole rounds (docs/adr/0032). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, outcomeOf, pass, startedCluster } from "../../scenario.js";

const [A, B, C] = keysApart(3, 3);
const increments = (count: number) => listOf(count, () => ["INCR", C]);
/** No transaction is at either end. */
const BURST = listOf(10, (i) => [...increments(5), ["MSET", A, `${i}`, B, `${i}`], ...increments(5)]).flat();

/** After some bursts. `gapMs`: between two commands. */
async function mixing(bursts = 3, gapMs = 0, replicas = 3) {
  const cluster = await startedCluster({ partitions: 3, distanceMs: 5, replicas });
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  const sendAfter = (words: readonly string[], i: number) =>
    new Promise((resolve) => {
      cluster.world.schedule(i * gapMs, () => resolve(connection.send(words, 60_000)));
    });
  const send = async (all: readonly (readonly string[])[]) => {
    const answers = await outcomeOf(cluster, "all are answered", Promise.all(all.map(sendAfter)));
    // Until the commit has been told.
    await pass(cluster, 50);
    return answers as unknown[];
  };
  await pass(cluster, 500);
  for (let i = 0; i < bursts; i += 1) await send(BURST);
  return { cluster, send };
}

test("no command of a burst goes by itself, and each sees those before it", async (t) => {
  const { send } = await mixing();
  const alone = t.mock.method(CommandStarter.prototype, "start").mock;
  const answers = await send([["GET", C], ...BURST, ["MGET", A, B], ["GET", C]]);
  assert.deepEqual(
    answers.filter((answer) => answer !== "OK"),
    ["300", ...listOf(100, (i) => 301 + i), ["9", "9"], "400"],
  );
  assert.equal(alone.callCount(), 0);
});

test("a round waits for most of a burst that trickles in", { skip: IN_SHORT_RUNS }, async (t) => {
  const { send } = await mixing(30, 0.05);
  const commits = t.mock.method(TransactionCommits.prototype, "commit").mock;
  const single = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  await send(BURST);
  assert.equal(single.callCount(), 0, "the first increments have no round of their own");
  assert.ok(commits.callCount() <= 2, `${commits.callCount()} commits`);
});

test("a consumer that may wait goes by itself, and so does what follows it", async (t) => {
  const { send } = await mixing(0);
  await send([
    ["XADD", "log", "1-0", "f", "v"],
    ["XGROUP", "CREATE", "log", "g", "0"],
  ]);
  for (let i = 0; i < 3; i += 1) await send(BURST);
  const alone = t.mock.method(CommandStarter.prototype, "start").mock;
  const consume = "XREADGROUP GROUP g c BLOCK 100 STREAMS log >".split(" ");
  const answers = await send([...increments(2), consume, ...increments(2)]);
  assert.deepEqual(answers.toSpliced(2, 1), [301, 302, 303, 304]);
  const names = alone.calls.map(({ arguments: [{ spec }] }) => spec.name);
  assert.deepEqual(names, ["XREADGROUP", "INCR", "INCR"]);
});

test("another client's transaction waits for no burst", { skip: IN_SHORT_RUNS }, async () => {
  const { cluster, send } = await mixing(0, 0.05);
  const tookMs = async (key: string) => {
    const beganMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, cluster.nodes[0], ["MSETNX", `{${A}}${key}`, "", `{${B}}${key}`, ""]), 1);
    return cluster.world.nowMs - beganMs;
  };
  const aloneMs = await tookMs("alone");
  for (let i = 0; i < 30; i += 1) await send(BURST);
  const besideMs = await tookMs("beside");
  assert.ok(besideMs < aloneMs + 8, `${besideMs} ms, and ${aloneMs} ms alone`);
});

test("a read goes by itself where no replica tells how much it will answer", async (t) => {
  const { send } = await mixing(3, 0, 1);
  const alone = t.mock.method(CommandStarter.prototype, "start").mock;
  assert.deepEqual(await send([A, B, C].map((key) => ["GET", key])), ["9", "9", "300"]);
  assert.ok(alone.callCount() >= 2);
});

test("WATCH sees the writes before it, and those behind it", async () => {
  const { send } = await mixing();
  const exec = [["MULTI"], ["INCR", A], ["EXEC"]];
  assert.deepEqual((await send([...BURST, ["WATCH", C], ...exec])).at(-1), [10]);
  assert.deepEqual((await send([...BURST, ["WATCH", C], ...BURST, ...exec])).at(-1), null);
});
