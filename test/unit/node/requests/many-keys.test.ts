/** Commands of thousands of keys over several partitions: a turn of the event loop deals with some of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { Draft } from "../../../../src/commands/transactions/draft.js";
import { Args, makeArgs } from "../../../../src/commands/types.js";
import { PathList } from "../../../../src/document/path-list.js";
import { claimOf } from "../../../../src/node/requests/dispatch/command-slots.js";
import { SnapshotReads } from "../../../../src/node/requests/reads/snapshot-reads.js";
import { Requests } from "../../../../src/node/requests/requests.js";
import { SLOT_COUNT } from "../../../../src/sharding/slots.js";
import { countCalls } from "../../../support/turns.js";
import { eventualCluster } from "../eventual/eventual-cluster.js";
import { ask, mostInOneTurn, pass, pipeline, startedCluster, until } from "../scenario.js";

const PARTITIONS = 4;
const KEYS = Array.from({ length: 10_000 }, (_, i) => `key:${i}`);
const PAIRS = KEYS.flatMap((key) => [key, `of ${key}`]);
const VALUES = KEYS.map((key) => `of ${key}`);

test("MSETNX runs in slices, in its place among the commands of its connection", async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const counts = [countCalls(t, Draft.prototype, "get"), countCalls(t, Draft.prototype, "set")];
  const keysMade = countCalls(t, Args.prototype, "key");
  const replies = pipeline(cluster, 0, [
    ["MSETNX", ...PAIRS, KEYS[0], "last"],
    ["MSETNX", KEYS[1], "later", "other", "later", "another", "later"],
    ["MGET", KEYS[0], KEYS[1], KEYS[9_999], "other"],
  ]);
  assert(keysMade.callCount() < 100, "its keys are gathered in later turns");
  const most = await mostInOneTurn(cluster, counts, () => replies.length === 3);
  assert.deepEqual(replies, [1, 0, ["last", VALUES[1], VALUES[9_999], null]]);
  for (const count of most) assert(count > 0 && count <= 2_048, `${count} in a turn`);
});

test("MSETNX writes nothing when its last key exists, also through a node without replicas of all keys", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS, replicas: 1 });
  const [sim] = cluster.nodes;
  const pairs = PAIRS.slice(0, 5_000);
  assert.equal(await ask(cluster, sim, ["SET", "taken", "1"]), "OK");
  assert.equal(await ask(cluster, sim, ["MSETNX", ...pairs, "taken", "2"]), 0);
  assert.equal(await ask(cluster, sim, ["DBSIZE"]), 1);
  assert.equal(await ask(cluster, sim, ["MSETNX", ...pairs]), 1);
  assert.equal(await ask(cluster, sim, ["DBSIZE"]), 2_501);
});

test("MSETNX fetches all keys together when the one that it has found is deleted meanwhile", async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS, replicas: 1 });
  const [sim, other] = cluster.nodes;
  assert.equal(await ask(cluster, sim, ["SET", KEYS[0], "1"]), "OK");
  const read = Reflect.get(SnapshotReads.prototype, "read");
  let fetches = 0;
  t.mock.method(
    SnapshotReads.prototype,
    "read",
    async function (this: SnapshotReads, ...asked: Parameters<typeof read>) {
      fetches += 1;
      // It is about to confirm what it has found.
      const [keys] = asked;
      if (keys.length === 1 && keys[0] === KEYS[0])
        await new Promise((done) => {
          cluster.submissions.submit(other, ["DEL", KEYS[0]], newContext(), done);
        });
      return await read.apply(this, asked);
    },
  );
  assert.equal(await ask(cluster, sim, ["MSETNX", ...PAIRS.slice(0, 5_000)]), 1);
  assert(fetches < 10, `${fetches} fetches`);
});

test("MGET follows its paths as it finds their keys, and makes no object for a path", async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  assert.equal(await ask(cluster, cluster.nodes[0], ["MSET", ...PAIRS]), "OK");
  await pass(cluster, 200);
  const made = [countCalls(t, PathList.prototype, "add"), countCalls(t, PathList.prototype, "candidatesAt")];
  const followed = countCalls(t, PathList.prototype, "wayBehind");
  const replies = pipeline(cluster, 0, [["MGET", ...KEYS, "none", KEYS[0]]]);
  const [most] = await mostInOneTurn(cluster, [followed], () => replies.length === 1);
  assert.deepEqual(replies, [[...VALUES, null, VALUES[0]]]);
  assert(most > 0 && most <= 4_096, `${most} in a turn`);
  assert.deepEqual(
    made.map((calls) => calls.callCount()),
    [0, 0],
  );
});

test("reads that are put off take no block for small values that they do not have", async (t) => {
  const cluster = await startedCluster({ nodes: 1, partitions: PARTITIONS });
  const [sim] = cluster.nodes;
  const value = "v".repeat(100_000);
  assert.equal(await ask(cluster, sim, ["SET", KEYS[0], value]), "OK");
  const allocations = t.mock.method(Buffer, "allocUnsafeSlow");
  const clients = KEYS.slice(1, 101).map((key) => pipeline(cluster, 0, [["MGET", KEYS[0], key]]));
  await until(cluster, "all are answered", () => clients.every((replies) => replies.length === 1));
  const blocks = allocations.mock.calls.filter(({ arguments: [sizeBytes] }) => sizeBytes === 4_096);
  assert(blocks.length < 10, `${blocks.length} blocks`);
});

test("JSON.MGET finds the fields of small and of large documents in the order of its keys", async () => {
  const cluster = await startedCluster({ partitions: PARTITIONS });
  const [sim] = cluster.nodes;
  await ask(cluster, sim, ["JSON.SET", "small", "$", '{"a":1}']);
  await ask(cluster, sim, ["JSON.SET", "large", "$", `{"text":"${"x".repeat(1_000)}","a":2}`]);
  await pass(cluster, 200);
  const keys = KEYS.slice(0, 4_500).map((_, i) => ["small", "large", "none"][i % 3]);
  const fields = keys.map((_, i) => ["[1]", "[2]", null][i % 3]);
  assert.deepEqual(await ask(cluster, sim, ["JSON.MGET", ...keys, "$.a"]), fields);
});

test("MGET through a node without replicas of all keys asks the partitions over several turns", async (t) => {
  const cluster = await startedCluster({ partitions: PARTITIONS, replicas: 1 });
  assert.equal(await ask(cluster, cluster.nodes[0], ["MSET", ...PAIRS]), "OK");
  const questions = countCalls(t, Requests.prototype, "read");
  const replies = pipeline(cluster, 0, [["MGET", ...KEYS]]);
  assert.equal(questions.callCount(), 2);
  await mostInOneTurn(cluster, [], () => replies.length === 1);
  assert.deepEqual(replies, [VALUES]);
});

test("a command of more keys than there are slots takes all slots", () => {
  const args = makeArgs(["MGET", ...KEYS, ...KEYS]);
  assert.equal(claimOf(COMMANDS.byName("MGET")!, args, "slots-read").slots.size, SLOT_COUNT);
});

test("EXISTS in an eventual keyspace goes over several turns", async (t) => {
  const { cluster, keyspace } = await eventualCluster(3);
  const [sim] = cluster.nodes;
  assert.equal(await ask(cluster, sim, ["MSET", ...PAIRS.slice(-10)], { keyspace }), "OK");
  const looks = countCalls(t, Args.prototype, "key");
  const replies: unknown[] = [];
  const words = ["EXISTS", ...KEYS, KEYS[9_999]];
  cluster.submissions.submit(sim, words, newContext({ keyspace }), (reply) => replies.push(reply));
  const atOnce = looks.callCount();
  const [most] = await mostInOneTurn(cluster, [looks], () => replies.length === 1);
  assert.deepEqual(replies, [6]);
  assert(Math.max(atOnce, most) <= 4_096, `${atOnce} at once, then ${most} in a turn`);
});
