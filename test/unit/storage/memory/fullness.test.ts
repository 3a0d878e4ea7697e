import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk, seededChance } from "../../../../sim/disk/sim-disk.js";
import { Arena } from "../../../../src/storage/memory/arena.js";
import { openMemoryEngine } from "../../../../src/storage/memory/engine.js";
import { Leaves } from "../../../../src/storage/memory/leaf.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";

const GIB = 1024 ** 3;

for (const [what, { used, reserved, outside, limit }, isFull] of [
  ["large values count", { used: 1, reserved: 1, outside: 7, limit: 8 }, true],
  ["but not for the arena's limit", { used: 1, reserved: 1, outside: 40, limit: 48 }, false],
  ["which holds with any memory", { used: 13, reserved: 13, outside: 0, limit: 48 }, true],
  ["free slots are room", { used: 7, reserved: 9.9, outside: 0, limit: 8 }, false],
  ["up to a quarter of the limit", { used: 7, reserved: 10, outside: 0, limit: 8 }, true],
  ["or 64 MiB", { used: 0.009, reserved: 0.07, outside: 0, limit: 0.01 }, false],
  ["until the pages run out", { used: 1, reserved: 15, outside: 0, limit: 48 }, true],
] as const) {
  test(`how full the engine is: ${what}`, async (t) => {
    t.mock.getter(Arena.prototype, "usedBytes", () => used * GIB);
    t.mock.getter(Arena.prototype, "reservedBytes", () => reserved * GIB);
    t.mock.getter(Leaves.prototype, "outsideBytes", () => outside * GIB);
    const parts = { disk: new SimDisk(seededChance(1)), clock: new HandClock(), logger: new LogRecorder() };
    const engine = await openMemoryEngine({ ...parts, directory: "memory" });
    assert.equal((engine.fullness?.(limit * GIB) ?? 0) >= 1, isFull);
  });
}
