/**
 * Moments in which no node begins a transaction in a keyspace, for the sake of a request that is starving (docs/adr/0045).
 *
 * Nobody keeps a place in line for a lock. A request about many keys needs all of them free at once, and short transactions that
 * overlap never leave them so. In a lull those under way end, and its next try succeeds.
 *
 * Lulls are advisory: no answer rests on them, and one that a node does not hear of is asked for again.
 */
import type { KeyspaceId, NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { encodeLullFrame } from "../protocol/peer-frames.js";
import { type LogVersions, TRANSACTIONS } from "../replication/log-versions.js";

export interface LullsHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "send">;
  readonly versions: Pick<LogVersions, "unawareOf">;
  map(): { readonly members: readonly { readonly id: NodeId }[] };
}

/** A request that locks have kept out for so long is starving. */
export const STARVING_MS = 200;
/** A lull takes half of what the request has waited, up to this. */
const LULL_MS_MAX = 500;
/** In lengths of a lull, from its end to the next: a lock that does not end at all costs others a third of their time. */
const COOL_DOWN_LENGTHS = 2;

interface Lull {
  readonly lengthMs: number;
  /** What begins at its end, in order; undefined from then on. */
  waiting: (() => void)[] | undefined;
}

export class Lulls {
  readonly #host: LullsHost;
  /** Under way, or in its cool-down. */
  readonly #lulls = new Map<KeyspaceId, Lull>();

  constructor(host: LullsHost) {
    this.#host = host;
  }

  /** A request has found a lock in its way again. A lull twice as long as the last may begin in its cool-down. */
  onLockMet(keyspace: KeyspaceId, waitedMs: number): void {
    if (waitedMs < STARVING_MS) return;
    const lengthMs = Math.min(Math.floor(waitedMs / 2), LULL_MS_MAX);
    const last = this.#lulls.get(keyspace);
    if (last !== undefined && (last.waiting !== undefined || lengthMs < 2 * last.lengthMs)) return;
    this.begin(keyspace, lengthMs);
    const { self, transport, versions } = this.#host;
    const older = versions.unawareOf(TRANSACTIONS);
    for (const { id } of this.#host.map().members)
      if (id !== self && !older.includes(id)) transport.send(id, encodeLullFrame(keyspace, lengthMs));
  }

  /** The node that asks has checked the cool-down. A lull that is under way is not made longer. */
  begin(keyspace: KeyspaceId, askedMs: number): void {
    if (this.waitingIn(keyspace) !== undefined) return;
    const lengthMs = Math.min(askedMs, LULL_MS_MAX);
    const lull: Lull = { lengthMs, waiting: [] };
    this.#lulls.set(keyspace, lull);
    const { clock } = this.#host;
    clock.after(lengthMs, () => {
      const { waiting = [] } = lull;
      lull.waiting = undefined;
      for (const run of waiting) run();
    });
    clock.after((1 + COOL_DOWN_LENGTHS) * lengthMs, () => {
      if (this.#lulls.get(keyspace) === lull) this.#lulls.delete(keyspace);
    });
  }

  /** What waits for the end of the keyspace's lull; undefined while there is none. */
  waitingIn(keyspace: KeyspaceId): (() => void)[] | undefined {
    return this.#lulls.get(keyspace)?.waiting;
  }
}
