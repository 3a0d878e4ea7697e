/** An `MSET` of very many keys: others go on meanwhile, and it has the time that it needs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { pause } from "../../../../../src/core/pause.js";
import { TXN_PREPARE } from "../../../../../src/node/partition/node-commands.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, mostInOneTurn, startedCluster, until } from "../../scenario.js";

const PARTITIONS = 4;
const COUNT = 30_000;
const VALUE = "v".repeat(100);
const PAIRS = Array.from({ length: COUNT }, (_, i) => [`key:${i}`, VALUE]).flat();

function begin(cluster: SimCluster, name = "MSET"): { reply?: unknown } {
  const outcome: { reply?: unknown } = {};
  cluster.submissions.submit(cluster.nodes[0], [name, ...PAIRS], newContext(), (reply) => {
    outcome.reply = reply;
  });
  return outcome;
}

test("its large parts leave in turns of their own", { skip: IN_SHORT_RUNS }, async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const writes = t.mock.method(Requests.prototype, "writeOwn").mock;
  const prepares = {
    callCount: () => writes.calls.filter((call) => call.arguments[1] === TXN_PREPARE).length,
  };
  const outcome = begin(cluster);
  assert.equal(prepares.callCount(), 0);
  const [most] = await mostInOneTurn(cluster, [prepares], () => "reply" in outcome);
  assert.deepEqual([outcome.reply, most, prepares.callCount()], ["OK", 1, PARTITIONS]);
  assert.equal(await ask(cluster, cluster.nodes[1], ["DBSIZE"]), COUNT);
});

for (const [name, reply] of [
  ["MSET", "OK"],
  ["MSETNX", 1],
] as const) {
  test(`${name} may take a second longer than other requests`, async (t) => {
    const cluster = await startedCluster({ partitions: PARTITIONS });
    const commit = Reflect.get(TransactionCommits.prototype, "commit");
    const { clock } = cluster.nodes[0].process!;
    t.mock.method(
      TransactionCommits.prototype,
      "commit",
      async function (this: TransactionCommits, ...asked: Parameters<typeof commit>) {
        await pause(clock, cluster.requestTimeoutMs + 1_000);
        return await commit.apply(this, asked);
      },
    );
    const outcome = begin(cluster, name);
    await until(cluster, "it is answered", () => "reply" in outcome);
    assert.equal(outcome.reply, reply);
  });
}

test("of a key that is named twice the last value counts", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const [a, b] = keysApart(PARTITIONS, 2);
  assert.equal(await ask(cluster, cluster.nodes[0], ["MSET", a, "1", b, "2", a, "3"]), "OK");
  assert.deepEqual(await ask(cluster, cluster.nodes[1], ["MGET", a, b]), ["3", "2"]);
});
