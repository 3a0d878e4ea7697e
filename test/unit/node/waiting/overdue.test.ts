/** A pop of a waiting client is not confirmed in a request's time: its element reaches the client, or the list again. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext, plain } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { NO_LIST } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import type { KeyspaceId } from "../../../../src/core/ids.js";
import { BlockedClients } from "../../../../src/server/resp/blocked-clients.js";
import { BlockedCommand } from "../../../../src/server/resp/blocked-command.js";
import { PutBack } from "../../../../src/server/resp/put-back.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../scenario.js";

/** Longer than a request's time. */
const OUTAGE_MS = 8_000;

type Preparation = (cluster: SimCluster, own: SimNode) => Promise<void>;

/** As a connection does it, on a follower of the only partition. */
async function waitingClient(words: readonly string[], prepare?: Preparation) {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, distanceMs: 5, storage: "model" });
  await pass(cluster, 5_000);
  const leader = cluster.nodeNamed(cluster.nodes[0].node?.status().partitions[0].leader ?? assert.fail());
  const [own, other] = cluster.nodes.filter((sim) => sim !== leader);
  const spec = COMMANDS.byName(words[0]);
  assert(own.node !== undefined && own.process !== undefined && spec?.waits !== undefined);
  const logged: string[] = [];
  const logger = { error: (text: string) => void logged.push(text) };
  const parts = { database: own.node, clock: own.process.clock, logger };
  const putBack = new PutBack(parts);
  const context = newContext();
  const answers: unknown[] = [];
  const blocked = new BlockedCommand(
    { ...parts, blockedClients: new BlockedClients(), putBack: (from, taken) => putBack.add(from, taken) },
    {
      ...{ spec, waits: spec.waits, args: makeArgs(words), context },
      answer: (reply) =>
        answers.push(
          reply === undefined ? "left" : reply instanceof MinikeyError ? reply.code : plain(reply),
        ),
    },
  );
  await prepare?.(cluster, own);
  blocked.begin();
  return { cluster, leader, own, other, blocked, context, answers, logged };
}

/** Returns what ends it. */
function cutOff(cluster: SimCluster, sim: SimNode): () => void {
  const others = cluster.nodes.filter((other) => other !== sim);
  const ends = others.map(({ id }) => cluster.world.network.stall(sim.id, id));
  return () => {
    for (const end of ends) end();
  };
}

/** The client is called for an element, and its node is cut off before the pop arrives. */
async function overduePop(words: readonly string[], push: readonly string[] = ["RPUSH", "q", "job"]) {
  const client = await waitingClient(words);
  const { cluster, own, other } = client;
  await pass(cluster, 500);
  const heal = cutOff(cluster, own);
  assert.equal(await ask(cluster, other, push), 1);
  await pass(cluster, OUTAGE_MS);
  return { ...client, heal };
}

/** What `words` show once the cluster has been whole for a while. */
async function settled(cluster: SimCluster, sim: SimNode, words = ["LRANGE", "q", "0", "-1"]) {
  await pass(cluster, 10_000);
  return await ask(cluster, sim, words);
}

test("a client that still waits gets the element of its overdue pop", async () => {
  const { cluster, other, answers, heal } = await overduePop(["BLPOP", "q", "0"]);
  assert.deepEqual(answers, []);
  heal();
  assert.deepEqual(await settled(cluster, other), []);
  assert.deepEqual(answers, [["q", "job"]]);
});

test("a client whose overdue pop finds nothing waits on", async () => {
  const { cluster, other, answers, heal } = await overduePop(["BLPOP", "q", "0"]);
  assert.equal(await ask(cluster, other, ["LPOP", "q"]), "job");
  heal();
  await pass(cluster, 10_000);
  await ask(cluster, other, ["RPUSH", "q", "next"]);
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual(answers, [["q", "next"]]);
});

test("what an overdue pop takes for a client that has gone is put back", async () => {
  const { cluster, other, blocked, logged, heal } = await overduePop(
    ["BZPOPMIN", "q", "0"],
    ["ZADD", "q", "1", "job"],
  );
  blocked.abandon();
  heal();
  assert.deepEqual(await settled(cluster, other, ["ZRANGE", "q", "0", "-1"]), ["job"]);
  assert.deepEqual(logged, []);
});

