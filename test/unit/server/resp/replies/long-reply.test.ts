/** A list of many keys is sent by and by, and nobody waits for it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../../support/memory-database.js";
import { startMemoryServer } from "../../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../../support/raw-replies.js";
import { waitFor } from "../../../../support/wait.js";

const KEYS = 25_000;

test("a long list is sent part by part, a part a turn, and others are answered in between", async (t) => {
  const clock = new HandClock();
  const database = new MemoryDatabase({ clock });
  const value = latin1ToBytes("x");
  for (let i = 0; i < KEYS; i += 1) database.view().set(`key:${i}`, "string", value, 0, 1, 0);
  const server = await startMemoryServer(0, database, clock);
  const port = Number(server.address.split(":")[1]);
  const [asking, other] = [await RawConnection.open(port), await RawConnection.open(port)];
  t.after(async () => {
    asking.close();
    other.close();
    await server.stop();
  });
  const otherTimers = clock.pendingTimers;
  const requests = [["KEYS", "*"], ["PING"], ["SCAN", "0", "COUNT", `${KEYS + 1}`]];
  const received: string[] = [];
  const all = Promise.all(requests.map(async () => received.push((await asking.reply()).toString("latin1"))));
  asking.send(Buffer.concat(requests.map(encodeRequest)));
  let parts = 0;
  await waitFor("all replies", async () => {
    assert.equal((await other.call("PING")).toString("latin1"), "+PONG\r\n");
    parts += clock.pendingTimers - otherTimers;
    clock.advance(0);
    return received.length === requests.length;
  });
  await all;
  const [keys, pong, scanned] = received;
  const lines = (reply: string) => reply.split("\r\n").filter((line) => line.startsWith("key:"));
  assert.ok(keys.startsWith(`*${KEYS}\r\n$5\r\nkey:0\r\n`));
  assert.equal(new Set(lines(keys)).size, KEYS);
  assert.equal(pong, "+PONG\r\n");
  assert.equal(scanned, `*2\r\n$1\r\n0\r\n${keys}`);
  assert.ok(parts >= 5, `${parts} parts`);
});

for (const isKeysLast of [false, true]) {
  test(`messages and a FLUSHALL do not wait until a long reply is taken, answered ${isKeysLast ? "last" : "first"}`, async (t) => {
    // While it stands still, no part of the reply is written.
    const clock = new HandClock();
    const waiting: (() => void)[] = [];
    let isDeferring = true;
    const database = new MemoryDatabase({
      clock,
      defer: (reply) => (isDeferring ? waiting.push(reply) : reply()),
    });
    const value = latin1ToBytes("x");
    for (let i = 0; i < KEYS; i += 1) database.view().set(`key:${i}`, "string", value, 0, 1, 0);
    await database.scripts.prepare();
    const heard: string[] = [];
    await database.pubsub.subscribe("channel", ["c"], {
      onMessage: ({ bytes, start, end }) => heard.push(bytes.latin1Slice(start, end)) > 0,
    });
    const server = await startMemoryServer(0, database, clock);
    const asking = await RawConnection.open(Number(server.address.split(":")[1]));
    t.after(async () => {
      asking.close();
      await server.stop();
    });
    const script = ["EVAL", "redis.call('PUBLISH', 'c', '2')", "0"];
    asking.send(
      Buffer.concat([["KEYS", "*"], ["PUBLISH", "c", "1"], script, ["FLUSHALL"]].map(encodeRequest)),
    );
    await waitFor("KEYS and the script are under way", () => waiting.length === 2);
    isDeferring = false;
    for (const answer of isKeysLast ? waiting.toReversed() : waiting) answer();
    assert.deepEqual(heard, ["1", "2"]);
    await waitFor("it is flushed", () => database.view().count() === 0);
    let received = 0;
    for (let i = 0; i < 4; i += 1) asking.reply().then(() => (received += 1), assert.ifError);
    await waitFor("all replies come once time goes on", () => {
      clock.advance(0);
      return received === 4;
    });
  });
}
