/** Transactions that another node carries out are answered as if their own had (docs/adr/0059). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimNode } from "../../../../../sim/cluster/cluster.js";
import { slowed } from "../../../../../sim/workloads/scripts/slowed.js";
import { Slice } from "../../../../../src/commands/reply.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { concatBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { Latches } from "../../../../../src/node/latches/latches.js";
import { OverrunKeys } from "../../../../../src/node/latches/overrun-keys.js";
import { Sessions } from "../../../../../src/node/partition/sessions.js";
import { encodeShipmentFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { HOME_RULES } from "../../../../../src/node/replication/homes.js";
import { SHIPMENTS } from "../../../../../src/node/replication/log-versions.js";
import { Requests } from "../../../../../src/node/requests/requests.js";
import { encodeRequest, packCargo, unpackCargo } from "../../../../../src/node/requests/shipping/frames.js";
import { CommitPace } from "../../../../../src/node/requests/transactions/commit-pace.js";
import { TransactionCommits } from "../../../../../src/node/requests/transactions/transaction-commits.js";
import { listen } from "../../connections.js";
import { runLogVersion } from "../../first-release.js";
import { ask, outcomeOf, pass, until } from "../../scenario.js";
import { A, B, beside, C, type Crowd, newCrowd, PATIENCE_MS, shipmentIn, shippingCrowd } from "./crowd.js";

/** The answers to these, sent together on one connection. */
async function pipelined(
  crowd: Crowd,
  commands: readonly (readonly string[])[],
  connection = crowd.connect(),
): Promise<unknown[]> {
  const answers = Promise.all(commands.map((words) => connection.send(words, PATIENCE_MS)));
  return (await outcomeOf(crowd.cluster, "all are answered", answers)) as unknown[];
}

/** What the receiver has answered to the shipments that had this text. */
const answersTo = ({ frames }: Crowd, text: string): string[] =>
  frames
    .filter((frame) => frame.type === "request" && frame.args.key(1).includes(text))
    .flatMap(({ session, sequence }) =>
      frames.filter((one) => one.session === session && one.sequence === sequence),
    )
    .flatMap((frame) =>
      frame.type === "answer" ? [frame.reply instanceof Slice ? "receipt" : "declined"] : [],
    );

test("scripts of several nodes on the same keys share their commits, and take no turns", async (t) => {
  const crowd = await shippingCrowd();
  await pass(crowd.cluster, 2_000);
  const commits = t.mock.method(TransactionCommits.prototype, "commit").mock;
  const latches = t.mock.method(Latches.prototype, "acquire").mock;
  const before = crowd.counts.length;
  await pass(crowd.cluster, 3_000);
  const scripts = crowd.counts.length - before;
  assert(scripts > 4 * commits.callCount(), `${scripts} scripts in ${commits.callCount()} commits`);
  assert.equal(latches.callCount(), 0);
  await crowd.expectExactCounts();
});

test("a node ships no more once the others have left its keys alone", async () => {
  const crowd = await shippingCrowd();
  await crowd.stop();
  const connection = crowd.connect();
  const countFor = async (timeMs: number): Promise<void> => {
    const { world } = crowd.cluster;
    for (const endMs = world.nowMs + timeMs; world.nowMs < endMs; )
      await crowd.send(beside("return redis.call('INCR', KEYS[1])"), connection);
  };
  await countFor(2_500);
  const { length } = crowd.frames;
  await countFor(500);
  assert.equal(crowd.frames.length, length);
});

test("a node that only ships learns from that when commits are quick again", async (t) => {
  const crowd = await shippingCrowd();
  await pass(crowd.cluster, 2_000);
  const notes = t.mock.method(CommitPace.prototype, "note").mock;
  await pass(crowd.cluster, 500);
  const paces = [...new Set(notes.calls.map((call) => call.this as CommitPace))];
  for (const pace of paces) listOf(5, () => pace.note(1_000));
  await pass(crowd.cluster, 1_000);
  assert.deepEqual(
    paces.map(({ isSlow }) => isSlow),
    [false, false, false],
  );
});

