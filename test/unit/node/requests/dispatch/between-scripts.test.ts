/** Commands that a connection sends between scripts or other transactions: they keep their order, and share the commit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { StagedView } from "../../../../../src/commands/transactions/staged-view.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { ScriptCompany } from "../../../../../src/node/requests/dispatch/script-company.js";
import {
  TransactionCommits,
  unknownOutcome,
} from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";
import { send as sendAll } from "../../connections.js";
import { ask, keysApart, outcomeOf, partitionOfKey, pass, startedCluster } from "../../scenario.js";

const [A, B, C] = keysApart(3, 3);
/** Adds to a key that it does not declare. */
const add = (key: string) => ["EVAL", "return redis.call('INCR', ARGV[1])", "0", key];

type Pipeline = readonly (readonly string[])[];

async function connected(replicas = 3) {
  await loadLua();
  const cluster = await startedCluster({ partitions: 3, distanceMs: 5, replicas });
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(cluster.nodes[0]);
  const send = async (all: Pipeline) => {
    const answers = Promise.all(all.map((words) => connection.send(words, 60_000)));
    return (await outcomeOf(cluster, "all are answered", answers)) as unknown[];
  };
  await pass(cluster, 500);
  await send([add("first")]);
  return { cluster, send };
}

test("a hundred scripts with reads and writes between them take a few rounds, and each sees those before it", async () => {
  const { cluster, send } = await connected();
  const counts = Array.from({ length: 100 }, (_, i) => 2 * i);
  const beganMs = cluster.world.nowMs;
  const answers = await send(
    counts.flatMap((count) => [
      add(A),
      ["GET", A],
      ["INCR", A],
      ["SET", B, `${count}`],
      ["MGET", A, B],
      ["DEL", B, C],
    ]),
  );
  assert.deepEqual(
    answers,
    counts.flatMap((count) => [count + 1, `${count + 1}`, count + 2, "OK", [`${count + 2}`, `${count}`], 1]),
  );
  assert(cluster.world.nowMs - beganMs < 500, `${cluster.world.nowMs - beganMs} ms`);
});

for (const transaction of ["MSET", "MULTI"]) {
  test(`so do a hundred of ${transaction} over partitions`, async () => {
    const { cluster, send } = await connected();
    const setBoth = (value: string): Pipeline =>
      transaction === "MSET"
        ? [["MSET", A, value, B, value]]
        : [["MULTI"], ["SET", A, value], ["SET", B, value], ["EXEC"]];
    const counts = Array.from({ length: 100 }, (_, i) => 10 * i);
    const beganMs = cluster.world.nowMs;
    const answers = await send(
      counts.flatMap((count) => [...setBoth(`${count}`), ["INCR", A], ["INCRBY", B, "2"]]),
    );
    assert.deepEqual(
      answers.filter((answer) => typeof answer === "number"),
      counts.flatMap((count) => [count + 1, count + 2]),
    );
    assert(cluster.world.nowMs - beganMs < 500, `${cluster.world.nowMs - beganMs} ms`);
  });
}

const PATTERNS: Record<string, { commands: (i: string) => Pipeline; lastReply: (i: string) => unknown }> = {
  "MULTI that shares one key with the next": {
    commands: (i) => [["MULTI"], ["SET", `{${A}}${i}`, i], ["INCR", B], ["EXEC"]],
    lastReply: (i) => ["OK", Number(i)],
  },
  "MULTI over partitions, and then in one": {
    commands: (i) => [
      ...[["MULTI"], ["HSET", `{${A}}${i}`, "f", i], ["SADD", B, i], ["EXEC"]],
      ...[["MULTI"], ["SADD", B, `${i}+`], ["SCARD", B], ["EXEC"]],
    ],
    lastReply: (i) => [1, 2 * Number(i)],
  },
  "RENAME over partitions, and then in one": {
    commands: (i) => [
      ["SET", A, i],
      ["RENAME", A, B],
      ["RENAME", B, `{${B}}${i}`],
      ["GET", `{${B}}${i}`],
    ],
    lastReply: (i) => i,
  },
  "MSET and a read of it": {
    commands: (i) => [
      ["MSET", `{${A}}${i}`, i, `{${B}}${i}`, i],
      ["GET", `{${A}}${i}`],
    ],
    lastReply: (i) => i,
  },
  "MGET of the same keys, which are written in between": {
    commands: (i) => [
      ["SET", A, i],
      ["MGET", A, B],
    ],
    lastReply: (i) => [i, null],
  },
  "MGET of keys with one tag, which are written in between": {
    commands: (i) => [
      ["SET", A, i],
      ["MGET", A, `{${A}}other`],
    ],
    lastReply: (i) => [i, null],
  },
  "the steps of a reliable queue": {
    commands: (i) => [
      ["LPUSH", A, i],
      ["RPOPLPUSH", A, B],
      ["LREM", B, "1", i],
    ],
    lastReply: () => 1,
  },
};

