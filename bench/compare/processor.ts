/** Processor time of a cluster's nodes, by the kernel's count: all threads, in user space and in the kernel. */
import { readFileSync } from "node:fs";
import type { Cluster } from "../../test/support/cluster.js";

const TICK_MS = 10;

/** Of all nodes so far. */
export function cpuMs({ nodes }: Cluster): number {
  const ticks = nodes.map(({ pid }) => {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
    return Number(fields[11]) + Number(fields[12]);
  });
  return TICK_MS * ticks.reduce((sum, each) => sum + each, 0);
}
