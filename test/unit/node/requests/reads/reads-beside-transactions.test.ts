/** Reads that meet the locks of transactions which follow each other without a pause. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, neverByChance, outcomeOf, pass, startedCluster } from "../../scenario.js";

const PARTITIONS = 2;
const READS = 40;

/** One transaction after the other on these keys, for as long as the cluster runs. */
function keepWriting(cluster: SimCluster, sim: SimNode, keys: readonly string[]): void {
  const words = transactionWords(
    keys.map((key) => ["INCR", key]),
    NOTHING_WATCHED,
  );
  const next = () => cluster.submissions.submit(sim, words, newContext(), next);
  next();
}

/** By how many transactions the counter has gone on during a read, at most. */
async function mostOvertaking(
  cluster: SimCluster,
  counter: string,
  words: readonly string[],
): Promise<number> {
  const sim = cluster.nodes[2];
  const count = async () => Number(await ask(cluster, sim, ["GET", counter], { readLevel: "stale" }));
  let most = 0;
  for (let i = 0; i < READS; i += 1) {
    await pass(cluster, 1 + (i % 7));
    const before = await count();
    const answer = await ask(cluster, sim, words);
    assert.ok(!(answer instanceof Error), String(answer));
    most = Math.max(most, (await count()) - before);
  }
  return most;
}

test("a read of a key that transactions write one after the other is carried out between two of them", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  neverByChance(t);
  // Whether a read that asks again would be overtaken goes by the timing.
  for (let seed = 1; seed <= 8; seed += 1) {
    const cluster = await startedCluster({ seed, partitions: PARTITIONS, distanceMs: 0.2 });
    const keys = keysApart(PARTITIONS, 2);
    keepWriting(cluster, cluster.nodes[0], keys);
    const most = await mostOvertaking(cluster, keys[0], ["GET", keys[0]]);
    assert.ok(most <= 2, `${most} transactions with seed ${seed}`);
  }
});

for (const words of [["DBSIZE"], ["KEYS", "*"]]) {
  test(`${words[0]} waits for no transaction that begins after it, though partitions are never without one`, {
    skip: IN_SHORT_RUNS,
  }, async () => {
    const cluster = await startedCluster({ partitions: PARTITIONS, distanceMs: 2 });
    const pairs = Array.from({ length: 9 }, (_, i) => keysApart(PARTITIONS, 2, `pair${i}-`));
    for (const [i, keys] of pairs.entries()) {
      keepWriting(cluster, cluster.nodes[i % 3], keys);
      await pass(cluster, 1);
    }
    const most = await mostOvertaking(cluster, pairs[0][0], words);
    assert.ok(most <= 3, `${most} transactions`);
  });
}

test("a stale read that is tried when its lock has gone confirms no linearizable one before it", async (t) => {
  const cluster = await startedCluster({ partitions: 1, distanceMs: 1 });
  const leads = ({ id, node }: SimNode) =>
    node?.status().partitions.some((it) => it.keyspace === 0 && it.leader === id);
  const [follower, other] = cluster.nodes.filter((sim) => leads(sim) !== true);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  await ask(cluster, other, transactionWords([["SET", "x", "old"], ["DBSIZE"]], NOTHING_WATCHED));
  await pass(cluster, 50);
  const [{ this: commits, arguments: held }] = holds.calls;
  assert.ok(commits instanceof TransactionCommits);
  const holding = commits.hold(["locked"], held[1], Number.POSITIVE_INFINITY);
  await outcomeOf(cluster, "the key is locked", holding);
  await ask(cluster, follower, ["SET", "session", "open"]);

  // The follower does not hear of a write of its own, of the lock's end, and of a write that is answered.
  const senders = cluster.nodes.filter((sim) => sim !== follower);
  const heals = senders.map(({ id }) => cluster.world.network.stall(id, follower.id));
  const stale = newContext({ readLevel: "stale" });
  const answers = new Map<string, unknown>();
  const submit = async (words: readonly string[], context: typeof stale) => {
    cluster.submissions.submit(follower, words, context, (answer) => answers.set(words[1], answer));
    await pass(cluster, 15);
  };
  await submit(["SET", "own", "1"], stale);
  commits.release(await holding);
  await pass(cluster, 15);
  assert.equal(await ask(cluster, other, ["SET", "x", "new"]), "OK");
  await submit(["GET", "x"], newContext());
  await submit(["GET", "locked"], stale);
  for (const heal of heals) heal();
  await pass(cluster, 500);
  assert.equal(answers.get("x"), "new");
});

test("a stale read shows its connection's MSET over partitions, though the disk of its node is slow", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS, storage: "model", distanceMs: 0.2 });
  const leads = ({ id, node }: SimNode) =>
    node?.status().partitions.some((it) => it.keyspace === 0 && it.leader === id);
  const follower = cluster.nodes.find((sim) => leads(sim) !== true);
  assert.ok(follower !== undefined);
  const [a, b] = keysApart(PARTITIONS, 2);
  Object.assign(follower.durable, { slowMs: 200, slowUntilMs: Number.POSITIVE_INFINITY });
  const stale = { readLevel: "stale" } as const;
  for (const pauseMs of [0, 5, 10, 15, 30, 60]) {
    const value = String(pauseMs);
    assert.equal(await ask(cluster, follower, ["MSET", a, value, b, value]), "OK");
    await pass(cluster, pauseMs);
    assert.deepEqual(await ask(cluster, follower, ["MGET", a, b], stale), [value, value]);
  }
  // Once it has caught up, it needs nobody.
  await pass(cluster, 1_000);
  for (const { id } of cluster.nodes) if (id !== follower.id) cluster.world.network.stall(id, follower.id);
  assert.equal(await ask(cluster, follower, ["GET", a], stale), "60");
});
