/** Commands that meet the locks of a slow transaction, which last longer than a request's time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { slowed } from "../../../../../sim/workloads/scripts/slowed.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { ABANDONED_AFTER_MS } from "../../../../../src/node/requests/transactions/abandoned-transactions.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { replies, send } from "../../connections.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "../../scenario.js";

const [A, B] = keysApart(3, 2);
/** One of those whose nodes have time for one step a turn (sim/cluster/cluster.ts). */
const BUSY_SEED = 6;
const LOCKED_MS = ABANDONED_AFTER_MS - 400;
const SLOW = slowed(`redis.call('MGET', KEYS[1], KEYS[2]) for _ = 1, 1e6 do end
  return redis.call('MSET', KEYS[1], 10, KEYS[2], 20)`);

/** Resolves when a script of the first node has locked A and B. It sets them to 10 and 20 after `LOCKED_MS`. */
async function lockedCluster(t: TestContext, nodes: number): Promise<SimCluster> {
  await loadLua();
  const cluster = await startedCluster({ seed: BUSY_SEED, nodes });
  await pass(cluster, 5_000);
  for (const { process } of cluster.nodes) process!.turnGapMs = 5;
  const reads = t.mock.method(StagedView.prototype, "get").mock;
  const hold = Reflect.get(TransactionCommits.prototype, "hold");
  let isLocked = false;
  const holdForLong: typeof hold = async function (this: TransactionCommits, ...args) {
    const held = await hold.apply(this, args);
    isLocked = true;
    await new Promise<void>((resolve) => {
      cluster.world.schedule(LOCKED_MS, resolve);
    });
    return held;
  };
  t.mock.method(TransactionCommits.prototype, "hold", holdForLong, { times: 1 });
  const script = send(cluster, cluster.nodes[0], [["EVAL", SLOW, "2", A, B]]);
  t.after(async () => assert.deepEqual(await outcomeOf(cluster, "the script ends", script), ["OK"]));
  await until(cluster, "it has read", () => reads.callCount() > 0);
  await ask(cluster, cluster.nodes[1], ["SET", A, "1"]);
  await until(cluster, "it has locked its keys", () => isLocked);
  for (const { process } of cluster.nodes) process!.turnGapMs = 0;
  return cluster;
}

const transaction = (...commands: string[][]) => [["MULTI"], ...commands, ["EXEC"]];

/** What is sent, and the last reply. */
const CASES: readonly (readonly [string, string[][], unknown])[] = [
  ["a write", [["INCR", A]], 11],
  ["a read", [["GET", A]], "10"],
  [
    "a write of another key, and the read behind it,",
    [
      ["INCR", A],
      ["SET", `{${A}}other`, "x"],
      ["GET", `{${A}}other`],
    ],
    "x",
  ],
  ["a transaction in one partition", transaction(["INCR", A]), [11]],
  ["a transaction over two", transaction(["INCR", A], ["INCR", B]), [11, 21]],
  ["a script", [["EVAL", "return redis.call('INCR', KEYS[1])", "1", A]], 11],
  ["a script that lists keys", [["EVAL", "return #redis.call('KEYS', 'key*')", "0"]], 2],
  ["MSET", [["MSET", A, "1", B, "2"]], "OK"],
  ["MGET", [["MGET", A, B]], ["10", "20"]],
  ["RENAME", [["RENAME", A, B]], "OK"],
];

const lacksReplica = ({ id, node }: SimNode): boolean =>
  node?.status().partitions[partitionOfKey(A, 3)].replicas.every((replica) => replica.node !== id) === true;

for (const [what, commands, expected] of CASES) {
  test(`${what} waits for the locks of a slow script, and is not refused`, async (t) => {
    const cluster = await lockedCluster(t, 3);
    assert.deepEqual((await replies(cluster, cluster.nodes[2], commands)).at(-1), expected);
  });

  test(`${what} also does on a node without a replica`, async (t) => {
    const cluster = await lockedCluster(t, 5);
    const far = cluster.nodes.findLast(lacksReplica) ?? assert.fail();
    assert.deepEqual((await replies(cluster, far, commands)).at(-1), expected);
  });
}

test("so does a RENAME that waits for another which has met them", async (t) => {
  const cluster = await lockedCluster(t, 3);
  const there = send(cluster, cluster.nodes[2], [["RENAME", A, B]]);
  await pass(cluster, 100);
  const back = send(cluster, cluster.nodes[2], [["RENAME", B, A]]);
  await pass(cluster, 3_000);
  assert.deepEqual(await replies(cluster, cluster.nodes[2], [["COPY", A, B]]), [1]);
  assert.deepEqual(await Promise.all([there, back]), [["OK"], ["OK"]]);
});
