/**
 * All replicas of one eventual partition, with their links, on simulated disks and a network that is worse than any
 * real one: frames are lost, there twice and out of order, on connections that seem to be well. Replicas die and come
 * back, lose their disks, are cut off; repairs of reads come late.
 *
 * `check` holds them to what must be true at any moment: what one replica has dropped, no replica ever shows an
 * earlier version of.
 */
import assert from "node:assert/strict";
import { sameFingerprints } from "../../../../sim/checks/eventual-codec.js";
import { plain } from "../../../../sim/cluster/client.js";
import { DurableState, SimEngine, SimLog, type SimStore } from "../../../../sim/disk/durable.js";
import { SimProcess, type World } from "../../../../sim/world/world.js";
import { runCommand } from "../../../../src/commands/run.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { asBytes, type Bytes, concatBytes, type Key } from "../../../../src/core/bytes.js";
import { memberNumberOf, type NodeId, nodeId, type ReplicaId } from "../../../../src/core/ids.js";
import { BatchWriter } from "../../../../src/eventual/batch.js";
import { isTombstone, numberOf, originOf, stampOf } from "../../../../src/eventual/record.js";
import { type ClusterMap, partitionReplica } from "../../../../src/node/cluster/map/cluster-map.js";
import { firstNodesOf, holdersIn } from "../../../../src/node/cluster/map/moved-partitions.js";
import { EventualLinks, LINK_LIMITS, type LinkLimits } from "../../../../src/node/eventual/links/links.js";
import { membershipOf } from "../../../../src/node/eventual/memberships.js";
import type { EventualReplica } from "../../../../src/node/eventual/replicas/replica.js";
import { EventualReplicas } from "../../../../src/node/eventual/replicas/replicas.js";
import { BackgroundWork } from "../../../../src/node/pacing/background-work.js";
import { decodeFrame } from "../../../../src/node/protocol/peer-frames.js";
import type { StoredValue } from "../../../../src/ports/storage-engine.js";
import type { Transport } from "../../../../src/ports/transport.js";
import {
  arriving,
  deleting,
  GROUP,
  leaving,
  type MapStep,
  mapOf,
  placing,
  removing,
  replacing,
} from "./partition-map.js";

const EPOCH_MS = 1_700_000_000_000;
const SWEEP_MS = 50;

/** How bad the network is: of a thousand frames. */
export interface Weather {
  lost: number;
  twice: number;
  late: number;
}

/** The version of a key that a replica was seen to have. */
interface Seen {
  readonly stamp: number;
  readonly isTombstone: boolean;
  /** The key and the write. */
  readonly version: string;
  /** Each write has its own. */
  readonly bytes: Bytes;
}

function seenIn(key: Key, stored: StoredValue): Seen {
  const version = `${key} ${originOf(stored)}:${numberOf(stored)}`;
  return { stamp: stampOf(stored), isTombstone: isTombstone(stored), version, bytes: stored.bytes };
}

export interface PartitionOptions {
  readonly nodes?: number;
  /** The first so many nodes hold the partition; all when absent. */
  readonly replicas?: number;
  readonly hintsMax?: number;
  /** As `NodeOptions` has it. */
  readonly turnMs?: number;
  readonly limits?: Partial<LinkLimits>;
  /** What the clock of a node shows too much. */
  readonly aheadMs?: (number: number) => number;
}

/** One node: what it has on disk, and while it lives what it does. */
export class PartitionNode {
  readonly number: number;
  readonly id: NodeId;
  readonly partition: EventualPartition;
  durable = new DurableState();
  /** That it follows. */
  map: ClusterMap;
  /** Who its replica is, or was last. */
  self: ReplicaId;
  replicas!: EventualReplicas;
  replica!: EventualReplica;
  links!: EventualLinks;
  store!: SimStore;
  #engine!: SimEngine;
  #log!: SimLog;
  #process: SimProcess | undefined;
  /** Opening or deleting its replica; goes on as time passes, unless the node dies. */
  #isBusy = false;
  /** What it was seen to have: stamps and whether they were of tombstones, by key. */
  seen: ReadonlyMap<Key, Seen> = new Map();
  /** The changes of its store until then; undefined when it was not looked at. */
  seenChanges: number | undefined;

