/** Who leads and who replicates which slots of a keyspace at this moment, for `CLUSTER PARTITIONS` and `INFO`. */
import type { KeyspaceId, NodeId } from "../../../core/ids.js";
import type { ClusterStatus } from "../../../node/protocol/database.js";
import { presentId } from "../../public-keyspaces.js";

export interface SlotReplicas {
  readonly first: number;
  readonly last: number;
  /** The leader first; in an eventual keyspace, where nobody leads, the first that is there. */
  readonly nodes: readonly NodeId[];
}

/** By slot; without partitions that have no leader now. */
export function findSlotReplicas(status: ClusterStatus, selected: KeyspaceId): SlotReplicas[] {
  const keyspace = presentId(status, selected);
  const isEventual = status.keyspaces.find(({ id }) => id === keyspace)?.consistency === "eventual";
  const gone = new Set(status.members.filter(({ state }) => state !== "active").map(({ id }) => id));
  const all = status.partitions
    .filter((partition) => partition.keyspace === keyspace)
    .flatMap(({ slots: ranges, leader: elected, replicas: held }): SlotReplicas[] => {
      const ids = held.map(({ node }) => node);
      const leader = isEventual ? ids.find((node) => !gone.has(node)) : elected;
      if (leader === undefined) return [];
      const holders = [leader, ...ids.filter((node) => node !== leader)];
      return ranges.map(([first, last]) => ({ first, last, nodes: holders }));
    });
  return all.toSorted((a, b) => a.first - b.first);
}
