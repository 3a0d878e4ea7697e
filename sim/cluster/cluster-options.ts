/** What a simulated cluster is made with. */

import type { NodeId } from "../../src/core/ids.js";
import type { NodeOptions } from "../../src/node/node-options.js";
import { type Preloader } from "../../src/ports/preloader.js";
import type { EventualSettings } from "./eventual-keyspace.js";
import type { StorageKind } from "./node-storage.js";

export interface SimClusterOptions {
  readonly seed: number;
  readonly nodes?: number;
  /** How many of them, the last ones, join the cluster later. */
  readonly newcomers?: number;
  readonly replicas?: number;
  readonly partitions?: number;
  /** Wall clocks are off by up to so much, each its own way, and another after each start. */
  readonly skewMs?: number;
  readonly requestTimeoutMs?: number;
  /** As the node's own options. */
  readonly replaceAfterMs?: number | undefined;
  readonly batchBudgetBytes?: number | undefined;
  readonly compressing?: Pick<NodeOptions, "compression" | "compressionRules"> | undefined;
  /** Default: by the seed. */
  readonly mixesEagerly?: boolean | undefined;
  readonly silences?: Pick<NodeOptions, "suspectAfterMs" | "inactiveAfterMs">;
  readonly weighing?: NodeOptions["weighing"];
  readonly homeRules?: NodeOptions["homeRules"];
  /** What each message takes longer between two nodes, at most; 0 when absent. */
  readonly distanceMs?: number;
  /** Unless given, mostly nothing or little, so that snapshots are sent often. */
  readonly logBytesKept?: number;
  readonly missedBytesMax?: number;
  readonly snapshotLogBytesMax?: number;
  /** Default: stores are cold at times in two lives of 33. */
  readonly preloaderOf?: (id: string) => Preloader | undefined;
  readonly valueBytesMax?: number;
  /** Default: twice what asks for a checkpoint. */
  readonly unsavedBytesMax?: number;
  /** What ends for a disk that failed or was damaged is started again, and rebuilt where it must be. */
  readonly isSupervised?: boolean;
  /** Default: `model`. */
  readonly storage?: StorageKind;
  readonly readMode?: "quorum" | "lease";
  /** As the node's own option. */
  readonly lookAroundMs?: number;
  /** What a node is told at its start. */
  readonly zoneOf?: (node: NodeId) => string | undefined;
  /** The first keyspace that is made is eventual. */
  readonly eventual?: EventualSettings | undefined;
  /** Gets the timeline, line by line. */
  readonly trace?: (line: string) => void;
  /** Gets what the nodes log. */
  readonly log?: (line: string) => void;
}