test("the receiver becomes the home of the keyspace, though no client asks it", async () => {
  const { cluster, receiver } = await shippingCrowd({ homeRules: HOME_RULES });
  const leaders = () => receiver.node?.status().partitions.map(({ leader }) => leader) ?? [];
  await until(cluster, "it leads all", () => leaders().every((leader) => leader === receiver.id), 10_000);
});

test("a script's text travels once, and a partition keeps one receipt of each session", async (t) => {
  const remembered = t.mock.method(Sessions.prototype, "remember").mock;
  const crowd = await shippingCrowd();
  const texts = crowd.frames.flatMap((frame) => (frame.type === "request" ? frame.scripts : []));
  assert.equal(texts.length, crowd.senders.length);
  const last = remembered.calls.findLast(({ arguments: [, sequence] }) => sequence > 10) ?? assert.fail();
  const [session] = last.arguments;
  const kept = listOf(1_000, (sequence) => (last.this as Sessions).repeatOf(session, sequence));
  assert.equal(kept.filter((repeat) => typeof repeat === "object").length, 1);
});

test("each command of a shipment has its own reply, in the order of its connection", async () => {
  const crowd = await shippingCrowd();
  const push = (item: string) => beside(`return redis.call('RPUSH', '${C}', ARGV[1])`, item);
  const answers = await pipelined(crowd, [
    push("first"),
    beside(`redis.call('RPUSH', '${C}', 'before the error') return redis.call('INCR', '${C}')`),
    ["MULTI"],
    push("queued"),
    ["LLEN", C],
    ["EXEC"],
    ["EVAL_RO", `return redis.pcall('DEL', '${C}')`, "2", A, B],
    ["EVAL", "return KEYS", "3", A, "", B],
    beside("local t = {} for _ = 1, 100 do t = { t } end return t"),
    beside(`return redis.call('LRANGE', '${C}', 0, -1)`, "last"),
  ]);
  const [first, failed, , , , executed, readOnly, keys, deep, list] = answers;
  assert.deepEqual([first, executed, keys], [1, [3, 3], [A, "", B]]);
  assert.match(String(failed), /the wrong kind of value/);
  assert.match(String(readOnly), /Write commands are not allowed from read-only scripts/);
  assert.equal(JSON.stringify(deep), "[".repeat(101) + "]".repeat(101));
  assert.deepEqual(list, ["first", "before the error", "queued"]);
  for (const text of ["first", "queued", "last"]) assert.deepEqual(answersTo(crowd, text), ["receipt"]);
  await crowd.expectExactCounts();
});

test("EXEC answers nil there when a watched key has changed", async () => {
  const crowd = await shippingCrowd();
  const connection = crowd.connect();
  await crowd.send(["WATCH", A], connection);
  await pass(crowd.cluster, 100);
  await crowd.send(["MULTI"], connection);
  await crowd.send(["SET", C, "too late"], connection);
  assert.equal(await crowd.send(["EXEC"], connection), null);
  assert.deepEqual(answersTo(crowd, "too late"), ["receipt"]);
  assert.equal(await crowd.send(["GET", C]), null);
});

test("what a shipped script publishes arrives once, and before what its connection publishes next", async () => {
  const crowd = await shippingCrowd();
  const heard = await listen(crowd.cluster, crowd.senders[1], "news");
  const script = beside("return redis.call('PUBLISH', 'news', ARGV[1])", "by the script");
  assert.deepEqual(await pipelined(crowd, [script, ["PUBLISH", "news", "plain"]]), [1, 1]);
  await pass(crowd.cluster, 500);
  assert.deepEqual(answersTo(crowd, "by the script"), ["receipt"]);
  assert.deepEqual(heard, ["news by the script", "news plain"]);
});

