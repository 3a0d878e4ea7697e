/** A silent node, by a clock that the test turns: busy with a long command, stopped, or behind a dropped connection. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openChannel } from "../../../src/client/connect.js";
import { requestOf } from "../../../src/client/request.js";
import type { Argument } from "../../../src/client/wire.js";
import { type LinkEvents, systemWorld } from "../../../src/client/world.js";
import { HandClock } from "../../support/hand-clock.js";

const GREETING = "%0\r\n+OK\r\n+OK\r\n+linearizable\r\n+quorum\r\n";
const SCRIPT = ["EVAL", "slow()", 0];

/** A call to a node that greets its first connection and is silent there. While it runs, it answers on any other. */
function callSilentNode(args: readonly Argument[], timeoutMs = 60_000) {
  const clock = new HandClock();
  const node = { isRunning: true, links: [] as { events: LinkEvents; isOpen: boolean }[] };
  const connect = (_: unknown, events: LinkEvents) => {
    const link = { events, isOpen: true };
    const isFirst = node.links.push(link) === 1;
    clock.after(1, () => events.onConnected());
    const write = (bytes: Buffer): boolean => {
      const answer = (text: string) => clock.after(1, () => link.isOpen && events.onData(Buffer.from(text)));
      if (isFirst && bytes.includes("HELLO")) answer(GREETING);
      if (!isFirst && node.isRunning && bytes.includes("PING"))
        answer("-NOAUTH Authentication required.\r\n");
      return true;
    };
    return { write, destroy: () => void (link.isOpen = false) };
  };
  const world = {
    ...systemWorld(),
    clock,
    connect,
    afterTurn: (run: () => void) => void clock.after(0, run),
  };
  const channel = openChannel("127.0.0.1:1", { timeoutMs }, world);
  return { clock, node, channel, reply: requestOf(channel, args), first: () => node.links[0] };
}

test("a long command keeps its connection while the node runs", async () => {
  const many = ["MSET", ...Array.from({ length: 2_000 }, String)];
  for (const args of [SCRIPT, ["zunionstore", "to", 2, "a", "b"], ["KEYS", "*"], many]) {
    const { clock, node, channel, reply, first } = callSilentNode(args);
    clock.advance(30_000);
    assert.ok(first().isOpen, String(args[0]));
    assert.ok(node.links.length <= 16, `${node.links.length} connections`);
    first().events.onData(Buffer.from(":7\r\n"));
    assert.equal(await reply, 7);
    await channel.close();
    assert.ok(node.links.every(({ isOpen }) => !isOpen));
  }
});

test("a node that stops amid a long command is left within stallMs", async () => {
  const { clock, node, reply } = callSilentNode(SCRIPT);
  clock.advance(9_000);
  node.isRunning = false;
  clock.advance(4_100);
  assert.ok(node.links.every(({ isOpen }) => !isOpen));
  await assert.rejects(reply, { code: "OUTCOME_UNKNOWN" });
});

test("a connection that the network has dropped is left when the long call's time is over, whatever calls follow", async () => {
  const { clock, channel, reply, first } = callSilentNode(SCRIPT, 10_000);
  clock.advance(9_000);
  const later = requestOf(channel, SCRIPT);
  clock.advance(1_050);
  assert.equal(first().isOpen, false);
  await Promise.all([reply, later].map((call) => assert.rejects(call, { code: "OUTCOME_UNKNOWN" })));
});

test("a short command gets no more than stallMs, and no probe", () => {
  const { clock, node, first } = callSilentNode(["GET", "k"]);
  clock.advance(3_900);
  assert.equal(node.links.length, 1);
  clock.advance(150);
  assert.equal(first().isOpen, false);
});

test("a timeout that comes as text, as from a variable, counts as its number", async () => {
  const { clock, reply, first } = callSilentNode(SCRIPT, "5000" as never);
  clock.advance(4_900);
  assert.ok(first().isOpen);
  clock.advance(150);
  assert.equal(first().isOpen, false);
  await assert.rejects(reply, { message: "no answer within 5000 ms" });
});
