/** One connection with many commands under way, on the node that leads: what its commands cost, and their order. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { pass, startedCluster, until } from "../scenario.js";

async function onLeader(distanceMs: number) {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, distanceMs, storage: "model" });
  await pass(cluster, 5_000);
  const { leader } = cluster.nodes[0].node?.status().partitions.at(-1) ?? {};
  const node = cluster.nodes.find(({ id }) => id === leader);
  assert(node !== undefined);
  const context = newContext();
  const answers: unknown[] = [];
  let [sent, answered] = [0, 0];
  const send = (...words: string[]) => {
    const at = sent++;
    cluster.submissions.submit(node, words, context, (answer) => {
      answers[at] = answer;
      answered += 1;
    });
  };
  const allAnswers = async () => {
    await until(cluster, "all is answered", () => answered === sent);
    return answers;
  };
  return { cluster, node, send, allAnswers };
}

test("a read that waits for a round does not see the write behind it, whenever that leaves", async () => {
  const { cluster, node, send, allAnswers } = await onLeader(0);
  // Rounds end sooner than they are waited for, and a sweep falls among them now and then.
  node.durable.slowMs = 3;
  node.durable.slowUntilMs = Number.POSITIVE_INFINITY;
  const expected: unknown[] = [];
  for (let count = 0; count < 20_000; count += 1) {
    send("GET", "k");
    send("INCR", "k");
    expected.push(count === 0 ? null : String(count), count + 1);
    if (count % 10 === 0) await pass(cluster, 0.5);
  }
  assert.deepEqual(await allAnswers(), expected);
});
