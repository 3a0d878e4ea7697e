/** When a `MULTI` gives up its run at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transactionWords } from "../../../../../sim/workloads/transfers.js";
import { runCommand } from "../../../../../src/commands/run.js";
import { TooLongForTurn } from "../../../../../src/commands/script-runner.js";
import { specOf } from "../../../../../src/commands/table.js";
import { Draft } from "../../../../../src/commands/transactions/draft.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { listOf } from "../../../../../src/core/lists.js";
import {
  type AskedTransaction,
  CommandTransaction,
  type CommandTransactionHost,
} from "../../../../../src/node/requests/transactions/command-transaction.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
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

test("a heavy one asks for slices, unless it names more keys than a long one is sure to take", {
  skip: IN_SHORT_RUNS,
}, () => {
  assert.throws(() => runWithKeys(5_000), TooLongForTurn);
  assert.equal((runWithKeys(262_145) as unknown[])[0], 0);
});

test("nor does one that lists keys: the writes of these wait for a limited time", () => {
  assert.equal((runWithKeys(5_000, ["DBSIZE"]) as unknown[])[0], 0);
});

test("one that answers megabytes begins again, unless it lists keys or names that many", {
  skip: IN_SHORT_RUNS,
}, () => {
  const get = ["GET", "large"];
  assert.throws(() => runWithKeys(1, get), TooLongForTurn);
  assert.equal((runWithKeys(1, get, ["DBSIZE"]) as unknown[])[0], 0);
  assert.equal((runWithKeys(262_145, get) as unknown[])[0], 0);
});

/** `copied`: the keys that its round has read before. */
function runOnDraft(commands: string[][], watched: string[] = [], copied: string[] = []): unknown {
  const base = new MemoryView();
  const version = base.set("large", "string", LARGE, 0, LARGE.length, 0);
  const draft = new Draft({ entry: (key) => base.get(key), page: () => assert.fail() });
  for (const key of copied) draft.get(key);
  const { nowMs, valueBytesMax } = base;
  const view = new StagedView({ nowMs, valueBytesMax, mayBeginAgain: true }, draft);
  const args = makeArgs(transactionWords(commands, new Map(watched.map((key) => [key, { version }]))));
  return runCommand(specOf(args) ?? assert.fail(), view, args);
}

const strlens = (count: number) => listOf(count, () => ["STRLEN", "large"]);
const lengths = (count: number) => listOf(count, () => LARGE.length);

test("one that copies megabytes and answers little begins again, unless it is nearly through", () => {
  assert.throws(() => runOnDraft(strlens(5)), TooLongForTurn);
  assert.deepEqual(runOnDraft(strlens(4)), lengths(4));
});

test("values do not count that were copied before its first command", () => {
  assert.deepEqual(runOnDraft(strlens(9), [], ["large"]), lengths(9));
  assert.deepEqual(runOnDraft(strlens(9), ["large"]), lengths(9));
});
