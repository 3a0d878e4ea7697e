/** Which tests there are, how they are run, and which of them `npm test` leaves to `npm test -- --all`. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { SetupError } from "./setup.mjs";
import { listFiles } from "./source.mjs";

/** Simulated clusters make much garbage that dies young. */
const FOR_SIMULATIONS = ["--single-threaded-gc", "--min-semi-space-size=32", "--max-semi-space-size=64"];
/** In a process that lives for a minute, compiling is a third of the work: with less inlining all takes a tenth less. */
const FOR_SHORT_TESTS = [...FOR_SIMULATIONS, "--max-inlined-bytecode-size-cumulative=300"];

/**
 * By folder. What a process loads and compiles for one file serves the next. Those of users' programs run what users install
 * (`ofPackage`).
 */
export const SUITES = [
  // One process more than cores: some files wait for processes that they start.
  { name: "unit", folders: ["test/unit"], concurrency: 3, filesPerProcess: 25, nodeFlags: FOR_SHORT_TESTS },
  { name: "contract", folders: ["test/contract"], concurrency: 2 },
  {
    name: "simulation",
    folders: ["sim", "test/sim"],
    concurrency: 2,
    filesPerProcess: 3,
    nodeFlags: FOR_SIMULATIONS,
  },
  // They install and compile, which takes all that processors and disk have: nodes beside them would miss their deadlines.
  { name: "setup", folders: ["test/setup"], concurrency: 2 },
  // Much of it is waiting: for elections, expiry, processes that start. The long ones keep whole clusters busy.
  {
    name: "integration",
    folders: ["test/integration", "test/apps", "test/compat"],
    concurrency: 3,
    concurrencyOfAll: 2,
    ofPackage: true,
  },
];

const filesIn = (folder, names) => names.map((name) => `test/${folder}/${name}.test.ts`);

