/** What was written over of a counter is the same on all replicas in the end, and their fingerprints say when it is not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sameFingerprints } from "../../../../sim/checks/eventual-codec.js";
import { eventualStateProblems } from "../../../../sim/checks/eventual-state.js";
import { DurableState } from "../../../../sim/disk/durable.js";
import { World } from "../../../../sim/world/world.js";
import { replicaOf } from "../../../../src/core/ids.js";
import { dropAll, GROUP, LoneEventual, recordsOf, sendRecord } from "./eventual-fixture.js";

const [A, B] = [1, 2].map((number) => replicaOf(number, 1));

const HOUR_MS = 3_600_000;

const ignore = (): void => undefined;

async function sendWrites(from: LoneEventual, to: LoneEventual): Promise<void> {
  for (const { batch } of from.written) assert.ok(to.replica.take(batch, ignore));
  await to.pass();
}

test("what one replica has dropped with a deletion, and another keeps beside a later value, is compared only once", async () => {
  const world = new World(1);
  const [a, b] = [await new LoneEventual(world, A).start(), await new LoneEventual(world, B).start()];
  const isEqual = () => sameFingerprints(a.replica.state.fingerprints, b.replica.state.fingerprints);
  await a.run("INCRBY", "n", "5");
  await a.run("DEL", "n");
  await sendWrites(a, b);
  dropAll(a);
  await a.run("SET", "n", "7");
  await sendWrites(a, b);
  assert.equal(isEqual(), false);

  await sendRecord(b, a, "n");
  assert.equal(isEqual(), true);
  assert.deepEqual(recordsOf(a.store), recordsOf(b.store));
  assert.equal(a.read("GET", "n"), "7");
});

test("a deletion that one replica has dropped goes on the others, though a clock far ahead has counted on since", async () => {
  const world = new World(1);
  const a = await new LoneEventual(world, A, { aheadMs: HOUR_MS }).start();
  const b = await new LoneEventual(world, B).start();
  await a.run("INCRBY", "n", "5");
  await a.run("DEL", "n");
  dropAll(a);
  await a.run("INCR", "n");
  await sendWrites(a, b);
  b.replica.state.raiseFloor(a.replica.state.floor);
  dropAll(b);
  assert.deepEqual(recordsOf(b.store), recordsOf(a.store));
});

test("the fingerprints that 0.1.0 has stored of counters are taken anew, once", async () => {
  const durable = new DurableState();
  const start = () => new LoneEventual(new World(1), A, { durable }).start();
  const first = await start();
  await first.run("SET", "plain", "v");
  await first.run("INCR", "n");
  await first.run("SET", "n", "7");
  // Other sums than this version makes of the records.
  first.replica.state.fingerprints.toggle(1, 2, 3);
  await first.checkpointed();

  const kept = await start();
  assert.deepEqual(eventualStateProblems(kept.replica.state, kept.store), [
    "the fingerprints are not the records'",
  ]);

  assert.ok(durable.stores.disk.get(GROUP)?.tables.meta.delete("f"));
  const upgraded = await start();
  assert.deepEqual(eventualStateProblems(upgraded.replica.state, upgraded.store), []);
  assert.ok(upgraded.store.get("meta", "f"));
});
