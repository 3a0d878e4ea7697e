/**
 * `npm run bench -- steady`: how long writes wait that come at a steady rate, through two checkpoints. `--under COMMAND` starts
 * each node under a command that limits its disk; `--program FILE` measures another build's `minikey` first, on the same data.
 */
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Redis } from "ioredis";
import { listOf } from "../../src/core/lists.js";
import { withCluster } from "../../test/support/cluster.js";
import { minikeyPath } from "../../test/support/repository.js";
import { withIoredis } from "../compare/one-connection.js";

const KEYS = 1_000_000;
const VALUE = "v".repeat(500);
const WRITES_A_MS = 1;
const WARM_UP_MS = 30_000;
const MEASURED_MS = 120_000;

const { values: flags } = parseArgs({ options: { program: { type: "string" }, under: { type: "string" } } });

async function fill(client: Redis): Promise<void> {
  for (let first = 0; first < KEYS; first += 2_000)
    await client.mset(listOf(2_000, (i) => [`key:${first + i}`, VALUE]).flat());
}

/** No write waits for the answer to another: a pause counts for all that come during it. */
async function writeSteadily(client: Redis, forMs: number): Promise<string> {
  const waitsMs: number[] = [];
  const writes: Promise<unknown>[] = [];
  let failed = 0;
  const write = async (sentMs: number): Promise<void> => {
    await client.set(`key:${randomInt(KEYS)}`, VALUE).catch(() => (failed += 1));
    waitsMs.push(performance.now() - sentMs);
  };
  const beganMs = performance.now();
  for (let nowMs = beganMs; nowMs < beganMs + forMs; nowMs = performance.now()) {
    while (writes.length < (nowMs - beganMs) * WRITES_A_MS) writes.push(write(nowMs));
    await sleep(10);
  }
  await Promise.all(writes);
  waitsMs.sort((a, b) => a - b);
  const at = (share: number): number => Math.round(waitsMs[Math.ceil(share * waitsMs.length) - 1]);
  return `p50 ${at(0.5)} ms, p90 ${at(0.9)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms, ${failed} failed`;
}

await withCluster({}, async (cluster) => {
  const { respPort } = cluster.node("n1");
  await withIoredis(respPort, 0, fill);
  for (const program of flags.program === undefined ? [minikeyPath] : [flags.program, minikeyPath]) {
    await Promise.all(cluster.ids.map((id) => cluster.stop(id)));
    for (const node of cluster.nodes) {
      node.program = program;
      node.under = flags.under?.split(" ") ?? [];
      cluster.startNode(node.id);
    }
    await cluster.waitReady();
    await withIoredis(respPort, 0, async (client) => {
      await writeSteadily(client, WARM_UP_MS);
      console.log(`${program}: ${await writeSteadily(client, MEASURED_MS)}`);
    });
  }
});
