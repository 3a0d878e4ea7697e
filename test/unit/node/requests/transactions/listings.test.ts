/** Commands about all keys inside scripts and transactions: what they show, and whom their guards hold up. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import type { SimClusterOptions } from "../../../../../sim/cluster/cluster-options.js";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { RedisConnections } from "../../../../../sim/library/redis-connection.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../../sim/workloads/transfers.js";
import type { Reply } from "../../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { Coordinator } from "../../../../../src/node/requests/coordinator.js";
import { groupOfKey } from "../../../../../src/node/requests/reads/local-reads.js";
import { SnapshotReads } from "../../../../../src/node/requests/reads/snapshot-reads.js";
import { CommitPace } from "../../../../../src/node/requests/transactions/commit-pace.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { TransactionStage } from "../../../../../src/node/requests/transactions/transaction-stage.js";
import { ask, keysApart, neverByChance, outcomeOf, pass, startedCluster, until } from "../../scenario.js";

type Words = readonly string[];

const PARTITIONS = 4;
const list = Reflect.get(Coordinator.prototype, "list");

const multi = (...commands: readonly Words[]) => transactionWords(commands, NOTHING_WATCHED);
const sorted = (keys: unknown): string[] => (keys as string[]).toSorted();
const named = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

/** With these keys, and a connection to its first node. */
async function filled(keys: Words, options: Partial<SimClusterOptions> = {}) {
  await loadLua();
  const cluster = await startedCluster({ partitions: PARTITIONS, ...options });
  const [sim] = cluster.nodes;
  assert.equal(await ask(cluster, sim, ["MSET", ...keys.flatMap((key) => [key, "1"])]), "OK");
  const connections = new RedisConnections(cluster);
  connections.heal();
  const connection = connections.open(sim);
  const send = (...words: Words) => outcomeOf(cluster, words[0], connection.send(words, 60_000));
  return { cluster, sim, send };
}

const after = (cluster: SimCluster, delayMs: number) =>
  new Promise<void>((resolve) => {
    cluster.world.schedule(delayMs, resolve);
  });

/** The answer, once it is there. */
function begin(cluster: SimCluster, sim: SimNode, words: Words): { answer?: unknown } {
  const asked: { answer?: unknown } = {};
  cluster.submissions.submit(sim, words, newContext(), (answer) => {
    asked.answer = answer;
  });
  return asked;
}

for (const [where, options] of [
  ["all partitions", {}],
  ["a third of the partitions", { nodes: 3, replicas: 1 }],
] as const) {
  test(`a listing shows what its transaction has written before it, on a node with ${where}`, async () => {
    const { cluster, sim } = await filled(["a:1", "a:2", "a:3", "b:1"], options);
    const changes = [
      ["DEL", "a:1"],
      ["SET", "a:2", "again"],
      ["SET", "a:4", "new"],
      ["SET", "b:2", "new"],
      ["DEL", "a:3"],
      ["HSET", "a:3", "field", "1"],
    ];
    const looks = [
      ["KEYS", "a:*"],
      ["SCAN", "0", "MATCH", "a:*", "COUNT", "100"],
      ["SCAN", "0", "COUNT", "100", "TYPE", "hash"],
      ["SCAN", "0", "COUNT", "100", "TYPE", "string"],
      ["DBSIZE"],
    ];
    const replies = (await ask(cluster, sim, multi(...looks, ...changes, ...looks))) as unknown[][];
    const shown = ([keys, page, hashes, strings, count]: unknown[][]) => [
      ...[keys, page[1], hashes[1], strings[1]].map((some) => sorted(some).join(" ")),
      count,
    ];
    assert.deepEqual(shown(replies), ["a:1 a:2 a:3", "a:1 a:2 a:3", "", "a:1 a:2 a:3 b:1", 4]);
    assert.deepEqual(shown(replies.slice(-5)), ["a:2 a:3 a:4", "a:2 a:3 a:4", "a:3", "a:2 a:4 b:1 b:2", 5]);
  });

  test(`FLUSHDB removes what was there and what its transaction wrote before it, on a node with ${where}`, async () => {
    const { cluster, sim, send } = await filled(named("old", 300), options);
    await send("RPUSH", "list", ...named("element", 2_000));
    const words = multi(["SET", "before", "1"], ["FLUSHDB"], ["SET", "old7", "behind"], ["DBSIZE"]);
    assert.deepEqual(await ask(cluster, sim, words), ["OK", "OK", "OK", 1]);
    assert.deepEqual([await send("KEYS", "*"), await send("GET", "old7")], [["old7"], "behind"]);
  });

  test(`a script that deletes random keys until there are none gets each once, on a node with ${where}`, async () => {
    const keys = named("k", 30);
    const { send } = await filled(keys, options);
    const script = `redis.call('SET', 'made', 1)
      local drawn = {}
      for key in function() return redis.call('RANDOMKEY') or nil end do
        drawn[#drawn + 1] = key
        redis.call('DEL', key)
      end
      return drawn`;
    assert.deepEqual(sorted(await send("EVAL", script, "0")), sorted([...keys, "made"]));
  });
}

