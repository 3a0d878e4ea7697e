/** Mistakes in what goes over several partitions: transactions, and reads of one moment. */
import type { Attack, Mutant } from "./mutant.js";

/** Commands over several partitions alone. */
const MANY: Attack = { scenario: "transactions", options: { partitions: 4 }, seedsMax: 400 };
/** What takes several steps, by nodes that cannot hear each other for long. */
const FAR: Attack = { scenario: "far", seedsMax: 200 };
/** And these alone, of partitions on one node each, which are cut off from who asks them for as long as it asks. */
const FAR_CUTS: Attack = {
  scenario: "far",
  options: {
    nodes: 3,
    replicas: 1,
    partitions: 4,
    workloads: ["bundles"],
    faults: ["one-way", "partition", "bridge"],
  },
  seedsMax: 400,
};
/** All die in the middle of them, and what others finish reaches some long before the rest. */
const BLACKOUT: Attack = { scenario: "blackout", seedsMax: 200 };
/** Keys that come and go, in histories that are short enough to be told soon. */
const SHORT: Attack = {
  scenario: "any",
  options: { partitions: 4, workloads: ["queries"], durationMs: 3_000 },
  seedsMax: 2_000,
};

/** One connection writes data and then says that it is there; others read, far from each other. */
const PUBLICATIONS: Attack = {
  scenario: "any",
  options: { isFar: true, partitions: 4, durationMs: 3_000, workloads: ["publications"] },
  seedsMax: 200,
};
/** Two connections write their own keys and read each other's. */
const CROSSINGS: Attack = { scenario: "crossings", seedsMax: 200 };
/** One connection writes and reads the same keys, one by one and together. */
const PIPELINES: Attack = {
  scenario: "any",
  options: { partitions: 4, durationMs: 3_000, workloads: ["pipelines"] },
  seedsMax: 200,
};

/** Money moved between accounts with MULTI, and with WATCH. */
const TRANSFERS: Attack = { scenario: "transfers", seedsMax: 400 };

const SEVERAL_COMMANDS: readonly Mutant[] = [
  {
    name: "watch-without-check",
    mistake: "EXEC sends the versions of watched keys, and nobody compares them.",
    file: "src/commands/transactions/transact.ts",
    text: "(view.get(key)?.version ?? 0) === version",
    replacement: "(view.get(key)?.version ?? 0) >= 0 * version",
    attack: TRANSFERS,
  },
  {
    name: "staged-without-versions",
    mistake: "What a transaction has read is not compared again when it is committed.",
    file: "src/node/requests/transactions/transaction-parts.ts",
    text: "ANY_VERSION : draft.versionOf(key)",
    replacement: "ANY_VERSION : ANY_VERSION",
    attack: TRANSFERS,
  },
  {
    name: "staged-reads-past-own-writes",
    mistake:
      "A command in a transaction sees keys as they were before it, not as the one before has left them.",
    file: "src/commands/transactions/staged-view.ts",
    text: "if (known !== undefined || this.#entries.has(key)) return known;",
    replacement: "if (known !== undefined && known.version !== NO_VERSION) return known;",
    attack: TRANSFERS,
  },
];

