import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../../src/core/ids.js";
import type { Shipment } from "../../../../../src/node/requests/shipping/packing.js";
import { ShipmentCalls } from "../../../../../src/node/requests/shipping/shipment-calls.js";

const RECEIVER = nodeId("n2");
const route = { keyspace: { id: 0 } } as Shipment["route"];
const SHIPMENT: Shipment = {
  route,
  commands: [],
  runs: new Map(),
  keys: ["k"],
  connections: 1,
  latestMs: 0,
  stretch: 1,
  timeMs: 2_500,
  valueBytesMax: 1_024,
};

test("a node that stops waits for no answer, leaves no timer, and ships no more", async () => {
  let timers = 0;
  const after = () => {
    timers += 1;
    return () => void (timers -= 1);
  };
  const calls = new ShipmentCalls({ clock: { after }, transport: { send: () => true, isUp: () => true } });
  const outcome = calls.ask(RECEIVER, { name: "session", sequence: 1 }, SHIPMENT);
  assert.deepEqual([timers, calls.mayAsk(RECEIVER)], [1, true]);
  calls.close();
  assert.deepEqual([timers, calls.mayAsk(RECEIVER)], [0, false]);
  assert.equal(await outcome, undefined);
});
