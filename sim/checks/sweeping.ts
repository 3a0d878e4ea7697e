/** Dropped pages do not stay: a partition that goes on applying writes sweeps all of them. */
import type { SimCluster } from "../cluster/cluster.js";
import { awaitAnswers } from "./liveness.js";
import { unsweptReplicas } from "./replicas.js";
import { Violation } from "./violation.js";

/** A backup keeps pages while it waits two minutes for a piece, and a minute more when the word of its end is lost. */
const SWEEP_LIMIT_MS = 240_000;
/** So many rounds of writes follow each other at once. They sweep thousands of pages. */
const QUICK_ROUNDS = 30;
const REST_MS = 5_000;

/** Throws when some replica keeps dropped pages. */
export async function awaitSweep(cluster: SimCluster): Promise<void> {
  const { world } = cluster;
  const endMs = world.nowMs + SWEEP_LIMIT_MS;
  for (let round = 1; ; round += 1) {
    const unswept = unsweptReplicas(cluster);
    if (unswept.length === 0 || cluster.fatal.length > 0) return;
    if (world.nowMs > endMs) throw new Violation("dropped pages are swept", unswept.join("; "));
    if (round > QUICK_ROUNDS) await world.run(REST_MS, () => false);
    await awaitAnswers(cluster);
  }
}
