/** WAIT on whole simulated nodes, whose keyspaces come and go. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster } from "../../../../sim/cluster/cluster.js";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { nodeId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { Requests } from "../../../../src/node/requests/requests.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { replies } from "../../node/connections.js";
import { ask, keysApart, outcomeOf, pass, startedCluster } from "../../node/scenario.js";

test("WAIT counts for a number that has got its keyspace by a write, and not for one that was dropped", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  await pass(cluster, 500);
  const say = async (line: string) =>
    await outcomeOf(cluster, line, connection.send(line.split(" "), 60_000));
  for (const line of ["SELECT 4", "SET k v", "CONSISTENCY WRITE all", "SELECT 0", "SET k v"]) {
    assert.equal(await say(line), "OK");
  }
  assert.equal(await say("WAIT 1 0"), 1);
  const { name } = cluster.nodes[0].node?.clusterMap.keyspaces[1] ?? assert.fail();
  await outcomeOf(cluster, "it is dropped", cluster.nodes[0].node?.dropKeyspace(name));
  await pass(cluster, 500);
  assert.equal(await say("WAIT 1 0"), 2);
});

test("WAIT has nothing to wait for where the keyspace that was written to is not there", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const lines = ["SELECT 5", "DEL k", "SELECT 0", "WAIT 2 0"].map((line) => line.split(" "));
  assert.deepEqual(await replies(cluster, cluster.nodes[0], lines), ["OK", 0, "OK", 2]);
});

test("WAIT waits for the write before it that makes the keyspace of its number", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const lines = ["SELECT 4", "SET k v", "WAIT 2 0"].map((line) => line.split(" "));
  assert.deepEqual(await replies(cluster, cluster.nodes[0], lines), ["OK", "OK", 2]);
});

test("WAIT does not count on level all for a write that one replica has not confirmed", {
  skip: IN_SHORT_RUNS,
}, async () => {
  for (const write of [["SET k v"], ["MULTI", "SET k v", "EXEC"], ["MSET a 1 b 2 c 3"]]) {
    const cluster = await startedCluster();
    await pass(cluster, 5_000);
    cluster.crash(cluster.nodes[2]);
    await pass(cluster, 3_000);
    const lines = ["CONSISTENCY WRITE all", ...write, "WAIT 2 500"].map((line) => line.split(" "));
    const [written, count] = (await replies(cluster, cluster.nodes[0], lines)).slice(-2);
    assert.match(String(written), /not all replicas have confirmed/);
    assert.equal(count, 1);
  }
});

/** One connection, for pipelines that each begin when the last is answered. */
async function connected(cluster: SimCluster) {
  await pass(cluster, 5_000);
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  await pass(cluster, 500);
  const send = (line: string) => connection.send(line.split(" "), 60_000);
  return async (...lines: string[]) => await outcomeOf(cluster, lines[0], Promise.all(lines.map(send)));
}

const EVENTUAL = { name: "e", storage: "disk", consistency: "eventual", partitions: 1 } as const;

test("nor does such a write lower the count of another keyspace", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  const [{ node }, , third] = cluster.nodes;
  await outcomeOf(cluster, "it is made", node?.createKeyspace(EVENTUAL));
  await pass(cluster, 3_000);
  await say("SELECT 1", "CONSISTENCY WRITE all", "SET a 1", "SELECT 0");
  cluster.crash(third);
  assert.match(String(await say("SET b 1")), /not all replicas have confirmed/);
  await outcomeOf(cluster, "it starts", cluster.start(third));
  assert.deepEqual(await say("WAIT 2 0"), [2]);
});

test("nor that of a keyspace which the connection has made by writing", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  await say("SELECT 4", "CONSISTENCY WRITE all", "SET a 1");
  await outcomeOf(cluster, "it is made", cluster.nodes[0].node?.createKeyspace(EVENTUAL));
  await pass(cluster, 3_000);
  cluster.nodes[2].process!.pause();
  assert.match(String(await say("SELECT 1", "SET b 1")), /^OK,.*replicas/);
  const beganMs = cluster.world.nowMs;
  assert.deepEqual(await say("WAIT 2 5000"), [0]);
  assert.ok(cluster.world.nowMs - beganMs < 100, `${cluster.world.nowMs - beganMs} simulated ms`);
});

