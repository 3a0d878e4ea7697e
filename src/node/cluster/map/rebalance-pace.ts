/** Whether moves and splits rest for their clients' sake (docs/adr/0019). The map says it, and so all nodes follow at once. */
import type { RebalancePace } from "../../protocol/database.js";
import type { ClusterMap } from "./cluster-map.js";

export const isRebalanceFast = ({ rebalancePace }: ClusterMap): boolean => rebalancePace === "fast";

export const rebalancePaceOf = (map: ClusterMap): RebalancePace => (isRebalanceFast(map) ? "fast" : "gentle");

export const withRebalancePace = (map: ClusterMap, rebalancePace: RebalancePace): ClusterMap =>
  rebalancePaceOf(map) === rebalancePace ? map : { ...map, rebalancePace };
