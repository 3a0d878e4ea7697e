/** A connection has only so much work under way, however few commands that is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ContextOrder } from "../../../../src/node/protocol/context-order.js";
import { startRespServer } from "../../../../src/server/resp/server.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const COUNT = 51;
const WIDE = ["SADD", "set", ...Array.from({ length: 998 }, () => "")];

for (const [name, commands] of [
  ["commands", [WIDE]],
  ["transactions", [["MULTI"], WIDE, ["EXEC"]]],
] as const) {
  test(`no more ${name} are read while 16,384 arguments are under way`, async (t) => {
    const clock = new HandClock();
    const waiting: (() => void)[] = [];
    const limits = { valueBytesMax: 1_024 };
    const database = new MemoryDatabase({ clock, ...limits, defer: (reply) => waiting.push(reply) });
    const server = await startRespServer({
      host: "127.0.0.1",
      port: 0,
      database,
      logger: new LogRecorder(),
      clock,
      limits,
    });
    const client = await RawConnection.open(server.port);
    t.after(async () => {
      client.close();
      for (const reply of waiting.splice(0)) reply();
      await server.stop();
    });
    const once = commands.map((words) => encodeRequest(words));
    client.send(Buffer.concat(Array.from({ length: COUNT }, () => once).flat()));
    for (let answered = 0; answered < COUNT; answered += 17) {
      await waitFor("the bound is reached", () => waiting.length >= 17);
      assert.equal(waiting.length, 17);
      for (const reply of waiting.splice(0)) reply();
    }
  });
}

test("no commands are read during a connection's break, and they are after it though no answer is due", async (t) => {
  const clock = new HandClock();
  const limits = { valueBytesMax: 1_024 };
  const database = new MemoryDatabase({ clock, ...limits });
  const order = new ContextOrder();
  const submits = t.mock.method(
    database,
    "submit",
    (...[, context, sink]: Parameters<typeof database.submit>) => {
      context.order = order;
      sink.onReply(1);
      order.pause();
    },
  ).mock;
  const server = await startRespServer({
    host: "127.0.0.1",
    port: 0,
    database,
    logger: new LogRecorder(),
    clock,
    limits,
  });
  const client = await RawConnection.open(server.port);
  t.after(async () => {
    client.close();
    await server.stop();
  });
  client.send(Buffer.concat(["a", "b", "c"].map((key) => encodeRequest(["STRLEN", key]))));
  for (const count of [1, 2, 3]) {
    await waitFor("the next is read", () => submits.callCount() >= count);
    await client.reply();
    assert.equal(submits.callCount(), count);
    order.resume();
  }
});

test("a connection whose write waits in a crowd is read again when that is answered", async (t) => {
  const [clock, logger, order] = [new HandClock(), new LogRecorder(), new ContextOrder()];
  const limits = { valueBytesMax: 1_024 };
  const database = new MemoryDatabase({ clock, ...limits });
  const { mock } = t.mock.method(database, "submit", (...[, context]: Parameters<typeof database.submit>) => {
    context.order = Object.assign(order, { isCrowded: true });
    order.defer({ kind: "write", sizeBytes: 1, start: () => undefined });
  });
  const server = await startRespServer({ host: "127.0.0.1", port: 0, database, logger, clock, limits });
  const client = await RawConnection.open(server.port);
  t.after(async () => {
    client.close();
    await server.stop();
  });
  const seen: number[] = [];
  client.send(Buffer.concat(["a", "b", "c"].map((key) => encodeRequest(["INCR", key]))));
  for (let i = 0; i < 3; i += 1) {
    await waitFor("the next is read", () => mock.callCount() > i);
    seen.push(mock.callCount());
    // It passes the crowd, which still has it in its line.
    order.goOn();
    mock.calls[i].arguments[2]?.onReply(1);
  }
  assert.deepEqual(seen, [1, 2, 3]);
});
