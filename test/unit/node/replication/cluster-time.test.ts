import assert from "node:assert/strict";
import { test } from "node:test";
import { SimProcess, World } from "../../../../sim/world/world.js";
import { nodeId } from "../../../../src/core/ids.js";
import { ClusterTime } from "../../../../src/node/replication/cluster-time.js";

const HOUR_MS = 3_600_000;
const [A, B, C] = ["n1", "n2", "n3"].map(nodeId);
const ignore = (): void => undefined;

/** A node whose clock is an hour ahead. */
function wrongNode(nodes = [A, B, C]) {
  const world = new World(1);
  const { clock } = new SimProcess(world, HOUR_MS);
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const time = new ClusterTime({
    self: A,
    clock,
    logger,
    versions: { canAllApply: () => true },
    nodes: () => nodes.map((id) => ({ id })),
  });
  return { world, time, rightMs: () => clock.wallMs() - HOUR_MS };
}

test("a node that has just started waits for those that are there to tell their time", () => {
  const { time, rightMs } = wrongNode();
  time.onUp(B);
  time.onUp(C);
  assert.equal(time.isSettled, false);
  time.onTold(B, rightMs());
  assert.equal(time.isSettled, false);
  time.onTold(C, rightMs());
  assert.equal(time.isSettled, true);
  assert.equal(time.nowMs(), rightMs());
  time.onUp(C);
  assert.equal(time.isSettled, true, "one that comes back later holds up nothing");
});

test("it waits for a second at most, and not for one that has gone", async () => {
  const { time, rightMs } = wrongNode();
  assert.equal(time.isSettled, true, "nobody is there");
  time.onUp(B);
  time.onTold(B, rightMs());
  time.onUp(C);
  time.onDown(C);
  assert.equal(time.isSettled, true);
  const other = wrongNode();
  other.time.onUp(B);
  await other.world.run(999, () => false);
  assert.equal(other.time.isSettled, false);
  await other.world.run(1, () => false);
  assert.equal(other.time.isSettled, true);
  assert.equal(other.time.isSure, false);
  assert.equal(time.isSure, true);
});

test("a node that has been the only member does not wait for the time of one that joins", () => {
  const nodes = [A];
  const { time } = wrongNode(nodes);
  assert.equal(time.isSettled, true);
  nodes.push(B);
  time.onUp(B);
  assert.equal(time.isSettled, true);
});
