/** Long ranges take many turns, and show the moment at which they began. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext, plain } from "../../../../../sim/cluster/client.js";
import type { Reply } from "../../../../../src/commands/reply.js";
import { listOf } from "../../../../../src/core/lists.js";
import { ContextOrder } from "../../../../../src/node/protocol/context-order.js";
import { nodeStopping } from "../../../../../src/node/protocol/refusal.js";
import { CLIENT_WAIT_MS_MAX } from "../../../../../src/node/requests/reads/put-off-reads.js";
import { NEEDS_STEPS } from "../../../../../src/node/requests/reads/stepped-reads.js";
import { apply, batchOf, commandEntry, readOf, type Words } from "../../partition/partition-fixture.js";
import { type LoneReplica, snapshotAt } from "../../replication/lone-replica.js";
import { codeOf, confirmReads, followerWith, lockOf, ScriptedHost, TIMEOUT_MS } from "./reader-fixture.js";

const ELEMENTS = listOf(9_000, (i) => `element ${i}`);
const ALL = ["LRANGE", "list", "0", "-1"];

async function hostWithList(): Promise<{ replica: LoneReplica; host: ScriptedHost }> {
  const replica = await followerWith(["RPUSH", "list", ...ELEMENTS]);
  return { replica, host: new ScriptedHost(replica.group) };
}

/** As the next entry. */
function write({ group: { machine } }: LoneReplica, ...commands: Words[]): void {
  const { status } = apply(machine, { session: 5, sequence: machine.appliedIndex + 1, commands });
  assert.equal(status, "applied");
}

/** As the reader does, once a read may be carried out. */
function readAll({ local, steppedReads }: ScriptedHost): unknown[] {
  assert.ok(local !== undefined);
  const { spec, args } = readOf(...ALL);
  const answers: unknown[] = [];
  const sink = { onReply: (reply: Reply) => answers.push(plain(reply)) };
  const reply = steppedReads.tryAtOnce(local.machine, spec, args, 0, sink);
  if (reply === NEEDS_STEPS)
    steppedReads.begin(local.machine, spec, args, { sink, context: undefined }, { hasPermit: true });
  else sink.onReply(reply);
  return answers;
}

function turnsUntilAnswered(host: ScriptedHost, answers: readonly unknown[]): number {
  let turns = 0;
  for (; answers.length === 0; turns += 1) {
    assert.ok(turns < 1_000, "it is never answered");
    host.nextTurn();
  }
  return turns;
}

function assertWholeList(host: ScriptedHost, answers: readonly unknown[]): void {
  turnsUntilAnswered(host, answers);
  assert.deepEqual(answers, [ELEMENTS]);
}

test("a linearizable range is read over several turns, a short one at once", async () => {
  const { replica, host } = await hostWithList();
  const [long, short] = [host.read(ALL), host.read(["LRANGE", "list", "0", "7999"])];
  host.reader.flush();
  await confirmReads(replica, 1);
  assert.deepEqual([long, short], [[], [ELEMENTS.slice(0, 8_000)]]);
  assert.deepEqual([host.reader.pending, host.steppedReads.pending], [0, 1]);
  assert.ok(turnsUntilAnswered(host, long) >= 5);
  assert.deepEqual([long, host.steppedReads.pending], [[ELEMENTS], 0]);
});

test("few large elements take steps, too", async () => {
  const large = listOf(8, (i) => `${i}`.repeat(300_000));
  const host = new ScriptedHost((await followerWith(["RPUSH", "list", ...large])).group);
  const answers = readAll(host);
  assert.ok(turnsUntilAnswered(host, answers) >= 3);
  assert.deepEqual(answers, [large]);
});

const CHANGES: Readonly<Record<string, readonly Words[]>> = {
  "writes to its elements": [
    ["LSET", "list", "8000", "other"],
    ["RPOP", "list", "300"],
    ["LPUSH", "list", "first"],
  ],
  "a delete": [["DEL", "list"]],
  "a flush": [["FLUSHPART"], ["RPUSH", "list", ...ELEMENTS.toReversed()]],
};

for (const [what, commands] of Object.entries(CHANGES)) {
  test(`it does not show ${what} during its steps`, async () => {
    const { replica, host } = await hostWithList();
    const answers = readAll(host);
    host.nextTurn();
    write(replica, ...commands);
    replica.group.removeDroppedPages(1_000);
    assert.deepEqual(answers, []);
    assertWholeList(host, answers);
  });
}

test("one that begins amid a batch keeps the pages that were held back then", async () => {
  const replica = await followerWith(["RPUSH", "list", ...ELEMENTS.slice(0, -1)]);
  const host = new ScriptedHost(replica.group);
  let answers: unknown[] = [];
  const commands = [ELEMENTS.at(-1)!, "later", "last"].map((element) => ["RPUSH", "list", element]);
  const entry = commandEntry(2, batchOf({ session: 5, sequence: 2, commands }));
  replica.group.machine.apply(entry, {
    enter: () => true,
    beforeCommand(i) {
      if (i === 1) answers = readAll(host);
    },
    leave: () => undefined,
  });
  assertWholeList(host, answers);
});

