/** Dropped pages do not stay: every replica sweeps all of them, without any further write. */
import type { SimCluster } from "../cluster/cluster.js";
import { unsweptReplicas } from "./replicas.js";
import { Violation } from "./violation.js";

/** A backup keeps pages while it waits two minutes for a piece, and a minute more when the word of its end is lost. */
const SWEEP_LIMIT_MS = 240_000;
const REST_MS = 1_000;

/** Throws when some replica keeps dropped pages. */
export async function awaitSweep(cluster: SimCluster): Promise<void> {
  const { world } = cluster;
  const endMs = world.nowMs + SWEEP_LIMIT_MS;
  for (;;) {
    const unswept = unsweptReplicas(cluster);
    if (unswept.length === 0 || cluster.fatal.length > 0) return;
    if (world.nowMs > endMs) throw new Violation("dropped pages are swept", unswept.join("; "));
    await world.run(REST_MS, () => false);
  }
}
