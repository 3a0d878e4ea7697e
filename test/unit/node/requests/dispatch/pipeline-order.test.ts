/** Commands that one connection sends without waiting for answers, on keys of one partition and of several. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lockedKeys, openTransactions } from "../../../../../sim/checks/replicas.js";
import { newContext } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { ask, keysApart, partitionOfKey, pass, startedCluster, until } from "../../scenario.js";

/** Sends all at once; the answers come in the order of the commands. */
async function sendTogether(
  cluster: SimCluster,
  sim: SimNode,
  commands: readonly (readonly string[])[],
): Promise<unknown[]> {
  const context = newContext();
  const answers: unknown[] = [];
  let open = commands.length;
  commands.forEach((words, i) => {
    cluster.submissions.submit(sim, words, context, (answer) => {
      answers[i] = answer;
      open -= 1;
    });
  });
  await until(cluster, "all are answered", () => open === 0);
  return answers;
}

test("commands on several partitions see what was sent before them and nothing sent after, on every node", async () => {
  const cluster = await startedCluster();
  const [a, b, c] = keysApart(3, 3);
  for (const sim of cluster.nodes) {
    const answers = await sendTogether(cluster, sim, [
      ["SET", a, "1"],
      ["SET", b, "1"],
      ["MGET", a, b, c],
      ["SET", a, "2"],
      ["QUERY", a],
      ["DEL", a, b],
      ["MGET", a, b],
      ["EXISTS", a, b],
      ["MSET", a, "3", b, "3"],
      ["SET", b, "4"],
      ["MGET", a, b],
      ["EXISTS", a, b, c],
      ["DEL", a, b, c],
    ]);
    const expected = ["OK", "OK", ["1", "1", null], "OK", "2", 2, [null, null], 0];
    assert.deepEqual(answers, [...expected, "OK", "OK", ["3", "4"], 2, 2], sim.id);
  }
});

test("large values that are read before a DEL over partitions are still there", async () => {
  const cluster = await startedCluster();
  const [a, b] = keysApart(3, 2);
  const value = "v".repeat(1024 * 1024);
  const reads = Array.from({ length: 5 }, () => ["GET", a]);
  const answers = await sendTogether(cluster, cluster.nodes[0], [["SET", a, value], ...reads, ["DEL", a, b]]);
  assert.equal(answers.filter((answer) => answer === value).length, 5);
});

test("of two reads of one connection, each of one key or of several, the later shows nothing older", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const cluster = await startedCluster();
  const { nodes, world } = cluster;
  const [a, b, c] = keysApart(3, 3);
  await ask(cluster, nodes[0], ["SET", a, "0"]);
  let isOver = false;
  const write = (key: string, everyMs: number) => {
    for (const sim of nodes) cluster.submissions.submit(sim, ["INCR", key], newContext(), () => undefined);
    if (!isOver) world.schedule(everyMs, () => write(key, everyMs));
  };
  write(a, 1);
  // What reads this one has to ask again and again.
  write(b, 0.3);
  const pairs = [
    ["MGET a b", "GET a"],
    ["GET a", "MGET a b"],
    ["MGET a b", "MGET a c"],
    ["MGET a c", "MGET a b"],
  ];
  const named = new Map(Object.entries({ a, b, c }));
  const parse = (command: string) => command.split(" ").map((word) => named.get(word) ?? word);
  for (let i = 0; i < 120; i += 1) {
    const pair = pairs[i % 4];
    // Of a connection that has asked for single keys before, or has not.
    const commands = i % 8 < 4 ? pair : ["GET b", ...pair];
    const answers = await sendTogether(cluster, nodes[i % 3], commands.map(parse));
    const [earlier, later] = answers.slice(-2).map((answer) => Number([answer].flat()[0]));
    assert(later >= earlier, `${pair.join(", ")}: ${earlier} was read, and then ${later}`);
  }
  isOver = true;
});

