/** Long ranges take many turns, and show the moment at which they began. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { listOf } from "../../../../../src/core/lists.js";
import { nodeStopping } from "../../../../../src/node/protocol/refusal.js";
import { apply, batchOf, commandEntry, type Words } from "../../partition/partition-fixture.js";
import { type LoneReplica, snapshotAt } from "../../replication/lone-replica.js";
import { codeOf, confirmReads, followerWith, ScriptedHost } from "./reader-fixture.js";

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
  const answers = host.read(ALL, "stale");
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
    const answers = host.read(ALL, "stale");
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
      if (i === 1) answers = host.read(ALL, "stale");
    },
    leave: () => undefined,
  });
  assertWholeList(host, answers);
});

test("it is finished when more pages go than are copied for it", async () => {
  const { replica, host } = await hostWithList();
  for (let i = 0; i < 70; i += 1) write(replica, ["RPUSH", "other", "x".repeat(1_000_000)]);
  const answers = host.read(ALL, "stale");
  write(replica, ["DEL", "other"]);
  while (replica.group.removeDroppedPages(1_000) > 0);
  write(replica, ["DEL", "list"]);
  replica.group.removeDroppedPages(1_000);
  assertWholeList(host, answers);
});

test("it is finished before a snapshot replaces the data", async () => {
  const { replica, host } = await hostWithList();
  const answers = host.read(ALL, "stale");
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
  assert.deepEqual(host.read(ALL, "stale"), [], "later ones take steps again");
});

test("it is finished before its replica is closed, and none begins then", async () => {
  const { replica, host } = await hostWithList();
  const answers = host.read(ALL, "stale");
  const closing = replica.group.close();
  assert.deepEqual(host.read(ALL, "stale"), [ELEMENTS]);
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

test("sixteen wait for their steps, in order, and a further one is read at once", async () => {
  const { host } = await hostWithList();
  const reads = listOf(17, () => host.read(ALL, "stale"));
  assert.deepEqual(reads.pop(), [ELEMENTS]);
  for (const [i, answers] of reads.entries()) {
    assertWholeList(host, answers);
    assert.equal(host.steppedReads.pending, 15 - i);
  }
});

test("a node that stops refuses it", async () => {
  const { host } = await hostWithList();
  const answers = host.read(ALL, "stale");
  host.steppedReads.close();
  host.nextTurn();
  assert.deepEqual([codeOf(answers), answers.length], [nodeStopping().code, 1]);
});
