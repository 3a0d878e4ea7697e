/** What a script may write, and what other nodes get of it. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { loadLua } from "../../../sim/cluster/node-scripts.js";
import { replies } from "./connections.js";
import { ask, keysApart, pass, startedCluster } from "./scenario.js";

before(loadLua);

const VALUE_BYTES_MAX = 1_024;

test("EVALSHA_RO runs a loaded script that reads, and lets none write", async () => {
  const cluster = await startedCluster({ nodes: 1 });
  const send = (...commands: string[][]) => replies(cluster, cluster.nodes[0], commands);
  const name = String((await send(["SCRIPT", "LOAD", "return redis.call(ARGV[1], KEYS[1])"]))[0]);
  const unknown = "0".repeat(name.length);
  const [, known, read, written, missing, kept] = await send(
    ["SET", "k", "v"],
    ["SCRIPT", "EXISTS", name, unknown],
    ["EVALSHA_RO", name, "1", "k", "GET"],
    ["EVALSHA_RO", name, "1", "k", "DEL"],
    ["EVALSHA_RO", unknown, "0"],
    ["GET", "k"],
  );
  assert.deepEqual([known, read, kept], [[1, 0], "v", "v"]);
  assert.match(String(written), /Write commands are not allowed from read-only scripts/);
  assert.match(String(missing), /No matching script/);
});

test("every replica has what a script wrote by chance and by the clock, and no other node gets the script", async () => {
  const cluster = await startedCluster({ skewMs: 1_000 });
  const keys = keysApart(3, 3);
  const source = `local drawn = math.random() .. ' ' .. redis.call('TIME')[2] -- its text
    for _, key in ipairs(KEYS) do redis.call('SET', key, drawn) end return drawn`;
  const frames: string[] = [];
  cluster.world.network.observers.push((_, frame) => frames.push(frame.latin1Slice(0, frame.length)));
  const [drawn] = await replies(cluster, cluster.nodes[0], [["EVAL", source, "3", ...keys]]);
  await pass(cluster, 200);
  for (const sim of cluster.nodes) {
    assert.deepEqual(await ask(cluster, sim, ["MGET", ...keys], { readLevel: "stale" }), [
      drawn,
      drawn,
      drawn,
    ]);
  }
  const wasSent = (text: string) => frames.some((frame) => frame.includes(text));
  assert.deepEqual([wasSent(String(drawn)), wasSent("its text")], [true, false]);
});

test("an item over the limit is refused with those before it: by itself, inside MULTI and in a script", async () => {
  const cluster = await startedCluster({ nodes: 1, valueBytesMax: VALUE_BYTES_MAX });
  const send = (...commands: string[][]) => replies(cluster, cluster.nodes[0], commands);
  for (const line of ["HSET k a 1 b", "RPUSH k a", "SADD k a", "ZADD k 1 a 2", "XADD k * a 1 b"]) {
    const words = line.split(" ");
    const tooLong = [...words, "x".repeat(VALUE_BYTES_MAX + 1)];
    const script = `ARGV[#ARGV + 1] = string.rep('x', ${VALUE_BYTES_MAX + 1}) return redis.call(unpack(ARGV))`;
    const [alone, , , queued, exec, scripted, count] = await send(
      tooLong,
      ["MULTI"],
      ["SET", "before", "1"],
      tooLong,
      ["EXEC"],
      ["EVAL", script, "0", ...words],
      ["EXISTS", "k", "before"],
    );
    for (const refusal of [alone, queued, scripted])
      assert.match(String(refusal), /larger than the limit/, line);
    assert.match(String(exec), /Transaction discarded/, line);
    assert.equal(count, 0, line);
  }
});
