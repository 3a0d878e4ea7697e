/**
 * Finishes transactions whose coordinator is gone: their locks are in everybody's way.
 *
 * A coordinator counts as gone from the moment that its connection to this node breaks, for what it has begun until
 * then, and after a while in any case: it may hang, or have been lost before this node saw the transaction. What this
 * node began before its last start, it finishes itself: when all nodes die together, nobody else knows. One that
 * lives all the same does no harm and comes to none: a partition that is asked for its vote first votes no for good,
 * and the coordinator tries again.
 */
import { type GroupId, META_GROUP, type NodeId, nodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { coordinatorOf, type TransactionId, type Transactions } from "../partition/transactions.js";
import type { Groups } from "../replication/groups.js";
import type { TransactionCommits } from "./transaction-commits.js";

/** Open for so long, a transaction's coordinator is taken for gone. */
const ABANDONED_AFTER_MS = 4_000;
/** Until the next try, when not all partitions could be asked or told. */
const RETRY_AFTER_MS = 1_000;
/** Finished at once by one node. */
const FINISHING_MAX = 64;

/** A transaction that is open in a partition of this node. */
interface Open {
  readonly seenMs: number;
  readonly isOwn: boolean;
  isLost: boolean;
  triedMs: number;
}

export interface AbandonedParts {
  readonly groups: Groups;
  readonly commits: TransactionCommits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isConnected: (node: NodeId) => boolean;
}

export class AbandonedTransactions {
  readonly #parts: AbandonedParts;
  readonly #open = new Map<TransactionId, Open>();
  #finishing = 0;

  constructor(parts: AbandonedParts) {
    this.#parts = parts;
  }

  /** From time to time: finishes what partitions that are led here hold for nobody. */
  run(): void {
    const { groups, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const ids = new Set<TransactionId>();
    for (const group of groups.all()) {
      if (group.id === META_GROUP) continue;
      for (const [id, participants] of openIn(group.machine.transactions)) {
        ids.add(id);
        const open = this.#see(id, nowMs);
        if ((group.isLeader || open.isOwn) && this.#isDue(open, nowMs)) this.#finish(id, participants, open);
      }
    }
    for (const id of this.#open.keys()) if (!ids.has(id)) this.#open.delete(id);
  }

  /** The connection to a node broke. Replicas note that, too: one of them may be the next leader. */
  onDown(node: NodeId): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const group of this.#parts.groups.all()) {
      if (group.id === META_GROUP) continue;
      for (const [id] of openIn(group.machine.transactions))
        if (coordinatorOf(id).name === node) this.#see(id, nowMs).isLost = true;
    }
  }

  /** One that comes to be known here after its coordinator was lost is lost as well. */
  #see(id: TransactionId, nowMs: number): Open {
    const known = this.#open.get(id);
    if (known !== undefined) return known;
    const isOwn = this.#parts.commits.isOfEarlierLife(id);
    const isLost = isOwn || !this.#parts.isConnected(nodeId(coordinatorOf(id).name));
    const open = { seenMs: nowMs, isOwn, isLost, triedMs: Number.NEGATIVE_INFINITY };
    this.#open.set(id, open);
    return open;
  }

  #isDue({ seenMs, isLost, triedMs }: Open, nowMs: number): boolean {
    const isAbandoned = isLost || nowMs - seenMs > ABANDONED_AFTER_MS;
    return isAbandoned && nowMs - triedMs > RETRY_AFTER_MS && this.#finishing < FINISHING_MAX;
  }

  #finish(id: TransactionId, participants: readonly GroupId[], open: Open): void {
    const { commits, clock, logger } = this.#parts;
    open.triedMs = Number.POSITIVE_INFINITY;
    this.#finishing += 1;
    commits
      .finish(id, participants)
      .catch((error: unknown) => {
        logger.warn("an abandoned transaction could not be finished yet", { id, error: String(error) });
      })
      .finally(() => {
        this.#finishing -= 1;
        open.triedMs = clock.monotonicMs();
      });
  }
}

/** Prepared; and done, but not known to be everywhere: that is to be forgotten. */
function* openIn(transactions: Transactions): Generator<[TransactionId, readonly GroupId[]]> {
  for (const { id, participants } of transactions.allPrepared()) yield [id, participants];
  yield* transactions.allCommitted();
}
