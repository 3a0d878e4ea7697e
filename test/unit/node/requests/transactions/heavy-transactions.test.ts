/** Commands that have much work by their data, on whole simulated nodes: each turn has a little of it, wherever the keys are. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { checkAllPages, differences, openTransactions } from "../../../../../sim/checks/replicas.js";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { loadLua, SCRIPT_CLOCK } from "../../../../../sim/cluster/node-scripts.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import { Tree, Walk } from "../../../../../src/collections/tree.js";
import { DoubleReply, type Reply } from "../../../../../src/commands/reply.js";
import type { Run } from "../../../../../src/commands/types.js";
import type { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { LIGHT_ITEMS_A_STEP, type Work } from "../../../../../src/core/work.js";
import { KV_PAGES } from "../../../../../src/node/partition/pages-command.js";
import { StorePages } from "../../../../../src/node/partition/store-pages.js";
import { HeavyRuns } from "../../../../../src/node/requests/transactions/heavy-runs.js";
import {
  TransactionCommits,
  unknownOutcome,
} from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionSource } from "../../../../../src/node/requests/transactions/transaction-source.js";
import { plain } from "../../../../support/commands.js";
import { listen, replies, send } from "../../connections.js";
import {
  ask,
  keysApart,
  mostInOneTurn,
  outcomeOf,
  pass,
  pipeline,
  startedCluster,
  until,
} from "../../scenario.js";

type Words = readonly string[];

const [A, B] = keysApart(3, 2);
/** Beside `A`, in its partition. */
const NEAR = `{${A}}near`;
const SIZE = 10_000;
/** One of those whose nodes have time for one step a turn (sim/cluster/cluster.ts). */
const BUSY_SEED = 6;

/** A heavy read, which answers with the size of the set. */
const sharedOf = (key: string): Words => ["ZINTERCARD", "3", key, key, key];
const multi = (...commands: Words[]) => transactionWords(commands, NOTHING_WATCHED);

/** With a sorted set at `A`. Each step takes so long. */
async function filledCluster(stepMs = 1, options: Partial<SimClusterOptions> = {}): Promise<SimCluster> {
  const cluster = await startedCluster({ seed: BUSY_SEED, ...options });
  await pass(cluster, 5_000);
  const items = listOf(SIZE, (i) => [`${i}`, `member ${i}`]).flat();
  assert.equal(await ask(cluster, cluster.nodes[0], ["ZADD", A, ...items]), SIZE);
  await pass(cluster, 1_000);
  for (const { process } of cluster.nodes) process!.turnGapMs = stepMs;
  return cluster;
}

function* stepsWith(reply: number): Work<number> {
  yield;
  return reply;
}

/** Counts the items that are walked over. Node's mocks would keep each call. */
function countWalked(t: TestContext): { count: number } {
  const walked = { count: 0 };
  const advance = Reflect.get(Walk.prototype, "advance");
  Walk.prototype.advance = function (this: Walk) {
    walked.count += 1;
    return advance.call(this);
  };
  t.after(() => Reflect.set(Walk.prototype, "advance", advance));
  return walked;
}

/** The replies, once all replicas have done their work; no turn may have walked over more than two steps do. */
async function inSteps(
  t: TestContext,
  cluster: SimCluster,
  commands: readonly Words[],
  node = 0,
): Promise<unknown[]> {
  const walked = countWalked(t);
  const answers = pipeline(cluster, node, commands);
  let [most, quietSinceMs] = [0, cluster.world.nowMs];
  await until(cluster, "all is done", () => {
    most = Math.max(most, walked.count);
    if (walked.count > 0) quietSinceMs = cluster.world.nowMs;
    walked.count = 0;
    return answers.length === commands.length && cluster.world.nowMs > quietSinceMs + 2_000;
  });
  assert.ok(most > 0 && most <= 2 * LIGHT_ITEMS_A_STEP, `${most} items in one turn`);
  assert.deepEqual([differences(cluster), openTransactions(cluster)], [[], []]);
  checkAllPages(cluster);
  return answers;
}

const MEMBERS = listOf(SIZE, (i) => `member ${i}`);
const FIRST_MEMBERS_OFTEN = listOf(70, () => ["ZRANGE", A, "0", "499"]);

