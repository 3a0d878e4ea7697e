/** What clients do to a whole keyspace while it is split: records are loaded, writes pipelined, and all keys removed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkTables } from "../../../sim/checks/replicas.js";
import { newContext } from "../../../sim/cluster/client.js";
import { keyspaceOf } from "../../../src/core/ids.js";
import { Sessions } from "../../../src/node/partition/sessions.js";
import { Handover } from "../../../src/node/requests/handover.js";
import { recordsOf } from "../../support/records.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster, until } from "./scenario.js";

/** `send` gives the commands of one connection, the last of which loads `keys`; all of them lie in one partition of two. */
async function loadWhileSplit(
  send: (number: number, load: readonly string[]) => readonly (readonly string[])[],
) {
  const cluster = await startedCluster({ nodes: 1, partitions: 2, storage: "model" });
  const [first] = cluster.nodes;
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 8)), undefined);
  const stored: string[] = [];
  let refused = 0;
  let open = 0;
  const isTakenOver = () => first.node?.clusterMap.keyspaces[0].partitions === 8;
  for (let number = 1; !isTakenOver(); number += 1) {
    const some = Array.from({ length: 16 }, (_, i) => `key${number}-${i}`);
    const keys = some.filter((key) => partitionOfKey(key, 2) === 0);
    const commands = send(number, ["KV.LOAD", keys[0], recordsOf(...keys.map((key) => [key, "v"] as const))]);
    const context = newContext();
    commands.forEach((words, i) => {
      open += 1;
      cluster.submissions.submit(first, words, context, (answer) => {
        open -= 1;
        if (i < commands.length - 1) return;
        if (answer === keys.length) stored.push(...keys);
        else refused += 1;
      });
    });
    await cluster.world.run(1, () => false);
  }
  await until(cluster, "all is answered", () => open === 0);
  checkTables(cluster);
  assert(stored.length > 0 && refused > 0);
  const values = await ask(cluster, first, ["MGET", ...stored]);
  assert.deepEqual(new Set(values as string[]), new Set(["v"]));
}

test("records that a client loads with numbers", async () => {
  await loadWhileSplit((number, load) => [["ONCE", "1_load", `${number}`, ...load]]);
});

test("records that wait for a write in several partitions", async () => {
  await loadWhileSplit((_, load) => [["MSET", "a", "1", "b", "1", "c", "1", "d", "1"], load]);
});

test("what a connection sends while partitions take over counts, so that it pauses when that is much", async () => {
  const cluster = await startedCluster({ nodes: 1, partitions: 2, storage: "model" });
  const [first] = cluster.nodes;
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 8)), undefined);
  const isTakenOver = () => first.node?.clusterMap.keyspaces[0].partitions === 8;
  // Something is always under way.
  while (!isTakenOver()) {
    cluster.submissions.submit(first, ["SET", "a", "1"], newContext(), () => undefined);
    await cluster.world.run(1, isTakenOver);
  }
  const context = newContext();
  let isAnswered = false;
  cluster.submissions.submit(first, ["SET", "b", "v".repeat(5_000)], context, () => {
    isAnswered = true;
  });
  assert((context.order?.keptBytes ?? 0) > 5_000);
  await until(cluster, "it is answered", () => isAnswered);
  assert.equal(context.order?.keptBytes, 0);
});

test("keys that are removed all at once when they were copied already do not come back", async () => {
  const cluster = await startedCluster({ nodes: 1, partitions: 2, storage: "model" });
  const [first] = cluster.nodes;
  const keys = keysApart(8, 8);
  for (const key of keys) await ask(cluster, first, ["SET", key, "old"]);
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 8)), undefined);
  const [, { id }] = first.node?.clusterMap.keyspaces ?? [];
  const copies = () =>
    [...(first.diskEngine?.groups.values() ?? [])].filter(({ group }) => keyspaceOf(group) === id);
  await until(cluster, "all is copied", () =>
    copies().every((group) => group.captureTables().data.size === 1),
  );
  assert.equal(await ask(cluster, first, ["FLUSHDB"]), "OK");
  assert.equal(await ask(cluster, first, ["SET", keys[0], "new"]), "OK");
  assert.equal(first.node?.clusterMap.keyspaces[0].partitions, 2, "nothing has taken over yet");
  await until(cluster, "it is split", () => first.node?.clusterMap.keyspaces.length === 1);
  const values = await ask(cluster, first, ["MGET", ...keys]);
  assert.deepEqual(values, ["new", ...keys.slice(1).map(() => null)]);
});

test("the writes of a pipeline that meets a sealed partition are carried out once each, and in order", async (t) => {
  const stops = t.mock.method(Sessions.prototype, "closeOrigin").mock;
  const rests = t.mock.method(Handover.prototype, "takeRest").mock;
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first] = cluster.nodes;
  const leader = first.node?.status().partitions[0].leader;
  const origin = cluster.nodes.findLast(({ id }) => id !== leader) ?? assert.fail();
  // It hears late that others have taken over, and goes on sending to the old partition.
  for (const { id } of cluster.nodes.filter((sim) => sim !== origin))
    cluster.world.network.setDistance(origin.id, id, 60);
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 2)), undefined);
  const keys = keysApart(2, 2);
  const context = newContext();
  const answers: unknown[][] = keys.map(() => []);
  const isSentOn = () => rests.calls.some(({ result = [] }) => result.length > keys.length);
  let sent = 0;
  while (!isSentOn()) {
    assert(sent < 5_000, "no writes were sent on to the new partitions");
    const turn = sent;
    keys.forEach((key, i) => {
      cluster.submissions.submit(origin, ["INCR", key], context, (answer) => {
        answers[i][turn] = answer;
      });
    });
    sent += 1;
    await pass(cluster, 2);
  }
  await until(cluster, "all is answered", () => answers.flat().length === sent * keys.length);
  assert(stops.callCount() > 0, "a batch was stopped");
  const counts = Array.from({ length: sent }, (_, i) => i + 1);
  assert.deepEqual(answers, [counts, counts]);
  assert.deepEqual(await ask(cluster, first, ["MGET", ...keys]), [`${sent}`, `${sent}`]);
});
