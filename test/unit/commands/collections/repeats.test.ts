/** Commands that name one key, field or entry many times, and entries of very many fields. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Source } from "../../../../src/collections/algebra.js";
import { LongList, PairsReply, type Reply } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { plain } from "../../../support/commands.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;
const LARGE = "x".repeat(1_000_000);

const times = (count: number, word: string): string[] => Array.from({ length: count }, () => word);

/** A text is cut into words; those of a list are taken as they are. Replies come as commands make them. */
function newClient(): (...parts: readonly (string | readonly string[])[]) => Promise<Reply> {
  const database = new MemoryDatabase({ clock: new HandClock() });
  return (...parts) =>
    new Promise((resolve, reject) => {
      const words = parts.flatMap((part) => (typeof part === "string" ? part.split(" ") : part));
      const onReply = (reply: Reply) => (reply instanceof MinikeyError ? reject(reply) : resolve(reply));
      database.submit(makeArgs(words), CONTEXT, { onReply });
    });
}

/** The entries of each stream in a reply. */
function entriesOf(reply: Reply): Reply[] {
  assert(reply instanceof PairsReply);
  return reply.pairs.map(([, entries]) => entries);
}

const lengthOf = (list: Reply): number => (list as readonly Reply[] | LongList).length;

test("HMGET refuses a field that is named until the reply is too large", async () => {
  const run = newClient();
  await run("HSET h f", [LARGE]);
  await assert.rejects(run("HMGET h", times(269, "f")), /more than 256 MiB/);
  assert.equal(lengthOf(await run("HMGET h f f")), 2);
});

test("a set is gone through once, however often it is named", async (t) => {
  const run = newClient();
  await run("SADD s a b");
  await run("SADD t b");
  const walks = t.mock.method(Source.prototype, "each").mock;
  const repeated = times(1_000, "t");
  assert.deepEqual(plain(await run("SUNION s", repeated)), ["a", "b"]);
  assert.deepEqual(plain(await run("SINTER s", repeated)), ["b"]);
  assert.deepEqual(plain(await run("SDIFF s", repeated)), ["a"]);
  assert.deepEqual(plain(await run("SDIFF s t s")), []);
  assert.equal(await run("SINTERCARD 1001 s", repeated), 1);
  assert(walks.callCount() < 20, `${walks.callCount()} walks`);
});

test("a stream or a sorted set is named 64 times at most, and different ones more often", async () => {
  const run = newClient();
  await run("XGROUP CREATE x g 0 MKSTREAM");
  const commands = (count: number) => [
    ["XREAD STREAMS", times(count, "x"), times(count, "0")],
    ["XREADGROUP GROUP g c STREAMS", times(count, "x"), times(count, ">")],
    [`ZUNION ${count}`, times(count, "z")],
    [`ZINTERSTORE to ${count}`, times(count, "z")],
    [`ZINTERCARD ${count}`, times(count, "z")],
  ];
  for (const parts of commands(64)) await run(...parts);
  for (const parts of commands(65)) await assert.rejects(run(...parts), /same key at most 64 times/);
  await run(
    "ZUNION 100",
    Array.from({ length: 100 }, (_, i) => `z${i}`),
  );
});

test("a command names 65,536 collections at most", async () => {
  const run = newClient();
  const keys = Array.from({ length: 65_537 }, (_, i) => `k${i}`);
  for (const parts of [
    ["SUNION", keys],
    [`LMPOP ${keys.length}`, keys, "LEFT"],
    ["ZUNIONSTORE to 65536", keys.slice(1)],
    ["XREAD STREAMS", keys, times(keys.length, "0")],
  ]) {
    await assert.rejects(run(...parts), /at most 65536 keys/);
  }
  assert.equal(await run("ZUNIONSTORE to 65535", keys.slice(2)), 0);
  assert.equal(await run("EXISTS", keys), 0);
});

test("a group or a consumer has a name of 1,024 bytes at most", async () => {
  const run = newClient();
  await run("XGROUP CREATE x g 0 MKSTREAM");
  for (const command of [
    "XGROUP CREATE x NAME 0",
    "XGROUP CREATECONSUMER x g NAME",
    "XREADGROUP GROUP g NAME STREAMS x >",
    "XCLAIM x g NAME 0 1",
    "XAUTOCLAIM x g NAME 0 0",
  ]) {
    await run(command.replace("NAME", "n".repeat(1_024)));
    await assert.rejects(run(command.replace("NAME", "n".repeat(1_025))), /at most 1024 bytes/, command);
  }
});

test("XREAD makes objects of its first streams only, and refuses what is too large together", async () => {
  const run = newClient();
  for (let i = 0; i < 5; i += 1) await run("XADD x * f", [LARGE]);
  const [first, second] = entriesOf(await run("XREAD STREAMS x x 0 0"));
  assert(Array.isArray(first) && second instanceof LongList);
  assert.deepEqual(plain(second), plain(first));
  await assert.rejects(run("XREAD STREAMS", times(64, "x"), times(64, "0")), /more than 256 MiB/);
});

test("fields count towards what is delivered and claimed, however short they are", async () => {
  const run = newClient();
  await run("XGROUP CREATE x g 0 MKSTREAM");
  for (let id = 1; id <= 21; id += 1) await run(`XADD x ${id}`, times(100_000, ""));
  await assert.rejects(run("XCLAIM x g c 0", times(21, "1"), "FORCE"), /more than 1000000 fields/);
  assert.deepEqual(await run("XINFO CONSUMERS x g"), []);
  assert.equal(lengthOf(await run("XCLAIM x g c 0", times(20, "1"), "FORCE")), 20);
  const deliver = async () => entriesOf(await run("XREADGROUP GROUP g c STREAMS x >")).map(lengthOf);
  assert.deepEqual([await deliver(), await deliver()], [[20], [1]]);
  const [next] = (await run("XAUTOCLAIM x g other 0 0")) as readonly Reply[];
  assert.equal(next, "21-0");
});

test("the fields of a wide entry are no objects in its reply, and BLOCK still finds its id", async () => {
  const run = newClient();
  await run("XADD x 7", times(100_000, ""));
  const [last] =
    COMMANDS.byName("XREAD")?.waits?.fromNow?.(makeArgs("XREAD BLOCK 0 STREAMS x $".split(" "))) ?? [];
  const reply = await run(last.read);
  assert(reply instanceof LongList);
  assert.equal(last.of(reply), "7-0");
});
