/** Mistakes in how scripts share rounds, and in the pages that they change. */
import type { Attack, Mutant } from "./mutant.js";

const QUEUES: Attack = { scenario: "scripts", seedsMax: 100 };
/** Plain commands on keys that scripts have not declared. */
const ORDER: Attack = { scenario: "scripts", options: { workloads: ["script-order"] }, seedsMax: 100 };
const SHIPMENTS: Attack = { scenario: "shipments", seedsMax: 300 };
const LISTINGS: Attack = { scenario: "listings", seedsMax: 200 };
const NUMBERED: Attack = { scenario: "library-mixed", seedsMax: 200 };
/** A repeat comes to a node whose replicas lag. */
const LAGGING: Attack = {
  scenario: "library-mixed",
  options: { nodes: 3, replicas: 3, faults: ["one-way", "delay", "slow-disk"] },
  seedsMax: 600,
};

export const SCRIPT_MUTANTS: readonly Mutant[] = [
  {
    name: "write-passes-guard",
    mistake: "A plain command makes a key while a transaction that has listed such keys is under way.",
    file: "src/node/partition/transactions.ts",
    text: "(!isRead && this.guardOf(key) !== undefined)",
    replacement: '(!isRead && this.guardOf(key) === "")',
    attack: LISTINGS,
  },
  {
    name: "transaction-passes-guard",
    mistake: "A transaction makes a key while another that has listed such keys is under way.",
    file: "src/node/partition/node-commands.ts",
    text: "writes.hasKey((key) => (transactions.guardOf(key) ?? holder) !== holder)",
    replacement: 'writes.hasKey((key) => transactions.guardOf(key) === "")',
    attack: LISTINGS,
  },
  {
    name: "listing-passes-prepared",
    mistake: "Keys are listed without those of a transaction that is committed, and not carried out yet.",
    file: "src/node/partition/transactions.ts",
    text: "return !isRead || this.awaitedByListings.length > 0;",
    replacement: "return !isRead || (this.#guards.size === 0 && this.awaitedByListings.length > 0);",
    attack: LISTINGS,
  },
  {
    name: "read-only-script-unconfirmed",
    mistake:
      "A script that writes nothing is answered from this node's replicas, however far they are behind.",
    file: "src/node/requests/transactions/transaction-round.ts",
    text: "return keys.every(isCurrent) ?",
    replacement: "return keys.every(isCurrent) || keys.length > 0 ?",
    attack: QUEUES,
  },
  {
    name: "one-step-without-check",
    mistake: "A transaction of one partition is carried out without a look at versions and locks.",
    file: "src/node/partition/node-commands.ts",
    text: "    if (obstacle !== undefined) return obstacle;\n    part.writes",
    replacement: '    if (obstacle === "FULL") return obstacle;\n    part.writes',
    attack: QUEUES,
  },
  {
    name: "round-blind-to-earlier-scripts",
    mistake: "A script of a round sees a key as it was read, not as the script before it has left it.",
    file: "src/commands/transactions/draft.ts",
    text: "return this.#written.has(key) ? this.#written.get(key)",
    replacement: "return this.#written.has(key) && !this.#read.has(key) ? this.#written.get(key)",
    attack: QUEUES,
  },
  {
    name: "patch-drops-kept-pages",
    mistake: "A page that a script has replaced goes with all below it, which the new page still leads to.",
    file: "src/collections/page-patch.ts",
    text: "(child === undefined ? droppedTrees : dropped).push(page);",
    replacement: "droppedTrees.push(page);",
    attack: QUEUES,
  },
  {
    name: "read-overtakes-script",
    mistake: "A read does not wait for a script before it on its connection, which may write its key.",
    file: "src/node/protocol/context-order.ts",
    text: '(this.#scripts > 0 && kind !== "script")',
    replacement: '(this.#scripts > 0 && kind !== "script" && kind !== "read")',
    attack: ORDER,
  },
  {
    name: "between-scripts-by-itself",
    mistake: "A command between two scripts starts when they do, and not as one of them.",
    file: "src/node/protocol/context-order.ts",
    text: "      this.#count(kind, 1);\n      if (kind === next.kind) next.start();\n      else next.startAsScript?.();",
    replacement: "      this.#count(next.kind, 1);\n      next.start();",
    attack: ORDER,
  },
  {
    name: "mixed-command-by-itself",
    mistake:
      "A plain command of a connection that shares whole rounds counts as a script, and starts as what it is.",
    file: "src/node/requests/dispatch/command-dispatch.ts",
    text: "order)) this.#starter.startAsScript(keepCommand(command));",
    replacement: 'order)) (order.change("script", kind), this.#starter.start(keepCommand(command)));',
    attack: ORDER,
  },
  {
    name: "shared-write-not-remembered",
    mistake: "A numbered write that shares a commit leaves no reply in its partition.",
    file: "src/node/requests/transactions/transaction-parts.ts",
    text: "for (const reply of replies.of(key))",
    replacement: 'for (const reply of replies.of(""))',
    attack: NUMBERED,
  },
  {
    name: "shared-repeat-unchecked",
    mistake: "A partition trusts the coordinator's replica to know the repeats among numbered writes.",
    file: "src/node/partition/node-commands.ts",
    text: "if (repeats !== undefined) return repeats;",
    replacement: "if (repeats !== undefined && checks.length === 0) return repeats;",
    attack: LAGGING,
  },
  {
    name: "version-of-a-draft",
    mistake: "KV.GET shares a commit for a client that reads the version, which a key has only afterwards.",
    file: "src/node/requests/dispatch/script-company.ts",
    text: "if (!tellsVersions && onlyTellsVersion",
    replacement: "if (tellsVersions !== undefined && onlyTellsVersion",
    attack: NUMBERED,
  },
  {
    name: "shipment-not-withdrawn",
    mistake: "A shipment that has no answer is taken not to have been carried out.",
    file: "src/node/requests/shipping/shipper.ts",
    text: "await withdraw(this.#parts, session, shipment, sentMs)",
    replacement:
      'await (shipment.keys.length > 0 ? "declined" : withdraw(this.#parts, session, shipment, sentMs))',
    attack: SHIPMENTS,
  },
  {
    name: "withdrawal-passes-lock",
    mistake: "A shipment is withdrawn although its partitions have voted for it.",
    file: "src/node/partition/withdraw-command.ts",
    text: "if (isPrepared || transactions.isClosed)",
    replacement: "if (isPrepared && transactions.isClosed)",
    attack: SHIPMENTS,
  },
  {
    name: "withdrawal-takes-no-number",
    mistake: "A shipment counts as withdrawn, and can still be committed.",
    file: "src/node/partition/withdraw-command.ts",
    text: "    rememberCommitted(sessions, write, null);",
    replacement: "    if (write.sequence < 0) rememberCommitted(sessions, write, null);",
    attack: SHIPMENTS,
  },
  {
    name: "shipment-overtaken",
    mistake: "Later transactions of a connection do not wait for its shipment.",
    file: "src/node/requests/transactions/transaction-queue.ts",
    text: "for (const { sender } of chain) senders",
    replacement: "for (const { sender } of chain.slice(1, 1)) senders",
    attack: SHIPMENTS,
  },
];