const TRANSACTIONS: readonly Mutant[] = [
  {
    name: "commit-before-all-prepared",
    mistake: "A transaction is committed when the first partition has voted yes.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: 'if (votes.every((vote) => vote === "PREPARED")) return await this.#carryOut(attempt);',
    replacement: 'if (votes.some((vote) => vote === "PREPARED")) return await this.#carryOut(attempt);',
    attack: MANY,
  },
  {
    name: "moved-without-expiry",
    mistake: "A value that is renamed or copied into another partition loses its expiry on the way.",
    file: "src/commands/transactions/draft.ts",
    text: "this.#write(to, { ...entry, version: NO_VERSION });",
    replacement: "this.#write(to, { ...entry, expiresAtMs: 0, version: NO_VERSION });",
    attack: MANY,
  },
  {
    name: "locks-forgotten-on-restart",
    mistake: "What was prepared is restored from a checkpoint, but not the locks that go with it.",
    file: "src/node/partition/transactions.ts",
    text: "this.prepare({ id, participants, locked, writes, guarded });",
    replacement: "this.#prepared.set(id, { id, participants, locked, writes });",
    attack: MANY,
  },
  {
    name: "prepare-without-versions",
    mistake:
      "A partition votes yes when the keys are free, also when they have changed since they were read.",
    file: "src/node/partition/node-commands.ts",
    text: "if (version !== ANY_VERSION && view.versionOf(key) !== version)",
    replacement: "if (version < ANY_VERSION && view.versionOf(key) !== version)",
    attack: MANY,
  },
  {
    name: "write-past-locks",
    mistake: "A write does not look whether a transaction holds its key.",
    file: "src/node/partition/partition-machine.ts",
    text: '      if (this.transactions.blocks(spec, args)) return "blocked";\n',
    replacement: "",
    attack: MANY,
  },
  {
    name: "read-past-locks",
    mistake:
      "A read shows a locked key as it was before the transaction, which may be carried out elsewhere.",
    file: "src/node/requests/reads/read-runner.ts",
    text: "if (batch.isBlocked(i, this.args, machine.transactions)) return false;",
    replacement: "if (machine.transactions.blocks(spec, this.args) && batch.isPurged) return false;",
    attack: MANY,
  },
];

const CONNECTIONS: readonly Mutant[] = [
  {
    name: "write-before-own-transaction",
    mistake:
      "A write of another key does not wait for the transaction that its connection has sent before it.",
    file: "src/node/protocol/context-order.ts",
    text: "return this.#wideReads + this.#holdingWrites === 0 && !this.#isTaken(slots);",
    replacement:
      "return this.#wideReads + this.#holdingWrites === this.#slotsWrites && !this.#isTaken(slots);",
    attack: PUBLICATIONS,
  },
  {
    name: "transaction-before-own-writes",
    mistake: "A transaction does not wait for what its connection has written before it.",
    file: "src/node/requests/earlier-commands.ts",
    text: "this.#afterDecided(order, () => order.afterReads(run))",
    replacement: "order.afterReads(run)",
    attack: PUBLICATIONS,
  },
  {
    name: "transactions-out-of-order",
    mistake: "Of two transactions of one connection the later may be committed first.",
    file: "src/node/protocol/transaction-place.ts",
    text: "return previous === undefined || (company !== undefined && previous.#company === company);",
    replacement: "return previous === undefined || previous.#company !== company;",
    attack: PUBLICATIONS,
  },
  {
    name: "transaction-before-own-reads",
    mistake: "A transaction does not wait for the reads that its connection has sent before it.",
    file: "src/node/requests/earlier-commands.ts",
    text: "this.#afterDecided(order, () => order.afterReads(run))",
    replacement: "this.#afterDecided(order, run)",
    attack: CROSSINGS,
  },
  {
    name: "query-overtakes-transaction",
    mistake: "A query does not wait for a transaction that was sent before it and writes its key.",
    file: "src/node/protocol/context-order.ts",
    text: "return this.#wideWrites + this.#slotsWrites === 0;",
    replacement: "return this.#wideWrites === 0;",
    attack: PIPELINES,
  },
  {
    name: "read-before-own-transaction",
    mistake:
      "A read of another key does not wait for the transaction that its connection has sent before it.",
    file: "src/node/protocol/context-order.ts",
    text: "return wide + this.#slotsWrites === 0 && !this.#isTaken(slots);",
    replacement: "return wide === 0 && !this.#isTaken(slots);",
    attack: CROSSINGS,
  },
  {
    name: "write-before-own-mget",
    mistake: "A write of another key does not wait for the MGET that its connection has sent before it.",
    file: "src/node/requests/dispatch/command-slots.ts",
    text: "(slots.size > 1 && paths?.count !== 1)",
    replacement: "paths?.count === 2",
    attack: CROSSINGS,
  },
  {
    name: "shared-refusal-is-done",
    mistake:
      "Commands that share a transaction take it for done when it was refused for the sake of one of them.",
    file: "src/node/requests/transactions/shared-transactions.ts",
    text: "          each.resolve(outcome);",
    replacement: '          each.resolve("committed");',
    attack: MANY,
  },
];