test("WAIT doubts a transaction that was begun before its number had a keyspace", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  await say("SELECT 4", "CONSISTENCY WRITE all", "SET a 1", "MULTI", "SET b 1");
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 3_000);
  assert.match(String(await say("EXEC")), /not all replicas have confirmed/);
  assert.deepEqual(await say("WAIT 2 500"), [1]);
});

test("WAIT does not count on level quorum for an eventual write that has not reached one", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  const [{ node }, ...others] = cluster.nodes;
  await outcomeOf(cluster, "it is made", node?.createKeyspace(EVENTUAL));
  await pass(cluster, 3_000);
  await say("SELECT 1", "CONSISTENCY WRITE quorum");
  assert.deepEqual(await say("SET a 1", "WAIT 1 0"), ["OK", 1]);
  for (const other of others) other.process!.pause();
  const [written, count] = (await say("SET a 2", "WAIT 1 500")) as unknown[];
  assert.ok(written instanceof Error);
  assert.equal(count, 0);
});

test("clients in WAIT cost no more than one while a node is away, and are answered when it is back", async (t) => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const [own, , third] = cluster.nodes;
  cluster.crash(third);
  await pass(cluster, 3_000);
  const connections = new RedisConnections(cluster);
  connections.heal();
  const clients = listOf(100, () => connections.open(own));
  await pass(cluster, 500);
  const waits = clients.map(async (client, i) => {
    await client.send(["SET", `k${i}`, "v"], 60_000);
    return await client.send(["WAIT", "2", i === 0 ? "2000" : "0"], 60_000);
  });
  await pass(cluster, 1_000);
  const status = t.mock.method(own.node ?? assert.fail(), "status");
  await pass(cluster, 2_000);
  assert.ok(status.mock.callCount() < clients.length, `${status.mock.callCount()} looks at the cluster`);
  status.mock.restore();
  await outcomeOf(cluster, "it starts", cluster.start(third));
  const counts = await outcomeOf(cluster, "all are answered", Promise.all(waits));
  assert.deepEqual(counts, [1, ...listOf(clients.length - 1, () => 2)]);
});

test("WAIT counts FLUSHALL in keyspaces that are not selected", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  cluster.nodes[2].process!.pause();
  assert.deepEqual(await say("SELECT 5", "FLUSHALL", "SELECT 0", "WAIT 2 100"), ["OK", "OK", "OK", 1]);
});

test("a WAIT that a majority satisfies holds up no pipeline, whatever was waited for before", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  const say = await connected(cluster);
  await say("SELECT 4", "SET a 1", "SELECT 5", "DEL a", "SELECT 0", "SET a 1", "WAIT 2 0");
  const beganMs = cluster.world.nowMs;
  await say(...Array.from({ length: 300 }, () => ["SET a 1", "WAIT 1 0"]).flat());
  assert.ok(cluster.world.nowMs - beganMs < 100, `${cluster.world.nowMs - beganMs} simulated ms`);
});

test("WAIT for more than a majority waits for all replicas, but not beyond its time, nor inside MULTI", async () => {
  const cluster = await startedCluster();
  const [node, , third] = cluster.nodes;
  await pass(cluster, 5_000);
  const lines = (...all: string[]) =>
    replies(
      cluster,
      node,
      all.map((line) => line.split(" ")),
    );
  assert.deepEqual(await lines("MSET a 1 b 2 c 3", "WAIT 2 0", "WAIT 9 100"), ["OK", 2, 2]);
  assert.deepEqual((await lines("MULTI", "SET a 1", "WAIT 2 0", "EXEC")).at(-1), ["OK", 1]);
  cluster.crash(third);
  await pass(cluster, 3_000);
  const beganMs = cluster.world.nowMs;
  assert.deepEqual(await lines("SET a 2", "WAIT 1 0", "WAIT 2 700"), ["OK", 1, 1]);
  assert.equal(Math.floor((cluster.world.nowMs - beganMs) / 100), 7);
});

/** A client of the first node has written, and waits for the third, which is down. */
async function waitingForAbsent() {
  const cluster = await startedCluster({ partitions: 1 });
  const [node, , third] = cluster.nodes;
  await pass(cluster, 5_000);
  cluster.crash(third);
  await pass(cluster, 3_000);
  const connections = new RedisConnections(cluster);
  connections.heal();
  const [client, other] = [connections.open(node), connections.open(node)];
  await pass(cluster, 500);
  const say = (on: typeof client, line: string) =>
    outcomeOf(cluster, line, on.send(line.split(" "), 600_000));
  const id = String(await say(client, "CLIENT ID"));
  await say(client, "SET a 1");
  const answer = client.send(["WAIT", "2", "0"], 600_000);
  await pass(cluster, 10_000);
  const countBlocked = async () =>
    /blocked_clients:(\d+)/.exec(String(await say(other, "INFO clients")))?.[1];
  assert.equal(await countBlocked(), "1");
  const answered = () => outcomeOf(cluster, "WAIT is answered", answer);
  return {
    cluster,
    third,
    client,
    id,
    answered,
    countBlocked,
    sayBeside: (line: string) => say(other, line),
  };
}

