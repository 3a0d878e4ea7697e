/** Mistakes in how a keyspace gets more partitions, first of strong ones, then of eventual ones. */
import type { Attack, Mutant } from "./mutant.js";

const attack = (...workloads: readonly string[]): Attack => ({
  scenario: "splits",
  options: {
    storage: "model",
    clients: "nodes",
    nodes: 3,
    faults: ["pause", "delay"],
    durationMs: 5_000,
    workloads: ["splits", ...workloads],
  },
  seedsMax: 100,
});

const EVENTUAL: Attack = {
  scenario: "eventual-splits",
  options: { storage: "model", clients: "nodes", nodes: 3, replicas: 3 },
  seedsMax: 60,
};

export const SPLIT_MUTANTS: readonly Mutant[] = [
  {
    name: "split-forgets-locks",
    mistake: "A partition says its last word while transactions hold its keys.",
    file: "src/node/cluster/splits/partition-copy.ts",
    text: "if (!machine.transactions.hasPrepared) return await",
    replacement: "return await",
    attack: attack("transactions", "bundles"),
  },
  {
    name: "split-forgets-sessions",
    mistake: "The new partitions do not know what clients were answered by the old ones.",
    file: "src/node/cluster/splits/partition-copy.ts",
    text: "taken = await this.#ask(SPLIT_SESSIONS, target, taken, part);",
    replacement: "void part;",
    attack: attack("repeats"),
  },
  {
    name: "split-forgets-late-answers",
    mistake: "The new partitions do not know what clients were answered after the copy was nearly complete.",
    file: "src/node/cluster/splits/partition-copy.ts",
    text: "await this.#sendSessions(target, taken.get(target) ?? 0, hasToldAnswers);",
    replacement: "hasToldAnswers ? (taken.get(target) ?? 0) : await this.#sendSessions(target, 0, false);",
    attack: attack("repeats"),
  },
  {
    name: "split-forgets-expiry",
    mistake: "Keys have no expiry any more in the new partitions.",
    file: "src/node/partition/copied-records.ts",
    text: "yield { key, ...entry };",
    replacement: "yield { key, ...entry, expiresAtMs: 0 };",
    attack: attack("expiring"),
  },
  {
    name: "old-partition-serves-on",
    mistake: "A partition is not closed when the new ones take over.",
    file: "src/node/partition/split.ts",
    text: "source?.isSealed === true || target !== undefined;",
    replacement: "target !== undefined;",
    attack: attack("registers", "counters"),
  },
  {
    name: "new-partition-serves-early",
    mistake: "A new partition answers before it has what it takes over.",
    file: "src/node/partition/split.ts",
    text: "source?.isSealed === true || target !== undefined;",
    replacement: "source?.isSealed === true;",
    attack: attack("registers", "counters"),
  },
  {
    name: "split-forgets-changes",
    mistake: "What is deleted after it was copied stays in the new partitions.",
    file: "src/node/partition/store-view.ts",
    text: `    this.#absent.onDeleted(key, this.#revision);
    this.#noteChange(key);`,
    replacement: `    this.#absent.onDeleted(key, this.#revision);
    this.awaited?.noteWrite(key);`,
    attack: attack("registers", "sums"),
  },
  {
    name: "eventual-split-forgets-changes",
    mistake: "What a replica gets after it was copied is not copied again.",
    file: "src/node/eventual/replicas/replica-copy.ts",
    text: "if (this.#isAtEnd || key <= this.#copiedTo) this.#changed.add(key);",
    replacement: "if (!this.#isAtEnd && key <= this.#copiedTo) this.#changed.add(key);",
    attack: EVENTUAL,
  },
  {
    name: "eventual-split-numbers-again",
    mistake: "In a new partition a replica numbers its writes from 1 on.",
    file: "src/node/eventual/replicas/view.ts",
    text: "new StagedBatch(this.#state.vector.get(this.#state.self), this.#state.othersMerged)",
    replacement: "new StagedBatch(0, this.#state.othersMerged)",
    attack: EVENTUAL,
  },
  {
    name: "eventual-heirs-speak-early",
    mistake:
      "New replicas compare with each other while each is still being filled from the old one on its node.",
    file: "src/node/eventual/eventual-node.ts",
    text: "return replica?.isFilling === true ? undefined : replica;",
    replacement: "return replica;",
    attack: EVENTUAL,
  },
  {
    name: "eventual-old-replica-deleted-early",
    mistake:
      "A node deletes its old replicas when the new partitions are the keyspace, whether it has copied them or not.",
    file: "src/node/eventual/replicas/replica-splits.ts",
    text: "return split.isTakenOver && this.#isEach(split, (running) => running.copy.isOver);",
    replacement: "return split.isTakenOver;",
    attack: EVENTUAL,
  },
];
