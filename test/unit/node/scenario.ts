/** Simulated clusters for tests that tell one story: ask, wait for a condition, look. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type ClientLevels, newContext } from "../../../sim/cluster/client.js";
import { SimCluster, type SimNode } from "../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../sim/cluster/cluster-options.js";
import { SeededRandom } from "../../../sim/world/random.js";
import { makeArgs } from "../../../src/commands/types.js";
import { partitionTable } from "../../../src/sharding/partitions.js";
import { slotOfBytes } from "../../../src/sharding/slots.js";

export async function startedCluster(options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  const cluster = new SimCluster({ seed: 1, ...options });
  await cluster.startAll();
  await until(cluster, "the cluster is ready", () => cluster.isReady);
  return cluster;
}

/** No frame and no write of a log is late by chance. A mock would keep each of a million calls. */
export function neverByChance(t: TestContext): void {
  const before = Object.getOwnPropertyDescriptors(SeededRandom.prototype);
  SeededRandom.prototype.chance = () => false;
  t.after(() => Object.defineProperties(SeededRandom.prototype, before));
}

/** Lets time go on until `isTrue`. */
export async function until(
  cluster: SimCluster,
  what: string,
  isTrue: () => boolean,
  limitMs = 30_000,
): Promise<void> {
  const isDone = await cluster.world.run(limitMs, () => isTrue() || cluster.fatal.length > 0);
  assert.deepEqual(cluster.fatal, [], "a node ended");
  assert.deepEqual(cluster.submissions.violations, []);
  assert(isDone, `in ${limitMs} ms it never came that ${what}`);
}

/** Lets time go on until `isOver`, and tells how often each mock was called at most in one turn of a node. */
export async function mostInOneTurn(
  cluster: SimCluster,
  mocks: readonly { callCount(): number }[],
  isOver: () => boolean,
): Promise<number[]> {
  const counts = mocks.map((mock) => ({ mock, before: mock.callCount(), most: 0 }));
  await until(cluster, "it is over", () => {
    for (const count of counts) {
      count.most = Math.max(count.most, count.mock.callCount() - count.before);
      count.before = count.mock.callCount();
    }
    return isOver();
  });
  return counts.map(({ most }) => most);
}

export async function pass(cluster: SimCluster, timeMs: number): Promise<void> {
  await cluster.world.run(timeMs, () => false);
  assert.deepEqual(cluster.fatal, [], "a node ended");
}

/** Lets that time pass, and tells how many elections of partitions were won in it, hand-overs included. */
export async function electionsWithin(cluster: SimCluster, timeMs: number): Promise<number> {
  const countWon = () =>
    cluster.nodes
      .flatMap(({ node }) => [...(node?.measures().elections.values() ?? [])])
      .reduce((a, b) => a + b, 0);
  const before = countWon();
  await pass(cluster, timeMs);
  return countWon() - before;
}

/** From now on the lines to a node carry so much. Tells what is sent there, and the longest wait before a line. */
export function narrowLinesTo({ world, nodes }: SimCluster, sim: SimNode, bytesAMs: number) {
  const lines = { sentBytes: 0, waitMsMax: 0 };
  for (const { id } of nodes.filter((other) => other !== sim)) {
    let freeMs = 0;
    world.network.setBandwidth(id, sim.id, bytesAMs);
    world.network.observers.push((from, { length }, to) => {
      if (from !== id || to !== sim.id) return;
      lines.sentBytes += length;
      lines.waitMsMax = Math.max(lines.waitMsMax, freeMs - world.nowMs);
      freeMs = Math.max(freeMs, world.nowMs) + length / bytesAMs;
    });
  }
  return lines;
}

/** What `sim` answers. */
export async function ask(
  cluster: SimCluster,
  sim: SimNode,
  words: readonly string[],
  levels: ClientLevels = {},
): Promise<unknown> {
  const answers: unknown[] = [];
  cluster.submissions.submit(sim, words, newContext(levels), (answer) => answers.push(answer));
  await until(cluster, `${sim.id} answers ${words.join(" ")}`, () => answers.length > 0);
  return answers[0];
}

/** On one connection to that node. Returns where the replies will be. */
export function pipeline(
  cluster: SimCluster,
  node: number,
  commands: readonly (readonly string[])[],
): unknown[] {
  const replies: unknown[] = [];
  const context = newContext();
  for (const words of commands) {
    cluster.submissions.submit(cluster.nodes[node], words, context, (reply) => replies.push(reply));
  }
  return replies;
}

/** What becomes of a promise, while time goes on. */
export async function outcomeOf(
  cluster: SimCluster,
  what: string,
  promise: Promise<unknown> | undefined,
): Promise<unknown> {
  let outcome: unknown;
  let isOver = false;
  const finish = (result: unknown) => {
    outcome = result;
    isOver = true;
  };
  promise?.then(finish, finish);
  await until(cluster, what, () => isOver, 60_000);
  return outcome;
}

export function partitionOfKey(key: string, partitions: number): number {
  const { bytes } = makeArgs([key]);
  return partitionTable(partitions)[slotOfBytes(bytes, 0, bytes.length)];
}

/** `count` keys that lie in different partitions. */
export function keysApart(partitions: number, count: number, prefix = "key"): string[] {
  const byPartition = new Map<number, string>();
  for (let i = 0; byPartition.size < count; i += 1) {
    const key = `${prefix}${i}`;
    const partition = partitionOfKey(key, partitions);
    if (!byPartition.has(partition)) byPartition.set(partition, key);
  }
  return [...byPartition.values()];
}
