/** When a connection counts as mixing transactions and plain commands. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { listOf } from "../../../../src/core/lists.js";
import { CommandMix, MIX_RULES } from "../../../../src/node/protocol/command-mix.js";
import type { CommandKind } from "../../../../src/node/protocol/context-order.js";

const times = (count: number, ...kinds: CommandKind[]): CommandKind[] => listOf(count, () => kinds).flat();

function after(kinds: readonly CommandKind[], underWay = 100, mix = new CommandMix(), atMs = 0): CommandMix {
  for (const kind of kinds) mix.note(kind, underWay, MIX_RULES, { monotonicMs: () => atMs });
  return mix;
}

const mixed = (): CommandMix => after(times(1_000, "read", "script"));

test("transactions among plain commands are a mix, and so are reads of several keys among writes", () => {
  assert.ok(after(times(20, ...times(30, "read"), "script")).isMixed);
  assert.ok(after(times(20, ...times(30, "read"), "slots-write")).isMixed);
  assert.ok(after(times(20, "write", ...times(30, "read"), "slots-read")).isMixed);
});

test("what costs no rounds, or few, is none", () => {
  assert.ok(!after(times(1_000, "read", "slots-read")).isMixed, "reads alone");
  assert.ok(!after(times(1_000, "slots-write")).isMixed, "transactions alone");
  assert.ok(!after(times(100, ...times(100, "write"), "script")).isMixed, "seldom");
  assert.ok(!after(times(4, "write", "script")).isMixed, "a short pipeline");
  assert.ok(!after(times(1_000, "write", "script"), 8).isMixed, "little is under way");
});

test("a mix of any length ends within 800 plain commands", () => {
  assert.ok(after(times(700, "read"), 100, mixed()).isMixed);
  assert.ok(!after(times(800, "read"), 100, mixed()).isMixed);
});

test("it lasts from one burst to the next, and ends when the client awaits each answer", () => {
  assert.ok(after(times(1, "read"), 0, mixed()).isMixed);
  assert.ok(!after(times(2, "read"), 0, mixed()).isMixed);
});

test("it does not outlast a pause of a second", () => {
  assert.ok(after(["read"], 0, mixed(), 900).isMixed);
  assert.ok(!after(["read"], 0, mixed(), 1_100).isMixed);
});
