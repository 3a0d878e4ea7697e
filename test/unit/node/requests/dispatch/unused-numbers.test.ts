/** Numbers that are selected though no keyspace has them: a simulated cluster reads, writes and drops there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import type { RequestContext } from "../../../../../src/node/protocol/database.js";
import { selectNumber } from "../../../../../src/node/protocol/select-number.js";
import { UnusedNumbers } from "../../../../../src/node/requests/dispatch/unused-numbers.js";
import { HandClock } from "../../../../support/hand-clock.js";
import { startedCluster, until } from "../../scenario.js";

function selected(sim: SimNode, number: number): RequestContext {
  const context = newContext();
  assert(sim.node !== undefined && selectNumber(sim.node, context, number));
  return context;
}

/** The answers to commands that are sent at once, in order. */
async function send(
  cluster: SimCluster,
  sim: SimNode,
  context: RequestContext,
  ...lines: string[]
): Promise<unknown[]> {
  const answers: unknown[] = lines.map(() => undefined);
  lines.forEach((line, i) => {
    cluster.submissions.submit(sim, line.split(" "), context, (answer) => {
      answers[i] = answer;
    });
  });
  await until(cluster, `${sim.id} answers`, () => answers.every((answer) => answer !== undefined));
  return answers;
}

const namesOn = (sim: SimNode) => sim.node?.status().keyspaces.map(({ name, number }) => `${name}=${number}`);

test("an unused number reads as empty, and one that is beyond 15 cannot be selected", async () => {
  const cluster = await startedCluster();
  const [first] = cluster.nodes;
  const reads = await send(
    cluster,
    first,
    selected(first, 15),
    "GET k",
    "DBSIZE",
    "KEYS *",
    "DEL k",
    "FLUSHDB",
  );
  assert.deepEqual(reads, [null, 0, [], 0, "OK"]);
  assert.deepEqual(namesOn(first), ["default=0"]);
  assert(first.node !== undefined);
  for (const number of [16, -1]) assert.equal(selectNumber(first.node, newContext(), number), false);
});

test("the first writes of many connections on all nodes make one keyspace, and none is lost", async () => {
  const cluster = await startedCluster();
  const writes = Array.from({ length: 30 }, (_, i) => {
    const sim = cluster.nodes[i % 3];
    return send(cluster, sim, selected(sim, 4), "INCR n", "INCR n");
  });
  const answers = (await Promise.all(writes)).flat() as number[];
  assert.deepEqual(
    answers.sort((a, b) => a - b),
    Array.from({ length: 60 }, (_, i) => i + 1),
  );
  await until(cluster, "all nodes know it", () => cluster.nodes.every((sim) => namesOn(sim)?.length === 2));
  for (const sim of cluster.nodes) assert.deepEqual(namesOn(sim), ["default=0", "db4=4"]);
});

test("commands of one connection keep their order while its keyspace is made", async () => {
  const cluster = await startedCluster();
  const [first] = cluster.nodes;
  const lines = [
    "GET k",
    "SET k 1",
    "GET k",
    "MSET k 2 l 2",
    "DEL l",
    "SET k 3",
    "MGET k l",
    "SET l 4",
    "DBSIZE",
  ];
  const answers = await send(cluster, first, selected(first, 1), ...lines);
  assert.deepEqual(answers, [null, "OK", "1", "OK", 1, "OK", ["3", null], "OK", 2]);
});

test("what was written through one node is read through another at once, which had selected the number before", async () => {
  const cluster = await startedCluster();
  const [first, , third] = cluster.nodes;
  const reader = selected(third, 2);
  for (let i = 0; i < 2; i += 1) {
    assert.deepEqual(await send(cluster, first, selected(first, 2), `SET k ${i}`), ["OK"]);
    assert.deepEqual(await send(cluster, third, reader, "GET k"), [`${i}`]);
  }
});

test("a connection whose keyspace was dropped is told, and one that selects the number anew finds it empty", async () => {
  const cluster = await startedCluster();
  const [first] = cluster.nodes;
  const writer = selected(first, 3);
  await send(cluster, first, writer, "SET k 1");
  first.node?.dropKeyspace("db3").catch(assert.fail);
  await until(cluster, "it is gone", () => namesOn(first)?.length === 1);
  for (const answer of await send(cluster, first, writer, "GET k", "SET k 2")) {
    assert(answer instanceof MinikeyError && answer.code === "KEYSPACE_NOT_FOUND");
    assert.equal(answer.message, "no keyspace has the number 3");
  }
  assert.deepEqual(await send(cluster, first, selected(first, 3), "GET k", "SET k 2", "GET k"), [
    null,
    "OK",
    "2",
  ]);
});

test("without a majority an unused number answers stale reads alone", async () => {
  const cluster = await startedCluster();
  const [first, second, third] = cluster.nodes;
  for (const sim of [second, third]) cluster.crash(sim);
  for (const answer of await send(cluster, first, selected(first, 6), "GET k", "SET k 1")) {
    assert(answer instanceof MinikeyError && answer.outcome === "not-applied", String(answer));
  }
  const stale = { ...selected(first, 6), readLevel: "stale" as const };
  assert.deepEqual(await send(cluster, first, stale, "GET k", "DBSIZE"), [null, 0]);
});

test("a read waits until the node follows the newest map, which may have the number", async () => {
  const made = foundingMap({ members: [], replicas: 1, partitions: 1, valueBytesMax: 1 }).keyspaces[0];
  const isKnown = new Set<number>();
  const numbers = new UnusedNumbers({
    clock: new HandClock(),
    rules: { valueBytesMax: 1, seed: () => 1, nowMs: () => 0 },
    keyspaceByNumber: (number) => (isKnown.has(number) ? made : undefined),
    async catchUp() {
      isKnown.add(5);
      numbers.onMap();
      await Promise.resolve();
    },
    create: () => assert.fail("there is one"),
  });
  const spec = COMMANDS.byName("GET");
  assert(spec !== undefined);
  const startedIn = await new Promise((resolve) => {
    const answer = () => resolve("answered as empty");
    numbers.submit(5, { spec, args: makeArgs(["GET", "k"]), isStale: false, answer, start: resolve });
  });
  assert.equal(startedIn, made);
});