const CASES: readonly (readonly [what: string, commands: readonly Words[], replies: readonly unknown[]])[] = [
  [
    "a long range between writes to its key",
    [
      ["ZADD", A, "-1", "first"],
      ["ZRANGE", A, "0", "-1"],
      ["ZREM", A, "member 9000"],
    ],
    [1, 1, ["first", ...MEMBERS]],
  ],
  [
    "a write in the middle of a pipeline",
    [
      ["SET", NEAR, "x"],
      ["ZUNIONSTORE", NEAR, "1", A],
    ],
    ["OK", SIZE],
  ],
  [
    "a write on what the one before it will make",
    [
      ["ZUNIONSTORE", NEAR, "1", A],
      ["PERSIST", NEAR],
      ["ZREMRANGEBYRANK", NEAR, "0", "4999"],
    ],
    [SIZE, 0, 5_000],
  ],
  [
    "a write that may be repeated",
    [
      ["SET", NEAR, "x"],
      ["ONCE", "client", "1", "ZREMRANGEBYRANK", A, "0", "4999"],
    ],
    ["OK", 5_000],
  ],
  [
    "a transaction of one partition",
    [["SET", NEAR, "x"], multi(["ZRANGESTORE", NEAR, A, "0", "-1"], ["EXPIRE", NEAR, "900"])],
    ["OK", [SIZE, 1]],
  ],
  [
    "a write over partitions",
    [
      ["ZUNIONSTORE", B, "1", A],
      ["ZCARD", B],
    ],
    [SIZE, SIZE],
  ],
  [
    "a transaction over partitions",
    [multi(["ZINTERSTORE", B, "2", A, A], ["ZCOUNT", B, "0", "14"])],
    [[SIZE, 8]],
  ],
  [
    "a transaction of one partition with many short ranges",
    [multi(...FIRST_MEMBERS_OFTEN, ["SET", NEAR, "x"])],
    [[...FIRST_MEMBERS_OFTEN.map(() => MEMBERS.slice(0, 500)), "OK"]],
  ],
  [
    "the same over partitions",
    [multi(...FIRST_MEMBERS_OFTEN, ["SET", B, "x"])],
    [[...FIRST_MEMBERS_OFTEN.map(() => MEMBERS.slice(0, 500)), "OK"]],
  ],
  ["a read of one partition", [["ZADD", A, "0", "new"], sharedOf(A)], [1, SIZE + 1]],
];

for (const [what, commands, expected] of CASES) {
  test(`${what} takes many turns`, async (t) => {
    assert.deepEqual(await inSteps(t, await filledCluster(), commands), expected);
  });
}

const EVERY_OTHER = MEMBERS.filter((_, i) => i % 2 === 0);

for (const [name, fill, answerOf] of [
  [
    "HMGET",
    ["HSET", NEAR, ...EVERY_OTHER.flatMap((field) => [field, field])],
    (i: number) => (i % 2 === 0 ? MEMBERS[i] : null),
  ],
  ["SMISMEMBER", ["SADD", NEAR, ...EVERY_OTHER], (i: number) => 1 - (i % 2)],
] as const) {
  test(`so does ${name} of many items, which sees the write before it and not the one behind it`, async (t) => {
    const cluster = await filledCluster();
    const answers = pipeline(cluster, 0, [fill, [name, NEAR, ...MEMBERS], ["DEL", NEAR]]);
    await until(cluster, "the collection is filled", () => answers.length === 1);
    const seeks = t.mock.method(Tree.prototype, "seek").mock;
    const [most] = await mostInOneTurn(cluster, [seeks], () => answers.length === 3);
    assert.deepEqual(answers, [SIZE / 2, listOf<unknown>(SIZE, answerOf), 1]);
    assert.ok(most > 0 && most < 200, `${most} items in one turn`);
  });
}

test("so does ZMSCORE of many members", async (t) => {
  const cluster = await filledCluster();
  const seeks = t.mock.method(Tree.prototype, "seek").mock;
  const answers = pipeline(cluster, 0, [["ZMSCORE", A, ...MEMBERS]]);
  const [most] = await mostInOneTurn(cluster, [seeks], () => answers.length === 1);
  assert.deepEqual(
    answers[0],
    listOf(SIZE, (i) => new DoubleReply(i)),
  );
  assert.ok(most > 0 && most < 200, `${most} items in one turn`);
});

for (const count of [SIZE / 2, -SIZE]) {
  test(`so does a draw of ${count} members`, async (t) => {
    const [drawn] = await inSteps(t, await filledCluster(), [["ZRANDMEMBER", A, `${count}`]]);
    assert.equal((drawn as unknown[]).length, Math.abs(count));
  });
}

