/** transaction-coordination.test.ts has the same of an `MSET`, which reads nothing before it locks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openTransactions } from "../../../../../sim/checks/replicas.js";
import { ask, keysApart, pass, startedCluster, until } from "../../scenario.js";
import { send, untilAnswered } from "../roles.js";

test("a SET that meets the locks of a RENAME whose node has died waits for a moment, and is not refused", async () => {
  const [a, b] = keysApart(3, 2);
  for (let step = 0; step < 4; step += 1) {
    const cluster = await startedCluster({ seed: 1 + step });
    const [coordinator, other] = cluster.nodes;
    await ask(cluster, other, ["SET", a, "old"]);
    send(cluster, coordinator, `RENAME ${a} ${b}`);
    await until(cluster, "a part is prepared", () => openTransactions(cluster).length > 0);
    await pass(cluster, step);
    cluster.crash(coordinator);
    const answers = send(cluster, other, `SET ${a} mine`, `SET ${b} mine`);
    await untilAnswered(cluster, answers, 2_000);
    assert.deepEqual(answers, ["OK", "OK"], `step ${step}`);
  }
});
