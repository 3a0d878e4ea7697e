/**
 * Deletes the keys of garbage trees, on the writer thread. During a checkpoint it gets the thread only between two jobs: so the
 * more the last one has written, the more it deletes.
 */
import type { Key } from "../../core/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { LmdbRange, LmdbStore } from "./binding.js";
import type { GentleWork } from "./gentle-work.js";
import { garbageKey, treeEnd, treeKey } from "./layout.js";

const KEYS_A_TRANSACTION = 4_096;
/** A commit counts as so many at least: a dropped keyspace may have thousands of small trees. */
const COMMIT_KEYS_MIN = 256;
const KEYS_A_WRITE = 2;
/** No further transaction begins after so long: writes may wait for the next job. */
const TURN_MS = 500;

export interface DeadTreesParts {
  readonly store: LmdbStore;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly keysIn: (range: LmdbRange) => readonly Key[];
}

export class DeadTrees {
  readonly #parts: DeadTreesParts;
  #keysOwed = 0;

  constructor(parts: DeadTreesParts) {
    this.#parts = parts;
  }

  noteJob(weight: number): void {
    this.#keysOwed = KEYS_A_WRITE * weight;
  }

  /** Of one tree or more, in their order. Returns how many are gone, with their marks. */
  collect(trees: readonly number[], work: Pick<GentleWork, "step">): number {
    const { store, clock } = this.#parts;
    const endMs = clock.monotonicMs() + TURN_MS;
    let emptied = 0;
    do {
      const keys = store.transactionSync(() => this.#deleteSome(trees[emptied], work));
      if (keys < KEYS_A_TRANSACTION) emptied += 1;
      this.#keysOwed -= Math.max(keys, COMMIT_KEYS_MIN);
    } while (emptied < trees.length && this.#keysOwed > 0 && clock.monotonicMs() < endMs);
    this.#keysOwed = 0;
    return emptied;
  }

  #deleteSome(tree: number, work: Pick<GentleWork, "step">): number {
    const { store, keysIn } = this.#parts;
    const keys = keysIn({ start: treeKey(tree, ""), end: treeEnd(tree), limit: KEYS_A_TRANSACTION });
    for (const key of keys) {
      store.remove(key);
      work.step();
    }
    if (keys.length < KEYS_A_TRANSACTION) store.remove(garbageKey(tree));
    return keys.length;
  }
}
