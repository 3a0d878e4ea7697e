/** A program that keeps many commands under way, with transactions among them: all share whole rounds (docs/adr/0032). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { keysApart, outcomeOf, pass, startedCluster } from "../../scenario.js";

const [A, B, C] = keysApart(3, 3);
const increments = (count: number) => listOf(count, () => ["INCR", C]);
/** No transaction is at either end. */
const BURST = listOf(10, (i) => [...increments(5), ["MSET", A, `${i}`, B, `${i}`], ...increments(5)]).flat();

/** After some bursts. `gapMs`: between two commands. */
async function mixing(bursts = 3, gapMs = 0) {
  const cluster = await startedCluster({ partitions: 3, distanceMs: 5 });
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

test("a round waits for most of a burst that trickles in", async (t) => {
  const { send } = await mixing(30, 0.05);
  const commits = t.mock.method(TransactionCommits.prototype, "commit").mock;
  const single = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  await send(BURST);
  assert.equal(single.callCount(), 0, "the first increments have no round of their own");
  assert.ok(commits.callCount() <= 2, `${commits.callCount()} commits`);
});

test("a blocking pop goes by itself, and so does what follows it", async (t) => {
  const { send } = await mixing();
  const alone = t.mock.method(CommandStarter.prototype, "start").mock;
  const answers = await send([["RPUSH", "jobs", "j"], ["INCR", C], ["BLPOP", "jobs", "1"], ...increments(2)]);
  assert.deepEqual(answers, [1, 301, ["jobs", "j"], 302, 303]);
  const names = alone.calls.map(({ arguments: [{ spec }] }) => spec.name);
  assert.deepEqual(names, ["BLPOP", "INCR", "INCR"]);
});

test("for a second after a conflict, commands share commits only between transactions", async (t) => {
  const { cluster, send } = await mixing();
  const commits = t.mock.method(TransactionCommits.prototype, "commit").mock;
  commits.mockImplementationOnce(async () => await Promise.resolve("not committed"));
  await send(BURST);
  const alone = t.mock.method(CommandStarter.prototype, "start").mock;
  await send(BURST);
  assert.ok(alone.callCount() > 0);
  await pass(cluster, 1_000);
  await send(BURST);
  alone.resetCalls();
  await send(BURST);
  assert.equal(alone.callCount(), 0);
});
