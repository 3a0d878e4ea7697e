import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/core/ids.js";
import { LATCH_MS, LatchTable } from "../../../../src/node/latches/latch-table.js";
import { HandClock } from "../../../support/hand-clock.js";

const [N1, N2] = [nodeId("n1"), nodeId("n2")];

function newTable() {
  const clock = new HandClock();
  const granted: string[] = [];
  const table = new LatchTable(clock, (node, id, hasWaited) =>
    granted.push(`${node} ${id}${hasWaited ? " waited" : ""}`),
  );
  return { clock, table, granted };
}

test("latches are granted in the order of the requests, and at once where no key is wanted", () => {
  const { table, granted } = newTable();
  table.request(N1, 1, ["a"]);
  table.request(N2, 1, ["a", "b"]);
  table.request(N1, 2, ["b"]);
  table.request(N1, 3, ["c"]);
  assert.deepEqual(granted.splice(0), ["n1 1", "n1 3"]);
  table.release(N1, 1);
  assert.deepEqual(granted.splice(0), ["n2 1 waited"]);
  table.release(N2, 1);
  assert.deepEqual(granted, ["n1 2 waited"]);
});

test("a latch ends when its node is gone, or has had it for too long", () => {
  const { clock, table, granted } = newTable();
  table.request(N1, 1, ["a"]);
  table.request(N2, 1, ["a"]);
  table.request(N2, 2, ["a"]);
  table.releaseAllOf(N1);
  assert.deepEqual(granted.splice(0), ["n1 1", "n2 1 waited"]);
  clock.advance(LATCH_MS);
  assert.deepEqual(granted, ["n2 2 waited"]);
});

test("a latch lasts for as long as was asked for, from its grant", () => {
  const { clock, table, granted } = newTable();
  table.request(N1, 1, ["a"]);
  table.request(N2, 1, ["a"], 3 * LATCH_MS);
  table.request(N1, 2, ["a"]);
  clock.advance(LATCH_MS);
  clock.advance(3 * LATCH_MS - 1);
  assert.deepEqual(granted.splice(0), ["n1 1", "n2 1 waited"]);
  clock.advance(1);
  assert.deepEqual(granted, ["n1 2 waited"]);
});
