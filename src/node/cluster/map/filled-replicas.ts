/**
 * Which replicas of eventual partitions have their data, as their nodes report. The map does not say it of a node that has come
 * back with an empty disk, and a replica that has nobody left to be filled from takes itself for complete. So whoever gives up
 * a disk asks here first whether the others can do without it.
 */
import { type GroupId, groupOf, type NodeId, partitionId } from "../../../core/ids.js";
import type { ClusterMap, Keyspace } from "./cluster-map.js";
import { memberNamed } from "./members.js";
import { holdersIn } from "./moved-partitions.js";

/** A part of a report. Left out by version 0.1.0, whose replicas are taken to have their data. */
export interface FillNews {
  /** The sender's, by its own map: with an earlier one it may not know yet what it is to hold. */
  readonly incarnation?: number;
  /** Groups that it is to hold, and does not have whole. */
  readonly unfilled?: readonly number[];
}

export interface OwnReplicas {
  get(group: GroupId): { readonly state: { readonly isComplete: boolean } } | undefined;
}

/** Its keys are in the other half of a split, too. */
const isCopy = ({ hidden }: Keyspace): boolean => hidden === "filling" || hidden === "replaced";

export function fillNews(map: ClusterMap, self: NodeId, replicas: OwnReplicas): FillNews {
  const unfilled: GroupId[] = [];
  for (const keyspace of map.keyspaces) {
    if (keyspace.consistency !== "eventual" || isCopy(keyspace)) continue;
    for (let i = 0; i < keyspace.partitions; i += 1) {
      const group = groupOf(keyspace.id, partitionId(i));
      if (replicas.get(group)?.state.isComplete !== true && holdersIn(keyspace, i).includes(self))
        unfilled.push(group);
    }
  }
  return { incarnation: memberNamed(map, self)?.incarnation ?? 0, unfilled };
}

export class FilledReplicas {
  readonly #told = new Map<NodeId, FillNews>();

  onTold(from: NodeId, news: FillNews): void {
    this.#told.set(from, news);
  }

  /** A copy is not asked about: it may not be whole without the node in question. */
  has(map: ClusterMap, keyspace: Keyspace, partition: number, node: NodeId): boolean {
    if (isCopy(keyspace)) return true;
    const told = this.#told.get(node);
    if (told?.unfilled === undefined) return told !== undefined;
    const isOfThisDisk = told.incarnation === memberNamed(map, node)?.incarnation;
    return isOfThisDisk && !told.unfilled.includes(groupOf(keyspace.id, partitionId(partition)));
  }
}
