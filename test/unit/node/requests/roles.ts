/** A simulated cluster of one partition, whose nodes lead it, follow, or have no replica of it. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../sim/workloads/transfers.js";
import { TransactionCommits } from "../../../../src/node/requests/transactions/transaction-commits.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../scenario.js";

/** One partition on three of the nodes. */
export async function startRoles(nodes = 3, seed = 1) {
  const cluster = await startedCluster({
    seed,
    nodes,
    partitions: 1,
    storage: "model",
    skewMs: 0,
    distanceMs: 1,
  });
  await pass(cluster, 2_000);
  const [partition] = cluster.nodes[0].node?.status().partitions ?? [];
  const leader = cluster.nodeNamed(partition.leader ?? assert.fail());
  const hasReplica = ({ id }: SimNode) => partition.replicas.some(({ node }) => node === id);
  const follower = cluster.nodes.find((sim) => sim !== leader && hasReplica(sim)) ?? assert.fail();
  return { cluster, leader, follower, outsider: cluster.nodes.find((sim) => !hasReplica(sim)) };
}

/** A transaction of that node locks the key. Returns what ends it. */
export async function lock(
  t: TestContext,
  cluster: SimCluster,
  sim: SimNode,
  key: string,
): Promise<() => void> {
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  await ask(cluster, sim, transactionWords([["SET", key, "old"], ["DBSIZE"]], NOTHING_WATCHED));
  await pass(cluster, 50);
  const [{ this: commits, arguments: held }] = holds.calls;
  assert(commits instanceof TransactionCommits);
  const holding = commits.hold([key], held[1], Number.POSITIVE_INFINITY);
  await outcomeOf(cluster, "the key is locked", holding);
  const hold = await holding;
  return () => commits.release(hold);
}

/** On one connection. The answers fill the list in the order of the commands. */
export function send(cluster: SimCluster, sim: SimNode, ...commands: string[]): unknown[] {
  const context = newContext();
  const answers: unknown[] = commands.map(() => undefined);
  commands.forEach((command, i) => {
    cluster.submissions.submit(sim, command.split(" "), context, (answer) => {
      answers[i] = answer;
    });
  });
  return answers;
}

export const untilAnswered = (
  cluster: SimCluster,
  answers: readonly unknown[],
  limitMs?: number,
): Promise<void> => until(cluster, "all are answered", () => !answers.includes(undefined), limitMs);
