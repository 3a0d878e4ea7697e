/** A pipeline of the node's own commands gives others their turn. Time passes only where the test says that a command takes some. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { listOf } from "../../../../src/core/lists.js";
import { LocalBreaks } from "../../../../src/server/resp/local/local-breaks.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { encodeRequest, RawConnection } from "../../../support/raw-replies.js";
import { waitFor } from "../../../support/wait.js";

const COUNT = 12;
const IN_A_SHARE = 4;

/** Each look at the cluster takes a millisecond. */
async function start(t: TestContext) {
  const clock = new HandClock();
  const unanswered: (() => void)[] = [];
  const database = new MemoryDatabase({ clock, defer: (reply) => void unanswered.push(reply) });
  const server = await startMemoryServer(0, database, clock);
  const client = await RawConnection.open(Number(server.address.split(":")[1]));
  t.after(async () => {
    client.close();
    await server.stop();
  });
  await client.call("PING");
  const beganMs = clock.monotonicMs();
  const looks = t.mock.method(database, "status").mock;
  t.mock.method(clock, "monotonicMs", () => beganMs + looks.callCount());
  const dueNextTurn: (() => void)[] = [];
  const after = clock.after.bind(clock);
  t.mock.method(clock, "after", (delayMs: number, run: () => void) => {
    if (delayMs > 0) return after(delayMs, run);
    dueNextTurn.push(run);
    return () => undefined;
  });
  const send = (lines: readonly string[]): void =>
    client.send(Buffer.concat(lines.map((line) => encodeRequest(line.split(" ")))));

  /** How many looks there have been at each break. */
  const looksAtBreaks = async (): Promise<number[]> => {
    const counts: number[] = [];
    while (counts.at(-1) !== COUNT) {
      await waitFor("a break has begun", () => dueNextTurn.length > 0);
      await nextTurn();
      counts.push(looks.callCount());
      for (const run of dueNextTurn.splice(0)) run();
    }
    return counts;
  };
  return { client, send, unanswered, looksAtBreaks };
}

const SHARES = listOf(COUNT / IN_A_SHARE, (i) => IN_A_SHARE * (i + 1));

for (const line of ["CLUSTER SHARDS", "CLUSTER SLOTS", "INFO server"]) {
  test(`a pipeline of ${line} takes a break after each 4 ms, and is answered in its order`, async (t) => {
    const { client, send, looksAtBreaks } = await start(t);
    send(listOf(COUNT, (i) => [line, `ECHO ${i}`]).flat());
    assert.deepEqual(await looksAtBreaks(), SHARES);
    for (let i = 0; i < COUNT; i += 1) {
      assert.match(String(await client.reply()), /^[*$]/);
      assert.equal(String(await client.reply()).split("\r\n")[1], `${i}`);
    }
  });
}

test("so do transactions with such commands that have waited for a write", async (t) => {
  const { send, unanswered, looksAtBreaks } = await start(t);
  send(["SET a 1", ...listOf(COUNT, () => ["MULTI", "ROLE", "EXEC"]).flat(), "SET b 1"]);
  await waitFor("all are read", () => unanswered.length === 2);
  for (const reply of unanswered) reply();
  assert.deepEqual(await looksAtBreaks(), SHARES);
});

test("the frequent commands are not timed", async (t) => {
  const { client, send, unanswered } = await start(t);
  const timed = t.mock.method(LocalBreaks.prototype, "spend").mock;
  const lines = ["PING", "MULTI", "SET a 1", "EXEC", "SET a 1", "GET a", `EVALSHA ${"0".repeat(40)} 0`];
  send([...lines, "CLIENT ID"]);
  await waitFor("the last is carried out", () => {
    for (const reply of unanswered.splice(0)) reply();
    return timed.callCount() > 0;
  });
  for (const reply of unanswered.splice(0)) reply();
  for (let i = 0; i <= lines.length; i += 1) await client.reply();
  assert.equal(timed.callCount(), 1);
});
