/** One command with very many messages or events, on a whole simulated node. A test counts what one turn hands out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadLua } from "../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { listOf } from "../../../../src/core/lists.js";
import { outcomeOf, startedCluster } from "../../node/scenario.js";

const KEYS = listOf(8_000, (i) => `k${i}`);
const MESSAGES_A_TURN_MAX = 2_500;
const ANSWER_MS = 5_000;

type Command = readonly string[];

const MSET = ["MSET", ...KEYS.flatMap((key) => [key, "1"])];
const publishing = (message: string): Command => ["EVAL", `redis.call('PUBLISH', 'c', '${message}')`, "0"];

/** `heard`: the messages on `c`, and the keys that are set. */
async function started() {
  await loadLua();
  const cluster = await startedCluster({ storage: "model", nodes: 1, partitions: 3 });
  const [sim] = cluster.nodes;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(sim);
  const ask = async (...commands: readonly Command[]) =>
    (await outcomeOf(
      cluster,
      "all are answered",
      Promise.all(commands.map(async (one) => await connection.send(one, ANSWER_MS))),
    )) as unknown[];
  await ask(["CONFIG", "SET", "notify-keyspace-events", "E$"]);
  // So the time tells turns apart.
  assert(sim.process !== undefined);
  sim.process.turnGapMs = 1;
  const byTurn = new Map<number, number>();
  const heard: string[] = [];
  const subscribed = sim.node?.pubsub.subscribe("channel", ["c", "__keyevent@0__:set"], {
    onMessage: ({ bytes, start, end }) => {
      byTurn.set(cluster.world.nowMs, (byTurn.get(cluster.world.nowMs) ?? 0) + 1);
      return heard.push(bytes.latin1Slice(start, end)) > 0;
    },
  });
  await outcomeOf(cluster, "it listens", Promise.resolve(subscribed));
  const expectInSteps = (expected: readonly string[]): void => {
    assert.deepEqual(heard, expected);
    const most = Math.max(...byTurn.values());
    assert.ok(most <= MESSAGES_A_TURN_MAX, `${most} messages in one turn`);
  };
  return { cluster, sim, ask, heard, expectInSteps };
}

test("the events of a write with many keys leave in steps, before later events and messages", async () => {
  const { ask, expectInSteps } = await started();
  await ask(MSET, ["SET", "k0", "2"], publishing("a"), ["PUBLISH", "c", "b"]);
  expectInSteps([...KEYS, "k0", "a", "b"]);
});

test("the messages of a script leave in steps, before later ones of its connection", async () => {
  const { ask, expectInSteps } = await started();
  const script = `for i = 0, ${KEYS.length - 1} do redis.call('PUBLISH', 'c', 'k' .. i) end`;
  await ask(["EVAL", script, "0"], ["PUBLISH", "c", "end"]);
  expectInSteps([...KEYS, "end"]);
});

for (const [what, first, event] of [
  ["that writes", ["SET", "a", "1"], ["a"]],
  ["that asks the node", ["TIME"], []],
] as const) {
  test(`the messages of a transaction ${what} leave in steps, in order with those of its scripts`, async () => {
    const { ask, expectInSteps } = await started();
    const queued = [
      first,
      ...KEYS.map((key) => ["PUBLISH", "c", key]),
      publishing("x"),
      ["PUBLISH", "c", "y"],
    ];
    const replies = await ask(["MULTI"], ...queued, ["EXEC"], ["PUBLISH", "c", "z"]);
    assert.deepEqual((replies.at(-2) as unknown[]).slice(1), [...KEYS.map(() => 1), null, 1]);
    expectInSteps([...event, ...KEYS, "x", "y", "z"]);
  });
}

for (const [when, step, turnGapMs] of [
  ["before it lets its clients go", "handOver", 50],
  ["before it lets its clients go, also when its turns are slow", "handOver", 400],
  ["before it ends", "stop", 50],
] as const) {
  test(`a node that stops sends the events that wait ${when}`, async () => {
    const { cluster, sim, ask, heard } = await started();
    assert(sim.process !== undefined);
    sim.process.turnGapMs = 50;
    await ask(MSET);
    assert.ok(heard.length < KEYS.length);
    sim.process.turnGapMs = turnGapMs;
    await outcomeOf(cluster, "it is done", sim.node?.[step]());
    assert.equal(heard.length, KEYS.length);
  });
}
