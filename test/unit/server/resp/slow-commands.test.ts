/** SLOWLOG and LATENCY, with a clock and a database that take as long as the test says. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { type MemoryServer, startMemoryServer } from "../../../support/memory-server.js";
import { RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

async function connectTo(t: TestContext, server: MemoryServer): Promise<(line: string) => Promise<string>> {
  const connection = await RawConnection.open(Number(server.address.split(":")[1]));
  t.after(async () => {
    connection.close();
    await server.stop();
  });
  return async (line) => String(await connection.call(...line.split(" ")));
}

async function start(t: TestContext) {
  const clock = new HandClock();
  const waiting: (() => void)[] = [];
  const database = new MemoryDatabase({ clock, defer: (reply) => void waiting.push(reply) });
  const call = await connectTo(t, await startMemoryServer(0, database, clock));
  /** Carries out commands that were sent together, which are answered after `durationMs`. */
  const take = async (durationMs: number, ...lines: string[]): Promise<void> => {
    const replies = lines.map(call);
    await waitFor("the commands have arrived", () => waiting.length === lines.length);
    clock.advance(durationMs);
    for (const reply of waiting.splice(0)) reply();
    await Promise.all(replies);
  };
  return { call, clock, take, waiting };
}

describe("the log of slow commands", () => {
  it("has those that took as long as was asked for, the newest first", async (t) => {
    const { call, take } = await start(t);
    await take(9, "SET quick 1");
    await take(10, `SET slow ${"x".repeat(130)}`);
    await take(30, "GET slow");
    assert.equal(await call("SLOWLOG LEN"), ":2\r\n");
    const [newest, older] = (await call("SLOWLOG GET")).split("*6\r\n").slice(1);
    assert.match(
      newest,
      /^:1\r\n:\d+\r\n:30000\r\n\*2\r\n\$3\r\nGET\r\n\$4\r\nslow\r\n\$\d+\r\n127\.0\.0\.1:/,
    );
    assert.match(older, /^:0\r\n:\d+\r\n:10000\r\n\*3\r\n.*x{128}\.\.\. \(2 more bytes\)/s);
    assert.equal(await call("SLOWLOG RESET"), "+OK\r\n");
    assert.equal(await call("SLOWLOG LEN"), ":0\r\n");
  });

  it("cuts a command with many long arguments as Redis does", async (t) => {
    const { call, take } = await start(t);
    await take(10, `DEL ${`${"k".repeat(1000)} `.repeat(39)}last`);
    const words = (await call("SLOWLOG GET")).split("\r\n").filter((line) => !/^[*$:]/.test(line));
    const cut = Array.from({ length: 30 }, () => `${"k".repeat(128)}... (872 more bytes)`);
    assert.deepEqual(words.slice(0, 32), ["DEL", ...cut, "... (10 more arguments)"]);
  });

  it("times an answer that others waited for by itself", async (t) => {
    const { call, clock, waiting } = await start(t);
    const replies = [call("GET first"), call("GET second")];
    await waitFor("the commands have arrived", () => waiting.length === 2);
    const [first, second] = waiting;
    second();
    clock.advance(50);
    first();
    await Promise.all(replies);
    assert.match(await call("SLOWLOG GET"), /:50000\r\n\*2\r\n\$3\r\nGET\r\n\$5\r\nfirst/);
  });

  it("times one that waits for others by the turn in which it came", async (t) => {
    const { call, clock, waiting } = await start(t);
    await call("CONFIG SET slowlog-log-slower-than 999");
    const replies = [call("GET first"), call("GET second"), call("GET third")];
    await waitFor("the commands have arrived", () => waiting.length === 3);
    const [first, second, third] = waiting;
    third();
    await nextTurn();
    clock.advance(50);
    second();
    first();
    await Promise.all(replies);
    assert.match(await call("SLOWLOG GET"), /:50000\r\n\*2\r\n\$3\r\nGET\r\n\$6\r\nsecond/);
  });

  it("looks at one in 64 that come together, and at all when the threshold is low", async (t) => {
    const { call, take } = await start(t);
    const many = Array.from({ length: 128 }, (_, i) => `GET k${i}`);
    await take(20, ...many);
    assert.equal(await call("SLOWLOG LEN"), ":2\r\n");
    await call("CONFIG SET slowlog-log-slower-than 999 slowlog-max-len 30");
    await take(1, ...many);
    assert.equal(await call("SLOWLOG LEN"), ":30\r\n");
  });

  it("has a blocking command for the time of its work, and not of its wait", async (t) => {
    const { call, clock, take, waiting } = await start(t);
    await take(1, "RPUSH jobs a");
    await take(30, "BLPOP jobs 0");
    assert.match(await call("SLOWLOG GET"), /^\*1\r\n.*:30000\r\n\*3\r\n\$5\r\nBLPOP/s);
    await call("SLOWLOG RESET");
    let isOver = false;
    const timedOut = call("BLPOP jobs 5").finally(() => {
      isOver = true;
    });
    await waitFor("its time is over", () => {
      if (waiting.length === 0) clock.advance(1_000);
      for (const reply of waiting.splice(0)) reply();
      return isOver;
    });
    await timedOut;
    assert.equal(await call("SLOWLOG LEN"), ":0\r\n");
  });

  it("shows no secrets", async (t) => {
    // A login takes its time by the clock.
    const call = await connectTo(t, await startMemoryServer());
    await call("CONFIG SET slowlog-log-slower-than 0");
    await call("AUTH default hidden");
    await call("HELLO 2 AUTH default hidden");
    await call("ACL SETUSER a on >hidden");
    await call("CONFIG SET requirepass hidden");
    const log = await call("SLOWLOG GET -1");
    assert.match(log, /AUTH\r\n\$10\r\n\(redacted\)/);
    assert.match(log, /SETUSER\r\n/);
    assert.doesNotMatch(log, /hidden/);
  });
});

