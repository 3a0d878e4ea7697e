/** Many clients on the same keys of two partitions. A test counts how often their nodes ask the partitions for locks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { ask, keysApart, pass, pipeline, startedCluster, until } from "../../scenario.js";

const PARTITIONS = 4;
const [A, B] = keysApart(PARTITIONS, 2);
const CLIENTS = 90;

const started = () => startedCluster({ partitions: PARTITIONS, distanceMs: 0.5, storage: "model" });

test("MSETs of the same keys from all nodes take fewer tries than there are commands, and keep their order", async (t) => {
  const cluster = await started();
  const tries = t.mock.method(TransactionCommits.prototype, "commit").mock;
  const msetsOf = (client: number) => ["1", "2", "3"].map((n) => ["MSET", A, n, B, n, `own${client}`, n]);
  const replies = Array.from({ length: CLIENTS }, (_, i) => pipeline(cluster, i % 3, msetsOf(i)));
  await until(cluster, "all are answered", () => replies.flat().length === 3 * CLIENTS);
  assert(tries.callCount() < 3 * CLIENTS, `${tries.callCount()} tries`);
  assert.deepEqual(new Set(replies.flat()), new Set(["OK"]));
  const keys = [A, B, ...replies.map((_, i) => `own${i}`)];
  assert.deepEqual(
    await ask(cluster, cluster.nodes[0], ["MGET", ...keys]),
    keys.map(() => "3"),
  );
});

test("without a majority, MSETs of the same keys are refused at once, and not one after the other", async () => {
  const cluster = await started();
  for (const sim of cluster.nodes.slice(1)) cluster.crash(sim);
  await pass(cluster, 6_000);
  const replies = Array.from({ length: CLIENTS }, () => pipeline(cluster, 0, [["MSET", A, "1", B, "1"]]));
  await until(cluster, "all are answered", () => replies.flat().length === CLIENTS, 300);
  assert(replies.flat().every((reply) => reply instanceof MinikeyError && reply.code === "NO_QUORUM"));
});
