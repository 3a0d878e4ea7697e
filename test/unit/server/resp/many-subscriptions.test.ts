/** Commands of very many channels go in steps. A test counts the names that one turn of the event loop deals with. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { toArgs } from "../../../../src/commands/words.js";
import { type Bytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { StepQueue } from "../../../../src/core/step-queue.js";
import type { PublishedMessage } from "../../../../src/node/protocol/pubsub-control.js";
import { withoutConnection } from "../../../../src/server/resp/local/services.js";
import { InTurn } from "../../../../src/server/resp/replies/in-turn.js";
import { PushEncoder } from "../../../../src/server/resp/replies/push-encoder.js";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { Session } from "../../../../src/server/resp/session.js";
import { Subscriptions } from "../../../../src/server/resp/subscriptions.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { watchTurns } from "../../../support/turns.js";
import { waitFor } from "../../../support/wait.js";

const NAMES = Array.from({ length: 6_000 }, (_, i) => `c${i}`);
const NAMES_A_TURN_MAX = 2_048;

/** What is put off for the next turn runs in the next turn. */
class TurningClock extends HandClock {
  override after(delayMs: number, run: () => void): () => void {
    if (delayMs > 0) return super.after(delayMs, run);
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  }
}

async function start(t: TestContext) {
  const clock = new TurningClock();
  const limits = { valueBytesMax: 1024 * 1024 };
  const database = new MemoryDatabase({ clock, ...limits });
  const logger = new LogRecorder();
  const server = await startRespServer({ host: "127.0.0.1", port: 0, database, logger, clock, limits });
  const connections: RawConnection[] = [];
  t.after(async () => {
    for (const connection of connections) connection.close();
    await server.stop();
  });
  const open = async (): Promise<RawConnection> => {
    const connection = await RawConnection.open(server.port);
    connections.push(connection);
    return connection;
  };
  return { pubsub: database.pubsub, open };
}

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const send = (connection: RawConnection, ...commands: string[][]): void =>
  connection.send(Buffer.concat(commands.map((words) => encodeRequest(words))));
const next = async (connection: RawConnection): Promise<string> => (await connection.reply()).toString();
const ask = async (connection: RawConnection, ...words: string[]): Promise<string> =>
  (await connection.call(...words)).toString();

async function expectConfirmed(connection: RawConnection, word: string, countAt: (i: number) => number) {
  for (const [i, name] of NAMES.entries()) {
    assert.equal(await next(connection), `*3\r\n${bulk(word)}${bulk(name)}:${countAt(i)}\r\n`);
  }
}

test("SUBSCRIBE and UNSUBSCRIBE of many names go in steps, and are answered in their places", async (t) => {
  const { pubsub, open } = await start(t);
  const client = await open();
  const mostInATurn = watchTurns(t, () => pubsub.topicCount("channel"));
  send(client, ["SET", "a", "1"], ["SUBSCRIBE", ...NAMES], ["PING"], ["UNSUBSCRIBE"], ["GET", "a"]);
  assert.equal(await next(client), "+OK\r\n");
  await expectConfirmed(client, "subscribe", (i) => i + 1);
  assert.match(await next(client), /pong/);
  await expectConfirmed(client, "unsubscribe", (i) => NAMES.length - i - 1);
  assert.equal(await next(client), bulk("1"));
  assert(mostInATurn() > 0 && mostInATurn() <= NAMES_A_TURN_MAX, `${mostInATurn()} in a turn`);
});

test("a pipeline of shorter ones is spread over turns too, and so is the end of its connection", async (t) => {
  const { pubsub, open } = await start(t);
  const client = await open();
  const mostInATurn = watchTurns(t, () => pubsub.topicCount("pattern"));
  send(
    client,
    ...Array.from({ length: 60 }, (_, i) => ["PSUBSCRIBE", ...NAMES.slice(100 * i, 100 * i + 100)]),
  );
  await expectConfirmed(client, "psubscribe", (i) => i + 1);
  client.close();
  await waitFor("all are dropped", () => pubsub.topicCount("pattern") === 0);
  assert(mostInATurn() <= NAMES_A_TURN_MAX, `${mostInATurn()} in a turn`);
});

test("after RESET no message comes, though the names are still being dropped", async (t) => {
  const { pubsub, open } = await start(t);
  const client = await open();
  send(client, ["SUBSCRIBE", ...NAMES], ["RESET"], ["PUBLISH", NAMES.at(-1)!, "late"]);
  await expectConfirmed(client, "subscribe", (i) => i + 1);
  assert.deepEqual([await next(client), await next(client)], ["+RESET\r\n", ":0\r\n"]);
  await waitFor("all are dropped", () => pubsub.topicCount("channel") === 0);
});

test("a long SUBSCRIBE that is refused at its last name changes nothing", async (t) => {
  const { pubsub, open } = await start(t);
  const [client, publisher] = [await open(), await open()];
  await client.call("SUBSCRIBE", "c7");
  assert.match(await ask(client, "SUBSCRIBE", ...NAMES, "x".repeat(1_025)), /^-ERR .* 1024 bytes/);
  assert.equal(pubsub.topicCount("channel"), 1);
  assert.equal(await ask(publisher, "PUBLISH", "c7", "kept"), ":1\r\n");
});

