/** Commands whose count asks for more than one reply should hold. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Tree, Walk } from "../../../../src/collections/tree.js";
import { LongList, ProtocolReply, type Reply } from "../../../../src/commands/reply.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { execute, executeArgs } from "../../../../src/server/execute.js";
import { plain } from "../../../support/commands.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

const CONTEXT = { keyspace: keyspaceId(0), readLevel: "linearizable", writeLevel: "quorum" } as const;
const TOO_MUCH = /more than 64 MiB together: ask for fewer/;

function newClient(): (...words: readonly string[]) => Promise<Reply> {
  const database = new MemoryDatabase({ clock: new HandClock() });
  return (...words) => execute(database, CONTEXT, words);
}

test("what is too long for a reply is not popped", async () => {
  const items = Array.from({ length: 68 }, (_, i) => String(i).padEnd(1_000_000));
  for (const [add, pop, size] of [
    [["RPUSH", "k", ...items], "LPOP", "LLEN"],
    [["SADD", "k", ...items], "SPOP", "SCARD"],
    [["ZADD", "k", ...items.flatMap((item) => ["1", item])], "ZPOPMIN", "ZCARD"],
  ] as const) {
    const run = newClient();
    await run(...add);
    await assert.rejects(run(pop, "k", "100"), TOO_MUCH);
    assert.equal(await run(size, "k"), 68);
    await run(pop, "k", "2");
    assert.equal(await run(size, "k"), 66);
  }
});

test("a few items are not drawn until they are gigabytes, nor read for each draw", async (t) => {
  const run = newClient();
  const long = "x".repeat(100_000);
  await run("HSET", "h", "a", long);
  await run("SADD", "s", long);
  await run("ZADD", "z", "1", long);
  for (const words of ["HRANDFIELD h -1000 WITHVALUES", "SRANDMEMBER s -1000", "ZRANDMEMBER z -1000"]) {
    await assert.rejects(run(...words.split(" ")), TOO_MUCH, words);
  }
  const walked = t.mock.method(Walk.prototype, "advance").mock;
  assert.equal(((await run("HRANDFIELD", "h", "-1000")) as Reply[]).length, 1_000);
  assert.equal(walked.callCount(), 1);
});

test("scores do not count towards the size of a draw", async () => {
  const run = newClient();
  await run("ZADD", "z", ...Array.from({ length: 64 }, (_, i) => ["1", `${i}`.padEnd(1024 * 1024)]).flat());
  assert.equal(((await run("ZRANDMEMBER", "z", "64")) as Reply[]).length, 64);
});

test("a consumer gets a long stream in portions, and all of it", async () => {
  const run = newClient();
  await run("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM");
  for (let i = 1; i <= 20; i += 1) await run("XADD", "s", `${i}-0`, "f", "x".repeat(1_000_000));
  const countFrom = async (id: string): Promise<number> => {
    const reply = await run("XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", id);
    const streams = (reply instanceof ProtocolReply ? reply.resp2 : reply) as Reply[][][] | null;
    return streams?.[0][1].length ?? 0;
  };
  const counts: number[] = [];
  for (const id of [">", ">", ">", ">", "0", "9-0", "18-0"]) counts.push(await countFrom(id));
  assert.deepEqual(counts, [9, 9, 2, 0, 9, 9, 2]);
});

type Entries = readonly (readonly [id: string, fields: unknown])[];

/** Streams with a group `g`, and so many entries of 1 MB each. Returns what runs a command, given as one text. */
async function withStreams(lengths: Readonly<Record<string, number>>) {
  const run = newClient();
  for (const [key, length] of Object.entries(lengths)) {
    await run("XGROUP", "CREATE", key, "g", "0", "MKSTREAM");
    for (let i = 1; i <= length; i += 1) await run("XADD", key, `${i}-0`, "f", "x".repeat(1_000_000));
  }
  return async <T>(text: string): Promise<T> => plain(await run(...text.split(" "))) as T;
}

test("the streams of one XREADGROUP share a portion, and what does not fit comes later", async () => {
  const run = await withStreams({ a: 6, b: 6, c: 6, d: 0 });
  const counts = async (rest: string): Promise<string> => {
    const streams = await run<[string, Entries][] | null>(`XREADGROUP GROUP g c ${rest}`);
    return (streams ?? []).map(([key, entries]) => `${key}:${entries.length}`).join(" ");
  };
  assert.equal(await counts("STREAMS a b c > > >"), "a:6 b:1 c:2");
  assert.equal(await counts("STREAMS a b c > > >"), "b:5 c:4");
  assert.equal(await counts("STREAMS a b c > > >"), "");
  // No entries would say that nothing is pending: that is so of d, and not of a, for which no room is left.
  assert.equal(await counts("STREAMS a b c a b d 0 0 0 0 0 0"), "a:5 b:1 c:1 b:1 d:0");
  assert.equal(await counts("COUNT 2 STREAMS a b c 0 0 0"), "a:2 b:2 c:2");
  for (const key of ["a", "b", "c"]) await run(`XGROUP SETID ${key} g 0`);
  assert.equal(await counts("NOACK STREAMS a b c > > >"), "a:6 b:1 c:2");
  assert.equal(await counts("NOACK STREAMS a b c > > >"), "b:5 c:4");
});

