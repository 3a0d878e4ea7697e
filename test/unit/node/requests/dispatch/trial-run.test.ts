/** Commands whose work only the data tells: they share the commit of the scripts around them when it is little (docs/adr/0032). */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { loadLua } from "../../../../../sim/cluster/node-scripts.js";
import { listOf } from "../../../../../src/core/lists.js";
import { CommandStarter } from "../../../../../src/node/requests/dispatch/command-starter.js";
import { IN_SHORT_RUNS } from "../../../../support/long-tests.js";
import { replies } from "../../connections.js";
import { pass, startedCluster } from "../../scenario.js";

const SCRIPT = ["EVAL", "return redis.call('INCR', 'counter')", "0"];
const ITEMS = 1_000;
const item = (i: number): string => `item-${i}-`.padEnd(60, "x");

const FILLING = [
  ["ZADD", "board", ...listOf(ITEMS, (i) => [`${i}`, item(i)]).flat()],
  ["RPUSH", "list", ...listOf(ITEMS, item)],
  ["SADD", "set", ...listOf(ITEMS, item)],
  ["HSET", "session", ...listOf(50, (i) => [`f${i}`, item(i)]).flat()],
  ...listOf(ITEMS, (i) => ["XADD", "log", `${i + 1}-0`, "f", item(i)]),
  ["XGROUP", "CREATE", "log", "g", "0"],
  ["JSON.SET", "book", "$", JSON.stringify({ price: 1, notes: listOf(100, () => 0) })],
];

const commandsIn = (text: string): string[][] => text.split(/;|\n/).map((line) => line.trim().split(" "));

const SHORT =
  commandsIn(`ZRANGE board 0 9 WITHSCORES; ZRANGEBYSCORE board 500 +inf LIMIT 0 5; ZREMRANGEBYSCORE board 0 3
  ZMPOP 1 board MAX; ZRANGE board -2 -1; LRANGE list 0 9; LTRIM list 5 900; LSET list 1 new; LINDEX list 1; LREM list 1 new
  HGETALL session; SSCAN set 0; XREVRANGE log + - COUNT 3; XREAD COUNT 2 STREAMS log 7; XREADGROUP GROUP g c COUNT 2 STREAMS log >
  XPENDING log g; XTRIM log MAXLEN 990; JSON.NUMINCRBY book $.price 2; QUERY book.price; QUERY book.none; QUERY none
  JSON.MGET book none $.price; DEL set`);

const LONG =
  commandsIn(`ZRANGE board 0 -1; SMEMBERS set; LREM list 0 none; ZREMRANGEBYRANK board 0 900; XREAD STREAMS log 0
  HRANDFIELD session -2000; JSON.SET book $.notes[*] "${"x".repeat(1_000)}"; XREAD BLOCK 100 COUNT 1 STREAMS log 0`);

async function filled() {
  await loadLua();
  const cluster = await startedCluster({ partitions: 3, distanceMs: 5 });
  const send = (all: readonly (readonly string[])[]) => replies(cluster, cluster.nodes[0], all);
  await send([...FILLING, SCRIPT]);
  await pass(cluster, 500);
  return send;
}

function sharingNames(t: TestContext): () => string[] {
  const shared = t.mock.method(CommandStarter.prototype, "startAsScript").mock;
  return () => shared.calls.map(({ arguments: [{ spec }] }) => spec.name);
}

test("short ranges of large collections, edits of documents and queries share a commit, and answer as they do alone", {
  skip: IN_SHORT_RUNS,
}, async (t) => {
  const sendAlone = await filled();
  const expected: unknown[] = [];
  for (const words of SHORT) expected.push(...(await sendAlone([words])));
  const send = await filled();
  const shared = sharingNames(t);
  for (const [i, words] of SHORT.entries()) {
    const [, answer] = await send([SCRIPT, words, SCRIPT]);
    assert.deepEqual([answer, shared().length], [expected[i], i + 1], words.join(" "));
  }
});

test("so does a transaction of such commands, and none with a long one among them", async (t) => {
  const send = await filled();
  const shared = sharingNames(t);
  const around = (end: string) =>
    send([SCRIPT, ...commandsIn(`MULTI; LRANGE list 0 ${end}; LINDEX list 0; EXEC`), SCRIPT]);
  await around("-1");
  assert.deepEqual(shared(), []);
  assert.deepEqual((await around("1")).at(-2), [[item(0), item(1)], item(0)]);
  assert.deepEqual(shared(), ["TRANSACT"]);
});

test("what reads or writes much, or may wait, stays by itself", async (t) => {
  const send = await filled();
  const shared = sharingNames(t);
  for (const words of LONG) {
    const [, answer] = await send([SCRIPT, words, SCRIPT]);
    assert(!(answer instanceof Error), String(answer));
    assert.deepEqual(shared(), []);
  }
});

test("so does an edit that fails, perhaps after much work", async (t) => {
  const send = await filled();
  const shared = sharingNames(t);
  const [, answer] = await send([SCRIPT, ["JSON.NUMINCRBY", "book", ".none", "1"], SCRIPT]);
  assert.deepEqual([answer instanceof Error, shared()], [true, []]);
});
