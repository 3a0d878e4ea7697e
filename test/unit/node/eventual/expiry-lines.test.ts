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
