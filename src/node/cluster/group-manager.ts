/**
 * Opens and closes groups as the cluster map says, and restores each from its store and the log.
 */

import type { Configuration, SnapshotMeta } from "../../codec/raft-types.js";
import {
  type GroupId,
  groupOf,
  keyspaceOf,
  logIndex,
  META_GROUP,
  partitionId,
  type ReplicaId,
  replicaId,
  term,
} from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { GroupStore, StorageEngine } from "../../ports/storage-engine.js";
import { Raft } from "../../raft/raft.js";
import { restoreState } from "../../raft/restore.js";
import type { RaftOptions, RestoredState } from "../../raft/types.js";
import { overlappingPartitions } from "../../sharding/partitions.js";
import type { RecoveredGroup } from "../../storage/log/types.js";
import { TurnSlices } from "../../storage/turn-slices.js";
import { InnerPageRoom } from "../partition/inner-pages.js";
import { configurationOf, type OpcodeLookup, PartitionMachine } from "../partition/partition-machine.js";
import { GroupReplica } from "../replication/group-replica.js";
import type { Groups } from "../replication/groups.js";
import { type ClusterMap, type Keyspace, type Member, partitionReplica } from "./map/cluster-map.js";
import { heirsOn, isLeftBehind } from "./map/eventual-splits.js";
import { firstNodesOf, holdersIn } from "./map/moved-partitions.js";
import { splitsIn } from "./map/split-map.js";

const NOBODY: Configuration = { voters: [], votersOutgoing: [], learners: [] };

/** This node's replicas of eventual partitions, as far as opening and closing them goes. */
export interface EventualGroups {
  get(group: GroupId): { readonly group: GroupId } | undefined;
  all(): Iterable<{ readonly group: GroupId }>;
  open(options: {
    readonly group: GroupId;
    readonly self: ReplicaId;
    /** Among the replicas that the keyspace began with: an empty disk lacks nothing. */
    readonly isFounder: boolean;
    /** It takes over from a replica of another partition on this node, unless it has. */
    readonly isHeir: boolean;
    readonly store: GroupStore;
    readonly recovered: RecoveredGroup | undefined;
    readonly valueBytesMax: number;
  }): void;
  remove(group: GroupId): Promise<void>;
}

/** Who is told of replicas that close. */
export interface GroupListener {
  /** The group is gone with its keyspace. */
  onRemoved(group: GroupId): void;
  /** Other nodes go on with the group. */
  onRetired(group: GroupId): void;
}

export interface GroupManagerOptions {
  /** This node's replica of the metadata group. */
  readonly self: ReplicaId;
  readonly raft: Omit<RaftOptions, "id">;
  readonly diskEngine: StorageEngine;
  readonly memoryEngine: StorageEngine;
  /** What the log held at start, by group. The manager takes it over, and lets go of the entries. */
  readonly recovered: Map<GroupId, RecoveredGroup>;
  readonly lookup: OpcodeLookup;
  readonly clock: Clock;
  readonly onReplica?: (replica: GroupReplica) => void;
}

/** A replica that this node is to have open. */
interface Wanted {
  readonly group: GroupId;
  readonly replica: ReplicaId;
  readonly keyspace: Keyspace;
  readonly partition: number;
  /** Its nodes are to hold the partition no more. */
  readonly isRetiring: boolean;
  /** Of an eventual partition: it is filled from a replica here of the one that it replaces. */
  readonly isHeir: boolean;
}

export class GroupManager {
  readonly #options: GroupManagerOptions;
  readonly #groups: Groups;
  readonly #eventual: EventualGroups;
  /** What the log held at start, but for what has been deleted since. */
  readonly #recovered: Map<GroupId, RecoveredGroup>;
  readonly #pageRoom = new InnerPageRoom();
  #work: Promise<void> = Promise.resolve();

  constructor(options: GroupManagerOptions, groups: Groups, eventual: EventualGroups) {
    this.#options = options;
    this.#groups = groups;
    this.#eventual = eventual;
    this.#recovered = options.recovered;
  }

  /** `founders`: the voters that the metadata group starts with. */
  async openMeta(founders: readonly ReplicaId[], valueBytesMax: number): Promise<void> {
    const { self, diskEngine } = this.#options;
    await this.#open(META_GROUP, self, diskEngine, founders, valueBytesMax);
  }