  constructor(partition: EventualPartition, number: number) {
    this.partition = partition;
    this.number = number;
    this.id = nodeId(`n${number}`);
    this.map = partition.map;
    this.self = this.#replicaIn(partition.map);
  }

  #replicaIn({ members, keyspaces: [keyspace] }: ClusterMap): ReplicaId {
    const member = members.find(({ id }) => id === this.id);
    return member === undefined ? this.self : partitionReplica(member, keyspace, 0);
  }

  /** It has a replica, and lives. */
  get isHolding(): boolean {
    return this.isAlive && this.replicas.get(GROUP) !== undefined;
  }

  get isAlive(): boolean {
    return this.#process?.isAlive === true;
  }

  get nowMs(): number {
    return (
      EPOCH_MS + Math.floor(this.partition.world.nowMs) + (this.partition.options.aheadMs?.(this.number) ?? 0)
    );
  }

  async start(): Promise<void> {
    const { world, options } = this.partition;
    const process = new SimProcess(world, 0);
    this.#process = process;
    this.#isBusy = false;
    this.seen = new Map();
    this.seenChanges = undefined;
    this.#engine = new SimEngine("disk", this.durable, process);
    this.#log = new SimLog(this.durable, process, world);
    const { clock } = process;
    const background = new BackgroundWork(clock, options.turnMs);
    this.replicas = new EventualReplicas({
      clock,
      background,
      log: this.#log,
      hintsMax: options.hintsMax ?? 100_000,
      events: {
        onWritten: (replica, batch, after, upTo) => this.links.onWritten(replica, batch, after, upTo),
      },
      nowMs: () => this.nowMs,
      isTimeSure: () => true,
      isCurrent: (group, replica) => membershipOf(this.map, group)?.members.includes(replica) === true,
      isCopied: () => false,
      isSplitOff: () => false,
      storageLag: () => "none",
      isCalm: () => this.links.flushTimer.isCalm,
      scheduleTurn: () => process.later(0, () => this.#turn()),
    });
    this.links = new EventualLinks({
      clock,
      background,
      congestion: { graceMs: () => this.partition.congestion.graceMs },
      random: world.random.fork(),
      logger: {
        debug: () => undefined,
        info: () => undefined,
        warn: () => undefined,
        error: (message) => assert.doesNotMatch(message, /older copy/),
      },
      transport: this.#transport(),
      limits: { ...LINK_LIMITS, ...options.limits },
      isRebalanceFast: () => false,
      replica: (group) => this.replicas.get(group),
      replicas: () => this.replicas.all(),
      membersOf: (group) => membershipOf(this.map, group),
      epoch: () => this.map.epoch,
      whenMapIsRecorded: (run) => this.whenMapIsRecorded(run),
      nodeOf: (replica) => this.map.members.find(({ number }) => number === memberNumberOf(replica))?.id,
      scheduleTurn: () => process.later(0, () => this.#turn()),
    });
    await this.#followMap();
    clock.every(SWEEP_MS, () => {
      // Whatever goes, goes after a sweep: so it is known as what it was.
      this.partition.check();
      this.replicas.sweep();
      this.links.sweep();
      this.#moveOn();
    });
  }

  /** Its map outlives it as it is. */
  whenMapIsRecorded(run: () => void): void {
    run();
  }

  /** A later map has come. */
  async learn(map: ClusterMap): Promise<void> {
    if (map.epoch <= this.map.epoch) return;
    this.map = map;
    if (this.isAlive) await this.#followMap();
  }

  /** Opens the replica that the map gives it. */
  async #followMap(): Promise<void> {
    const [keyspace] = this.map.keyspaces;
    if (!holdersIn(keyspace, 0).includes(this.id) || this.#isBusy || this.replicas.get(GROUP) !== undefined) {
      return;
    }
    this.#isBusy = true;
    this.self = this.#replicaIn(this.map);
    this.store = await this.#engine.openGroup(GROUP);
    this.replica = this.replicas.open({
      group: GROUP,
      self: this.self,
      isFounder: firstNodesOf(keyspace, 0).some((node) => keyspace.founders[node] === this.self),
      store: this.store,
      recovered: this.durable.recovered().get(GROUP),
      valueBytesMax: 1_000_000,
    });
    this.#isBusy = false;
  }

  /** It is to have its replica no more. */
  async #delete(): Promise<void> {
    this.#isBusy = true;
    this.seen = new Map();
    this.seenChanges = undefined;
    await this.replicas.remove(GROUP);
    await new Promise<void>((resolve) => {
      this.#log.dropGroup(GROUP, resolve);
      this.#log.flush();
    });
    await this.#engine.removeGroup(GROUP);
    this.#isBusy = false;
    this.partition.propose(this, deleting(this.id));
  }

  /** Tells the map how far its replica is with coming and leaving. */
  #moveOn(): void {
    const onFailure = (error: unknown) => this.partition.failures.push(error);
    if (!this.#isBusy && this.map.keyspaces[0].moved?.[0]?.left.includes(this.id) === true) {
      this.#delete().catch(onFailure);
      return;
    }
    if (!this.isHolding) this.#followMap().catch(onFailure);
    const links = this.links.known(GROUP);
    if (links === undefined || !this.isHolding) return;
    if (links.isFilled) this.partition.propose(this, arriving(this.id));
    if (links.departure.isOver) this.partition.propose(this, leaving(this.id));
  }

  crash(): void {
    assert(this.#process !== undefined);
    this.#process.end();
  }

  deliver(run: () => void): void {
    this.#process?.deliver(run);
  }

  async checkpoint(): Promise<void> {
    await this.#engine.checkpoint();
    if (!this.isHolding) return;
    this.replica.onCheckpointed();
    this.#log.flush();
  }

  #turn(): void {
    this.links.flush();
    this.#log.flush();
  }

  #transport(): Transport {
    const done = async (): Promise<void> => await Promise.resolve();
    return {
      start: done,
      stop: done,
      setPeers: () => undefined,
      updateGreeting: () => undefined,
      flush: () => undefined,
      isUp: (peer) => this.partition.isUp(this.id, peer),
      drain: () => true,
      hasRoom: () => true,
      ask: async () => await Promise.resolve([]),
      arrivedBytes: () => 0,
      send: (peer, parts) => this.partition.send(this, peer, parts),
    };
  }

  write(words: readonly string[], onDone: (reply: unknown, number: number) => void): void {
    const spec = COMMANDS.byName(words[0]);
    assert(spec !== undefined);
    this.replica.write(spec, makeArgs(words), (reply, number) => onDone(plain(reply), number));
  }

  read(...words: readonly string[]): unknown {
    const spec = COMMANDS.byName(words[0]);
    assert(spec !== undefined);
    return plain(runCommand(spec, this.replica.viewAt(this.nowMs), makeArgs(words)));
  }

  /** All keys that are there, with their values. */
  get content(): Map<string, unknown> {
    const content = new Map<string, unknown>();
    for (const [key] of this.store.range("data")) {
      const value = this.read("GET", key);
      if (value !== null) content.set(key, value);
    }
    return content;
  }
}

