/** A node that stands still for longer than a request's time, with requests under way: their answers wait for it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLevels, newContext } from "../../../sim/cluster/client.js";
import type { SimCluster } from "../../../sim/cluster/cluster.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { nodeId } from "../../../src/core/ids.js";
import { Congestion } from "../../../src/node/cluster/congestion.js";
import { HandClock } from "../../support/hand-clock.js";
import { eventualCluster } from "./eventual/eventual-cluster.js";
import { keysApart, neverByChance, pass, until } from "./scenario.js";

const STILL_MS = 5_000;
/** Between the first node and the others: its requests have left when it stops, and no answer has come. */
const DISTANCE_MS = 100;
const KEYS = keysApart(3, 3);

/** Each command on a connection of its own. */
async function answersAfterStandstill(
  cluster: SimCluster,
  commands: readonly (readonly string[])[],
  levels: ClientLevels,
  meanwhile?: () => void,
): Promise<unknown[]> {
  const [still, ...others] = cluster.nodes;
  await pass(cluster, 3_000);
  for (const { id } of others) cluster.world.network.setDistance(still.id, id, DISTANCE_MS);
  const answers: unknown[] = [];
  for (const words of commands)
    cluster.submissions.submit(still, words, newContext(levels), (answer) => answers.push(answer));
  await pass(cluster, DISTANCE_MS / 2);
  assert.deepEqual(answers, []);
  still.process?.pause();
  meanwhile?.();
  await pass(cluster, STILL_MS);
  still.process?.resume();
  await until(cluster, "all are answered", () => answers.length === commands.length, 6_000);
  return answers;
}

const ofEachKey = (name: string, ...rest: string[]) => KEYS.map((key) => [name, key, ...rest]);

for (const [what, commands, levels, isEventual, answer] of [
  ["writes", ofEachKey("INCR"), {}, false, 1],
  ["reads", ofEachKey("EXISTS"), {}, false, 0],
  ["an MSET over partitions", [["MSET", ...KEYS.flatMap((key) => [key, "v"])]], {}, false, "OK"],
  [
    "an MSET at level all",
    [["MSET", ...KEYS.flatMap((key) => [key, "v"])]],
    { writeLevel: "all" },
    false,
    "OK",
  ],
  ["an MSETNX over partitions", [["MSETNX", ...KEYS.flatMap((key) => [key, "v"])]], {}, false, 1],
  ["eventual writes at quorum", ofEachKey("SET", "v"), { writeLevel: "quorum" }, true, "OK"],
  ["eventual reads at quorum", ofEachKey("EXISTS"), { readLevel: "quorum" }, true, 0],
] as const) {
  test(`a node that has stood still answers ${what} late, and without an error`, async (t) => {
    neverByChance(t);
    const { cluster, keyspace } = await eventualCluster(3, { partitions: 3 });
    const answers = await answersAfterStandstill(
      cluster,
      commands,
      isEventual ? { ...levels, keyspace } : levels,
    );
    assert.deepEqual(
      answers,
      commands.map(() => answer),
    );
  });
}

test("it gives up all the same when no answer comes", async (t) => {
  neverByChance(t);
  const { cluster } = await eventualCluster(3, { partitions: 3 });
  const pauseOthers = () => {
    for (const { process } of cluster.nodes.slice(1)) process?.pause();
  };
  const answers = await answersAfterStandstill(cluster, ofEachKey("INCR"), {}, pauseOthers);
  assert(answers.every((answer) => answer instanceof MinikeyError));
});

test("it knows so before its next tick, as input may be read first; a slow start is no standstill", () => {
  const clock = new HandClock();
  const transport = { arrivedBytes: () => 0, send: () => true };
  const parts = { self: nodeId("n1"), clock, transport, members: () => [], onCongested: () => undefined };
  const congestion = new Congestion(parts);
  clock.advance(STILL_MS);
  congestion.tick();
  assert.equal(congestion.hasJustStoodStill, false);
  clock.advance(STILL_MS);
  assert.equal(congestion.hasJustStoodStill, true);
});
