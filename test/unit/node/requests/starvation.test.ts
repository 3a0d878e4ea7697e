/** Requests about many keys, beside short transactions on these keys that never all end at once (docs/adr/0045). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newContext } from "../../../../sim/cluster/client.js";
import type { SimCluster, SimNode } from "../../../../sim/cluster/cluster.js";
import { loadLua } from "../../../../sim/cluster/node-scripts.js";
import { listOf } from "../../../../src/core/lists.js";
import { replies } from "../connections.js";
import { pass, startedCluster } from "../scenario.js";

const KEYS = listOf(200, (i) => `k${i}`);
const CLIENTS = 40;
const SUM = "local n = 0 for _, key in ipairs(KEYS) do n = n + (redis.call('GET', key) or 0) end return n";

/** Clients of these nodes set two keys, again and again. Returns what they were answered but OK. */
function keepBusy(cluster: SimCluster, nodes: readonly SimNode[]): unknown[] {
  const failures: unknown[] = [];
  let last = 1;
  const nextKey = () => {
    last = (last * 48_271) % 2_147_483_647;
    return KEYS[last % KEYS.length];
  };
  const write = (sim: SimNode): void => {
    cluster.submissions.submit(sim, ["MSET", nextKey(), "1", nextKey(), "1"], newContext(), (answer) => {
      if (answer !== "OK") failures.push(answer);
      write(sim);
    });
  };
  for (let i = 0; i < CLIENTS; i += 1) write(nodes[i % nodes.length]);
  return failures;
}

const WIDE: readonly (readonly [string, string[][]])[] = [
  ["FLUSHDB", [["FLUSHDB"]]],
  ["DEL", [["DEL", ...KEYS]]],
  ["EXISTS", [["EXISTS", ...KEYS]]],
  ["MGET", [["MGET", ...KEYS]]],
  ["MSET", [["MSET", ...KEYS.flatMap((key) => [key, "0"])]]],
  ["a script", [["EVAL", SUM, `${KEYS.length}`, ...KEYS]]],
  ["the next script", [["EVAL", SUM, `${KEYS.length}`, ...KEYS]]],
  ["a transaction", [["MULTI"], ...KEYS.map((key) => ["INCR", key]), ["EXEC"]]],
];

for (const [where, busy] of [
  ["its own node", [2]],
  ["other nodes", [0, 1]],
] as const) {
  test(`requests about many keys get their turn among the short transactions of ${where}`, async () => {
    await loadLua();
    const cluster = await startedCluster({ distanceMs: 10 });
    const failures = keepBusy(
      cluster,
      busy.map((i) => cluster.nodes[i]),
    );
    for (const [what, commands] of WIDE) {
      await pass(cluster, 200);
      const reply = (await replies(cluster, cluster.nodes[2], commands)).at(-1);
      if (reply instanceof Error) failures.push(`${what}: ${reply.message}`);
    }
    assert.deepEqual(failures, []);
  });
}