test("it is finished when more pages go than are copied for it", async () => {
  const { replica, host } = await hostWithList();
  for (let i = 0; i < 70; i += 1) write(replica, ["RPUSH", "other", "x".repeat(1_000_000)]);
  const answers = readAll(host);
  write(replica, ["DEL", "other"]);
  while (replica.group.removeDroppedPages(1_000) > 0);
  write(replica, ["DEL", "list"]);
  replica.group.removeDroppedPages(1_000);
  assertWholeList(host, answers);
});

test("it is finished before a snapshot replaces the data", async () => {
  const { replica, host } = await hostWithList();
  const answers = readAll(host);
  const { meta, first, rest } = await snapshotAt(9);
  let offsetBytes = 0;
  for (const [i, chunk] of [first, ...rest].entries()) {
    replica.snapshotChunk(1, meta, offsetBytes, chunk, i === rest.length);
    offsetBytes += chunk.length;
    await replica.pass();
  }
  assert.equal(replica.group.machine.appliedIndex, 9);
  assertWholeList(host, answers);
  write(replica, ["RPUSH", "list", ...ELEMENTS]);
  assert.deepEqual(readAll(host), [], "later ones take steps again");
});

test("it is finished before its replica is closed, and none begins then", async () => {
  const { replica, host } = await hostWithList();
  const answers = readAll(host);
  const closing = replica.group.close();
  assert.deepEqual(readAll(host), [ELEMENTS]);
  await closing;
  assert.equal(turnsUntilAnswered(host, answers), 1);
  assert.deepEqual(answers, [ELEMENTS]);
});

test("later reads of its connection wait for it, and those of others do not", async () => {
  const { replica, host } = await hostWithList();
  const context = newContext();
  const reads = [ALL, ALL, ["LLEN", "list"]].map((words) => host.read(words, "linearizable", context));
  const other = host.read(["LLEN", "list"]);
  host.reader.flush();
  await confirmReads(replica, 1);
  assert.deepEqual([reads, other, host.steppedReads.pending], [[[], [], []], [9_000], 1]);
  assertWholeList(host, reads[0]);
  assert.deepEqual(reads.slice(1), [[], []]);
  assertWholeList(host, reads[1]);
  assert.deepEqual(reads[2], []);
  turnsUntilAnswered(host, reads[2]);
  assert.deepEqual(reads[2], [9_000]);
});

for (const guarantee of ["linearizable", "stale"] as const) {
  test(`four ${guarantee} ones wait for their steps, and further ones for a permit, in order`, async () => {
    const { replica, host } = await hostWithList();
    const reads = listOf(7, () => host.read(ALL, guarantee, newContext()));
    host.reader.flush();
    await confirmReads(replica, 1);
    for (const [i, answers] of reads.entries()) {
      assert.ok(reads.slice(i).every(({ length }) => length === 0) && host.steppedReads.pending <= 4);
      assertWholeList(host, answers);
    }
  });
}

test("one that comes later does not take the permit of one that waits", async () => {
  const { host } = await hostWithList();
  const reads = listOf(5, () => host.read(ALL, "stale", newContext()));
  assertWholeList(host, reads[0]);
  const later = host.read(ALL, "stale", newContext());
  assertWholeList(host, reads[4]);
  assert.deepEqual(later, []);
  assertWholeList(host, later);
});

test("those that need no permit any more hold up nobody behind them", async () => {
  const { replica, host } = await hostWithList();
  write(replica, ["RPUSH", "gone", ...ELEMENTS]);
  const reads = listOf(20, () => host.read(["LRANGE", "gone", "0", "-1"], "stale", newContext()));
  const last = host.read(ALL, "stale", newContext());
  write(replica, ["DEL", "gone"]);
  assertWholeList(host, last);
  assert.deepEqual(reads, [...listOf(4, () => [ELEMENTS]), ...listOf(16, () => [[]])]);
});

test("a heavy stale read takes steps, and shows the moment at which it began", async () => {
  const replica = await followerWith(["SADD", "a", ...ELEMENTS], ["SADD", "b", ...ELEMENTS.slice(1)]);
  write(replica, ["SADD", "a", ...listOf(20_000, String)], ["SADD", "b", ...listOf(20_000, String)]);
  const host = new ScriptedHost(replica.group);
  const answers = host.read(["SINTERCARD", "2", "a", "b"], "stale", newContext());
  host.nextTurn();
  write(replica, ["DEL", "a"], ["SREM", "b", ...ELEMENTS.slice(0, 500)]);
  replica.group.removeDroppedPages(10_000);
  assert.ok(turnsUntilAnswered(host, answers) >= 3);
  assert.deepEqual(answers, [28_999]);
});

