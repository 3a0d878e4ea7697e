/**
 * The time that a node goes by, in place of its own clock: for expiry, in strong and eventual keyspaces, and for what
 * it tells clients. `ClusterClock` says how it comes of the clocks of all nodes.
 */
import { ClusterClock, type RelayedClock } from "../../core/cluster-clock.js";
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import { type LogVersions, TIME_CORRECTIONS } from "./log-versions.js";

/** A node tells its time as soon as it is connected. One that has not by then may still be starting. */
const TOLD_WITHIN_MS = 1_000;
/** After a node has connected, it is told the other clocks for so long: one that starts is busy, and reads its first reports late. */
const RELAY_FOR_MS = 10_000;

/** What a report says of clocks beside the sender's. */
export interface ClockNews {
  /** Left out unless a node has connected lately, and by version 0.1.0. */
  readonly clocks?: readonly RelayedClock[];
}

export interface ClusterTimeHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly versions: Pick<LogVersions, "canAllApply">;
  /** Of the cluster. */
  nodes(): readonly { readonly id: NodeId }[];
}

export class ClusterTime {
  readonly #host: ClusterTimeHost;
  readonly #clock: ClusterClock;
  /** Connected, and yet to tell their time; until when that is waited for. */
  readonly #awaited = new Map<NodeId, number>();
  #isSettled = false;
  #relayUntilMs = Number.NEGATIVE_INFINITY;

  constructor(host: ClusterTimeHost) {
    const { clock, logger } = host;
    this.#host = host;
    this.#clock = new ClusterClock({
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      onHeld: (aheadMs) =>
        logger.warn("this node's clock is off: it goes by those of the others", { aheadMs }),
      onReleased: () => logger.info("this node's clock is right again"),
    });
  }

  /** Milliseconds since 1970. May go back, as any wall clock may. */
  nowMs(): number {
    return this.#clock.nowMs();
  }

  /** A majority of the cluster's clocks is in it. */
  get isSure(): boolean {
    return 2 * (this.#clock.others + 1) > this.#host.nodes().length;
  }

  /**
   * False for the moment between a node's start and hearing what time the others have: its own clock may be hours off,
   * and what is written by it would expire at once, or take others along.
   */
  get isSettled(): boolean {
    if (this.#isSettled) return true;
    const nowMs = this.#host.clock.monotonicMs();
    for (const untilMs of this.#awaited.values()) if (nowMs < untilMs) return false;
    // The only member has gone by its own clock all along: its writes do not wait for one that joins.
    this.#isSettled = this.#clock.others > 0 || this.#host.nodes().length === 1;
    return true;
  }

  /** The time is known, and every node can apply a correction of a partition's. */
  get mayCorrect(): boolean {
    return this.isSure && this.isSettled && this.#host.versions.canAllApply(TIME_CORRECTIONS);
  }

  onUp(peer: NodeId): void {
    const nowMs = this.#host.clock.monotonicMs();
    if (!this.#isSettled) this.#awaited.set(peer, nowMs + TOLD_WITHIN_MS);
    this.#relayUntilMs = nowMs + RELAY_FOR_MS;
  }

  onDown(peer: NodeId): void {
    this.#awaited.delete(peer);
  }

  /** For this node's next report. */
  news(): ClockNews {
    return this.#host.clock.monotonicMs() < this.#relayUntilMs ? { clocks: this.#clock.relay() } : {};
  }

  /** Another node has said what its wall clock shows, and perhaps those of others. */
  onTold(peer: NodeId, wallMs: number, clocks: readonly RelayedClock[] = []): void {
    this.#awaited.delete(peer);
    this.#clock.onHeard(peer, wallMs);
    for (const clock of clocks) if (clock[0] !== this.#host.self) this.#clock.onRelayed(clock);
  }
}
