/**
 * How many clients a node takes at once, on RESP and HTTP together. Their sockets and the node's own files come from one
 * budget, the limit on open files, and a node that cannot open its next log segment ends. So clients get only what is
 * left over.
 */
import type { Socket } from "node:net";
import { MinikeyError } from "../core/errors.js";
import type { Clock } from "../ports/clock.js";

/** Log, storage engines, listeners, the runtime's own: 40 when it is busy, and some for clients that are refused. */
const OWN_FILES = 64;
/** A connection each way, and two that replace them. */
const FILES_PER_PEER = 4;
/** Fewer are no service. */
const CLIENTS_MIN = 16;

/** Clients for which there are descriptors. Throws `BAD_CONFIG` when they are too few to start. */
export function clientsPossible(openFilesMax: number, peers: number, ungreetedMax: number): number {
  const reserved = OWN_FILES + (peers === 0 ? 0 : peers * FILES_PER_PEER + ungreetedMax);
  const left = openFilesMax - reserved;
  if (left >= CLIENTS_MIN) return left;
  throw new MinikeyError(
    "BAD_CONFIG",
    `the limit on open files is ${openFilesMax}, and this node needs ${reserved + CLIENTS_MIN} at least, ` +
      "better 10000: raise it with ulimit -n, or LimitNOFILE= of systemd",
  );
}

export class ClientLimit {
  #max: number;
  readonly #possible: number;
  #admitted = 0;

  constructor(max: number, possible = Number.POSITIVE_INFINITY) {
    this.#max = Math.min(max, possible);
    this.#possible = possible;
  }

  get max(): number {
    return this.#max;
  }

  /** At most what is `possible`. Clients that are there already stay. */
  set max(max: number) {
    this.#max = Math.min(max, this.#possible);
  }

  get possible(): number {
    return this.#possible;
  }

  /** True counts a client, until `release`. */
  tryAdmit(): boolean {
    if (this.#admitted >= this.#max) return false;
    this.#admitted += 1;
    return true;
  }

  release(): void {
    this.#admitted -= 1;
  }
}

export const tooManyClients = (): MinikeyError =>
  new MinikeyError("TOO_MANY_CLIENTS", "max number of clients reached");

/** Refused clients that may still read why. */
const LINGERING_MAX = 8;
const LINGER_MS = 500;

/**
 * Tells clients that they are refused. A socket closed with unread bytes is reset, and the client may never see the
 * reason: so what it sends is read for a moment, for a few of them at a time. The others are closed at once.
 */
export class Refusals {
  readonly #clock: Clock;
  #lingering = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  refuse(socket: Socket, reason: string): void {
    socket.on("error", () => socket.destroy());
    if (this.#lingering >= LINGERING_MAX) {
      // The system has taken the text when this returns.
      socket.write(reason);
      socket.destroy();
      return;
    }
    this.#lingering += 1;
    const cancel = this.#clock.after(LINGER_MS, () => socket.destroy());
    socket.once("close", () => {
      cancel();
      this.#lingering -= 1;
    });
    socket.end(reason);
    socket.resume();
  }
}