test("so does a transaction that searches a long list often, which is not searched to weigh it", async (t) => {
  const cluster = await filledCluster();
  await ask(cluster, cluster.nodes[0], ["RPUSH", NEAR, ...MEMBERS]);
  await pass(cluster, 1_000);
  const searches = listOf(30, (i) => ["LPOS", NEAR, `member ${SIZE - 1 - i}`]);
  assert.deepEqual(await inSteps(t, cluster, [multi(...searches)]), [listOf(30, (i) => SIZE - 1 - i)]);
});

test("so do a union and long ranges amid the many commands of a long transaction", async (t) => {
  const counting = listOf(600, () => ["INCR", B]);
  const counts = (from: number) => listOf(counting.length, (i) => from + i);
  const range = ["ZRANGE", A, "0", "-1"];
  const commands = [["ZUNIONSTORE", NEAR, "1", A], ...counting, range, range, ...counting];
  assert.deepEqual(await inSteps(t, await filledCluster(), [multi(...commands)]), [
    [SIZE, ...counts(1), MEMBERS, MEMBERS, ...counts(601)],
  ]);
});

test("a command that cannot be weighed fails alone in a long transaction", async () => {
  const cluster = await filledCluster();
  const commands = [["XPENDING", A, "g"], ...listOf(1_200, () => ["INCR", B])];
  const answers = (await ask(cluster, cluster.nodes[0], multi(...commands))) as unknown[];
  assert.match(String(answers[0]), /wrong kind of value/);
  assert.equal(answers.at(-1), 1_200);
});

test("so does a RENAME over partitions", async (t) => {
  const cluster = await filledCluster();
  await ask(cluster, cluster.nodes[0], ["RPUSH", NEAR, ...listOf(5_000, (i) => `${i}`.padEnd(1_000))]);
  await pass(cluster, 2_000);
  const reads = t.mock.method(TransactionSource.prototype, "page").mock;
  const renamed = pipeline(cluster, 0, [
    ["RENAME", NEAR, B],
    ["LLEN", B],
  ]);
  const [most] = await mostInOneTurn(cluster, [reads], () => renamed.length === 2);
  assert.deepEqual(renamed, ["OK", 5_000]);
  assert.ok(most < 200, `${most} pages in one turn`);
});

/** With a stream at `NEAR`, too. */
async function clusterWithStream(): Promise<SimCluster> {
  const cluster = await filledCluster();
  const adding = listOf(SIZE, (i) => ["XADD", NEAR, `${i + 1}`, "field", "value"]);
  assert.equal(((await ask(cluster, cluster.nodes[0], multi(...adding))) as unknown[]).length, SIZE);
  await pass(cluster, 1_000);
  return cluster;
}

test("so do reads of what is pending, and of many consumers", async (t) => {
  const cluster = await clusterWithStream();
  const idle = listOf(3_000, (i) => ["XGROUP", "CREATECONSUMER", NEAR, "g", `idle ${i}`]);
  const read = ["XREADGROUP", "GROUP", "g", "c", "STREAMS", NEAR, ">"];
  await ask(cluster, cluster.nodes[0], multi(["XGROUP", "CREATE", NEAR, "g", "0"], ...idle, read));
  await pass(cluster, 5_000);
  const answers = await inSteps(t, cluster, [
    ["XPENDING", NEAR, "g", "-", "+", `${SIZE}`],
    ["XPENDING", NEAR, "g", "-", "+", `${SIZE / 2}`, "c"],
    ["XPENDING", NEAR, "g", "IDLE", "3600000", "-", "+", "10"],
    ["XINFO", "CONSUMERS", NEAR, "g"],
    ["XPENDING", NEAR, "g"],
    ["XINFO", "STREAM", NEAR, "FULL"],
  ]);
  assert.deepEqual(
    answers.slice(0, 4).map((rows) => (rows as unknown[]).length),
    [SIZE, SIZE / 2, 0, 3_001],
  );
  assert.deepEqual(answers[4], [SIZE, "1-0", `${SIZE}-0`, [["c", `${SIZE}`]]]);
});

