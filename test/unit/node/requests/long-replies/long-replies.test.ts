/** A node without a replica fetches long replies piece by piece (docs/adr/0060). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext, plain } from "../../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../../sim/cluster/cluster.js";
import { LongList, Slice } from "../../../../../src/commands/reply.js";
import { concatBytes } from "../../../../../src/core/bytes.js";
import { listOf } from "../../../../../src/core/lists.js";
import { decodeFrame } from "../../../../../src/node/protocol/peer-frames.js";
import { LogVersions } from "../../../../../src/node/replication/log-versions.js";
import {
  decodeFetchMessage,
  encodeFetchMessage,
} from "../../../../../src/node/requests/long-replies/frames.js";
import { LongReplyServer } from "../../../../../src/node/requests/long-replies/long-reply-server.js";
import { ask, narrowLinesTo, pass, until } from "../../scenario.js";
import { codeOf } from "../reads/reader-fixture.js";
import { send, startRoles, untilAnswered } from "../roles.js";

/** 4 MB, in about ten pieces. */
const ELEMENTS = listOf(10_000, (i) => `${i}`.padEnd(400, "."));
const ALL = "LRANGE list 0 -1";
/** Of 2 KiB (sim/cluster/cluster.ts). */
const SEED_OF_TINY_PIECES = 2;
const FRAME_BYTES_MAX = 600 * 1024;

/** What the nodes say to each other from now on. */
function watch({ world }: SimCluster) {
  const seen = { kinds: [] as string[], frameBytesMax: 0 };
  world.network.observers.push((_, bytes) => {
    const frame = decodeFrame(bytes);
    seen.frameBytesMax = Math.max(seen.frameBytesMax, bytes.length);
    if (frame.type === "long-reply") seen.kinds.push(decodeFetchMessage(frame.body).kind);
  });
  return { seen, count: (kind: string) => seen.kinds.filter((one) => one === kind).length };
}

async function startWithList(seed?: number) {
  const { cluster, leader, follower, outsider = assert.fail() } = await startRoles(4, seed);
  await ask(cluster, leader, ["RPUSH", "list", ...ELEMENTS]);
  await pass(cluster, 1_000);
  const { seen, count } = watch(cluster);
  const untilPieces = (pieces: number) => until(cluster, "pieces are sent", () => count("piece") >= pieces);
  return { cluster, leader, follower, outsider, seen, count, untilPieces };
}

async function answersTo(cluster: SimCluster, sim: SimNode, ...commands: string[]): Promise<unknown[]> {
  const answers = send(cluster, sim, ...commands);
  await untilAnswered(cluster, answers, 60_000);
  return answers;
}

test("a long range is read once, and no frame is much longer than a piece", async () => {
  const { cluster, outsider, seen, count } = await startWithList();
  assert.deepEqual(await answersTo(cluster, outsider, ALL), [ELEMENTS]);
  assert.deepEqual(await ask(cluster, outsider, ALL.split(" "), { readLevel: "stale" }), ELEMENTS);
  assert.equal(count("begin"), 2);
  assert.ok(seen.frameBytesMax < FRAME_BYTES_MAX, `a frame of ${seen.frameBytesMax} bytes`);
});

test("a short one is not fetched", async () => {
  const { cluster, outsider, seen } = await startWithList();
  assert.deepEqual(await answersTo(cluster, outsider, "LRANGE list 0 99"), [ELEMENTS.slice(0, 100)]);
  assert.deepEqual(seen.kinds, []);
});