for (const [name, { commands, lastReply }] of Object.entries(PATTERNS)) {
  test(`so does a hundred times ${name}`, async () => {
    const { cluster, send } = await connected();
    const numbers = Array.from({ length: 100 }, (_, i) => `${i + 1}`);
    const { length } = commands("");
    const beganMs = cluster.world.nowMs;
    const answers = await send(numbers.flatMap(commands));
    assert.deepEqual(
      answers.filter((_, i) => i % length === length - 1),
      numbers.map(lastReply),
    );
    assert(cluster.world.nowMs - beganMs < 500, `${cluster.world.nowMs - beganMs} ms`);
  });
}

test("plain commands share no commit, also where some have no replica here", async (t) => {
  const { send } = await connected(1);
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  const keys = [A, B, C, A, B, C, A, B, C];
  await send(keys.flatMap((key) => ["INCR", "GET", "GET"].map((name) => [name, key])));
  assert.equal(scripted.callCount(), 0);
});

test("a write stays by itself while one before it has timed out and is still sent", async (t) => {
  const { send } = await connected();
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  t.mock.getter(WritePlaces.prototype, "hasGivenUp", () => true);
  assert.deepEqual(await send([["APPEND", B, "1"], add(A), ["APPEND", B, "2"], add(A)]), [1, 1, 2, 2]);
  assert.equal(scripted.callCount(), 0);
});

test("a script that uses what it reads finds the keys of an index in a few rounds, without a replica of them", async () => {
  const { cluster, send } = await connected(1);
  const keys = Array.from({ length: 300 }, (_, i) => `item ${i}`);
  await send([...keys.map((key) => ["HSET", key, "price", "2"]), ["RPUSH", A, ...keys]]);
  const sum = `local n = 0
    for _, key in ipairs(redis.call('LRANGE', KEYS[1], 0, -1)) do n = n + redis.call('HGET', key, 'price') end
    return n`;
  const beganMs = cluster.world.nowMs;
  assert.deepEqual(await send([["EVAL", sum, "1", A]]), [600]);
  assert(cluster.world.nowMs - beganMs < 500, `${cluster.world.nowMs - beganMs} ms`);
});

test("one that follows links is not led in a circle meanwhile", async (t) => {
  const { send } = await connected(1);
  await send(Array.from({ length: 30 }, (_, i) => ["SET", `link ${i}`, `link ${i + 1}`]));
  const reads = t.mock.method(StagedView.prototype, "get").mock;
  const walk = "local n, key = 0, 'link 0' while key do n, key = n + 1, redis.call('GET', key) end return n";
  assert.deepEqual(await send([["EVAL", walk, "0"]]), [31]);
  assert(reads.callCount() < 10_000, `${reads.callCount()} reads`);
});

test("a write that may go through a large collection stays by itself where no replica tells its size", async (t) => {
  const { send } = await connected(1);
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  for (const key of [A, B, C]) await send([add("first"), ["LREM", key, "0", "x"], add("first")]);
  assert(scripted.callCount() < 3, `${scripted.callCount()} of 3`);
});

test("what cannot go with scripts keeps its place between them", async () => {
  const { send } = await connected();
  const answers = await send([add(A), ["GET", A], ["RENAME", A, B], ["DBSIZE"], add(A), add(B), ["GET", B]]);
  assert.deepEqual(answers, [1, "1", "OK", 2, 1, 2, "2"]);
});

test("an error between scripts is that command's alone", async () => {
  const { send } = await connected();
  const [first, failed, second] = await send([add(A), ["LPUSH", A, "x"], add(A)]);
  assert.deepEqual([first, second], [1, 2]);
  assert.match(String(failed), /WRONGTYPE|wrong kind/);
});

test("a read is refused for certain when nobody knows what became of the commit that it shared", async (t) => {
  const { send } = await connected();
  t.mock.method(TransactionCommits.prototype, "commit", async () => await Promise.reject(unknownOutcome()));
  const [script, read, write] = (await send([add(A), ["GET", B], ["INCR", C], add(A)])).map(String);
  assert.match(script, /all or none may be done/);
  assert.match(write, /all or none may be done/);
  assert.match(read, /no majority/);
});

test("so are EVAL_RO and an EXEC that only reads, and no EXEC that writes", async (t) => {
  const { send } = await connected();
  t.mock.method(TransactionCommits.prototype, "commit", async () => await Promise.reject(unknownOutcome()));
  const read = ["EVAL_RO", "return redis.call('GET', ARGV[1])", "0", A];
  const behindWrites = async (commands: Pipeline) =>
    String((await send([add(A), add(B), ...commands])).at(-1));
  assert.match(await behindWrites([read]), /no majority/);
  assert.match(await behindWrites([["MULTI"], ["GET", B], read, ["EXEC"]]), /no majority/);
  for (const write of [["INCR", B], add(B)])
    assert.match(await behindWrites([["MULTI"], write, read, ["EXEC"]]), /all or none may be done/);
});

