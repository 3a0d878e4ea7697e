/** Whole nodes in a simulated world: starting, crashing, stopping, pausing, losing disks. */

import type { Bytes } from "../../src/core/bytes.js";
import {
  type GroupId,
  type KeyspaceId,
  keyspaceOf,
  META_GROUP,
  type NodeId,
  nodeId,
  type ReplicaId,
  replicaOf,
} from "../../src/core/ids.js";
import { greetingOf } from "../../src/node/cluster/formation/bootstrap.js";
import type { Identity } from "../../src/node/cluster/identity.js";
import type { ClusterMap, Keyspace } from "../../src/node/cluster/map/cluster-map.js";
import { isPublic } from "../../src/node/cluster/map/split-map.js";
import { isPlacementSettled } from "../../src/node/cluster/moves/placement-planner.js";
import { MinikeyNode } from "../../src/node/node.js";
import { decodeFrame } from "../../src/node/protocol/peer-frames.js";
import { WINDOW_SIZES } from "../../src/node/requests/dispatch/write-window.js";
import type { Logger } from "../../src/ports/logger.js";
import { Connections } from "../../src/server/resp/connections.js";
import { Ring } from "../../src/sharding/ring.js";
import { forbidReadsOnceClosed } from "../checks/closed-stores.js";
import { readMessage } from "../checks/eventual-codec.js";
import { EventualSafety } from "../checks/eventual-safety.js";
import { type LogObserver, observedLog } from "../checks/observed-log.js";
import { RaftSafety } from "../checks/raft-safety.js";
import { RefusedWrites } from "../checks/refused-writes.js";
import { configurationOn } from "../checks/replicas.js";
import { StateSafety } from "../checks/state-safety.js";
import { TransactionSafety } from "../checks/transaction-safety.js";
import { type Report, Violation } from "../checks/violation.js";
import { DurableState } from "../disk/durable.js";
import { MapDisk } from "../disk/map-disk.js";
import { SimDisk } from "../disk/sim-disk.js";
import { preloaderFor } from "../disk/sim-preloader.js";
import type { InspectedEngine } from "../disk/slow-disk.js";
import { isRaftFrame, isSyncFrame } from "../world/network.js";
import { SimProcess, World } from "../world/world.js";
import { Submissions } from "./client.js";
import type { SimClusterOptions } from "./cluster-options.js";
import { Departures } from "./departures.js";
import { EventualKeyspace } from "./eventual-keyspace.js";
import { NodeScripts } from "./node-scripts.js";
import { isDamage, isDiskFailure, type NodeDisk, openStorage, type StorageKind } from "./node-storage.js";
import { RunLengths } from "./run-lengths.js";
import { WallClocks } from "./wall-clocks.js";

export interface SimNode extends NodeDisk {
  durable: DurableState;
  disk: MapDisk;
  files: SimDisk;
  process: SimProcess | undefined;
  node: MinikeyNode | undefined;
  /** Its RESP server; undefined while it takes no connections. */
  server: Connections | undefined;
  diskEngine: InspectedEngine | undefined;
  memoryEngine: InspectedEngine | undefined;
  /** Undefined for a founder; false until a newcomer has been started. */
  hasJoined: boolean | undefined;
  /** How often it was removed from the cluster. */
  departures: number;
  /** Its first disk is gone. */
  hasLostDisk: boolean;
  /** Bits of its files were flipped: it may refuse to start, and is then rebuilt. */
  isDamaged: boolean;
}

/** By seed. With as much as a server keeps, newcomers read every earlier map. */
const LOG_BYTES_KEPT = [0, 4_096, 0, 4_096, 0, 4_096, 0, 16 * 1024 * 1024];
/** Never reached here. In lives of even seeds it is 0 instead: what is written waits for others, as on busy nodes. */
const CALM_WRITES_MAX = 500;
export const UNSAVED_BYTES_MAX = 64 * 1024 * 1024;
const SKEW_MS = 100;
const RESTART_MS = 300;
const VALUE_BYTES_MAX = 1 << 20;
/** Writes of any size wait for room. */
const NARROW_WINDOW = {
  ...WINDOW_SIZES,
  countedBytesMin: 1,
  roundBytes: 64,
  freeBytesMax: 0,
  passingBytesMax: 32,
};
/** One transaction among plain commands makes a mix. */
const EAGER_MIX = { underWayMin: 0, switchesMin: 0.5 };
export const RESP_PORT = 6_380;

