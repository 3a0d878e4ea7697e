/** Reads behind a write of their partition are carried out at that write's place in the log (write-places.ts). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { groupOf, keyspaceId, partitionId } from "../../../../../src/core/ids.js";
import { readBatchHeader } from "../../../../../src/node/partition/batch.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

const GROUP = groupOf(keyspaceId(0), partitionId(0));
const TTL_MS = 1_010;
/** Shorter than any timeout. */
const STALL_MS = 50;

interface Roles {
  readonly cluster: SimCluster;
  readonly leader: SimNode;
  /** The follower that takes the pipeline. */
  readonly origin: SimNode;
  readonly other: SimNode;
}

/** Three nodes with one partition, and clocks that agree. */
async function startRoles(): Promise<Roles> {
  const cluster = await startedCluster({ partitions: 1, skewMs: 0 });
  await pass(cluster, 2_000);
  const leaderId = cluster.nodes[0].node?.status().partitions.find(({ keyspace }) => keyspace === 0)?.leader;
  assert(leaderId !== undefined);
  const leader = cluster.nodeNamed(leaderId);
  const [origin, other] = cluster.nodes.filter((sim) => sim !== leader);
  return { cluster, leader, origin, other };
}

/** Sends all at once on one connection. The answers fill the list as they come, in the order of the commands. */
function pipeline({ cluster, origin }: Roles, commands: readonly string[]): unknown[] {
  const context = newContext();
  const answers: unknown[] = commands.map(() => undefined);
  commands.forEach((command, i) => {
    cluster.submissions.submit(origin, command.split(" "), context, (answer) => {
      answers[i] = answer;
    });
  });
  return answers;
}

/** Whether the key is in the replica's table, due or not. */
const isStored = (sim: SimNode, key: string): boolean =>
  sim.diskEngine?.groups.get(GROUP)?.captureTables().data.has(key) === true;

/** Sets `k`, and lets time pass until it has `STALL_MS` left to live. */
async function setNearlyDue({ cluster, leader }: Roles): Promise<void> {
  const dueMs = cluster.world.nowMs + TTL_MS;
  assert.equal(await ask(cluster, leader, ["SET", "k", "v", "PX", `${TTL_MS}`]), "OK");
  await pass(cluster, dueMs - STALL_MS - cluster.world.nowMs);
}

/** How often the batch that is there most often stands in the node's log. */
function copiesLogged({ durable }: SimNode): number {
  const numbers = (durable.log.get(GROUP)?.entries ?? [])
    .filter(({ kind }) => kind === "command")
    .map(({ data }) => readBatchHeader(data))
    .map(({ session, sequence }) => `${session}:${sequence}`);
  return Math.max(...numbers.map((number) => numbers.filter((each) => each === number).length));
}

/** A read of `k` is sent while the key lives, behind a write that the leader stamps when it is due. */
async function readWhenDue(roles: Roles): Promise<unknown> {
  const { cluster, leader, origin } = roles;
  await setNearlyDue(roles);
  const release = cluster.world.network.stall(origin.id, leader.id);
  const answers = pipeline(roles, ["SET other 1", "GET k"]);
  await pass(cluster, STALL_MS + 5);
  release();
  assert(isStored(leader, "k"), "the leader has purged the key before the entry: choose another TTL_MS");
  await until(cluster, "the read is answered", () => answers[1] !== undefined);
  return answers[1];
}

/** By these clocks the key has an hour to live: only the log says that it is gone. */
function setClocksBack({ nodes }: SimCluster): void {
  for (const { process } of nodes) if (process !== undefined) process.skewMs -= 3_600_000;
}

async function expectGone(cluster: SimCluster): Promise<void> {
  for (const readLevel of ["linearizable", "stale"] as const) {
    for (const sim of cluster.nodes) {
      assert.equal(await ask(cluster, sim, ["GET", "k"], { readLevel }), null, `${sim.id}, ${readLevel}`);
    }
  }
}

test("a key that is due at the entry's time is nil, and so for the next reads on every node", async () => {
  const roles = await startRoles();
  assert.equal(await readWhenDue(roles), null);
  setClocksBack(roles.cluster);
  await expectGone(roles.cluster);
});

test("a key that was nil at an entry's time does not come back when the partition's time is set back", async () => {
  const roles = await startRoles();
  const { cluster, leader } = roles;
  assert.equal(await readWhenDue(roles), null);
  setClocksBack(cluster);
  // Nobody reads the key meanwhile: a read would have it purged.
  for (let i = 0; i < 10; i += 1) {
    assert.equal(await ask(cluster, leader, ["SET", "other", `${i}`]), "OK");
    await pass(cluster, 500);
  }
  for (const sim of cluster.nodes) assert(!isStored(sim, "k"), `${sim.id} still stores the key`);
  await expectGone(cluster);
});

test("a key that is not due at the entry's time is shown, however late the entry is applied", async () => {
  const roles = await startRoles();
  const { cluster, leader, origin, other } = roles;
  await setNearlyDue(roles);
  const release = cluster.world.network.stall(leader.id, origin.id);
  const answers = pipeline(roles, ["SET other 1", "GET k"]);
  await pass(cluster, 2 * STALL_MS);
  assert.equal(await ask(cluster, other, ["GET", "k"]), null);
  assert.deepEqual(answers, [undefined, undefined]);
  release();
  await until(cluster, "both are answered", () => !answers.includes(undefined));
  assert.deepEqual(answers, ["OK", "v"]);
});

test("a batch that is sent again answers its reads as at its first place, never with a later write", async () => {
  const roles = await startRoles();
  const { cluster, leader, origin, other } = roles;
  // The batch is committed and overwritten, and its origin hears of neither before the leader dies.
  cluster.world.network.stall(leader.id, origin.id);
  const answers = pipeline(roles, ["SET k 1", "GET k", "INCR k", "GET k"]);
  await until(cluster, "the batch is applied", () => isStored(other, "k"));
  assert.equal(await ask(cluster, other, ["SET", "k", "later", "GET"]), "2");
  assert.deepEqual(new Set(answers), new Set([undefined]));
  cluster.crash(leader);
  await until(cluster, "the batch is in the log twice", () => copiesLogged(origin) > 1);
  await until(cluster, "all are answered", () => !answers.includes(undefined));
  assert.deepEqual(answers, ["OK", "1", 2, "2"]);
  assert.equal(await ask(cluster, origin, ["GET", "k"]), "later");
});

test("EXEC behind a write does nothing when a watched key has come and is due, though it is not removed yet", async () => {
  const { cluster, leader, other } = await startRoles();
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(leader);
  const send = (...commands: readonly string[]) =>
    outcomeOf(
      cluster,
      "all are answered",
      Promise.all(commands.map((line) => connection.send(line.split(" ")))),
    );
  for (let i = 0; i < 10; i += 1) {
    await send(`WATCH k${i}`);
    await ask(cluster, other, ["SET", `k${i}`, "v", "PX", "1"]);
    const answers = await send("SET x 1", "MULTI", "SET out 1", "EXEC");
    assert.deepEqual(answers, ["OK", "OK", "QUEUED", null]);
  }
});