  /**
   * Groups that `map` puts on `member`, this node, are opened. Replicas that it has left, and those of dropped keyspaces,
   * are deleted: durably when this resolves.
   */
  async follow(map: ClusterMap, member: Member, listener: GroupListener): Promise<void> {
    const done = this.#work.then(async () => {
      const wanted = wantedOn(map, member);
      const missing = wanted.filter(({ group }) => !this.#isOpen(group));
      // What is opened now, a restart must not take for what an earlier map had deleted.
      if (missing.some((one) => this.#needsRecord(one)))
        await this.#groups.get(META_GROUP)?.recordCommitted();
      const turns = new TurnSlices(this.#options.clock);
      for (const one of missing) {
        await this.#openPartition(one, map.valueBytesMax);
        // It now applies what it has of the log; peers are heard before the next one does.
        await turns.pause();
      }
      for (const { group, isRetiring } of wanted) {
        const replica = this.#groups.get(group);
        if (replica !== undefined) replica.isRetiring = isRetiring;
      }
      await this.#removeGone(map, member, listener);
    });
    this.#work = done;
    await done;
  }

  #isOpen(id: GroupId): boolean {
    return this.#groups.get(id) !== undefined || this.#eventual.get(id) !== undefined;
  }

  /**
   * An eventual partition of this node has no log yet. It will be written without a majority, so a restart that finds
   * none must know the keyspace all the same: by what the log says to be committed.
   */
  #needsRecord({ group, keyspace, partition }: Wanted): boolean {
    if (this.#recovered.has(group)) return false;
    return keyspace.consistency === "eventual" || keyspace.moved?.[partition] !== undefined;
  }

  async #removeGone(map: ClusterMap, member: Member, listener: GroupListener): Promise<void> {
    const kept = new Set<number>(map.keyspaces.map((keyspace) => keyspace.id));
    const left = leftOn(map, member);
    // After a restart the map is read as of some time ago first: what it does not know yet is not dropped.
    const isDropped = (id: GroupId) => keyspaceOf(id) < map.nextKeyspace && !kept.has(keyspaceOf(id));
    const isGone = (id: GroupId) => id !== META_GROUP && (left.has(id) || isDropped(id));
    const onClosed = (id: GroupId) => (left.has(id) ? listener.onRetired(id) : listener.onRemoved(id));
    const { diskEngine, memoryEngine } = this.#options;
    const open = [...this.#groups.all()].filter((group) => isGone(group.id));
    const openEventual = [...this.#eventual.all()].filter((replica) => isGone(replica.group));
    const logged = [...this.#recovered.keys()].filter(isGone);
    const engines = [diskEngine, memoryEngine];
    const listStored = async (engine: StorageEngine) => (await engine.listGroups()).filter(isGone);
    const stored = await Promise.all(engines.map(listStored));
    const found = [open, openEventual, logged, ...stored];
    if (found.every((groups) => groups.length === 0)) return;
    // A restart must not go back to a map with these replicas, for it would find them empty, and their votes gone.
    await this.#groups.get(META_GROUP)?.recordCommitted();
    for (const group of open) {
      this.#groups.remove(group.id);
      onClosed(group.id);
      await group.close();
      await this.#forget(group.id);
    }
    for (const replica of openEventual) {
      await this.#eventual.remove(replica.group);
      onClosed(replica.group);
      await this.#forget(replica.group);
    }
    for (const engine of engines) {
      // Listed again: a checkpoint that was under way may have stored what has been closed just now.
      for (const id of await listStored(engine)) {
        // First the log, then the state: a crash between the two leaves what can be gone on with.
        await this.#forget(id);
        await engine.removeGroup(id);
      }
    }
    for (const id of logged) await this.#forget(id);
  }

  /** Resolves once the log has durably let go of the group. */
  async #forget(id: GroupId): Promise<void> {
    const { log } = this.#groups;
    this.#recovered.delete(id);
    const dropped = new Promise<void>((resolve) => {
      log.dropGroup(id, resolve);
      log.flush();
    });
    await log.unlessFailed(dropped);
  }

  /** A group is opened once: its entries, which may be many, are its own from then on. */
  #takeRecovered(id: GroupId): RecoveredGroup | undefined {
    const recovered = this.#recovered.get(id);
    if (recovered !== undefined) this.#recovered.set(id, { ...recovered, entries: [] });
    return recovered;
  }

  async #openPartition(wanted: Wanted, valueBytesMax: number): Promise<void> {
    const { group, replica, keyspace, partition } = wanted;
    const founders = firstNodesOf(keyspace, partition).map((node) => keyspace.founders[node]);
    const before = keyspace.former?.at(-1)?.partitions;
    const sources =
      before === undefined ? [] : overlappingPartitions(partitionId(partition), keyspace.partitions, before);
    const engine = keyspace.storage === "disk" ? this.#options.diskEngine : this.#options.memoryEngine;
    if (keyspace.consistency === "strong") {
      await this.#open(group, replica, engine, founders, valueBytesMax, sources);
      return;
    }
    const store = await engine.openGroup(group);
    this.#eventual.open({
      group,
      self: replica,
      // One that was split off begins with what it takes over, or is filled by the others.
      isFounder: before === undefined && founders.includes(replica),
      isHeir: wanted.isHeir,
      store,
      recovered: this.#takeRecovered(group),
      valueBytesMax,
    });
  }

  async #open(
    id: GroupId,
    self: ReplicaId,
    engine: StorageEngine,
    founders: readonly ReplicaId[],
    valueBytesMax: number,
    sources: readonly number[] = [],
  ): Promise<void> {
    const { raft, lookup } = this.#options;
    const store = await engine.openGroup(id);
    // A replica that came later (or again) starts as nobody, and is told who it is.
    const founding = founders.includes(self) ? { ...NOBODY, voters: [...founders] } : NOBODY;
    const restored = restore(store, this.#takeRecovered(id), founding);
    const { configuration } = restored.snapshot;
    const machine = new PartitionMachine(
      store,
      configuration,
      valueBytesMax,
      lookup,
      sources,
      this.#pageRoom,
    );
    const core = new Raft({ ...raft, id: self }, restored);
    const group = new GroupReplica(id, core, machine, store, this.#groups);
    store.onCheckpoint(() => group.capture());
    this.#options.onReplica?.(group);
    this.#groups.add(group);
    // A new group need not wait for an election time-out: its first founder asks at once.
    if (founders[0] === self && restored.hardState.term === 0 && core.lastIndex === 0) core.campaign();
  }
}

/** What the map has `member` hold, or hold on to. */
function wantedOn(map: ClusterMap, member: Member): Wanted[] {
  const wanted: Wanted[] = [];
  const splits = splitsIn(map).filter(({ source }) => source.consistency === "eventual");
  for (const keyspace of map.keyspaces) {
    if (isLeftBehind(keyspace, member.id)) continue;
    const split = splits.find(({ target }) => target === keyspace);
    const heirs = new Set(split === undefined ? [] : [...heirsOn(map, split, member.id).values()].flat());
    for (let partition = 0; partition < keyspace.partitions; partition += 1) {
      if (!holdersIn(keyspace, partition).includes(member.id)) continue;
      const group = groupOf(keyspace.id, partitionId(partition));
      const replica = partitionReplica(member, keyspace, partition);
      const isRetiring = !keyspace.placement[partition].includes(member.id);
      wanted.push({ group, replica, keyspace, partition, isRetiring, isHeir: heirs.has(partition) });
    }
  }
  return wanted;
}

/** The partitions whose replicas `member` is to delete. */
function leftOn(map: ClusterMap, member: Member): ReadonlySet<GroupId> {
  const left = new Set<GroupId>();
  for (const keyspace of map.keyspaces) {
    const { id, moved = {}, partitions } = keyspace;
    if (isLeftBehind(keyspace, member.id)) {
      for (let i = 0; i < partitions; i += 1) left.add(groupOf(id, partitionId(i)));
    }
    for (const [partition, { left: nodes }] of Object.entries(moved)) {
      if (nodes.includes(member.id)) left.add(groupOf(id, partitionId(Number(partition))));
    }
  }
  return left;
}

/**
 * Where a replica goes on: what its store holds, then what the log holds after it.
 * Throws `DATA_CORRUPT` when there is a gap between the two.
 */
export function restore(
  store: Pick<GroupStore, "restored">,
  recovered: RecoveredGroup | undefined,
  founding: Configuration,
): RestoredState {
  const atStart: SnapshotMeta = { index: logIndex(0), term: term(0), configuration: founding };
  const hardState = recovered?.hardState ?? { term: term(0), vote: replicaId(0), commit: logIndex(0) };
  // A log that was never shortened does not name the members that the group began with.
  const snapshot = recovered === undefined || recovered.snapshot.index === 0 ? atStart : recovered.snapshot;
  const { restored } = store;
  const applied =
    restored === undefined
      ? atStart
      : { index: restored.index, term: restored.term, configuration: configurationOf(restored) };
  return restoreState({ hardState, snapshot, entries: recovered?.entries ?? [] }, applied);
}
