/** Clients that people use subscribe on one node of a cluster and publish on another. */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { Redis, Cluster as RedisCluster } from "ioredis";
import { createClient } from "redis";
import { type ClusterNode, clusterOfFile } from "../support/cluster.js";
import { waitFor } from "../support/wait.js";

const inCluster = clusterOfFile();

/** Ends the connections of a test, however that ends. */
const ending: (() => void)[] = [];
afterEach(() => {
  for (const end of ending.splice(0)) end();
});

function openIoredis({ respPort: port }: ClusterNode): Redis {
  const client = new Redis({ port });
  ending.push(() => client.disconnect());
  return client;
}

async function openNodeRedis({ respPort }: ClusterNode, RESP: 2 | 3) {
  const client = createClient({ url: `redis://127.0.0.1:${respPort}`, RESP });
  client.on("error", assert.fail);
  await client.connect();
  ending.push(() => client.destroy());
  return client;
}

test("ioredis and node-redis hear on each node what is published on others", async () => {
  await inCluster(async ({ nodes: [first, second, third] }) => {
    const heard: string[] = [];
    const ioredis = openIoredis(first);
    ioredis.on("message", (channel, text) => heard.push(`ioredis ${channel} ${text}`));
    ioredis.on("pmessage", (pattern, channel, text) => heard.push(`ioredis ${pattern} ${channel} ${text}`));
    ioredis.on("smessage", (channel, text) => heard.push(`ioredis shard ${channel} ${text}`));
    assert.equal(await ioredis.subscribe("news", "chat"), 2);
    assert.equal(await ioredis.psubscribe("n*"), 3);
    assert.equal(await ioredis.ssubscribe("news"), 1);
    const resp2 = await openNodeRedis(second, 2);
    const resp3 = await openNodeRedis(third, 3);
    await resp2.subscribe("news", (text, channel) => heard.push(`resp2 ${channel} ${text}`));
    await resp3.pSubscribe("*", (text, channel) => heard.push(`resp3 ${channel} ${text}`));

    const publisher = openIoredis(second);
    assert.equal(await publisher.publish("news", "1"), 4);
    // In RESP3 a subscriber may do anything.
    assert.equal(await resp3.publish("chat", "2"), 2);
    assert.equal(await publisher.spublish("news", "3"), 1);
    await waitFor("all is heard", () => heard.length === 7);
    assert.deepEqual(heard.toSorted(), [
      ...["ioredis chat 2", "ioredis n* news 1", "ioredis news 1", "ioredis shard news 3"],
      ...["resp2 news 1", "resp3 chat 2", "resp3 news 1"],
    ]);
    for (const client of [publisher, openIoredis(third)]) {
      assert.deepEqual(await client.pubsub("NUMSUB", "news", "nosuch"), ["news", 2, "nosuch", 0]);
      assert.equal(await client.pubsub("NUMPAT"), 2);
    }
  });
});

test("no node counts a client whose UNSUBSCRIBE has been answered", async () => {
  await inCluster(async ({ nodes: [first, ...others] }) => {
    const subscriber = openIoredis(first);
    const publishers = others.map(openIoredis);
    const publish = () => Promise.all(publishers.map((publisher) => publisher.publish("brief", "m")));
    for (let i = 0; i < 200; i += 1) {
      await subscriber.subscribe("other", "brief");
      assert.deepEqual(await publish(), [1, 1]);
      // Other nodes are told of the second only when they have heard of the first.
      await Promise.all([subscriber.unsubscribe("other"), subscriber.unsubscribe("brief")]);
      assert.deepEqual(await publish(), [0, 0]);
    }
  });
});

test("who hears a message reads what its publisher wrote before, on any node", async () => {
  await inCluster(async ({ nodes: [first, second, third] }) => {
    const [subscriber, reader, writer] = [openIoredis(first), openIoredis(second), openIoredis(third)];
    const rounds = 300;
    const stale: string[] = [];
    let done = 0;
    subscriber.on("message", (_channel, number: string) => {
      reader.get("latest").then((value) => {
        if (Number(value) < Number(number)) stale.push(`${value} at ${number}`);
        done += 1;
      }, assert.fail);
    });
    await subscriber.subscribe("written");
    const pipeline = writer.pipeline();
    for (let i = 1; i <= rounds; i += 1) pipeline.set("latest", i).publish("written", `${i}`);
    await pipeline.exec();
    await waitFor("all messages are heard", () => done === rounds);
    assert.deepEqual(stale, []);
  });
});

test("a subscriber whose node has died hears again through another, and others hear all the time", async () => {
  await inCluster(async (cluster) => {
    const [first, second, third] = cluster.nodes;
    const steady = openIoredis(first);
    const heard: string[] = [];
    steady.on("message", (_channel, text) => heard.push(text));
    await steady.subscribe("c");
    // Without `slotsRefreshInterval`: when ioredis is disconnected during a refresh, its timer keeps the process alive.
    const moving = new RedisCluster(cluster.nodes.map(({ respPort: port }) => ({ host: "127.0.0.1", port })));
    ending.push(() => moving.disconnect());
    let last = "";
    moving.on("message", (_channel, text) => {
      last = text;
    });
    await moving.subscribe("c");
    const publisher = openIoredis(second);
    let count = 0;
    const publish = async (): Promise<void> => {
      count += 1;
      await publisher.publish("c", `${count}`);
    };
    await publish();
    await waitFor("both hear it", () => last === "1" && heard.length === 1);
    await cluster.kill("n3");
    await waitFor("the moving one hears again", async () => {
      await publish();
      return last === `${count}`;
    });
    await waitFor("all is heard", () => heard.length === count);
    assert.deepEqual(
      heard,
      Array.from({ length: count }, (_, i) => `${i + 1}`),
    );
    await cluster.restart("n3");
    const back = openIoredis(third);
    assert.equal(await back.subscribe("c"), 1);
    await waitFor("it is counted", async () => (await publisher.publish("c", "x")) === 3);
  });
});
