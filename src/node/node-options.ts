/** What a node is told, and what it is given to work with. */

import type { Scripts } from "../commands/script-runner.js";
import type { Clock } from "../ports/clock.js";
import type { Compressor } from "../ports/compressor.js";
import type { Disk } from "../ports/disk.js";
import type { Logger } from "../ports/logger.js";
import type { PeerTrust } from "../ports/peer-trust.js";
import { type Preloader } from "../ports/preloader.js";
import type { Random } from "../ports/random.js";
import type { StorageEngine } from "../ports/storage-engine.js";
import type { Transport } from "../ports/transport.js";
import type { RecoveryReport, WriteAheadLog } from "../storage/log/types.js";
import type { Silences } from "./cluster/cluster-view.js";
import type { KnownMembers } from "./cluster/known-members.js";
import { type ClusterMap, foundingMap } from "./cluster/map/cluster-map.js";
import type { WeighingRules } from "./cluster/moves/weights.js";
import type { MixRules } from "./protocol/command-mix.js";
import type { GroupReplica } from "./replication/group-replica.js";
import type { HomeRules } from "./replication/homes.js";
import type { WindowSizes } from "./requests/dispatch/write-window.js";
import type { CompressionMode, CompressionRules } from "./requests/writes/batch-compression.js";

export interface NodeOptions extends Silences {
  /** The members before this node has read the map, itself included. */
  readonly known: KnownMembers;
  /** Where peers reach this node: `host:port`. */
  readonly peerAddress: string;
  /** Nodes of one zone may fail together: replicas are spread over as many as there are. */
  readonly zone?: string | undefined;
  /** For other nodes that know this one, before it founds a cluster alone; left out: not at all. */
  readonly lookAroundMs?: number;
  readonly replicas: number;
  readonly partitions: number;
  readonly valueBytesMax: number;
  readonly readMode: "quorum" | "lease";
  readonly requestTimeoutMs: number;
  /** A member's replicas are made anew elsewhere when it was not heard for so long; left out: 10 minutes. */
  readonly replaceAfterMs?: number | undefined;
  /** When leaders come to this node, as its clients ask most; left out: never. */
  readonly homeRules?: HomeRules | undefined;
  /** When a large partition counts for several; left out: from 64 MiB on, after 5 minutes. */
  readonly weighing?: WeighingRules | undefined;
  /** Bytes of all groups' logs kept in memory for followers that come back soon. */
  readonly logBytesKept: number;
  /** And at most for voters that are further behind, or away. */
  readonly missedBytesMax: number;
  /** And for those that get a snapshot, at the first attempt. Left out: 128 MiB. */
  readonly snapshotLogBytesMax?: number | undefined;
  /** Of writes that the disk engine has not saved yet, in memory: beyond, writes wait for it. */
  readonly unsavedBytesMax: number;
  /** Of the data of keyspaces in memory: beyond, nothing is added. Left out: what the engine can hold. */
  readonly memoryBytesMax?: number | undefined;
  /** Own writes to each eventual partition that are remembered for replicas that are away; left out: 100,000. */
  readonly hintsMax?: number | undefined;
  /** Own writes to eventual keyspaces in a tenth of a second: with more, they are sent together; left out: 500. */
  readonly calmWritesMax?: number;
  /** That the consensus groups, or a heavy transaction, may take of one turn of the event loop; left out: 10. Also bounds read-breaks.ts. */
  readonly turnMs?: number | undefined;
  /** Of snapshots, and of eventual records, so much is queued for a peer at a time. */
  readonly bulkRoundBytes?: number | undefined;
  readonly writeWindow?: WindowSizes | undefined;
  readonly mixRules?: MixRules | undefined;
  /** What one entry of a log may answer and write before it stops (docs/adr/0049); left out: 4 MiB. */
  readonly batchBudgetBytes?: number | undefined;
  /** When this node compresses large batches (docs/adr/0017); left out: never. */
  readonly compression?: CompressionMode | undefined;
  /** Left out: from 8 KiB on, if an eighth is saved. */
  readonly compressionRules?: CompressionRules | undefined;
  /** Of a collection's pages: a read of more goes in steps (docs/adr/0055); left out: 2 MiB. */
  readonly shortReadBytesMax?: number | undefined;
  readonly version: string;
}

export interface NodeParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly disk: Disk;
  readonly compressor: Compressor;
  readonly logger: Logger;
  readonly transport: Transport;
  /** What `transport` proves to the others; left out where nodes have no secret. */
  readonly trust?: PeerTrust | undefined;
  readonly log: WriteAheadLog;
  readonly recovery: RecoveryReport;
  readonly diskEngine: StorageEngine;
  readonly memoryEngine: StorageEngine;
  /** That of `diskEngine`. */
  readonly preloader?: Preloader | undefined;
  /** Absent: EVAL is refused. */
  readonly scripts?: Scripts;
  /** For how long the thread has had nothing to do, all times together. Left out: the node is never short of time. */
  readonly idleMs?: (() => number) | undefined;
  /** The node cannot go on: its disk failed, or it must not. */
  readonly onFatal: (error: unknown) => void;
  /** The node has read that it is no member any more. Peers stop answering it; `onFatal` follows. */
  readonly onRemoval?: (() => void) | undefined;
  /** Told how long each checkpoint took, and over how much time it might be spread. */
  readonly onCheckpoint?: ((durationMs: number, overMs: number) => void) | undefined;
  /** Told of each replica that is opened, before it applies anything: for who watches a node from outside. */
  readonly onReplica?: (replica: GroupReplica) => void;
}

/** The map that every founder starts with, if it is the one to found it. */
export function foundingMapOf(options: NodeOptions): ClusterMap {
  const { known, replicas, partitions, valueBytesMax } = options;
  const founders = known.members.filter(({ number }) => number <= known.founders);
  const members = founders.map(({ id, address }) => ({ id, peerAddress: address }));
  return foundingMap({ members, replicas, partitions, valueBytesMax });
}
