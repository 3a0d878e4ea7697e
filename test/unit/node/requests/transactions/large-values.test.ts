/** A `MULTI` that reads megabytes of strings, on whole simulated nodes: no turn copies more than a few of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { differences, openTransactions } from "../../../../../sim/checks/replicas.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { ExecReplies } from "../../../../../src/commands/transactions/exec-replies.js";
import { listOf } from "../../../../../src/core/lists.js";
import { TransactionSource } from "../../../../../src/node/requests/transactions/transaction-source.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, mostInOneTurn, pass, pipeline, startedCluster } from "../../scenario.js";

const [A, B] = keysApart(3, 2);
/** One of those whose nodes have time for one step a turn (sim/cluster/cluster.ts). */
const BUSY_SEED = 6;
const VALUE = "v".repeat(512 * 1024);
const GETS = 30;
/** With the one that passes 4 MiB, and the write before them. */
const IN_TURN_MAX = 10;

for (const name of ["TRANSACT", "TRANSACT.HERE", "TRANSACT.LONG"]) {
  test(`a ${name} that answers 15 MiB begins again in steps, and writes once`, async (t) => {
    const cluster = await startedCluster({ seed: BUSY_SEED });
    await pass(cluster, 5_000);
    assert.equal(await ask(cluster, cluster.nodes[0], ["SET", A, VALUE]), "OK");
    await pass(cluster, 1_000);
    const commands = [["INCR", B], ...listOf(GETS, () => ["GET", A]), ["DEL", A]];
    const [, ...words] = transactionWords(commands, NOTHING_WATCHED);
    const { mock } = t.mock.method(ExecReplies.prototype, "tryAdd");

    const replies = pipeline(cluster, 0, [
      [name, ...words],
      ["INCR", B],
    ]);
    const [most] = await mostInOneTurn(cluster, [mock], () => replies.length === 2);

    assert.ok(most > 0 && most <= IN_TURN_MAX, `${most} replies in one turn`);
    const answers = replies[0] as unknown[];
    assert.deepEqual(
      answers.map((answer) => (answer === VALUE ? "value" : answer)),
      [1, ...listOf(GETS, () => "value"), 1],
    );
    assert.equal(replies[1], 2);
    await pass(cluster, 1_000);
    assert.deepEqual([differences(cluster), openTransactions(cluster)], [[], []]);
  });
}

test("a MULTI that deletes 15 MiB copies a few of its values in a turn, and deletes all", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const cluster = await startedCluster({ seed: BUSY_SEED });
  await pass(cluster, 5_000);
  const keys = listOf(GETS, (i) => `value${i}`);
  for (const key of keys) assert.equal(await ask(cluster, cluster.nodes[0], ["SET", key, VALUE]), "OK");
  await pass(cluster, 1_000);
  const commands = keys.map((key) => ["DEL", key]);
  const { mock } = t.mock.method(TransactionSource.prototype, "entry");

  const replies = pipeline(cluster, 0, [transactionWords(commands, NOTHING_WATCHED), ["DBSIZE"]]);
  const [most] = await mostInOneTurn(cluster, [mock], () => replies.length === 2);

  assert.ok(most > 0 && most <= IN_TURN_MAX, `${most} values in one turn`);
  assert.deepEqual(replies, [keys.map(() => 1), 0]);
  await pass(cluster, 1_000);
  assert.deepEqual([differences(cluster), openTransactions(cluster)], [[], []]);
});
