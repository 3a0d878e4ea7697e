/**
 * Stale reads, and those of eventual keyspaces, are carried out as they come. Their connection pauses when the replies are large; but
 * a short reply may have taken long, too, as one field of a large document does. So a connection whose reads have had their share of
 * a turn takes a break: its next commands wait for the next turn.
 */
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import type { ContextOrder } from "../../protocol/context-order.js";

const SHARE_MS = 4;
/** Reads that take a smaller part of that are not counted: a connection sends a few thousand in a turn at most. */
const PART_MIN = 1 / 400;
/** Of one read no more is counted, as the process may just have waited for a core. */
const PART_MAX = 1 / 2;
/** Slow reads that are further apart leave time for others. */
const GAP_MS = 1;

export class ReadBreaks {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #shareMs: number;
  readonly #breaks = new Map<ContextOrder, CancelTimer>();
  /** Of the latest slow reads in a row: whose they were, what they took, and when the last one ended. */
  #reader: ContextOrder | undefined;
  #tookMs = 0;
  #endedMs = 0;
  #isClosed = false;

  /** `turnMs`: as `NodeOptions` has it. */
  constructor(clock: Pick<Clock, "after" | "monotonicMs">, turnMs = SHARE_MS) {
    this.#clock = clock;
    this.#shareMs = Math.min(turnMs, SHARE_MS);
  }

  /** Connections that take a break. */
  get count(): number {
    return this.#breaks.size;
  }

  /** A read has had the event loop from `beganMs` until now. */
  noteRead(order: ContextOrder, beganMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - beganMs < PART_MIN * this.#shareMs) return;
    if (order !== this.#reader || beganMs - this.#endedMs > GAP_MS) this.#tookMs = 0;
    this.#reader = order;
    this.#endedMs = nowMs;
    this.#tookMs += Math.min(nowMs - beganMs, PART_MAX * this.#shareMs);
    if (this.#tookMs >= this.#shareMs) this.#begin(order);
  }

  /** The node stops: what waits is started while the replicas are open. */
  close(): void {
    this.#isClosed = true;
    for (const order of this.#breaks.keys()) this.#end(order);
  }

  #begin(order: ContextOrder): void {
    this.#reader = undefined;
    if (this.#isClosed || this.#breaks.has(order)) return;
    const cancel = this.#clock.after(0, () => this.#end(order));
    this.#breaks.set(order, cancel);
    order.pause();
  }

  #end(order: ContextOrder): void {
    this.#breaks.get(order)?.();
    this.#breaks.delete(order);
    order.resume();
  }
}
