/** What the requests need of their node. */

import type { Scripts } from "../../commands/script-runner.js";
import type { CommandSpec } from "../../commands/types.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { type Preloader } from "../../ports/preloader.js";
import type { Random } from "../../ports/random.js";
import type { ClusterView } from "../cluster/cluster-view.js";
import type { Congestion } from "../cluster/congestion.js";
import type { NewPartitionsHost } from "../cluster/new-partitions.js";
import type { Route } from "../cluster/router.js";
import type { Expander } from "../partition/compressed-batch.js";
import type { GroupReplica } from "../replication/group-replica.js";
import type { LogVersions } from "../replication/log-versions.js";
import type { SteppedReadsHost } from "./reads/stepped-reads.js";
import type { BatchCompression } from "./writes/batch-compression.js";
import type { ProposalsHost } from "./writes/proposals.js";

export interface RequestsHost
  extends ProposalsHost,
    Omit<SteppedReadsHost, "clock">,
    Pick<NewPartitionsHost, "map"> {
  readonly view: Pick<ClusterView, "stateOf" | "isElecting" | "electing">;
  readonly versions: Pick<LogVersions, "mayClientsUse" | "haveAllConfirmed" | "unawareOf" | "isAware">;
  readonly congestion: Pick<Congestion, "isAnywhere" | "isAt" | "graceMs" | "hasJustStoodStill">;
  readonly compression: BatchCompression;
  readonly expander: Expander;
  readonly clock: Clock;
  readonly random: Random;
  readonly requestTimeoutMs: number;
  /** The longest value that a transaction may write. */
  readonly valueBytesMax: number;
  readonly preloader?: Preloader | undefined;
  /** As `NodeOptions` has it. */
  readonly batchBudgetBytes?: number | undefined;
  readonly scripts?: Scripts | undefined;
  /** The node that leads the group, as far as this one knows. */
  leaderOf(group: GroupId): NodeId | undefined;
  /** Nodes that hold the group, for stale reads. */
  holdersOf(group: GroupId): readonly NodeId[];
  specOf(opcode: number): CommandSpec | undefined;
  /** This node's replica, if it applies what is written to the group: also one that requests are not carried out by. */
  applyingReplica(group: GroupId): GroupReplica | undefined;
  /** The replicas on this node. */
  replicas(): IterableIterator<GroupReplica>;
  /** False for a group of a keyspace that is not (or no longer) in the map. */
  exists(group: GroupId): boolean;
  /** Other partitions have taken over from this one (docs/adr/0024). */
  isReplaced(group: GroupId): boolean;
  /** The same route in the keyspace's present partitions. */
  currentRoute(route: Route): Route;
  /** Whether its keyspace is gone. */
  isDropped(route: Route): boolean;
  scheduleTurn(): void;
}
