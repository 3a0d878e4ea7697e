import assert from "node:assert/strict";
import { test } from "node:test";
import type { GroupId } from "../../../../../src/core/ids.js";
import { FlushTimer } from "../../../../../src/node/eventual/links/flush-timer.js";
import { HandClock } from "../../../../support/hand-clock.js";

const GROUPS = [7, 8, 9] as GroupId[];
const FLUSH_MS = 100;
const LONG_MS = 1_000;
const CALM_WRITES_MAX = 10;

function begin() {
  const clock = new HandClock();
  const woken: GroupId[] = [];
  const flushTimer = new FlushTimer(clock, CALM_WRITES_MAX, (group) => woken.push(group));
  return { clock, woken, flushTimer };
}

test("where nothing is written, leaves or waits, there are no flushes", () => {
  const { clock, flushTimer } = begin();
  clock.advance(LONG_MS);
  assert.equal(flushTimer.count, 0);
  assert.equal(clock.pendingTimers, 0);
});

test("who waits is woken once, by the flush after something has left", () => {
  const { clock, woken, flushTimer } = begin();
  const sentAt = flushTimer.onSent();
  assert.equal(sentAt, flushTimer.count);
  for (const group of [...GROUPS, ...GROUPS]) flushTimer.await(group);
  assert.deepEqual(woken, []);
  clock.advance(LONG_MS);
  assert.deepEqual(woken, GROUPS);
  assert.notEqual(sentAt, flushTimer.count);
  assert.equal(clock.pendingTimers, 0);
  flushTimer.onSent();
  clock.advance(LONG_MS);
  assert.deepEqual(woken, GROUPS);
});

test("who waits is woken though nothing leaves", () => {
  const { clock, woken, flushTimer } = begin();
  flushTimer.await(GROUPS[0]);
  clock.advance(LONG_MS);
  assert.deepEqual(woken, [GROUPS[0]]);
});

test("with many writes it is not calm, until a whole period has had few", () => {
  const { clock, flushTimer } = begin();
  flushTimer.onWritten(CALM_WRITES_MAX);
  assert.ok(flushTimer.isCalm);
  flushTimer.onWritten(1);
  assert.ok(!flushTimer.isCalm);
  clock.advance(FLUSH_MS);
  assert.ok(!flushTimer.isCalm);
  flushTimer.onWritten(CALM_WRITES_MAX);
  clock.advance(FLUSH_MS);
  assert.ok(flushTimer.isCalm);
});

test("a node that has nothing more to write becomes calm, and its flushes end", () => {
  const { clock, flushTimer } = begin();
  flushTimer.onWritten(CALM_WRITES_MAX + 1);
  clock.advance(LONG_MS);
  assert.ok(flushTimer.isCalm);
  assert.equal(clock.pendingTimers, 0);
});

test("a closed one leaves no timer behind, whatever comes", () => {
  const { clock, woken, flushTimer } = begin();
  flushTimer.await(GROUPS[0]);
  flushTimer.close();
  flushTimer.await(GROUPS[1]);
  assert.equal(clock.pendingTimers, 0);
  clock.advance(LONG_MS);
  assert.deepEqual(woken, []);
});