/** Each time a script writes a key of its own, and the next command reads it at level `stale`. */
async function expectOwnWrites(
  crowd: Crowd,
  sim: SimNode,
  times: number,
  reads: readonly ("GET" | "KEYS")[],
) {
  const connection = crowd.connect(sim);
  for (let i = 0; i < times; i += 1) {
    const key = `own key ${i}.`;
    await crowd.send(["CONSISTENCY", "READ", "default"], connection);
    const read = reads[i % reads.length];
    const commands = [
      beside("redis.call('SET', ARGV[1], 'new')", key),
      ["CONSISTENCY", "READ", "stale"],
      [read, key],
    ];
    // Every other pair of reads is sent only when the script is answered.
    if (i % 4 >= 2) await pipelined(crowd, commands.splice(0, 1), connection);
    const answers = await pipelined(crowd, commands, connection);
    assert.deepEqual(answers.at(-1), read === "GET" ? "new" : [key]);
    assert(crowd.hasShipped(key));
  }
}

test("a stale read shows what its connection's shipped script has written", async () => {
  const crowd = await shippingCrowd();
  await expectOwnWrites(crowd, crowd.senders[0], 20, ["GET", "KEYS"]);
});

test("on a node without a replica it needs a majority for as long as it could miss that", async (t) => {
  const crowd = await shippingCrowd({ nodes: 5, replicas: 1, partitions: 3 });
  const { cluster, senders } = crowd;
  const leaders = senders[0].node?.status().partitions.map(({ leader }) => leader) ?? [];
  const sim = senders.find(({ id }) => !leaders.includes(id)) ?? assert.fail();
  const sinceMs = cluster.world.nowMs;
  await expectOwnWrites(crowd, sim, 2, ["GET", "KEYS"]);
  assert(cluster.world.nowMs - sinceMs < 1_000, "a listing does not wait for that time");
  const sent = t.mock.method(Requests.prototype, "sendReads").mock;
  const levelAfter = async (timeMs: number) => {
    await pass(cluster, timeMs);
    sent.resetCalls();
    await ask(cluster, sim, ["GET", "own key 1."], { readLevel: "stale" });
    return sent.calls.find(({ arguments: [, , , commands] }) => commands.latin1Slice().includes("own key"))
      ?.arguments[2];
  };
  assert.deepEqual([await levelAfter(2_000), await levelAfter(1_000)], ["linearizable", "stale"]);
});

for (const [what, script, reply] of [
  ["is slow", slowed("return 1"), 1],
  ["lists keys", "return #redis.call('KEYS', 'none*')", 0],
  ["selects its keyspace", "return redis.call('SELECT', 0)", "OK"],
  ["answers much", "return string.rep('x', 300000)", "x".repeat(300_000)],
] as const) {
  test(`a script that ${what} is declined, and carried out once by its own node`, async () => {
    const crowd = await shippingCrowd();
    const counting = `redis.call('INCR', '${C}') ${script}`;
    assert.equal(await crowd.send(beside(counting, "unusual")), reply);
    assert.deepEqual(answersTo(crowd, "unusual"), ["declined"]);
    assert.equal(await crowd.send(["GET", C]), "1");
    await crowd.expectExactCounts();
  });
}

for (const [what, setUp] of [
  [
    "of a user who may not do everything",
    [
      ["ACL", "SETUSER", "some", "on", "nopass", "~*", "&*", "+@all", "-del"],
      ["AUTH", "some", "any"],
    ],
  ],
  [
    "of a user who may not use all channels",
    [
      ["ACL", "SETUSER", "some", "on", "nopass", "~*", "+@all"],
      ["AUTH", "some", "any"],
    ],
  ],
  ["at level all", [["CONSISTENCY", "WRITE", "all"]]],
  ["whose writes are notified", [["CONFIG", "SET", "notify-keyspace-events", "KEA"]]],
] as const) {
  test(`a script ${what} stays on its node`, async () => {
    const crowd = await shippingCrowd();
    const connection = crowd.connect();
    for (const words of setUp) assert.equal(await crowd.send(words, connection), "OK");
    assert.equal(await crowd.send(beside(`return redis.call('INCR', '${C}')`, "local"), connection), 1);
    assert.equal(crowd.hasShipped("local"), false);
    await crowd.expectExactCounts();
  });
}

