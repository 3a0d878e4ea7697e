/** Mistakes by which a read at level `stale` misses what its own connection has written. */
import type { Attack, Mutant } from "./mutant.js";

/** Replicas lag behind the leaders that their node's clients write to. */
const LAGGING: Attack = {
  scenario: "own-writes",
  options: { nodes: 3, replicas: 3, storage: "model", faults: ["one-way", "reset", "slow-disk", "crash"] },
  seedsMax: 200,
};
const MOVING: Attack = { scenario: "own-writes-moves", options: { storage: "model" }, seedsMax: 1_000 };

export const STALE_READ_MUTANTS: readonly Mutant[] = [
  {
    name: "stale-read-past-own-commit",
    mistake: "A stale read looks past the locks of a transaction that its node has answered.",
    file: "src/node/requests/requests.ts",
    text: 'this.#isEnding(spec, args) ? "linearizable" : asked',
    replacement: "this.#isEnding(spec, args) ? asked : asked",
    attack: LAGGING,
  },
  {
    name: "commit-shown-when-confirmed",
    mistake: "A commit that its leaders have confirmed is taken to be in the replicas of this node, too.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: "this.#requests.unappliedCommits.add(id, groups, onShown);",
    replacement: "onShown();",
    attack: LAGGING,
  },
  {
    name: "one-entry-shown-when-answered",
    mistake: "The same, of a transaction in one partition.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: "this.#afterRevision(group, answer, onOver, onShown);",
    replacement: "onShown();\n    this.#afterRevision(group, answer, onOver, onShown);",
    attack: LAGGING,
  },
  {
    name: "stale-listing-at-once",
    mistake: "A stale listing begins when the writes before it are answered, by leaders elsewhere.",
    file: "src/node/requests/earlier-commands.ts",
    text: "const goOn = () => this.afterWrites(order, route, run);",
    replacement: "const goOn = () => run(true);",
    attack: LAGGING,
  },
  {
    name: "stale-listing-past-own-commit",
    mistake: "A stale listing names no key, and so waits for no transaction.",
    file: "src/node/requests/earlier-commands.ts",
    text: "this.#parts.endingKeys.afterAllUpTo(order.lastCommit, goOn);",
    replacement: "goOn();",
    attack: LAGGING,
  },
  {
    name: "new-replica-read-at-once",
    mistake: "A replica that has just come answers stale reads, without what its node wrote before.",
    file: "src/node/requests/reads/lagging-replicas.ts",
    text: " || this.#writtenElsewhere.has(group);",
    replacement: ";",
    attack: MOVING,
  },
];
