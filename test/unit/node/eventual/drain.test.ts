/** Commands of an eventual keyspace while its partitions move between nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { setDraining } from "../../../../sim/faults/move-faults.js";
import { holdersIn } from "../../../../src/node/cluster/map/moved-partitions.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { ask, pass, until } from "../scenario.js";
import { eventualCluster } from "./eventual-cluster.js";

const LEVELS = ["one", "quorum", "all"] as const;

test("no command fails at any level while a node is emptied, and what was written there is on the others", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, keyspace } = await eventualCluster(3, { nodes: 4 });
  const [first, second] = cluster.nodes;
  const holds = ({ node }: typeof first) =>
    node?.clusterMap.keyspaces
      .find(({ id }) => id === keyspace)
      ?.placement.some((nodes) => nodes.includes(second.id));
  assert.equal(holds(second), true);
  setDraining(cluster, second.id, true);
  let written = 0;
  const isEmpty = () =>
    cluster.nodes.every(({ node }) =>
      node?.clusterMap.keyspaces.every(
        ({ placement, moved = {} }) =>
          !placement.some((nodes) => nodes.includes(second.id)) &&
          Object.values(moved).every(({ leaving, left }) => leaving.length + left.length === 0),
      ),
    );
  while (!isEmpty()) {
    for (const level of LEVELS) {
      const levels = { keyspace, readLevel: level, writeLevel: level };
      const key = `k${written}`;
      assert.equal(await ask(cluster, second, ["SET", key, level], levels), "OK", level);
      assert.equal(await ask(cluster, second, ["GET", key], levels), level);
      written += 1;
    }
    await cluster.world.run(20, () => false);
    assert.ok(written < 10_000, "it never ends");
  }
  assert.ok(written > 10);
  // What was written at `one` just now may be on its way.
  await until(cluster, "all is there", () => cluster.isReady);
  for (let i = 0; i < written; i += 1) {
    const answer = await ask(cluster, first, ["GET", `k${i}`], { keyspace, readLevel: "all" });
    assert.equal(answer, LEVELS[i % 3]);
  }
});

test("a replica leaves soon under steady writes, though those that stay have slower disks", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const { cluster, keyspace } = await eventualCluster(3, { nodes: 4, partitions: 1 });
  const [writing, leaving, ...slow] = cluster.nodes;
  for (const { durable } of slow)
    Object.assign(durable, { slowUntilMs: Number.POSITIVE_INFINITY, slowMs: 20 });
  const isHolding = () => {
    const found = writing.node?.clusterMap.keyspaces.find(({ id }) => id === keyspace) ?? assert.fail();
    return found.placement.some((_, partition) => holdersIn(found, partition).includes(leaving.id));
  };
  setDraining(cluster, leaving.id, true);
  const giveUpMs = cluster.world.nowMs + 5_000;
  for (let i = 0; isHolding() && cluster.world.nowMs < giveUpMs; i += 1) {
    const context = newContext({ keyspace, writeLevel: "one" });
    cluster.submissions.submit(writing, ["SET", `k${i % 200}`, "v"], context, () => undefined);
    await pass(cluster, 0.5);
  }
  assert.equal(isHolding(), false);
});
