/**
 * Stands in for the socket of a client that has gone while its commands were held back. Redis carries out what it has read, so
 * the connection goes on to their end, and their replies go nowhere. Reads are left out: a full socket buffer no longer slows them
 * down, and thousands of large ones would keep the node busy for nobody.
 */
import type { Bytes } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { ClientSocket } from "./connection-host.js";

export class GoneSocket implements ClientSocket {
  writable = true;
  readonly writableLength = 0;
  readonly #clock: Pick<Clock, "atTurnEnd">;
  readonly #onClosed: () => void;

  constructor(clock: Pick<Clock, "atTurnEnd">, onClosed: () => void) {
    this.#clock = clock;
    this.#onClosed = onClosed;
  }

  write(_bytes: Bytes, onWritten?: () => void): void {
    onWritten?.();
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.writable) this.#clock.atTurnEnd(this.#onClosed);
    this.writable = false;
  }

  pause(): void {}

  resume(): void {}

  on(): void {}
}
