/** Publish and subscribe on connections to one node: what is sent when. The replies are compared with redis-server's in test/integration/pubsub-replies.test.ts. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { afterEach, describe, it } from "node:test";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const VALUE_LIMIT = 16 * 1024 * 1024;

const open: { stop(): unknown }[] = [];

afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each.stop();
});

interface Running {
  readonly port: number;
  readonly database: MemoryDatabase;
  readonly logger: LogRecorder;
  readonly clock: HandClock;
}

async function start(defer?: (reply: () => void) => void): Promise<Running> {
  const clock = new HandClock();
  const logger = new LogRecorder();
  const database = new MemoryDatabase({ clock, valueBytesMax: VALUE_LIMIT, ...(defer && { defer }) });
  const limits = { valueBytesMax: VALUE_LIMIT };
  const server = await startRespServer({ host: "127.0.0.1", port: 0, database, logger, clock, limits });
  open.push(server);
  return { port: server.port, database, logger, clock };
}

async function client({ port }: Running, ...words: string[]): Promise<RawConnection> {
  const connection = await RawConnection.open(port);
  open.push({ stop: () => connection.close() });
  if (words.length > 0) await connection.call(...words);
  return connection;
}

const text = async (reply: Promise<Buffer>): Promise<string> => (await reply).toString("latin1");
const pipeline = (...lines: string[]): Buffer =>
  Buffer.concat(lines.map((line) => encodeRequest(line.split(" "))));
const message = (channel: string, body: string, type = "*"): string =>
  `${type}3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n$${body.length}\r\n${body}\r\n`;

const confirmation = (channel: string, count: number): string =>
  `*3\r\n$9\r\nsubscribe\r\n$${channel.length}\r\n${channel}\r\n:${count}\r\n`;

/** As when another node has yet to hear of subscriptions. The list gets a function for each, which confirms it. */
function delayAnnouncements({ database: { pubsub } }: Running): (() => void)[] {
  const confirms: (() => void)[] = [];
  const subscribe = pubsub.subscribe.bind(pubsub);
  pubsub.subscribe = (...to) => {
    assert.equal(subscribe(...to), undefined);
    return new Promise((resolve) => {
      confirms.push(resolve);
    });
  };
  return confirms;
}

