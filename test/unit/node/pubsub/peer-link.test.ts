/** Long messages between two nodes, which travel in parts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { nodeId } from "../../../../src/core/ids.js";
import { PeerLink } from "../../../../src/node/pubsub/peer-link.js";
import { HandClock } from "../../../support/hand-clock.js";

function newLink() {
  const transport = { send: () => true, isUp: () => true };
  const link = new PeerLink(nodeId("n2"), {
    clock: new HandClock(),
    transport,
    ownSubscribers: () => 0,
    nextNumber: () => 1,
  });
  const join = (text: string, place: "first" | "last") =>
    link.join(latin1ToBytes(text), { isFirst: place === "first", isLast: place === "last" })?.latin1Slice();
  return { link, join };
}

test("a message stays whole when the other node tells its first topics between two parts", () => {
  const { link, join } = newLink();
  join("a", "first");
  link.beginAnew();
  assert.equal(join("b", "last"), "ab");
});

test("parts whose beginning or end was lost are in no message", () => {
  const { join } = newLink();
  assert.equal(join("tail", "last"), undefined);
  join("head", "first");
  join("a", "first");
  assert.equal(join("b", "last"), "ab");
});

test("of channels that came and went while the other node could not be reached, nothing is kept", () => {
  const sent: Uint8Array[] = [];
  const listeners = new Map<string, number>();
  let isUp = false;
  const link = new PeerLink(nodeId("n2"), {
    clock: new HandClock(),
    transport: { send: (_to, frame) => sent.push(...frame) > 0, isUp: () => isUp },
    ownSubscribers: (_kind, name) => listeners.get(name) ?? 0,
    nextNumber: () => 1,
  });
  for (const [name, count] of [
    ["gone", 1],
    ["stays", 1],
    ["gone", 0],
  ] as const) {
    listeners.set(name, count);
    link.tell("channel", name);
  }
  isUp = true;
  link.flush();
  assert.deepEqual(
    Buffer.concat(sent)
      .toString("latin1")
      .match(/gone|stays/g),
    ["stays"],
  );
});
