/** A node that is slow leads nothing, until it is well again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../sim/cluster/client.js";
import type { SimCluster } from "../../../sim/cluster/cluster.js";
import { IN_SHORT_RUNS } from "../../support/long-tests.js";
import { keysApart, pass, startedCluster, until } from "./scenario.js";

const PARTITIONS = 3;

/** One after the other, until the test is over. */
function writeOn(cluster: SimCluster): void {
  const keys = keysApart(PARTITIONS, PARTITIONS);
  let count = 0;
  const writeNext = () => {
    count += 1;
    const words = ["SET", keys[count % PARTITIONS], String(count)];
    cluster.submissions.submit(cluster.nodes[0], words, newContext(), () =>
      cluster.world.schedule(100, writeNext),
    );
  };
  writeNext();
}

/** Whether the second node leads, as the first sees it four times a second, and how often it has begun to again. */
function watchSecond(cluster: SimCluster): { isLeading: boolean; returns: number } {
  const [first, second] = cluster.nodes;
  const seen = { isLeading: true, returns: 0 };
  const look = () => {
    const leads = first.node?.status().partitions.some(({ leader }) => leader === second.id) === true;
    if (leads && !seen.isLeading) seen.returns += 1;
    seen.isLeading = leads;
    cluster.world.schedule(250, look);
  };
  look();
  assert(seen.isLeading);
  return seen;
}

test("leaders leave a node whose disk is slow, stay away, and come back when it is well", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: PARTITIONS, storage: "model" });
  const [, second] = cluster.nodes;
  const seen = watchSecond(cluster);
  writeOn(cluster);
  second.durable.slowMs = 900;
  second.durable.slowUntilMs = Number.POSITIVE_INFINITY;
  await until(cluster, "it leads nothing", () => !seen.isLeading);
  await pass(cluster, 20_000);
  assert.deepEqual(seen, { isLeading: false, returns: 0 });
  second.durable.slowUntilMs = 0;
  await until(cluster, "it leads its share again", () => seen.isLeading, 90_000);
});

test("a node that stands still for seconds again and again is given no leaders between, but after the last time", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: PARTITIONS, storage: "model" });
  const [, second] = cluster.nodes;
  const seen = watchSecond(cluster);
  const stall = async (times: number) => {
    for (let i = 0; i < times; i += 1) {
      second.process?.pause();
      await pass(cluster, 3_000);
      second.process?.resume();
      await pass(cluster, 7_000);
    }
  };
  await stall(1);
  await until(cluster, "it leads again after one hiccup", () => seen.isLeading, 5_000);
  await stall(3);
  const { returns } = seen;
  await stall(3);
  assert.deepEqual(seen, { isLeading: false, returns });
  await until(cluster, "it leads its share again", () => seen.isLeading, 90_000);
});