describe("PUBLISH", () => {
  it("leaves when the writes before it are answered, and holds up nothing behind it", async () => {
    const waiting: (() => void)[] = [];
    const running = await start((reply) => waiting.push(reply));
    const subscriber = await client(running, "SUBSCRIBE", "c");
    const publisher = await client(running);
    publisher.send(pipeline("SET a 1", "PUBLISH c first", "SET a 2", "PUBLISH c second", "PUBLISH c third"));
    await waitFor("both writes are under way", () => waiting.length === 2);
    const [first, second] = waiting.splice(0);
    second();
    const other = await client(running);
    assert.equal(await text(other.call("PUBLISH", "c", "other")), ":1\r\n");
    assert.equal(await text(subscriber.reply()), message("c", "other"));
    first();
    for (const body of ["first", "second", "third"]) {
      assert.equal(await text(subscriber.reply()), message("c", body));
    }
    const answers = [];
    for (let left = 5; left > 0; left -= 1) answers.push(await text(publisher.reply()));
    assert.deepEqual(answers, ["+OK\r\n", ":1\r\n", "+OK\r\n", ":1\r\n", ":1\r\n"]);
  });

  it("leaves in its turn also when the connection breaks before the writes are answered", async () => {
    const waiting: (() => void)[] = [];
    const running = await start((reply) => waiting.push(reply));
    const subscriber = await client(running, "SUBSCRIBE", "c");
    const publisher = await client(running);
    const id = (await text(publisher.call("CLIENT", "ID"))).slice(1).trim();
    publisher.send(pipeline("SET a 1", "PUBLISH c first", "SET a 2", "PING", "PUBLISH c second"));
    await waitFor("both writes are under way", () => waiting.length === 2);
    const other = await client(running);
    assert.equal(await text(other.call("CLIENT", "KILL", "ID", id)), ":1\r\n");
    for (const [i, answer] of waiting.entries()) {
      await other.call("PUBLISH", "c", `before ${i}`);
      answer();
    }
    await other.call("PUBLISH", "c", "after");
    for (const body of ["before 0", "first", "before 1", "second", "after"]) {
      assert.equal(await text(subscriber.reply()), message("c", body));
    }
  });

  it("in a transaction leaves with its writes, also when the connection breaks before they are answered", async () => {
    const waiting: (() => void)[] = [];
    const running = await start((reply) => waiting.push(reply));
    const subscriber = await client(running, "SUBSCRIBE", "c");
    const publisher = await client(running);
    const id = (await text(publisher.call("CLIENT", "ID"))).slice(1).trim();
    publisher.send(pipeline("MULTI", "SET a 1", "PUBLISH c written", "EXEC"));
    await waitFor("the write is under way", () => waiting.length === 1);
    const other = await client(running);
    assert.equal(await text(other.call("CLIENT", "KILL", "ID", id)), ":1\r\n");
    await other.call("PUBLISH", "c", "before");
    waiting[0]();
    await other.call("PING");
    await other.call("PUBLISH", "c", "after");
    for (const body of ["before", "written", "after"]) {
      assert.equal(await text(subscriber.reply()), message("c", body));
    }
  });

  it("in a transaction leaves before that of a script which is answered next", async () => {
    const waiting: (() => void)[] = [];
    const running = await start((reply) => waiting.push(reply));
    const subscriber = await client(running, "SUBSCRIBE", "c");
    const [first, second] = [await client(running), await client(running)];
    first.send(pipeline("MULTI", "SET a 1", "PUBLISH c 1", "EXEC"));
    await waitFor("the transaction is under way", () => waiting.length === 1);
    second.send(encodeRequest(["EVAL", "redis.call('SET', 'a', 2) redis.call('PUBLISH', 'c', 2)", "0"]));
    await waitFor("the script is under way", () => waiting.length === 2);
    for (const answer of waiting) answer();
    for (const body of ["1", "2"]) assert.equal(await text(subscriber.reply()), message("c", body));
    for (let left = 3; left > 0; left -= 1) await first.reply();
    assert.equal(await text(first.reply()), "*2\r\n+OK\r\n:1\r\n");
  });

  it("to a channel with too long a name is refused, from a script as well", async () => {
    const running = await start();
    const publisher = await client(running);
    await client(running, "PSUBSCRIBE", "*");
    const refusal = "-ERR a channel or pattern has at most 1024 bytes";
    const long = "x".repeat(1_025);
    assert.equal(await text(publisher.call("PUBLISH", long, "m")), `${refusal}\r\n`);
    const script = "return redis.call(KEYS[1], string.rep('x', 1025), 'm')";
    const answer = await text(publisher.call("EVAL", script, "1", "PUBLISH"));
    assert.match(answer, /^-ERR a channel or pattern has at most 1024 bytes/);
    assert.equal(await text(publisher.call("PUBLISH", long.slice(1), "m")), ":1\r\n");
  });

  it("in a long row behind a write takes its turns one by one", async () => {
    const waiting: (() => void)[] = [];
    const running = await start((reply) => waiting.push(reply));
    const publisher = await client(running);
    publisher.send(pipeline("SET a 1", ...Array.from({ length: 5_000 }, () => "PUBLISH c x")));
    await waitFor("the write is under way", () => waiting.length === 1);
    waiting[0]();
    assert.equal(await text(publisher.reply()), "+OK\r\n");
    for (let left = 5_000; left > 0; left -= 1) assert.equal(await text(publisher.reply()), ":0\r\n");
  });

  it("counts the clients, and forgets those that are gone", async () => {
    const running = await start();
    const publisher = await client(running);
    const [one, two] = [await client(running, "SUBSCRIBE", "c"), await client(running, "PSUBSCRIBE", "*")];
    assert.equal(await text(publisher.call("PUBLISH", "c", "x")), ":2\r\n");
    one.close();
    await waitFor("it is forgotten", () => running.database.pubsub.topicCount("channel") === 0);
    assert.equal(await text(two.reply()), "*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$1\r\nc\r\n$1\r\nx\r\n");
    assert.equal(await text(two.call("RESET")), "+RESET\r\n");
    assert.equal(await text(publisher.call("PUBLISH", "c", "x")), ":0\r\n");
  });
});

