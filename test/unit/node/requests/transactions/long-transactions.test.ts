/** Transactions that are too long for one turn: others go on meanwhile, and they are all or nothing all the same. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { openTransactions } from "../../../../../sim/checks/replicas.js";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { valueBytesOf } from "../../../../../src/commands/reply-encoding.js";
import { TURN_WORK } from "../../../../../src/commands/transactions/bundle.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { pause } from "../../../../../src/core/pause.js";
import { KV_FIELD } from "../../../../../src/node/partition/field-command.js";
import { Transactions } from "../../../../../src/node/partition/transactions.js";
import { HeavyRuns } from "../../../../../src/node/requests/transactions/heavy-runs.js";
import {
  type Commit,
  TransactionCommits,
} from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionStage } from "../../../../../src/node/requests/transactions/transaction-stage.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, mostInOneTurn, pass, startedCluster, until } from "../../scenario.js";

type Words = readonly string[];

const [A, B] = keysApart(3, 2);
const COUNT = 5_000;

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const multi = (commands: readonly Words[]) => transactionWords(commands, NOTHING_WATCHED);
const counting = (key: string) => times(COUNT, () => ["INCR", key]);

/** Sent to the first node. */
function begin(cluster: SimCluster, words: Words): { reply?: unknown; isOver: boolean } {
  const outcome: { reply?: unknown; isOver: boolean } = { isOver: false };
  cluster.submissions.submit(cluster.nodes[0], words, newContext(), (reply) => {
    outcome.reply = reply;
    outcome.isOver = true;
  });
  return outcome;
}

/** Time passes between the turns of long transactions, as `waitMs` says at each. */
function slowDown(t: TestContext, cluster: SimCluster, waitMs: () => number) {
  const nextTurn = Reflect.get(TransactionStage.prototype, "nextTurn");
  return t.mock.method(TransactionStage.prototype, "nextTurn", async function (this: TransactionStage) {
    await pause(cluster.nodes[0].process!.clock, waitMs());
    await nextTurn.call(this);
  }).mock;
}

/** Writes `A` from another node while the first try runs, so that the second locks its keys. */
async function disturb(cluster: SimCluster, turns: { callCount(): number }): Promise<void> {
  await until(cluster, "it has read", () => turns.callCount() === 2);
  assert.equal(await ask(cluster, cluster.nodes[1], ["INCRBY", A, "1000000"]), 1_000_000);
}

test("a long transaction is carried out once, by the node that was asked, and a little of it in each turn", async (t) => {
  const cluster = await startedCluster();
  const writes = t.mock.method(StagedView.prototype, "set").mock;
  // A short one before it shares no round with it.
  begin(cluster, multi([["DEL", A, B]]));
  const outcome = begin(cluster, multi(counting(A)));
  const [most] = await mostInOneTurn(cluster, [writes], () => outcome.isOver);
  assert.deepEqual(
    outcome.reply,
    times(COUNT, (i) => i + 1),
  );
  assert.equal(await ask(cluster, cluster.nodes[2], ["GET", A]), String(COUNT));
  assert.equal(writes.callCount(), COUNT);
  assert.ok(most <= TURN_WORK / 2, `${most} commands in one turn`);
});

test("its slices that go through a large document again and again are carried out in steps, and no others", async (t) => {
  const cluster = await startedCluster();
  const document = JSON.stringify({ text: "x".repeat(200_000), n: 0 });
  assert.equal(await ask(cluster, cluster.nodes[0], ["JSON.SET", A, "$", document]), "OK");
  const edits = times(100, (i) => ["JSON.SET", A, "$.n", `${i}`]);
  const writes = t.mock.method(StagedView.prototype, "set").mock;
  const steps = t.mock.method(HeavyRuns.prototype, "run").mock;
  const outcome = begin(cluster, multi([...edits, ...counting(B)]));
  await until(cluster, "it is answered", () => outcome.isOver);
  assert.deepEqual(outcome.reply, [...edits.map(() => "OK"), ...times(COUNT, (i) => i + 1)]);
  assert.deepEqual([writes.callCount(), steps.callCount()], [100 + COUNT, 3]);
});

test("nobody sees a part of it, nothing that others write meanwhile is lost, and its second try locks the keys", async (t) => {
  const cluster = await startedCluster();
  const turns = slowDown(t, cluster, () => 100);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const writes = t.mock.method(StagedView.prototype, "set").mock;
  const outcome = begin(cluster, multi([["SET", B, "set"], ...counting(A)]));
  await disturb(cluster, turns);
  assert.equal(await ask(cluster, cluster.nodes[0], ["GET", B]), null);
  await until(cluster, "it is answered", () => outcome.isOver);
  assert.deepEqual(outcome.reply, ["OK", ...times(COUNT, (i) => 1_000_001 + i)]);
  assert.deepEqual([holds.callCount(), writes.callCount()], [1, 2 * (1 + COUNT)]);
  await until(cluster, "nothing is open", () => openTransactions(cluster).length === 0);
});