test("so it does in a long transaction, of the slices before", async () => {
  const { cluster, sim } = await filled(["k0", "other"]);
  const writes = named("k", 1_000).map((key) => ["SET", key, "1"]);
  const words = multi(["DEL", "other"], ...writes, ["DBSIZE"], ["KEYS", "k99*"]);
  assert.equal(words[0], "TRANSACT.LONG");
  const [count, keys] = ((await ask(cluster, sim, words)) as unknown[]).slice(-2);
  assert.deepEqual([count, sorted(keys)], [1_000, ["k99", ...named("k99", 10)]]);
});

test("RANDOMKEY draws anew in each slice of a long transaction, and nil where there are no keys", async () => {
  const { cluster, sim } = await filled(named("k", 1_000));
  const words = multi(...named("", 100).map(() => ["RANDOMKEY"]));
  assert.equal(words[0], "TRANSACT.LONG");
  const drawn = new Set((await ask(cluster, sim, words)) as string[]);
  assert.ok(drawn.size > 50, `${drawn.size} different keys`);
  assert.deepEqual(await ask(cluster, sim, multi(["FLUSHDB"], ["RANDOMKEY"])), ["OK", null]);
});

test("a script that reads the keys that it draws gets the same each time that it has to fetch", async (t) => {
  const { send } = await filled(named("k", 2_000), { nodes: 3, replicas: 1 });
  const script = `local keys = {}
    for i = 1, 200 do keys[i] = redis.call('RANDOMKEY') end
    local sum = 0
    for _, key in ipairs(keys) do sum = sum + (redis.call('GET', key) or 0) end
    return sum`;
  const fetches = t.mock.method(SnapshotReads.prototype, "read").mock;
  assert.equal(await send("EVAL", script, "0"), 200);
  assert.ok(fetches.callCount() <= 4, `${fetches.callCount()} fetches`);
});

test("a script that writes the keys that it draws does not fetch them one by one", async (t) => {
  const { send } = await filled(named("k", 2_000), { nodes: 3, replicas: 1 });
  const script = "for i = 1, 100 do redis.call('SET', redis.call('RANDOMKEY'), 2) end return 1";
  const fetches = t.mock.method(SnapshotReads.prototype, "read").mock;
  assert.equal(await send("EVAL", script, "0"), 1);
  assert.ok(fetches.callCount() <= 4, `${fetches.callCount()} fetches`);
  assert.equal(await send("DBSIZE"), 2_000);
});

