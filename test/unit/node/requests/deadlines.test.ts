import assert from "node:assert/strict";
import { test } from "node:test";
import { keyspaceId } from "../../../../src/core/ids.js";
import { Deadlines } from "../../../../src/node/requests/deadlines.js";
import { HandClock } from "../../../support/hand-clock.js";

const KEYSPACE = keyspaceId(0);

/** When a command of 2.5 s ends, while a keyspace has elections for so long. */
function endMs(electingMs: number, { electing = KEYSPACE, spentMs = 0 } = {}): number | undefined {
  const clock = new HandClock();
  const deadlines = new Deadlines(clock, 2_500);
  const startMs = clock.monotonicMs();
  let tookMs: number | undefined;
  const stop = clock.every(100, () => deadlines.notePause(electing));
  clock.advance(spentMs);
  deadlines.after(KEYSPACE, 2_500, () => (tookMs = clock.monotonicMs() - startMs), spentMs);
  clock.advance(electingMs - spentMs);
  stop();
  clock.advance(60_000);
  return tookMs;
}

test("a command has its time and its grace anew after an election in its keyspace", () => {
  assert.deepEqual(
    [endMs(0), endMs(4_000), endMs(4_000, { electing: keyspaceId(1) })],
    [2_800, 6_800, 2_800],
  );
});

test("elections that follow each other add 10 s at most, counted from the command's start", () => {
  assert.deepEqual([endMs(30_000), endMs(30_000, { spentMs: 9_000 })], [12_800, 12_800]);
});
