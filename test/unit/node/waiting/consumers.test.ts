/** Which consumers of a group are called for a stream's entries. Those on followers are further from the leader than its own. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimNode } from "../../../../sim/cluster/cluster.js";
import { RedisConnections } from "../../../../sim/library/redis-connection.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../sim/workloads/transfers.js";
import { KeyLine } from "../../../../src/node/waiting/key-line.js";
import { Lines } from "../../../../src/node/waiting/lines.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { ask, outcomeOf, pass, startedCluster, until } from "../scenario.js";

/** Less than the second after which a leader calls the next client anyway. */
const AT_ONCE_MS = 700;

/** With the empty stream `s` and its group `g`. */
async function started(t: TestContext) {
  const cluster = await startedCluster({ partitions: 1, storage: "model", distanceMs: 10, skewMs: 0 });
  const status = cluster.nodes[0].node?.status().partitions.find(({ keyspace }) => keyspace === 0);
  const leader = cluster.nodeNamed(status?.leader ?? assert.fail());
  const followers = cluster.nodes.filter((sim) => sim !== leader);
  const connections = new RedisConnections(cluster);
  connections.heal();
  /** As one transaction. */
  const run = (...commands: string[]) => {
    const words = commands.map((command) => command.split(" "));
    return ask(cluster, followers[1], transactionWords(words, NOTHING_WATCHED));
  };
  await run("XGROUP CREATE s g $ MKSTREAM");
  /** By client, the ids that it has got, or its error. */
  const got: Record<string, string> = {};
  const send = (sim: SimNode, name: string, command: string) => {
    const connection = connections.open(sim);
    connection.send(command.split(" "), Number.POSITIVE_INFINITY).then((reply) => {
      if (reply instanceof Error) got[name] = reply.message;
      else if (reply !== undefined) got[name] = JSON.stringify(reply).match(/\d+-1/g)?.join(" ") ?? "nil";
    }, assert.ifError);
    return connection;
  };
  const consume = async (sim: SimNode, name: string, rest = "COUNT 1 BLOCK 0 STREAMS s >", group = "g") => {
    const connection = send(sim, name, `XREADGROUP GROUP ${group} ${name} ${rest}`);
    await pass(cluster, 300);
    return connection;
  };
  const add = (...ids: number[]) => run(...ids.map((id) => `XADD s ${id}-1 field value`));
  const expect = async (wanted: Record<string, string>, limitMs = AT_ONCE_MS) => {
    const count = Object.keys(wanted).length;
    await until(cluster, `${count} are answered`, () => Object.keys(got).length >= count, limitMs);
    await pass(cluster, 3_000);
    assert.deepEqual(got, wanted);
  };
  /** Returns a function that tells how many such commands the nodes have sent since. */
  const countReads = (name = "XREADGROUP") => {
    const submits = cluster.nodes.map(({ node }) => t.mock.method(node ?? assert.fail(), "submit").mock);
    return () =>
      submits.flatMap(({ calls }) => calls).filter((call) => call.arguments[0].key(0) === name).length;
  };
  return { cluster, leader, followers, got, run, send, consume, add, expect, countReads };
}

test("an entry costs one XREADGROUP, however many consumers wait", { skip: IN_SHORT_RUNS }, async (t) => {
  const { cluster, send, consume, add, expect, countReads, followers } = await started(t);
  await consume(followers[0], "first", "BLOCK 0 STREAMS s >");
  for (let i = 1; i < 1_000; i += 1)
    send(cluster.nodes[i % 3], `c${i}`, `XREADGROUP GROUP g c${i} BLOCK 0 STREAMS s >`);
  await pass(cluster, 2_000);
  const reads = countReads();
  await add(1);
  await pass(cluster, 1_000);
  assert.equal(reads(), 1);
  await expect({ first: "1-1" });
});