test("the keys that a script has left are drawn about equally often", async () => {
  const { send } = await filled(named("k", 100));
  const script = `for i = 0, 95 do redis.call('DEL', 'k' .. i) end
    local counts = {0, 0, 0, 0}
    for _ = 1, 400 do
      local i = string.sub(redis.call('RANDOMKEY'), 2) - 95
      counts[i] = counts[i] + 1
    end
    return counts`;
  const counts = (await send("EVAL", script, "0")) as number[];
  assert.ok(Math.min(...counts) > 60, String(counts));
});

test("a key that a script has written is drawn no more often than another", async () => {
  const { send } = await filled(named("k", 2));
  const script = `redis.call('SET', 'k0', 2)
    local count = 0
    for _ = 1, 1000 do if redis.call('RANDOMKEY') == 'k0' then count = count + 1 end end
    return count`;
  const count = Number(await send("EVAL", script, "0"));
  assert.ok(count > 420 && count < 580, String(count));
});

test("a transaction that would flush more than 20,000 keys does nothing, and a script's pcall cannot catch that", async () => {
  const { send } = await filled(named("k", 20_001));
  const script = "redis.call('DEL', 'k1') return redis.pcall('FLUSHDB')";
  assert.match(String(await send("EVAL", script, "0")), /removes 20000 keys/);
  assert.equal(await send("DBSIZE"), 20_001);
  const drawn = await send("EVAL", "return {redis.call('RANDOMKEY'), redis.call('RANDOMKEY')}", "0");
  assert.match(String(drawn), /^k\d+,k\d+$/);
});

test("nor does one that would read more than 64 MiB to flush them", async () => {
  const { cluster, sim } = await filled(["k"], { nodes: 1, replicas: 1 });
  for (const key of named("large", 65)) await ask(cluster, sim, ["SETRANGE", key, `${2 ** 20 - 1}`, "x"]);
  assert.match(String(await ask(cluster, sim, multi(["FLUSHDB"]))), /64 MiB of texts/);
});

test("RANDOMKEY draws the keys that its transaction has made, too", async () => {
  const { cluster, sim } = await filled(["old"]);
  const drawn = new Set<unknown>();
  for (let i = 0; i < 40; i += 1) {
    const words = multi(["MSET", "a", "1", "b", "1"], ["RANDOMKEY"], ["DEL", "a", "b"]);
    drawn.add(((await ask(cluster, sim, words)) as unknown[])[1]);
  }
  assert.deepEqual(sorted([...drawn]), ["a", "b", "old"]);
});

const SCAN_ALL = `local cursor, keys, longest = '0', 0, 0
repeat
  local page = redis.call('SCAN', cursor, 'MATCH', 'k*')
  cursor, keys, longest = page[1], keys + #page[2], math.max(longest, #page[2])
until cursor == '0'
return {keys, longest}`;

test("a script that scans thousands of keys ten at a time fetches them in a few steps", async (t) => {
  const { send } = await filled([...named("k", 3_000), "other"]);
  const lists = t.mock.method(Coordinator.prototype, "list").mock;
  assert.deepEqual(await send("EVAL", SCAN_ALL, "0"), [3_000, 10]);
  assert.equal(lists.callCount(), 4);
});

test("KEYS in a script refuses too long a pattern before it asks the partitions", async (t) => {
  const { send } = await filled(["k"]);
  const lists = t.mock.method(Coordinator.prototype, "list").mock;
  const reply = await send("EVAL", "return redis.pcall('KEYS', string.rep('?', 65537)).err", "0");
  assert.match(String(reply), /a pattern has at most 65536 bytes/);
  assert.equal(lists.callCount(), 0);
});

test("a plain SCAN goes on from where a script has stopped", async () => {
  const keys = named("k", 100);
  const { send } = await filled(keys);
  const threePages = `local cursor, keys = '0', {}
    for _ = 1, 3 do
      local page = redis.call('SCAN', cursor)
      cursor = page[1]
      for _, key in ipairs(page[2]) do keys[#keys + 1] = key end
    end
    return {cursor, keys}`;
  const [cursor, first] = (await send("EVAL", threePages, "0")) as [string, string[]];
  const [end, rest] = (await send("SCAN", cursor, "COUNT", "1000")) as [string, string[]];
  assert.deepEqual([first.length, end, sorted([...first, ...rest])], [30, "0", sorted(keys)]);
});

