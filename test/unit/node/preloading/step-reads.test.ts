import assert from "node:assert/strict";
import { test } from "node:test";
import { groupId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { StepReads } from "../../../../src/node/preloading/step-reads.js";
import { NotingPreloader } from "../../../support/noting-preloader.js";

const KEYS = listOf(1_000, String);

function coldReads() {
  let nowMs = 0;
  const loads: { count: number; end: () => void }[] = [];
  const preloader = new NotingPreloader((count, end) => loads.push({ count, end }));
  preloader.isCold = true;
  const preloading = { preloader, clock: { monotonicMs: () => nowMs } };
  const reads = new StepReads({ group: groupId(1), preloading }, "hints", () => undefined);
  const admit = (keys: readonly string[]) => reads.admit(512, (count) => keys.slice(0, count));
  /** How many are admitted of the keys that are next `after` a load. */
  const step = (keyMs: number, before = KEYS, after = before): number => {
    assert.deepEqual([admit(before), admit(before), loads.length], [0, 0, 1]);
    const [{ count, end }] = loads.splice(0);
    nowMs += count * keyMs;
    end();
    return admit(after);
  };
  return { preloader, admit, step };
}

test("steps grow, and shrink to what a busy disk loads in 200 ms", () => {
  const { step } = coldReads();
  assert.deepEqual(
    listOf(6, () => step(0.1)),
    [16, 32, 64, 128, 256, 256],
  );
  assert.deepEqual(
    listOf(3, () => step(10)),
    [256, 20, 20],
  );
  assert.deepEqual(
    listOf(2, () => step(1_000)),
    [20, 4],
  );
});

test("keys that have come during a load are not admitted", () => {
  assert.equal(coldReads().step(1, KEYS.slice(0, 3), KEYS), 3);
  assert.equal(coldReads().step(1, KEYS, ["other", ...KEYS]), 0);
});

test("when the first has gone meanwhile, the others are", () => {
  assert.equal(coldReads().step(1, KEYS, KEYS.slice(1)), 15);
});

test("a step without keys, or in a warm store, waits for nothing", () => {
  const { preloader, admit } = coldReads();
  assert(admit([]) > 0);
  preloader.isCold = false;
  assert.equal(admit(KEYS), 512);
});
