/** Mistakes that show only when one operator's command meets another's, or a client's. */
import type { Attack, Mutant } from "./mutant.js";

const RACES: Attack = {
  scenario: "operators",
  options: { storage: "model", nodes: 3, faults: [] },
  seedsMax: 60,
};

export const OPERATOR_MUTANTS: readonly Mutant[] = [
  {
    name: "dropped-keyspace-hands-over",
    mistake:
      "The old partitions of a split say that commands have moved, although their keyspace is dropped.",
    file: "src/node/cluster/router.ts",
    text: "return this.#byFormerId.has(id);",
    replacement: 'return this.#byFormerId.has(id) || this.#keyspaces[id]?.hidden === "replaced";',
    attack: RACES,
  },
  {
    name: "drop-waits-for-name",
    mistake: "A drop waits until no keyspace has the name, which another may have at once.",
    file: "src/node/cluster/keyspaces.ts",
    text: "reconciler.map.epoch >= epoch || undefined",
    replacement: "(epoch > 0 && this.#parts.router.keyspaceByName(name) === undefined) || undefined",
    attack: RACES,
  },
  {
    name: "restore-holds-no-writes",
    mistake: "A keyspace that was empty a moment ago is replaced, while writes to it go on.",
    file: "src/node/backup/restore.ts",
    text: "await allEnded(this.#filled.map(async (filled) => await this.#holdWritesToReplaced(filled, held)));",
    replacement: "void allEnded, this.#holdWritesToReplaced;",
    attack: RACES,
  },
];
