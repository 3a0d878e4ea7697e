import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "../../../../sim/world/world.js";
import { replicaId } from "../../../../src/core/ids.js";
import { LoneEventual } from "./eventual-fixture.js";

test("a rate limiter's counter keeps its line of expiry, and its tombstone is brief", async (t) => {
  const node = await new LoneEventual(new World(1), replicaId(1)).start();
  const added = t.mock.method(node.store, "reserveBrief").mock;
  await node.run("SET", "limit", "0", "PXAT", `${node.nowMs + 60_000}`);
  for (let i = 1; i <= 3; i += 1) assert.equal(await node.run("INCR", "limit"), i);
  await node.run("DEL", "limit");
  assert.deepEqual(
    added.calls.map((call) => call.arguments[0]),
    ["expiry", "meta"],
  );
  assert.equal(node.store.count("expiry"), 0);
});

test("large values that expire together go a few megabytes a step", async () => {
  const node = await new LoneEventual(new World(1), replicaId(1)).start();
  for (let i = 0; i < 10; i += 1)
    await node.run("SET", `k${i}`, "v".repeat(900_000), "PXAT", `${node.nowMs + 60_000}`);
  const laterMs = node.nowMs + 100_000;
  assert.deepEqual(node.replica.state.expire(laterMs, 128), { count: 3, mayBeMore: true });
});
