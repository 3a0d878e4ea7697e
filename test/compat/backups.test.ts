/** A backup that an earlier release has written is read, and restored to the same values: README.md says what is here. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
import type { RespValue } from "../support/resp-client.js";
import { runMinikey } from "../support/run-minikey.js";
import { makeTempDir } from "../support/temp-dir.js";
import { COMPAT } from "./run-check.js";

const FILE = join(COMPAT, "backups/format-1.backup");

/** The elements of `list:large` and the values of `hash:large`: each of the two takes two records. */
const LARGE = Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(50_000, "."));

const EXPECTED: readonly (readonly [command: string, reply: RespValue])[] = [
  ["DBSIZE", 10],
  ["GET string", "text"],
  ["GET expiring", "x"],
  ["PEXPIRETIME expiring", 4_000_000_000_000],
  ["KV.GET string", ["string", 1, 0, "text"]],
  ["JSON.GET document", '{"a":[1,2],"b":null}'],
  ["HGETALL hash", ["b", "1", "a", ""]],
  ["LRANGE list 0 -1", ["b", "a", "b"]],
  ["SMEMBERS set", ["b", "a"]],
  ["ZRANGE zset 0 -1 WITHSCORES", ["low", "-inf", "minus", "-2.5", "plus", "1.5"]],
  [
    "XRANGE stream - +",
    [
      ["1-1", ["a", "1", "b", "2"]],
      ["2-0", ["c", "3"]],
    ],
  ],
  ["XPENDING stream workers", [1, "1-1", "1-1", [["ann", "1"]]]],
  ["XREADGROUP GROUP workers bob STREAMS stream >", [["stream", [["2-0", ["c", "3"]]]]]],
  // `3-0` was deleted.
  ["XADD stream 3-* d 4", "3-1"],
  ["LRANGE list:large 0 -1", LARGE],
  ["HLEN hash:large", LARGE.length],
  [`HMGET hash:large ${[...LARGE.keys()].join(" ")}`, LARGE],
  ["CONFIG GET notify-keyspace-events", ["notify-keyspace-events", "xE"]],
  ["SELECT 1", "OK"],
  ["GET cart", "eventual"],
  ["AUTH app secret", "OK"],
];

test("`minikey backup verify` says what is in a backup of format 1, and fails for a damaged or cut one", async (t) => {
  const whole = await runMinikey(["backup", "verify", FILE]);
  assert.deepEqual([whole.status, whole.err], [0, ""]);
  assert.match(whole.out, /: 11 keys of 2 keyspaces as of \S+Z, 0\.0 MB: whole\n$/);
  const bytes = readFileSync(FILE);
  const cut = await runMinikey(["backup", "verify", "-"], bytes.subarray(0, -1));
  assert.deepEqual([cut.status, cut.out], [1, ""]);
  assert.match(cut.err, /the backup is not whole/);
  const path = join(makeTempDir(t), "damaged");
  bytes[1_000] ^= 1;
  writeFileSync(path, bytes);
  const damaged = await runMinikey(["backup", "verify", path]);
  assert.deepEqual([damaged.status, damaged.out], [1, ""]);
  assert.match(damaged.err, /the backup is damaged/);
});

test("a backup of format 1 is restored with all its types, users and settings", async () => {
  await withCluster({ nodes: 1, partitions: 3 }, async (cluster) => {
    const restored = await runMinikey(["restore", FILE, "--connect", cluster.addresses[0]]);
    assert.equal(restored.status, 0, restored.err);
    const resp = await cluster.resp("n1");
    for (const [command, reply] of EXPECTED)
      assert.deepEqual(await resp.call(...command.split(" ")), reply, command);
  });
});