test("so does an XREAD over partitions", async (t) => {
  const cluster = await clusterWithStream();
  await ask(cluster, cluster.nodes[0], multi(...listOf(SIZE, (i) => ["XADD", B, `${i + 1}-1`, "f", "v"])));
  await pass(cluster, 5_000);
  const [streams] = await inSteps(t, cluster, [["XREAD", "STREAMS", NEAR, B, "0", "1-1"]]);
  const shown = (plain(streams as Reply) as [string, [string][]][]).map(([key, entries]) => [
    key,
    entries.length,
    entries[0][0],
  ]);
  assert.deepEqual(shown, [
    [NEAR, SIZE, "1-0"],
    [B, SIZE - 1, "2-1"],
  ]);
});

test("so do reads of many groups", async (t) => {
  const cluster = await filledCluster();
  const creating = listOf(3_000, (i) => ["XGROUP", "CREATE", NEAR, `g${i}`, "0", "MKSTREAM"]);
  await ask(cluster, cluster.nodes[0], multi(...creating));
  await pass(cluster, 5_000);
  const [groups] = await inSteps(t, cluster, [
    ["XINFO", "GROUPS", NEAR],
    ["XINFO", "STREAM", NEAR, "FULL"],
  ]);
  assert.equal((groups as unknown[]).length, 3_000);
});

test("so does a read of a group's backlog right behind the command that gives it one", async (t) => {
  const cluster = await clusterWithStream();
  const read = ["XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", NEAR, ">"];
  await inSteps(t, cluster, [["XGROUP", "CREATE", NEAR, "g", "0"], read]);
  await inSteps(t, cluster, [multi(["XGROUP", "SETID", NEAR, "g", "0"], read)]);
});

test("so does a write through a node that has no replica", async (t) => {
  const cluster = await filledCluster(1, { replicas: 1 });
  for (const node of [0, 1]) {
    const commands = [
      ["SET", NEAR, "x"],
      ["ZUNIONSTORE", NEAR, "1", A],
      ["ZUNIONSTORE", B, "1", A],
    ];
    assert.deepEqual(await inSteps(t, cluster, commands, node), ["OK", SIZE, SIZE]);
  }
});

test("such a node fetches many collections in a few rounds, and little of those that it only looks into", async (t) => {
  const cluster = await filledCluster(0, { replicas: 1 });
  const keys = listOf(60, (i) => `list ${i}`);
  const elements = MEMBERS.slice(0, 1_500);
  for (const key of keys) await ask(cluster, cluster.nodes[0], ["RPUSH", key, ...elements]);
  const fetches = t.mock.method(TransactionSource.prototype, "fetchPage").mock;
  const runPages = KV_PAGES.run ?? assert.fail();
  const pages = t.mock.method(KV_PAGES as { run: Run }, "run").mock;
  const fetchedFor = async (wordsOf: (key: string) => Words, reply: unknown) => {
    for (const mock of [fetches, pages]) mock.resetCalls();
    const replies = await ask(cluster, cluster.nodes[0], multi(...keys.map(wordsOf)));
    assert.deepEqual(
      replies,
      keys.map(() => reply),
    );
    const count = pages.calls.reduce((sum, { result }) => sum + (result as unknown[]).length, 0);
    return { rounds: fetches.callCount(), pages: count };
  };
  const whole = await fetchedFor((key) => ["LRANGE", key, "0", "-1"], elements);
  assert.ok(whole.rounds > 0 && whole.rounds <= 25, `${whole.rounds} rounds`);
  const last = await fetchedFor((key) => ["LINDEX", key, "-1"], elements.at(-1));
  assert.ok(last.pages > 0 && last.pages <= 3 * keys.length, `${last.pages} of ${whole.pages} pages`);

  // As if others had written to the far ends of the lists.
  pages.mockImplementation((view, args) =>
    (runPages(view, args) as Reply[]).map((page, i) => (i === 0 ? page : null)),
  );
  await fetchedFor((key) => ["LINDEX", key, "0"], elements[0]);
  assert.ok(pages.calls.some(({ result }) => (result as Reply[]).includes(null)));
  const outcomes = await Promise.all(fetches.calls.map(({ result }) => result ?? assert.fail()));
  assert.deepEqual(new Set(outcomes), new Set([true]), "a page that is gone and not needed is no conflict");
});

test("a read shows the moment at which it began, and neither begins again nor locks when its keys are written", async (t) => {
  const cluster = await filledCluster(50);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const walked = countWalked(t);
  const read = pipeline(cluster, 0, [sharedOf(A)]);
  await until(cluster, "it has begun", () => walked.count > 0);
  assert.equal(await ask(cluster, cluster.nodes[1], ["ZREM", A, `member ${SIZE - 1}`]), 1);
  assert.deepEqual(read, []);
  await until(cluster, "it is answered", () => read.length === 1);
  assert.deepEqual([read, holds.callCount()], [[SIZE], 0]);
});