/** The names of the commands in the order of their answers. `a` is held by a transaction of another node for a while. */
async function answeredBesideLock(...commands: string[]): Promise<string[]> {
  const cluster = await startedCluster({ replicas: 3, partitions: 3 });
  const [sim, far, near] = cluster.nodes;
  // Until each leads one.
  await pass(cluster, 10_000);
  const leaderOf = (key: string) => sim.node?.status().partitions[partitionOfKey(key, 3)].leader;
  const ledBy = ({ id }: SimNode, prefix?: string) =>
    keysApart(3, 3, prefix).find((key) => leaderOf(key) === id) ?? assert.fail(id);
  const keys = { a: ledBy(far), b: ledBy(near), c: ledBy(sim), d: ledBy(near, "d") };
  const named = new Map(Object.entries(keys));
  for (const { id } of [sim, near]) cluster.world.network.setDistance(far.id, id, 20);
  await ask(cluster, sim, ["SET", keys.c, "0"]);
  const context = newContext();
  const answered: string[] = [];
  const send = (command: string) => {
    const words = command.split(" ").map((word) => named.get(word) ?? word);
    cluster.submissions.submit(sim, words, context, () => answered.push(words[0]));
  };
  send("GET c");
  cluster.submissions.submit(far, ["MSET", keys.a, "1", keys.b, "1"], newContext(), () => undefined);
  await until(cluster, "it is held", () => lockedKeys(cluster).includes(keys.a));
  for (const command of commands) send(command);
  await until(cluster, "all are answered", () => answered.length === 1 + commands.length);
  return answered.slice(1);
}

test("an MGET that has to wait is passed by reads of other keys, and by no write", async () => {
  assert.deepEqual(await answeredBesideLock("MGET a b", "GET c", "SET c 1"), ["GET", "MGET", "SET"]);
});

test("a QUERY that has to wait is passed by a write of another partition, as a GET is", async () => {
  assert.deepEqual(await answeredBesideLock("QUERY a", "SET c 1"), ["SET", "QUERY"]);
});

test("an MSET waits for the reads before it, also for those of other partitions", async () => {
  assert.deepEqual(await answeredBesideLock("GET a", "MSET c 1 d 1"), ["GET", "MSET"]);
});

test("of two connections that each send an MSET and read what the other writes, one at least finds it", async () => {
  const cluster = await startedCluster({ partitions: 3 });
  for (const read of ["GET", "QUERY", "MGET"]) {
    const pairs = ["x", "y"].map((name) => keysApart(3, 2, `${name}${read}`));
    const found: unknown[] = [];
    for (const [i, [a, b]] of pairs.entries()) {
      const [sim, context, others] = [cluster.nodes[i], newContext(), pairs[1 - i]];
      cluster.submissions.submit(sim, ["MSET", a, "1", b, "1"], context, () => undefined);
      const words = [read, ...(read === "MGET" ? others : [others[0]])];
      cluster.submissions.submit(sim, words, context, (answer) => found.push(answer));
    }
    await until(cluster, "both have read", () => found.length === 2);
    assert(found.flat().includes("1"), `${read}: ${found.join(" and ")}`);
  }
});

test("MSETs that come together go as one transaction, and one whose key is held keeps up no other", async () => {
  const cluster = await startedCluster({ partitions: 3 });
  const [sim, other] = cluster.nodes;
  const pairs = ["x", "y", "z"].map((prefix) => keysApart(3, 2, prefix));
  const answers = new Map<string, unknown>();
  const sendAll = () => {
    answers.clear();
    for (const [a, b] of pairs) {
      const words = ["MSET", a, "1", b, "1"];
      cluster.submissions.submit(sim, words, newContext(), (answer) => answers.set(a, answer));
    }
  };
  sendAll();
  await until(cluster, "they are prepared", () => openTransactions(cluster).length > 0);
  const ids = new Set(openTransactions(cluster).map((open) => open.split(" ")[0]));
  assert.equal(ids.size, 1, [...ids].join(", "));
  await until(cluster, "all are answered", () => answers.size === 3);
  await until(cluster, "nothing is held", () => lockedKeys(cluster).length === 0);
  // The other node is gone with the first pair's keys held: for a while nobody lets go of them.
  const [[heldA, heldB]] = pairs;
  cluster.submissions.submit(other, ["MSET", heldA, "2", heldB, "2"], newContext(), () => undefined);
  await until(cluster, "they are held", () => lockedKeys(cluster).includes(heldA));
  cluster.crash(other);
  sendAll();
  await until(cluster, "the others are answered", () => answers.size >= 2, 1_000);
  assert(!answers.has(heldA), "its key was held");
  await until(cluster, "all are answered", () => answers.size === 3);
  assert.deepEqual(new Set(answers.values()), new Set(["OK"]));
});

