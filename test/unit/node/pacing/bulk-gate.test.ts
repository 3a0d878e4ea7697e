import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { BulkGate } from "../../../../src/node/pacing/bulk-gate.js";

const [SLOW, FAST] = [nodeId("slow"), nodeId("fast")];

/** Two messages are a round. One is named by its first letter. */
function openGate() {
  const drains: (() => void)[] = [];
  const sent: string[] = [];
  const gate = new BulkGate(
    { drain: (node, onDrained) => node === FAST || drains.push(onDrained) === 0 },
    20,
  );
  const send = (node: typeof SLOW, ...messages: readonly string[]): void => {
    for (const message of messages) {
      gate.whenOpen(node, message[0], () => {
        sent.push(message);
        gate.onSent(node, 10);
      });
    }
  };
  return { drains, sent, send };
}

test("a round waits until the one before has left; a later message of the same name takes the place of the earlier", () => {
  const { drains, sent, send } = openGate();
  send(SLOW, "a1", "b1", "c1", "d1", "e1", "c2");
  assert.deepEqual(sent.splice(0), ["a1", "b1"]);
  drains.shift()?.();
  assert.deepEqual(sent.splice(0), ["c2", "d1"]);
  drains.shift()?.();
  assert.deepEqual([sent, drains], [["e1"], []]);
});

test("nothing waits for a connection that takes all, whatever others do", () => {
  const { sent, send } = openGate();
  send(SLOW, "a", "b", "c");
  send(FAST, "v", "w", "x", "y", "z");
  assert.equal(sent.join(""), "abvwxyz");
});
