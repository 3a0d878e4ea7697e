/** Many clients that do not read, each below its own limit, do not use up the node's memory together. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { afterEach, test } from "node:test";
import { startRespServer } from "../../../../../src/server/resp/server.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { LogRecorder } from "../../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../../support/raw-replies.js";
import { waitFor } from "../../../../support/wait.js";

const MIB = 1024 * 1024;
const BUDGET_BYTES = 24 * MIB;
/** To each client that does not read: well beyond the buffers of the system, and within the limits of one client. */
const SENT_BYTES = 20 * MIB;
const CLIENTS = 6;

const open: { stop(): unknown }[] = [];

afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each.stop();
});

async function start() {
  const clock = new HandClock();
  const logger = new LogRecorder();
  const database = new MemoryDatabase({ clock, valueBytesMax: MIB });
  const limits = { valueBytesMax: MIB, outputBytesMax: BUDGET_BYTES, memoryBytes: 4 * BUDGET_BYTES };
  const server = await startRespServer({ host: "127.0.0.1", port: 0, database, logger, clock, limits });
  const reader = await RawConnection.open(server.port);
  open.push(server, { stop: () => reader.close() });
  const call = async (...words: string[]): Promise<string> =>
    (await reader.call(...words)).toString("latin1");
  const info = async (name: string): Promise<number> =>
    Number(new RegExp(`${name}:(\\d+)`).exec(await call("INFO"))?.[1]);
  const sendAndReadNothing = (...commands: string[][]): void => {
    const deaf = connect(server.port, "127.0.0.1").pause();
    open.push({ stop: () => deaf.destroy() });
    deaf.on("error", () => undefined);
    for (const words of commands) deaf.write(encodeRequest(words));
  };
  const subscribe = async (channels: readonly string[]): Promise<void> => {
    for (const channel of channels) sendAndReadNothing(["SUBSCRIBE", channel]);
    const listening = async () => (await call("CLIENT", "LIST")).match(/ sub=1 /g)?.length;
    await waitFor("all listen", async () => (await listening()) === channels.length);
  };
  const publish = async (channels: readonly string[], sizeBytes: number): Promise<void> => {
    const body = "x".repeat(sizeBytes);
    for (let sent = 0; sent < SENT_BYTES; sent += sizeBytes) {
      for (const channel of channels) await call("PUBLISH", channel, body);
    }
  };
  /** Some have gone, not all; and what is left keeps to the budget, which is looked at with each sixteenth. */
  const assertEvicted = async (): Promise<void> => {
    const evicted = await info("evicted_clients");
    assert.ok(evicted > 0 && evicted < CLIENTS, `${evicted} were disconnected`);
    assert.equal(logger.matching("as all together have too much").length, evicted);
    await waitFor("they are gone", async () => (await info("connected_clients")) === 1 + CLIENTS - evicted);
    assert.ok((await info("mem_clients_normal")) <= BUDGET_BYTES * (1 + 1 / 16));
  };
  return { call, info, sendAndReadNothing, subscribe, publish, assertEvicted };
}

const ONE_CHANNEL = Array.from({ length: CLIENTS }, () => "news");

test("subscribers with most unread are disconnected when all together have too much", async () => {
  const node = await start();
  await node.subscribe(ONE_CHANNEL);
  await node.publish(["news"], 16_000);
  await node.assertEvicted();
});

test("large messages count for each channel", async () => {
  const node = await start();
  const channels = Array.from({ length: CLIENTS }, (_, i) => `news:${i}`);
  await node.subscribe(channels);
  await node.publish(channels, MIB);
  await node.assertEvicted();
});

test("a large message counts once, for however many it waits", async () => {
  const node = await start();
  await node.subscribe(ONE_CHANNEL);
  await node.publish(["news"], MIB);
  // Enough is answered meanwhile for a look at all clients.
  await node.call("SET", "big", "x".repeat(MIB));
  for (let sent = 0; sent < BUDGET_BYTES; sent += MIB) await node.call("GET", "big");
  assert.equal(await node.call("PUBLISH", "news", "still there?"), `:${CLIENTS}\r\n`);
  assert.equal(await node.info("evicted_clients"), 0);
});

test("replies that are not read count, too", async () => {
  const node = await start();
  await node.call("SET", "big", "x".repeat(MIB));
  const keys = Array.from({ length: SENT_BYTES / MIB }, () => "big");
  for (let i = 0; i < CLIENTS; i += 1) node.sendAndReadNothing(["MGET", ...keys]);
  await waitFor("all are read", async () => (await node.info("keyspace_hits")) === CLIENTS * keys.length);
  await node.assertEvicted();
});

test("so do messages that wait behind a long reply", async () => {
  const node = await start();
  await node.call("RPUSH", "list", ...Array.from({ length: 10_000 }, () => "x".repeat(1_000)));
  const channels = Array.from({ length: 2 }, (_, i) => `news:${i}`);
  for (const channel of channels)
    node.sendAndReadNothing(["HELLO", "3"], ["SUBSCRIBE", channel], ["LRANGE", "list", "0", "-1"]);
  await waitFor("all are read", async () => (await node.info("keyspace_hits")) === channels.length);
  const body = "x".repeat(MIB);
  for (let i = 0; i < 13; i += 1) for (const channel of channels) await node.call("PUBLISH", channel, body);
  const evicted = await node.info("evicted_clients");
  // The clock stands, so a long reply never ends, and the server would wait for it when it stops.
  await node.call("CLIENT", "KILL", "TYPE", "pubsub");
  assert.equal(evicted, 1);
});
