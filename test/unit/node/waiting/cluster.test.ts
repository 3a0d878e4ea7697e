/** Clients on all nodes of a simulated cluster wait for one list, while others push and a leader dies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext, plain } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { NOTHING_WATCHED, transactionWords } from "../../../../sim/workloads/transfers.js";
import type { Message } from "../../../../src/codec/raft-types.js";
import { PairsReply, ProtocolReply } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { memberNumberOf } from "../../../../src/core/ids.js";
import { GroupReplica } from "../../../../src/node/replication/group-replica.js";
import { Waits } from "../../../../src/node/waiting/waits.js";
import { BlockedClients } from "../../../../src/server/resp/blocked-clients.js";
import { BlockedCommand } from "../../../../src/server/resp/blocked-command.js";
import { ask, outcomeOf, partitionOfKey, pass, startedCluster, until } from "../scenario.js";

/** As a connection does it. */
function wait(
  sim: SimNode,
  words: readonly string[],
  onAnswer: (answer: unknown) => void,
  context = newContext(),
): BlockedCommand {
  const { node, process } = sim;
  const spec = COMMANDS.byName(words[0]);
  assert(node !== undefined && process !== undefined && spec?.waits !== undefined);
  const host = {
    database: node,
    clock: process.clock,
    blockedClients: new BlockedClients(),
    putBack: () => assert.fail("nobody has gone"),
  };
  const blocked = new BlockedCommand(host, {
    ...{ spec, waits: spec.waits, args: makeArgs(words), context },
    answer: (reply) => {
      if (process.isAlive) onAnswer(reply === undefined ? "left" : plain(reply));
    },
  });
  blocked.begin();
  return blocked;
}

function leaderOf(cluster: SimCluster, key: string): SimNode {
  const partition = partitionOfKey(key, cluster.partitions);
  const status = cluster.nodes.find(({ node }) => node !== undefined)?.node?.status();
  const { leader } = status?.partitions.find((it) => it.keyspace === 0 && it.partition === partition) ?? {};
  assert(leader !== undefined);
  return cluster.nodeNamed(leader);
}

test("clients of all nodes are served in the order in which they came", async () => {
  const cluster = await startedCluster();
  const served: number[] = [];
  for (let i = 0; i < 12; i += 1) {
    wait(cluster.nodes[i % 3], ["BLPOP", "other", "jobs", "0"], (answer) => {
      assert(Array.isArray(answer) && answer[0] === "jobs", String(answer));
      served.push(i);
    });
    // Clocks are apart by more than that, and the order is as good as they are.
    await pass(cluster, 250);
  }
  for (let i = 0; i < 6; i += 1) {
    await ask(cluster, cluster.nodes[(i + 1) % 3], ["RPUSH", "jobs", `${i}`]);
    await until(cluster, "it is taken", () => served.length > i);
  }
  assert.deepEqual(served, [0, 1, 2, 3, 4, 5]);
  await ask(cluster, cluster.nodes[0], ["RPUSH", "jobs", "a", "b", "c"]);
  await until(cluster, "three more are served", () => served.length === 9);
  await pass(cluster, 3_000);
  assert.deepEqual(served.slice(6), [6, 7, 8]);
});

test("of one push the first element goes to the first client, wherever it is and however it takes", async () => {
  const cluster = await startedCluster();
  const commands = [
    ["BLMOVE", "jobs", "taken", "LEFT", "RIGHT", "0"],
    ["BLPOP", "other", "jobs", "0"],
    ["BLPOP", "jobs", "0"],
    ["BLMPOP", "0", "1", "jobs", "LEFT"],
  ];
  const elements = Array.from({ length: 12 }, (_, i) => `job ${i}`);
  const given = new Map<number, unknown>();
  for (const i of elements.keys()) {
    wait(cluster.nodes[i % 3], commands[i % 4], (answer) => given.set(i, [answer].flat(2).at(-1)));
    await pass(cluster, 250);
  }
  await ask(cluster, cluster.nodes[0], ["RPUSH", "jobs", ...elements]);
  await until(cluster, "all are served", () => given.size === elements.length);
  assert.deepEqual(
    elements.map((_, i) => given.get(i)),
    elements,
  );
});