export class EventualPartition {
  readonly world: World;
  readonly options: PartitionOptions;
  readonly nodes: PartitionNode[] = [];
  /** The latest. */
  map: ClusterMap;
  weather: Weather = { lost: 0, twice: 0, late: 0 };
  /** How long each frame is on its way, and how much longer than usual the nodes wait. */
  congestion = { delayMs: 1, graceMs: 0 };
  /** Bytes that were handed to the network. */
  sentBytes = 0;
  /** Of what went on by itself. */
  readonly failures: unknown[] = [];
  readonly #cut = new Set<string>();
  /** The latest stamp of what was dropped, by key. */
  readonly #dropped = new Map<Key, number>();
  /** All versions that were ever seen, as of the last check. */
  readonly #versions = new Set<string>();
  /** A disk was lost: with it may have gone what nobody else knew of deletions by clocks far ahead. */
  #hasLostDisk = false;

  constructor(world: World, options: PartitionOptions = {}) {
    this.world = world;
    this.options = options;
    const { nodes = 3, replicas = nodes } = options;
    const ids = Array.from({ length: nodes }, (_, i) => nodeId(`n${i + 1}`));
    this.map = mapOf(ids, replicas);
    this.nodes.push(...ids.map((_, i) => new PartitionNode(this, i + 1)));
  }

