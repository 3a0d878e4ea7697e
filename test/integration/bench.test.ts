/** `minikey bench` as a command, against a real node. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { Result } from "../../src/cli/bench/load.js";
import { type Cluster, clusterOfFile } from "../support/cluster.js";
import { runMinikey } from "../support/run-minikey.js";

const onCluster = clusterOfFile({ nodes: 1 });
/** More keys than one `DEL` takes away. */
const LOAD = ["--time", "3s", "--keys", "1001", "--at-once", "20", "--writes", "50"];

const bench = (cluster: Cluster, ...flags: string[]) =>
  runMinikey(["bench", "--connect", cluster.addresses[0], ...LOAD, ...flags]);

test("it prints a table, writes a page, and removes its keys and no others", async () => {
  await onCluster(async (cluster) => {
    const client = await cluster.resp("n1");
    await client.call("SET", "bench:mine", "1");
    const file = join(cluster.directory, "result.html");
    const { status, out, err } = await bench(cluster, "--html", file);
    assert.deepEqual([status, err], [0, ""]);
    assert.match(out, /a second +│ min +│ mean +│ p50 +│ p95 +│ p99 +│ p99\.9 +│ max/);
    for (const row of ["all", "reads", "writes"])
      assert.match(out, new RegExp(`│ ${row} +(│ [\\d,.]+ +){8}│`));
    assert.match(out, /100 % answered\n$/);
    const page = await readFile(file, "utf8");
    assert.match(page, /<th>min<\/th>.*100 % answered.*<polyline/s);
    assert.doesNotMatch(page, /NaN|https?:/);
    assert.deepEqual(await client.call("KEYS", "*"), ["bench:mine"]);
  });
});

test("--json prints the load and the result, and keys go also when the page cannot be written", async () => {
  await onCluster(async (cluster) => {
    const file = join(cluster.directory, "none", "result.html");
    const { status, out, err } = await bench(cluster, "--json", "--html", file);
    const { keys, writesPercent, all, reads, writes, failed, curve } = JSON.parse(out) as Result &
      Record<"keys" | "writesPercent", number>;
    assert.deepEqual([keys, writesPercent, failed, curve.length], [1001, 50, 0, 3]);
    assert.equal(all.count, reads.count + writes.count);
    assert.ok(all.minMs > 0 && all.minMs <= all.p50Ms && all.p50Ms <= all.maxMs);
    assert.equal(status, 1);
    assert.match(err, /^minikey: .*result\.html.*\n$/);
    assert.equal(await (await cluster.resp("n1")).call("DBSIZE"), 0);
  });
});