export const REQUEST_TIMEOUT_MS = 2_500;

export class SimCluster {
  readonly world: World;
  readonly nodes: SimNode[];
  readonly #founders: readonly NodeId[];
  readonly requestTimeoutMs: number;
  readonly #options: SimClusterOptions;
  /** What ended a node against its will. */
  readonly fatal: string[] = [];
  readonly submissions: Submissions;
  /** What the observers of logs, messages and state machines have seen that must not be. */
  readonly violations: Violation[] = [];
  readonly safety: RaftSafety;
  readonly refusedWrites: RefusedWrites;
  readonly #states: StateSafety;
  readonly #transactions: TransactionSafety;
  readonly eventual: EventualKeyspace | undefined;
  readonly eventualSafety: EventualSafety;
  /** By the names of the disks that identities carry. */
  readonly #diskNames = new Map<NodeId, string>();
  /** By the replica that took part with it. */
  readonly #disksOfReplicas = new Map<ReplicaId, string>();
  readonly wallClocks = new WallClocks(this);
  #newestMap: ClusterMap | undefined;
  /** By number, of all maps seen: newcomers get theirs in the order in which they join. */
  readonly #members = new Map<number, NodeId>();
  /** Of all nodes. */
  readonly #ring: Ring;
  /** Whether nothing moves any more in a map, for those that were looked at: this is asked after each event. */
  readonly #arePlaced = new WeakMap<ClusterMap, boolean>();
  /** Keyspaces that were filled from a backup. */
  readonly #restored = new Set<KeyspaceId>();
  readonly departures = new Departures();
  /** When a disk was lost last. */
  wipedMs = Number.NEGATIVE_INFINITY;

  constructor(options: SimClusterOptions) {
    this.#options = options;
    this.requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    this.world = new World(options.seed, options.trace);
    this.submissions = new Submissions(this.world.trace);
    const report: Report = (property, message) => this.violations.push(new Violation(property, message));
    this.safety = new RaftSafety(report, {
      configurationOf: (node, group) => configurationOn(this.nodeNamed(node), group),
      isDropped: (group) => this.#isDropped(group),
    });
    this.refusedWrites = new RefusedWrites(report);
    this.#states = new StateSafety(report, this.world.trace, this.refusedWrites, (group) =>
      this.isSplit(group),
    );
    this.#transactions = new TransactionSafety(report);
    this.eventualSafety = new EventualSafety({
      report,
      trace: this.world.trace,
      nowMs: () => this.world.nowMs,
      turnGapMs: (node) => this.nodeNamed(node).process?.turnGapMs ?? 0,
      isEventual: (group) => this.isEventual(group),
      sourceOf: (group) => this.eventual?.sourceOf(group),
      isIn: (group, key) => this.eventual?.groupOf(key) === group,
      holdersOf: (group, node) =>
        this.eventual?.holdersIn(this.nodeNamed(node).node?.clusterMap, group) ?? [],
    });
    this.world.afterEvent = () => {
      this.safety.lookBack();
      this.#states.lookBack();
      this.eventualSafety.lookBack();
    };
    this.world.network.observers.push((from, frame) => this.#observe(from, frame));
    const names = Array.from({ length: options.nodes ?? 3 }, (_, i) => nodeId(`n${i + 1}`));
    const founders = names.slice(0, names.length - (options.newcomers ?? 0));
    this.#founders = founders;
    this.#ring = new Ring({ nodes: names });
    this.eventual =
      options.eventual && new EventualKeyspace(options.eventual, founders, () => this.newestMap);
    this.nodes = names.map((id) => {
      return {
        id,
        hasJoined: founders.includes(id) ? undefined : false,
        departures: 0,
        durable: new DurableState(),
        disk: new MapDisk(),
        files: this.#newDisk(id),
        process: undefined,
        node: undefined,
        server: undefined,
        diskEngine: undefined,
        memoryEngine: undefined,
        hasLostDisk: false,
        isDamaged: false,
      };
    });
    if (this.distanceMs > 0) this.#spreadOut();
  }

