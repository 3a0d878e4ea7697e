/** Who has each partition of the eventual keyspaces, as the cluster map of this node says. */

import {
  type GroupId,
  incarnationOf,
  type KeyspaceId,
  keyspaceOf,
  memberNumberOf,
  type NodeId,
  nodeId,
  partitionOf,
  type ReplicaId,
  replicaOf,
} from "../../core/ids.js";
import { Membership } from "../../eventual/membership.js";
import { type ClusterMap, type Keyspace, type Member, partitionReplica } from "../cluster/map/cluster-map.js";
import { countedIn, holdersIn } from "../cluster/map/moved-partitions.js";

export class Memberships {
  readonly #map: () => ClusterMap;
  #index = new MapIndex({ epoch: -1, members: [], keyspaces: [] });
  /** Made when it is asked for, and kept as long as the map is the same. */
  readonly #known = new Map<GroupId, Membership>();

  constructor(map: () => ClusterMap) {
    this.#map = map;
  }

  /** Undefined when there is no such keyspace, or nobody has the partition. */
  of(group: GroupId): Membership | undefined {
    const map = this.#map();
    if (map.epoch !== this.#index.map.epoch) {
      this.#index = new MapIndex(map);
      this.#known.clear();
    }
    const known = this.#known.get(group);
    if (known !== undefined) return known;
    const made = this.#index.membershipOf(group);
    if (made !== undefined) this.#known.set(group, made);
    return made;
  }
}

export const membershipOf = (map: ClusterMap, group: GroupId): Membership | undefined =>
  new MapIndex(map).membershipOf(group);

/** One map. There may be thousands of partitions to look up in it. */
class MapIndex {
  readonly map: Pick<ClusterMap, "epoch" | "members" | "keyspaces" | "removed">;
  readonly #members: ReadonlyMap<NodeId, Member>;
  readonly #keyspaces: ReadonlyMap<KeyspaceId, Keyspace>;

  constructor(map: MapIndex["map"]) {
    this.map = map;
    this.#members = new Map(map.members.map((member) => [member.id, member]));
    this.#keyspaces = new Map(map.keyspaces.map((keyspace) => [keyspace.id, keyspace]));
  }

  membershipOf(group: GroupId): Membership | undefined {
    const keyspace = this.#keyspaces.get(keyspaceOf(group));
    if (keyspace === undefined) return undefined;
    const partition = partitionOf(group);
    const holders = holdersIn(keyspace, partition);
    if (holders.length === 0) return undefined;
    const replicasOn = (nodes: readonly NodeId[]): ReplicaId[] =>
      nodes.flatMap((node) => {
        const member = this.#members.get(node);
        return member === undefined ? [] : [partitionReplica(member, keyspace, partition)];
      });
    const counted = countedIn(keyspace, partition);
    const wanted = keyspace.placement[partition];
    return new Membership({
      wanted: replicasOn(wanted),
      coming: replicasOn(wanted.filter((node) => !counted.includes(node))),
      leaving: replicasOn(keyspace.moved?.[partition]?.leaving ?? []),
      retired: this.#retiredIn(keyspace, partition, holders),
    });
  }

  /**
   * All that may ever have had the partition, and have it no more: with the disks that a member has lost, the replicas
   * that it has deleted, or as one that was removed. An id below a member's present one is never given again, so one that
   * never was does no harm here; the present one of a member that has deleted its replica is that of its next.
   */
  #retiredIn(keyspace: Keyspace, partition: number, holders: readonly NodeId[]): readonly ReplicaId[] {
    const moved = keyspace.moved?.[partition];
    const left = moved?.left ?? [];
    const retired: ReplicaId[] = [];
    const add = (number: number, first: number, end: number) => {
      for (let incarnation = first; incarnation < end; incarnation += 1) {
        retired.push(replicaOf(number, incarnation));
      }
    };
    const again = Object.keys(moved?.again ?? {}).map(nodeId);
    for (const node of new Set([...holders, ...left, ...again])) {
      const member = this.#members.get(node);
      if (member === undefined) continue;
      const current = incarnationOf(partitionReplica(member, keyspace, partition));
      const founder = keyspace.founders[node];
      // A founder that was removed may have had the same name.
      const first =
        founder !== undefined && memberNumberOf(founder) === member.number ? incarnationOf(founder) : 1;
      add(member.number, first, left.includes(node) ? current + 1 : current);
    }
    if (moved === undefined) return retired;
    for (const { id, number, incarnation } of this.map.removed ?? []) {
      add(number, 1, incarnation + (moved.again[id] ?? 0) + 1);
    }
    return retired;
  }
}
