/** When a keyspace gets a lull, and for how long. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../../src/core/bytes.js";
import { keyspaceId, nodeId } from "../../../../src/core/ids.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import { Lulls } from "../../../../src/node/requests/lulls.js";
import { HandClock } from "../../../support/hand-clock.js";

const KEYSPACE = keyspaceId(3);

function newLulls(isKnownToAll = true) {
  const clock = new HandClock();
  const sent: unknown[] = [];
  const lulls = new Lulls({
    self: nodeId("n1"),
    clock,
    transport: { send: (to, frame) => sent.push([to, decodeFrame(concatBytes(frame))]) > 0 },
    versions: { unawareOf: () => (isKnownToAll ? [] : [nodeId("n2")]) },
    map: () => ({ members: [{ id: nodeId("n1") }, { id: nodeId("n2") }] }),
  });
  return { clock, sent, lulls, isOn: () => lulls.waitingIn(KEYSPACE) !== undefined };
}

test("a request that has waited for long gets a lull of half that time, in its keyspace, on all nodes", () => {
  const { clock, sent, lulls, isOn } = newLulls();
  lulls.onLockMet(KEYSPACE, 199);
  assert.equal(isOn(), false);
  lulls.onLockMet(KEYSPACE, 300);
  assert.deepEqual(sent, [["n2", { type: "lull", keyspace: KEYSPACE, lengthMs: 150 }]]);
  assert.equal(lulls.waitingIn(keyspaceId(0)), undefined);
  const begun: number[] = [];
  for (const i of [1, 2]) lulls.waitingIn(KEYSPACE)?.push(() => begun.push(i));
  clock.advance(149);
  assert.deepEqual(begun, []);
  clock.advance(1);
  assert.deepEqual([begun, isOn()], [[1, 2], false]);
});

test("a lock that never ends costs a third of the time", () => {
  const { clock, lulls, isOn } = newLulls();
  let stillMs = 0;
  for (let ms = 0; ms < 15_000; ms += 10) {
    lulls.onLockMet(KEYSPACE, 4_000);
    if (isOn()) stillMs += 10;
    clock.advance(10);
  }
  assert.equal(stillMs, 5_000);
});

test("nodes of an earlier release are not asked", () => {
  const { sent, lulls, isOn } = newLulls(false);
  lulls.onLockMet(KEYSPACE, 300);
  assert.deepEqual([sent, isOn()], [[], true]);
});
