/**
 * How much of what was sent on a connection has arrived: a pong confirms all before its ping. That the system has taken bytes says
 * little, as its buffer holds megabytes.
 *
 * Senders of bulk wait while more than a window is unconfirmed. The window grows while pongs come about as soon as on an idle
 * line, and shrinks when they queue up (as in LEDBAT, RFC 6817): so a far line is filled, and a narrow one stays short.
 */
import type { Clock } from "../ports/clock.js";

const WINDOW_BYTES_MIN = 1.5 * 1024 * 1024;
const WINDOW_BYTES_MAX = 32 * 1024 * 1024;
/** A pong may be so much later: twice the way, within these. A round's own time to cross is part of that. */
const QUEUED_MS_MIN = 100;
const QUEUED_MS_MAX = 200;
/** With less before it, a ping measures the way. That is believed to have become longer only by and by. */
const IDLE_BYTES_MAX = 64 * 1024;
const WAY_RISE_MS = 10;

interface Ping {
  readonly endBytes: number;
  readonly sentMs: number;
  readonly isAlone: boolean;
}

export class Receipts {
  readonly #clock: Pick<Clock, "atTurnEnd" | "monotonicMs">;
  #sentBytes = 0;
  #arrivedBytes = 0;
  #windowBytes = WINDOW_BYTES_MIN;
  /** There and back. */
  #wayMs = Number.POSITIVE_INFINITY;
  readonly #pings: Ping[] = [];
  readonly #waiting: { readonly endBytes: number; readonly onDrained: () => void }[] = [];

  constructor(clock: Pick<Clock, "atTurnEnd" | "monotonicMs">) {
    this.#clock = clock;
  }

  onSent(sizeBytes: number): void {
    this.#sentBytes += sizeBytes;
  }

  onPing(): void {
    const isAlone = this.#sentBytes - this.#arrivedBytes < IDLE_BYTES_MAX;
    this.#pings.push({ endBytes: this.#sentBytes, sentMs: this.#clock.monotonicMs(), isAlone });
  }

  onPong(): void {
    const ping = this.#pings.shift();
    if (ping === undefined) return;
    const tookMs = this.#clock.monotonicMs() - ping.sentMs;
    const newBytes = ping.endBytes - this.#arrivedBytes;
    this.#arrivedBytes = ping.endBytes;
    this.#wayMs = Math.min(tookMs, this.#wayMs + (ping.isAlone ? WAY_RISE_MS : 0));
    const lateMs = tookMs - this.#wayMs - Math.min(Math.max(2 * this.#wayMs, QUEUED_MS_MIN), QUEUED_MS_MAX);
    if (lateMs > 0) this.#resize((-newBytes * lateMs) / tookMs);
    else if (this.#waiting.length > 0) this.#resize(newBytes / 2);
    this.#release(this.#arrivedBytes + this.#windowBytes);
  }

  /** As `Transport` has it, right behind a ping. */
  drain(onDrained: () => void): boolean {
    if (this.#sentBytes - this.#arrivedBytes <= this.#windowBytes) return true;
    this.#waiting.push({ endBytes: this.#sentBytes, onDrained });
    return false;
  }

  /** The connection is lost, with all that was under way. */
  close(): void {
    this.#release(this.#sentBytes);
  }

  #resize(byBytes: number): void {
    this.#windowBytes = Math.min(Math.max(this.#windowBytes + byBytes, WINDOW_BYTES_MIN), WINDOW_BYTES_MAX);
  }

  #release(endBytes: number): void {
    const waiting = this.#waiting;
    while (waiting.length > 0 && waiting[0].endBytes <= endBytes) {
      this.#clock.atTurnEnd(waiting[0].onDrained);
      waiting.shift();
    }
  }
}
