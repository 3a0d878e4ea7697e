/** `EXISTS`, `TOUCH` and `MGET` of one key have their place among a connection's writes, as `GET` has. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { Coordinator } from "../../../../../src/node/requests/coordinator.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { ask } from "../../scenario.js";
import { send, startRoles, untilAnswered } from "../roles.js";

test("among writes of their key they take no round each, and no commit, with a replica and without", async (t) => {
  const { cluster, leader, follower, outsider = assert.fail() } = await startRoles(4);
  const batches = t.mock.method(Requests.prototype, "sendBatch").mock;
  const transactions = t.mock.method(Coordinator.prototype, "transact").mock;
  for (const sim of [leader, follower, outsider]) {
    batches.resetCalls();
    const commands = listOf(50, (i) => [`SET k ${i}`, "EXISTS k", "MGET k", "DEL k", "TOUCH k", "MGET k"]);
    const answers = send(cluster, sim, ...commands.flat());
    await untilAnswered(cluster, answers);
    assert.deepEqual(answers, listOf(50, (i) => ["OK", 1, [`${i}`], 1, 0, [null]]).flat());
    assert(batches.callCount() <= 5, `${batches.callCount()} batches`);
    assert.equal(transactions.callCount(), 0);
  }
});

test("a collection exists and has no value, and a document is its text", async () => {
  const { cluster, leader } = await startRoles();
  const commands = ["SADD s a", "JSON.SET d $ [1]", "EXISTS s", "MGET s", "EXISTS d", "MGET d"];
  const answers = send(cluster, leader, ...commands);
  await untilAnswered(cluster, answers);
  assert.deepEqual(answers.slice(2), [1, [null], 1, ["[1]"]]);
});

test("a refusal is passed on as it is", async () => {
  const { cluster, leader } = await startRoles();
  for (const sim of cluster.nodes) if (sim !== leader) cluster.crash(sim);
  for (const name of ["EXISTS", "MGET"]) {
    const answer = await ask(cluster, leader, [name, "k"]);
    assert(answer instanceof MinikeyError && answer.retryable, `${name}: ${String(answer)}`);
  }
});
