/** Named sets of what is fixed, so that seeds vary the rest. */

import { DISK_FAULTS } from "../faults/disk-faults.js";
import { EVENTUAL_FAULTS } from "../faults/eventual-faults.js";
import { ALL_FAULTS } from "../faults/faults.js";
import { MOVE_FAULTS } from "../faults/move-faults.js";
import { HALF_CONNECT, NETWORK_FAULTS } from "../faults/network-faults.js";
import { CLOCK_FAULTS, PROCESS_FAULTS, STALLED_STOP } from "../faults/process-faults.js";
import { ALL_WORKLOADS } from "../workloads/all.js";
import type { SimulationOptions } from "./plan.js";

export interface Scenario {
  readonly about: string;
  readonly options: Partial<SimulationOptions>;
}

const namesOf = (faults: readonly { readonly name: string }[]): string[] => faults.map(({ name }) => name);

const EVENTUAL = ALL_WORKLOADS.filter(
  ({ isEventual, isSpecial }) => isEventual === true && isSpecial !== true,
);
/** A stalled stop is aimed at the writers of strong keyspaces. */
const FAULTS_OF_EVENTUAL = ALL_FAULTS.filter((fault) => fault !== STALLED_STOP && fault !== HALF_CONNECT);
const THREE_HOURS_MS = 3 * 3_600_000;
const TYPES = ["hashes", "lists", "sets", "sorted-sets"];
const MOVES: Partial<SimulationOptions> = {
  nodes: 5,
  replicas: 3,
  faults: [...namesOf(MOVE_FAULTS), "crash", "stop", "pause", "lose-disk", "partition", "delay"],
};
const SPLIT_FAULTS = [
  "crash",
  "crash-all",
  "stop",
  "pause",
  "lose-disk",
  "partition",
  "one-way",
  "delay",
  "drain",
];
const SPLITS: Partial<SimulationOptions> = { partitions: 2, durationMs: 6_000, faults: SPLIT_FAULTS };
const LIBRARY_MIXED: Partial<SimulationOptions> = {
  workloads: ["library"],
  clients: "library",
  mixesEagerly: true,
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  any: { about: "everything is drawn from the seed", options: {} },
  calm: { about: "no faults at all", options: { faults: [] } },
  network: { about: "network faults alone", options: { faults: namesOf(NETWORK_FAULTS) } },
  congestion: {
    about: "heartbeats and answers wait behind large frames, while nodes and connections fail",
    options: { nodes: 3, faults: ["congest", "crash", "pause", "partition", "one-way"] },
  },
  reconnects: {
    about: "nodes hear peers that they cannot answer yet",
    options: { faults: ["half-connect", "crash", "reset"] },
  },
  crashes: { about: "processes die, stop and stand still", options: { faults: namesOf(PROCESS_FAULTS) } },
  stops: {
    about: "nodes are stopped with commands under way, and must give them up",
    options: {
      durationMs: 6_000,
      clients: "nodes",
      faults: ["stalled-stop"],
      workloads: ["pipelines", "registers", "bundles", "counters"],
    },
  },
  disks: {
    about: "disks that are slow, full, failing, damaged or gone, and crashes, on real files",
    options: {
      faults: [...namesOf(DISK_FAULTS), "crash", "crash-all"],
      storage: "files",
      nodes: 3,
      replicas: 3,
    },
  },
  clocks: {
    about: "clocks that jump, drift and disagree, and expiring keys",
    options: {
      faults: namesOf(CLOCK_FAULTS),
      skewMs: 5_000,
      workloads: ["expiring", "registers", "repeats", "transactions"],
    },
  },
  "clocks-ahead": {
    about: "all clocks are minutes ahead for a while, and expiring keys",
    options: {
      faults: ["clocks-ahead", "crash", "stop"],
      skewMs: 100,
      durationMs: 16_000,
      workloads: ["expiring", "registers", "fleeting"],
    },
  },
  "catching-up": {
    about: "nodes that hear nothing for a while, and catch up while their clients go on without waiting",
    options: {
      nodes: 3,
      replicas: 3,
      partitions: 2,
      durationMs: 6_000,
      faults: ["one-way", "delay", "slow-disk"],
      workloads: ["pipelines", "registers"],
    },
  },
  moves: {
    about: "members are drained and taken back, or replaced, while processes die and networks break",
    options: MOVES,
  },
  splits: {
    about: "keyspaces get more partitions while processes die, networks break and members are drained",
    options: {
      partitions: 2,
      faults: SPLIT_FAULTS,
      workloads: [
        "splits",
        "registers",
        "counters",
        "transactions",
        "repeats",
        "scans",
        "expiring",
        "pipelines",
        "keyspaces",
        "sums",
      ],
    },
  },
  backups: {
    about:
      "backups and restores while processes die, networks break, partitions move and keyspaces are split",
    options: {
      partitions: 3,
      faults: SPLIT_FAULTS,
      workloads: ["backups", "transactions", "registers", "splits"],
    },
  },
  operators: {
    about: "drops, creates, splits and restores of one keyspace race, while it is in use and processes die",
    options: { workloads: ["operators"], faults: ["crash", "stop", "pause", "delay"], durationMs: 5_000 },
  },
  joins: {
    about: "nodes join while processes die, disks are lost and networks break",
    options: {
      newcomers: 2,
      faults: [
        "crash",
        "crash-loop",
        "crash-all",
        "stop",
        "pause",
        "lose-disk",
        "partition",
        "one-way",
        "reset",
        "delay",
      ],
    },
  },
  reshaped: {
    about: "short lives in which a node joins, others leave, and replicas and partitions change in number",
    options: {
      newcomers: 1,
      durationMs: 3_000,
      pauseMs: 150,
      faults: [...SPLIT_FAULTS, "drain-by-turns", "leave"],
      workloads: ["replica-counts", "splits", "registers", "transactions", "repeats", "expiring"],
    },
  },
  paces: {
    about: "moves and splits of both kinds of keyspaces, whose pace changes meanwhile",
    options: {
      newcomers: 1,
      durationMs: 4_000,
      reads: "quorum",
      faults: ["move", "drain", "crash", "stop", "lose-disk", "partition", "late"],
      workloads: ["paces", "splits", "registers", "transactions", "eventual-splits", "eventual-counters"],
    },
  },
  single: { about: "one node alone", options: { nodes: 1 } },
  five: { about: "five nodes, five replicas", options: { nodes: 5, replicas: 5 } },
  transfers: {
    about: "MULTI and WATCH over several partitions, under faults",
    options: { partitions: 4, durationMs: 3_000, workloads: ["transfers"], clients: "nodes" },
  },
  scripts: {
    about: "work queues of Lua scripts over several partitions and large collections, under all faults",
    options: { partitions: 4, durationMs: 4_000, workloads: ["scripts"] },
  },
  "scripts-moves": {
    about: "the same on five nodes with three replicas, while partitions move",
    options: { ...MOVES, partitions: 4, durationMs: 6_000, workloads: ["scripts"] },
  },
  "scripts-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, workloads: ["scripts", "splits"] },
  },
  shipments: {
    about: "quick scripts, which nodes ship to one of them, while that dies or their connections to it fail",
    options: {
      partitions: 4,
      durationMs: 4_000,
      pauseMs: 5,
      workloads: ["quick-scripts"],
      faults: ["crash", "stop", "pause", "one-way", "flap", "reset", "delay"],
    },
  },
  "shipments-far": {
    about: "the same between nodes far from each other, which stretch their times for that",
    options: {
      isFar: true,
      nodes: 3,
      partitions: 4,
      workloads: ["quick-scripts", "bundles"],
      faults: ["crash", "stop", "pause", "partition", "one-way", "flap", "reset", "delay", "slow-disk"],
    },
  },
  listings: {
    about: "scripts and transactions that list keys, while others make and delete these, under all faults",
    options: { partitions: 4, durationMs: 4_000, workloads: ["listings"], clients: "nodes" },
  },
  "listings-moves": {
    about: "the same on five nodes with three replicas, while partitions move",
    options: { ...MOVES, partitions: 4, durationMs: 6_000, workloads: ["listings"], clients: "nodes" },
  },
  "listings-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, workloads: ["listings", "splits"], clients: "nodes" },
  },
  collections: {
    about: "hashes, lists, sets and sorted sets, small and with pages, under all faults",
    options: { durationMs: 4_000, workloads: TYPES },
  },
  "collections-scripts": {
    about: "the same commands, several to a script, beside plain ones and backups",
    options: { durationMs: 4_000, pauseMs: 50, workloads: ["scripted-collections"] },
  },
  streams: {
    about: "a stream with consumer groups, under all faults",
    options: { durationMs: 4_000, workloads: ["streams"] },
  },
  "collections-moves": {
    about: "all five types on five nodes with three replicas, while partitions move",
    options: { ...MOVES, durationMs: 6_000, pauseMs: 80, workloads: [...TYPES, "streams"] },
  },
  "collections-splits": {
    about: "all five types while the keyspace gets more partitions",
    options: { ...SPLITS, pauseMs: 80, workloads: [...TYPES, "streams", "splits"] },
  },
  "collections-backups": {
    about: "backups and restores of collections that change, while the keyspace gets more partitions",
    options: { ...SPLITS, pauseMs: 60, workloads: ["collection-backups", "streams", "splits"] },
  },
  "collections-huge": {
    about: "the same with collections that travel in several parts",
    options: { ...SPLITS, durationMs: 4_000, storage: "model", workloads: ["huge-collections", "splits"] },
  },
  blocked: {
    about: "clients that wait in BLPOP, BLMOVE, BZPOPMIN and XREADGROUP, under all faults",
    options: { durationMs: 4_000, workloads: ["blocked"] },
  },
  "blocked-moves": {
    about: "the same on five nodes with three replicas, while partitions move",
    options: { ...MOVES, durationMs: 6_000, workloads: ["blocked"] },
  },
  "blocked-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, workloads: ["blocked", "splits"] },
  },
  transactions: {
    about: "commands over several partitions",
    options: { workloads: ["transactions", "queries", "formulas", "sums"] },
  },
  far: {
    about:
      "nodes far from each other, faults that last: what takes several steps is mostly in the middle of them",
    options: {
      isFar: true,
      nodes: 3,
      partitions: 4,
      workloads: ["bundles", "registers"],
      faults: ["partition", "bridge", "one-way", "flap", "reset", "delay", "crash", "stop", "pause"],
    },
  },
  blackout: {
    about:
      "as far, and once all nodes die and come back one by one, on bad lines: others finish what was begun",
    options: {
      isFar: true,
      durationMs: 16_000,
      nodes: 3,
      replicas: 1,
      partitions: 4,
      workloads: ["bundles"],
      faults: ["blackout"],
      only: [1],
    },
  },
  sessions: {
    about: "clients that repeat their writes",
    options: { workloads: ["repeats", "pipelines", "counters", "swaps"] },
  },
  budgets: {
    about: "pipelines whose batches stop after a few commands, as those on large values do, under all faults",
    options: {
      batchBudgetBytes: 8,
      durationMs: 4_000,
      workloads: ["pipelines", "crossings", "repeats", "counters"],
    },
  },
  "budgets-splits": {
    about: "the same with collections, while the keyspace gets more partitions",
    options: { ...SPLITS, batchBudgetBytes: 8, pauseMs: 60, workloads: ["pipelines", ...TYPES, "splits"] },
  },
  compressed: {
    about: "small batches are compressed as large ones are, and wait for that, under all faults",
    options: {
      compressesAll: true,
      durationMs: 4_000,
      workloads: ["pipelines", "crossings", "repeats", "counters", ...TYPES],
    },
  },
  "compressed-splits": {
    about: "the same while they stop after a few commands, beside backups, restores and splits",
    options: {
      ...SPLITS,
      compressesAll: true,
      batchBudgetBytes: 8,
      pauseMs: 60,
      workloads: ["pipelines", "collection-backups", "splits"],
    },
  },
  "compressed-moves": {
    about: "compressed batches of scripts, on five nodes with three replicas, while partitions move",
    options: { ...MOVES, compressesAll: true, partitions: 4, durationMs: 6_000, workloads: ["scripts"] },
  },
  crossings: {
    about:
      "connections that write their own keys and read each other's, around commands over several partitions",
    options: { partitions: 4, durationMs: 3_000, workloads: ["crossings", "publications"] },
  },
  lanes: {
    about: "connections that pipeline reads and writes, mostly to nodes without a replica, under all faults",
    options: {
      nodes: 7,
      replicas: 3,
      partitions: 3,
      durationMs: 4_000,
      workloads: ["pipelines", "crossings", "handoffs"],
    },
  },
  "lanes-moves": {
    about: "the same while replicas come to these nodes, and leave them",
    options: {
      ...MOVES,
      partitions: 3,
      durationMs: 6_000,
      workloads: ["pipelines", "crossings", "handoffs"],
    },
  },
  "lanes-splits": {
    about: "the same while the keyspace gets more partitions",
    options: {
      ...SPLITS,
      nodes: 6,
      replicas: 3,
      workloads: ["pipelines", "crossings", "handoffs", "splits"],
    },
  },
  overlaps: {
    about:
      "connections that pipeline reads of the same keys, to nodes with and without replicas, under all faults",
    options: { nodes: 4, replicas: 3, partitions: 4, durationMs: 4_000, workloads: ["overlaps", "bundles"] },
  },
  "overlaps-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, nodes: 4, replicas: 3, workloads: ["overlaps", "splits"] },
  },
  "own-writes": {
    about: "connections read their own writes and transactions, mostly at level stale, under all faults",
    options: { partitions: 4, durationMs: 4_000, workloads: ["own-writes"] },
  },
  "own-writes-moves": {
    about: "the same on five nodes with three replicas, while partitions move",
    options: { ...MOVES, partitions: 4, durationMs: 6_000, workloads: ["own-writes"] },
  },
  "own-writes-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, workloads: ["own-writes", "splits"] },
  },
  lease: {
    about: "reads by lease, on clocks that drift as far as it allows, while leaders come, go and stand still",
    options: {
      reads: "lease",
      faults: [...namesOf(NETWORK_FAULTS), ...namesOf(CLOCK_FAULTS), "crash", "crash-loop", "stop", "pause"],
      workloads: ["registers", "swaps", "pipelines", "documents"],
    },
  },
  messages: {
    about: "publish and subscribe while processes die and stand still, and networks break",
    options: {
      nodes: 3,
      partitions: 2,
      workloads: ["messages"],
      // As over TCP: nothing is lost, repeated or out of order while a connection lasts.
      faults: [
        "delay",
        "partition",
        "bridge",
        "one-way",
        "flap",
        "reset",
        "crash",
        "crash-all",
        "stop",
        "pause",
      ],
    },
  },
  group: {
    about: "one group's consensus core alone, a hundred times faster: members change, also several at once",
    options: { group: "quorum" },
  },
  "group-lease": { about: "the same, with reads by lease", options: { group: "lease" } },
  library: {
    about: "the product's own client over connections that break",
    options: { workloads: ["library", "counters", "registers"], clients: "library" },
  },
  "library-mixed": {
    about: "the same, while its numbered writes and its reads share the commits of transactions",
    options: { ...LIBRARY_MIXED, partitions: 3, durationMs: 4_000 },
  },
  "library-mixed-splits": {
    about: "the same while the keyspace gets more partitions",
    options: { ...SPLITS, ...LIBRARY_MIXED, workloads: ["library", "splits"] },
  },
  eventual: {
    about: "an eventual keyspace, under all faults, also with every node cut off from every other",
    options: { workloads: namesOf(EVENTUAL), faults: namesOf(FAULTS_OF_EVENTUAL), reads: "quorum" },
  },
  "eventual-clocks": {
    about: "the same, with clocks that are hours off, and jump by hours",
    options: {
      workloads: namesOf(EVENTUAL),
      faults: [
        ...namesOf(NETWORK_FAULTS),
        ...namesOf(CLOCK_FAULTS),
        ...namesOf(EVENTUAL_FAULTS),
        "crash",
        "stop",
      ],
      reads: "quorum",
      skewMs: THREE_HOURS_MS,
    },
  },
  "eventual-away": {
    about: "the same, with replicas that are away for long, or lose their disks, and few hints",
    options: {
      workloads: namesOf(EVENTUAL),
      faults: ["away", "late", "lose-disk", "crash", "partition", "islands"],
      reads: "quorum",
      nodes: 3,
      replicas: 3,
      durationMs: 12_000,
      hintsMax: 5,
    },
  },
  "eventual-far": {
    about: "the same, with nodes far from each other: most of what is done at the same time is",
    options: {
      workloads: namesOf(EVENTUAL),
      faults: ["late", "pause", "delay", "partition", "islands", "crash", "lose-disk"],
      reads: "quorum",
      isFar: true,
    },
  },
  "eventual-moves": {
    about: "the same, with partitions that are given to other nodes again and again, and disks that are lost",
    options: {
      workloads: namesOf(EVENTUAL),
      faults: ["move", "drain", "lose-disk", "crash", "stop", "partition", "late", "clock-jump"],
      reads: "quorum",
      nodes: 5,
      replicas: 3,
      durationMs: 12_000,
    },
  },
  "eventual-splits": {
    about:
      "the same, with a keyspace that gets more partitions while nodes die, are emptied, or lose their disks",
    options: {
      workloads: [...namesOf(EVENTUAL), "eventual-splits", "eventual-scans"],
      faults: ["crash", "crash-all", "stop", "pause", "lose-disk", "partition", "islands", "late", "drain"],
      reads: "quorum",
      durationMs: 12_000,
    },
  },
  "eventual-runs": {
    about:
      "connections that pipeline reads and writes, mostly to nodes without a replica, through moves and splits",
    options: {
      workloads: ["eventual-pipelines", "eventual-splits"],
      faults: ["move", "drain", "crash", "stop", "pause", "partition", "reset", "late", "slow-disk"],
      reads: "quorum",
      nodes: 5,
      replicas: 2,
      durationMs: 6_000,
    },
  },
  "eventual-races": {
    about: "keys set and deleted in several places at once, then left alone; slow disks and late messages",
    options: {
      workloads: ["eventual-races"],
      faults: ["slow-disk", "late"],
      reads: "quorum",
      nodes: 3,
      replicas: 3,
      durationMs: 16_000,
      skewMs: 1_000,
    },
  },
  "eventual-repairs": {
    about: "repairs of reads, from a node without a replica, that arrive while deletions are being forgotten",
    options: {
      workloads: ["eventual-repairs"],
      faults: ["slow-disk"],
      nodes: 4,
      replicas: 3,
      durationMs: 20_000,
    },
  },
  "eventual-stalls": {
    about: "a key set at one node just after its deletion at another, while the first one's disk stalls",
    options: {
      workloads: ["eventual-stalls"],
      faults: ["late"],
      nodes: 3,
      replicas: 3,
      durationMs: 16_000,
      skewMs: 1_000,
    },
  },
  "eventual-own-writes": {
    about:
      "connections pipeline writes and reads of their own keys, at all levels, on nodes with all replicas",
    options: {
      workloads: ["eventual-own-writes"],
      faults: ["slow-disk", "late", "delay", "partition", "islands", "pause", "crash", "stop"],
      nodes: 3,
      replicas: 3,
      durationMs: 4_000,
    },
  },
  "eventual-behind": {
    about: "the same, while writes wait for disks that have too much to save",
    options: {
      workloads: ["eventual-own-writes", "eventual-trickle"],
      faults: ["disk-behind", "slow-disk"],
      nodes: 3,
      replicas: 3,
      durationMs: 4_000,
    },
  },
  documents: { about: "documents and queries", options: { workloads: ["documents", "queries", "formulas"] } },
};