test("PUBSUB NUMSUB and CHANNELS go in steps, and answer the same inside MULTI", async (t) => {
  const { pubsub, open } = await start(t);
  assert.equal(pubsub.subscribe("channel", NAMES, { onMessage: () => true }), undefined);
  const client = await open();
  const lookups = t.mock.method(pubsub, "subscriberCount");
  const mostInATurn = watchTurns(t, () => lookups.mock.callCount());
  const counts = `*${2 * NAMES.length}\r\n${NAMES.map((name) => `${bulk(name)}:1\r\n`).join("")}`;
  const channels = `*${NAMES.length}\r\n${NAMES.map(bulk).join("")}`;
  assert.equal(await ask(client, "PUBSUB", "NUMSUB", ...NAMES), counts);
  assert.equal(await ask(client, "PUBSUB", "CHANNELS"), channels);
  assert(mostInATurn() <= NAMES_A_TURN_MAX, `${mostInATurn()} in a turn`);
  await client.call("MULTI");
  await client.call("PUBSUB", "NUMSUB", ...NAMES);
  await client.call("PUBSUB", "CHANNELS");
  assert.equal(await ask(client, "EXEC"), `*2\r\n${counts}${channels}`);
});

test("a confirmation has the protocol of its command, whatever HELLO follows", async (t) => {
  const { pubsub, open } = await start(t);
  // As when another node has yet to hear of it.
  t.mock.method(pubsub, "subscribe", () => Promise.resolve());
  const client = await open();
  send(client, ["SUBSCRIBE", "c"], ["UNSUBSCRIBE"], ["HELLO", "3"]);
  assert.match(await next(client), /^\*3\r\n\$9\r\nsubscribe/);
  assert.match(await next(client), /^\*3\r\n\$11\r\nunsubscribe/);
});

test("a change of rights is held against the names that a long SUBSCRIBE has yet to add", (t) => {
  const clock = new HandClock();
  const { pubsub } = new MemoryDatabase({ clock, valueBytesMax: 1024 });
  const host = {
    pubsub,
    clock,
    logger: new LogRecorder(),
    pushes: new PushEncoder(),
    steps: new StepQueue(clock),
  };
  const subscriptions = new Subscriptions(host, withoutConnection(new Session(1, "", "", 0)));
  t.after(() => subscriptions.close());
  assert(subscriptions.subscribe("channel", toArgs(["SUBSCRIBE", ...NAMES])) instanceof Promise);
  assert.equal(subscriptions.count("channel"), 0);
  assert.deepEqual(
    Array.from(subscriptions.channelUses(), ({ name }) => name),
    NAMES,
  );
});

test("a message that waits for its subscription's confirmation does not keep the pool that it lies in", () => {
  const clock = new HandClock();
  const { pubsub } = new MemoryDatabase({ clock, valueBytesMax: 1024 });
  const steps = new StepQueue(clock);
  const host = { pubsub, clock, logger: new LogRecorder(), pushes: new PushEncoder(), steps };
  const pushed: Bytes[] = [];
  const client = {
    ...withoutConnection(new Session(1, "", "", 0)),
    push: (bytes: Bytes) => pushed.push(bytes),
  };
  const confirming = new Subscriptions(host, client).subscribe("channel", toArgs(["SUBSCRIBE", "c"]));
  assert(confirming instanceof InTurn);
  pubsub.publish({ kind: "channel", channel: "c", bytes: latin1ToBytes("m"), start: 0, end: 1 });
  confirming.run();
  const [, message] = pushed;
  assert.equal(message.latin1Slice(), `*3\r\n${bulk("message")}${bulk("c")}${bulk("m")}`);
  assert.equal(message.buffer.byteLength, message.length);
});

for (const how of ["as it is", "of a client that is gone", "in transactions"]) {
  test(`a burst to many subscribers takes many turns, ${how}`, async (t) => {
    const { pubsub, open } = await start(t);
    const got: string[] = [];
    const note = ({ bytes, start, end }: PublishedMessage): boolean =>
      got.push(bytes.latin1Slice(start, end)) > 0;
    for (let i = 0; i < 2_000; i += 1)
      await pubsub.subscribe("channel", ["news"], { onMessage: i === 0 ? note : () => true });
    const most = watchTurns(t, () => got.length);
    const texts = Array.from({ length: 500 }, (_, i) => `${i}`);
    const publisher = await open();
    const commandsOf = (text: string): string[][] =>
      how === "in transactions"
        ? [["MULTI"], ["PUBLISH", "news", text], ["EXEC"]]
        : [["PUBLISH", "news", text]];
    send(publisher, ...texts.flatMap(commandsOf));
    await next(publisher);
    if (how === "of a client that is gone") publisher.close();
    await waitFor("all messages", () => got.length === texts.length);
    assert.deepEqual(got, texts);
    assert.ok(most() <= 64, `${most()} messages in one turn`);
  });
}

for (const kind of ["", "P", "S"]) {
  test(`a name of ${kind}SUBSCRIBE that comes and goes beside many seldom leaves a deleted entry in their maps`, async (t) => {
    const client = await (await start(t)).open();
    send(client, [`${kind}SUBSCRIBE`, ...NAMES]);
    await expectConfirmed(client, `${kind.toLowerCase()}subscribe`, (i) => i + 1);
    // Each makes the next lookup of that name longer, until the map is full.
    const deletions = t.mock.method(Map.prototype, "delete").mock;
    for (let i = 0; i < 200; i += 1) {
      assert.match(await ask(client, `${kind}SUBSCRIBE`, "reply"), /:6001\r/);
      assert.match(await ask(client, `${kind}UNSUBSCRIBE`, "reply"), /:6000\r/);
    }
    const isLarge = (map: unknown) => map instanceof Map && map.size >= NAMES.length;
    const { length } = deletions.calls.filter(
      (call) => call.arguments[0] === "reply" && call.result && isLarge(call.this),
    );
    assert(length < 20, `${length} deleted entries`);
  });
}