test("a client whose time ends while it is held back gets its element", async () => {
  const cluster = await startedCluster({ distanceMs: 10 });
  const answers: unknown[] = [];
  const elements = Array.from({ length: 30 }, (_, i) => `job ${i}`);
  for (const i of elements.keys())
    wait(cluster.nodes[i % 3], ["BLPOP", "jobs", "1"], (answer) => answers.push(answer));
  await pass(cluster, 800);
  await ask(cluster, cluster.nodes[0], ["RPUSH", "jobs", ...elements]);
  await until(cluster, "all are answered", () => answers.length === elements.length);
  assert.deepEqual(new Set(answers), new Set(elements.map((element) => ["jobs", element])));
});

test("nobody is forgotten who has told a leader that could not answer yet", async () => {
  const cluster = await startedCluster({ nodes: 4, replicas: 3, partitions: 1 });
  await pass(cluster, 5_000);
  const leader = leaderOf(cluster, "events");
  const { replicas } = leader.node?.status().partitions[0] ?? assert.fail();
  const own = cluster.nodes.find(({ id }) => replicas.every(({ node }) => node !== id)) ?? assert.fail();
  const answers: unknown[] = [];
  wait(own, ["XREAD", "BLOCK", "0", "STREAMS", "events", "0"], (answer) =>
    answers.push(answer instanceof PairsReply ? plain(answer.pairs.flat()) : answer),
  );
  wait(own, ["BLPOP", "jobs", "0"], (answer) => answers.push(answer));
  await pass(cluster, 1_000);
  const heal = cluster.world.network.holdDial(leader.id, own.id);
  await ask(cluster, leader, ["XADD", "events", "1-1", "a", "b"]);
  await ask(cluster, leader, ["RPUSH", "jobs", "job"]);
  await pass(cluster, 500);
  assert.deepEqual(answers, []);
  heal();
  await until(cluster, "both are served", () => answers.length === 2);
  assert.deepEqual(answers.map(String).sort(), ["events,1-1,a,b", "jobs,job"]);
});

test("nobody is forgotten whose element is pushed to the old partition while new ones take over", async () => {
  const cluster = await startedCluster({ nodes: 3, partitions: 1, storage: "model" });
  const [first, second, far] = cluster.nodes;
  for (const near of [first, second]) cluster.world.network.setDistance(far.id, near.id, 30);
  const keys = Array.from({ length: 200 }, (_, i) => `jobs ${i}`);
  const waiting = new Set(keys);
  for (const [i, key] of keys.entries())
    wait(cluster.nodes[i % 3], ["BLPOP", key, "0"], () => waiting.delete(key));
  await pass(cluster, 500);
  await outcomeOf(cluster, "the split has begun", first.node?.splitKeyspace("default", 2));
  for (const [i, key] of keys.entries()) {
    cluster.submissions.submit(
      cluster.nodes[(i + 1) % 3],
      ["RPUSH", key, "x"],
      newContext(),
      () => undefined,
    );
    await pass(cluster, 4);
  }
  assert.equal(first.node?.clusterMap.keyspaces[0].partitions, 2);
  await until(cluster, "all are served", () => waiting.size === 0);
});