test("each of twenty streams with a backlog gets entries of one XREADGROUP", async () => {
  const run = newClient();
  const keys = Array.from({ length: 20 }, (_, i) => `s${i}`);
  for (const key of keys) {
    await run("XGROUP", "CREATE", key, "g", "0", "MKSTREAM");
    for (let i = 0; i < 20; i += 1) await run("XADD", key, "*", "f", "x".repeat(100_000));
  }
  const reply = await run("XREADGROUP", "GROUP", "g", "c", "STREAMS", ...keys, ...keys.map(() => ">"));
  assert.deepEqual(
    (plain(reply) as [string, Entries][]).map(([key]) => key),
    keys,
  );
});

test("XAUTOCLAIM takes a portion, and its cursor says where to go on", async () => {
  const run = await withStreams({ s: 12 });
  for (let i = 0; i < 2; i += 1) await run("XREADGROUP GROUP g old STREAMS s >");
  const claim = async (rest: string) => {
    const [next, claimed] = await run<[string, Entries]>(`XAUTOCLAIM s g new 0 ${rest}`);
    return [next, claimed.length];
  };
  assert.deepEqual(await claim("0"), ["10-0", 9]);
  assert.deepEqual(await claim("10-0"), ["0-0", 3]);
  assert.deepEqual(await claim("0 JUSTID"), ["0-0", 12]);
});

test("XCLAIM refuses what is too long for a reply, and changes nothing", async () => {
  const run = await withStreams({ s: 2 });
  await run("XREADGROUP GROUP g old STREAMS s >");
  const ids = `${"1-0 ".repeat(68)}2-0`;
  const groups = async () => [await run("XINFO GROUPS s"), await run("XPENDING s g - + 10")];
  const before = await groups();
  await assert.rejects(run(`XCLAIM s g new 0 ${ids} LASTID 9-0`), TOO_MUCH);
  assert.deepEqual(await groups(), before);
  assert.deepEqual(await run(`XCLAIM s g new 60000 ${ids}`), []);
  assert.equal((await run<string[]>(`XCLAIM s g new 0 ${ids} JUSTID`)).length, 69);
});

/** A list, two sets, a sorted set and a hash of two items each. */
async function withCollections(): Promise<(text: string) => Promise<Reply>> {
  const run = newClient();
  for (const text of ["RPUSH l a b", "SADD s a b", "SADD t a b", "ZADD z 1 a 2 b", "HSET h a 1 b 2"])
    await run(...text.split(" "));
  return (text) => run(...text.split(" "));
}

for (const text of [
  "SPOP s 17000000",
  "SPOP s 1000001",
  "SRANDMEMBER s 1000001",
  "HRANDFIELD h 1000001",
  "ZRANDMEMBER z 1000001",
  "LPOP l 1000001",
  "LMPOP 1 l RIGHT COUNT 1000001",
  "ZPOPMAX z 1000001",
  "ZMPOP 1 z MIN COUNT 1000001",
]) {
  test(`${text} is refused for a collection that has so many, and takes all of a small one`, async (t) => {
    const run = await withCollections();
    const size = t.mock.getter(Tree.prototype, "size", () => 20_000_000);
    await assert.rejects(run(text), { code: "VALUE_TOO_LARGE", message: /at most 1000000 items/ });
    size.mock.restore();
    const items = [plain(await run(text))].flat(3).filter((item) => item === "a" || item === "b");
    assert.deepEqual(items.toSorted(), ["a", "b"]);
  });
}

for (const text of ["SUNION s t", "SUNIONSTORE s s t", "ZUNION 2 z s", "ZUNIONSTORE z 2 z s"]) {
  test(`${text} is refused for more members than a Set or a Map holds`, async (t) => {
    const run = await withCollections();
    t.mock.getter(Tree.prototype, "size", () => 9_000_000);
    await assert.rejects(run(text), { code: "VALUE_TOO_LARGE", message: /at most 16000000 members/ });
  });
}

test("few members of more than a mebibyte are popped as a long list, which is kept without a copy", async () => {
  const database = new MemoryDatabase({ clock: new HandClock() });
  const members = Array.from({ length: 6 }, (_, i) => String(i).padEnd(300_000));
  await execute(database, CONTEXT, ["ZADD", "k", ...members.flatMap((member) => ["1", member])]);
  const pop = (count: string) =>
    executeArgs(database, CONTEXT, makeArgs(["ZPOPMIN", "k", count]), undefined, { keepsLongLists: true });
  assert.deepEqual(
    [(await pop("2")) instanceof LongList, (await pop("4")) instanceof LongList],
    [false, true],
  );
});
