/**
 * Whether the node has too many requests under way to read another command. The last part of the room is for connections that
 * have few of them: else those with long pipelines would take all that becomes free, and the others none.
 */
import type { CancelTimer, Clock } from "../../ports/clock.js";

const RESERVED_SHARE = 1 / 8;
/** Commands between two counts of the requests under way, while there is much room. */
const UNCOUNTED_MAX = 64;
/** What one command may well add to them, when it is about many partitions. */
const REQUESTS_A_COMMAND = 64;
const RETRY_MS = 5;

export interface OverloadHost {
  readonly clock: Pick<Clock, "after">;
  readonly database: { readonly pendingRequests: number };
  readonly connections: ReadonlyMap<number, { flush(): void }>;
}

export class Overload {
  readonly #host: OverloadHost;
  readonly #requestsMax: number;
  readonly #reserved: number;
  /** Commands that are let in before the requests under way are counted again. */
  #uncounted = 0;
  #cancelRetry: CancelTimer | undefined = undefined;

  constructor(host: OverloadHost, requestsMax: number) {
    this.#host = host;
    this.#requestsMax = requestsMax;
    this.#reserved = Math.floor(requestsMax * RESERVED_SHARE);
  }

  /** Of a connection with so many commands under way. If so, it is flushed in a moment, and asks again. */
  holdsBack(pendingCount: number): boolean {
    // To count takes a look at each partition.
    this.#uncounted -= 1;
    if (this.#uncounted > 0) return false;
    const { clock, database, connections } = this.#host;
    const room = this.#requestsMax - database.pendingRequests;
    this.#uncounted = Math.min((room - this.#reserved) / REQUESTS_A_COMMAND, UNCOUNTED_MAX);
    const hasFew = pendingCount === 0 || (pendingCount + 1) * connections.size <= this.#reserved;
    if (room > (hasFew ? 0 : this.#reserved)) return false;
    this.#cancelRetry ??= clock.after(RETRY_MS, () => this.#retryAll());
    return true;
  }

  stop(): void {
    this.#cancelRetry?.();
  }

  #retryAll(): void {
    this.#cancelRetry = undefined;
    for (const connection of this.#host.connections.values()) connection.flush();
  }
}
