/** Which elections requests wait for, and how long: a partition's first (new-partitions.ts) and later ones alike. */
import type { GroupId, NodeId } from "../../core/ids.js";
import type { ClusterView } from "./cluster-view.js";

/** Several elections that fail. A partition that has no leader by then lacks more than time. */
export const ELECTIONS_MS_MAX = 10_000;

export interface ElectionsHost {
  readonly self: NodeId;
  readonly view: Pick<ClusterView, "stateOf">;
  /** The nodes whose replicas of the group count. */
  holdersOf(group: GroupId): readonly NodeId[];
}

export function hearsMajority(host: ElectionsHost, group: GroupId): boolean {
  const holders = host.holdersOf(group);
  const heard = holders.filter((node) => node === host.self || host.view.stateOf(node) === "active");
  return heard.length * 2 > holders.length;
}
