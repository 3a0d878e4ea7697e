/**
 * What a command without a place in one partition's log waits for, of the commands that its connection has sent before it.
 *
 * A linearizable read sees a write once that is committed. A stale one sees it once the replica on this node has applied it:
 * it waits for that, and not for what others have written since.
 */
import { type GroupId, type KeyspaceId, keyspaceOf } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Route } from "../cluster/router.js";
import type { ContextOrder } from "../protocol/context-order.js";
import type { EndingKeys } from "./ending-keys.js";
import type { PartitionReader } from "./reads/partition-reader.js";
import type { Rounds } from "./rounds.js";

export interface EarlierCommandsParts {
  readonly clock: Pick<Clock, "after">;
  readonly requestTimeoutMs: number;
  readonly readers: ReadonlyMap<GroupId, PartitionReader>;
  readonly rounds: Pick<Rounds, "hurry">;
  readonly endingKeys: EndingKeys;
}

/** False when the writes have not come to this node in a request's time. */
type OnSeen = (isSeen: boolean) => void;

export class EarlierCommands {
  readonly #parts: EarlierCommandsParts;

  constructor(parts: EarlierCommandsParts) {
    this.#parts = parts;
  }

  /** A transaction of the context is committed, or has failed. */
  noteTransaction(order: ContextOrder): void {
    order.lastCommit = this.#parts.endingKeys.lastSequence;
  }

  /** A write of the context is answered that its order has not seen, as `FLUSHDB`: any partition may have a part of it. */
  noteWideWrite(order: ContextOrder, keyspace: KeyspaceId): void {
    this.noteTransaction(order);
    for (const [group, { writes }] of this.#parts.readers) {
      if (keyspaceOf(group) === keyspace)
        order.noteWrite(group, Math.max(order.lastWrite(group), writes.confirmed));
    }
  }

  /** Calls `run` once a read on that route sees what has become of all writes of the context. */
  afterWrites(order: ContextOrder, { guarantee, keyspace }: Route, run: OnSeen): void {
    this.#afterLanes(order, () => {
      if (guarantee === "stale") this.#afterApplied(order, keyspace.id, run);
      else this.#afterDecided(order, () => run(true));
    });
  }

  /** The same for a read that names no key, and so may be about those of any transaction that the context has had. */
  afterWritesAndTransactions(order: ContextOrder, route: Route, run: OnSeen): void {
    const goOn = () => this.afterWrites(order, route, run);
    if (route.guarantee === "stale") this.#parts.endingKeys.afterAllUpTo(order.lastCommit, goOn);
    else goOn();
  }

  /** Of such a read, when it may begin. It asks a majority where it could miss a transaction that was shipped. */
  routeBehindTransactions(order: ContextOrder | undefined, route: Route): Route {
    const mayMiss =
      route.guarantee === "stale" && this.#parts.endingKeys.hasShippedUpTo(order?.lastCommit ?? 0);
    return mayMiss ? { ...route, guarantee: "linearizable" } : route;
  }

  /** Calls `run` once everybody sees what has become of all writes of the context, and its reads are answered. */
  afterCommands(order: ContextOrder, run: () => void): void {
    if (order.hasOpenReads) this.#parts.rounds.hurry();
    this.#afterLanes(order, () => this.#afterDecided(order, () => order.afterReads(run)));
  }

  /** A write in a lane is not among the context's last ones yet, and a read there has no place that others would keep to. */
  #afterLanes(order: ContextOrder, run: () => void): void {
    if (!order.hasLanes) {
      run();
      return;
    }
    this.#parts.rounds.hurry();
    order.inLanes.whenEnded(run);
  }

  #afterDecided(order: ContextOrder, run: () => void): void {
    if (order.hasOpenWrites) this.#awaitLastWrites(order, undefined, run);
    else run();
  }

  /** The replica here may have been cut off since the writes were answered. */
  #afterApplied(order: ContextOrder, keyspace: KeyspaceId, run: OnSeen): void {
    let waiting: OnSeen | undefined = run;
    let cancelTimer: (() => void) | undefined;
    const finish = (isSeen: boolean) => {
      const told = waiting;
      waiting = undefined;
      cancelTimer?.();
      told?.(isSeen);
    };
    this.#awaitLastWrites(order, keyspace, () => finish(true));
    if (waiting !== undefined)
      cancelTimer = this.#parts.clock.after(this.#parts.requestTimeoutMs, () => finish(false));
  }

  /** Until those to the keyspace `appliedIn` are applied here; without one, until all are decided. */
  #awaitLastWrites(order: ContextOrder, appliedIn: KeyspaceId | undefined, run: () => void): void {
    if (order.hasOpenWrites) this.#parts.rounds.hurry();
    const isForStale = appliedIn !== undefined;
    let open = 1;
    const onSeen = () => {
      open -= 1;
      if (open === 0) run();
    };
    for (const [group, write] of order.lastWrites) {
      const writes = this.#parts.readers.get(group)?.writes;
      if (writes === undefined || (isForStale && keyspaceOf(group) !== appliedIn)) continue;
      open += 1;
      writes.afterWrite(write, isForStale, onSeen);
    }
    onSeen();
  }
}
