/** What the checker of a connection's own keys allows a write whose outcome is unknown, and what not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Answer } from "../../sim/cluster/client.js";
import { OwnKeys } from "../../sim/workloads/own-keys.js";
import { World } from "../../sim/world/world.js";
import { MinikeyError } from "../../src/core/errors.js";

const UNKNOWN = new MinikeyError("OUTCOME_UNKNOWN", "no majority has confirmed the write in time");
const REFUSED = new MinikeyError("OVERLOADED", "too many writes are waiting");

/** Checks a `GET` that shows a `SET` with that answer, though the commands of these names have been carried out since. */
function checkLateWrite(answer: Answer, ...later: readonly string[]): void {
  const world = new World(1);
  const own = new OwnKeys("o");
  const send = (name: string, reply: Answer): readonly string[] => {
    for (;;) {
      const { words, onAnswer } = own.next(world);
      const isWanted = words[0] === name && words[1] === "ok0";
      onAnswer(isWanted ? reply : REFUSED);
      if (isWanted) return words;
    }
  };
  const [, , value] = send("SET", answer);
  for (const name of later) send(name, "OK");
  send("GET", value);
  own.check();
}

test("a write that has timed out may take effect after later transactions", () => {
  assert.doesNotThrow(() => checkLateWrite(UNKNOWN, "MSET", "MSET"));
});

test("but not after a later write that is none, and not one that was answered", () => {
  for (const later of [["SET"], ["DEL"], ["SET", "MSET"], ["MSET", "SET"]]) {
    assert.throws(() => checkLateWrite(UNKNOWN, ...later), /ok0 was \d+, not/, later.join());
  }
  assert.throws(() => checkLateWrite("OK", "MSET"), /ok0 was \d+, not/);
});