test("a script lists by patterns that it finds on its way, whatever their prefixes", async () => {
  const { send } = await filled(["user:1:a", "user:2:a", "session:1"]);
  const script = `local count = 0
    for _, pattern in ipairs(ARGV) do count = count + #redis.call('KEYS', pattern) end
    return count`;
  assert.equal(await send("EVAL", script, "0", "user:1:*", "user:2:*", "session:*", "*:a"), 5);
});

/** Guards the keys that begin with `a:`, and does not end before `goOn` is called. */
async function stalledListing(t: TestContext, cluster: SimCluster, sim: SimNode) {
  let goOn: (() => void) | undefined;
  t.mock.method(
    Coordinator.prototype,
    "list",
    async function (this: Coordinator, ...asked: Parameters<typeof list>) {
      const reply = await list.apply(this, asked);
      return await new Promise<Reply>((resolve) => {
        goOn = () => resolve(reply);
      });
    },
  );
  const listing = begin(cluster, sim, multi(["KEYS", "a:*"]));
  await until(cluster, "the keys are listed", () => goOn !== undefined);
  return { listing, goOn: () => goOn?.() };
}

test("while keys are listed, writes under the prefix wait, and reads of them and other writes do not", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const { listing, goOn } = await stalledListing(t, cluster, sim);
  const other = cluster.nodes[1];
  const waiting = [
    ["SET", "a:2", "1"],
    ["DEL", "a:1"],
    ["MSET", ...keysApart(PARTITIONS, 2, "a:x").flatMap((key) => [key, "1"])],
  ].map((words) => begin(cluster, other, words));
  await pass(cluster, 50);
  const passing = [
    ["GET", "a:1"],
    ["SET", "b:1", "1"],
    ["KEYS", "a:*"],
  ].map((words) => begin(cluster, cluster.nodes[2], words));
  await pass(cluster, 300);
  assert.deepEqual(
    [waiting, passing.map(({ answer }) => answer)],
    [
      [{}, {}, {}],
      ["1", "OK", ["a:1"]],
    ],
  );
  goOn();
  await until(cluster, "all are answered", () => waiting.every((one) => "answer" in one));
  assert.deepEqual(
    [listing, ...waiting].map(({ answer }) => answer),
    [[["a:1"]], "OK", 1, "OK"],
  );
});

test("a script waits for the end of a guard, also where only the replicas of other partitions show it", async (t) => {
  const { cluster, sim } = await filled(["a:1"], { nodes: 3, replicas: 1, partitions: 16 });
  const { goOn } = await stalledListing(t, cluster, sim);
  t.mock.getter(CommitPace.prototype, "pauseMsMax", () => 1_000);
  const commits = t.mock.method(TransactionCommits.prototype, "commitAtOnce").mock;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const increment = ["EVAL", "return redis.call('INCR', KEYS[1])", "1"];
  const replies = cluster.nodes.map((asked) =>
    connections.open(asked).send([...increment, `a:{tag}${asked.id}`], 60_000),
  );
  await pass(cluster, 300);
  assert.equal(commits.callCount(), 1, "only the node with the replica tries, and only at first");
  goOn();
  assert.deepEqual(await outcomeOf(cluster, "all are answered", Promise.all(replies)), [1, 1, 1]);
});

test("scripts that come together and count keys before they add one share a guard, and admit no one too many", async (t) => {
  const { cluster, sim } = await filled(["other"]);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const connections = new RedisConnections(cluster);
  connections.heal();
  const admit = "return #redis.call('KEYS', 'seat:*') < 5 and redis.call('INCR', ARGV[1]) or 0";
  const asked = named("seat:", 40).map((seat) => connections.open(sim).send(["EVAL", admit, "0", seat]));
  const answers = (await outcomeOf(cluster, "all are answered", Promise.all(asked))) as number[];
  assert.equal(sorted(answers.map(String)).join(""), "11111".padStart(40, "0"));
  assert.ok(holds.callCount() <= 5, `${holds.callCount()} guards`);
});