  /** That any node has followed. */
  get newestMap(): ClusterMap | undefined {
    for (const { node } of this.nodes) {
      if (node !== undefined && node.clusterMap.epoch > (this.#newestMap?.epoch ?? 0)) {
        this.#newestMap = node.clusterMap;
        for (const { number, id } of this.#newestMap.members) this.#members.set(number, id);
        for (const { id, restoring } of this.#newestMap.keyspaces)
          if (restoring !== undefined) this.#restored.add(id);
      }
    }
    return this.#newestMap;
  }

  get distanceMs(): number {
    return this.#options.distanceMs ?? 0;
  }

  /** How far each two nodes are from each other. */
  #spreadOut(): void {
    const { network, random } = this.world;
    this.nodes.forEach(({ id }, i) => {
      for (const other of this.nodes.slice(0, i)) {
        network.setDistance(id, other.id, this.distanceMs * random.unit());
      }
    });
  }

  /** Of the default keyspace, which may have been split. */
  get partitionsNow(): number {
    return this.newestMap?.keyspaces[0].partitions ?? this.partitions;
  }

  /** Of the default keyspace at the beginning. */
  get partitions(): number {
    return this.#options.partitions ?? 3;
  }

  get #replicas(): number {
    return Math.min(this.#options.replicas ?? 3, this.nodes.length);
  }

  /** Nodes that can be emptied at once while all replicas have a place. */
  get spares(): number {
    return this.nodes.length - this.#replicas;
  }

  /** Every partition is to have all its replicas, and nothing is being filled, as each node knows. */
  get hasAllReplicas(): boolean {
    const isWhole = ({ placement, replicas, moved = {} }: Keyspace) =>
      placement.every((nodes) => nodes.length >= Math.min(replicas, this.nodes.length)) &&
      Object.values(moved).every(({ coming = [] }) => coming.length === 0);
    return this.nodes.every(({ node }) => node?.clusterMap.keyspaces.every(isWhole));
  }

  /** Nothing moves any more: every partition is where the ring has it for all nodes, as each node knows. */
  get isInPlace(): boolean {
    return this.nodes.every(({ node }) => node !== undefined && this.#isPlacedIn(node.clusterMap));
  }

  #isPlacedIn(map: ClusterMap): boolean {
    let isPlaced = this.#arePlaced.get(map);
    if (isPlaced === undefined) {
      isPlaced = this.#isPlaced(map);
      this.#arePlaced.set(map, isPlaced);
    }
    return isPlaced;
  }

  #isPlaced(map: ClusterMap): boolean {
    const { members, keyspaces } = map;
    return (
      isPlacementSettled(map) &&
      keyspaces.every(isPublic) &&
      members.every(({ isDraining }) => isDraining !== true) &&
      keyspaces.every(({ placement, partitions, replicas, weights, id }) =>
        this.#ring
          .place({ partitions, replicas, weights, salt: id })
          .every((wanted, partition) => wanted.every((one) => placement[partition].includes(one))),
      )
    );
  }

  #isDropped(group: GroupId): boolean {
    if (group === META_GROUP) return false;
    return this.nodes.some(({ node }) => {
      const { nextKeyspace, keyspaces } = node?.clusterMap ?? { nextKeyspace: 0, keyspaces: [] };
      return keyspaceOf(group) < nextKeyspace && !keyspaces.some(({ id }) => id === keyspaceOf(group));
    });
  }

  /** Wall clocks are off by up to so much. */
  get skewMs(): number {
    return this.#options.skewMs ?? SKEW_MS;
  }

  get storage(): StorageKind {
    return this.#options.storage ?? "model";
  }

