/** Long messages between two nodes, which travel in parts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { nodeId } from "../../../../src/core/ids.js";
import { PeerLink } from "../../../../src/node/pubsub/peer-link.js";
import { TopicTable } from "../../../../src/node/pubsub/topic-table.js";
import { BATCH_TOPICS_MAX } from "../../../../src/node/pubsub/untold-topics.js";
import { HandClock } from "../../../support/hand-clock.js";

const subscriber = { onMessage: () => true };

function newLink() {
  const transport = { send: () => true, isUp: () => true };
  const link = new PeerLink(nodeId("n2"), {
    clock: new HandClock(),
    transport,
    allTopics: () => [].values(),
    nextNumber: () => 1,
  });
  const join = (text: string, place: "first" | "last") =>
    link.join(latin1ToBytes(text), { isFirst: place === "first", isLast: place === "last" })?.latin1Slice();
  return { link, join };
}

test("a message stays whole when the other node tells its first topics between two parts", () => {
  const { link, join } = newLink();
  join("a", "first");
  link.beginAnew(true);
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
  const table = new TopicTable();
  let isUp = false;
  const link = new PeerLink(nodeId("n2"), {
    clock: new HandClock(),
    transport: { send: (_to, frame) => sent.push(...frame) > 0, isUp: () => isUp },
    allTopics: () => table.all(),
    nextNumber: () => 1,
  });
  for (const name of ["gone", "stays"]) link.tell(table.add("channel", name, subscriber)!);
  link.tell(table.remove("channel", "gone", subscriber)!);
  isUp = true;
  link.flush();
  assert.deepEqual(
    Buffer.concat(sent)
      .toString("latin1")
      .match(/gone|stays/g),
    ["stays"],
  );
});

test("a new link looks at one batch of the table for each frame", () => {
  const table = new TopicTable();
  for (let i = 0; i < 3 * BATCH_TOPICS_MAX; i += 1) table.add("channel", `${i}`, subscriber);
  let visited = 0;
  const link = new PeerLink(nodeId("n2"), {
    clock: new HandClock(),
    transport: { send: () => true, isUp: () => true },
    *allTopics() {
      for (const topic of table.all()) {
        visited += 1;
        yield topic;
      }
    },
    nextNumber: () => 1,
  });
  link.flush();
  assert.equal(visited, BATCH_TOPICS_MAX);
  link.onHeard(1);
  assert.equal(visited, 2 * BATCH_TOPICS_MAX);
});