test("WAIT without a timeout lasts until a node that was down is back, and has the write", async () => {
  const { cluster, third, answered, countBlocked } = await waitingForAbsent();
  await outcomeOf(cluster, "it starts", cluster.start(third));
  assert.deepEqual([await answered(), await countBlocked()], [2, "0"]);
});

test("CLIENT UNBLOCK ends a WAIT with its count, or with an error", async () => {
  for (const [reason, expected] of [
    ["TIMEOUT", /^1$/],
    ["ERROR", /unblocked via CLIENT UNBLOCK/],
  ] as const) {
    const { id, answered, sayBeside } = await waitingForAbsent();
    assert.equal(await sayBeside(`CLIENT UNBLOCK ${id} ${reason}`), 1);
    assert.match(String(await answered()), expected);
  }
});

test("nothing waits on for a client that goes during WAIT", async () => {
  const { cluster, client, countBlocked } = await waitingForAbsent();
  client.close();
  await pass(cluster, 500);
  assert.equal(await countBlocked(), "0");
});

test("WAIT writes nothing where there is nothing to confirm", async (t) => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const barriers = t.mock.method(Requests.prototype, "writeBarrier").mock;
  const lines = ["WAIT 2 0", "SET a 1", "WAIT 1 0", "WAIT 2 0", "WAIT 2 0", "SET a 2", "WAIT 1 0"];
  const answers = await replies(
    cluster,
    cluster.nodes[0],
    lines.map((line) => line.split(" ")),
  );
  assert.deepEqual([answers, barriers.callCount()], [[2, "OK", 1, 2, 2, "OK", 1], 1]);
});

test("WAIT for a replica that stands still holds up nobody's transactions", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster();
  const [node, , third] = cluster.nodes;
  await pass(cluster, 5_000);
  third.process!.pause();
  await pass(cluster, 1_500);
  const [a, b] = keysApart(3, 2);
  assert.deepEqual(
    await replies(cluster, node, [
      ["SET", a, "1"],
      ["WAIT", "2", "10"],
    ]),
    ["OK", 1],
  );
  for (let i = 0; i < 70; i += 1) {
    const beganMs = cluster.world.nowMs;
    await ask(cluster, node, ["MSET", a, "2", b, "2"]);
    assert.ok(cluster.world.nowMs - beganMs < 300, `MSET ${i} took ${cluster.world.nowMs - beganMs} ms`);
  }
});

test("WAIT does not count a replica whose disk lacks the write", async () => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const leader = cluster.nodes.find(
    ({ node }) => node?.status().partitions[0].leader === node?.status().nodeId,
  )!;
  const slow = cluster.nodes.find((other) => other !== leader)!;
  slow.process!.pause();
  cluster.world.schedule(400, () => slow.process!.resume());
  const lines = ["SET a 1", "RESET", "WAIT 2 100", "WAIT 2 0"].map((line) => line.split(" "));
  assert.deepEqual(await replies(cluster, leader, lines), ["OK", "RESET", 1, 2]);
});

test("WAIT does not wait for a learner whose node is away", async (t) => {
  const cluster = await startedCluster({ partitions: 1 });
  await pass(cluster, 5_000);
  const node = cluster.nodes[0].node ?? assert.fail();
  const status = node.status();
  const away = { ...status.members[0], id: nodeId("away"), state: "inactive" } as const;
  const partitions = status.partitions.map((one) => ({
    ...one,
    replicas: [...one.replicas, { ...one.replicas[0], node: away.id, role: "learner" } as const],
  }));
  t.mock.method(node, "status", () => ({ ...status, members: [...status.members, away], partitions }));
  const commands = [
    ["SET", "a", "1"],
    ["WAIT", "3", "700"],
  ];
  assert.deepEqual(await replies(cluster, cluster.nodes[0], commands), ["OK", 2]);
});
