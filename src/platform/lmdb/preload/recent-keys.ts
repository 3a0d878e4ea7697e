/**
 * The keys that were preloaded in the last second or two, with their trees in front. Their pages are taken to be in the page cache
 * still: nobody walks to them again.
 */
import type { Key } from "../../../core/bytes.js";
import type { Clock } from "../../../ports/clock.js";

const GENERATION_MS = 1_000;

export class RecentKeys {
  readonly #clock: Pick<Clock, "monotonicMs">;
  #generation = 0;
  #newer = new Set<Key>();
  #older = new Set<Key>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  add(key: Key): void {
    this.#age();
    this.#newer.add(key);
  }

  has(key: Key): boolean {
    this.#age();
    return this.#newer.has(key) || this.#older.has(key);
  }

  #age(): void {
    const generation = Math.floor(this.#clock.monotonicMs() / GENERATION_MS);
    if (generation === this.#generation) return;
    this.#older = generation === this.#generation + 1 ? this.#newer : new Set();
    this.#newer = new Set();
    this.#generation = generation;
  }
}