test("a key that others write all the time is soon read by itself, and no longer makes scripts run again", async (t) => {
  const { cluster, send } = await connected();
  let isWriting = true;
  const write = (): void => {
    if (!isWriting) return;
    cluster.submissions.submit(cluster.nodes[1], ["INCR", B], newContext(), () => undefined);
    cluster.world.schedule(3, write);
  };
  write();
  const pipeline = [add(A), ["GET", B], add(A)];
  // Each ten seconds of the cluster's time it is tried anew.
  await pass(cluster, 10_200 - ((cluster.nodes[0].process?.clock.wallMs() ?? 0) % 10_000));
  for (const endMs = cluster.world.nowMs + 1_500; cluster.world.nowMs < endMs; ) await send(pipeline);
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  for (let i = 0; i < 10; i += 1) {
    await send(pipeline);
    await pass(cluster, 400);
  }
  assert.equal(scripted.callCount(), 0);
  isWriting = false;
  for (let i = 0; i < 30; i += 1) {
    await send(pipeline);
    await pass(cluster, 800);
  }
  assert(scripted.callCount() > 0, "it shares commits again");
});

test("nodes with the same mix of scripts and popular keys take turns, and keep no key out", async (t) => {
  const { cluster } = await connected();
  const burst = listOf(10, (i) => [add(`limit ${i}`), ["GET", A], ["SET", B, `${i}`], ["INCR", C]]).flat();
  const connections = new RedisConnections(cluster);
  connections.heal();
  const all = cluster.nodes.map((sim) => connections.open(sim));
  const keepSending = (durationMs: number) => {
    const endMs = cluster.world.nowMs + durationMs;
    const sending = all.map(async (connection) => {
      while (cluster.world.nowMs < endMs) await Promise.all(burst.map((one) => connection.send(one, 60_000)));
    });
    return outcomeOf(cluster, "all are answered", Promise.all(sending));
  };
  await keepSending(1_000);
  const shared = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  const started = t.mock.method(CommandStarter.prototype, "start").mock;
  await keepSending(3_000);
  const alone = started.calls.filter(({ arguments: [{ kind }] }) => kind !== "script").length;
  assert(alone < shared.callCount() / 10, `${alone} by themselves, ${shared.callCount()} in shared commits`);
});

for (const [name, round] of [
  ["MULTIs over partitions", [["MULTI"], ["INCR", A], ["INCR", B], ["EXEC"]]],
  [
    "scripts and plain commands",
    [
      ["EVAL", "return redis.call('INCR', KEYS[1])", "1", A],
      ["GET", A],
    ],
  ],
] as const) {
  test(`pipelines of ${name} on the same keys from all nodes take few turns each`, async (t) => {
    const { cluster } = await connected();
    const commits = (["commit", "commitAtOnce"] as const).map(
      (method) => t.mock.method(TransactionCommits.prototype, method).mock,
    );
    for (let wave = 0; wave < 2; wave += 1) {
      const all = cluster.nodes.map((sim) => sendAll(cluster, sim, listOf(100, () => round).flat()));
      await outcomeOf(cluster, "all are answered", Promise.all(all));
    }
    assert.equal(await ask(cluster, cluster.nodes[0], ["GET", A]), "600");
    const count = commits[0].callCount() + commits[1].callCount();
    assert(count < 60, `${count} commits`);
  });
}

test("a large value, or a large collection as a whole, is not copied into a draft", async (t) => {
  const { cluster, send } = await connected();
  await ask(cluster, cluster.nodes[0], ["SET", B, "x".repeat(100_000)]);
  await send([["RPUSH", C, ...Array.from({ length: 100 }, () => "y".repeat(1_000))]]);
  await pass(cluster, 500);
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  await send([add(A), ["EXPIRE", B, "100"], add(A), ["LRANGE", C, "0", "-1"], add(A)]);
  assert.equal(scripted.callCount(), 0);
  assert.deepEqual(await send([add(A), ["LLEN", C], add(A)]), [4, 100, 5]);
  assert.equal(scripted.callCount(), 1);
});

