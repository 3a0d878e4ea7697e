/**
 * How V8 collects garbage in a process that is a node and nothing else. A program that embeds a node decides for
 * itself.
 *
 * A node's heap is small, some 30 MB, as its data lies outside; but the buffers that come from the network and go
 * count like heap, so that V8 would mark all of it twice a second under load. It waits until three times as much
 * is in use as the last time. Measured with pipelined `SET` on three nodes: a seventh less processor time.
 *
 * Nor does it guess which objects will last. After one burst, as of a load, it would make those of all later commands among the
 * old ones, where each keeps what it refers to until all of the heap is marked.
 */
import { setFlagsFromString } from "node:v8";

/** V8 reads them with each collection (`MemoryController::GrowingFactor`, `PretenuringHandler`). */
export const COLLECTOR_FLAGS = ["--heap-growing-percent=200", "--no-allocation-site-pretenuring"] as const;

export function tuneCollector(): void {
  for (const flag of COLLECTOR_FLAGS) setFlagsFromString(flag);
}
