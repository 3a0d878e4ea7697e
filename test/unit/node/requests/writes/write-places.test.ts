/** Where reads find their place among the writes of their node: by the batches that leave, and what is applied of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";

const SESSION = 11;
const NEXT_SESSION = 12;

test("a write is settled when its batch is applied, and with it all before it", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 3);
  places.onSent(SESSION, 2, 4, 2);
  assert.equal(places.sent, 5);
  assert.equal(places.enter(SESSION, 1)?.first, 1);
  places.onApplied(3);
  assert.deepEqual(
    [3, 4].map((write) => places.isSettled(write)),
    [true, false],
  );
  assert.equal(places.enter(SESSION, 2)?.first, 4);
  places.onApplied(5);
  assert(places.isSettled(5));
});

test("the batches of other nodes have no places", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 1);
  assert.equal(places.enter(NEXT_SESSION, 1), undefined);
  assert.equal(places.enter(SESSION, 2), undefined);
  assert(!places.isSettled(1));
});

test("what goes on in another session is settled there, and not by its earlier number", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 4);
  assert.equal(places.enter(SESSION, 1)?.first, 1);
  places.onApplied(2); // The third met a lock.
  places.onSent(NEXT_SESSION, 1, 3, 2);
  assert(!places.isSettled(3));
  assert.equal(places.enter(NEXT_SESSION, 1)?.first, 3);
  places.onApplied(4);
  assert(places.isSettled(4));
});

test("nobody waits for a write that was given up", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 1);
  places.onGivenUp(2, 1);
  places.onGivenUp(3, 1);
  assert.deepEqual(
    [1, 2, 3, 4].map((write) => places.isSettled(write)),
    [false, true, true, false],
  );
});

test("a snapshot holds the batches that its sessions have come to", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 1);
  places.onSent(SESSION, 2, 2, 2);
  places.onSent(SESSION, 3, 4, 1);
  places.onInstalled((session, sequence) =>
    session === SESSION && sequence <= 2 ? Number.POSITIVE_INFINITY : 0,
  );
  assert.deepEqual(
    [3, 4].map((write) => places.isSettled(write)),
    [true, false],
  );
  assert.equal(places.enter(SESSION, 3)?.first, 4);
});

test("a write is decided once it and all before it are confirmed or given up", () => {
  const places = new WritePlaces();
  const told: number[] = [];
  for (const write of [1, 3, 5]) places.afterWrite(write, false, () => told.push(write));
  places.onGivenUp(3, 1);
  assert.deepEqual(told, [], "the first two may be committed yet");
  places.onConfirmed(1);
  assert.deepEqual(told, [1]);
  places.onGivenUp(2, 1);
  assert.deepEqual(told, [1, 3]);
  assert(places.isDecided(3) && !places.isDecided(4));
  places.onConfirmed(6);
  assert.deepEqual(told, [1, 3, 5]);
});

test("of a batch that met a lock a snapshot holds the first commands", () => {
  const places = new WritePlaces();
  places.onSent(SESSION, 1, 1, 3);
  places.onInstalled(() => 1);
  assert.deepEqual(
    [1, 2].map((write) => places.isSettled(write)),
    [true, false],
  );
});