test("whole values, streams and heavy reads are fetched, and are what a replica answers", async () => {
  const { cluster, leader, outsider, count } = await startWithList();
  const members = listOf(30_000, String);
  await ask(cluster, leader, ["SADD", "a", ...members.slice(0, 20_000)]);
  await ask(cluster, leader, ["SADD", "b", ...members.slice(10_000)]);
  await answersTo(cluster, leader, ...listOf(30, (i) => `XADD stream ${i + 1}-0 f ${"v".repeat(100_000)}`));
  const reads = [
    "KV.GET list",
    "XREAD STREAMS stream 0",
    "XRANGE stream - +",
    "SUNION a b",
    "SINTERCARD 2 a b",
  ];
  for (const [i, read] of reads.entries()) {
    const [fetched, local] = [
      await answersTo(cluster, outsider, read),
      await answersTo(cluster, leader, read),
    ];
    assert.ok(!(local[0] instanceof Error) && count("begin") === i + 1, read);
    assert.deepEqual(textOf(fetched), textOf(local), read);
  }
});

/** The simulator leaves maps and sets as they are. */
function textOf(answer: unknown): unknown {
  if (Array.isArray(answer)) return answer.map(textOf);
  if (answer instanceof Slice || answer instanceof LongList) return textOf(plain(answer));
  return typeof answer === "object" && answer !== null ? textOf(Object.values(answer)) : answer;
}

test("it takes as long as its line does, and other clients are answered meanwhile", async () => {
  const { cluster, outsider, count, untilPieces } = await startWithList();
  narrowLinesTo(cluster, outsider, 600);
  const long = send(cluster, outsider, ALL);
  await untilPieces(2);
  assert.deepEqual([await ask(cluster, outsider, ["LLEN", "list"]), long], [10_000, [undefined]]);
  await untilAnswered(cluster, long);
  assert.deepEqual([long, count("begin")], [[ELEMENTS], 1]);
});

test("many wait their turn for longer than a request's time", async () => {
  const { cluster, leader, outsider, count } = await startWithList();
  cluster.world.network.setDistance(leader.id, outsider.id, 100);
  const clients = listOf(8, () => send(cluster, outsider, ALL));
  for (const answers of clients) await untilAnswered(cluster, answers);
  assert.deepEqual([clients, count("begin")], [listOf(8, () => [ELEMENTS]), 8]);
});

test("larger ones do not fill a narrow line", async () => {
  const { cluster, outsider } = await startWithList();
  const lines = narrowLinesTo(cluster, outsider, 2_000);
  const clients = listOf(30, () => send(cluster, outsider, "LRANGE list 0 5500"));
  for (const answers of clients) await untilAnswered(cluster, answers, 60_000);
  assert.ok(lines.waitMsMax < 700, `${lines.waitMsMax} ms`);
});

test("small ones are fetched many at a time, and the reads behind them hold up no other client", async () => {
  const { cluster, leader, outsider } = await startWithList();
  const short = listOf(9_000, String);
  await ask(cluster, leader, ["RPUSH", "short", ...short]);
  cluster.world.network.setDistance(leader.id, outsider.id, 20);
  const beganMs = cluster.world.nowMs;
  const answers: unknown[] = [];
  const contexts = listOf(100, () => newContext());
  for (const words of [
    ["LRANGE", "short", "0", "-1"],
    ["LLEN", "short"],
  ]) {
    for (const context of contexts)
      cluster.submissions.submit(outsider, words, context, (answer) => answers.push(answer));
    await pass(cluster, 1);
  }
  while (answers.length < 200) {
    const askedMs = cluster.world.nowMs;
    assert.equal(await ask(cluster, outsider, ["GET", "other"]), null);
    assert.ok(cluster.world.nowMs - askedMs < 150, `it took ${cluster.world.nowMs - askedMs} ms`);
  }
  assert.ok(cluster.world.nowMs - beganMs < 1_500, `all took ${cluster.world.nowMs - beganMs} ms`);
  assert.deepEqual(
    answers.filter(Array.isArray),
    listOf(100, () => short),
  );
});

test("a read behind it on its connection shows no earlier moment, and a write is not shown", async () => {
  const { cluster, leader, outsider } = await startWithList();
  const answers = send(cluster, outsider, "LLEN list", ALL, "LLEN list", ALL, "RPUSH list own", "LLEN list");

  while (answers.includes(undefined)) {
    send(cluster, leader, "RPUSH list other");
    await pass(cluster, 1);
  }
  const lengths = answers.map((answer) => (Array.isArray(answer) ? answer.length : Number(answer)));
  assert.deepEqual(
    lengths,
    lengths.toSorted((a, b) => a - b),
  );
  assert.ok(lengths[0] < lengths[1] && !answers.flat().includes("own"));
});