test("while leaders die each element goes to one client, and nobody is forgotten", async () => {
  const cluster = await startedCluster();
  const taken: string[] = [];
  const first = leaderOf(cluster, "jobs");
  // The answers to clients of a node that dies are lost with it: that is not what is looked at here.
  const others = cluster.nodes.filter((sim) => sim !== first);
  const consume = (sim: SimNode): void => {
    wait(sim, ["BLPOP", "jobs", "0"], (answer) => {
      assert(Array.isArray(answer), String(answer));
      taken.push(String(answer[1]));
      consume(sim);
    });
  };
  for (let i = 0; i < 40; i += 1) consume(others[i % 2]);
  const pushed: string[] = [];
  const push = async (): Promise<void> => {
    const element = `${pushed.length}`;
    pushed.push(element);
    const answer = await ask(cluster, others[pushed.length % 2], ["RPUSH", "jobs", element]);
    assert.equal(typeof answer, "number", String(answer));
  };
  for (let i = 0; i < 30; i += 1) await push();
  cluster.crash(first);
  for (let i = 0; i < 60; i += 1) await push();
  await until(cluster, "all are taken", () => taken.length >= pushed.length);
  await cluster.start(first);
  // Everybody waits again, wherever the partition is led now.
  await pass(cluster, 5_000);
  for (let i = 0; i < 40; i += 1) await push();
  await until(cluster, "the last ones are taken", () => taken.length >= pushed.length);
  await pass(cluster, 2_000);
  assert.deepEqual(taken.toSorted(), pushed.toSorted());
});

test("a client is served though its leader has heard neither of it, nor that the one before it has gone", async (t) => {
  const cluster = await startedCluster();
  // Another leader would be told anew.
  await pass(cluster, 5_000);
  const leader = leaderOf(cluster, "jobs");
  const sim = cluster.nodes.find((it) => it !== leader)!;
  const gone = wait(sim, ["BLPOP", "jobs", "0"], () => assert.fail("it has gone"));
  await pass(cluster, 100);
  const lost = t.mock.method(Waits.prototype, "onFrame", () => undefined).mock;
  gone.abandon();
  const answers: unknown[] = [];
  wait(sim, ["BLPOP", "jobs", "0"], (answer) => answers.push(answer));
  await pass(cluster, 100);
  assert.ok(lost.callCount() > 0);
  lost.restore();
  await ask(cluster, leader, ["RPUSH", "jobs", "1"]);
  await until(cluster, "it is served", () => answers.length > 0, 3_000);
  assert.deepEqual(answers, [["jobs", "1"]]);
});

