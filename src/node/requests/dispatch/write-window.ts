/**
 * Starts large writes no faster than this node's connections to its peers carry them (docs/adr/0050). More would only queue up
 * there, run out of time, and hold up heartbeats. The rest wait in their contexts, which take turns; a request's time has not begun.
 *
 * Writes start in rounds. A round that is full ends in a later turn, once the connections to all peers have drained.
 * While less than a round is unanswered nothing waits: a majority may well be faster than the slowest peer.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import type { Transport } from "../../../ports/transport.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import { releasing } from "../../protocol/pending.js";
import type { PlacedCommand } from "./placed-command.js";

export interface WindowSizes {
  /** Smaller writes are not counted. */
  readonly countedBytesMin: number;
  readonly roundBytes: number;
  /** A context with no more under way never waits. */
  readonly freeBytesMax: number;
  /** One with no more passes those that wait, as long as all who have passed have less than a round. */
  readonly passingBytesMax: number;
  /** Of all that the waiting contexts keep. From half of it on, their connections are not read. */
  readonly waitingBytesMax: number;
}

export const WINDOW_SIZES: WindowSizes = {
  countedBytesMin: 1024,
  roundBytes: 2 * 1024 * 1024,
  freeBytesMax: 8 * 1024,
  passingBytesMax: 128 * 1024,
  waitingBytesMax: 512 * 1024 * 1024,
};

export interface WindowHost {
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "drain">;
  peers(): readonly NodeId[];
}

export class WriteWindow {
  readonly #host: WindowHost;
  readonly #sizes: WindowSizes;
  /** In this round. */
  #startedBytes = 0;
  #unansweredBytes = 0;
  #passedBytes = 0;
  /** In the order in which they came, with the bytes that each keeps; and their sum. */
  readonly #line = new Map<ContextOrder, number>();
  #waitingBytes = 0;
  /** Set while the round is full. */
  #cancelEnd: CancelTimer | undefined;
  #isStarting = false;
  #isClosed = false;

  constructor(host: WindowHost, sizes = WINDOW_SIZES) {
    this.#host = host;
    this.#sizes = sizes;
  }

  get hasWaiting(): boolean {
    return this.#line.size > 0;
  }

  mustWait(command: PlacedCommand, order: ContextOrder): boolean {
    const sizeBytes = this.#hasRoom ? 0 : this.#sizeOf(command);
    if (sizeBytes === 0) return false;
    const { freeBytesMax, passingBytesMax, roundBytes } = this.#sizes;
    return order.windowBytes + sizeBytes > (this.#passedBytes < roundBytes ? passingBytesMax : freeBytesMax);
  }

  /** Why no further write can wait. */
  get refusal(): MinikeyError | undefined {
    if (this.#waitingBytes < this.#sizes.waitingBytesMax) return undefined;
    return new MinikeyError("OVERLOADED", "too many large writes are waiting on this node");
  }

  /** The context has deferred a write that must wait. It goes on when there is room. */
  enqueue(order: ContextOrder): void {
    this.#waitingBytes += order.keptBytes - (this.#line.get(order) ?? 0);
    this.#line.set(order, order.keptBytes);
    order.isCrowded = 2 * this.#waitingBytes >= this.#sizes.waitingBytesMax;
  }

  /** The command starts, as what is returned. */
  enter(command: PlacedCommand): PlacedCommand {
    const sizeBytes = this.#sizeOf(command);
    const { order } = command.context;
    if (sizeBytes === 0 || order === undefined || this.#isClosed) return command;
    return { ...command, sink: releasing(command.sink, this.#count(sizeBytes, order)) };
  }

  /** The node stops: what waits is handed to the partitions, which refuse it as they close. */
  close(): void {
    this.#isClosed = true;
    this.#cancelEnd?.();
    this.#startWaiting();
  }

  get #hasRoom(): boolean {
    return Math.min(this.#startedBytes, this.#unansweredBytes) < this.#sizes.roundBytes || this.#isClosed;
  }

  /** 0 for a command that does not count. */
  #sizeOf({ spec, args, route }: PlacedCommand): number {
    if (spec.access !== "write" || route.eventual !== undefined) return 0;
    const sizeBytes = args.bytesUsed;
    return sizeBytes < this.#sizes.countedBytesMin ? 0 : sizeBytes;
  }

  /** Returns what to call at the answer. */
  #count(sizeBytes: number, order: ContextOrder): () => void {
    const passedBytes = this.#hasRoom ? 0 : sizeBytes;
    this.#passedBytes += passedBytes;
    this.#unansweredBytes += sizeBytes;
    order.windowBytes += sizeBytes;
    this.#startedBytes += sizeBytes;
    if (this.#startedBytes >= this.#sizes.roundBytes) this.#endRoundSoon();
    return () => {
      this.#passedBytes -= passedBytes;
      this.#unansweredBytes -= sizeBytes;
      order.windowBytes -= sizeBytes;
      this.#startWaiting();
    };
  }

  /** The first timer may run before the end of this turn, where the round's writes are sent; the second runs after it. */
  #endRoundSoon(): void {
    const { clock } = this.#host;
    this.#cancelEnd ??= clock.after(0, () => {
      this.#cancelEnd = clock.after(0, () => this.#endRoundWhenDrained());
    });
  }

  #endRoundWhenDrained(): void {
    let left = 1;
    const onDrained = (): void => {
      left -= 1;
      if (left > 0) return;
      this.#cancelEnd = undefined;
      this.#startedBytes = 0;
      this.#startWaiting();
    };
    for (const peer of this.#host.peers()) if (!this.#host.transport.drain(peer, onDrained)) left += 1;
    onDrained();
  }

  /** What is answered as soon as it starts comes back in here: this loop goes on, and no other begins inside it. */
  #startWaiting(): void {
    if (this.#isStarting || !this.hasWaiting) return;
    this.#isStarting = true;
    for (const [order, keptBytes] of this.#line) {
      if (!this.#hasRoom) break;
      this.#line.delete(order);
      this.#waitingBytes -= keptBytes;
      order.isCrowded = false;
      order.goOn();
    }
    this.#isStarting = false;
  }
}