test("a client that is sent to another node does not wait for its overdue pop", async () => {
  const { cluster, other, blocked, answers, heal } = await overduePop(["BLPOP", "q", "0"]);
  blocked.leave();
  assert.deepEqual(answers, ["left"]);
  heal();
  assert.deepEqual(await settled(cluster, other), ["job"]);
});

test("what a pop takes after it has ended in TIMEOUT is put back, whatever its client has selected since", async () => {
  const { cluster, own, other, context, answers } = await waitingClient(["BLPOP", "q", "0.5"]);
  await pass(cluster, 400);
  const heal = cutOff(cluster, own);
  await pass(cluster, OUTAGE_MS);
  assert.deepEqual(answers, ["OUTCOME_UNKNOWN"]);
  context.keyspace = 7 as KeyspaceId;
  await ask(cluster, other, ["RPUSH", "q", "job"]);
  heal();
  assert.deepEqual(await settled(cluster, other), ["job"]);
  assert.equal(answers.length, 1);
});

/** The pop is applied, and its node hears nothing of that. */
async function unheardPop() {
  const client = await waitingClient(["BLPOP", "q", "0"]);
  const { cluster, leader, own, other } = client;
  await pass(cluster, 500);
  cluster.submissions.submit(leader, ["RPUSH", "q", "job"], newContext(), () => undefined);
  await until(cluster, "the pop is under way", () => own.node?.pendingRequests === 1);
  const ends = [leader, other].map(({ id }) => cluster.world.network.stall(id, own.id));
  await pass(cluster, OUTAGE_MS);
  assert.equal(await ask(cluster, other, ["LLEN", "q"]), 0);
  const heal = (): void => {
    for (const end of ends) end();
  };
  return { ...client, heal };
}

test("the reply to an overdue pop is learnt when the leader that applied it has died", async () => {
  const { cluster, leader, answers, heal } = await unheardPop();
  cluster.crash(leader);
  heal();
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual(answers, [["q", "job"]]);
});

test("the reply to an overdue pop is learnt when the keyspace has been split", async () => {
  const { cluster, other, answers, heal } = await unheardPop();
  await outcomeOf(cluster, "the split has begun", other.node?.splitKeyspace("default", 2));
  await until(cluster, "it is done", () => other.node?.clusterMap.keyspaces[0].partitions === 2);
  heal();
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual(answers, [["q", "job"]]);
});

/** The key is filled, and the client's node is cut off for so long just as the client comes. */
async function answersAfterOutage(outageMs: number, fill: readonly string[], words: readonly string[]) {
  let heal = (): void => {};
  const { cluster, answers } = await waitingClient(words, async (simulated, own) => {
    await ask(simulated, own, fill);
    heal = cutOff(simulated, own);
  });
  await pass(cluster, outageMs);
  heal();
  await until(cluster, "it is answered", () => answers.length > 0);
  return answers;
}

test("a client whose time ends before a leader has heard of it gets what was there all along", async () => {
  const answers = await answersAfterOutage(1_100, ["RPUSH", "q", "job"], ["BLPOP", "q", "1"]);
  assert.deepEqual(answers, [["q", "job"]]);
});

test("one whose last look is refused gets that error, and no nil", async () => {
  const words = ["XREAD", "BLOCK", "1000", "STREAMS", "q", "0"];
  assert.deepEqual(await answersAfterOutage(OUTAGE_MS, ["XADD", "q", "1", "a", "b"], words), ["NO_QUORUM"]);
});

test("the time of one that its leader has heard of ends without a request", async (t) => {
  const { cluster, own, answers } = await waitingClient(["BLPOP", "q", "1"]);
  const submits = t.mock.method(own.node ?? assert.fail(), "submit").mock;
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual([answers, submits.callCount()], [[NO_LIST], 0]);
});

test("a client hears of another type that the replica which it was told to gets a moment later", async () => {
  const { cluster, other, answers } = await waitingClient(["BLPOP", "q", "2"]);
  await ask(cluster, other, ["SET", "q", "text"]);
  await until(cluster, "it is answered", () => answers.length > 0);
  assert.deepEqual(answers, ["WRONG_TYPE"]);
});
