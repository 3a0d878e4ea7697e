/** When a `MULTI` with a script, or that lists keys, gives up its run at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../../sim/workloads/transfers.js";
import { SlowScript } from "../../../../../src/commands/script-runner.js";
import { specOf } from "../../../../../src/commands/table.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { listOf } from "../../../../../src/core/lists.js";
import {
  type AskedTransaction,
  CommandTransaction,
  type CommandTransactionHost,
} from "../../../../../src/node/requests/transactions/command-transaction.js";
import { MemoryView } from "../../../../support/memory-view.js";

function runWithKeys(count: number): unknown {
  const args = makeArgs(transactionWords([["EXISTS", ...listOf(count, String)], ["DBSIZE"]], new Map()));
  const host = { notifications: { isOn: false } } as CommandTransactionHost;
  const base = new MemoryView();
  const transaction = new CommandTransaction(host, { spec: specOf(args), args } as AskedTransaction);
  return transaction.run(new StagedView(base, base));
}

test("a heavy one asks for slices, unless it names more keys than a long one is sure to take", () => {
  assert.throws(() => runWithKeys(5_000), SlowScript);
  assert.equal((runWithKeys(262_145) as unknown[])[0], 0);
});