test("it begins anew when a connection loses a piece", async () => {
  const { cluster, leader, outsider, count, untilPieces } = await startWithList();
  const answers = send(cluster, outsider, ALL);
  await untilPieces(3);
  cluster.world.network.reset(leader.id, outsider.id);
  await untilAnswered(cluster, answers);
  assert.deepEqual([answers, count("begin")], [[ELEMENTS], 2]);
});

const FAULTS: Readonly<Record<string, (cluster: SimCluster, leader: SimNode) => void>> = {
  dies: (cluster, leader) => cluster.crash(leader),
  "falls silent": ({ world, nodes }, leader) => {
    for (const { id } of nodes) if (id !== leader.id) world.network.stall(leader.id, id);
  },
};

for (const [what, strike] of Object.entries(FAULTS)) {
  test(`when the leader ${what} amid the pieces, the next one answers all who wait`, async () => {
    const { cluster, leader, outsider, untilPieces } = await startWithList();
    const clients = listOf(4, () => send(cluster, outsider, ALL));
    await untilPieces(3);
    strike(cluster, leader);
    for (const answers of clients) await untilAnswered(cluster, answers);
    assert.deepEqual(
      clients,
      listOf(4, () => [ELEMENTS]),
    );
  });
}

test("one that never comes through is refused in the end", async () => {
  const { cluster, leader, outsider, count } = await startWithList();
  const answers = send(cluster, outsider, ALL);
  while (answers.includes(undefined)) {
    const pieces = count("piece");
    await until(cluster, "a piece is sent", () => count("piece") > pieces || !answers.includes(undefined));
    cluster.world.network.reset(leader.id, outsider.id);
    assert.ok(count("begin") <= 4);
  }
  assert.deepEqual([codeOf(answers), count("begin")], ["NO_QUORUM", 4]);
});

test("the reply for a node that has died is let go of", async (t) => {
  const { cluster, outsider, untilPieces } = await startWithList();
  const { mock } = t.mock.method(LongReplyServer.prototype, "onQuestion");
  send(cluster, outsider, ALL);
  await untilPieces(2);
  cluster.crash(outsider);
  const server = mock.calls[0].this as LongReplyServer;
  assert.equal(server.count, 1);
  await until(cluster, "it is let go of", () => server.count === 0, 5_000);
});

test("a node that is not known to fetch gets the whole reply", async (t) => {
  const { cluster, outsider, seen } = await startWithList();
  t.mock.method(LogVersions.prototype, "isAware", () => false);
  assert.deepEqual(await answersTo(cluster, outsider, ALL), [ELEMENTS]);
  assert.deepEqual(seen.kinds, []);
});

const POP = "LPOP list 9000";

test("the reply to a long pop is fetched in pieces, and the commands behind it are answered", async () => {
  const { cluster, leader, outsider, seen } = await startWithList();
  cluster.world.network.setDistance(leader.id, outsider.id, 250);
  assert.deepEqual(await answersTo(cluster, outsider, POP, "LPOP list", "LLEN list"), [
    ELEMENTS.slice(0, 9_000),
    ELEMENTS[9_000],
    999,
  ]);
  assert.ok(seen.frameBytesMax < FRAME_BYTES_MAX, `a frame of ${seen.frameBytesMax} bytes`);
});

test("it is waited for as long as pieces come, and sent once", async () => {
  const { cluster, leader, outsider, count } = await startWithList(SEED_OF_TINY_PIECES);
  cluster.world.network.setDistance(leader.id, outsider.id, 10);
  const beganMs = cluster.world.nowMs;
  assert.deepEqual(
    [await answersTo(cluster, outsider, POP), count("offer")],
    [[ELEMENTS.slice(0, 9_000)], 1],
  );
  assert.ok(cluster.world.nowMs - beganMs > 35_000);
});

