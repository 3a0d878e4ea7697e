/** The copy of an eventual replica into those that take over from it ends, whatever is written meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../../../sim/world/world.js";
import { replicaOf } from "../../../../../src/core/ids.js";
import { ReplicaCopy } from "../../../../../src/node/eventual/replicas/replica-copy.js";
import { LoneEventual } from "../eventual-fixture.js";

async function copying() {
  const world = new World(1);
  const source = await new LoneEventual(world, replicaOf(1, 1)).start();
  const target = await new LoneEventual(world, replicaOf(2, 1)).start();
  target.replica.isFilling = true;
  const copy = new ReplicaCopy(source.replica, new Map([[0, target.replica]]), () => 0);
  const write = async (count: number, value: string) => {
    for (let i = 0; i < count; i += 1) source.write("SET", `${i}`.padStart(4, "0"), value);
    await source.pass();
  };
  const step = async () => {
    const done = copy.step();
    await source.pass();
    assert.ok(await done);
  };
  return { copy, write, step };
}

test("all is gone through though the first keys are written anew between any two steps, enough to fill one", async () => {
  const { copy, write, step } = await copying();
  const value = "x".repeat(8_192);
  await write(100, value);
  for (let steps = 0; steps < 10; steps += 1) {
    await step();
    await write(20, value);
  }
  assert.equal(copy.isAtEnd, true);
});

test("then the changes are copied without a rest, until well below what takes a moment", async () => {
  const { copy, write, step } = await copying();
  await step();
  await write(900, "v");
  assert.equal(copy.isUrgent, true);
  await step();
  assert.deepEqual([copy.isUrgent, copy.isReady], [false, true]);
});
