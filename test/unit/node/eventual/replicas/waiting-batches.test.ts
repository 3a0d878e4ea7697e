import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../../../sim/world/world.js";
import { replicaOf } from "../../../../../src/core/ids.js";
import { LoneEventual } from "../eventual-fixture.js";

test("own writes pass batches that wait, a mark stays behind them, and no more repairs join them", async () => {
  const world = new World(1);
  const a = await new LoneEventual(world, replicaOf(1, 1)).start();
  const b = await new LoneEventual(world, replicaOf(2, 1)).start();
  await b.run("SET", "k", "v");
  const { batch } = b.written[0];
  let merged = 0;
  for (let i = 0; i < 1_024; i += 1) assert(a.replica.take(batch, () => (merged += 1)));
  assert.equal(a.replica.isIdle, false);
  assert.equal(a.replica.repair(batch), false);
  const own = a.write("SET", "own", "v");
  a.replica.letGo(7);
  assert(await world.run(1_000, () => own.answer !== undefined));
  assert(merged < 200, `after ${merged} batches`);
  assert(await world.run(1_000, () => a.replica.state.letGoIn === 7));
  assert.equal(merged, 1_024);
});
