/** Of the keys that a client waits for, the first that has something counts. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { MinikeyNode } from "../../../../src/node/node.js";
import { refusalError } from "../../../../src/node/protocol/refusal.js";
import { encodeWaitingNews } from "../../../../src/node/waiting/frames.js";
import { Lines } from "../../../../src/node/waiting/lines.js";
import type { Waits } from "../../../../src/node/waiting/waits.js";
import { ask, outcomeOf, pass, startedCluster } from "../scenario.js";

/** A client has waited for long. Its node hears nothing of what is written then, but that `low` has an element. */
async function servedAfter(t: TestContext, keys: readonly string[], writes: readonly string[]) {
  const cluster = await startedCluster({ partitions: 4, storage: "model", distanceMs: 5, skewMs: 0 });
  const [sim] = cluster.nodes;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const reply = connections.open(sim).send(["BLPOP", ...keys, "low", "0"], Number.POSITIVE_INFINITY);
  await pass(cluster, 1_500);
  t.mock.method(Lines.prototype, "callNext", () => undefined);
  for (const write of ["RPUSH low l", ...writes]) await ask(cluster, sim, write.split(" "));
  // The first place is that of the first key.
  const waits = sim.node?.waits as Waits;
  waits.onFrame(sim.id, encodeWaitingNews([{ kind: "turn", number: keys.length + 1 }]));
  return String(await outcomeOf(cluster, "it is served", reply));
}

test("a client that is called for a later key takes from an earlier one that has something", async (t) => {
  assert.equal(await servedAfter(t, ["high", "middle"], ["RPUSH middle m", "RPUSH high h"]), "high,h");
});

test("it passes over empty keys and those of another type, without a write or a transaction", async (t) => {
  const keys = ["a", "b", "c", "d", "e", "f"];
  const submit = t.mock.method(MinikeyNode.prototype, "submit").mock;
  assert.equal(await servedAfter(t, keys, ["SET b text"]), "low,l");
  const pops = submit.calls.map(({ arguments: [args] }) => args).filter((args) => args.key(0) === "BLPOP");
  assert.deepEqual(
    pops.map((args) => [args.count, args.key(1)]),
    [[3, "low"]],
  );
});

test("it passes over a key that cannot be read", async (t) => {
  const submit = Reflect.get(MinikeyNode.prototype, "submit");
  t.mock.method(
    MinikeyNode.prototype,
    "submit",
    function (this: MinikeyNode, ...[args, context, sink]: Parameters<typeof submit>) {
      if (args.key(0) === "TYPE") sink.onReply(refusalError("unreachable"));
      else submit.call(this, args, context, sink);
    },
  );
  assert.equal(await servedAfter(t, ["high"], ["RPUSH high h"]), "low,l");
});
