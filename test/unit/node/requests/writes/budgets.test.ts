/** Batches that stop when they have spent their budget (docs/adr/0049): on a replica, at their origin, and for clients. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimCluster } from "../../../../../sim/cluster/cluster.js";
import { LongList, OK, Slice } from "../../../../../src/commands/reply.js";
import { allocBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { PartitionMachine } from "../../../../../src/node/partition/partition-machine.js";
import { apply, type BatchSpec, newMachine } from "../../partition/partition-fixture.js";
import { ask, pass, pipeline, startedCluster, until } from "../../scenario.js";
import { codesOf, ScriptedHost, TIMEOUT_MS } from "./writer-fixture.js";

describe("a replica", () => {
  const FIRST: BatchSpec = {
    session: 1,
    sequence: 1,
    budgetBytes: 8,
    commands: listOf(6, () => ["APPEND", "k", "ab"]),
  };

  it("stops behind the command that has spent the budget, and applies nothing else of the session", async () => {
    const machine = await newMachine();
    const { status, replies, level } = apply(machine, { ...FIRST, level: "all" });
    assert.deepEqual([status, replies, level], ["stopped", [2, 4, 6], "all"]);
    assert.equal(apply(machine, { ...FIRST, sequence: 2 }).status, "refused");
    const repeat = apply(machine, FIRST);
    assert.deepEqual([repeat.status, repeat.replies], ["blocked", [2, 4, 6]]);
  });

  it("counts replies, and carries a first command out however much it spends", async () => {
    const machine = await newMachine();
    assert.equal(apply(machine, { ...FIRST, commands: [["SET", "k", "x".repeat(100)]] }).status, "applied");
    const { status, replies } = apply(machine, {
      ...FIRST,
      sequence: 2,
      commands: listOf(3, () => ["GETEX", "k"]),
    });
    assert.deepEqual([status, replies.length], ["stopped", 1]);
  });

  it("keeps only the count of a closed session's replies once they are acknowledged, by a batch with a budget", async () => {
    const machine = await newMachine();
    apply(machine, FIRST);
    const empty = { session: 1, sequence: 2, acked: 1, commands: [] };
    apply(machine, empty);
    assert.deepEqual(machine.sessions.origin(1)?.replies.get(1), [2, 4, 6], "as version 0.1.0 does");
    apply(machine, { ...empty, budgetBytes: 8 });
    assert.deepEqual(machine.sessions.origin(1)?.replies.get(1), [null, null, null]);
  });
});

describe("an origin", () => {
  const LARGE_REPLY = new Slice(allocBytes(5_000), 0, 5_000);

  function newHost(): ScriptedHost {
    const host = new ScriptedHost();
    host.batchBudgetBytes = 1_024;
    return host;
  }

  it("sends the rest alone, at once and in a new session, and more batches as they get through", () => {
    const host = newHost();
    const answers = host.send("a", "b");
    for (const key of "cdef") host.send(key);
    const sentNext = () => {
      host.sent.length = 0;
      host.writer.flush();
      return host.sent.map(({ session, keys, budgetBytes }) => `${session} ${keys.join()} ${budgetBytes}`);
    };
    host.result(host.sent[0], "stopped", 1);
    assert.deepEqual(sentNext(), ["2 b 1024"]);
    host.result(host.last);
    assert.deepEqual(sentNext(), ["2 c 1024", "2 d 1024"]);
    assert.deepEqual(answers, [OK, OK]);
  });

  const acknowledgements = ({ sent }: ScriptedHost) =>
    sent
      .filter(({ keys }) => keys.length === 0)
      .map(({ session, acked, budgetBytes }) => [session, acked, budgetBytes]);

  it("acknowledges the replies of a batch that has met a lock only when they are large", () => {
    for (const reply of [OK, LARGE_REPLY]) {
      const host = newHost();
      host.send("a", "b");
      host.writer.onResult({ session: 1, sequence: 1, status: "blocked", replies: [reply] });
      assert.deepEqual(acknowledgements(host), reply === OK ? [] : [[1, 1, 1_024]]);
    }
  });

  it("acknowledges a long list or a megabyte at once, and other large replies when no write has followed for 5 s", () => {
    const megabyte = new Slice(allocBytes(1_000_000), 0, 1_000_000);
    for (const reply of [new LongList(10_000, 0, () => 1), megabyte, LARGE_REPLY]) {
      const host = newHost();
      host.send("a");
      host.writer.onResult({ session: 1, sequence: 1, status: "applied", replies: [reply] });
      host.at(1);
      assert.equal(acknowledgements(host).length, reply === LARGE_REPLY ? 0 : 1);
      host.at(5_000);
      assert.deepEqual(acknowledgements(host)[0], [1, 1, 1_024]);
    }
  });

  it("acknowledges large replies from before a lock that come late, or that only a batch of level `all` has followed", () => {
    for (const isLate of [true, false]) {
      const host = newHost();
      const answerFirst = () =>
        host.writer.onResult({ session: 1, sequence: 1, status: "applied", replies: [LARGE_REPLY] });
      for (const key of "ab") host.send(key);
      if (!isLate) answerFirst();
      host.set(["c"], isLate ? "majority" : "all");
      host.writer.flush();
      host.result(host.sent[1], "blocked", 0);
      if (isLate) answerFirst();
      host.at(1);
      assert.deepEqual(acknowledgements(host), [[1, 2, 1_024]]);
    }
  });

  it("keeps an acknowledgement while a new member has yet to say that it knows budgets", () => {
    const host = newHost();
    host.send("a", "b");
    host.batchBudgetBytes = undefined;
    host.result(host.last, "stopped", 1);
    assert.deepEqual(acknowledgements(host), []);
    host.batchBudgetBytes = 1_024;
    host.at(1);
    assert.deepEqual(acknowledgements(host), [[1, 1, 1_024]]);
  });

  it("acknowledges a stop once, when it has all earlier replies and reaches a leader", () => {
    const host = newHost();
    host.send("a");
    host.send("b", "c");
    host.result(host.last, "stopped", 1);
    host.at(1);
    assert.deepEqual(acknowledgements(host), []);
    host.canSend = false;
    host.result(host.sent[0]);
    host.at(2);
    host.canSend = true;
    for (const nowMs of [3, 4]) host.at(nowMs);
    assert.deepEqual(acknowledgements(host), [[1, 2, 1_024]]);
  });

  it("lets batches of level `all` neither stop nor fill the window after a stop", () => {
    const host = newHost();
    host.send("a", "b");
    host.result(host.last, "stopped", 1);
    host.writer.flush();
    host.result(host.last);
    for (const key of "cde") {
      host.set([key], "all");
      host.writer.flush();
      assert.deepEqual([host.last.keys, host.last.budgetBytes], [[key], undefined]);
    }
    for (const key of "fgh") host.send(key);
    assert.deepEqual(host.last.keys, ["g"]);
  });

  it("gives writes more time while batches stop, and not for long after the last", () => {
    const host = newHost();
    const answers = host.send(...listOf(11, String));
    for (let stops = 0; stops < 10; stops += 1) {
      host.result(host.last, "stopped", 1);
      host.at(host.nowMs + 0.3 * TIMEOUT_MS);
    }
    assert.deepEqual(
      answers,
      listOf(10, () => OK),
    );
    host.at(host.nowMs + TIMEOUT_MS);
    assert.deepEqual(codesOf(answers.slice(10)), ["OUTCOME_UNKNOWN"]);
  });
});

describe("clients", () => {
  const VERSIONS_TOLD_MS = 1_000;
  const COUNT = 50;
  const LARGE = "x".repeat(450_000);

  /** A node with the only replica, or one without. */
  function nodeOf({ newestMap, nodes }: SimCluster, hasReplica: boolean): number {
    const [holder] = newestMap?.keyspaces[0].placement[0] ?? [];
    return nodes.findIndex(({ id }) => (id === holder) === hasReplica);
  }

  for (const hasReplica of [true, false]) {
    it(`pop 22 MB at once through a node ${hasReplica ? "with" : "without"} a replica: nobody is refused, and no reply stays`, async (t) => {
      const cluster = await startedCluster({ replicas: 1, partitions: 1 });
      const node = nodeOf(cluster, hasReplica);
      await pass(cluster, VERSIONS_TOLD_MS);
      for (let i = 0; i < COUNT; i += 1)
        await ask(cluster, cluster.nodes[node], ["RPUSH", "l", `${i}${LARGE}`]);
      const { mock } = t.mock.method(PartitionMachine.prototype, "apply");
      const popped = pipeline(
        cluster,
        node,
        listOf(COUNT, () => ["LPOP", "l"]),
      );
      const others = pipeline(cluster, node, [
        ["INCR", "n"],
        ["GET", "n"],
        ["INCR", "n"],
      ]);
      await until(cluster, "all are answered", () => popped.length + others.length === COUNT + 3);
      assert.deepEqual(
        popped.map((item) => String(item).replace(LARGE, "")),
        listOf(COUNT, String),
      );
      assert.deepEqual(new Set(others), new Set([1, "1", 2]));
      await pass(cluster, 6_000);
      const machine = mock.calls.find(({ result }) => result?.status === "stopped")?.this;
      assert.ok(machine instanceof PartitionMachine && machine.capture().state.length < 1_000);
    });
  }

  /** What so many pipelined `GETEX`s of a large value come to, 200 ms from the other replicas. */
  async function takeFromAfar(count: number, requestTimeoutMs: number): Promise<Set<unknown>> {
    const cluster = await startedCluster({ partitions: 1, requestTimeoutMs });
    const [{ id: near }, ...others] = cluster.nodes;
    await pass(cluster, VERSIONS_TOLD_MS);
    await ask(cluster, cluster.nodes[0], ["SET", "k", LARGE]);
    for (const { id } of others) {
      cluster.world.network.setDistance(near, id, 100);
      cluster.world.network.setDistance(id, near, 100);
    }
    const startMs = cluster.world.nowMs;
    const taken = pipeline(
      cluster,
      0,
      listOf(count, () => ["GETEX", "k"]),
    );
    await until(cluster, "all are answered", () => taken.length === count);
    assert.ok(cluster.world.nowMs - startMs > requestTimeoutMs);
    return new Set(taken.map((reply) => (reply instanceof MinikeyError ? reply.code : reply === LARGE)));
  }

  it("wait for more than a request's time while large values come from a far node, and none fails", async () => {
    assert.deepEqual(await takeFromAfar(200, 1_000), new Set([true]));
  });

  it("hear that the partition is overloaded, not that it has no majority, when that takes twelve times as long", async () => {
    const outcomes = await takeFromAfar(600, 250);
    assert.deepEqual([outcomes.has("OVERLOADED"), outcomes.has("NO_QUORUM")], [true, false]);
  });

  for (const [name, ...rest] of [["GETEX", "EX", "100"], ["GETDEL"], ["GETSET", "v"]]) {
    it(`take 22 MB at once by ${name}: replicas never keep half of that in replies`, async (t) => {
      const cluster = await startedCluster({ replicas: 1, partitions: 1 });
      const node = nodeOf(cluster, true);
      await pass(cluster, VERSIONS_TOLD_MS);
      for (let i = 0; i < COUNT; i += 1)
        await ask(cluster, cluster.nodes[node], ["SET", `${i}`, `${i}${LARGE}`]);
      const { mock } = t.mock.method(PartitionMachine.prototype, "apply");
      const taken = pipeline(
        cluster,
        node,
        listOf(COUNT, (i) => [name, `${i}`, ...rest]),
      );
      let stateBytesMax = 0;
      await until(cluster, "all are answered", () => {
        const machine = mock.calls.findLast(({ result }) => result?.replies[0] instanceof Slice)?.this;
        if (machine instanceof PartitionMachine)
          stateBytesMax = Math.max(stateBytesMax, machine.capture().state.length);
        return taken.length === COUNT;
      });
      assert.deepEqual(
        taken.map((value) => String(value).replace(LARGE, "")),
        listOf(COUNT, String),
      );
      assert.ok(
        stateBytesMax > LARGE.length && stateBytesMax < (COUNT * LARGE.length) / 2,
        `${stateBytesMax} bytes`,
      );
    });
  }
});