test("a key that is due is purged before steps would miss it", async () => {
  const replica = await followerWith(["SADD", "set", "0"], ["PEXPIREAT", "set", "9000000000000"]);
  const host = new ScriptedHost(replica.group);
  host.clockMs = 9_000_000_000_000;
  const answers = host.read(["SMISMEMBER", "set", ...listOf(5_000, String)]);
  host.reader.flush();
  await confirmReads(replica, 2);
  assert.deepEqual([host.purged.map(({ key }) => key), host.steppedReads.pending, answers], [["set"], 0, []]);
});

test("they also wait until its client has caught up", async () => {
  const { replica, host } = await hostWithList();
  let isBehind = true;
  const context = { ...newContext(), isClientBehind: () => isBehind };
  const [first, second] = [ALL, ALL].map((words) => host.read(words, "linearizable", context));
  host.reader.flush();
  await confirmReads(replica, 1);
  assertWholeList(host, first);
  for (let turn = 0; turn < 100; turn += 1) host.nextTurn();
  assert.deepEqual([second, host.steppedReads.pending], [[], 0]);
  isBehind = false;
  assertWholeList(host, second);
});

test("a client that never catches up is not waited for without end", async () => {
  const { replica, host } = await hostWithList();
  const context = { ...newContext(), isClientBehind: () => true };
  const [, second] = [ALL, ALL].map((words) => host.read(words, "linearizable", context));
  host.reader.flush();
  await confirmReads(replica, 1);
  for (let turn = 0; turn < 200; turn += 1) host.nextTurn();
  assert.equal(second.length, 0);
  host.at(CLIENT_WAIT_MS_MAX);
  for (let turn = 0; turn < 200; turn += 1) host.nextTurn();
  assert.deepEqual(second, [ELEMENTS]);
});

test("a read that has long waited for its client has its time anew when it meets a lock", async () => {
  const { replica, host } = await hostWithList();
  let isBehind = true;
  const context = { ...newContext(), isClientBehind: () => isBehind };
  const [first, second] = [ALL, ["GET", "k"]].map((words) => host.read(words, "linearizable", context));
  host.reader.flush();
  await confirmReads(replica, 1);
  assertWholeList(host, first);
  host.at(10 * TIMEOUT_MS);
  write(replica, lockOf("k"));
  isBehind = false;
  for (let turn = 0; turn < 5; turn += 1) host.nextTurn();
  host.at(10 * TIMEOUT_MS + 1);
  assert.deepEqual(second, []);
  write(replica, ["TXN.ABORT", "t"]);
  host.reader.onApplied(replica.group);
  await confirmReads(replica, 1);
  assert.deepEqual(second, [null]);
});

test("but only once, though it is put off again and again", async () => {
  const replica = await followerWith(lockOf("k"));
  const host = new ScriptedHost(replica.group);
  const context = newContext();
  const answers = host.get("k", "linearizable", context);
  host.reader.flush();
  for (let i = 1; i <= 40 && answers.length === 0; i += 1) {
    const release = host.replyBudget.hold(context);
    await confirmReads(replica, 1);
    release();
    host.nextTurn();
    host.at((i * TIMEOUT_MS) / 4);
  }
  assert.equal(codeOf(answers), "CONFLICT");
});

test("a stale range takes steps too, and nothing else of its connection starts meanwhile", async () => {
  const { replica, host } = await hostWithList();
  const order = new ContextOrder();
  const context = { ...newContext(), order };
  assert.deepEqual(host.read(["LRANGE", "list", "0", "1"], "stale", context), [ELEMENTS.slice(0, 2)]);
  const answers = host.read(ALL, "stale", context);
  write(replica, ["DEL", "list"]);
  // As a break between reads does.
  order.pause();
  order.resume();
  assert.deepEqual([answers, order.mayStart("write")], [[], false]);
  assertWholeList(host, answers);
  assert.equal(order.mayStart("write"), true);
});

test("its connection is woken when a node that stops refuses it", async () => {
  const { host } = await hostWithList();
  const order = new ContextOrder();
  const answers = host.read(ALL, "stale", { ...newContext(), order });
  let wakes = 0;
  assert.ok(order.isPausedUntil(() => (wakes += 1)));
  host.steppedReads.close();
  assert.deepEqual([codeOf(answers), wakes], [nodeStopping().code, 1]);
});

test("a read takes no steps for a node that does not fetch long replies", async () => {
  const { replica, host } = await hostWithList();
  const { spec, args } = readOf(...ALL);
  const answers: unknown[] = [];
  const sink = {
    owner: { longReplies: "whole" as const },
    onReply: (reply: Reply) => answers.push(plain(reply)),
  };
  host.reader.submit(spec, args, "linearizable", sink, undefined);
  host.reader.flush();
  await confirmReads(replica, 1);
  assert.deepEqual(answers, [ELEMENTS]);
});

test("a node that stops refuses it", async () => {
  const { host } = await hostWithList();
  const answers = readAll(host);
  host.steppedReads.close();
  host.nextTurn();
  assert.deepEqual([codeOf(answers), answers.length], [nodeStopping().code, 1]);
});
