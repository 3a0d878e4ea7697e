/**
 * The eventual keyspace of a life, the first that is made in it: which groups are its partitions, and where they are. When
 * it is split, it has other partitions, and clients go on with the id that it had.
 */
import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  keyspaceId,
  keyspaceOf,
  type NodeId,
  partitionId,
  partitionOf,
} from "../../src/core/ids.js";
import type { ClusterMap, Keyspace } from "../../src/node/cluster/map/cluster-map.js";
import { holdersIn } from "../../src/node/cluster/map/moved-partitions.js";
import { isPublic } from "../../src/node/cluster/map/split-map.js";
import type { ReadLevel, WriteLevel } from "../../src/node/protocol/database.js";
import { partitionOfSlot } from "../../src/sharding/partitions.js";
import { placeReplicas } from "../../src/sharding/ring.js";
import { slotOfKey } from "../../src/sharding/slots.js";

export interface EventualSettings {
  readonly storage: "disk" | "memory";
  readonly replicas: number;
  readonly partitions: number;
  /** So many hints a partition at most; the product's own bound when undefined. */
  readonly hintsMax: number | undefined;
}

export class EventualKeyspace {
  readonly name = "eventual";
  readonly id: KeyspaceId = keyspaceId(1);
  readonly settings: EventualSettings;
  /** As of its making. */
  readonly #placement: readonly (readonly NodeId[])[];
  readonly #newestMap: () => ClusterMap | undefined;
  /** All that it has had, and is about to have. */
  readonly #ids: Set<KeyspaceId>;
  #seenMap: ClusterMap | undefined;

  /**
   * @param nodes all members, as of its making
   * @param newestMap that any node has followed
   */
  constructor(
    settings: EventualSettings,
    nodes: readonly NodeId[],
    newestMap: () => ClusterMap | undefined = () => undefined,
  ) {
    const { replicas, partitions } = settings;
    this.settings = settings;
    this.#newestMap = newestMap;
    this.#placement = placeReplicas({ nodes, partitions, replicas, salt: this.id });
    this.#ids = new Set([this.id]);
  }

  /** As clients are served now. */
  get #now(): Pick<Keyspace, "id" | "partitions"> {
    const isIt = (keyspace: Keyspace) => isPublic(keyspace) && this.#isIts(keyspace);
    return this.#newestMap()?.keyspaces.find(isIt) ?? { id: this.id, partitions: this.settings.partitions };
  }

  #isIts({ id, former = [] }: Keyspace): boolean {
    return id === this.id || former.some((before) => before.id === this.id);
  }

  get groups(): readonly GroupId[] {
    const { id, partitions } = this.#now;
    return Array.from({ length: partitions }, (_, partition) => groupOf(id, partitionId(partition)));
  }

  /** Of its partitions, those that it had and will have included. */
  has(group: GroupId): boolean {
    const map = this.#newestMap();
    if (map !== undefined && map !== this.#seenMap) {
      this.#seenMap = map;
      for (const keyspace of map.keyspaces) if (this.#isIts(keyspace)) this.#ids.add(keyspace.id);
    }
    return this.#ids.has(keyspaceOf(group));
  }

  groupOf(key: string): GroupId {
    const { id, partitions } = this.#now;
    return groupOf(id, partitionOfSlot(slotOfKey(key), partitions));
  }

  /** The group that this one takes over from, if it does. */
  sourceOf(group: GroupId): GroupId | undefined {
    const keyspace = this.#keyspaceIn(this.#newestMap(), group);
    const before = keyspace?.former?.at(-1);
    if (keyspace === undefined || before === undefined) return undefined;
    const partition = Math.floor((partitionOf(group) * before.partitions) / keyspace.partitions);
    return groupOf(before.id, partitionId(partition));
  }

  /** The nodes that are to hold a partition. */
  placementOf(group: GroupId): readonly NodeId[] {
    return (
      this.#keyspaceIn(this.#newestMap(), group)?.placement[partitionOf(group)] ??
      this.#placementAtFirst(group)
    );
  }

  /** Those that hold it, be they new or about to leave, as `map` says. */
  holdersIn(map: ClusterMap | undefined, group: GroupId): readonly NodeId[] {
    const keyspace = this.#keyspaceIn(map, group);
    return keyspace === undefined ? this.#placementAtFirst(group) : holdersIn(keyspace, partitionOf(group));
  }

  #placementAtFirst(group: GroupId): readonly NodeId[] {
    return this.#placement[partitionOf(group)] ?? [];
  }

  #keyspaceIn(map: ClusterMap | undefined, group: GroupId): Keyspace | undefined {
    return map?.keyspaces.find(({ id }) => id === keyspaceOf(group));
  }

  /** The partition has been given to other nodes since it was made, or is being. */
  isMoved(group: GroupId): boolean {
    return this.#keyspaceIn(this.#newestMap(), group)?.moved?.[partitionOf(group)] !== undefined;
  }

  holds(node: NodeId, key: string): boolean {
    return this.placementOf(this.groupOf(key)).includes(node);
  }

  /** How many replicas a level asks for, of so many. */
  replicasFor(level: ReadLevel | WriteLevel, replicas = this.settings.replicas): number {
    if (level === "all") return replicas;
    return level === "quorum" ? Math.floor(replicas / 2) + 1 : 1;
  }
}
