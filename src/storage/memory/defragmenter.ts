/**
 * Closes the gaps that deleted records leave in the arena, as Redis's active defragmentation does (`defrag.c`). A gap serves only
 * records of its own size, and one record keeps a whole page.
 *
 * A pass seals the sparsest pages, then walks all tries, one slice a turn, and moves what lies in those pages. A trie that a
 * snapshot holds is left to a later pass: the old record would have to stay beside the new one.
 */
import type { CancelTimer, Clock } from "../../ports/clock.js";
import { TurnSlices } from "../turn-slices.js";
import type { TrieMemory } from "./memory-table.js";
import type { Trie } from "./trie.js";
import { TrieEvacuation } from "./trie-evacuation.js";

/** A pass begins when the gaps exceed both. It cannot close a page of each size (32 MiB) and the ends of pages (3 %). */
export const GAP_BYTES_MIN = 64 * 1024 * 1024;
const GAP_PART_MIN = 1 / 8;
/**
 * A pass moves nothing while the records are in no table: they are being installed, or freed. The next one waits so many times as
 * long as it has worked, and so after a pass that has left a trie out.
 */
const REST_TIMES = 20;
const REST_MS_MIN = 1_000;

interface Pass {
  readonly walks: Set<TrieEvacuation>;
  readonly movesBefore: number;
  workedMs: number;
}

export class Defragmenter {
  readonly #memory: TrieMemory;
  readonly #clock: Clock;
  readonly #tries: () => Trie[];
  #pass: Pass | undefined;
  #cancelSlice: CancelTimer | undefined;
  #restsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(memory: TrieMemory, clock: Clock, tries: () => Trie[]) {
    this.#memory = memory;
    this.#clock = clock;
    this.#tries = tries;
  }

  /** Begins a pass when one is due. */
  tick(): void {
    if (this.#pass === undefined && this.#isDue()) this.#pass = this.#begin();
    if (this.#pass !== undefined) this.#schedule(this.#pass);
  }

  close(): void {
    this.#cancelSlice?.();
    this.#pass = undefined;
    this.#restsUntilMs = Number.POSITIVE_INFINITY;
  }

  #isDue(): boolean {
    const { gapBytes, reservedBytes } = this.#memory.arena;
    if (gapBytes <= Math.max(GAP_BYTES_MIN, GAP_PART_MIN * reservedBytes)) return false;
    return this.#clock.monotonicMs() >= this.#restsUntilMs;
  }

  #begin(): Pass {
    const { arena } = this.#memory;
    arena.sealSparsePages();
    const walks = new Set(this.#tries().map((trie) => new TrieEvacuation(this.#memory, trie)));
    return { walks, movesBefore: arena.moves, workedMs: 0 };
  }

  /** Not at the turn's end, which has several rounds. */
  #schedule(pass: Pass): void {
    this.#cancelSlice ??= this.#clock.after(0, () => {
      this.#cancelSlice = undefined;
      const beganMs = this.#clock.monotonicMs();
      this.#runSlice(pass);
      pass.workedMs += this.#clock.monotonicMs() - beganMs;
      if (this.#cancelSlice === undefined) this.#end(pass);
    });
  }

  #runSlice(pass: Pass): void {
    const slice = new TurnSlices(this.#clock);
    for (const walk of pass.walks) {
      if (walk.trie.isHeld) continue;
      if (walk.run(slice)) pass.walks.delete(walk);
      if (pass.walks.size > 0 && slice.isDue()) {
        this.#schedule(pass);
        return;
      }
    }
  }

  #end({ walks, movesBefore, workedMs }: Pass): void {
    this.#pass = undefined;
    if (walks.size === 0 && this.#memory.arena.moves > movesBefore) return;
    this.#restsUntilMs = this.#clock.monotonicMs() + Math.max(REST_MS_MIN, REST_TIMES * workedMs);
  }
}