  /** Those that hold the partition and live. */
  get holders(): PartitionNode[] {
    return this.nodes.filter((node) => node.isHolding);
  }

  async start(): Promise<this> {
    for (const node of this.nodes) await node.start();
    for (const node of this.nodes) this.#meet(node);
    return this;
  }

  node(number: number): PartitionNode {
    return this.nodes[number - 1];
  }

  get alive(): PartitionNode[] {
    return this.nodes.filter((node) => node.isAlive);
  }

  async pass(timeMs: number): Promise<void> {
    await this.world.run(timeMs, () => false);
  }

  async until(isDone: () => boolean, limitMs: number, what: string): Promise<void> {
    assert.ok(await this.world.run(limitMs, isDone), `${what} within ${limitMs} ms`);
  }

  // --- Faults ---

  cut(a: PartitionNode, b: PartitionNode): void {
    if (!this.isUp(a.id, b.id)) return;
    this.#cut.add(`${a.id} ${b.id}`).add(`${b.id} ${a.id}`);
    for (const [node, other] of [
      [a, b],
      [b, a],
    ])
      if (node.isAlive) node.links.onDown(other.id);
  }

  heal(): void {
    this.#cut.clear();
    for (const node of this.alive) this.#meet(node);
  }

  crash(node: PartitionNode): void {
    node.crash();
    for (const other of this.alive) other.links.onDown(node.id);
  }

  async restart(node: PartitionNode): Promise<void> {
    await node.start();
    this.#meet(node);
  }

  /** It comes back with an empty disk, under another id, of which the others hear after some time. */
  async wipe(node: PartitionNode): Promise<void> {
    if (node.isAlive) this.crash(node);
    this.#hasLostDisk = true;
    node.durable = new DurableState();
    this.#change(replacing(node.id));
    await node.learn(this.map);
    await this.restart(node);
  }

  // --- The map ---

  /** These nodes are to hold the partition. */
  place(...nodes: readonly PartitionNode[]): void {
    this.#change(placing(nodes.map(({ id }) => id)));
  }

  /** The node is gone for good. */
  remove(node: PartitionNode): void {
    if (node.isAlive) this.crash(node);
    this.#change(removing(node.id));
  }

  /** A node asks for a step, and may have died when that is taken; whoever was faster has it refused. */
  propose(node: PartitionNode, step: MapStep): void {
    const { epoch } = node.map;
    if (epoch !== this.map.epoch) return;
    this.world.schedule(this.world.random.below(100), () => {
      if (epoch === this.map.epoch) this.#change(step);
    });
  }