test("a key that expires between its listing and the script's look at it is not shown", async (t) => {
  const { cluster, sim, send } = await filled(["a:1", "a:2"]);
  await ask(cluster, sim, ["PEXPIRE", "a:2", "300"]);
  const slowOnce = async function (this: Coordinator, ...asked: Parameters<typeof list>) {
    const reply = await list.apply(this, asked);
    await after(cluster, 900);
    return reply;
  };
  t.mock.method(Coordinator.prototype, "list", slowOnce, { times: 1 });
  const sum = `local sum = 0
    for _, key in ipairs(redis.call('KEYS', 'a:*')) do sum = sum + redis.call('GET', key) end
    return sum`;
  assert.equal(await send("EVAL", sum, "0"), 1);
});

test("a script that lists keys ends, too, while others write another of its keys all the time", async (t) => {
  neverByChance(t);
  const { cluster, send } = await filled(["a:1", "a:2"], { distanceMs: 2 });
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  let isOver = false;
  const count = () => {
    if (isOver) return;
    begin(cluster, cluster.nodes[1], ["INCR", "busy"]);
    cluster.world.schedule(1, count);
  };
  count();
  const script = "redis.call('INCR', 'busy') return redis.call('DEL', unpack(redis.call('KEYS', 'a:*')))";
  assert.equal(await send("EVAL", script, "0"), 2);
  isOver = true;
  assert.ok(holds.calls.at(-1)?.arguments[0].includes("busy"), "it has locked its keys in the end");
});

test("a listing that takes too long is refused, and the writes that have waited for it succeed", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const lists = t.mock.method(Coordinator.prototype, "list", () => new Promise(() => undefined)).mock;
  const listing = begin(cluster, sim, multi(["DEL", "a:1"], ["KEYS", "*"]));
  await until(cluster, "the keys are being listed", () => lists.callCount() > 0);
  assert.equal(await ask(cluster, cluster.nodes[1], ["INCR", "a:1"]), 2);
  assert.ok(listing.answer instanceof MinikeyError);
  assert.match(listing.answer.message, /nothing is carried out: it lists keys and takes more than 1.8 s/);
});

test("so is a long transaction that has listed keys at its start, and goes on for too long", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const nextTurn = Reflect.get(TransactionStage.prototype, "nextTurn");
  t.mock.method(TransactionStage.prototype, "nextTurn", async function (this: TransactionStage) {
    await after(cluster, 400);
    await nextTurn.call(this);
  });
  const writes = named("k", 5_000).map((key) => ["SET", key, "1"]);
  assert.match(String(await ask(cluster, sim, multi(["DBSIZE"], ...writes))), /takes more than 1.8 s/);
  assert.equal(await ask(cluster, sim, ["DBSIZE"]), 1);
});

test("a long transaction lists keys once in a slice", () => {
  const words = multi(...Array.from({ length: 20 }, () => ["DBSIZE"]));
  const slices = COMMANDS.byName(words[0])?.slices?.(makeArgs(words));
  let count = 0;
  while (slices?.next([]).done === false) count += 1;
  assert.equal(count, 21, "and one for the watched keys");
});