/** They mostly try more seeds, more faults or more clients of what other files try, too. */
const LONG = [
  ...filesIn("unit/node", ["bad-peer", "compute-moment", "edge-arguments", "replication/catch-up"]),
  ...filesIn("unit", ["cli/load/load", "commands/json/work", "node/cluster/formation/bootstrap-lives"]),
  ...filesIn("unit", ["scripts/engine", "node/sizes"]),
  ...filesIn("unit/node", ["requests/transactions/heavy-transactions", "replication/reserve"]),
  ...filesIn("unit", [
    "client/thread",
    "client/connection-settings",
    "node/homes",
    "node/partition/precomputation",
  ]),
  ...filesIn("unit/tools", ["build", "test-run"]),
  ...filesIn("contract", ["log-and-engine-crash", "storage-engine-lmdb-crash"]),
  ...filesIn("sim", ["regressions", "eventual", "command", "mutants", "scenarios"]),
  // Large values, collections and replies.
  ...filesIn("unit/commands/collections", ["reply-size", "cost"]),
  ...filesIn("unit", ["cli/export/export", "scripts/steps", "node/requests/reads/large-replies"]),
  ...filesIn("unit/commands/collections", ["repeats", "scan-items"]),
  ...filesIn("unit", ["cli/load/collection-parts", "node/cluster/splits/sent-collections"]),
  ...filesIn("unit", ["cli/load/redis-files", "node/requests/long-replies/long-replies"]),
  ...filesIn("unit/node", ["preloading/dry-run", "requests/dispatch/walked-values"]),
  ...filesIn("integration", ["long-ranges", "memory-limit"]),
  // Many random cases.
  ...filesIn("unit", ["eventual/counter", "commands/transactions/draft", "node/eventual/links/links"]),
  // Long stories of simulated clusters.
  ...filesIn("unit/node", [
    "starts",
    "moves",
    "split-clients",
    "replication/slow-checkpoints",
    "backup/cluster",
  ]),
  ...filesIn("unit/node/cluster", ["splits/partition-copy", "formation/rebuild"]),
  ...filesIn("unit/node/requests/transactions", ["long-locks", "listings", "slow-commits"]),
  ...filesIn("unit/node", [
    "catch-up",
    "replication/log-trimming",
    "replication/backlog",
    "cluster/congestion",
  ]),
  ...filesIn("unit/node/requests", ["shipping/shipments", "shipping/withdrawal"]),
  ...filesIn("unit/node/requests", ["starvation", "dispatch/between-scripts"]),
  // Installing and starting.
  ...filesIn("setup", ["git-install", "fresh-clone"]),
  ...filesIn("integration", ["deploy", "examples", "other-programs", "bad-start"]),
  ...filesIn("integration", ["npm-parent", "member-flags", "bench", "monitoring"]),
  // Changes of the cluster, on real processes.
  ...filesIn("integration", ["join", "split", "recover", "encrypted-peers"]),
  // Faults under load.
  ...filesIn("integration/faults", [
    "kill-leader",
    "catch-up",
    "kill-all",
    "kill-during-load",
    "disk-full",
    "rolling-restart",
    "hand-over",
    "lost-disk",
    "disk-failure",
    "paused-node",
    "kill-in-checkpoint",
    "replay-reads",
  ]),
  ...filesIn("apps", ["queue-survives"]),
  ...filesIn("integration", [
    "torture",
    "workload",
    "grow-and-shrink",
    "exactly-once",
    "placement",
    "move-streams",
  ]),
  ...filesIn("compat", ["data", "interface", "rolling-upgrade", "first-secret", "backups"]),
  ...filesIn("integration", ["backup", "hanging-backup", "linked-directories"]),
  // Clients and commands.
  ...filesIn("integration", [
    "dashboard-actions",
    "cluster-clients",
    "differential-cluster",
    "differential-events",
    "differential-types",
    "differential-blocking",
    "watch-keyspaces",
    "watch-absent-keys",
  ]),
  ...filesIn("integration", [
    "command-line",
    "shell-documents",
    "shell-servers",
    "load-memory",
    "system4",
    "databases",
  ]),
  ...filesIn("integration", [
    "dashboard",
    "differential-large",
    "load-routes",
    "import-redis",
    "import-slots",
  ]),
  ...filesIn("integration", ["eventual-keyspaces", "eventual-surfaces"]),
  ...filesIn("integration", ["cluster-secret", "rotate-secret", "client-tls", "users", "user-command"]),
];

/** Of the others, these take longest. */
const SLOW = [
  ...filesIn("contract", ["storage-engine-lmdb"]),
  ...filesIn("sim", ["smoke"]),
  ...filesIn("integration", ["differential", "faults/kill-any-node"]),
  ...filesIn("apps", ["apps"]),
  ...filesIn("unit", ["client/start-node"]),
];

/** They begin: else one of them would run alone at the end. */
const FIRST = [...LONG, ...SLOW];

/**
 * The compiled tests of a suite, as long as their source exists.
 *
 * @param {{ words: string[], isAll: boolean }} wanted with words, those whose path has one, long or not
 */
export function testFiles(root, { folders }, { words, isAll }) {
  const gone = FIRST.find((path) => !existsSync(join(root, path)));
  if (gone !== undefined) throw new SetupError(`tools/lib/suites.mjs names ${gone}, which is not there.`);
  const isWanted = (path) =>
    words.length === 0 ? isAll || !LONG.includes(path) : words.some((word) => path.includes(word));
  return folders
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => listFiles(root, folder))
    .filter((path) => path.endsWith(".test.ts") && isWanted(path))
    .sort((a, b) => Number(FIRST.includes(b)) - Number(FIRST.includes(a)))
    .map((path) => join(root, "dist", path.replace(/\.ts$/, ".js")));
}

/** Whether a compiled test is to have a process of its own. */
export const takesLong = (file) =>
  FIRST.some((path) => file.replaceAll("\\", "/").endsWith(path.replace(/\.ts$/, ".js")));

export const LONG_FILES = LONG.length;