test("nor when they are written all the time", async (t) => {
  const cluster = await filledCluster(2, { distanceMs: 5 });
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const runs = t.mock.method(HeavyRuns.prototype, "run").mock;
  const read = pipeline(cluster, 0, [sharedOf(A)]);
  while (read.length === 0) {
    pipeline(cluster, 1, [["ZINCRBY", A, "1", `member ${SIZE - 1}`]]);
    await pass(cluster, 8);
  }
  assert.deepEqual([read, holds.callCount(), runs.callCount()], [[SIZE], 0, 1]);
});

test("a write over partitions loses nothing that is written meanwhile, and its events are published once", async (t) => {
  const cluster = await filledCluster(10);
  const [sim] = cluster.nodes;
  await outcomeOf(cluster, "the setting is answered", sim.node?.notifications.set("zE"));
  const heard = await listen(cluster, sim, "__keyevent@*");
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const walked = countWalked(t);
  const stored = pipeline(cluster, 0, [["ZUNIONSTORE", B, "2", A, B]]);
  await until(cluster, "it has begun", () => walked.count > 0);
  assert.equal(await ask(cluster, cluster.nodes[1], ["ZADD", B, "1", "meanwhile"]), 1);
  await until(cluster, "it is answered", () => stored.length === 1);
  await pass(cluster, 1_000);
  assert.deepEqual([stored, holds.callCount()], [[SIZE + 1], 1]);
  assert.deepEqual(heard, [`__keyevent@0__:zadd ${B}`, `__keyevent@0__:zunionstore ${B}`]);
});

test("a union that shares a commit of unknown outcome is refused, as it has written nothing", async (t) => {
  const cluster = await startedCluster();
  await ask(cluster, cluster.nodes[0], ["SADD", A, "member"]);
  await pass(cluster, 1_000);
  t.mock.method(TransactionCommits.prototype, "commit", () => Promise.reject(unknownOutcome()));
  const answers = [
    pipeline(cluster, 0, [["SMOVE", A, B, "member"]]),
    pipeline(cluster, 0, [["SUNION", A, B]]),
  ];
  await until(cluster, "both are answered", () => answers.flat().length === 2);
  assert.deepEqual(
    answers.flat().map((error) => (error as MinikeyError).outcome),
    ["unknown", "not-applied"],
  );
});

test("no copies of pages are made for a run that is over", async (t) => {
  const cluster = await filledCluster();
  const readers = t.mock.method(StorePages.prototype, "copyWhatGoes").mock;
  assert.equal(await ask(cluster, cluster.nodes[0], sharedOf(A)), SIZE);
  await ask(cluster, cluster.nodes[0], ["ZREM", A, "member 1"]);
  assert.deepEqual(
    readers.calls.map(({ result }) => result?.pages.size),
    [0],
  );
});

test("many reads of a key that is written lock nothing", async (t) => {
  const cluster = await filledCluster(0.1);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const walked = countWalked(t);
  const reads = listOf(20, () => pipeline(cluster, 0, [sharedOf(A)]));
  await until(cluster, "they have begun", () => walked.count > 0);
  await ask(cluster, cluster.nodes[1], ["ZINCRBY", A, "1", "member 1"]);
  await until(cluster, "all are answered", () => reads.flat().length === reads.length);
  assert.deepEqual([reads.flat(), holds.callCount()], [reads.map(() => SIZE), 0]);
});

test("a node has four runs at a time, and the limit of each counts from its start", async () => {
  const cluster = await filledCluster();
  const keys = listOf(9, (i) => `{${A}}${i}`);
  for (const key of keys) assert.equal(await ask(cluster, cluster.nodes[0], ["COPY", A, key]), 1);
  await pass(cluster, 1_000);
  cluster.nodes[0].process!.turnGapMs = 150;
  const reads = keys.map((key) => pipeline(cluster, 0, [sharedOf(key)]));
  await until(cluster, "one is answered", () => reads.flat().length > 0);
  await pass(cluster, 2_000);
  assert.deepEqual(reads.flat(), [SIZE, SIZE, SIZE, SIZE]);
  await until(cluster, "all are answered", () => reads.flat().length === reads.length);
  assert.deepEqual(
    reads.flat(),
    reads.map(() => SIZE),
  );
});

