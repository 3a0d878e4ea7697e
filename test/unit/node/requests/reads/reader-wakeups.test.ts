import assert from "node:assert/strict";
import { test } from "node:test";
import { ReaderWakeups } from "../../../../../src/node/requests/reads/reader-wakeups.js";
import { HandClock } from "../../../../support/hand-clock.js";

test("reads that are due at about the same time share a try, and none is tried early", () => {
  const clock = new HandClock();
  const wakeups = new ReaderWakeups(clock);
  const startMs = clock.monotonicMs();
  const triedMs: number[] = [];
  const reader = { sweep: () => void triedMs.push(clock.monotonicMs() - startMs) };
  wakeups.add(reader, 2);
  for (let i = 0; i < 1_000; i += 1) {
    wakeups.add(reader, 11);
    clock.advance(0.001);
  }
  clock.advance(100);
  assert.equal(triedMs[0], 2);
  assert.ok(triedMs.length <= 3 && (triedMs.at(-1) ?? 0) >= 12, triedMs.join());
});
