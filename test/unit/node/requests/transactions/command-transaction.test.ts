/** When a `MULTI` with a script gives up its run at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../../sim/workloads/transfers.js";
import { TooLongForTurn } from "../../../../../src/commands/script-runner.js";
import { specOf } from "../../../../../src/commands/table.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { listOf } from "../../../../../src/core/lists.js";
import {
  type AskedTransaction,
  CommandTransaction,
  type CommandTransactionHost,
} from "../../../../../src/node/requests/transactions/command-transaction.js";
import { MemoryView } from "../../../../support/memory-view.js";

const LARGE = latin1ToBytes("v".repeat(5 * 1024 * 1024));

function runWithKeys(count: number, ...more: readonly string[][]): unknown {
  const commands = [["EXISTS", ...listOf(count, String)], ...more, ["SCRIPT.RUN", "1", "0"]];
  const args = makeArgs(transactionWords(commands, new Map()));
  const host = { notifications: { isOn: false } } as CommandTransactionHost;
  const base = new MemoryView();
  const transaction = new CommandTransaction(host, { spec: specOf(args), args } as AskedTransaction);
  base.set("large", "string", LARGE, 0, LARGE.length, 0);
  const { nowMs, valueBytesMax } = base;
  return transaction.run(new StagedView({ nowMs, valueBytesMax, mayBeginAgain: true }, base));
}

test("a heavy one asks for slices, unless it names more keys than a long one is sure to take", () => {
  assert.throws(() => runWithKeys(5_000), TooLongForTurn);
  assert.equal((runWithKeys(262_145) as unknown[])[0], 0);
});

test("nor does one that lists keys: the writes of these wait for a limited time", () => {
  assert.equal((runWithKeys(5_000, ["DBSIZE"]) as unknown[])[0], 0);
});

test("one that answers megabytes begins again, unless it lists keys or names that many", () => {
  const get = ["GET", "large"];
  assert.throws(() => runWithKeys(1, get), TooLongForTurn);
  assert.equal((runWithKeys(1, get, ["DBSIZE"]) as unknown[])[0], 0);
  assert.equal((runWithKeys(262_145, get) as unknown[])[0], 0);
});

test("so does one that reads megabytes and answers little, unless it is nearly through", () => {
  const [strlen, other] = [
    ["STRLEN", "large"],
    ["EXISTS", "other"],
  ];
  assert.throws(() => runWithKeys(1, strlen, other, other, other), TooLongForTurn);
  assert.equal((runWithKeys(1, strlen, other, other) as unknown[])[1], LARGE.length);
});
