/** Commands of the node with thousands of names, and clients that go all at once: a turn of the event loop deals with some. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { systemClock } from "../../../../src/platform/clock.js";
import { Connection } from "../../../../src/server/resp/connection.js";
import { RespWriter } from "../../../../src/server/resp/replies/resp-writer.js";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { countCalls, watchTurns } from "../../../support/turns.js";
import { waitFor } from "../../../support/wait.js";

async function start(t: TestContext) {
  const clock = systemClock();
  const limits = { valueBytesMax: 1024 * 1024 };
  const database = new MemoryDatabase({ clock, ...limits });
  const logger = new LogRecorder();
  const server = await startRespServer({ host: "127.0.0.1", port: 0, database, logger, clock, limits });
  const client = await RawConnection.open(server.port);
  t.after(async () => {
    client.close();
    await server.stop();
  });
  const ask = async (...words: string[]): Promise<string> => (await client.call(...words)).toString();
  return { server, database, client, ask };
}

const repeated = (words: readonly string[], times: number): string[] =>
  Array.from({ length: times }, () => words).flat();

for (const [subcommand, protocol] of [
  ["INFO", "2"],
  ["DOCS", "2"],
  ["DOCS", "3"],
]) {
  test(`COMMAND ${subcommand} of many names is written in parts, in RESP${protocol}`, async (t) => {
    const { ask } = await start(t);
    await ask("HELLO", protocol);
    const [names, times] = [["set", "none", "CONFIG|GET", "Get"], 1_000];
    const [, sign, count, items] = /^(.)(\d+)\r\n(.*)$/s.exec(await ask("COMMAND", subcommand, ...names))!;
    const writes = countCalls(t, RespWriter.prototype, "write");
    const mostInATurn = watchTurns(t, writes.callCount);
    const reply = await ask("COMMAND", subcommand, ...repeated(names, times));
    assert(reply === `${sign}${Number(count) * times}\r\n${items.repeat(times)}`, "it says the same of each");
    assert(mostInATurn() <= 10_000, `${mostInATurn()} items in a turn`);
  });
}

test("WATCH of many keys asks for some versions in a turn, and watches the last key too", async (t) => {
  const { database, client, ask } = await start(t);
  const keys = Array.from({ length: 2_500 }, (_, i) => `key:${i}`);
  const mostInATurn = watchTurns(t, countCalls(t, database, "submit").callCount);
  client.send(Buffer.concat([encodeRequest(["WATCH", ...keys]), encodeRequest(["SET", keys[2_499], "1"])]));
  assert.equal(`${(await client.reply()).toString()}${(await client.reply()).toString()}`, "+OK\r\n+OK\r\n");
  await ask("MULTI");
  await ask("SET", "a", "1");
  assert.equal(await ask("EXEC"), "*-1\r\n");
  assert(mostInATurn() <= 1_100, `${mostInATurn()} in a turn`);
});

test("subscribers that go all at once are let go over several turns", async (t) => {
  const { server, database } = await start(t);
  const clients = await Promise.all(Array.from({ length: 200 }, () => RawConnection.open(server.port)));
  await Promise.all(clients.map((client, i) => client.call("SUBSCRIBE", `c${i}`)));
  const mostInATurn = watchTurns(t, countCalls(t, Connection.prototype, "finish").callCount);
  for (const client of clients) client.close();
  await waitFor("all are gone", () => database.pubsub.topicCount("channel") === 0);
  assert(mostInATurn() > 0 && mostInATurn() <= 100, `${mostInATurn()} in a turn`);
});
