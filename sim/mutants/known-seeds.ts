/**
 * The seed that has caught each mutant before, which is tried first. It is only a hint: a change to the product may give a seed
 * another life.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Mutant } from "./mutant.js";
import type { Hunt, Workshop } from "./workshop.js";

export class KnownSeeds {
  readonly #path: string;
  /** By the mutant's name. Without seed 1, where every search begins. */
  readonly #seeds: Map<string, number>;

  constructor(path: string) {
    this.#path = path;
    this.#seeds = new Map(Object.entries(JSON.parse(readFileSync(path, "utf8")) as Record<string, number>));
  }

  /** Lives no seed beyond `last`. */
  async search({ name, attack }: Mutant, last: number, workshop: Pick<Workshop, "attack">): Promise<Hunt> {
    const known = this.#seeds.get(name);
    if (known !== undefined && known <= last) {
      const hunt = await workshop.attack(attack, known, known);
      if (hunt.broken !== undefined) return hunt;
    }
    return await workshop.attack(attack, 1, last);
  }

  /** Writes the file at once: a hunt may be interrupted. */
  record({ name }: Mutant, seed: number): void {
    if (seed === 1) this.#seeds.delete(name);
    else this.#seeds.set(name, seed);
    const sorted = [...this.#seeds].sort(([a], [b]) => (a < b ? -1 : 1));
    writeFileSync(this.#path, `${JSON.stringify(Object.fromEntries(sorted), undefined, 2)}\n`);
  }
}
