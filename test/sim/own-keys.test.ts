/** What the checker of a connection's own keys allows a write whose outcome is unknown, and what not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answer } from "../../sim/cluster/client.js";
import { OwnKeys } from "../../sim/workloads/own-keys.js";
import { World } from "../../sim/world/world.js";
import { MinikeyError } from "../../src/core/errors.js";
import { unknownOutcome } from "../../src/node/requests/transactions/transaction-commits.js";

const UNKNOWN = new MinikeyError("OUTCOME_UNKNOWN", "no majority has confirmed the write in time");
const REFUSED = new MinikeyError("OVERLOADED", "too many writes are waiting");

/**
 * Checks a `SET` with that answer, and the steps after it. `MSET`, `SET` and `DEL` are carried out; `late` is a `GET` that shows
 * the first `SET`, and `last` one that shows the latest write.
 */
function check(answer: Answer, steps: string, partitions = 64): void {
  const world = new World(1);
  const own = new OwnKeys("o");
  const send = (name: string, reply: Answer): string => {
    for (;;) {
      const { words, onAnswer } = own.next(world);
      const isWanted = words[0] === name && words[1] === "ok0";
      onAnswer(isWanted ? reply : REFUSED);
      if (isWanted) return words[2];
    }
  };
  const late = send("SET", answer);
  let last = late;
  for (const step of steps.split(" ")) {
    if (step === "late" || step === "last") send("GET", step === "late" ? late : last);
    else last = send(step, "OK");
  }
  own.check(partitions);
}

const WRONG = /ok0 was \d+, not/;

test("a write that has timed out may take effect after later MSETs over partitions", () => {
  for (const steps of ["MSET MSET late", "MSET last late late", "late MSET last"]) {
    assert.doesNotThrow(() => check(UNKNOWN, steps), steps);
  }
});

test("but not after another write, and not one that was answered", () => {
  for (const steps of ["SET late", "DEL late", "SET MSET late", "MSET SET late"]) {
    assert.throws(() => check(UNKNOWN, steps), WRONG, steps);
  }
  assert.throws(() => check(UNKNOWN, "MSET late", 1), WRONG);
  assert.throws(() => check("OK", "MSET late"), WRONG);
});

test("one that has shared the commit of a transaction may, as that may", () => {
  for (const steps of ["SET late", "DEL late"])
    assert.doesNotThrow(() => check(unknownOutcome(), steps), steps);
  assert.throws(() => check(unknownOutcome(), "late SET late"), WRONG);
});

test("and only once", () => {
  for (const steps of ["late MSET late", "MSET late last", "MSET late MSET late"]) {
    assert.throws(() => check(UNKNOWN, steps), WRONG, steps);
  }
});