test("consumers of all nodes are served in the order in which they came", async (t) => {
  const { leader, followers, consume, add, expect } = await started(t);
  for (const [i, sim] of [...followers, leader, ...followers, leader].entries()) await consume(sim, `c${i}`);
  const wanted: Record<string, string> = {};
  for (let i = 0; i < 6; i += 1) {
    await add(i + 1);
    wanted[`c${i}`] = `${i + 1}-1`;
    await expect(wanted);
  }
});

test("consumers are called until their counts cover the entries, and one without a count takes all", async (t) => {
  const { leader, followers, consume, add, expect, countReads } = await started(t);
  await consume(followers[0], "all", "BLOCK 0 STREAMS s >");
  await consume(leader, "two", "COUNT 2 BLOCK 0 STREAMS s >");
  await consume(followers[0], "five", "COUNT 5 BLOCK 0 STREAMS s >");
  await consume(leader, "last");
  const reads = countReads();
  await add(1, 2, 3);
  await expect({ all: "1-1 2-1 3-1" });
  await add(4, 5, 6, 7);
  await expect({ all: "1-1 2-1 3-1", two: "4-1 5-1", five: "6-1 7-1" });
  assert.equal(reads(), 3);
});

test("each group and every reader gets the entry", async (t) => {
  const { leader, followers, run, send, consume, add, expect, countReads } = await started(t);
  // A name may be empty.
  await run("XGROUP CREATE s  $");
  for (const [i, sim] of [followers[0], leader].entries()) {
    send(sim, `reader${i}`, "XREAD BLOCK 0 STREAMS s $");
    await consume(sim, `g${i}`);
    await consume(sim, `other${i}`, undefined, "");
  }
  const reads = countReads();
  await add(1);
  await expect({ reader0: "1-1", reader1: "1-1", g0: "1-1", other0: "1-1" });
  assert.equal(reads(), 2);
});

/** A consumer of `g` that is first in line, and does not come when it is called. */
async function standIdle({ cluster }: Awaited<ReturnType<typeof started>>, sim: SimNode) {
  const idle = { calls: 0, end: (): void => assert.fail() };
  sim.process?.deliver(() => {
    const waitedFor = { type: "stream", consumerGroup: "g", keys: ["s"] } as const;
    const wait = sim.node?.waits.wait(newContext(), waitedFor, () => void (idle.calls += 1));
    idle.end = () => sim.process?.deliver(() => wait?.end());
  });
  await pass(cluster, 300);
  idle.calls = 0;
  return idle;
}

for (const fate of ["goes", "dies with its node", "does not come"] as const) {
  test(`the next consumer gets the entry when the one that was called ${fate}`, async (t) => {
    const scene = await started(t);
    const { cluster, leader, followers, got, consume, add, expect } = scene;
    const idle = await standIdle(scene, followers[0]);
    await consume(followers[1], "next");
    await consume(leader, "last");
    await add(1);
    await until(cluster, "it is called", () => idle.calls > 0);
    await pass(cluster, 100);
    assert.deepEqual(got, {});
    if (fate === "goes") idle.end();
    if (fate === "dies with its node") cluster.crash(followers[0]);
    await expect({ next: "1-1" }, fate === "goes" ? AT_ONCE_MS : 3_000);
  });
}

test("a consumer that comes together with an entry is behind those that wait", async (t) => {
  const { cluster, leader, followers, send, consume, expect } = await started(t);
  await consume(followers[0], "first");
  // The leader hears of the newcomer before the entry is committed.
  const added = ask(cluster, leader, "XADD s 1-1 field value".split(" "));
  send(leader, "newcomer", "XREADGROUP GROUP g newcomer BLOCK 0 STREAMS s >");
  await added;
  await expect({ first: "1-1" });
});

test("a consumer that waits is known to its group in each of its streams", async (t) => {
  const { cluster, leader, followers, run, consume, expect } = await started(t);
  await run("XGROUP CREATE other g $ MKSTREAM");
  await consume(followers[0], "c", "BLOCK 0 STREAMS other s > >");
  await expect({});
  for (const key of ["other", "s"])
    assert.equal(await ask(cluster, leader, ["XGROUP", "CREATECONSUMER", key, "g", "c"]), 0);
});