test("one that has to fetch keeps its place among them", async () => {
  const runs = new HeavyRuns({ monotonicMs: () => 0 });
  const hosts = listOf(5, () => ({ isUrgent: false, nextTurn: () => Promise.resolve() }));
  const ended: number[] = [];
  const run = async (i: number) => ended.push(await runs.run(stepsWith(i), hosts[i]));
  await Promise.all([0, 1, 2, 3].map(run));
  const fifth = run(4);
  await run(0);
  assert.deepEqual(ended, [0, 1, 2, 3, 0]);
  runs.leave(hosts[2]);
  await fifth;
});

test("a run ends when its node stops", async (t) => {
  const cluster = await filledCluster(200);
  const walked = countWalked(t);
  const read = pipeline(cluster, 0, [sharedOf(A)]);
  await until(cluster, "it has begun", () => walked.count > 0);
  let isStopped = false;
  cluster.stop(cluster.nodes[0], () => (isStopped = true));
  await until(cluster, "the node has stopped", () => isStopped);
  assert.match(String(read), /stopping/);
});

test("a write that loses after a run of seconds is run again", async (t) => {
  const cluster = await filledCluster(100);
  const walked = countWalked(t);
  const stored = pipeline(cluster, 0, [["ZUNIONSTORE", B, "1", A]]);
  await until(cluster, "it has begun", () => walked.count > 0);
  await ask(cluster, cluster.nodes[1], ["ZADD", A, "1", "meanwhile"]);
  await pass(cluster, 10_000);
  assert.deepEqual(stored, []);
  cluster.nodes[0].process!.turnGapMs = 1;
  await until(cluster, "it is answered", () => stored.length === 1);
  assert.deepEqual(stored, [SIZE + 1]);
});

test("one that takes more than 20 s is refused, and has written nothing", async () => {
  const cluster = await filledCluster(500);
  assert.match(String(await ask(cluster, cluster.nodes[0], ["ZUNIONSTORE", B, "1", A])), /more than 20 s/);
  assert.equal(await ask(cluster, cluster.nodes[0], ["EXISTS", B]), 0);
});

test("a transaction takes many turns for such a command also beside a script", async (t) => {
  await loadLua();
  const cluster = await filledCluster();
  const walked = countWalked(t);
  let [most, answers] = [0, [] as unknown[]];
  const commands = [["MULTI"], ["EVAL", "return 7", "0"], ["ZUNIONSTORE", B, "1", A], ["EXEC"]];
  send(cluster, cluster.nodes[0], commands).then((all) => (answers = all), assert.fail);
  await until(cluster, "it is answered", () => {
    most = Math.max(most, walked.count);
    walked.count = 0;
    return answers.length > 0;
  });
  assert.deepEqual(answers.at(-1), [7, SIZE]);
  assert.ok(most > 0 && most <= 2 * LIGHT_ITEMS_A_STEP, `${most} items in one turn`);
});

test("one that seems heavy only while a key is not at hand is carried out once", async () => {
  await loadLua();
  const cluster = await filledCluster(0, { nodes: 5 });
  const counting = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", NEAR];
  // So many run in a round that may fetch. Some node has a replica of `A`, and none of `B`.
  const before = listOf(50, () => counting);
  const transaction = [["MULTI"], counting, ["ZMPOP", "2", B, A, "MIN", "COUNT", `${SIZE}`], ["EXEC"]];
  for (const node of cluster.nodes) {
    await replies(cluster, node, [["ZADD", B, "1", "only"], counting, ["DEL", NEAR]]);
    await pass(cluster, 1_000);
    const answers = await replies(cluster, node, [...before, ...transaction]);
    assert.deepEqual(answers.at(-1), [before.length + 1, [B, [["only", "1"]]]]);
  }
});

test("a script is stopped in the middle of such a command when its time is over", async (t) => {
  await loadLua();
  const cluster = await filledCluster();
  const walked = countWalked(t);
  t.mock.method(SCRIPT_CLOCK, "nowMs", () => walked.count);
  const script = ["EVAL", "return redis.pcall('ZUNIONSTORE', KEYS[1], 1, KEYS[2])", "2", B, A];
  assert.match(String((await replies(cluster, cluster.nodes[0], [script]))[0]), /ran for longer than/);
  assert.equal(walked.count, 2 * LIGHT_ITEMS_A_STEP, "one step at once, and one as a slow script");
});
