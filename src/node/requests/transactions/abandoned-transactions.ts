/**
 * Finishes transactions whose coordinator is gone: their locks are in everybody's way.
 *
 * A coordinator counts as gone from the moment that its connection to this node breaks, for what it has begun until
 * then; while nothing at all has come from it for over a second; and after a while in any case: it may have been
 * restarted before this node saw the transaction. What this node began before its last start, it finishes itself: when
 * all nodes die together, nobody else knows. One that lives all the same does no harm and comes to none: a partition
 * that is asked for its vote first votes no for good, and the coordinator tries again.
 */

import { type GroupId, META_GROUP, type NodeId, nodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Transport } from "../../../ports/transport.js";
import type { Congestion } from "../../cluster/congestion.js";
import { coordinatorOf, type TransactionId, type Transactions } from "../../partition/transactions.js";
import type { Groups } from "../../replication/groups.js";
import type { TransactionCommits } from "./transaction-commits.js";

/** Open for so long, a transaction's coordinator is taken for gone. */
export const ABANDONED_AFTER_MS = 4_000;
/** Every node reports twice a second. Who waits for the locks may need a fail-over, too. */
const SILENT_MS_MAX = 1_200;
/** Between two runs. More than that was not spent listening: this node stood still itself. */
const STEP_MS_MAX = 500;
/** Until the next try, when not all partitions could be asked or told. */
const RETRY_AFTER_MS = 1_000;
/** Finished at once by one node. */
const FINISHING_MAX = 64;

/** A transaction that is open in a partition of this node. */
interface Open {
  readonly seenMs: number;
  readonly isOwn: boolean;
  readonly coordinator: NodeId;
  isLost: boolean;
  /** Of its coordinator, since the transaction was seen. */
  silentMs: number;
  /** Of a frame that the coordinator was sending at the last run. */
  arrivedBytes: number;
  triedMs: number;
}

export interface AbandonedParts {
  readonly groups: Groups;
  readonly commits: TransactionCommits;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly self: NodeId;
  readonly congestion: Pick<Congestion, "graceMs">;
  readonly transport: Pick<Transport, "isUp" | "arrivedBytes">;
}

export class AbandonedTransactions {
  readonly #parts: AbandonedParts;
  readonly #open = new Map<TransactionId, Open>();
  /** Since the last run. */
  readonly #heard = new Set<NodeId>();
  #ranMs = 0;
  #finishing = 0;

  constructor(parts: AbandonedParts) {
    this.#parts = parts;
  }

  /** From time to time: finishes what partitions that are led here hold for nobody. */
  run(): void {
    const { groups, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#noteSilences(nowMs);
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

  /** A frame of any kind has come from the node. */
  onHeard(node: NodeId): void {
    if (this.#open.size > 0) this.#heard.add(node);
  }

  #noteSilences(nowMs: number): void {
    const { self, transport } = this.#parts;
    const listenedMs = Math.min(nowMs - this.#ranMs, STEP_MS_MAX);
    this.#ranMs = nowMs;
    for (const open of this.#open.values()) {
      if (open.coordinator === self) continue;
      const arrivedBytes = transport.arrivedBytes(open.coordinator);
      const isHeard = this.#heard.has(open.coordinator) || arrivedBytes !== open.arrivedBytes;
      open.silentMs = isHeard ? 0 : open.silentMs + listenedMs;
      open.arrivedBytes = arrivedBytes;
    }
    this.#heard.clear();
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
    const { commits, self, transport } = this.#parts;
    const coordinator = nodeId(coordinatorOf(id).name);
    const isOwn = commits.isOfEarlierLife(id);
    const isLost = isOwn || (coordinator !== self && !transport.isUp(coordinator));
    const triedMs = Number.NEGATIVE_INFINITY;
    const open = { seenMs: nowMs, isOwn, coordinator, isLost, silentMs: 0, arrivedBytes: 0, triedMs };
    this.#open.set(id, open);
    return open;
  }

  #isDue({ coordinator, seenMs, isLost, silentMs, triedMs }: Open, nowMs: number): boolean {
    const { congestion } = this.#parts;
    const openMsMax = ABANDONED_AFTER_MS + Math.max(congestion.graceMs(), congestion.graceMs(coordinator));
    const isAbandoned = isLost || silentMs > SILENT_MS_MAX || nowMs - seenMs > openMsMax;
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
