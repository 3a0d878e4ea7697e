/** Clients that people use wait on the nodes of a cluster for what is pushed on others, and go on when their node stops. */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { type ClusterNode, clusterOfFile } from "../support/cluster.js";
import { waitFor } from "../support/wait.js";

const inCluster = clusterOfFile();

/** Ends the connections of a test, however that ends. */
const ending: (() => void)[] = [];
afterEach(() => {
  for (const end of ending.splice(0)) end();
});

function open({ respPort: port }: ClusterNode): Redis {
  const client = new Redis({ port });
  ending.push(() => client.disconnect());
  return client;
}

test("what is pushed on one node goes to clients that wait on the others, each element to one", async () => {
  await inCluster(async ({ nodes }) => {
    const taken: string[] = [];
    const consume = async (client: Redis): Promise<void> => {
      while (taken.length < 100) {
        const found = await client.blpop("jobs", "urgent", 1);
        if (found !== null) taken.push(found[1]);
      }
    };
    const consumers = Array.from({ length: 9 }, (_, i) => consume(open(nodes[i % 3])));
    const producer = open(nodes[0]);
    for (let i = 0; i < 100; i += 1) await producer.rpush(i % 2 === 0 ? "jobs" : "urgent", i);
    await Promise.all(consumers);
    assert.deepEqual(new Set(taken), new Set(Array.from({ length: 100 }, (_, i) => `${i}`)));
    assert.equal(taken.length, 100);
  });
});

test("a client does not wait for a key that it has just given another type, and waits behind other writes", async () => {
  await inCluster(async ({ nodes }) => {
    for (const [i, node] of nodes.entries()) {
      const client = open(node);
      const [, refused] = (await client.pipeline().set(`text${i}`, 1).blpop(`text${i}`, 2).exec()) ?? [];
      assert.match(String(refused?.[0]), /WRONGTYPE/);
      const pushed = client
        .pipeline()
        .rpush(`own${i}`, "a")
        .blpop(`own${i}`, 0)
        .blpop(`own${i}`, 0.05)
        .ping();
      const replies = (await pushed.exec())?.map(([error, reply]) => error ?? reply);
      assert.deepEqual(replies, [1, [`own${i}`, "a"], null, "PONG"]);
    }
  });
});

test("node-redis and ioredis wait for members and moves, and time out with null", async () => {
  await inCluster(async ({ nodes: [first, second, third] }) => {
    const nodeRedis = createClient({ url: `redis://127.0.0.1:${first.respPort}`, RESP: 3 });
    nodeRedis.on("error", assert.fail);
    await nodeRedis.connect();
    ending.push(() => nodeRedis.destroy());
    const [ioredis, other] = [open(second), open(third)];
    assert.equal(await nodeRedis.bzPopMin("nothing", 0.01), null);
    assert.equal(await ioredis.brpoplpush("nothing", "taken", 0.01), null);
    const member = nodeRedis.bzPopMin("members", 0);
    const moved = ioredis.blmove("moving", "moved", "LEFT", "RIGHT", 0);
    await waitFor("both wait", async () => {
      const lists = await Promise.all([first, second].map((node) => open(node).client("LIST")));
      return lists.every((list) => String(list).includes("flags=b"));
    });
    await other.zadd("members", 2.5, "m");
    await other.rpush("moving", "element");
    assert.deepEqual(await member, { key: "members", value: "m", score: 2.5 });
    assert.equal(await moved, "element");
    assert.deepEqual(await other.lrange("moved", 0, -1), ["element"]);
  });
});

test("a client whose node is restarted waits on by itself", async () => {
  await inCluster(async (cluster) => {
    const [first, second] = cluster.nodes;
    const waiting = open(second).blpop("after", 0);
    const isWaiting = async (): Promise<boolean> =>
      String(await open(second).client("LIST")).includes("flags=b");
    await waitFor("it waits", isWaiting);
    await cluster.stop(second.id);
    await cluster.restart(second.id);
    await waitFor("it waits again", isWaiting);
    await open(first).rpush("after", "element");
    assert.deepEqual(await waiting, ["after", "element"]);
  });
});