  #newDisk(id: NodeId): SimDisk {
    const { trace, random } = this.world;
    const chances = random.fork();
    return new SimDisk(
      () => chances.unit(),
      (operation) => trace.tell(id, `disk      ${operation}`),
    );
  }

  #observe(from: NodeId, frame: Bytes): void {
    if (!isRaftFrame(frame) && !isSyncFrame(frame)) return;
    const decoded = decodeFrame(frame);
    if (decoded.type === "raft") this.safety.onMessage(from, decoded.group, decoded.message);
    else if (decoded.type === "sync" && this.isEventual(decoded.group)) {
      this.eventualSafety.onMessage(from, decoded.group, readMessage(decoded.body));
    }
  }

  /** Of a keyspace that was split, or restored: it holds keys that were written in other partitions. */
  isSplit(group: GroupId): boolean {
    const keyspace = this.newestMap?.keyspaces.find(({ id }) => id === keyspaceOf(group));
    return keyspace?.former !== undefined || this.#restored.has(keyspaceOf(group));
  }

  #observerOf(group: GroupId): LogObserver {
    return this.isEventual(group) ? this.eventualSafety : this.safety;
  }

  /** Of the eventual keyspace, if this life has one. */
  isEventual(group: GroupId): boolean {
    return this.eventual?.has(group) === true;
  }

  /** Whoever comes later under the same number and incarnation would be taken at the word of the one before. */
  #expectOneDisk({ disk, incarnation, memberNumber, nodeId: id, stage }: Identity): void {
    if (stage !== "formed") return;
    const replica = replicaOf(memberNumber, incarnation);
    const known = this.#disksOfReplicas.get(replica) ?? disk;
    this.#disksOfReplicas.set(replica, known);
    if (known === disk) return;
    const text = `${id} is member ${memberNumber}, incarnation ${incarnation}, which was another disk`;
    this.violations.push(new Violation("a replica has one disk", text));
  }

  /** The node comes with an empty disk: its first, or its last one is gone. */
  #onOtherDisk(sim: SimNode): void {
    this.safety.onDiskLost(sim.id);
    if (this.#diskNames.has(sim.id)) this.#noteLoss(sim);
    sim.isDamaged = false;
  }

  #noteLoss(sim: SimNode): void {
    this.wipedMs = this.world.nowMs;
    sim.hasLostDisk = true;
    this.eventualSafety.onDiskLost(sim.id);
  }

  /** With `rebuild`, as by `minikey start --rebuild`: resolves only once the cluster can do without its data. */
  async start(sim: SimNode, { rebuild = false, isSlow = false } = {}): Promise<void> {
    const { world, skewMs } = this;
    const process = new SimProcess(world, world.random.below(2 * skewMs + 1) - skewMs);
    if (this.#options.seed % 7 === 6) process.turnGapMs = world.random.pick([0.2, 0.2, 1]);
    sim.process = process;
    world.trace.tell(sim.id, rebuild ? "starts, to be rebuilt" : "starts");
    const random = world.random.fork();
    const isNew = sim.hasJoined !== undefined;
    if (isNew) sim.hasJoined = true;
    const founders = isNew ? undefined : this.#founders.map((id) => ({ id, address: `${id}:1` }));
    const others = isNew ? this.nodes.filter(({ id }) => id !== sim.id) : [];
    const logger = this.#logger(sim.id);
    const onFatal = (error: unknown) => this.#onFatal(sim, process, error, rebuild);
    const settings = {
      process,
      random,
      logger,
      rebuild,
      isSlow,
      founders,
      join: others.map(({ id }) => `${id}:1`),
      kind: this.storage,
    };
    const storage = await openStorage(sim, { ...settings, onFailure: onFatal }, world);
    if (!process.isAlive) return;
    const { identity, known, recovery, diskEngine, memoryEngine } = storage;
    if (this.#diskNames.get(sim.id) !== identity.disk) this.#onOtherDisk(sim);
    this.#diskNames.set(sim.id, identity.disk);
    this.#expectOneDisk(identity);
    const groups = [...recovery.groups];
    this.safety.onRecovered(sim.id, new Map(groups.filter(([group]) => !this.isEventual(group))));
    this.eventualSafety.onRecovered(sim.id, recovery.groups);
    for (const engine of [diskEngine, memoryEngine]) this.#observeStores(sim.id, engine);
    sim.diskEngine = diskEngine;
    sim.memoryEngine = memoryEngine;
    const address = `${sim.id}:1`;
    sim.node = new MinikeyNode(
      identity,
      {
        known,
        peerAddress: address,
        lookAroundMs: this.#options.lookAroundMs ?? 0,
        zone: this.#options.zoneOf?.(sim.id),
        replicas: this.#options.replicas ?? 3,
        partitions: this.partitions,
        valueBytesMax: this.#options.valueBytesMax ?? VALUE_BYTES_MAX,
        readMode: this.#options.readMode ?? "quorum",
        requestTimeoutMs: this.requestTimeoutMs,
        batchBudgetBytes: this.#options.batchBudgetBytes,
        ...this.#options.compressing,
        replaceAfterMs: this.#options.replaceAfterMs,
        homeRules: this.#options.homeRules,
        ...this.#options.silences,
        weighing: this.#options.weighing,
        logBytesKept:
          this.#options.logBytesKept ?? LOG_BYTES_KEPT[this.#options.seed % LOG_BYTES_KEPT.length],
        missedBytesMax:
          this.#options.missedBytesMax ?? (this.#options.seed % 4 === 0 ? UNSAVED_BYTES_MAX : 0),
        snapshotLogBytesMax: this.#options.snapshotLogBytesMax,
        unsavedBytesMax: this.#options.unsavedBytesMax ?? UNSAVED_BYTES_MAX,
        hintsMax: this.eventual?.settings.hintsMax,
        calmWritesMax: (this.#options.seed % 2) * CALM_WRITES_MAX,
        // With no time to spend, each group, each entry and each step of a heavy command has a turn of its own.
        turnMs: process.turnGapMs > 0 ? 0 : undefined,
        bulkRoundBytes: this.#options.seed % 5 === 3 ? 1 : undefined,
        writeWindow: this.#options.seed % 5 === 3 ? NARROW_WINDOW : undefined,
        mixRules: (this.#options.mixesEagerly ?? this.#options.seed % 7 >= 5) ? EAGER_MIX : undefined,
        // Each read of a collection with pages goes in steps.
        shortReadBytesMax: this.#options.seed % 3 === 1 ? undefined : 0,
        version: "test",
      },
      {
        clock: process.clock,
        random,
        disk: storage.disk,
        compressor: new RunLengths(process.clock),
        logger,
        transport: world.network.transportFor(sim.id, process, greetingOf(identity, address)),
        log: observedLog(storage.log, sim.id, (group) => this.#observerOf(group), world.trace),
        recovery,
        diskEngine,
        memoryEngine,
        preloader: this.#options.preloaderOf?.(sim.id) ?? preloaderFor(this.#options.seed, process, random),
        scripts: new NodeScripts(process),
        // In one life of three no node is ever idle, so that each keeps a follower in reserve.
        idleMs: this.#options.seed % 3 === 0 ? () => 0 : undefined,
        onFatal,
        onReplica: (replica) => this.#transactions.observe(sim.id, replica),
      },
    );
    sim.server = new Connections({
      host: sim.id,
      port: () => RESP_PORT,
      database: sim.node,
      logger,
      clock: process.clock,
      limits: { valueBytesMax: this.#options.valueBytesMax ?? VALUE_BYTES_MAX },
    });
    sim.server.start();
    sim.node.start().catch((error: unknown) => {
      if (!String(error).includes("the node is stopping")) onFatal(error);
    });
  }

  #observeStores(id: NodeId, engine: InspectedEngine): void {
    const openGroup = engine.openGroup.bind(engine);
    engine.openGroup = async (group) => {
      const store = await openGroup(group);
      if (this.isEventual(group)) this.eventualSafety.observe(id, store);
      else this.#states.observe(id, store);
      forbidReadsOnceClosed(store, (problem) => this.fatal.push(`${id}: ${problem}`));
      return store;
    };
  }

  /** A node has ended: for what was done to its disk, and then it is started again, or for no good reason. */
  #onFatal(sim: SimNode, process: SimProcess, error: unknown, wasRebuild: boolean): void {
    if (!process.isAlive) return;
    const isExpected =
      this.#options.isSupervised === true &&
      ((sim.files.refusals > 0 && isDiskFailure(error)) || (sim.isDamaged && isDamage(error)));
    this.world.trace.tell(sim.id, `ends: ${String(error)}`);
    if (isDeparture(error) && this.departures.mayLeave(sim.id)) {
      this.#onLeft(sim);
      return;
    }
    if (!isExpected) {
      this.fatal.push(`${sim.id}: ${error instanceof Error ? error.stack : String(error)}`);
      return;
    }
    this.crash(sim);
    // Whoever runs it starts it again; without the option after it has been used, so that it is armed again.
    const rebuild = isDamage(error) && !wasRebuild;
    this.world.schedule(RESTART_MS, () => this.startSoon(sim, { rebuild }));
  }

  /** Whoever runs it has it join again, with another disk. */
  #onLeft(sim: SimNode): void {
    this.crash(sim);
    this.wipe(sim);
    sim.hasJoined = true;
    sim.departures += 1;
    this.departures.onLeft(sim.id);
    this.world.schedule(RESTART_MS, () => this.startSoon(sim));
  }

  async startAll(): Promise<void> {
    for (const sim of this.nodes) {
      if (sim.process === undefined && sim.hasJoined === undefined) await this.start(sim);
    }
  }

  /** Starts the node, in the background. */
  startSoon(sim: SimNode, options: { readonly rebuild?: boolean } = {}): void {
    if (sim.process !== undefined) return;
    const started = this.start(sim, { ...options, isSlow: true });
    const { process } = sim;
    started.catch((error: unknown) => {
      if (process !== undefined) this.#onFatal(sim, process, error, options.rebuild === true);
    });
  }

  /** The process is gone, with all that was not durable. */
  crash(sim: SimNode): void {
    if (sim.process === undefined) return;
    sim.process.end();
    const how = this.world.random.chance(0.5) ? "kill" : "power loss";
    this.world.trace.tell(sim.id, `dies by a ${how}`);
    sim.files = sim.files.restart(how);
    this.world.network.drop(sim.id);
    forget(sim);
  }

  /** As by SIGTERM; calls `onStopped` when the process has ended by itself. */
  stop(sim: SimNode, onStopped: () => void): void {
    const { node, server, process } = sim;
    if (node === undefined || process === undefined) {
      onStopped();
      return;
    }
    sim.server = undefined;
    const stopBoth = async () => {
      await server?.stop();
      await node.stop();
    };
    const stopping = new Promise<void>((resolve, reject) => {
      process.deliver(() => {
        stopBoth().then(resolve, reject);
      });
    });
    stopping.then(
      () => {
        if (sim.process !== process) return;
        for (const text of this.submissions.unansweredOn(process)) {
          this.submissions.violations.push(`not answered before the node stopped: ${text}`);
        }
        process.end();
        this.world.trace.tell(sim.id, "has stopped");
        // It has made everything durable.
        sim.files = sim.files.restart("power loss");
        forget(sim);
        onStopped();
      },
      (error: unknown) => this.#onFatal(sim, process, error, false),
    );
  }

  wipe(sim: SimNode): void {
    this.world.trace.tell(sim.id, "loses its disk");
    this.#noteLoss(sim);
    sim.durable.wipe();
    sim.disk = new MapDisk();
    sim.files = this.#newDisk(sim.id);
    sim.isDamaged = false;
  }

  get isReady(): boolean {
    return this.nodes.every((sim) => sim.hasJoined === false || sim.node?.hasCaughtUp === true);
  }

  nodeOfMember(number: number): SimNode {
    const id = this.newestMap && this.#members.get(number);
    if (id === undefined) throw new Error(`no map has had a member ${number}`);
    return this.nodeNamed(id);
  }

  nodeNamed(id: NodeId): SimNode {
    const sim = this.nodes.find((candidate) => candidate.id === id);
    if (sim === undefined) throw new Error(`no node is named ${id}`);
    return sim;
  }

  #logger(id: NodeId): Logger {
    const write = (level: string) => (message: string, fields?: object) => {
      const isPeersFault = message === "a peer sent what cannot be understood";
      const isFalseAlarm = isPeersFault || message.includes("is an older copy");
      if (isFalseAlarm && this.world.network.tamper === undefined) {
        this.fatal.push(`${id}: ${message}: ${JSON.stringify(fields)}`);
      }
      const details = fields === undefined ? "" : ` ${JSON.stringify(fields)}`;
      this.#options.log?.(`${this.world.nowMs.toFixed(1)} ${id} ${level} ${message}${details}`);
      this.world.trace.tell(id, `${level.padEnd(8)}  ${message}${details}`);
    };
    return { debug: write("debug"), info: write("info"), warn: write("warn"), error: write("error") };
  }
}

function forget(sim: SimNode): void {
  sim.process = undefined;
  sim.node = undefined;
  sim.server = undefined;
  sim.diskEngine = undefined;
  sim.memoryEngine = undefined;
}

const isDeparture = (error: unknown): boolean => String(error).includes("was removed from the cluster");
