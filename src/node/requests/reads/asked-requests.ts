/** The reads that this node has passed on to others, by the numbers that their answers come with. */
import type { Random } from "../../../ports/random.js";

/** Remembered at most; an answer to an older one is too late. */
const REQUESTS_MAX = 4096;

export class AskedRequests<Asker> {
  readonly #askers = new Map<number, Asker>();
  /** Not from 1 on: an answer to what this node asked before it was restarted may come yet. */
  #next: number;

  constructor(random: Pick<Random, "below">) {
    this.#next = random.below(2 ** 47);
  }

  /** Returns the number of a new request. */
  add(asker: Asker): number {
    const request = this.#next;
    this.#next += 1;
    this.#askers.set(request, asker);
    if (this.#askers.size > REQUESTS_MAX) {
      const [oldest] = this.#askers.keys();
      this.#askers.delete(oldest);
    }
    return request;
  }

  /** Undefined when it is answered already, or forgotten. */
  take(request: number): Asker | undefined {
    const asker = this.#askers.get(request);
    this.#askers.delete(request);
    return asker;
  }
}
