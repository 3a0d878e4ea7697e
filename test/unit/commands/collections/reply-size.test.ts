/** Commands whose count asks for more than one reply should hold. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { itemsAt } from "../../../../src/commands/collections/random-items.js";
import { ProtocolReply, type Reply } from "../../../../src/commands/reply.js";
import { keyspaceId } from "../../../../src/core/ids.js";
import { execute } from "../../../../src/server/execute.js";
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

test("a few items are not drawn until they are gigabytes, nor read for each draw", async () => {
  const run = newClient();
  const long = "x".repeat(100_000);
  await run("HSET", "h", "a", long);
  await run("SADD", "s", long);
  await run("ZADD", "z", "1", long);
  for (const words of ["HRANDFIELD h -1000 WITHVALUES", "SRANDMEMBER s -1000", "ZRANDMEMBER z -1000"]) {
    await assert.rejects(run(...words.split(" ")), TOO_MUCH, words);
  }
  assert.equal(((await run("HRANDFIELD", "h", "-1000")) as Reply[]).length, 1_000);
  let reads = 0;
  assert.deepEqual(
    itemsAt([4, 7, 4, 4], (position) => [position, ++reads]),
    [
      [4, 1],
      [7, 2],
      [4, 1],
      [4, 1],
    ],
  );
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