test("a read that meets the locks of a transaction goes on as soon as they are let go of", async () => {
  const cluster = await startedCluster();
  const { nodes, world } = cluster;
  const [a, b] = keysApart(3, 2);
  const tookMs: number[] = [];
  for (let i = 0; i < 30; i += 1) {
    assert.equal(await ask(cluster, nodes[0], ["MSET", a, `${i}`, b, `${i}`]), "OK");
    const startMs = world.nowMs;
    assert.equal(await ask(cluster, nodes[i % 3], ["GET", a]), `${i}`);
    tookMs.push(world.nowMs - startMs);
  }
  tookMs.sort((x, y) => x - y);
  assert(tookMs[15] < 6, `half of them took longer than ${tookMs[15]} ms`);
});

test("a connection that sends one MSET after the other leaves the keys to others, too", async () => {
  const cluster = await startedCluster();
  const [own, other] = cluster.nodes;
  const [a, b] = keysApart(3, 2);
  const context = newContext();
  let isOver = false;
  const write = () => {
    if (!isOver) cluster.submissions.submit(own, ["MSET", a, "x", b, "x"], context, write);
  };
  for (let i = 0; i < 5; i += 1) write();
  for (const words of [["SET", a, "y"], ["GET", a], ["MGET", a, b], ["MSET", a, "z", b, "z"], ["DBSIZE"]]) {
    const answer = await ask(cluster, other, words);
    assert(!(answer instanceof Error), `${words.join(" ")}: ${String(answer)}`);
  }
  isOver = true;
});

test("what an MSET has written is there for the stale reads of a lone node as soon as it is answered", async () => {
  const cluster = await startedCluster({ nodes: 1, replicas: 1 });
  const [sim] = cluster.nodes;
  const [a, b] = keysApart(3, 2);
  const stale = { readLevel: "stale" } as const;
  for (let i = 0; i < 5; i += 1) {
    assert.equal(await ask(cluster, sim, ["MSET", a, `${i}`, b, `${i}`]), "OK");
    assert.equal(await ask(cluster, sim, ["GET", a], stale), `${i}`);
    assert.equal(await ask(cluster, sim, ["MSET", a, `+${i}`, b, `+${i}`]), "OK");
    assert.deepEqual(await ask(cluster, sim, ["MGET", a, b], stale), [`+${i}`, `+${i}`]);
    assert.equal(await ask(cluster, sim, ["MSET", a, `-${i}`, b, `-${i}`]), "OK");
    assert.equal(await ask(cluster, sim, ["QUERY", a], stale), `-${i}`);
  }
});

test("a stale read of several keys shows the answered writes of its connection, or is refused in time", async () => {
  const cluster = await startedCluster();
  const { nodes, world } = cluster;
  const [a, b] = keysApart(3, 2);
  for (const sim of nodes) {
    const context = newContext();
    const send = async (...words: string[]) => {
      let answer: unknown;
      cluster.submissions.submit(sim, words, context, (reply) => {
        answer = reply;
      });
      await until(cluster, `${words.join(" ")} is answered`, () => answer !== undefined, 3_000);
      return answer;
    };
    for (let i = 0; i < 10; i += 1) {
      context.readLevel = "default";
      assert.equal(await send("SET", a, `${i}`), "OK");
      context.readLevel = "stale";
      assert.deepEqual(await send("MGET", a, b), [`${i}`, null]);
    }
    context.readLevel = "default";
    assert.equal(await send("SET", a, "last"), "OK");
    for (const other of nodes) if (other !== sim) world.network.cut(sim.id, other.id);
    context.readLevel = "stale";
    const answer = await send("MGET", a, b);
    assert(answer instanceof Error || (answer as unknown[])[0] === "last", String(answer));
    world.network.healAll();
    await until(cluster, "the cluster is whole again", () => cluster.isReady);
  }
});

test("a stale read between an MSET and a SET shows what the MSET has written", async () => {
  const cluster = await startedCluster();
  const [a, b] = keysApart(3, 2);
  for (const sim of cluster.nodes) {
    for (let i = 0; i < 20; i += 1) {
      const context = newContext({ readLevel: "stale" });
      const answers: unknown[] = [];
      const commands = [
        ["MSET", a, `${i}`, b, `${i}`],
        ["GET", a],
        ["SET", a, "later"],
      ];
      for (const words of commands) {
        cluster.submissions.submit(sim, words, context, (answer) => answers.push(answer));
      }
      await until(cluster, "all are answered", () => answers.length === 3);
      assert.deepEqual(new Set(answers), new Set(["OK", `${i}`]), sim.id);
    }
  }
});
