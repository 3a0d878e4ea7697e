/** Mistakes in the order of a connection to a node that has no replica of its keys. */
import type { Attack, Mutant } from "./mutant.js";

/** With one replica most commands go through lanes, and lives are quick. */
const ONE_REPLICA = { storage: "model", nodes: 4, replicas: 1, faults: ["delay"] } as const;
const LANES: Attack = {
  scenario: "lanes",
  options: { ...ONE_REPLICA, workloads: ["pipelines"], durationMs: 2_000 },
  seedsMax: 400,
};
const LOCKED: Attack = { ...LANES, options: { ...LANES.options, workloads: ["handoffs"] } };
const SPLITTING: Attack = {
  scenario: "lanes-splits",
  options: { ...ONE_REPLICA, workloads: ["pipelines", "splits"], durationMs: 3_000 },
  seedsMax: 400,
};
const EVENTUAL: Attack = { scenario: "eventual-runs", options: { storage: "model" }, seedsMax: 200 };

export const LANE_MUTANTS: readonly Mutant[] = [
  {
    name: "lane-read-past-write",
    mistake: "A read is asked of the leader while a write before it may not be committed.",
    file: "src/node/requests/lanes/partition-lanes.ts",
    text: "isDecided(order.openWrite(this.#reader.group))",
    replacement: "isDecided(0 * order.openWrite(this.#reader.group))",
    attack: LANES,
  },
  {
    name: "lane-run-past-read",
    mistake: "A run leaves while the leader is still asked for a read before it.",
    file: "src/node/requests/lanes/lane.ts",
    text: "else if (this.#reads === 0) this.#sendRun(joining);",
    replacement: "else if (this.#reads >= 0) this.#sendRun(joining);",
    attack: LANES,
  },
  {
    name: "lane-write-past-read",
    mistake: "The same, of a write by itself.",
    file: "src/node/requests/lanes/lane.ts",
    text: "this.#mayRead() : this.#reads === 0",
    replacement: "this.#mayRead() : this.#reads >= 0",
    attack: LANES,
  },
  {
    name: "left-out-alone",
    mistake: "The commands behind a read that is left out of its batch are carried out.",
    file: "src/node/partition/logged-read.ts",
    text: "this.#followers = loggedReadIn(logged).followers;",
    replacement: "this.#followers = 0 * loggedReadIn(logged).followers;",
    attack: LOCKED,
  },
  {
    name: "logged-read-past-lock",
    mistake: "A read in the log looks past the lock of a transaction.",
    file: "src/node/partition/logged-read.ts",
    text: "if (transactions.blocks(spec, args)) return LEFT_OUT;",
    replacement: "if (transactions.blocks(spec, args) && transactions.isClosed) return LEFT_OUT;",
    attack: LOCKED,
  },
  {
    name: "several-past-lane",
    mistake: "A command over several partitions waits for no command that is in a lane.",
    file: "src/node/requests/earlier-commands.ts",
    text: "order.inLanes.whenEnded(run);",
    replacement: "run();",
    attack: LANES,
  },
  {
    name: "lane-moved-first",
    mistake: "After a split, what has waited in a lane goes on before what had left it.",
    file: "src/node/requests/lanes/partition-lanes.ts",
    text: "return [...left, ...waiting];",
    replacement: "return [...waiting, ...left];",
    attack: SPLITTING,
  },
  {
    name: "run-read-again-behind-write",
    mistake:
      "When the answer to a run is lost, each read is asked for again, also one that a write of its key follows.",
    file: "src/node/eventual/commands/partition-run.ts",
    text: "i > (lastWrites.get(key) ?? -1)",
    replacement: "i > Math.min(lastWrites.get(key) ?? -1, -1)",
    attack: EVENTUAL,
  },
];