test("a transaction whose guard has been ended by others runs again, though it writes nothing", async (t) => {
  const { cluster, sim, send } = await filled(["a:1"]);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const overtaken = async function (this: Coordinator, ...asked: Parameters<typeof list>) {
    const reply = await list.apply(this, asked);
    const hold = await holds.calls[0].result;
    assert.ok(hold !== undefined);
    // Not in the note's partition, which would vote against it.
    const noted = groupOfKey("note", asked[1]);
    assert.notEqual(groupOfKey("a:2", asked[1]), noted);
    this.transactions.commits.release({ ...hold, parts: hold.parts.filter(({ group }) => group !== noted) });
    begin(cluster, sim, ["MSET", "a:2", "1", "note", "a:2 is there"]);
    await after(cluster, 200);
    return reply;
  };
  t.mock.method(Coordinator.prototype, "list", overtaken, { times: 1 });
  const look = "return {#redis.call('KEYS', 'a:*'), redis.call('GET', 'note')}";
  assert.deepEqual(await send("EVAL", look, "0"), [2, "a:2 is there"]);
});

test("writes are carried out between guards, however often clients of all nodes list their keys", async () => {
  const { cluster } = await filled(["a:1"], { distanceMs: 2 });
  const words = multi(["KEYS", "a:*"]);
  for (const sim of [...cluster.nodes, ...cluster.nodes]) {
    const next = () => cluster.submissions.submit(sim, words, newContext(), next);
    next();
    await pass(cluster, 5);
  }
  for (const sim of [...cluster.nodes, ...cluster.nodes]) {
    const sinceMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, sim, ["SET", "a:2", "1"]), "OK");
    assert.ok(cluster.world.nowMs - sinceMs < 100, `${cluster.world.nowMs - sinceMs} ms`);
  }
});

test("so they are behind a guard that outlasts its latch", async (t) => {
  const { cluster, sim } = await filled(["a:1"], { distanceMs: 2 });
  const slowly = async function (this: Coordinator, ...asked: Parameters<typeof list>) {
    await after(cluster, 1_100);
    return await list.apply(this, asked);
  };
  t.mock.method(Coordinator.prototype, "list", slowly);
  const next = () => cluster.submissions.submit(sim, multi(["KEYS", "a:*"]), newContext(), next);
  next();
  for (const writer of cluster.nodes) {
    await pass(cluster, 600);
    const sinceMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, writer, ["SET", "a:2", "1"]), "OK");
    assert.ok(cluster.world.nowMs - sinceMs < 1_300, `${cluster.world.nowMs - sinceMs} ms`);
  }
});

for (const count of [10, 200]) {
  test(`a transaction with ${count} patterns soon guards what they have in common`, async (t) => {
    const { cluster, sim } = await filled(["user:7:name"]);
    const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
    const listings = named("user:", count).map((start) => ["KEYS", `${start}:*`]);
    assert.deepEqual(((await ask(cluster, sim, multi(...listings))) as unknown[]).flat(), ["user:7:name"]);
    assert.deepEqual(
      holds.calls.map((call) => call.arguments[3]),
      [["user:0:"], ["user:0:", "user:1:"], ["user:"]],
    );
  });
}

test("transactions that share a guard do not widen it, unless they have very many prefixes or long ones", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  const guardOf = async (patterns: Words) => {
    const asked = patterns.map((pattern) => begin(cluster, sim, multi(["KEYS", pattern])));
    await until(cluster, "all are answered", () => asked.every((one) => "answer" in one));
    return holds.calls.at(-1)?.arguments[3];
  };
  assert.deepEqual(await guardOf(["a:1*", "b:*", "a:*", "a:2*"]), ["b:", "a:"]);
  assert.deepEqual(await guardOf(named("user:", 100).map((start) => `${start}:*`)), ["user:"]);
  assert.deepEqual(await guardOf(["k".repeat(60_000)]), ["k".repeat(128)]);
});

