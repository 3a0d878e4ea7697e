/** What tools ask about keys and clients costs no more for large values, long keys or long arguments. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../sim/cluster/client.js";
import { Glob } from "../../../src/commands/glob/glob.js";
import { makeArgs } from "../../../src/commands/types.js";
import { StoreView } from "../../../src/node/partition/store-view.js";
import { replies } from "./connections.js";
import { eventualCluster } from "./eventual/eventual-cluster.js";
import { ask, pass, startedCluster } from "./scenario.js";

const ALONE = { nodes: 1, replicas: 1 };

/** A node with a hundred keys that differ only at their ends. */
async function withLongKeys() {
  const cluster = await startedCluster(ALONE);
  const [sim] = cluster.nodes;
  const keys = Array.from({ length: 100 }, (_, i) => `{a}${"p".repeat(980)}${i}`);
  await ask(cluster, sim, ["MSET", ...keys.flatMap((key) => [key, "v"])]);
  return { cluster, sim, keys };
}

test("EXISTS, TYPE and TTL read no value", async (t) => {
  const cluster = await startedCluster(ALONE);
  const [sim] = cluster.nodes;
  await ask(cluster, sim, ["SET", "k", "v", "EX", "1000"]);
  const values = t.mock.method(StoreView.prototype, "peek").mock;
  const answers = await replies(
    cluster,
    sim,
    ["EXISTS", "TYPE", "TTL"].map((name) => [name, "k"]),
  );
  assert.deepEqual([answers, values.callCount()], [[1, "string", 1000], 0]);
});

test("RANDOMKEY passes over what all keys have in common", async (t) => {
  const { cluster, sim, keys } = await withLongKeys();
  const seeks = t.mock.method(StoreView.prototype, "keys").mock;
  assert.ok(keys.includes((await ask(cluster, sim, ["RANDOMKEY"])) as string));
  assert.ok(seeks.callCount() < 100, `${seeks.callCount()} seeks`);
});

test("a part of a listing ends early when its pattern is costly, and all is found", async (t) => {
  const { cluster, sim, keys } = await withLongKeys();
  const matches = t.mock.method(Glob.prototype, "matches").mock;
  const walks = t.mock.method(StoreView.prototype, "keys").mock;
  await ask(cluster, sim, ["KEYS", "*"]);
  const plainWalks = walks.callCount();
  assert.deepEqual(await ask(cluster, sim, ["KEYS", `*${"?".repeat(480)}77*`]), [keys[77]]);
  assert.equal(matches.callCount(), 200);
  assert.ok(walks.callCount() - plainWalks >= plainWalks + 4, `${walks.callCount()} walks`);
});

test("a listing that nobody waits for is not begun", async (t) => {
  const { cluster, keyspace } = await eventualCluster(1, ALONE);
  for (const levels of [{}, { keyspace }]) await ask(cluster, cluster.nodes[0], ["SET", "k", "v"], levels);
  const matches = t.mock.method(Glob.prototype, "matches").mock;
  const answers: unknown[] = [];
  for (const context of [newContext(), newContext({ keyspace })]) {
    const sink = { isAbandoned: true, onReply: (reply: unknown) => void answers.push(reply) };
    cluster.nodes[0].node?.submit(makeArgs(["KEYS", "*"]), context, sink);
  }
  await pass(cluster, 1_000);
  assert.deepEqual([answers, matches.callCount()], [[null, null], 0]);
});

test("CLIENT LIST has each client once, with names of a kilobyte at most", async () => {
  const cluster = await startedCluster(ALONE);
  const long = "n".repeat(1_025);
  const [name, library, list] = await replies(cluster, cluster.nodes[0], [
    ["CLIENT", "SETNAME", long],
    ["CLIENT", "SETINFO", "LIB-NAME", long],
    ["CLIENT", "LIST", "ID", "1", "1", "1"],
  ]);
  assert.match(String(name), /Client names cannot be longer than 1024 bytes/);
  assert.match(String(library), /LIB-NAME cannot be longer than 1024 bytes/);
  assert.equal(String(list).match(/^id=/gm)?.length, 1);
});
