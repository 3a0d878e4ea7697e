/** The cluster map of one eventual partition's nodes: changed by whoever is first, and followed by each in its own time. */
import assert from "node:assert/strict";
import { groupOf, keyspaceId, type NodeId, partitionId, replicaOf } from "../../../../src/core/ids.js";
import type { ClusterMap } from "../../../../src/node/cluster/map/cluster-map.js";
import { memberNamed, withoutItsData } from "../../../../src/node/cluster/map/members.js";
import {
  withArrived,
  withDeleted,
  withLeft,
  withPlacement,
} from "../../../../src/node/cluster/map/moved-partitions.js";

export const GROUP = groupOf(keyspaceId(0), partitionId(0));

/** All nodes are members; the first `replicas` of them hold the partition. */
export function mapOf(nodes: readonly NodeId[], replicas: number): ClusterMap {
  const members = nodes.map((id, i) => {
    const addresses = { peerAddress: `${id}:1`, respAddress: "", httpAddress: "" };
    return { id, number: i + 1, incarnation: 1, disk: "", ...addresses };
  });
  const keyspace = {
    id: keyspaceId(0),
    name: "default",
    consistency: "eventual",
    storage: "disk",
    replicas,
    partitions: 1,
    placement: [nodes.slice(0, replicas)],
    founders: Object.fromEntries(nodes.map((id, i) => [id, replicaOf(i + 1, 1)])),
  } as const;
  return { epoch: 1, nextKeyspace: 1, valueBytesMax: 1_000_000, members, keyspaces: [keyspace] };
}

/** A change of the map; the same map for none. */
export type MapStep = (map: ClusterMap) => ClusterMap;

export const placing =
  (nodes: readonly NodeId[]): MapStep =>
  (map) =>
    withPlacement(map, keyspaceId(0), 0, nodes);
export const arriving =
  (node: NodeId): MapStep =>
  (map) =>
    withArrived(map, keyspaceId(0), 0, node);
export const leaving =
  (node: NodeId): MapStep =>
  (map) =>
    withLeft(map, keyspaceId(0), 0, [node]);
export const deleting =
  (node: NodeId): MapStep =>
  (map) =>
    withDeleted(map, keyspaceId(0), 0, node);

/** The node has lost its disk. */
export const replacing =
  (node: NodeId): MapStep =>
  (map) => ({
    ...map,
    members: map.members.map((member) =>
      member.id === node ? { ...member, incarnation: member.incarnation + 1 } : member,
    ),
  });

/** The node is gone for good. */
export const removing =
  (node: NodeId): MapStep =>
  (map) =>
    withoutItsData(map, memberNamed(map, node) ?? assert.fail(`${node} is no member`));