test("a listing does not wait for a transaction that has no key with its prefix", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const lists = t.mock.method(Coordinator.prototype, "list").mock;
  await ask(cluster, sim, multi(["DBSIZE"]));
  const [call] = lists.calls;
  assert.ok(call.this instanceof Coordinator);
  const holding = call.this.transactions.commits.hold(["other"], call.arguments[1], Number.POSITIVE_INFINITY);
  await outcomeOf(cluster, "the key is locked", holding);
  const sinceMs = cluster.world.nowMs;
  assert.deepEqual(await ask(cluster, sim, multi(["KEYS", "a:*"])), [["a:1"]]);
  assert.ok(cluster.world.nowMs - sinceMs < 1_000);
  assert.deepEqual(await ask(cluster, sim, ["KEYS", "o*"]), []);
  assert.ok(cluster.world.nowMs - sinceMs > 3_000, "one of that prefix waits until the lock is ended");
});

test("a split and a guard do not wait for each other", async (t) => {
  const { cluster, sim, send } = await filled(["a:1"]);
  const isSplit = () =>
    cluster.nodes.every(({ node }) => node?.status().keyspaces[0].partitions === 2 * PARTITIONS);
  const late = async function (this: Coordinator, ...asked: Parameters<typeof list>) {
    while (!isSplit()) await after(cluster, 5);
    return await list.apply(this, asked);
  };
  const lists = t.mock.method(Coordinator.prototype, "list", late, { times: 1 }).mock;
  const listing = begin(cluster, sim, multi(["KEYS", "a:*"]));
  await until(cluster, "the keys are guarded", () => lists.callCount() > 0);
  const sinceMs = cluster.world.nowMs;
  assert.equal(await send("KEYSPACE", "SPLIT", "default", "PARTITIONS", `${2 * PARTITIONS}`), "OK");
  await until(cluster, "it is answered", () => "answer" in listing);
  assert.deepEqual(listing.answer, [["a:1"]]);
  assert.ok(cluster.world.nowMs - sinceMs < 1_500, `${cluster.world.nowMs - sinceMs} ms`);
});

test("while a partition cannot be reached nothing is guarded: the others take writes", async (t) => {
  const { cluster, sim } = await filled(["a"], { nodes: 3, replicas: 1 });
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 100);
  const holds = t.mock.method(TransactionCommits.prototype, "hold").mock;
  assert.match(String(await ask(cluster, sim, multi(["DBSIZE"]))), /no majority/);
  assert.equal(holds.callCount(), 0);
});

test("a transaction that only lists keys needs no more than a majority, also where writes are to reach all", async () => {
  const { cluster, sim } = await filled(["a"]);
  cluster.crash(cluster.nodes[2]);
  await pass(cluster, 2_000);
  const atAll = (...commands: Words[]) => ask(cluster, sim, multi(...commands), { writeLevel: "all" });
  assert.deepEqual(await atAll(["DBSIZE"]), [1]);
  assert.match(String(await atAll(["DBSIZE"], ["SET", "b", "1"])), /not all replicas have confirmed/);
});

test("the guard of a node that dies is ended by the others", async (t) => {
  const { cluster, sim } = await filled(["a:1"]);
  const lists = t.mock.method(Coordinator.prototype, "list", () => new Promise(() => undefined)).mock;
  begin(cluster, sim, multi(["KEYS", "*"]));
  await until(cluster, "the keys are being listed", () => lists.callCount() > 0);
  cluster.crash(sim);
  assert.equal(await ask(cluster, cluster.nodes[1], ["INCR", "a:1"]), 2);
});

test("scripts run in a database that is still empty, and only one that writes makes a keyspace of it", async () => {
  const { send } = await filled(["in-default"]);
  const keyspaces = async () => ((await send("KEYSPACE", "LIST")) as unknown[]).length;
  assert.equal(await send("SELECT", "3"), "OK");
  const look = "return {redis.call('EXISTS', 'in-default'), redis.call('DBSIZE'), redis.call('KEYS', '*')}";
  assert.deepEqual([await send("EVAL", look, "0"), await keyspaces()], [[0, 0, []], 1]);
  assert.deepEqual([await send("EVAL", "return redis.call('INCR', 'n')", "0"), await keyspaces()], [1, 2]);
  assert.deepEqual(await send("EVAL", look, "0"), [0, 1, ["n"]]);
});
