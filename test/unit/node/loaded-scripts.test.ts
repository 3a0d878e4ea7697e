/** What `SCRIPT LOAD` has brought to one node is found by `EVALSHA` on all. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { SimCluster, SimNode } from "../../../sim/cluster/cluster.js";
import { loadLua } from "../../../sim/cluster/node-scripts.js";
import { latin1ToBytes } from "../../../src/core/bytes.js";
import { nodeId } from "../../../src/core/ids.js";
import { listOf } from "../../../src/core/lists.js";
import { LoadedScripts } from "../../../src/node/loaded-scripts.js";
import { LOG_VERSION, SCRIPT_RECEIPTS } from "../../../src/node/replication/log-versions.js";
import { HandClock } from "../../support/hand-clock.js";
import { replies } from "./connections.js";
import { pass, startedCluster, until } from "./scenario.js";

before(loadLua);

async function load(cluster: SimCluster, sim: SimNode, source: string): Promise<string> {
  const [name] = await replies(cluster, sim, [["SCRIPT", "LOAD", source]]);
  await pass(cluster, 50);
  return String(name);
}

const run = async (cluster: SimCluster, sim: SimNode, name: string): Promise<unknown> =>
  (await replies(cluster, sim, [["EVALSHA", name, "0"]]))[0];

test("a script that one node has loaded runs on the others, also when that one is gone", async () => {
  const cluster = await startedCluster();
  const [first, ...others] = cluster.nodes;
  const name = await load(cluster, first, "return 42");
  cluster.crash(first);
  for (const other of others) assert.equal(await run(cluster, other, name), 42);
});

test("SCRIPT LOAD is answered when the other nodes have the script", async () => {
  const cluster = await startedCluster({ distanceMs: 30 });
  await pass(cluster, 1_000);
  const [name] = await replies(cluster, cluster.nodes[0], [["SCRIPT", "LOAD", "return 47"]]);
  for (const { node } of cluster.nodes) assert.equal(node?.scripts?.has(String(name)), true);
});

test("pipelined loads wait for the other nodes together, and one inside MULTI is answered with its name", async () => {
  const cluster = await startedCluster({ distanceMs: 30 });
  await pass(cluster, 1_000);
  const [first] = cluster.nodes;
  const command = ["SCRIPT", "LOAD", "return 48"];
  const name = await load(cluster, first, command[2]);
  const startMs = cluster.world.nowMs;
  const names = await replies(
    cluster,
    first,
    listOf(50, () => command),
  );
  assert.deepEqual(new Set(names), new Set([name]));
  assert.ok(cluster.world.nowMs - startMs < 300);
  const answers = await replies(cluster, first, [["MULTI"], command, ["EVALSHA", name, "0"], ["EXEC"]]);
  assert.deepEqual(answers.at(-1), [name, 48]);
});

test("a node that hangs holds up one SCRIPT LOAD, and is waited for again when it is back", async () => {
  const cluster = await startedCluster({ distanceMs: 5 });
  const { world, nodes } = cluster;
  await pass(cluster, 1_000);
  const timeOfLoads = async (count: number) => {
    const startMs = world.nowMs;
    for (let i = 0; i < count; i += 1) await replies(cluster, nodes[0], [["SCRIPT", "LOAD", `return ${i}`]]);
    return world.nowMs - startMs;
  };
  for (let time = 0; time < 2; time += 1) {
    nodes[2].process?.pause();
    const tookMs = await timeOfLoads(10);
    assert.ok(tookMs >= 500 && tookMs < 1_000, `${tookMs} ms`);
    nodes[2].process?.resume();
    await pass(cluster, 1_000);
  }
});

test("it outlasts a restart of all nodes, one after the other", async () => {
  const cluster = await startedCluster();
  const name = await load(cluster, cluster.nodes[0], "return 43");
  for (const sim of cluster.nodes) {
    cluster.crash(sim);
    await pass(cluster, 500);
    cluster.startSoon(sim);
    await until(cluster, "it is ready", () => sim.node?.status().ready === true);
    await pass(cluster, 50);
    assert.equal(await run(cluster, sim, name), 43);
  }
});

test("SCRIPT FLUSH is about one node, and what is loaded again reaches it again", async () => {
  const cluster = await startedCluster();
  const [first, second] = cluster.nodes;
  const name = await load(cluster, first, "return 44");
  await replies(cluster, first, [["SCRIPT", "FLUSH"]]);
  assert.match(String(await run(cluster, first, name)), /No matching script/);
  assert.equal(await run(cluster, second, name), 44);
  await load(cluster, second, "return 44");
  assert.equal(await run(cluster, first, name), 44);
});

test("what all nodes have flushed does not come back with a node that starts", async () => {
  const cluster = await startedCluster();
  const [first] = cluster.nodes;
  const name = await load(cluster, first, "return 45");
  for (const sim of cluster.nodes) await replies(cluster, sim, [["SCRIPT", "FLUSH"]]);
  cluster.crash(first);
  cluster.startSoon(first);
  await pass(cluster, 3_000);
  assert.match(String(await run(cluster, first, name)), /No matching script/);
});

test("a node that the first cannot reach gets it from another", async () => {
  const cluster = await startedCluster();
  const [first, , third] = cluster.nodes;
  await pass(cluster, 1_000);
  cluster.world.network.cut(first.id, third.id);
  const name = await load(cluster, first, "return 46");
  assert.equal(third.node?.scripts?.has(name), true);
});

function withPeer() {
  const sent: number[] = [];
  const link = { isUp: true };
  const send = (_peer: unknown, parts: readonly Uint8Array[]) => link.isUp && sent.push(parts[1].length) > 0;
  const scripts = new LoadedScripts({ clock: new HandClock(), transport: { send } });
  return { scripts, peer: nodeId("n2"), sent, link };
}

test("a node of version 0.1.0 is sent none, and another each of them once", async () => {
  const { scripts, peer, sent } = withPeer();
  scripts.onReport(peer, undefined);
  await scripts.passOn("a", latin1ToBytes("return 1"));
  assert.equal(sent.length, 0);
  for (let i = 0; i < 2; i += 1) scripts.onReport(peer, LOG_VERSION);
  assert.equal(sent.length, 1);
});

test("a node that knows no receipts is sent the script alone, and is not waited for", async () => {
  const { scripts, peer, sent } = withPeer();
  scripts.onReport(peer, SCRIPT_RECEIPTS - 1);
  await scripts.passOn("a", latin1ToBytes("return 1"));
  assert.equal(sent.length, 1);
});

test("a node that is held at an earlier version is asked all the same, and waited for until it is gone", async () => {
  const { scripts, peer, sent } = withPeer();
  scripts.onReport(peer, SCRIPT_RECEIPTS - 1, SCRIPT_RECEIPTS);
  const passed = scripts.passOn("a", latin1ToBytes("return 1"));
  assert.equal(sent.length, 2);
  scripts.onDown(peer);
  await passed;
});

test("a peer that could not be sent one gets the latest 8 MiB after its next report", async () => {
  const { scripts, peer, sent, link } = withPeer();
  scripts.onReport(peer, LOG_VERSION);
  link.isUp = false;
  for (let i = 0; i < 20; i += 1) {
    await scripts.passOn("again", latin1ToBytes("return 1"));
    await scripts.passOn(`${i}`, latin1ToBytes("-".repeat(1_000_000)));
  }
  link.isUp = true;
  scripts.onReport(peer, LOG_VERSION);
  assert.deepEqual([sent.length, sent.filter((sizeBytes) => sizeBytes < 100).length], [9, 1]);
});
