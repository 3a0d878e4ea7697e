/** Shard channels whose slot gets another master. Two servers over one database in memory stand for two nodes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Cluster } from "ioredis";
import { concatBytes } from "../../../../src/core/bytes.js";
import { type NodeId, nodeId } from "../../../../src/core/ids.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import { PubSub } from "../../../../src/node/pubsub/pubsub.js";
import { silentLogger } from "../../../../src/platform/logger.js";
import { systemRandom } from "../../../../src/platform/random.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

/** Of the first node, and of the second while that is there. */
const STAYS = "b";
const MOVES = "a";
const SWEEP_MS = 1_000;

/** Each knows who listens on the other. */
function linkedPubSubs(clock: HandClock): PubSub[] {
  const ids = [nodeId("n1"), nodeId("n2")];
  const pair = ids.map((id, i): PubSub => {
    const send = (_to: NodeId, parts: readonly Uint8Array[]): boolean => {
      const frame = decodeFrame(concatBytes(parts));
      assert(frame.type === "pubsub");
      queueMicrotask(() => pair[1 - i].onFrame(id, frame.body));
      return true;
    };
    const transport = { send, isUp: () => true };
    return new PubSub({ clock, logger: silentLogger, random: systemRandom(), transport });
  });
  for (const [i, pubsub] of pair.entries()) pubsub.onReport(ids[1 - i], true);
  return pair;
}

/** `database` as the node with this index has it. */
function asNode(database: MemoryDatabase, index: number, pubsub: PubSub): MemoryDatabase {
  const status = () => {
    const shared = database.status();
    for (const [i, member] of shared.members.entries()) Object.assign(member, { self: i === index });
    return shared;
  };
  const own = { status, pubsub };
  return new Proxy(database, {
    get(target, name) {
      const value: unknown = Reflect.get(name in own ? own : target, name);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
    set: () => true,
  });
}

/** The second node is away at first. A third, which is never asked, makes a majority with the first. */
async function twoNodes(t: TestContext) {
  const clock = new HandClock();
  const database = new MemoryDatabase({ clock, partitions: 1 });
  const pubsubs = linkedPubSubs(clock);
  const first = await startMemoryServer(0, asNode(database, 0, pubsubs[0]), clock);
  const second = await startMemoryServer(0, asNode(database, 1, pubsubs[1]), clock);
  database.respAddresses = [first.address, second.address, ""];
  database.gone.add(1);
  const closers: (() => void)[] = [];
  t.after(async () => {
    for (const close of closers) close();
    await Promise.all([first.stop(), second.stop()]);
  });
  const ports = [first, second].map(({ address }) => Number(address.split(":")[1]));
  const connect = async (node = 0): Promise<RawConnection> => {
    const connection = await RawConnection.open(ports[node]);
    closers.push(() => connection.close());
    return connection;
  };
  const count = (channel: string): number => pubsubs[0].subscriberCount("shard", channel);
  return { clock, database, port: ports[0], closers, connect, count };
}

test("ioredis gets each message once after a channel's slot has got another master", async (t) => {
  const { clock, database, port, closers, connect, count } = await twoNodes(t);
  const client = new Cluster([{ host: "127.0.0.1", port }], { shardedSubscribers: true });
  closers.push(() => client.disconnect());
  const heard: string[] = [];
  client.on("smessage", (channel: string) => heard.push(channel));
  await client.ping();
  for (const channel of [STAYS, MOVES]) await client.ssubscribe(channel);

  database.gone.delete(1);
  client.refreshSlotsCache();
  await waitFor("it subscribes at the new master", () => count(MOVES) === 2);
  await waitFor("one subscription of each channel is left", () => {
    clock.advance(SWEEP_MS);
    return count(MOVES) === 1 && count(STAYS) === 1;
  });
  const publisher = await connect();
  for (const channel of [STAYS, MOVES])
    assert.equal(String(await publisher.call("SPUBLISH", channel, "")), ":1\r\n");
  await waitFor("both are heard", () => heard.length === 2);
  assert.deepEqual(heard.toSorted(), [MOVES, STAYS]);
});

test("other clients, older releases, and subscribers of a channel that no other node has keep their connections", async (t) => {
  const { clock, database, connect, count } = await twoNodes(t);
  const subscriber = async (name: string, version: string, channel: string): Promise<RawConnection> => {
    const connection = await connect();
    await connection.call("CLIENT", "SETNAME", name);
    await connection.call("CLIENT", "SETINFO", "LIB-VER", version);
    await connection.call("SSUBSCRIBE", channel);
    return connection;
  };
  const name = "ioredis-cluster(ssubscriber)";
  const kept = [
    await subscriber("worker", "6.0.0", MOVES),
    await subscriber(name, "5.8.2", MOVES),
    await subscriber(name, "6.0.0", `{${MOVES}}alone`),
    await subscriber(name, "6.0.0", `{${MOVES}}alone`),
    await subscriber(name, "6.0.0", STAYS),
  ];
  await subscriber(name, "5.9.0", MOVES);
  for (const channel of [STAYS, MOVES]) await (await connect(1)).call("SSUBSCRIBE", channel);
  database.gone.delete(1);
  await waitFor("the last one is disconnected", () => {
    clock.advance(SWEEP_MS);
    return count(MOVES) < 4;
  });
  for (const connection of kept) assert.match(String(await connection.call("PING")), /pong/);
});
