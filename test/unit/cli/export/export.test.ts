/** `minikey export`, against a server over a database in memory. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { openChannel } from "../../../../src/client/connect.js";
import { requestOf } from "../../../../src/client/request.js";
import type { Argument } from "../../../../src/client/wire.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { startMemoryServer } from "../../../support/memory-server.js";
import { runMinikey } from "../../../support/run-minikey.js";
import { makeTempDir } from "../../../support/temp-dir.js";

const EXPIRY_MS = 4_000_000_000_000;

async function fill(address: string, commands: readonly (readonly Argument[])[]): Promise<void> {
  const channel = openChannel(address);
  await Promise.all(commands.map((command) => requestOf(channel, command)));
  await channel.close();
}

test("what is exported and loaded elsewhere is exported again byte for byte", async (t) => {
  const [first, second] = [await startMemoryServer(), await startMemoryServer()];
  t.after(() => Promise.all([first.stop(), second.stop()]));
  await fill(first.address, [
    ...Array.from({ length: 12_000 }, (_, i) => ["SET", `k${i}`, `value ${i}`]),
    ["SET", "session", "x", "PXAT", EXPIRY_MS],
    ["SET", Buffer.from([0xff, 0]), Buffer.from([0x80])],
    ["INCRBY", "visits", 41],
    ["JSON.SET", "person", "$", '{"name":"Zoé","n":1.50}'],
    ["JSON.SET", "text", "$", '"only text"'],
    ["HSET", "~hash", "b", "1", "10", "é", "2", ""],
    ["RPUSH", "~list", "b", Buffer.from([0xff]), "b"],
    ["SADD", "~set", "2", "one"],
    ["ZADD", "~scores", "0.1", "a", "-inf", "z", "1e300", "b"],
    [
      "HSET",
      "~wide",
      ...Array.from({ length: 4_000 }, (_, i) => [`field ${i}`, `value ${i}`.padEnd(100)]).flat(),
    ],
    ["PEXPIREAT", "~wide", EXPIRY_MS],
  ]);
  const directory = makeTempDir(t);
  const file = join(directory, "all.jsonl.gz");
  writeFileSync(file, "what was there before");
  const exported = await runMinikey(["export", file, "--json", "--connect", first.address]);
  assert.deepEqual([exported.status, exported.err], [0, ""]);
  assert.equal(JSON.parse(exported.out).exported, 12_010);
  assert.deepEqual(readdirSync(directory), ["all.jsonl.gz"]);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  const text = gunzipSync(readFileSync(file)).toString();
  const lines = text.split("\n");
  const wide = lines.filter((line) => line.startsWith('{"key":"~wide","type":"hash",'));
  assert.ok(wide.length > 3, "a large hash is several lines");
  assert.match(
    wide[1],
    /^\{"key":"~wide","type":"hash","after":\d+,"value":\{"field .*,"expiresAtMs":4000000000000\}$/,
  );
  assert.deepEqual(lines.slice(-11 - wide.length, -2 - wide.length), [
    `{"key":"k9999","value":"value 9999"}`,
    `{"key":"person","value":{"name":"Zoé","n":1.50}}`,
    `{"key":"session","value":"x","expiresAtMs":${EXPIRY_MS}}`,
    `{"key":"text","type":"json","value":"only text"}`,
    `{"key":"visits","value":"41"}`,
    `{"key":"~hash","type":"hash","value":{"b":"1","10":"é","2":""}}`,
    `{"key":"~list","type":"list","valueBase64":["Yg==","/w==","Yg=="]}`,
    `{"key":"~scores","type":"zset","value":[["z","-inf"],["a",0.1],["b",1e+300]]}`,
    `{"key":"~set","type":"set","value":["2","one"]}`,
  ]);
  assert.deepEqual(lines.slice(-2), [`{"keyBase64":"/wA=","valueBase64":"gA=="}`, ""]);
  const loaded = await runMinikey(["load", file, "--strict", "--connect", second.address]);
  assert.deepEqual([loaded.status, loaded.err], [0, ""]);
  assert.match(loaded.out, /^loaded 12,010 records \(0 replaced, 0 failed\)/);
  const again = await runMinikey(["export", "-", "--connect", second.address]);
  assert.equal(again.status, 0);
  assert.ok(again.out === text, "the second export differs");
  const part = await runMinikey(["export", "-", "--prefix", "k1199", "--connect", second.address]);
  assert.equal(part.out.split("\n").length, 12);
});

test("an export that fails leaves the file as it was", async (t) => {
  const server = await startMemoryServer();
  t.after(() => server.stop());
  const directory = makeTempDir(t);
  const file = join(directory, "all.jsonl");
  writeFileSync(file, "before");
  const noUse = await runMinikey(["export", file, "--keyspace", "nope", "--connect", server.address]);
  assert.deepEqual([noUse.status, noUse.err], [1, "minikey: no such keyspace: nope\n"]);
  const run = (path: string) => runMinikey(["export", path, "--connect", server.address]);
  const packed = await run(join(directory, "all.zst"));
  assert.equal(packed.status, 2);
  assert.match(packed.err, /only \.gz is compressed here; use a pipe: minikey export - \| zstd > FILE$/m);
  assert.match((await run(join(directory, "no/all.jsonl"))).err, /cannot write .*: no such directory$/m);
  mkdirSync(join(directory, "folder"));
  assert.match((await run(join(directory, "folder"))).err, /folder is a directory$/m);
  assert.equal(readFileSync(file, "utf8"), "before");
  assert.deepEqual(readdirSync(directory).toSorted(), ["all.jsonl", "folder"]);
  assert.equal((await run("/dev/null")).status, 0);
  assert.equal(statSync("/dev/null").isCharacterDevice(), true);
});

for (const valueBytesMax of [1_024, 200_000]) {
  test(`collections of texts as long as a limit of ${valueBytesMax} bytes allows are loaded whole`, async (t) => {
    const start = async () => {
      const clock = systemClock();
      const server = await startMemoryServer(
        0,
        new MemoryDatabase({ clock, valueBytesMax }),
        clock,
        valueBytesMax,
      );
      t.after(() => server.stop());
      return server.address;
    };
    const [first, second] = [await start(), await start()];
    const [a, b] = ["a".repeat(valueBytesMax), "b".repeat(valueBytesMax)];
    await fill(first, [
      ["RPUSH", "list", "first", a, "last"],
      ["HSET", "hash", a, b, b, a],
      ["SADD", "set", a, b],
      ["ZADD", "scores", 1, a, 2, b],
      ["RPUSH", "long", ...Array.from({ length: 30_000 }, (_, i) => `item ${i}`)],
      ["XADD", "stream", "1-1", a, b, b, a, "f", a],
      ["XGROUP", "CREATE", "stream", a.slice(0, 1_024), 0],
      ["XREADGROUP", "GROUP", a.slice(0, 1_024), b.slice(0, 1_024), "STREAMS", "stream", ">"],
    ]);
    const exported = await runMinikey(["export", "-", "--connect", first]);
    const loaded = await runMinikey(["load", "-", "--connect", second], exported.out);
    assert.deepEqual([loaded.status, loaded.err], [0, ""]);
    const again = await runMinikey(["export", "-", "--connect", second]);
    assert.ok(again.out.length > 10 * valueBytesMax && again.out === exported.out);
  });
}
