/**
 * Bounds the bytes of large writes that a node has under way to about what it gets answered in a moment (docs/adr/0050). More would
 * only queue up between the nodes, where they run out of time and hold up heartbeats. The rest wait in their contexts, which take
 * turns; a request's time has not begun there.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink } from "../../protocol/database.js";
import type { PlacedCommand } from "./placed-command.js";

export interface WindowSizes {
  /** Smaller writes are not counted. */
  readonly countedBytesMin: number;
  /** So much each context may have under way, whatever others have. */
  readonly ownBytesMax: number;
  readonly windowBytesMin: number;
}

const SIZES: WindowSizes = {
  countedBytesMin: 1024,
  ownBytesMax: 128 * 1024,
  windowBytesMin: 2 * 1024 * 1024,
};
/** Above a round trip between continents, and below an election time-out. */
const PERIOD_MS = 300;
/** A write that takes longer waits for something else, as a lock or a leader, and counts no more. */
const COUNTED_MS = 2_000;

interface Counted {
  readonly sizeBytes: number;
  readonly order: ContextOrder;
  readonly untilMs: number;
}

export class WriteWindow {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #sizes: WindowSizes;
  /** The oldest first. */
  readonly #counted = new Set<Counted>();
  #countedBytes = 0;
  readonly #line = new Set<ContextOrder>();
  /** Answered since the period began, and in the one before. */
  #answeredBytes = 0;
  #answeredBeforeBytes = 0;
  #periodBeganMs = 0;
  #cancelLook: CancelTimer | undefined;
  #isStarting = false;
  #isClosed = false;

  constructor(clock: Pick<Clock, "after" | "monotonicMs">, sizes = SIZES) {
    this.#clock = clock;
    this.#sizes = sizes;
  }

  get hasWaiting(): boolean {
    return this.#line.size > 0;
  }

  /** True when the command may not start yet: its context is told when to try again. */
  holds(command: PlacedCommand): boolean {
    if (this.#countedBytes < this.#sizes.windowBytesMin) return false;
    const sizeBytes = this.#sizeOf(command);
    const { order } = command.context;
    if (sizeBytes === 0 || order === undefined || this.#hasRoom()) return false;
    if (order.windowBytes + sizeBytes <= this.#sizes.ownBytesMax) return false;
    this.#line.add(order);
    this.#lookSoon();
    return true;
  }

  /** The command starts, as what is returned. */
  enter(command: PlacedCommand): PlacedCommand {
    const sizeBytes = this.#sizeOf(command);
    const { order } = command.context;
    if (sizeBytes === 0 || order === undefined) return command;
    const write = { sizeBytes, order, untilMs: this.#clock.monotonicMs() + COUNTED_MS };
    this.#counted.add(write);
    this.#countedBytes += sizeBytes;
    order.windowBytes += sizeBytes;
    return { ...command, sink: this.#sinkFor(write, command.sink) };
  }

  /** The node stops: what waits is started while the replicas are open. */
  close(): void {
    this.#isClosed = true;
    this.#cancelLook?.();
    this.#startWaiting();
  }

  /** 0 for a command that does not count. */
  #sizeOf({ spec, args, route }: PlacedCommand): number {
    if (spec.access !== "write" || route.eventual !== undefined) return 0;
    const sizeBytes = args.bytesUsed;
    return sizeBytes < this.#sizes.countedBytesMin ? 0 : sizeBytes;
  }

  #sinkFor(write: Counted, sink: ReplySink): ReplySink {
    return {
      onOverdue: sink.onOverdue,
      onReply: (reply) => {
        sink.onReply(reply);
        this.#followTime();
        if (!(reply instanceof MinikeyError)) this.#answeredBytes += write.sizeBytes;
        this.#uncount(write);
        this.#startWaiting();
      },
    };
  }

  #uncount(write: Counted): void {
    if (!this.#counted.delete(write)) return;
    this.#countedBytes -= write.sizeBytes;
    write.order.windowBytes -= write.sizeBytes;
  }

  #followTime(): void {
    const passedMs = this.#clock.monotonicMs() - this.#periodBeganMs;
    if (passedMs < PERIOD_MS) return;
    this.#answeredBeforeBytes = (this.#answeredBytes * PERIOD_MS) / passedMs;
    this.#answeredBytes = 0;
    this.#periodBeganMs += passedMs;
  }

  #hasRoom(): boolean {
    this.#followTime();
    const windowBytes = Math.max(this.#sizes.windowBytesMin, this.#answeredBytes, this.#answeredBeforeBytes);
    return this.#isClosed || this.#countedBytes < windowBytes;
  }

  /** What is answered as soon as it starts comes back in here: this loop goes on, and no other begins inside it. */
  #startWaiting(): void {
    if (this.#isStarting || !this.hasWaiting) return;
    this.#isStarting = true;
    for (const order of this.#line) {
      if (!this.#hasRoom()) break;
      this.#line.delete(order);
      order.goOn();
    }
    this.#isStarting = false;
  }

  #lookSoon(): void {
    this.#cancelLook ??= this.#clock.after(PERIOD_MS, () => {
      this.#cancelLook = undefined;
      const nowMs = this.#clock.monotonicMs();
      for (const write of this.#counted) if (write.untilMs <= nowMs) this.#uncount(write);
      this.#startWaiting();
      if (this.hasWaiting) this.#lookSoon();
    });
  }
}
