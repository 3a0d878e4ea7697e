/**
 * When a slow script is stopped because its client has left (docs/adr/0044). Leaving alone is no reason: Redis carries out what
 * a client has sent before it closed, and programs rely on that.
 */
import type { Logger } from "../../../ports/logger.js";
import type { QueuedTransaction } from "./queued-transaction.js";
import { notCarriedOut, type RunLimit } from "./run-limit.js";

/** Redis's `busy-reply-threshold`: from then on it refuses all other clients, until somebody kills the script. */
const ORPHAN_MS_MAX = 5_000;

export interface OrphanHost {
  readonly logger: Logger;
  /** Whether a client that is still there waits in this node's queue for one of its keys. */
  isAwaited(running: QueuedTransaction): boolean;
}

/** Between two steps of a script. Throws `MinikeyError` when it is to stop. */
export function checkOrphan(host: OrphanHost, running: QueuedTransaction, limit: RunLimit): void {
  if (!running.transaction.hasClientLeft || limit.spentMs <= ORPHAN_MS_MAX || !host.isAwaited(running))
    return;
  host.logger.warn("stopped a slow script: its client has left, and others wait for its keys", {
    keyspace: running.transaction.route.keyspace.name,
    ranMs: Math.round(limit.spentMs),
  });
  throw notCarriedOut(`it takes more than ${ORPHAN_MS_MAX / 1_000} s, its client has left, and others wait`);
}
