/** Reads that were put off go in the order of their commands, and as fast as their client takes the replies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadOwner, ReplySink } from "../../../../../src/node/protocol/database.js";
import {
  CLIENT_WAIT_MS_MAX,
  PAUSED_READS_MAX,
  PutOffReads,
} from "../../../../../src/node/requests/reads/put-off-reads.js";
import { HandClock } from "../../../../support/hand-clock.js";

function newReads() {
  const clock = new HandClock();
  const taken: number[] = [];
  const takeAll = (): void => {
    for (let read = reads.take(); read !== undefined; read = reads.take()) read.run();
  };
  let isReady = false;
  const reads = new PutOffReads(clock, () => (isReady = true));
  const add = (owner: ReadOwner, sequence: number, sink?: ReplySink): void =>
    reads.add(owner, { sequence, sink, run: () => void taken.push(sequence) });
  /** Those that are carried out meanwhile. */
  const pass = (lengthMs: number): number[] => {
    for (let ms = 0; ms < lengthMs; ms += 1) {
      if (isReady) takeAll();
      isReady = false;
      clock.advance(1);
    }
    return taken.splice(0);
  };
  return { reads, add, pass };
}

test("an owner's reads go in the order in which they came, not partition by partition", () => {
  const { reads, add, pass } = newReads();
  const owner = {};
  for (const sequence of [2, 5, 1, 4, 3, 6]) add(owner, sequence);
  assert.deepEqual(pass(1), [1, 2, 3, 4, 5, 6]);
  assert.ok(!reads.has(owner));
});

test("they wait while its client is behind, and others go on", () => {
  const { add, pass } = newReads();
  let isBehind = true;
  add({ isClientBehind: () => isBehind }, 1);
  add({}, 2);
  assert.deepEqual(pass(1_000), [2]);
  isBehind = false;
  assert.deepEqual(pass(10), [1]);
});

test("they do not wait for a reply that one of them is to give", () => {
  const { add, pass } = newReads();
  const early: ReplySink = { onReply: () => undefined };
  const owner: ReadOwner = { isClientBehind: (sink) => sink === early };
  add(owner, 1, early);
  add(owner, 2);
  add(owner, 3, early);
  assert.deepEqual(pass(10), [1, 2]);
});

test("a client that never catches up is waited for once", () => {
  const { add, pass } = newReads();
  const owner = { isClientBehind: () => true };
  for (const sequence of [1, 2, 3]) add(owner, sequence);
  assert.deepEqual(pass(CLIENT_WAIT_MS_MAX - 10), []);
  assert.deepEqual(pass(20), [1, 2, 3]);
});

test("one that catches up now and then has its time anew", () => {
  const { add, pass } = newReads();
  let freeLooks = 0;
  const owner = { isClientBehind: () => (freeLooks -= 1) < 0 };
  for (const sequence of [1, 2, 3]) add(owner, sequence);
  for (const sequence of [1, 2, 3]) {
    freeLooks = 1;
    assert.deepEqual(pass(CLIENT_WAIT_MS_MAX - 100), [sequence]);
  }
});

test("clients that do not read cannot use up a node's room for requests", () => {
  const { add, pass } = newReads();
  for (let i = 0; i < PAUSED_READS_MAX + 100; i += 1) add({ isClientBehind: () => true }, i);
  assert.equal(pass(1).length, 100);
});