  #change(step: MapStep): void {
    const changed = step(this.map);
    if (changed === this.map) return;
    this.map = { ...changed, epoch: this.map.epoch + 1 };
    const { map, world } = this;
    for (const node of this.nodes) {
      world.schedule(world.random.below(600), () => {
        node.learn(map).catch((error: unknown) => this.failures.push(error));
      });
    }
  }

  isUp(a: NodeId, b: NodeId): boolean {
    const isAlive = (id: NodeId) => this.nodes.some((node) => node.id === id && node.isAlive);
    return !this.#cut.has(`${a} ${b}`) && isAlive(a) && isAlive(b);
  }

  #meet(node: PartitionNode): void {
    for (const other of this.alive) {
      if (other === node || !this.isUp(node.id, other.id)) continue;
      node.links.onUp(other.id);
      other.links.onUp(node.id);
    }
  }

  send(from: PartitionNode, to: NodeId, parts: readonly Uint8Array[]): boolean {
    if (!this.isUp(from.id, to)) return false;
    const { random } = this.world;
    const { lost, twice, late } = this.weather;
    const frame = concatBytes(parts);
    this.sentBytes += frame.length;
    if (random.below(1000) < lost) return true;
    const copies = random.below(1000) < twice ? 2 : 1;
    for (let i = 0; i < copies; i += 1) {
      const delayMs = random.below(1000) < late ? random.below(3_000) : this.congestion.delayMs;
      this.world.schedule(delayMs, () => this.#arrive(from, to, asBytes(frame)));
    }
    return true;
  }

  #arrive(from: PartitionNode, to: NodeId, bytes: ReturnType<typeof asBytes>): void {
    const node = this.nodes.find(({ id }) => id === to);
    node?.deliver(() => {
      const frame = decodeFrame(bytes);
      assert(frame.type === "sync");
      node.links.onFrame(from.id, frame.group, frame.body);
    });
  }

  /** A read of `key` that found out what `from` has, and repairs `to` after some time. */
  repairLate(from: PartitionNode, to: PartitionNode, key: Key, delayMs: number): void {
    const stored = from.store.get("data", key);
    if (stored === undefined) return;
    const writer = new BatchWriter();
    writer.stored(key, stored);
    const batch = writer.take();
    const { self } = to;
    this.world.schedule(delayMs, () => {
      if (to.isHolding && to.self === self) to.deliver(() => to.replica.repair(batch));
    });
  }

  // --- What must be true ---

  /** Throws when a replica shows an earlier version of what some replica has dropped. */
  check(): void {
    if (this.holders.every(({ seenChanges, store }) => seenChanges === store.changes)) return;
    for (const node of this.holders) {
      const now = new Map<Key, Seen>();
      for (const [key, stored] of node.store.range("data")) {
        const was = node.seen.get(key);
        now.set(key, was?.bytes === stored.bytes ? was : seenIn(key, stored));
      }
      for (const [key, was] of node.seen) {
        if (now.has(key)) continue;
        assert.ok(was.isTombstone, `${node.id} lost the value of ${key}`);
        this.#dropped.set(key, Math.max(this.#dropped.get(key) ?? 0, was.stamp));
      }
      node.seen = now;
      node.seenChanges = node.store.changes;
    }
    for (const node of this.holders) {
      // Who has left shows nothing more, and is about to delete what it has.
      if (!holdersIn(this.map.keyspaces[0], 0).includes(node.id)) continue;
      for (const [key, { stamp, version }] of node.seen) {
        const dropped = this.#dropped.get(key) ?? 0;
        // What is written anew comes after what its replica knows to have been dropped.
        const isNew = this.#hasLostDisk && !this.#versions.has(version);
        assert.ok(
          stamp === 0 || stamp >= dropped || isNew,
          `${node.id} has ${key} of ${stamp} (${version}), dropped was ${dropped}`,
        );
        if (stamp >= dropped) this.#versions.add(version);
      }
    }
  }

  get droppedKeys(): number {
    return this.#dropped.size;
  }

  /** All replicas have the same, as far as anybody can see, and say so. */
  get isEqual(): boolean {
    const [keyspace] = this.map.keyspaces;
    const placed = this.nodes.filter(({ id }) => holdersIn(keyspace, 0).includes(id));
    const { state } = placed[0].replica;
    return placed.every(
      ({ isHolding, replica }) =>
        isHolding &&
        replica.isComplete &&
        replica.state.vector.equals(state.vector) &&
        sameFingerprints(replica.state.fingerprints, state.fingerprints),
    );
  }
}
