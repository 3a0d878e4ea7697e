/** Reads and writes of one connection that need several replicas: they take turns in each partition, and not in all together. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ClientLevels, newContext } from "../../../../../sim/cluster/client.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { RecordReads } from "../../../../../src/node/eventual/commands/record-reads.js";
import { untilAnswered } from "../../requests/roles.js";
import { keysApart, outcomeOf, partitionOfKey, pass } from "../../scenario.js";
import { eventualCluster } from "../eventual-cluster.js";

const QUORUM = { readLevel: "quorum", writeLevel: "quorum" } as const;
const EVENTUAL_LEVELS = ["one", "quorum", "all"] as const;
const KEYS = keysApart(3, 3);

/** `WRITE level` among the commands stands for `CONSISTENCY WRITE level`, and is answered `OK`. */
async function start(levels: ClientLevels, replicas = 3) {
  const { cluster, keyspace } = await eventualCluster(replicas, { storage: "model", distanceMs: 5 });
  await pass(cluster, 1_000);
  const send = async (commands: readonly string[], sim = cluster.nodes[0]) => {
    const [context, startMs] = [newContext({ keyspace, ...levels }), cluster.world.nowMs];
    const answers: unknown[] = commands.map(() => undefined);
    commands.forEach((command, i) => {
      const level = EVENTUAL_LEVELS.find((one) => command === `WRITE ${one}`);
      if (level !== undefined) [context.writeLevel, answers[i]] = [level, "OK"];
      else cluster.submissions.submit(sim, command.split(" "), context, (answer) => (answers[i] = answer));
    });
    await untilAnswered(cluster, answers);
    assert.equal(context.order?.keptBytes, 0);
    return { answers, tookMs: cluster.world.nowMs - startMs };
  };
  return { cluster, send };
}

const pairs = (keys: readonly string[], count: number): string[] =>
  listOf(count, (i) => [`SET ${keys[i % keys.length]} ${i}`, `GET ${keys[i % keys.length]}`]).flat();
const answersToPairs = (count: number): string[] => listOf(count, (i) => ["OK", `${i}`]).flat();

for (const readLevel of ["quorum", "one"] as const) {
  test(`with reads at ${readLevel}, three partitions take their turns side by side`, async () => {
    const { send } = await start({ ...QUORUM, readLevel });
    const [one, three] = [await send(pairs([KEYS[0]], 60)), await send(pairs(KEYS, 60))];
    assert.deepEqual([one.answers, three.answers], [answersToPairs(60), answersToPairs(60)]);
    assert(three.tookMs < one.tookMs / 2, `${three.tookMs} ms, and ${one.tookMs} ms in one`);
  });
}

test("MSETs over partitions do not wait for each other, and an MGET finds what is before it", async () => {
  const { send } = await start(QUORUM);
  const mset = (i: number) => `MSET ${KEYS.map((key) => `${key} ${i}`).join(" ")}`;
  const one = await send([mset(0)]);
  const { answers, tookMs } = await send([...listOf(50, mset), `MGET ${KEYS.join(" ")}`, mset(50)]);
  assert.deepEqual(answers, [...listOf(50, () => "OK"), ["49", "49", "49"], "OK"]);
  assert(tookMs < 15 * one.tookMs, `${tookMs} ms, and ${one.tookMs} ms for one`);
});

/** How many of the `GET`s of large values that wait behind a write start together. */
async function readsAtFirst(t: TestContext, keys: readonly string[]): Promise<number> {
  const { cluster, send } = await start(QUORUM);
  const reads = t.mock.method(RecordReads.prototype, "readAtLevel").mock;
  const value = "x".repeat(600_000);
  let atFirst = 0;
  const look = (): void => {
    atFirst = reads.callCount();
    if (atFirst === 0) cluster.world.schedule(0.1, look);
  };
  look();
  const gets = listOf(20, (i) => `GET ${keys[i % keys.length]}`);
  const { answers } = await send([...keys.map((key) => `SET ${key} ${value}`), ...gets]);
  assert.equal(answers.filter((answer) => answer === value).length, 20);
  return atFirst;
}