test("a key that expires while it is locked does not make it begin again", async (t) => {
  const cluster = await startedCluster();
  const turns = slowDown(t, cluster, () => 100);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  // One expires every 50 ms.
  const fleeting = times(100, (i) => `fleeting ${i}`);
  await ask(
    cluster,
    cluster.nodes[0],
    multi(fleeting.map((key, i) => ["PSETEX", key, `${50 * (i + 1)}`, "x"])),
  );
  const outcome = begin(cluster, multi([["EXISTS", ...fleeting], ...counting(A)]));
  await disturb(cluster, turns);
  await until(cluster, "it is answered", () => outcome.isOver);
  assert.ok(Array.isArray(outcome.reply), String(outcome.reply));
  assert.equal(holds.callCount(), 1);
});

test("when its locks have been taken for abandoned, what was written since is not lost", async (t) => {
  const cluster = await startedCluster();
  // Who ends them also fences their coordinator, but in a later step.
  t.mock.method(Transactions.prototype, "fence", () => undefined);
  const turns = slowDown(t, cluster, () => 100);
  const commit = Reflect.get(TransactionCommits.prototype, "commit");
  let isLate = false;
  t.mock.method(
    TransactionCommits.prototype,
    "commit",
    async function (this: TransactionCommits, one: Commit) {
      if (!isLate) {
        isLate = true;
        await pause(cluster.nodes[0].process!.clock, 6_000);
      }
      return await commit.call(this, one);
    },
  );
  const outcome = begin(cluster, multi(counting(A)));
  await disturb(cluster, turns);
  await until(cluster, "it has run under its locks", () => isLate);
  await pass(cluster, 5_000);
  assert.equal(await ask(cluster, cluster.nodes[1], ["INCRBY", A, "1000000"]), 2_000_000);
  await pass(cluster, 3_000);
  assert.match(String(outcome.reply), /all or none may be done/);
  assert.equal(await ask(cluster, cluster.nodes[1], ["GET", A]), "2000000");
});

test("it is given up after 20 s, and after 4 s under locks", async (t) => {
  const cluster = await startedCluster();
  let waitMs = 1_000;
  const turns = slowDown(t, cluster, () => waitMs);
  const outcome = begin(cluster, multi(counting(A)));
  await disturb(cluster, turns);
  await until(cluster, "it is answered", () => outcome.isOver);
  assert.match(
    String(outcome.reply),
    /nothing is carried out: it takes more than 4 s, and others write its keys/,
  );
  waitMs = 6_000;
  assert.match(String(await ask(cluster, cluster.nodes[0], multi(counting(A)))), /it takes more than 20 s$/);
  assert.equal(await ask(cluster, cluster.nodes[1], ["GET", A]), "1000000");
  assert.deepEqual(openTransactions(cluster), []);
});

test("it has 262,144 keys of one partition at most", { skip: IN_SHORT_RUNS }, async () => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1 });
  const reads = times(2_049, (i) => ["EXISTS", ...times(128, (j) => `{${A}}${i} ${j}`)]);
  assert.match(
    String(await ask(cluster, cluster.nodes[0], multi([...reads, ["SET", B, ""]]))),
    /more than 262144 of its keys are in one partition/,
  );
  assert.equal(await ask(cluster, cluster.nodes[0], ["DBSIZE"]), 0);
});

test("what it has only read is confirmed by the versions, without the values", async (t) => {
  const cluster = await startedCluster();
  const keys = times(20, (i) => `large ${i}`);
  for (const key of keys) await ask(cluster, cluster.nodes[0], ["SETRANGE", key, "9999", "x"]);
  await pass(cluster, 500);
  const run = KV_FIELD.run!;
  let answeredBytes = 0;
  const reads = t.mock.method(KV_FIELD as { run: typeof run }, "run", (...asked: Parameters<typeof run>) => {
    const reply = run(...asked);
    answeredBytes += valueBytesOf(reply);
    return reply;
  }).mock;
  const replies = await ask(cluster, cluster.nodes[0], multi(times(2_000, (i) => ["STRLEN", keys[i % 20]])));
  assert.deepEqual(
    replies,
    times(2_000, () => 10_000),
  );
  assert.deepEqual([reads.callCount() > 0, answeredBytes], [true, 0]);
});

test("what it replaces itself does not count as written; with more than 64 MiB nothing is carried out", async () => {
  const cluster = await startedCluster();
  const [sim] = cluster.nodes;
  const grow = (key: string) => ["SETRANGE", key, "99999", "x"];
  assert.deepEqual(
    await ask(cluster, sim, multi(times(700, () => grow(A)))),
    times(700, () => 100_000),
  );
  const many = multi([["DEL", A], ...times(700, (i) => grow(`${B}${i}`))]);
  assert.match(String(await ask(cluster, sim, many)), /would write more than 64 MiB/);
  const answering = multi([["SET", B, "x"], ...times(1_100, () => ["GET", A])]);
  assert.match(String(await ask(cluster, sim, answering)), /replies would take more than 64 MiB/);
  assert.equal(await ask(cluster, sim, ["DBSIZE"]), 1);
});

test("a node without a replica carries it out, on a large collection, too", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ nodes: 3, replicas: 1, distanceMs: 10 });
  const members = times(3_000, (i) => `member ${i}`);
  // Each turns the order round.
  for (const [round, sim] of cluster.nodes.entries()) {
    const commands = members.map((member, i) => ["ZADD", A, "CH", `${(-1) ** round * (i + 1)}`, member]);
    assert.deepEqual(
      await ask(cluster, sim, multi(commands)),
      members.map(() => 1),
    );
  }
  assert.deepEqual(await ask(cluster, cluster.nodes[0], ["ZRANGE", A, "0", "-1"]), members);
});
