/** Who is served first, where a later client is nearer to the key's leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { Lines } from "../../../../src/node/waiting/lines.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../scenario.js";

const leaderIn = (cluster: SimCluster, { node }: SimNode): SimNode | undefined =>
  cluster.nodes.find(({ id }) =>
    node?.status().partitions.some((it) => it.keyspace === 0 && it.leader === id),
  );

async function started() {
  const cluster = await startedCluster({ partitions: 1, storage: "model", distanceMs: 10, skewMs: 0 });
  const leader = leaderIn(cluster, cluster.nodes[0]) ?? assert.fail();
  const followers = cluster.nodes.filter((sim) => sim !== leader);
  const connections = new RedisConnections(cluster);
  connections.heal();
  /** The nodes of those that have got something. */
  const served: SimNode[] = [];
  const wait = async (sim: SimNode, command: string) => {
    const reply = connections.open(sim).send(command.split(" "), Number.POSITIVE_INFINITY);
    reply.then(() => served.push(sim), assert.ifError);
    await pass(cluster, 1_200);
  };
  return { cluster, leader, followers, connections, served, wait };
}

for (const [pop, push] of [
  ["BLMPOP 0 1 q LEFT COUNT 10", "RPUSH q a b c"],
  ["BZMPOP 0 1 q MIN COUNT 10", "ZADD q 1 a 2 b 3 c"],
]) {
  test(`the first that waits in ${pop} gets all that it asks for`, async () => {
    const { cluster, leader, followers, served, wait } = await started();
    for (const sim of [followers[0], leader]) await wait(sim, pop);
    await ask(cluster, leader, push.split(" "));
    await pass(cluster, 3_000);
    assert.deepEqual(
      served.map(({ id }) => id),
      [followers[0].id],
    );
  });
}

test("a new leader calls its own client only when it has heard of those that waited longer", async (t) => {
  const { cluster, leader, followers, served, wait } = await started();
  // Whichever of the two leads next: the client of the other one has waited longer for one of the keys.
  for (const [i, sim] of followers.entries()) await wait(sim, `BLPOP q${i} 0`);
  for (const [i, sim] of followers.entries()) await wait(sim, `BLPOP q${1 - i} 0`);
  // The elements are there when the next leader begins, and the old one has called nobody.
  t.mock.method(Lines.prototype, "callNext", () => undefined);
  for (const key of ["q0", "q1"]) await ask(cluster, leader, ["RPUSH", key, "x"]);
  await pass(cluster, 100);
  cluster.crash(leader);
  t.mock.restoreAll();
  await until(cluster, "two are served", () => served.length === 2);
  assert.deepEqual(new Set(served), new Set(followers));
});

for (const i of [0, 1]) {
  test(`a client that comes while there is no leader is behind one that waits on follower ${i}`, async (t) => {
    const { cluster, leader, followers, served, wait } = await started();
    await wait(followers[i], "BLPOP q 0");
    t.mock.method(Lines.prototype, "callNext", () => undefined);
    await ask(cluster, leader, ["RPUSH", "q", "x"]);
    await pass(cluster, 100);
    cluster.crash(leader);
    t.mock.restoreAll();
    await pass(cluster, 30);
    await wait(followers[1 - i], "BLPOP q 0");
    assert(served.length === 1 && served[0] === followers[i]);
  });
}

test("a consumer that waits in a database without a keyspace is told at once that there is no group", async () => {
  const { cluster, leader, connections } = await started();
  const connection = connections.open(leader);
  await outcomeOf(cluster, "it is selected", connection.send(["SELECT", "7"]));
  const reply = connection.send("XREADGROUP GROUP g c BLOCK 0 STREAMS s >".split(" "));
  assert.match(
    String(await outcomeOf(cluster, "it is answered", reply)),
    /No such key 's' or consumer group/,
  );
});

test("a client that began to wait before its database had a keyspace is told when that is dropped", async () => {
  const { cluster, leader, connections } = await started();
  const [waiting, other] = [connections.open(leader), connections.open(leader)];
  for (const it of [waiting, other]) await outcomeOf(cluster, "it is selected", it.send(["SELECT", "7"]));
  const reply = waiting.send(["BLPOP", "q", "0"], Number.POSITIVE_INFINITY);
  await pass(cluster, 100);
  await outcomeOf(cluster, "it is made", other.send(["SET", "k", "v"]));
  await pass(cluster, 500);
  await outcomeOf(cluster, "it is dropped", other.send(["KEYSPACE", "DROP", "db7"]));
  assert.match(String(await outcomeOf(cluster, "it is answered", reply)), /no keyspace has the number 7/);
});

test("clients keep their order when all clocks were an hour ahead and are put right", async () => {
  const { cluster, leader, followers, served, wait } = await started();
  const putRight = cluster.wallClocks.setAhead(3_600_000);
  await wait(followers[0], "BLPOP q 0");
  await wait(leader, "BLPOP q 0");
  putRight();
  await pass(cluster, 4_000);
  await wait(followers[0], "BLPOP q 0");
  await wait(followers[1], "BLPOP q 0");
  for (let i = 0; i < 4; i += 1) {
    await ask(cluster, leader, ["RPUSH", "q", "x"]);
    await until(cluster, "it is taken", () => served.length > i);
  }
  assert.deepEqual(
    served.map(({ id }) => id),
    [followers[0], leader, followers[0], followers[1]].map(({ id }) => id),
  );
});

test("so does one that has waited for longer than the clocks are set back", async () => {
  const { cluster, leader, followers, served, wait } = await started();
  const putRight = cluster.wallClocks.setAhead(10_000);
  await pass(cluster, 1_000);
  await wait(followers[0], "BLPOP q 0");
  await pass(cluster, 6_000);
  await wait(followers[1], "BLPOP q 0");
  putRight();
  await pass(cluster, 5_000);
  await ask(cluster, leader, ["RPUSH", "q", "x"]);
  await until(cluster, "it is taken", () => served.length > 0);
  assert.equal(served[0].id, followers[0].id);
});