test("of the reads behind a write few start at first, as their values may be large", async (t) => {
  assert.equal(await readsAtFirst(t, ["k"]), 4);
});

test("the partitions share that window", async (t) => {
  assert.equal(await readsAtFirst(t, KEYS.slice(0, 2)), 4);
});

test("they keep their order while the keyspace is split", async () => {
  const { cluster, send } = await start(QUORUM);
  const [{ node }] = cluster.nodes;
  let isSplit = false;
  const split = node?.splitKeyspace("sessions", 6).then(() => (isSplit = true));
  const isOver = () => isSplit && node?.keyspaceByName("sessions")?.partitions === 6;
  while (!isOver()) assert.deepEqual((await send(pairs(keysApart(6, 6), 30))).answers, answersToPairs(30));
  await outcomeOf(cluster, "it is split", split);
});

test("an MGET at one finds large values behind writes at quorum", async () => {
  const { send } = await start({ ...QUORUM, readLevel: "one" });
  const value = "x".repeat(600_000);
  const { answers } = await send([`SET {k}a ${value}`, "GET k", `SET {k}b ${value}`, "MGET {k}a {k}b"]);
  const found = answers.at(-1);
  assert(Array.isArray(found), String(found));
  assert(found.length === 2 && found.every((one) => one === value), "both are the value");
});

for (const [how, before] of [
  ["behind a read", ["GET k"]],
  ["with nothing before them", []],
] as const) {
  test(`a node without a replica keeps writes in order whose level changes, ${how}`, async () => {
    const { cluster, send } = await start(QUORUM, 2);
    const holders = cluster.newestMap?.keyspaces[1].placement[partitionOfKey("k", 3)] ?? [];
    const outsider = cluster.nodes.find(({ id }) => !holders.includes(id)) ?? assert.fail();
    const writes = ["WRITE one", "SET k 1", "SET k 2", "WRITE quorum", "SET k 3"];
    const { answers } = await send([...before, ...writes, "GET k"], outsider);
    assert.equal(answers.at(-1), "3");
  });
}

test("the window of a connection's reads lasts from one run to the next", async () => {
  const { send } = await start(QUORUM);
  const reads = (count: number) => ["SET k 1", ...listOf(count, () => "GET k")];
  const [one, three] = [await send(reads(1_000)), await send(reads(3_000))];
  assert(three.tookMs < 2 * one.tookMs, `${three.tookMs} ms, and ${one.tookMs} ms for one run`);
});

test("with silent replicas ten pairs fail as soon as two, and what is refused is not written", async () => {
  const run = async (count: number) => {
    const { cluster, send } = await start(QUORUM);
    const [self, ...others] = cluster.nodes;
    for (const { id } of others) cluster.world.network.stall(id, self.id);
    const { answers, tookMs } = await send([...pairs(["k"], count), "WRITE one", "APPEND k !"]);
    const codes = answers
      .slice(0, -2)
      .map((answer) => (answer instanceof MinikeyError ? answer.code : answer));
    cluster.world.network.healAll();
    return { codes, tookMs, value: (await send(["GET k"])).answers[0] };
  };
  const [short, long] = [await run(2), await run(10)];
  assert(long.tookMs < 1.1 * short.tookMs, `${long.tookMs} ms, and ${short.tookMs} ms for two pairs`);
  assert.deepEqual(long.codes, [...short.codes, ...listOf(16, () => "NO_QUORUM")]);
  assert.equal(long.value, "1!");
});

test("a read that fails at once has none behind it refused", async (t) => {
  const { send } = await start(QUORUM);
  const failure = new MinikeyError("NO_QUORUM", "a connection broke");
  const reads = t.mock.method(RecordReads.prototype, "readAtLevel").mock;
  reads.mockImplementationOnce((_spec, _args, _route, done) => done(failure));
  assert.deepEqual((await send(pairs(["k"], 3))).answers, ["OK", failure, ...answersToPairs(3).slice(2)]);
});