test("it waits for no reads that are fetched, and a short one is not fetched", async () => {
  const { cluster, leader, outsider, count, untilPieces } = await startWithList();
  const [jobs, numbers] = [ELEMENTS.slice(0, 9_000), listOf(9_000, String)];
  await ask(cluster, leader, ["RPUSH", "jobs", ...jobs, ...numbers]);
  cluster.world.network.setDistance(leader.id, outsider.id, 20);
  const readers = listOf(12, () => send(cluster, outsider, ALL));
  await untilPieces(2);
  assert.deepEqual(await answersTo(cluster, outsider, "LPOP jobs 9000", "LPOP jobs 9000"), [jobs, numbers]);
  assert.ok(readers.filter(([answer]) => answer === undefined).length >= 6 && count("offer") === 1);
});

test("at level all it is offered, too", async () => {
  const { cluster, outsider, count } = await startWithList();
  assert.deepEqual(
    await ask(cluster, outsider, POP.split(" "), { writeLevel: "all" }),
    ELEMENTS.slice(0, 9_000),
  );
  assert.equal(count("offer"), 1);
});

test("pops whose fetches fail together are each sent again about once", async () => {
  const { cluster, leader, outsider, count, untilPieces } = await startWithList();
  for (let i = 0; i < 7; i += 1) await ask(cluster, leader, ["RPUSH", "list", ...ELEMENTS]);
  cluster.world.network.setDistance(leader.id, outsider.id, 20);
  const clients = listOf(8, () => send(cluster, outsider, "LPOP list 10000"));
  await untilPieces(3);
  const undo = cluster.world.network.stall(leader.id, outsider.id);
  await pass(cluster, 1_600);
  undo();
  for (const answers of clients) await untilAnswered(cluster, answers);
  assert.deepEqual(
    clients,
    listOf(8, () => [ELEMENTS]),
  );
  assert.ok(count("offer") <= 24, `${count("offer")} offers`);
});

test("a follower that applies the pop itself fetches no more", async () => {
  const { cluster, follower, count } = await startWithList();
  assert.deepEqual(await answersTo(cluster, follower, POP), [ELEMENTS.slice(0, 9_000)]);
  await pass(cluster, 1_000);
  assert.ok(count("offer") === 1 && count("piece") < 5);
});

for (const [what, strike] of Object.entries(FAULTS)) {
  test(`when the leader ${what} amid the pieces of a pop, the next one has them, and nothing is popped twice`, async () => {
    const { cluster, leader, outsider, untilPieces } = await startWithList();
    const answers = send(cluster, outsider, POP, "LLEN list");
    await untilPieces(3);
    strike(cluster, leader);
    await untilAnswered(cluster, answers);
    assert.deepEqual(answers, [ELEMENTS.slice(0, 9_000), 1_000]);
  });
}

test("a node that is not known to fetch gets all of a pop", async (t) => {
  const { cluster, outsider, seen } = await startWithList();
  t.mock.method(LogVersions.prototype, "isAware", () => false);
  assert.deepEqual([await answersTo(cluster, outsider, POP), seen.kinds], [[ELEMENTS.slice(0, 9_000)], []]);
});

test("a pop whose piece is lost is asked for again without waiting for its time-out", async () => {
  const { cluster, outsider, count } = await startWithList();
  cluster.world.network.tamper = (_from, _to, bytes) => {
    const isLost =
      count("offer") === 1 && bytes.length > FRAME_BYTES_MAX / 2 && decodeFrame(bytes).type === "long-reply";
    return isLost ? concatBytes(encodeFetchMessage({ kind: "working", id: 0, piece: 0 })) : bytes;
  };
  const answers = send(cluster, outsider, POP);
  await untilAnswered(cluster, answers, 1_000);
  assert.deepEqual([answers, count("offer")], [[ELEMENTS.slice(0, 9_000)], 2]);
});
