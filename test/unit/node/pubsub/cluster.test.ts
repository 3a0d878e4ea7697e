/** Publish and subscribe on whole simulated nodes: through cuts, crashes and restarts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimNode } from "../../../../sim/cluster/cluster.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import type { Subscriber } from "../../../../src/node/protocol/pubsub-control.js";
import { outcomeOf, pass, startedCluster, until } from "../scenario.js";

test("nothing is lost that a node publishes as soon as it is ready, before it has heard who listens", async () => {
  const cluster = await startedCluster({ nodes: 5, partitions: 3 });
  const [restarted, ...others] = cluster.nodes.toReversed();
  let heard = 0;
  const onMessage = () => (heard += 1) > 0;
  const subscribed = others.map(
    async ({ node }) => await node?.pubsub.subscribe("channel", ["c"], { onMessage }),
  );
  await pass(cluster, 2_000);
  await Promise.all(subscribed);
  cluster.crash(restarted);
  await pass(cluster, 3_000);
  cluster.startSoon(restarted);
  await until(cluster, "it is ready", () => restarted.node?.status().ready === true);
  const bytes = latin1ToBytes("m");
  for (let i = 0; i < 100; i += 1) {
    restarted.node?.pubsub.publish({ kind: "channel", channel: "c", bytes, start: 0, end: 1 });
    await pass(cluster, 5);
  }
  await pass(cluster, 1_000);
  assert.equal(heard, 100 * others.length);
});

test("a subscriber misses nothing but what is published while its node cannot be reached", async () => {
  const cluster = await startedCluster({ distanceMs: 5 });
  const [first, second, third] = cluster.nodes;
  const heard: string[] = [];
  const subscriber: Subscriber = {
    onMessage: ({ bytes, start, end }) => {
      heard.push(bytes.latin1Slice(start, end));
      return true;
    },
  };
  const publish = ({ node }: SimNode, text: string): number => {
    assert(node !== undefined);
    const bytes = latin1ToBytes(text);
    return node.pubsub.publish({ kind: "channel", channel: "c", bytes, start: 0, end: bytes.length });
  };
  const subscribed = first.node?.pubsub.subscribe("channel", ["c"], subscriber);
  assert(subscribed !== undefined, "it is answered before the others know");
  await outcomeOf(cluster, "the subscription is confirmed", subscribed);
  assert.deepEqual([publish(second, "1"), publish(third, "2")], [1, 1]);
  await until(cluster, "both are heard", () => heard.length === 2);

  const heal = cluster.world.network.cut(first.id, second.id);
  await until(cluster, "the cut is noticed", () => publish(second, "lost") === 0);
  assert.equal(publish(third, "3"), 1);
  heal();
  await until(
    cluster,
    "the nodes have met again",
    () => second.node?.pubsub.subscriberCount("channel", "c") === 1,
  );
  assert.equal(publish(second, "4"), 1);
  await until(cluster, "that is heard", () => heard.includes("4"));
  assert.deepEqual(heard.toSorted(), ["1", "2", "3", "4"]);

  // A node that is started anew knows soon who listens; one that died is forgotten with its clients.
  cluster.crash(third);
  await cluster.start(third);
  await until(cluster, "the new process knows", () => publish(third, "5") === 1);
  await until(cluster, "that is heard, too", () => heard.at(-1) === "5");
  cluster.crash(first);
  await until(cluster, "it is forgotten", () => publish(second, "6") + publish(third, "6") === 0);
  await pass(cluster, 100);
  assert.equal(heard.at(-1), "5");
});

test("a node that stops lets the others take the messages that wait for them", async () => {
  const cluster = await startedCluster({ distanceMs: 20, partitions: 3 });
  const [stopping, other] = cluster.nodes;
  let heard = 0;
  const subscribed = other.node?.pubsub.subscribe("channel", ["c"], { onMessage: () => (heard += 1) > 0 });
  await outcomeOf(cluster, "it listens", Promise.resolve(subscribed));
  const bytes = latin1ToBytes("m".repeat(100_000));
  const count = 100;
  for (let i = 0; i < count; i += 1) {
    stopping.node?.pubsub.publish({ kind: "channel", channel: "c", bytes, start: 0, end: bytes.length });
  }
  await outcomeOf(cluster, "it has stopped", stopping.node?.stop());
  await pass(cluster, 1_000);
  assert.equal(heard, count);
});