for (const [name, when, reads] of [
  ["c", "within a second", 0],
  ["other", "at once", 1],
] as const) {
  test(`where 'c' has just got an entry, the connection's consumer '${name}' is announced ${when}`, async (t) => {
    const { cluster, leader, run, consume, add, countReads } = await started(t);
    await add(1);
    const connection = await consume(leader, "c");
    await run("XGROUP DELCONSUMER s g c");
    const counted = countReads();
    const words = `XREADGROUP GROUP g ${name} COUNT 1 BLOCK 0 STREAMS s >`.split(" ");
    connection.send(words, Number.POSITIVE_INFINITY).catch(assert.ifError);
    await pass(cluster, 200);
    assert.equal(counted(), reads);
    await pass(cluster, 600);
    assert.equal(await ask(cluster, leader, ["XGROUP", "CREATECONSUMER", "s", "g", name]), 0);
  });
}

test("a consumer that is called as it comes sends one command", async (t) => {
  const { leader, consume, add, expect, countReads } = await started(t);
  await add(1);
  const reads = countReads();
  await consume(leader, "c");
  await expect({ c: "1-1" });
  assert.equal(reads(), 1);
});

test("a consumer that reads its own entries again does not stand in line", async (t) => {
  const scene = await started(t);
  const { leader, followers, got, consume, add } = scene;
  await add(1);
  await consume(leader, "c");
  await standIdle(scene, followers[0]);
  await add(2);
  got.c = "";
  await consume(leader, "c", "BLOCK 0 STREAMS s 0");
  assert.equal(got.c, "1-1");
});

test("nobody waits with a group's name that is too long to tell for each key", async (t) => {
  const { cluster, followers, got, send } = await started(t);
  const name = "g".repeat(1_025);
  send(followers[0], "waits", `XREADGROUP GROUP ${name} c BLOCK 0 STREAMS s other > >`);
  send(followers[0], "reads", `XREADGROUP GROUP ${name} c STREAMS s other > >`);
  await until(cluster, "both are answered", () => "waits" in got && "reads" in got);
  assert.match(got.waits, /has at most 1024 bytes/);
  assert.match(got.reads, /No such key 's' or consumer group/);
});

test("readers are not called for what consumers write", async (t) => {
  const { leader, followers, send, consume, add, expect, countReads } = await started(t);
  await add(1);
  send(leader, "reader", "XREAD BLOCK 0 STREAMS s $");
  await expect({});
  const reads = countReads("XREAD");
  await consume(followers[0], "c");
  await expect({ c: "1-1" });
  assert.equal(reads(), 0);
});

test("a consumer that is served by another of its streams leaves its place to the next", async (t) => {
  const { leader, followers, run, consume, add, expect } = await started(t);
  await run("XGROUP CREATE other g $ MKSTREAM");
  await consume(followers[0], "both", "COUNT 1 BLOCK 0 STREAMS other s > >");
  await consume(leader, "next");
  await run("XADD other 9-1 field value");
  await add(1);
  await expect({ both: "9-1", next: "1-1" });
});

test("consumers are called for what XGROUP SETID gives back, not for entries that are gone", async (t) => {
  const { cluster, leader, followers, run, consume, expect, countReads } = await started(t);
  for (const [i, sim] of [followers[0], leader, leader].entries()) await consume(sim, `c${i}`);
  const reads = countReads();
  await run("XADD s 1-1 f v", "XADD s 2-1 f v", "XTRIM s MAXLEN 1", "XDEL s 2-1");
  await run("XADD s 3-1 f v", "XGROUP SETID s g $");
  await pass(cluster, 3_000);
  assert.equal(reads(), 0);
  await run("XGROUP SETID s g 0");
  await expect({ c0: "3-1" });
  await run("XADD t 1-1 f v", "XGROUP CREATE t g 0", "RENAME t s");
  await expect({ c0: "3-1", c1: "1-1" });
  assert.equal(reads(), 2);
});