test("nor is one that a transaction of one partition would move, go through or unite", async (t) => {
  const { cluster, send } = await connected();
  const other = `{${C}}other`;
  await send([["RPUSH", C, ...Array.from({ length: 100 }, () => "y".repeat(1_000))]]);
  await pass(cluster, 500);
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  const alone: readonly Pipeline[] = [
    [["MULTI"], ["LLEN", C], ["LREM", C, "0", "x"], ["EXEC"]],
    [["SUNIONSTORE", other, `${other}1`, `${other}2`]],
    [["RENAMENX", C, other]],
  ];
  for (const commands of alone) await send([add(A), ...commands, add(A)]);
  assert.equal(scripted.callCount(), 0);
  await pass(cluster, 500);
  const fastOnList = [["MULTI"], ["SET", C, "x"], ["RPUSH", other, "x"], ["EXEC"]];
  const answers = await send([add(A), ...fastOnList, add(A)]);
  assert.deepEqual([answers[4], scripted.callCount()], [["OK", 101], 1]);
});

test("a watched key that has changed ends a transaction that shares a commit, and no other", async (t) => {
  const { send } = await connected();
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  const increment = [add(A), ["MULTI"], ["INCR", C], ["EXEC"], add(A)];
  await send([["SET", C, "0"]]);
  await send([["WATCH", C]]);
  assert.deepEqual((await send(increment)).slice(3), [[1], 2]);
  await send([["WATCH", C]]);
  await send([["INCR", C]]);
  assert.deepEqual((await send(increment)).slice(3), [null, 4]);
  assert.equal(scripted.callCount(), 2);
});

test("a read is answered while a replica is away, though the scripts around it wait for all", async () => {
  const { cluster, send } = await connected();
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 3_000);
  const answers = await send([["CONSISTENCY", "WRITE", "all"], add(A), ["GET", B], add(A)]);
  assert.equal(answers[2], null);
});

test("a command for a partition without a leader stays out of the scripts' commit", async (t) => {
  const { cluster, send } = await connected(1);
  const [first] = cluster.nodes;
  const holderOf = (key: string) => first.node?.clusterMap.keyspaces[0].placement[partitionOfKey(key, 3)][0];
  const far = [A, B, C].find((key) => holderOf(key) !== first.id) ?? assert.fail();
  const near = [A, B, C].find((key) => holderOf(key) !== holderOf(far)) ?? assert.fail();
  cluster.crash(cluster.nodeNamed(holderOf(far) ?? assert.fail()));
  await pass(cluster, 3_000);
  const shared = t.mock.method(TransactionCommits.prototype, "commit").mock;
  const [before, refused, after] = await send([add(near), ["SET", far, "v"], add(near)]);
  assert.deepEqual([before, after, shared.callCount()], [1, 2, 0]);
  assert.match(String(refused), /no majority/);
});

for (const isSeen of [true, false]) {
  test(`a command on a key that stays locked is refused ${isSeen ? "alone" : "with those behind it, once it has joined a commit"}`, async (t) => {
    const { cluster, send } = await connected();
    // Nobody ends the transaction.
    t.mock.method(TransactionCommits.prototype, "finish", async () => await Promise.resolve(false));
    const hold = t.mock.method(
      TransactionCommits.prototype,
      "commit",
      async function (this: TransactionCommits) {
        await this.hold([B], route, Number.POSITIVE_INFINITY);
        return "committed";
      },
    );
    const routes = t.mock.method(CommandStarter.prototype, "start").mock;
    await send([["GET", B]]);
    const [{ route }] = routes.calls[0].arguments;
    await ask(cluster, cluster.nodes[1], ["MSET", A, "", C, ""]);
    hold.mock.restore();
    await pass(cluster, 500);
    if (!isSeen) t.mock.method(ScriptCompany.prototype, "admits", () => true);
    const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
    const [first, second, held, last] = await send([add(A), add(A), ["SET", B, "v"], add(A)]);
    assert.deepEqual([first, second, scripted.callCount()], [1, 2, isSeen ? 0 : 1]);
    assert.match(String(held), /held by a transaction/);
    assert.match(String(last), isSeen ? /^3$/ : /held by a transaction/);
  });
}

test("a transaction that watches a key fails when a command before it in the same commit writes that", async (t) => {
  const { send } = await connected();
  const scripted = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  await send([
    ["SET", A, "1"],
    ["WATCH", A],
  ]);
  const answers = await send([add(C), ["INCR", A], ["MULTI"], ["SET", B, "v"], ["EXEC"], ["GET", B], add(C)]);
  assert.deepEqual(answers, [1, 2, "OK", "QUEUED", null, null, 2]);
  assert.equal(scripted.callCount(), 3);
});

test("long replies of scripts are not all made in one round", async (t) => {
  const { cluster, send } = await connected();
  const long = "x".repeat(600_000);
  await ask(cluster, cluster.nodes[0], ["SET", `{${A}}long`, long]);
  await pass(cluster, 500);
  const commits = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  const script = [
    "EVAL",
    "redis.call('INCR', KEYS[1]) return redis.call('GET', KEYS[2])",
    "2",
    A,
    `{${A}}long`,
  ];
  assert.deepEqual(await send([script, script, script, script]), [long, long, long, long]);
  assert.equal(commits.callCount(), 2);
});