test("so does one in a keyspace that is full, where what adds data is refused to it", async (t) => {
  const crowd = await shippingCrowd();
  await crowd.stop();
  const full = new MinikeyError("OUT_OF_MEMORY", "it is full");
  t.mock.method(crowd.senders[0].node ?? assert.fail(), "memoryRefusal", () => full);
  assert.match(String(await crowd.send(beside(`return redis.call('INCR', '${C}')`, "local"))), /it is full/);
  assert.equal(crowd.hasShipped("local"), false);
});

for (const [what, keyCount, emptyKeys] of [
  ["says that it has billions of keys", "2000000000", []],
  ["has an empty key behind all others", "2", [7]],
] as const) {
  test(`a receiver declines a script that ${what}`, async () => {
    const crowd = await shippingCrowd();
    crowd.cluster.world.network.tamper = (_from, _to, bytes) => {
      const frame = shipmentIn(bytes);
      if (frame?.type !== "request" || !frame.args.key(1).includes("spoilt")) return bytes;
      const cargo = unpackCargo(frame.args);
      const runs = new Map([...cargo.runs].map(([number, run]) => [number, { ...run, emptyKeys }]));
      const commands = cargo.commands.map(({ spec, args }) => ({
        spec,
        args: makeArgs(["", args.key(1), keyCount, A, B]),
      }));
      const args = packCargo({ ...cargo, runs, commands }, [A, B]);
      return concatBytes(encodeShipmentFrame(encodeRequest({ ...frame, args })));
    };
    assert.equal(await crowd.send(beside(`return redis.call('INCR', '${C}')`, "spoilt")), 1);
    assert.deepEqual(answersTo(crowd, "spoilt"), ["declined"]);
    await crowd.expectExactCounts();
  });
}

test("a sender counts what was carried out for it, and not what was declined", async () => {
  const crowd = await shippingCrowd();
  await crowd.stop();
  const countOf = (sim: SimNode): number => sim.node?.shippedTransactions ?? assert.fail();
  const before = countOf(crowd.senders[0]);
  await crowd.send(beside("return 1"));
  await crowd.send(beside("return redis.call('SELECT', 0)"));
  assert.deepEqual([countOf(crowd.senders[0]) - before, countOf(crowd.receiver)], [1, 0]);
});

test("nothing is shipped while a node runs a version that does not know shipments", async () => {
  const crowd = await newCrowd();
  runLogVersion(crowd.cluster, crowd.receiver, SHIPMENTS - 1);
  await pass(crowd.cluster, 3_000);
  await crowd.start();
  assert.deepEqual(crowd.frames, []);
  await crowd.expectExactCounts();
});

test("a shipment with a key that is overrun at the receiver is declined", async (t) => {
  const crowd = await shippingCrowd();
  t.mock.method(OverrunKeys.prototype, "among", (keys: readonly string[]) => keys.filter((key) => key === C));
  assert.equal(await crowd.send(["EVAL", "return redis.call('INCR', KEYS[2])", "2", A, C, "hot"]), 1);
  assert.deepEqual(answersTo(crowd, "hot"), ["declined"]);
});

test("keys that several nodes ship count as taken in turns at the receiver too, and so are not overrun", async (t) => {
  const waits = t.mock.method(OverrunKeys.prototype, "onWaited").mock;
  const crowd = await shippingCrowd();
  await pass(crowd.cluster, 3_000);
  waits.resetCalls();
  await pass(crowd.cluster, 500);
  const nodesInTurns = new Set(waits.calls.map((call) => call.this));
  assert.equal(nodesInTurns.size, crowd.cluster.nodes.length);
});
