/**
 * What the connections of a server hold, for `INFO` and `MEMORY STATS`. To find that out takes a look at each, and libraries
 * such as ioredis send `INFO` whenever they connect. So with many clients the figures are used again for a moment.
 */
import type { Clock } from "../../ports/clock.js";

export interface BufferSizes {
  /** Of one client. */
  readonly inputBytesMax: number;
  readonly outputBytesMax: number;
  /** Of all, both ways. */
  readonly totalBytes: number;
}

type Clients = ReadonlyMap<number, { readonly inputBytes: number; readonly outputBytes: number }>;

/** The figures last a millisecond for every so many. */
const CLIENTS_A_MS = 100;

export class ClientBuffers {
  readonly #clients: Clients;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #last: { readonly sizes: BufferSizes; readonly atMs: number } | undefined;

  constructor(clients: Clients, clock: Pick<Clock, "monotonicMs">) {
    this.#clients = clients;
    this.#clock = clock;
  }

  get sizes(): BufferSizes {
    const keptMs = Math.floor(this.#clients.size / CLIENTS_A_MS);
    if (this.#last === undefined || this.#clock.monotonicMs() - this.#last.atMs >= keptMs) {
      this.#last = { sizes: measure(this.#clients), atMs: this.#clock.monotonicMs() };
    }
    return this.#last.sizes;
  }
}

function measure(clients: Clients): BufferSizes {
  const sizes = { inputBytesMax: 0, outputBytesMax: 0, totalBytes: 0 };
  for (const { inputBytes, outputBytes } of clients.values()) {
    sizes.inputBytesMax = Math.max(sizes.inputBytesMax, inputBytes);
    sizes.outputBytesMax = Math.max(sizes.outputBytesMax, outputBytes);
    sizes.totalBytes += inputBytes + outputBytes;
  }
  return sizes;
}
