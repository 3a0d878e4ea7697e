/** Which of a cluster's addresses a client tries next, when, and why the others have failed. */
import { MinikeyError } from "../core/errors.js";
import type { Address } from "./address.js";
import { backoffMs } from "./backoff.js";

export class AddressRounds {
  readonly #addresses: readonly Address[];
  #index = 0;
  /** Addresses that failed since the rounds began. */
  #failures = 0;
  /** Why, of the last round. */
  #reasons: MinikeyError[] = [];

  constructor(addresses: readonly Address[]) {
    this.#addresses = addresses;
  }

  get current(): Address {
    return this.#addresses[this.#index];
  }

  beginAnew(): void {
    this.#failures = 0;
  }

  /** Goes on to the next address. Returns whether all have had their turn. */
  onFailed(reason: MinikeyError): boolean {
    const { length } = this.#addresses;
    this.#failures += 1;
    this.#reasons = [...this.#reasons, reason].slice(-length);
    this.#index = (this.#index + 1) % length;
    return this.#failures % length === 0;
  }

  /** Before the next round; `chance` as `backoffMs` takes it. */
  pauseMs(chance: number): number {
    return backoffMs(this.#failures / this.#addresses.length, chance);
  }

  get hasAnyFailed(): boolean {
    return this.#reasons.length > 0;
  }

  /** After a round: the first reason, when no other try can help with any. */
  get finalRefusal(): MinikeyError | undefined {
    return this.#reasons.every((reason) => !reason.retryable) ? this.#reasons[0] : undefined;
  }

  unreachable(): MinikeyError {
    const texts = this.#reasons.map((reason) => reason.message);
    return new MinikeyError("CONNECTION_LOST", `no node answers (${texts.join("; ")})`, { outcome: "none" });
  }
}