describe("the latency monitor", () => {
  it("notices what takes long once it is told to", async (t) => {
    const { call, take } = await start(t);
    await take(50, "GET a");
    assert.equal(await call("LATENCY LATEST"), "*0\r\n");
    assert.match(await call("LATENCY DOCTOR"), /Nothing is watched/);
    await call("CONFIG SET latency-monitor-threshold 20");
    await take(50, "GET a");
    await take(1000, "GET a");
    await take(10, "GET a");
    assert.match(
      await call("LATENCY LATEST"),
      /^\*1\r\n\*4\r\n\$12\r\nfast-command\r\n:\d+\r\n:1000\r\n:1000\r\n$/,
    );
    assert.match(
      await call("LATENCY HISTORY fast-command"),
      /^\*2\r\n\*2\r\n:\d+\r\n:50\r\n\*2\r\n:\d+\r\n:1000\r\n$/,
    );
    assert.match(
      await call("LATENCY GRAPH fast-command"),
      /high 1000 ms, low 50 ms \(all time high 1000 ms\)\n-{80}\n #\n/,
    );
    assert.match(await call("LATENCY DOCTOR"), /fast-command: 2 in memory, 525 ms in the mean/);
    assert.equal(await call("LATENCY RESET command fast-command"), ":1\r\n");
    assert.equal(await call("LATENCY LATEST"), "*0\r\n");
  });

  it("tells how long commands took, in powers of two", async (t) => {
    const { call, take } = await start(t);
    await take(1, "GET a");
    await take(1, "GET a");
    await take(2, "GET a");
    const get =
      "$3\r\nget\r\n*4\r\n$5\r\ncalls\r\n:3\r\n$14\r\nhistogram_usec\r\n*4\r\n:1024\r\n:2\r\n:2048\r\n:3\r\n";
    assert.equal(await call("LATENCY HISTOGRAM get"), `*2\r\n${get}`);
    await call("CONFIG RESETSTAT");
    assert.equal(await call("LATENCY HISTOGRAM get"), "*0\r\n");
  });
});
