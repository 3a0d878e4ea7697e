/** Transactions over several partitions whose keys others want, too. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openTransactions } from "../../../../../sim/checks/replicas.js";
import { newContext } from "../../../../../sim/cluster/client.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { TURN_WEIGHT_MAX } from "../../../../../src/commands/weight.js";
import { listOf } from "../../../../../src/core/lists.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionRound } from "../../../../../src/node/requests/transactions/transaction-round.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { replies } from "../../connections.js";
import { ask, keysApart, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

const WRITERS = 60;
const TRANSACTIONS = 10;

test("a transaction comes to its end though others change its keys all the time", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster({ seed: 7, distanceMs: 40 });
  const [a, b] = keysApart(3, 2);
  let written = 0;
  let isOver = false;
  for (let i = 0; i < WRITERS; i += 1) {
    const sim = cluster.nodes[i % 3];
    const write = (): void => {
      if (isOver) return;
      cluster.submissions.submit(sim, ["INCR", a], newContext(), (answer) => {
        if (typeof answer === "number") written += 1;
        write();
      });
    };
    write();
  }
  const words = transactionWords(
    [
      ["INCR", a],
      ["INCR", a],
      ["INCR", b],
    ],
    NOTHING_WATCHED,
  );
  for (let i = 1; i <= TRANSACTIONS; i += 1) {
    const reply = (await ask(cluster, cluster.nodes[i % 3], words)) as number[];
    assert(Array.isArray(reply), String(reply));
    assert.equal(reply[1], reply[0] + 1);
    assert.equal(reply[2], i);
  }
  isOver = true;
  await until(cluster, "all is answered", () => cluster.submissions.isQuiet);
  assert.equal(await ask(cluster, cluster.nodes[0], ["GET", a]), String(written + 2 * TRANSACTIONS));
  await until(cluster, "nothing is open", () => openTransactions(cluster).length === 0);
});

/** One client pushes and another moves, both without a pause, for three seconds and on. */
async function busyQueue() {
  const cluster = await startedCluster({ distanceMs: 5 });
  const [jobs, taken] = keysApart(3, 2);
  const done = { LPUSH: 0, LMOVE: 0 };
  const repeat = (name: keyof typeof done, ...args: string[]): void => {
    cluster.submissions.submit(cluster.nodes[0], [name, ...args], newContext(), (answer) => {
      if (!(answer instanceof Error || answer === null)) done[name] += 1;
      repeat(name, ...args);
    });
  };
  await pass(cluster, 2_000);
  repeat("LPUSH", jobs, "job");
  repeat("LMOVE", jobs, taken, "RIGHT", "LEFT");
  await pass(cluster, 3_000);
  return { cluster, taken, done };
}

test("a consumer that moves elements to another partition keeps up with a producer that never pauses", async () => {
  const { done } = await busyQueue();
  assert(done.LMOVE > 20 && done.LMOVE > done.LPUSH / 2, JSON.stringify(done));
});

test("a script within one partition tries without locks first, also where the one before it has had to lock", async (t) => {
  await loadLua();
  const cluster = await startedCluster({ distanceMs: 5 });
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const commits = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  // Others are faster three times.
  for (const call of [0, 1, 2]) commits.mockImplementationOnce(async () => "not committed" as const, call);
  const script = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "hot"];
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  for (const count of [1, 2]) {
    assert.equal(await outcomeOf(cluster, "it is answered", connection.send(script, 60_000)), count);
    assert.equal(holds.callCount(), 1);
  }
});

for (const leads of [true, false]) {
  test(`in its turn a node that ${leads ? "leads the keys runs at once" : "follows reads its keys first"}`, async (t) => {
    await loadLua();
    const cluster = await startedCluster({ partitions: 1 });
    await pass(cluster, 2_000);
    const leader = cluster.nodes[0].node?.status().partitions[0].leader;
    const sim = cluster.nodes.find(({ id }) => (id === leader) === leads) ?? assert.fail();
    const commits = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
    for (const call of [0, 1]) commits.mockImplementationOnce(async () => "not committed" as const, call);
    const rounds = t.mock.method(TransactionRound.prototype, "runChain").mock;
    const script = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", "hot"];
    assert.deepEqual(await replies(cluster, sim, [script]), [1]);
    rounds.resetCalls();
    assert.deepEqual(await replies(cluster, sim, [script]), [2]);
    assert.deepEqual(
      rounds.calls.map(({ arguments: [mode] }) => mode),
      [leads ? "local" : "read"],
    );
  });
}

test("a long transaction does not lock its keys because that consumer has to", async (t) => {
  const { cluster, taken } = await busyQueue();
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const others = listOf(TURN_WEIGHT_MAX, (i) => [`other${i}`, "v"]).flat();
  assert.equal(await ask(cluster, cluster.nodes[0], ["MSETNX", taken, "v", ...others]), 0);
  assert(holds.calls.every(({ arguments: [keys] }) => keys.length <= 2));
});