describe("a subscriber", () => {
  it("gets no message before it is told that it listens, nor after it is told that it does not", async () => {
    const running = await start();
    const confirms = delayAnnouncements(running);
    const publisher = await client(running);
    const subscriber = await client(running);
    subscriber.send(pipeline("SUBSCRIBE c", "GET a", "UNSUBSCRIBE", "GET a"));
    await waitFor("it is asked for", () => confirms.length === 1);
    assert.equal(await text(publisher.call("PUBLISH", "c", "early")), ":0\r\n");
    confirms[0]();
    assert.match(await text(subscriber.reply()), /^\*3\r\n\$9\r\nsubscribe/);
    assert.match(await text(subscriber.reply()), /^-ERR Can't execute 'get'/);
    assert.match(await text(subscriber.reply()), /^\*3\r\n\$11\r\nunsubscribe/);
    assert.equal(await text(subscriber.reply()), "$-1\r\n");
  });

  it("gets what is published while other nodes hear of it, behind its confirmation and in order", async () => {
    const running = await start();
    const publisher = await client(running);
    const subscriber = await client(running, "SUBSCRIBE", "old");
    const confirms = delayAnnouncements(running);
    subscriber.send(pipeline("SUBSCRIBE a", "UNSUBSCRIBE other", "SUBSCRIBE b"));
    await waitFor("both are asked for", () => confirms.length === 2);
    for (const [i, channel] of ["old", "a", "old", "b", "a"].entries()) {
      assert.equal(await text(publisher.call("PUBLISH", channel, `${i}`)), ":1\r\n");
    }
    confirms[0]();
    for (const frame of [message("old", "0"), confirmation("a", 2), message("a", "1"), message("old", "2")]) {
      assert.equal(await text(subscriber.reply()), frame);
    }
    assert.match(await text(subscriber.reply()), /^\*3\r\n\$11\r\nunsubscribe/);
    await publisher.call("PUBLISH", "old", "5");
    confirms[1]();
    for (const frame of [confirmation("b", 3), message("b", "3"), message("a", "4"), message("old", "5")]) {
      assert.equal(await text(subscriber.reply()), frame);
    }
  });

  it("gets that too when its SUBSCRIBE goes in steps", async () => {
    const running = await start();
    const publisher = await client(running);
    const subscriber = await client(running);
    subscriber.send(encodeRequest(["SUBSCRIBE", ...Array.from({ length: 1_024 }, () => "old")]));
    for (let left = 1_024; left > 0; left -= 1) await subscriber.reply();
    const confirms = delayAnnouncements(running);
    subscriber.send(pipeline("SUBSCRIBE c"));
    await waitFor("it is asked for", () => {
      running.clock.advance(1);
      return confirms.length === 1;
    });
    assert.equal(await text(publisher.call("PUBLISH", "c", "early")), ":1\r\n");
    confirms[0]();
    const timer = setInterval(() => running.clock.advance(1), 1);
    open.push({ stop: () => clearInterval(timer) });
    assert.equal(await text(subscriber.reply()), confirmation("c", 2));
    assert.equal(await text(subscriber.reply()), message("c", "early"));
  });

  it("has its SUBSCRIBEs read without a pause, however many there were a while ago", async () => {
    const running = await start();
    const subscriber = await client(running);
    subscriber.send(encodeRequest(["SUBSCRIBE", ...Array.from({ length: 1_024 }, () => "old")]));
    for (let left = 1_024; left > 0; left -= 1) await subscriber.reply();
    running.clock.advance(100);
    const confirms = delayAnnouncements(running);
    subscriber.send(pipeline("SUBSCRIBE a", "SUBSCRIBE b"));
    await waitFor("both are asked for", () => confirms.length === 2);
    for (const confirm of confirms) confirm();
    assert.equal(await text(subscriber.reply()), confirmation("a", 2));
  });

  it("does not get what it has published before it subscribed", async () => {
    const waiting: (() => void)[] = [];
    const subscriber = await client(await start((reply) => waiting.push(reply)));
    subscriber.send(pipeline("SET a 1", "PUBLISH c own", "SUBSCRIBE c", "PING"));
    await waitFor("the write is under way", () => waiting.length === 1);
    waiting[0]();
    for (const frame of ["+OK\r\n", ":0\r\n", confirmation("c", 1), "*2\r\n$4\r\npong\r\n$0\r\n\r\n"]) {
      assert.equal(await text(subscriber.reply()), frame);
    }
  });

  it("is cut off when too much waits for its confirmation", async () => {
    const running = await start();
    const confirms = delayAnnouncements(running);
    const [publisher, subscriber] = [await client(running), await client(running)];
    subscriber.send(pipeline("SUBSCRIBE c"));
    await waitFor("it is asked for", () => confirms.length === 1);
    const body = "x".repeat(VALUE_LIMIT);
    assert.equal(await text(publisher.call("PUBLISH", "c", body)), ":1\r\n");
    assert.equal(await text(publisher.call("PUBLISH", "c", body)), ":0\r\n");
    await subscriber.closed();
  });

  it("gets no message inside a long reply", async () => {
    const running = await start();
    const writer = await client(running);
    // Its parts wait for time to pass.
    const timer = setInterval(() => running.clock.advance(1), 1);
    open.push({ stop: () => clearInterval(timer) });
    const pairs = Array.from({ length: 30_000 }, (_, i) => [`key:${i}`, "x"]).flat();
    await writer.call("MSET", ...pairs);
    const subscriber = await client(running, "HELLO", "3");
    await subscriber.call("SUBSCRIBE", "c");
    subscriber.send(pipeline("KEYS *", "PING"));
    const bodies = Array.from({ length: 200 }, (_, i) => `${i}`);
    for (const body of bodies) await writer.call("PUBLISH", "c", body);
    const frames: string[] = [];
    while (frames.length < bodies.length + 2) frames.push(await text(subscriber.reply()));
    assert.deepEqual(
      frames.filter((frame) => frame.startsWith(">")),
      bodies.map((body) => message("c", body, ">")),
    );
    const [keys, pong] = frames.filter((frame) => !frame.startsWith(">"));
    assert.match(keys, /^\*30000\r\n/);
    assert.equal(pong, "+PONG\r\n");
  });

  it("that does not read is cut off at a limit, and the others go on", async () => {
    const running = await start();
    const deaf = connect(running.port, "127.0.0.1");
    open.push({ stop: () => deaf.destroy() });
    deaf.on("error", () => undefined);
    deaf.write(encodeRequest(["SUBSCRIBE", "c"]));
    await waitFor("it listens", () => running.database.pubsub.topicCount("channel") === 1);
    deaf.pause();
    const quick = await client(running, "SUBSCRIBE", "c");
    const publisher = await client(running);
    const body = "x".repeat(1024 * 1024);
    let sent = 0;
    for (let receivers = 2; receivers === 2; sent += 1) {
      assert(sent < 100, "it is never cut off");
      receivers = Number((await text(publisher.call("PUBLISH", "c", body))).slice(1));
      assert.equal((await quick.reply()).length, message("c", body).length);
    }
    // Some are in the buffers of the system.
    assert(sent > 32, `cut off after ${sent} MiB`);
    assert.equal(running.logger.matching("a subscriber that does not take its messages").length, 1);
  });

  it("that is slow for a minute is cut off at a lower limit", async () => {
    const running = await start();
    const deaf = connect(running.port, "127.0.0.1");
    open.push({ stop: () => deaf.destroy() });
    deaf.on("error", () => undefined);
    deaf.write(encodeRequest(["SUBSCRIBE", "c"]));
    await waitFor("it listens", () => running.database.pubsub.topicCount("channel") === 1);
    deaf.pause();
    const publisher = await client(running);
    const body = "x".repeat(1024 * 1024);
    const publish = async (): Promise<string> => await text(publisher.call("PUBLISH", "c", body));
    for (let i = 0; i < 20; i += 1) assert.equal(await publish(), ":1\r\n");
    running.clock.advance(59_000);
    assert.equal(await publish(), ":1\r\n");
    running.clock.advance(1_000);
    assert.equal(await publish(), ":0\r\n");
  });

  it("that has caught up is not slow, whatever it was a minute ago", async () => {
    const running = await start();
    const confirms = delayAnnouncements(running);
    const [publisher, subscriber] = [await client(running), await client(running)];
    const body = "x".repeat(5 * 1024 * 1024);
    // Both messages of a channel wait for its confirmation, however much the socket would take.
    for (const [i, channel] of ["a", "b"].entries()) {
      subscriber.send(pipeline(`SUBSCRIBE ${channel}`));
      await waitFor("it is asked for", () => confirms.length > i);
      assert.equal(await text(publisher.call("PUBLISH", channel, body)), ":1\r\n");
      assert.equal(await text(publisher.call("PUBLISH", channel, body)), ":1\r\n");
      confirms[i]();
      for (let left = 3; left > 0; left -= 1) await subscriber.reply();
      running.clock.advance(60_000);
    }
  });

  it("is not idle, whatever CONFIG SET timeout says", async () => {
    const running = await start();
    const subscriber = await client(running, "SUBSCRIBE", "c");
    const idle = await client(running, "CONFIG", "SET", "timeout", "10");
    running.clock.advance(12_000);
    await idle.closed();
    const publisher = await client(running);
    assert.equal(await text(publisher.call("PUBLISH", "c", "x")), ":1\r\n");
    assert.equal(await text(subscriber.reply()), message("c", "x"));
  });

  it("gets a message longer than any limit, when it has taken what came before", async () => {
    const running = await start();
    const subscribers = [await client(running, "SUBSCRIBE", "c"), await client(running, "SUBSCRIBE", "c")];
    const publisher = await client(running);
    const body = "x".repeat(VALUE_LIMIT);
    for (const round of ["1", "2", "3"]) {
      assert.equal(await text(publisher.call("PUBLISH", "c", body)), ":2\r\n", round);
      for (const subscriber of subscribers) {
        assert.equal((await subscriber.reply()).length, message("c", body).length);
      }
    }
  });
});
