/** All workloads, by the names that `--workloads` takes. */
import { Backups } from "./backups.js";
import { BlockedClients } from "./blocked/blocked-clients.js";
import { Bundles } from "./bundles.js";
import { Collections, type CollectionsSettings } from "./collections/collections.js";
import { RULES } from "./collections/rules.js";
import { Streams } from "./collections/streams.js";
import { Counters } from "./counters.js";
import { Crossings } from "./crossings.js";
import { Documents } from "./documents.js";
import { EventualCounters } from "./eventual-counters.js";
import { EventualDeletes } from "./eventual-deletes.js";
import { EventualExpiring } from "./eventual-expiring.js";
import { EventualHomes } from "./eventual-homes.js";
import { EventualPipelines } from "./eventual-pipelines.js";
import { EventualRaces } from "./eventual-races.js";
import { EventualRepairs } from "./eventual-repairs.js";
import { EventualStalls } from "./eventual-stalls.js";
import { EventualWrites } from "./eventual-writes.js";
import { Expiring } from "./expiring.js";
import { Fleeting } from "./fleeting.js";
import { Formulas } from "./formulas.js";
import { Handoffs } from "./handoffs.js";
import { Keyspaces } from "./keyspaces.js";
import { Levels } from "./levels.js";
import { LibraryMethods } from "./library.js";
import { Listings } from "./listings.js";
import { Messages } from "./messages.js";
import { Operators } from "./operators/operators.js";
import { Overlaps } from "./overlaps.js";
import { OwnWrites } from "./own-writes.js";
import { Paces } from "./paces.js";
import { Pipelines } from "./pipelines.js";
import { Publications } from "./publications.js";
import { Queries } from "./queries.js";
import { Registers } from "./registers.js";
import { Repeats } from "./repeats.js";
import { ReplicaCounts } from "./replica-counts.js";
import { EventualScans, Scans } from "./scans.js";
import { type QueueHabits, WorkQueues } from "./scripts/work-queues.js";
import { Splits } from "./splits.js";
import { Sums } from "./sums.js";
import { Swaps } from "./swaps.js";
import { ManyKeys } from "./transactions.js";
import { Transfers } from "./transfers.js";
import type { SimWorkload } from "./workload.js";

export interface WorkloadSettings {
  readonly replicas: number;
  readonly mayLoseData: boolean;
  /** That are to strike. */
  readonly faults: readonly unknown[];
}

export interface WorkloadKind {
  readonly name: string;
  /** It looks at what lies on the modelled disks. */
  readonly needsModel?: true;
  /** Only where it is asked for, by name. */
  readonly isSpecial?: true;
  /** It works in an eventual keyspace; only where it is asked for by name. */
  readonly isEventual?: true;
  make(settings: WorkloadSettings): SimWorkload;
}

const collections = (settings: CollectionsSettings): WorkloadKind => ({
  name: settings.name,
  isSpecial: true,
  make: () => new Collections(settings),
});
const workQueues = (name: string, habits: QueueHabits): WorkloadKind => ({
  name,
  isSpecial: true,
  make: () => new WorkQueues(name, habits),
});
const types = Object.values(RULES);
/** Keyspaces of fewer replicas than that may be lost with a disk. */
const replicasMin = ({ mayLoseData }: WorkloadSettings): number => (mayLoseData ? 3 : 1);

export const ALL_WORKLOADS: readonly WorkloadKind[] = [
  { name: "levels", needsModel: true, make: ({ replicas }) => new Levels(replicas) },
  { name: "registers", make: () => new Registers() },
  { name: "counters", make: () => new Counters() },
  { name: "swaps", make: () => new Swaps() },
  { name: "expiring", make: () => new Expiring() },
  { name: "formulas", make: () => new Formulas() },
  { name: "transactions", make: () => new ManyKeys() },
  { name: "pipelines", make: () => new Pipelines() },
  { name: "queries", make: () => new Queries() },
  { name: "repeats", make: () => new Repeats() },
  { name: "sums", make: () => new Sums() },
  { name: "scans", make: () => new Scans() },
  { name: "library", make: () => new LibraryMethods() },
  { name: "documents", make: () => new Documents() },
  { name: "fleeting", isSpecial: true, make: () => new Fleeting() },
  { name: "bundles", isSpecial: true, make: () => new Bundles() },
  { name: "splits", isSpecial: true, make: () => new Splits("strong") },
  { name: "backups", isSpecial: true, make: () => new Backups() },
  { name: "transfers", isSpecial: true, make: () => new Transfers() },
  { name: "listings", isSpecial: true, make: () => new Listings() },
  { name: "publications", isSpecial: true, make: () => new Publications() },
  { name: "handoffs", isSpecial: true, make: () => new Handoffs() },
  { name: "overlaps", isSpecial: true, make: () => new Overlaps() },
  { name: "crossings", isSpecial: true, make: () => new Crossings() },
  { name: "own-writes", isSpecial: true, make: () => new OwnWrites("own-writes") },
  { name: "messages", isSpecial: true, make: () => new Messages() },
  workQueues("scripts", { plain: "on declared keys", hasSlowScripts: true }),
  workQueues("script-order", { plain: "on all keys", hasSlowScripts: true }),
  workQueues("quick-scripts", { plain: "on all keys", hasSlowScripts: false }),
  ...Object.entries(RULES).map(([name, rules]) => collections({ name, types: [rules] })),
  collections({ name: "collection-backups", types, typesMax: 2, takesBackups: true }),
  collections({ name: "huge-collections", types, typesMax: 1, isHuge: true, takesBackups: true }),
  collections({ name: "scripted-collections", types, typesMax: 2, hasScripts: true, takesBackups: true }),
  { name: "streams", isSpecial: true, make: () => new Streams() },
  { name: "blocked", isSpecial: true, make: () => new BlockedClients() },
  { name: "eventual-writes", isEventual: true, make: () => new EventualWrites() },
  { name: "eventual-homes", isEventual: true, make: () => new EventualHomes() },
  { name: "eventual-counters", isEventual: true, make: () => new EventualCounters() },
  { name: "eventual-deletes", isEventual: true, make: () => new EventualDeletes() },
  { name: "eventual-expiring", isEventual: true, make: () => new EventualExpiring() },
  { name: "eventual-scans", isEventual: true, isSpecial: true, make: () => new EventualScans() },
  { name: "eventual-splits", isEventual: true, isSpecial: true, make: () => new Splits("eventual") },
  { name: "eventual-pipelines", isEventual: true, isSpecial: true, make: () => new EventualPipelines() },
  { name: "eventual-races", isEventual: true, isSpecial: true, make: () => new EventualRaces() },
  { name: "eventual-repairs", isEventual: true, isSpecial: true, make: () => new EventualRepairs() },
  { name: "eventual-stalls", isEventual: true, isSpecial: true, make: () => new EventualStalls() },
  {
    name: "eventual-own-writes",
    isEventual: true,
    isSpecial: true,
    make: () => new OwnWrites("eventual-own-writes"),
  },
  {
    name: "eventual-trickle",
    isEventual: true,
    isSpecial: true,
    make: () => new OwnWrites("eventual-trickle"),
  },
  { name: "keyspaces", make: (settings) => new Keyspaces(replicasMin(settings)) },
  { name: "replica-counts", isSpecial: true, make: (settings) => new ReplicaCounts(replicasMin(settings)) },
  {
    name: "operators",
    isSpecial: true,
    make: (settings) => new Operators(replicasMin(settings), settings.faults.length === 0),
  },
  { name: "paces", isSpecial: true, make: () => new Paces() },
];
