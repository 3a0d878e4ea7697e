/** Pipelines of short commands that each write a large value anew: together they are more than one entry of the log may do. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { makeArgs } from "../../../../../src/commands/types.js";
import { listOf } from "../../../../../src/core/lists.js";
import { RewrittenValues } from "../../../../../src/node/requests/writes/rewritten-values.js";
import { ask, pipeline, startedCluster, until } from "../../scenario.js";

const COUNT = 170;
const LARGE = "x".repeat(450_000);
const DOCUMENT = JSON.stringify({ list: [], text: LARGE });

/** `stored` is answered first; `first` is in the pipeline. */
const PIPELINES = [
  { name: "APPENDs", stored: ["SET", "k", LARGE], each: ["APPEND", "k", "a"], last: LARGE.length + COUNT },
  {
    name: "edits",
    stored: ["JSON.SET", "k", "$", DOCUMENT],
    each: ["JSON.ARRAPPEND", "k", "$.list", "1"],
    last: [COUNT],
  },
  { name: "EXPIREs behind their SET", first: ["SET", "k", LARGE], each: ["EXPIRE", "k", "100"], last: 1 },
  { name: "chunks of a new value", each: ["APPEND", "k", "c".repeat(6_000)], last: COUNT * 6_000 },
];

for (const { name, stored, first = ["DEL", "other"], each, last } of PIPELINES) {
  for (const hasReplica of [true, false]) {
    test(`${name} are all carried out, sent to a node ${hasReplica ? "with" : "without"} a replica`, async () => {
      const cluster = await startedCluster({ replicas: 1, partitions: 1 });
      const [holder] = cluster.newestMap?.keyspaces[0].placement[0] ?? [];
      const node = cluster.nodes.findIndex(({ id }) => (id === holder) === hasReplica);
      if (stored !== undefined) assert.equal(await ask(cluster, cluster.nodes[node], stored), "OK");
      const replies = pipeline(cluster, node, [first, ...listOf(COUNT, () => each)]);
      await until(cluster, "all are answered", () => replies.length === COUNT + 1);
      assert.deepEqual([replies.find((reply) => reply instanceof Error), replies.at(-1)], [undefined, last]);
    });
  }
}

test("what was applied no longer counts for a key that always has writes under way", () => {
  const places = { given: 0, isSettled: (write: number) => write <= places.given - 10 };
  const values = new RewrittenValues(places, () => ({ get: () => undefined }));
  const args = makeArgs(["APPEND", "k", "x".repeat(993)]);
  const sizes = listOf(200, (i) => {
    places.given = i;
    return values.sizeOf(COMMANDS.byName("APPEND") ?? assert.fail(), args);
  });
  assert.ok(sizes.slice(10).every((sizeBytes) => sizeBytes >= 10_000 && sizeBytes <= 22_000));
});

test("a thousand edits of a small document under way do not make it count as a megabyte", () => {
  const values = new RewrittenValues({ given: 0, isSettled: () => false }, () => ({ get: () => undefined }));
  const args = makeArgs(["JSON.SET", "k", "$.a", "1".repeat(1_000)]);
  const sizes = listOf(1_000, () => values.sizeOf(COMMANDS.byName("JSON.SET") ?? assert.fail(), args));
  assert.ok(sizes[999] > 32 * 1024 && sizes[999] < 64 * 1024);
});
