/** When writes over several partitions wait for each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TransactionPlace } from "../../../../../src/node/protocol/transaction-place.js";
import { SharedTransactions } from "../../../../../src/node/requests/transactions/shared-transactions.js";
import { HandClock } from "../../../../support/hand-clock.js";

/** After many transactions of fifty commands each, which took 3 ms. */
async function amongFifty() {
  const clock = new HandClock();
  let commits = 0;
  const shared = new SharedTransactions({
    clock,
    wake: () => undefined,
    commit: () => {
      commits += 1;
      return Promise.resolve("committed");
    },
  });
  const outcomes: Promise<unknown>[] = [];
  const join = (count: number, level: "majority" | "all" = "majority"): void => {
    const one = { parts: [], level, deadlineMs: 0, onCommitted: () => undefined };
    for (let i = 0; i < count; i += 1)
      outcomes.push(shared.join({ ...one, place: new TransactionPlace(undefined) }));
  };
  /** Whether a transaction begins at the end of the turn. */
  const begins = (): boolean => {
    const before = commits;
    shared.flush();
    return commits > before;
  };
  for (let round = 0; round < 30; round += 1) {
    join(50);
    assert.ok(begins());
    clock.advance(3);
    await Promise.all(outcomes);
  }
  return { clock, join, begins };
}

test("the first few wait until most of those have come that usually do", async () => {
  const { join, begins } = await amongFifty();
  join(5);
  assert.equal(begins(), false);
  join(40);
  assert.equal(begins(), true);
});

test("they wait for twice as long as the last transaction took, at most", async () => {
  const { clock, join, begins } = await amongFifty();
  join(5);
  assert.equal(begins(), false);
  clock.advance(6);
  assert.equal(begins(), true);
});

test("a transaction that can take no more waits for nobody", async () => {
  const { join, begins } = await amongFifty();
  join(5);
  join(1, "all");
  assert.equal(begins(), true);
});
