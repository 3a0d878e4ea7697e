/** Keys that other nodes have wanted at the same time lately: each is remembered for one to two generations. */
import type { Key } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";

const GENERATION_MS = 1_000;

interface Pace {
  readonly stretch: number;
}

export class ContendedKeys {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #pace: Pace;
  #recent = new Set<Key>();
  #earlier = new Set<Key>();
  #sinceMs = 0;

  /** `pace`: by how much a generation is longer. */
  constructor(clock: Pick<Clock, "monotonicMs">, pace: Pace = { stretch: 1 }) {
    this.#pace = pace;
    this.#clock = clock;
  }

  add(keys: Iterable<Key>): void {
    this.#age();
    for (const key of keys) this.#recent.add(key);
  }

  hasAny(keys: Iterable<Key>): boolean {
    if (this.#recent.size + this.#earlier.size === 0) return false;
    this.#age();
    for (const key of keys) if (this.#recent.has(key) || this.#earlier.has(key)) return true;
    return false;
  }

  #age(): void {
    const nowMs = this.#clock.monotonicMs();
    const ageMs = nowMs - this.#sinceMs;
    // Spares the usual call the look at the pace.
    if (ageMs < GENERATION_MS) return;
    const generations = ageMs / (GENERATION_MS * this.#pace.stretch);
    if (generations < 1) return;
    this.#earlier = generations < 2 ? this.#recent : new Set();
    this.#recent = new Set();
    this.#sinceMs = nowMs;
  }
}
