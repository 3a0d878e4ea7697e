/** Which of the reads that wait on a connection start together, though they have keys in common (docs/adr/0048). */

import type { DeferredCommand } from "./context-order.js";

const READS_MAX = 256;
/** Fewer are as quick by themselves. */
const READS_MIN = 4;

/** From the one at `head` on, which waits for an earlier read of its slots. None, when that is not worth it. */
export function readsTogether(
  waiting: readonly (DeferredCommand | undefined)[],
  head: number,
): readonly DeferredCommand[] {
  const first = waiting[head];
  const reads: DeferredCommand[] = [];
  for (let at = head; first !== undefined && reads.length < READS_MAX; at += 1) {
    const read = waiting[at];
    if (read?.mayOverlap?.(first) !== true) break;
    reads.push(read);
  }
  return reads.length >= READS_MIN && reads.some(({ kind }) => kind === "slots-read") ? reads : [];
}