test("a consumer is told when its stream is deleted or overwritten, and a reader waits on", async () => {
  for (const removal of [["DEL s"], ["FLUSHDB"], ["SET s x", "DEL s"]]) {
    const cluster = await startedCluster();
    const [first, second, third] = cluster.nodes;
    await ask(cluster, first, ["XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"]);
    const [consumed, read]: unknown[][] = [[], []];
    wait(second, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >".split(" "), (answer) => consumed.push(answer));
    wait(third, "XREAD BLOCK 0 STREAMS s $".split(" "), (answer) => read.push(answer));
    await pass(cluster, 2_000);
    for (const command of removal) {
      await ask(cluster, first, command.split(" "));
      await pass(cluster, 500);
    }
    const refusal = removal.length > 1 ? /wrong kind of value/ : /No such key 's' or consumer group 'g'/;
    assert.match(String(consumed[0]), refusal, removal[0]);
    assert.deepEqual(read, []);
    await ask(cluster, first, ["XADD", "s", "1-1", "a", "b"]);
    await until(cluster, "the reader gets it", () => read.length === 1);
  }
});

test("a reader at a level that lets it lag misses no entry", async (t) => {
  const cluster = await startedCluster({ distanceMs: 5 });
  const leader = leaderOf(cluster, "s");
  const reader = cluster.nodes.find((sim) => sim !== leader)!;
  const context = newContext({ readLevel: "stale" });
  const read: unknown[] = [];
  wait(reader, "XREAD BLOCK 0 STREAMS s $".split(" "), (answer) => read.push(answer), context);
  await pass(cluster, 2_000);
  const { step } = GroupReplica.prototype as { step: (this: GroupReplica, message: Message) => void };
  const number = cluster.newestMap?.members.find(({ id }) => id === reader.id)?.number;
  const lagging = t.mock.method(
    GroupReplica.prototype,
    "step",
    function (this: GroupReplica, message: Message) {
      if (memberNumberOf(message.to) !== number || message.type !== "append") step.call(this, message);
    },
  );
  await ask(cluster, leader, ["XADD", "s", "1-1", "a", "b"]);
  await pass(cluster, 100);
  lagging.mock.restore();
  await until(cluster, "the reader gets it", () => read.length === 1, 5_000);
  assert.equal(context.readLevel, "stale");
});

test("whoever finds that others were faster waits on", async () => {
  const cluster = await startedCluster({ distanceMs: 5 });
  const leader = leaderOf(cluster, "jobs");
  const far = cluster.nodes.find((sim) => sim !== leader);
  assert(far !== undefined);
  const answers: unknown[] = [];
  wait(far, ["BLPOP", "jobs", "0"], (answer) => answers.push(answer));
  for (let i = 0; i < 3; i += 1) {
    await pass(cluster, 100);
    await ask(cluster, leader, ["RPUSH", "jobs", `${i}`]);
    // The other one is being called while this one is there already.
    assert.equal(await ask(cluster, leader, ["LPOP", "jobs"]), `${i}`);
  }
  assert.deepEqual(answers, []);
  await ask(cluster, leader, ["RPUSH", "jobs", "left"]);
  await until(cluster, "it is served at once", () => answers.length > 0, 100);
  assert.deepEqual(answers, [["jobs", "left"]]);
});

test("a wait ends in time, also while nobody leads, and finds what was there before", async () => {
  const cluster = await startedCluster();
  const [sim] = cluster.nodes;
  const answers: unknown[] = [];
  const listen = (...words: string[]) => wait(sim, words, (answer) => answers.push(answer));
  await ask(cluster, sim, ["RPUSH", "jobs", "1"]);
  listen("BLPOP", "jobs", "0.001");
  await until(cluster, "it is found", () => answers.length === 1);
  assert.deepEqual(answers, [["jobs", "1"]]);
  listen("BLPOP", "jobs", "2");
  await pass(cluster, 1_500);
  assert.equal(answers.length, 1);
  await until(cluster, "the time is over", () => answers.length === 2, 1_000);
  for (const other of cluster.nodes.slice(1)) cluster.crash(other);
  listen("BLPOP", "jobs", "10");
  listen("BLPOP", "jobs", "0");
  await until(cluster, "the time is over again", () => answers.length === 3);
  for (const other of cluster.nodes.slice(1)) await cluster.start(other);
  await until(cluster, "the cluster is whole", () => cluster.isReady);
  await ask(cluster, sim, ["RPUSH", "jobs", "2"]);
  await until(cluster, "whoever waits has it", () => answers.length === 4);
  assert.deepEqual(answers[3], ["jobs", "2"]);
});

test("a reader hears of a transaction that adds to a large stream twice", async () => {
  const cluster = await startedCluster();
  const [sim] = cluster.nodes;
  const add = (...ids: readonly number[]) => {
    const commands = ids.map((id) => ["XADD", "events", `${id}-1`, "text", "x".repeat(400)]);
    return ask(cluster, sim, transactionWords(commands, NOTHING_WATCHED));
  };
  await add(1, 2, 3, 4, 5, 6);
  const heard: unknown[] = [];
  wait(sim, ["XREAD", "BLOCK", "0", "STREAMS", "events", "$"], (answer) => heard.push(entriesIn(answer)));
  await pass(cluster, 500);
  await add(7, 8);
  await until(cluster, "the reader has heard", () => heard.length > 0);
  assert.deepEqual(JSON.stringify(heard).match(/\d+-1/g), ["7-1", "8-1"]);
});

test("readers of a stream all get what comes, and each entry goes to one consumer of a group", async () => {
  const cluster = await startedCluster();
  const leader = leaderOf(cluster, "events");
  const others = cluster.nodes.filter((sim) => sim !== leader);
  const [first, second] = others;
  await ask(cluster, first, ["XADD", "events", "1-1", "n", "old"]);
  await ask(cluster, first, ["XGROUP", "CREATE", "events", "g", "$"]);
  const heard: string[][] = [];
  const read = (sim: SimNode, after: string, got: string[]): void => {
    wait(sim, ["XREAD", "BLOCK", "0", "STREAMS", "other", "events", "$", after], (answer) => {
      const id = /\d+-1/.exec(JSON.stringify(entriesIn(answer)))?.[0];
      assert(id !== undefined, JSON.stringify(answer));
      got.push(id);
      read(sim, id, got);
    });
  };
  for (const sim of others) {
    const got: string[] = [];
    heard.push(got);
    read(sim, "$", got);
  }
  const taken: string[] = [];
  const consume = (sim: SimNode, name: string): void => {
    const words = ["XREADGROUP", "GROUP", "g", name, "COUNT", "1", "BLOCK", "0", "STREAMS", "events", ">"];
    wait(sim, words, (answer) => {
      taken.push(/\d+-1/.exec(JSON.stringify(entriesIn(answer)))?.[0] ?? JSON.stringify(answer));
      consume(sim, name);
    });
  };
  for (let i = 0; i < 4; i += 1) consume(others[i % 2], `c${i}`);
  await pass(cluster, 1_500);
  const added: string[] = [];
  for (let i = 2; i < 22; i += 1) {
    added.push(`${i}-1`);
    if (i === 10) cluster.crash(leader);
    await ask(cluster, i % 2 === 0 ? first : second, ["XADD", "events", `${i}-1`, "n", "new"]);
    await until(cluster, "all readers hear it", () => heard.every((got) => got.at(-1) === `${i}-1`));
    await until(cluster, "a consumer has it", () => taken.length === added.length);
  }
  assert.deepEqual(heard, [added, added]);
  assert.deepEqual(taken, added);
});

/** Of a reply to XREAD, which has a form for each protocol. */
const entriesIn = (answer: unknown): unknown =>
  answer instanceof ProtocolReply ? plain(answer.resp2) : answer;

test("ten thousand clients that wait cause no reads, no writes and hardly a byte between nodes", async (t) => {
  const cluster = await startedCluster({ storage: "model" });
  const bytesInTenSeconds = async (): Promise<number> => {
    await pass(cluster, 3_000);
    let bytes = 0;
    cluster.world.network.observers.push((_from, frame) => void (bytes += frame.length));
    await pass(cluster, 10_000);
    return bytes;
  };
  const atRest = await bytesInTenSeconds();
  const submits = cluster.nodes.map(({ node }) => t.mock.method(node ?? assert.fail(), "submit"));
  const served: unknown[] = [];
  for (let i = 0; i < 10_000; i += 1) {
    wait(cluster.nodes[i % 3], ["BLPOP", `jobs${i}`, "0"], (answer) => served.push(answer));
  }
  const whileWaiting = await bytesInTenSeconds();
  assert(whileWaiting < atRest + 10_000, `${whileWaiting} bytes, and ${atRest} at rest`);
  assert.deepEqual(
    submits.map(({ mock }) => mock.callCount()),
    [0, 0, 0],
  );
  await ask(cluster, cluster.nodes[0], ["RPUSH", "jobs9999", "a"]);
  await until(cluster, "it is taken", () => served.length > 0);
  assert.deepEqual(served, [["jobs9999", "a"]]);
});

test("one who does not come is called again while there is something for it, and only then", async () => {
  const cluster = await startedCluster({ nodes: 1, partitions: 1, storage: "model" });
  const [sim] = cluster.nodes;
  let calls = 0;
  sim.process?.deliver(() => {
    sim.node?.waits.wait(newContext(), { type: "list", keys: ["jobs"] }, () => void (calls += 1));
  });
  await ask(cluster, sim, ["RPUSH", "jobs", "a"]);
  await until(cluster, "it is called again", () => calls > 1);
  await ask(cluster, sim, ["DEL", "jobs"]);
  const before = calls;
  await pass(cluster, 5_000);
  assert.equal(calls, before);
});