const RECOVERY: readonly Mutant[] = [
  {
    name: "silence-is-no",
    mistake:
      "Who finishes an abandoned transaction takes a partition that does not answer for one that votes no.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: "    if (votes.includes(undefined)) return false;\n",
    replacement: "",
    attack: FAR,
  },
  {
    name: "silence-is-refusal",
    mistake: "A coordinator that cannot find out how the partitions voted says that nothing was done.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: `    if (!votes.includes("ABORTED")) throw unknownOutcome();\n`,
    replacement: "",
    attack: FAR,
  },
  {
    name: "forgotten-before-all-know",
    mistake: "A commit is forgotten when all participants were told, also when not all have confirmed it.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: "if (isTold) {\n        this.#confirmed.add(id, groups);",
    replacement: "this.#confirmed.add(id, groups);\n      if (isTold) {",
    attack: FAR,
  },
  {
    name: "finished-before-all-know",
    mistake:
      "Who finishes an abandoned transaction forgets its commit when all were told, also when not all have confirmed it.",
    file: "src/node/requests/transactions/transaction-commits.ts",
    text: "    if (!isTold || !isCommitted) return isTold;\n",
    replacement: "    if (!isCommitted) return isTold;\n",
    attack: BLACKOUT,
  },
  {
    name: "no-without-fence",
    mistake: "A partition that has voted no votes yes when the coordinator's own question comes late.",
    file: "src/node/partition/node-commands.ts",
    text: "    transactions.fence(id);\n",
    replacement: "",
    attack: FAR,
  },
  {
    name: "forgotten-is-no",
    mistake: "A partition that cannot know any more whether it has voted yes says that it has not.",
    file: "src/node/partition/node-commands.ts",
    text: 'if (transactions.fenceOf(id) !== undefined) return "FORGOTTEN";',
    replacement: 'if (transactions.fenceOf(id) !== undefined) return "ABORTED";',
    attack: FAR_CUTS,
  },
  {
    name: "forgotten-without-fence",
    mistake: "What another has finished is forgotten, and its coordinator told later that it was never done.",
    file: "src/node/partition/node-commands.ts",
    text: "    if (args.count > 2) state.transactions.fence(args.key(1));\n",
    replacement: "",
    attack: FAR_CUTS,
  },
];

const ONE_MOMENT: readonly Mutant[] = [
  {
    name: "own-reads-past-locks",
    mistake: "What is read on this node's own replicas is shown although a transaction holds it.",
    file: "src/node/requests/reads/local-reads.ts",
    text: "  if (place.hasLocks && place.replica.machine.transactions.holderOf(key) !== undefined) return NOT_HERE;\n",
    replacement: "",
    attack: MANY,
  },
  {
    name: "absent-is-absent",
    mistake: "A key that is not there now is taken for one that was not there at the moment of the read.",
    file: "src/node/requests/reads/local-reads.ts",
    text: "if (entry === undefined) return view.isAbsentSince(key, floor) ? undefined : NOT_HERE;",
    replacement: "if (entry === undefined) return undefined;",
    attack: SHORT,
  },
  {
    name: "reads-side-by-side",
    mistake:
      "What replicas here hold is shown together, also when a part of it has changed since the read came.",
    file: "src/node/requests/reads/local-reads.ts",
    text: "return entry.version <= floor ? entry : NOT_HERE;",
    replacement: "return entry;",
    attack: MANY,
  },
  {
    name: "unchanged-since-the-answer",
    mistake:
      "A partition's values are taken for unchanged since its own answer, not since before the question.",
    file: "src/node/requests/reads/snapshot-reads.ts",
    text: "const changed = this.#parts.filter((part) => part !== held && part.changedAt > part.floor);",
    replacement:
      "const changed = this.#parts.filter((part) => part !== held && part.changedAt > part.revision);",
    attack: MANY,
  },
  {
    name: "deletes-not-noted",
    mistake: "A key that is not there is taken for one that never was: nobody notes when it was deleted.",
    file: "src/node/partition/store-view.ts",
    text: "    this.#absent.onDeleted(key, this.#revision);",
    replacement: "",
    attack: SHORT,
  },
];

export const TRANSACTION_MUTANTS: readonly Mutant[] = [
  ...SEVERAL_COMMANDS,
  ...TRANSACTIONS,
  ...CONNECTIONS,
  ...RECOVERY,
  ...ONE_MOMENT,
];
