/** In how many groups answers leave, which is in how many the next requests of a busy program come. */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { startRespServer } from "../../../../../src/server/resp/server.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { LogRecorder } from "../../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../../support/raw-replies.js";
import { waitFor } from "../../../../support/wait.js";

const TOOK_MS = 5;

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

/** A client with `count` commands under way; `answer(n)` answers the next n of them, `TOOK_MS` after they came. */
async function startWith(count: number) {
  const clock = new HandClock();
  const waiting: (() => void)[] = [];
  const limits = { valueBytesMax: 1_024 };
  const database = new MemoryDatabase({ clock, ...limits, defer: (reply) => waiting.push(reply) });
  const options = { host: "127.0.0.1", port: 0, database, logger: new LogRecorder(), clock, limits };
  const server = await startRespServer(options);
  const client = await RawConnection.open(server.port);
  cleanups.push(async () => {
    client.close();
    await server.stop();
  });
  for (let i = 0; i < count; i += 1) client.send(encodeRequest(["INCR", "a"]));
  await waitFor("all commands are under way", () => waiting.length === count);
  clock.advance(TOOK_MS);
  let arrived = 0;
  const readOn = async (): Promise<void> => {
    for (let i = 0; i < count; i += 1) {
      assert.equal((await client.reply()).toString(), `:${i + 1}\r\n`);
      arrived += 1;
    }
  };
  const read = readOn();
  const answer = async (answers: number): Promise<void> => {
    for (const reply of waiting.splice(0, answers)) reply();
    // What is sent at the end of the turn comes before the answer to another client.
    const other = await RawConnection.open(server.port);
    await other.call("PING");
    other.close();
  };
  return { clock, answer, read, arrived: () => arrived };
}

test("of many commands under way, the first answers leave with half of all", async () => {
  const { answer, read, arrived } = await startWith(100);
  await answer(10);
  await answer(39);
  assert.equal(arrived(), 0);
  await answer(1);
  await waitFor("half of the answers have arrived", () => arrived() === 50);
  await answer(50);
  await read;
});

test("answers wait for others no longer than they have taken", async () => {
  const { clock, answer, read, arrived } = await startWith(100);
  await answer(1);
  clock.advance(TOOK_MS - 1);
  await answer(1);
  assert.equal(arrived(), 0);
  clock.advance(1);
  await waitFor("what is answered has arrived", () => arrived() === 2);
  await answer(98);
  await read;
});

test("whoever has few commands under way is answered at once", async () => {
  const { answer, read, arrived } = await startWith(20);
  await answer(1);
  await waitFor("the first answer has arrived", () => arrived() === 1);
  await answer(19);
  await read;
});
