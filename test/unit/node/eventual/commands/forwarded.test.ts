/** Reads by a node without a replica: whom it asks, and for how long it waits for whom. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { recordsOf } from "../../../../support/records.js";
import { Peers, REQUEST_TIMEOUT_MS } from "../peers.js";

/** `n1` has no replica; `k` is 2 on `n2`, and 3 on `n3`. */
async function twoHolders(): Promise<Peers> {
  const peers = await Peers.start([{ hasReplica: false }, {}, {}]);
  for (const peer of peers.nodes.slice(1)) await peer.ask(["SET", "k", peer.id.slice(1)]);
  return peers;
}

async function timed(peers: Peers, words: readonly string[]) {
  const startMs = peers.world.nowMs;
  const answer = await peers.nodes[0].ask(words);
  return { answer, tookMs: peers.world.nowMs - startMs };
}

test("a replica that takes long is not given up: another is asked, too, and the first answer counts", async () => {
  const peers = await twoHolders();
  peers.delaysMs.set("n2>n1", 900).set("n3>n1", 900);
  const { answer, tookMs } = await timed(peers, ["GET", "k"]);
  assert.equal(answer, "2");
  assert(tookMs < 1_000, `${tookMs} ms`);
  await peers.pass(1_000);
  assert.equal(peers.nodes[1].sent.length, 1, "nobody is asked twice");
  assert.equal(peers.nodes[2].sent.length, 1);
});

test("QUERY and COMPUTE ask whom GET and writes go to, and others only when that one is silent", async () => {
  const peers = await twoHolders();
  peers.delaysMs.set("n2>n1", 20);
  const reads = [
    ["GET", "k"],
    ["QUERY", "k"],
    ["COMPUTE", "x", "WHERE", "x", "=", "QUERY", "k"],
  ];
  for (const words of reads) assert.equal((await timed(peers, words)).answer, "2", words[0]);
  assert.equal(peers.nodes[2].sent.length, 0);
  peers.silent.add("n2>n1");
  for (const words of reads) {
    const { answer, tookMs } = await timed(peers, words);
    assert.equal(answer, "3", words[0]);
    assert(tookMs < 600, `${words[0]} took ${tookMs} ms`);
  }
});

test("while a long answer arrives nobody else is asked, and soon after it stops the next is", async () => {
  const peers = await twoHolders();
  peers.delaysMs.set("n2>n1", 2_000);
  let arrivedBytes = 0;
  peers.arrivedBytes = () => (arrivedBytes += 1_000);
  assert.deepEqual((await timed(peers, ["GET", "k"])).answer, "2");
  assert.equal(peers.nodes[2].sent.length, 0);
  peers.silent.add("n2>n1");
  peers.arrivedBytes = () => arrivedBytes;
  const { answer, tookMs } = await timed(peers, ["GET", "k"]);
  assert.equal(answer, "3");
  assert(tookMs < 1_200, `${tookMs} ms`);
});

test("when the time is over the error says that nobody has answered, not that nobody is there", async () => {
  const peers = await twoHolders();
  for (const way of ["n2>n1", "n3>n1"]) peers.silent.add(way);
  const { answer, tookMs } = await timed(peers, ["GET", "k"]);
  assert(answer instanceof MinikeyError && answer.code === "NO_QUORUM", String(answer));
  assert.equal(answer.message, "one needs 1 of 2 replicas, and 0 answered in time");
  assert(tookMs < REQUEST_TIMEOUT_MS, `${tookMs} ms`);
});

test("a write waits for a replica that is busy, also while another is being filled, and the next waits behind it", async () => {
  const peers = await Peers.start([{ hasReplica: false }, {}, { isFounder: false }]);
  const [n1, n2] = peers.nodes;
  await peers.pass(5_000);
  n2.lone!.lag = "behind";
  const first = n1.submit(["SET", "k", "first"]);
  await peers.pass(10);
  n2.lone!.lag = "none";
  const second = n1.submit(["SET", "k", "second"]);
  await peers.pass(100);
  assert.deepEqual([first.answers, second.answers], [["OK"], ["OK"]]);
  assert.equal(await n1.ask(["GET", "k"]), "second");
});

test("a busy replica is not left for one that may lack what it has just taken, until that has had its time", async () => {
  const peers = await twoHolders();
  const [n1, n2] = peers.nodes;
  const replica = n2.lone ?? assert.fail();
  assert.equal(await n1.ask(["APPEND", "k", "ab"]), 3);
  replica.lag = "behind";
  const { answers } = n1.submit(["APPEND", "k", "c"]);
  await peers.pass(500);
  replica.lag = "none";
  await peers.pass(100);
  assert.deepEqual(answers, [4]);
  replica.lag = "behind";
  assert.equal(await n1.ask(["GETSET", "k", "x"]), "3");
});

test("a replica that has no room for its answer says so: the next is asked at once", async () => {
  const peers = await twoHolders();
  const long = "x".repeat(1_000);
  for (const peer of peers.nodes.slice(1)) await peer.ask(["SET", "long", long]);
  peers.full.add("n2>n1");
  const { answer, tookMs } = await timed(peers, ["GET", "long"]);
  assert.equal(answer, long);
  assert(tookMs < 100, `${tookMs} ms`);
  peers.full.add("n3>n1");
  const refused = await peers.nodes[0].ask(["GET", "long"]);
  assert(refused instanceof MinikeyError && refused.code === "OVERLOADED", String(refused));
});

test("records that waited while their partition was split are refused when they lie in several now", async () => {
  const peers = await Peers.start([{ hasReplica: false }, {}]);
  const [first, second] = peers.nodes;
  second.isDown = true;
  const apart = first.submit(["KV.LOAD", "a", recordsOf(["a", "1"], ["b", "2"])]);
  const alone = first.submit(["KV.LOAD", "c", recordsOf(["c", "3"])]);
  peers.isSplit = true;
  second.isDown = false;
  await peers.pass(500);
  assert.match(String(apart.answers), /the records lie in several partitions/);
  assert.deepEqual(alone.answers, [1]);
});

test("what a write has taken away waits for room on the line", async () => {
  const peers = await Peers.start([{}, { hasReplica: false }]);
  const [n1, n2] = peers.nodes;
  const value = "x".repeat(1_000);
  await n1.ask(["SET", "k", value]);
  peers.full.add("n1>n2");
  peers.world.schedule(300, () => peers.full.clear());
  assert.equal(await n2.ask(["GETDEL", "k"]), value);
});
