/** What is left of deletions and of what was written over is the same on all replicas in the end, and fingerprints tell. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sameFingerprints } from "../../../../sim/checks/eventual-codec.js";
import { eventualStateProblems } from "../../../../sim/checks/eventual-state.js";
import { DurableState } from "../../../../sim/disk/durable.js";
import { World } from "../../../../sim/world/world.js";
import { replicaOf } from "../../../../src/core/ids.js";
import { dropAll, GROUP, LoneEventual, recordsOf, sendRecord, sendWrites } from "./eventual-fixture.js";

const [A, B, C] = [1, 2, 3].map((number) => replicaOf(number, 1));

const HOUR_MS = 3_600_000;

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

test("a new replica that dies as soon as it is complete still writes after the deletions that it never had", async () => {
  const world = new World(1);
  const [a, b] = [await new LoneEventual(world, A).start(), await new LoneEventual(world, B).start()];
  await a.run("SET", "n", "1");
  await a.run("DEL", "n");
  await sendWrites(a, b);
  dropAll(a);
  const options = { durable: new DurableState(), isFounder: false };
  const filled = await new LoneEventual(world, C, options).start();
  filled.replica.state.raiseFloor(a.replica.state.floor);
  filled.replica.becomeComplete();
  await filled.pass();
  filled.crash();

  const c = await new LoneEventual(world, C, options).start();
  await c.run("INCR", "n");
  await c.run("EXPIRE", "n", "100");
  await sendWrites(c, b);
  assert.equal(b.read("TTL", "n"), c.read("TTL", "n"));
});

/** A replica whose sums are not those of its records, as 0.1.0 leaves them; `work` is what that did last. */
async function problemsAfter(
  work: (lone: LoneEventual) => Promise<unknown>,
  keepsSeal: boolean,
): Promise<string[]> {
  const durable = new DurableState();
  const start = () => new LoneEventual(new World(1), A, { durable }).start();
  const meta = () => durable.stores.disk.get(GROUP)?.tables.meta ?? assert.fail();
  const first = await start();
  await first.run("INCR", "n");
  await first.run("DEL", "n");
  await first.checkpointed();
  const seal = meta().get("f") ?? assert.fail();
  first.replica.state.fingerprints.toggle(1, 2, 3);
  await work(first);
  await first.checkpointed();
  if (keepsSeal) meta().set("f", seal);
  else meta().delete("f");
  const next = await start();
  return eventualStateProblems(next.replica.state, next.store);
}

test("the fingerprints that 0.1.0 has stored of counters are taken anew, also when a node has gone back to it", async () => {
  const writes = async (lone: LoneEventual) => await lone.run("SET", "other", "v");
  assert.deepEqual(await problemsAfter(writes, false), []);
  assert.deepEqual(await problemsAfter(writes, true), []);
  assert.deepEqual(await problemsAfter(async (lone) => dropAll(lone), true), []);
});

test("those of this version are not", async () => {
  const durable = new DurableState();
  const first = await new LoneEventual(new World(1), A, { durable }).start();
  first.replica.state.fingerprints.toggle(1, 2, 3);
  await first.run("INCR", "n");
  await first.run("DEL", "other");
  dropAll(first);
  await first.checkpointed();
  const { replica, store } = await new LoneEventual(new World(1), A, { durable }).start();
  assert.deepEqual(eventualStateProblems(replica.state, store), ["the fingerprints are not the records'"]);
});
