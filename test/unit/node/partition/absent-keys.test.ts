import assert from "node:assert/strict";
import { test } from "node:test";
import { AbsentKeys, FOLLOWED_KEYS } from "../../../../src/node/partition/absent-keys.js";

/** Enough that every set of keys has one. */
function deleteOthers(absent: AbsentKeys, revision: number): void {
  for (let i = 0; i < 10_000; i += 1) absent.onDeleted(`other ${i}`, revision);
}

function followOthers(absent: AbsentKeys, prefix: string): void {
  for (let i = 0; i < FOLLOWED_KEYS; i += 1) absent.follow(`${prefix} ${i}`);
}

test("a key that is followed goes by its own deletes, in either generation", () => {
  const absent = new AbsentKeys();
  deleteOthers(absent, 1);
  assert.equal(absent.follow("job"), 1);
  deleteOthers(absent, 2);
  assert.deepEqual([absent.since("job"), absent.since("not followed")], [1, 2]);
  absent.onDeleted("job", 3);
  assert.equal(absent.since("job"), 3);
  followOthers(absent, "first");
  absent.onDeleted("job", 4);
  deleteOthers(absent, 5);
  assert.equal(absent.since("job"), 4);
});

test("it goes by its set again when many others have been followed, and after a flush", () => {
  const absent = new AbsentKeys();
  absent.follow("job");
  for (const prefix of ["first", "second"]) followOthers(absent, prefix);
  deleteOthers(absent, 1);
  assert.equal(absent.follow("job"), 1);
  absent.follow("older");
  followOthers(absent, "third");
  absent.follow("job");
  absent.onAllDeleted(2);
  assert.deepEqual([absent.since("job"), absent.since("older")], [2, 2]);
});
