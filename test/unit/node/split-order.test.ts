/** Commands that a node has sent to a keyspace's old partitions: all are answered, and in the order of their connection. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../sim/cluster/client.js";
import { MinikeyError } from "../../../src/core/errors.js";
import { type GroupId, keyspaceOf } from "../../../src/core/ids.js";
import { Handover } from "../../../src/node/requests/handover.js";
import { ask, keysApart, outcomeOf, partitionOfKey, startedCluster, until } from "./scenario.js";

const KEYS = keysApart(8, 8);
/** In one partition of two, and apart in eight. */
const [LEFT, RIGHT] = KEYS.filter((key) => partitionOfKey(key, 2) === 0);
const OTHER = KEYS.find((key) => partitionOfKey(key, 2) === 1) ?? assert.fail();

/** Two partitions have become eight, while `origin` was cut off. It is 30 ms from the others. */
async function splitUnheard() {
  const cluster = await startedCluster({ nodes: 3, partitions: 2, storage: "model" });
  const [first, second, origin] = cluster.nodes;
  const { network } = cluster.world;
  const partitionsAt = ({ node }: typeof first) => node?.clusterMap.keyspaces[0].partitions;
  assert.equal(await outcomeOf(cluster, "it has begun", first.node?.splitKeyspace("default", 8)), undefined);
  await until(cluster, "all know of it", () => origin.node?.clusterMap.keyspaces.length === 2);
  for (const { id } of [first, second]) network.cut(origin.id, id);
  await until(cluster, "others have taken over", () => partitionsAt(first) === 8);
  await ask(cluster, first, ["MGET", ...KEYS]);
  const replies: unknown[] = [];
  let open = 0;
  return {
    cluster,
    first,
    origin,
    replies,
    send: (words: readonly string[], context = newContext()): void => {
      const at = replies.push(undefined) - 1;
      open += 1;
      cluster.submissions.submit(origin, words, context, (reply) => {
        replies[at] = reply;
        open -= 1;
      });
    },
    hear: async (partitions = 8): Promise<void> => {
      network.healAll();
      for (const { id } of [first, second]) network.setDistance(origin.id, id, 30);
      await until(cluster, "it has heard", () => partitionsAt(origin) === partitions);
    },
    allAnswered: (limitMs?: number) => until(cluster, "all is answered", () => open === 0, limitMs),
  };
}

for (const [becomes, earlier] of [
  [
    ["COPY", LEFT, RIGHT],
    ["MSETNX", LEFT, "1", OTHER, "1"],
  ],
  [
    ["SUNION", LEFT, RIGHT],
    ["SUNION", LEFT, OTHER],
  ],
]) {
  test(`a ${becomes[0]} that has become a transaction does not wait for one that is held behind it`, async () => {
    const { send, hear, allAnswered, replies } = await splitUnheard();
    send(becomes);
    send(earlier);
    await hear();
    await allAnswered();
    assert.deepEqual(
      replies.filter((reply) => reply instanceof MinikeyError),
      [],
    );
  });
}

test("what was held is not overtaken by commands that an answer to it lets start", async () => {
  const { cluster, first, send, hear, allAnswered } = await splitUnheard();
  for (let i = 0; i < 5; i += 1) send(["DEL", LEFT, RIGHT]);
  await hear();
  const context = newContext({ readLevel: "one" });
  send(["MGET", "m", "n"], context);
  send(["SET", "c", "1"], context);
  send(["SET", "m", "2"], context);
  send(["SET", "c", "2"], context);
  await allAnswered();
  assert.equal(await ask(cluster, first, ["GET", "c"]), "2");
});

test("many commands that go on one by one hold others up for a request's time, and the rest is refused", async () => {
  const { cluster, send, hear, allAnswered, replies } = await splitUnheard();
  const context = newContext();
  for (let i = 0; i < 300; i += 1) send(["DEL", LEFT, RIGHT], context);
  await hear();
  send(["GET", OTHER]);
  await allAnswered(2 * cluster.requestTimeoutMs);
  const [last, read] = replies.slice(-2);
  assert(last instanceof MinikeyError);
  assert.deepEqual([replies[0], last.outcome, read], [0, "not-applied", null]);
});

test("a second split lets nothing overtake what the first still holds", async (t) => {
  const { cluster, first, origin, send, hear, allAnswered } = await splitUnheard();
  const oldest = origin.node?.clusterMap.keyspaces[0].id;
  const isOldest = (group: GroupId) => keyspaceOf(group) === oldest;
  const slow = t.mock.method(Handover.prototype, "hasLeft", (groups: GroupId[]) => !groups.some(isOldest));
  send(["DEL", LEFT]);
  await hear();
  const context = newContext();
  send(["SET", LEFT, "1"], context);
  await until(cluster, "the old ones are gone", () => first.node?.clusterMap.keyspaces.length === 1);
  assert.equal(await outcomeOf(cluster, "it goes on", first.node?.splitKeyspace("default", 16)), undefined);
  await hear(16);
  send(["SET", LEFT, "2"], context);
  slow.mock.restore();
  await allAnswered();
  assert.equal(await ask(cluster, origin, ["GET", LEFT]), "2");
});

test("a node that stops answers what waits for a write that has gone on", async (t) => {
  const rests = t.mock.method(Handover.prototype, "takeRest").mock;
  const { cluster, origin, send, hear, allAnswered } = await splitUnheard();
  const context = newContext();
  send(["SET", LEFT, "1"], context);
  send(["MGET", LEFT, OTHER], context);
  await hear();
  await until(cluster, "the write has gone on", () => rests.calls.some(({ result }) => result?.length === 1));
  for (const { id } of cluster.nodes.slice(0, 2)) cluster.world.network.stall(id, origin.id);
  const stopped = origin.node?.stop();
  await allAnswered();
  assert.equal(await outcomeOf(cluster, "it has stopped", stopped), undefined);
});