test("all consumers of a group that is destroyed are told, and no others", async (t) => {
  const { cluster, leader, run, consume, expect, countReads } = await started(t);
  await run("XGROUP CREATE s h $");
  await consume(leader, "other", undefined, "h");
  for (const [i, sim] of cluster.nodes.entries()) await consume(sim, `c${i}`);
  const reads = countReads();
  await run("XGROUP DESTROY s g");
  const error = "No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  await expect({ c0: error, c1: error, c2: error });
  assert.equal(reads(), 3);
});

for (const first of [0, 1]) {
  test(`a new leader calls only the consumer that has waited longest, on follower ${first}`, async (t) => {
    const { cluster, leader, followers, consume, add, expect, countReads } = await started(t);
    for (let i = 0; i < 6; i += 1) await consume(followers[(first + i) % 2], `c${i}`);
    // The entry is there when the next leader begins, and the old one has called nobody.
    const silent = t.mock.method(Lines.prototype, "callNext", () => undefined).mock;
    await add(1);
    await pass(cluster, 100);
    const reads = countReads();
    cluster.crash(leader);
    silent.restore();
    await expect({ c0: "1-1" }, 10_000);
    assert.equal(reads(), 1);
  });
}

test("consumers keep their places through a split, and none of them is called for it", async (t) => {
  const { cluster, leader, followers, consume, add, expect, countReads } = await started(t);
  for (const [i, sim] of [...followers, leader].entries()) await consume(sim, `c${i}`);
  const reads = countReads();
  await outcomeOf(cluster, "the split has begun", leader.node?.splitKeyspace("default", 2));
  await until(cluster, "it is split", () => leader.node?.clusterMap.keyspaces[0].partitions === 2);
  await pass(cluster, 5_000);
  await add(1);
  await expect({ c0: "1-1" });
  assert.equal(reads(), 1);
});

test("consumers on a node that stands still hold up the others until it is suspect, not each in turn", async (t) => {
  const { leader, followers, consume, add, expect } = await started(t);
  for (let i = 0; i < 10; i += 1) await consume(followers[0], `frozen${i}`);
  await consume(leader, "healthy");
  followers[0].process!.pause();
  await add(1);
  await expect({ healthy: "1-1" }, 3_500);
});

/** The stream has the entry 1-1, and in each of many groups a consumer of the group's name waits for the next. */
async function withManyGroups(t: TestContext) {
  const all = await started(t);
  const { cluster, run, send, add } = all;
  const names = Array.from({ length: 40 }, (_, i) => `g${i}`);
  await add(1);
  await run(...names.map((name) => `XGROUP CREATE s ${name} $`));
  for (const [i, name] of names.entries())
    send(cluster.nodes[i % 3], name, `XREADGROUP GROUP ${name} ${name} BLOCK 0 STREAMS s >`);
  await pass(cluster, 2_000);
  return { ...all, names };
}

test("what one group does has the many that wait looked at once a second, and not each time", async (t) => {
  const { run, names } = await withManyGroups(t);
  const looks = t.mock.method(KeyLine.prototype, "countAvailable").mock;
  for (let i = 0; i < 15; i += 1)
    await run("XREADGROUP GROUP g busy STREAMS s >", "XACK s g 1-1", "XGROUP SETID s g 0");
  assert(looks.callCount() <= 3 * names.length, `${looks.callCount()} looks`);
});

test("among many groups, a deleted one and a new entry are noticed at once, and one that is set back soon", async (t) => {
  const { cluster, run, add, got, names } = await withManyGroups(t);
  await run("XGROUP CREATECONSUMER s g first");
  await run("XGROUP SETID s g0 0");
  await until(cluster, "it gets the old entry", () => got.g0 === "1-1", 1_500);
  // Just after a review.
  await run("XGROUP DESTROY s g1");
  await until(cluster, "it is told", () => /consumer group/.test(got.g1), 300);
  await add(2);
  await until(
    cluster,
    "all get the new entry",
    () => names.slice(2).every((name) => got[name] === "2-1"),
    300,
  );
});
