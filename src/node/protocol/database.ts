/**
 * The node as its servers see it: one interface for RESP, HTTP and embedded clients.
 */

import type { Reply } from "../../commands/reply.js";
import type { Scripts } from "../../commands/script-runner.js";
import type { BundledCommand } from "../../commands/transactions/bundle.js";
import type { Args } from "../../commands/types.js";
import type { Bytes } from "../../core/bytes.js";
import type { MinikeyError } from "../../core/errors.js";
import type { KeyspaceId, NodeId } from "../../core/ids.js";
import type { SampledKey } from "../partition/key-sample.js";
import type { BackupControl } from "./backup-control.js";
import type { ContextOrder } from "./context-order.js";
import type { NotificationControl, PubSubControl } from "./pubsub-control.js";
import type { SharedDocument } from "./shared-document.js";
import type { WaitControl } from "./wait-control.js";

export const READ_LEVELS = ["linearizable", "stale", "one", "quorum", "all"] as const;
export const WRITE_LEVELS = ["one", "quorum", "all"] as const;
export type ReadLevel = (typeof READ_LEVELS)[number];
export type WriteLevel = (typeof WRITE_LEVELS)[number];

/** What holds in a keyspace when nobody has chosen. */
export const DEFAULT_LEVELS: Readonly<
  Record<KeyspaceInfo["consistency"], { readonly read: ReadLevel; readonly write: WriteLevel }>
> = {
  strong: { read: "linearizable", write: "quorum" },
  eventual: { read: "one", write: "one" },
};

/** Whose reads take their turns in order: a connection, or another node that passes reads on. */
export interface ReadOwner {
  /** Of another node: how it takes a long reply. */
  longReplies?: "whole" | "fetched";
  /** Whether its client has yet to take so much that the next long reply had better wait. `sink`: of that, if known. */
  isClientBehind?: (sink?: ReplySink) => boolean;
}

/**
 * What a connection (or an HTTP request) carries from command to command. Commands of one context are applied
 * in the order submitted: a read sees the context's earlier writes.
 */
export interface RequestContext extends ReadOwner {
  keyspace: KeyspaceId;
  /** What was selected, if the keyspace was chosen by its number. Set by `selectNumber`. */
  number?: number | undefined;
  /** Selected while no keyspace had it: `keyspace` means nothing until one has. Set by `selectNumber`. */
  unusedNumber?: number | undefined;
  /** `default`: none was chosen, and the keyspace's own holds (`DEFAULT_LEVELS`). */
  readLevel: ReadLevel | "default";
  writeLevel: WriteLevel | "default";
  /** Its client reads no version in the replies to `KV.GET` and `KV.PUT`. They may then share a commit, and answer −1 for it. */
  ignoresVersions?: boolean;
  /** Its client has closed the connection, or its own side of it. What it has sent is carried out all the same. */
  hasClientLeft?: boolean;
  /** Its writes return what was taken a moment ago: a full keyspace takes them, too. */
  isPuttingBack?: boolean;
  /** The node's own: what of this context is under way. Left out by whoever makes the context. */
  order?: ContextOrder;
}

/** Gets exactly one reply; errors are replies too (`MinikeyError`). `Slice`s in it are valid during the call only. */
export interface ReplySink {
  /** Of a read that is asked for without its context: whose it is. */
  readonly owner?: ReadOwner | undefined;
  /** Of a part of a read over partitions: when another node answers it, it shows nothing older than this one's earlier reads. */
  readonly follows?: RequestContext | undefined;
  /** Nobody waits for the reply any more: a read need not be carried out, and may be answered with anything. */
  readonly isAbandoned?: boolean;
  /**
   * For a write to one partition whose reply must not be lost. Called at most once, in place of the answer `OUTCOME_UNKNOWN`
   * when the request's time is over; later commands of the context go on. The reply follows without a deadline: the real one,
   * a refusal, or `OUTCOME_UNKNOWN` when it cannot be learnt.
   */
  readonly onOverdue?: ((error: MinikeyError) => void) | undefined;
  /** Of a read that is worked out from the records of several replicas: told their size, before the reply. */
  readonly onFetched?: ((sizeBytes: number) => void) | undefined;
  onReply(reply: Reply): void;
}

export interface KeyspaceInfo {
  /** The node's own, never used again; clients know a keyspace by its number. */
  readonly id: KeyspaceId;
  /** What `SELECT` takes; a dropped keyspace's may be given to another. */
  readonly number: number;
  readonly name: string;
  readonly consistency: "strong" | "eventual";
  readonly storage: "disk" | "memory";
  readonly replicas: number;
  readonly partitions: number;
  /** That it had before it was split, the first first: connections may still have one. Absent for none. */
  readonly formerIds?: readonly KeyspaceId[];
  /** How many partitions it is to have, while it is split. */
  readonly splittingInto?: number;
}

export interface MemberInfo {
  readonly id: NodeId;
  readonly incarnation: number;
  readonly state: "active" | "suspect" | "inactive";
  /** Empty for none. */
  readonly zone: string;
  /** `host:port` of each listener; empty when it is not known yet. */
  readonly peerAddress: string;
  readonly respAddress: string;
  readonly httpAddress: string;
  readonly self: boolean;
  /** Its replicas are moving to other nodes. */
  readonly draining: boolean;
  /** That it holds and that count. */
  readonly replicas: number;
}

export interface PartitionInfo {
  readonly keyspace: KeyspaceId;
  readonly partition: number;
  /** Inclusive ranges of the 16,384 slots. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  /** Undefined when none is known, and in eventual keyspaces, which have none. */
  readonly leader: NodeId | undefined;
  readonly replicas: readonly {
    readonly node: NodeId;
    /** `replica`: of an eventual keyspace. */
    readonly role: "leader" | "follower" | "learner" | "replica";
    /**
     * As far as this node knows; −1 for unknown. Entries behind the leader; in an eventual keyspace, writes of this
     * node's replica that the other has not confirmed.
     */
    readonly lag: number;
  }[];
  /** Nodes that hold the partition until those learners have caught up that are to hold it in their place. */
  readonly leaving: readonly NodeId[];
}

/** A replica that a node is to get. Sizes are estimates. */
export interface CopyInfo {
  readonly keyspace: KeyspaceId;
  readonly partition: number;
  readonly to: NodeId;
  /** `no-room`: it waits until the disk of that node has some. */
  readonly state: "copying" | "waiting" | "no-room";
  readonly bytes: number;
  readonly copiedBytes: number;
}

export interface MovesInfo {
  /** Those that are being made first. */
  readonly copies: readonly CopyInfo[];
  readonly pace: RebalancePace;
  /** For all of them, at the speed so far; undefined while that cannot be told. */
  readonly secondsLeft: number | undefined;
}

/** What this node's replicas of an eventual keyspace say of themselves, all of its partitions together. */
export interface ReplicationInfo {
  readonly keyspace: KeyspaceId;
  /** Own writes that some other replica has not confirmed. */
  readonly lag: number;
  /** Of the partition that has most of them. */
  readonly lagMax: number;
  /** Those of them that this node remembers, to send them on. */
  readonly hints: number;
  /** Deletions and expired keys that are kept until every replica has them. */
  readonly tombstones: number;
  /** Records that reads through this node have put right since it was started. */
  readonly readRepairs: number;
  /** Comparisons with other replicas since the node was started. */
  readonly comparisons: number;
  /** Records that those brought to this node's replicas. */
  readonly repaired: number;
  /** The last of them that moved anything. */
  readonly lastRepair: RepairInfo | undefined;
}

/** Of the keys of a keyspace that expire: estimated where this node does not hold every partition, or there are many. */
export interface ExpiryInfo {
  readonly keys: number;
  readonly averageTtlMs: number;
}

export interface RepairInfo {
  readonly partition: number;
  readonly with: NodeId | undefined;
  /** Milliseconds since 1970, by this node's clock. */
  readonly finishedMs: number;
  readonly durationMs: number;
  readonly recordsTaken: number;
  readonly recordsGiven: number;
  /** Both ways, with what it took to compare. */
  readonly bytes: number;
}

/**
 * Which formats are written to logs and disks. Versions that know no more than `inUse` can read all of them: so far nodes can
 * go back.
 */
export interface FormatsInfo {
  /** 1 is that of release 0.1.0. */
  readonly inUse: number;
  /** The latest that this node knows. */
  readonly known: number;
  /** No later ones begin before `minikey upgrade finish`. */
  readonly held: boolean;
  /** Nodes that know fewer. */
  readonly older: readonly NodeId[];
}

export interface ClusterStatus {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly epoch: number;
  readonly version: string;
  readonly uptimeSeconds: number;
  /** Clients should be sent here: this node has caught up since its start, and reaches the leaders of its partitions. */
  readonly ready: boolean;
  /** The node has not opened its data, or not found its cluster, yet: no command can be carried out. */
  readonly loading: boolean;
  readonly formats: FormatsInfo;
  readonly members: readonly MemberInfo[];
  readonly keyspaces: readonly KeyspaceInfo[];
  readonly partitions: readonly PartitionInfo[];
  /** Of the eventual keyspaces that this node holds replicas of. */
  readonly replication: readonly ReplicationInfo[];
}

/** Of a replica of a strong partition that this node holds. */
export interface ReplicaMeasures {
  readonly keyspace: KeyspaceId;
  readonly term: number;
}

/** Some keys of a keyspace, chosen by chance. */
export interface KeySample {
  readonly keys: readonly SampledKey[];
  /** Of all samples together: the keys of the keyspace. */
  readonly total: number;
}

/** What monitoring reads beside `status()`. */
export interface NodeMeasures {
  readonly replicas: readonly ReplicaMeasures[];
  /** Of the group that holds the cluster map; undefined before the node is open. */
  readonly metadata: { readonly term: number; readonly isLeader: boolean } | undefined;
  /** By keyspace, how often a replica here was elected leader since the node was started. */
  readonly elections: ReadonlyMap<KeyspaceId, number>;
  /**
   * Keys by keyspace in the partitions that this node answers for: leads, or in an eventual keyspace holds. Tombstones do
   * not count; an expired key does until it is removed.
   */
  readonly keys: ReadonlyMap<KeyspaceId, number>;
}

/** How far the nodes of a cluster are with the secret that they know each other by. */
export interface SecretStatus {
  /** Names the one that all members have proved; undefined before the first. */
  readonly secretId: string | undefined;
  readonly isChanging: boolean;
  /** Members that have not proved the newest one. */
  readonly missing: readonly NodeId[];
}

/** Of moves and splits: with rests, so that clients notice little, or without. */
export const REBALANCE_PACES = ["gentle", "fast"] as const;
export type RebalancePace = (typeof REBALANCE_PACES)[number];

/** Changes of who belongs to the cluster. All reject with `MinikeyError`. */
export interface MemberControl {
  /**
   * Has a member's replicas move to other nodes, or lets it have some again. When too few nodes would be left, only if it is
   * forced.
   */
  drain(id: NodeId, options: { readonly isDraining: boolean; readonly isForced: boolean }): Promise<void>;
  /** For good. While the member holds replicas, only if it is forced. */
  remove(id: NodeId, isForced: boolean): Promise<void>;
  /** From now on no new formats are written, so that nodes can go back to the version before an upgrade. */
  holdFormats(): Promise<void>;
  /** They begin as soon as all nodes know them. */
  finishUpgrade(): Promise<void>;
  readonly rebalancePace: RebalancePace;
  /** For the cluster, and also for what is under way. */
  setRebalancePace(pace: RebalancePace): Promise<void>;
}

/** What giving nodes up does to a keyspace: in how many of its partitions. */
export interface KeyspaceLoss {
  readonly name: string;
  readonly partitions: number;
  /** Have no majority without them: they answer no writes. None of an eventual keyspace. */
  readonly stopped: number;
  /** Go on without the latest writes, if only the lost nodes had them. */
  readonly behind: number;
  /** Have no complete replica left: their keys are gone, but for those that one which was being filled has. */
  readonly gone: number;
}

export interface RecoveryPlan {
  /** Members that no other hears: they would be given up. */
  readonly lost: readonly NodeId[];
  readonly survivors: readonly NodeId[];
  /** The cluster map has no majority: nothing can be changed, and nobody join. */
  readonly isMapLost: boolean;
  readonly keyspaces: readonly KeyspaceLoss[];
}

/** For a cluster that has lost a majority for good. Both reject with `MinikeyError`. */
export interface RecoveryControl {
  /** What would be given up, and what that does; rejects when nothing needs it. */
  plan(): Promise<RecoveryPlan>;
  /**
   * Gives these members up for good, which must be all that are lost. Resolves when all partitions are served without them.
   * Can be asked for again, whatever it rejects with.
   */
  recover(lost: readonly NodeId[]): Promise<void>;
}

export interface Database {
  /** What the cluster keeps of its users (`src/access`): the servers hold every request against it. */
  readonly users: SharedDocument;
  /**
   * Carries one command out. `args` may be reused as soon as this returns; the reply may come during the call
   * or later. Commands of `routing` `local` are not taken here: the servers answer them.
   */
  submit(args: Args, context: RequestContext, sink: ReplySink): void;
  /** For scripts: the error if the keyspace has no memory left, unless a command is given that adds no data. */
  memoryRefusal?(keyspace: number, command?: BundledCommand): MinikeyError | undefined;
  /** Requests taken and not answered: servers stop reading from clients beyond a bound. */
  readonly pendingRequests: number;
  /** Keys of strong keyspaces that this node has had removed because their time had come. */
  readonly expiredKeys: number;
  /** By which this node has made its writes shorter. Each copy in a log, and each way between nodes, saves as much. */
  readonly compressionSavedBytes: number;
  /** Scripts and transactions of this node's clients that another node has carried out. */
  readonly shippedTransactions: number;
  /** The cluster's time, in milliseconds since 1970: what expiry goes by. */
  nowMs(): number;
  status(): ClusterStatus;
  /** Undefined when every replica is in its place. */
  moves(): MovesInfo | undefined;
  /** Costs the same however many keys there are. */
  measures(): NodeMeasures;
  /** Costs the same however many keys there are. */
  expiryInfo(keyspace: KeyspaceId): ExpiryInfo;
  /**
   * From the replicas here, each as often as the others. A step takes about a millisecond; between two of them, other work
   * may be done.
   */
  sampleKeys(keyspace: KeyspaceId): Iterable<KeySample>;
  keyspaceByName(name: string): KeyspaceInfo | undefined;
  keyspaceById(id: KeyspaceId): KeyspaceInfo | undefined;
  keyspaceByNumber(number: number): KeyspaceInfo | undefined;
  /** Resolves once those three know all that were made before the call, on any node. Rejects with `MinikeyError`. */
  catchUpWithMap(): Promise<void>;
  /** Rejects with `MinikeyError` `KEYSPACE_EXISTS`, `UNSUPPORTED`, `NO_QUORUM` … */
  createKeyspace(options: {
    name: string;
    consistency: "strong" | "eventual";
    storage: "disk" | "memory";
    /** The lowest free one when absent. */
    number?: number;
    replicas?: number;
    partitions?: number;
  }): Promise<KeyspaceInfo>;
  dropKeyspace(name: string): Promise<void>;
  /** Replicas are made and deleted after that, while everything goes on; what nodes are lacking for, as they join. */
  alterKeyspace(name: string, change: { readonly replicas: number }): Promise<void>;
  /**
   * Resolves when it has begun. Rejects with `MinikeyError`, also when the keyspace has that many partitions, or more,
   * already.
   */
  splitKeyspace(name: string, partitions: number): Promise<void>;
  /** The keyspace keeps the partitions that it has. Rejects with `MinikeyError`, also when the new ones have taken over. */
  cancelSplit(name: string): Promise<void>;
  readonly members: MemberControl;
  readonly recovery: RecoveryControl;
  readonly backups: BackupControl;
  readonly pubsub: PubSubControl;
  readonly notifications: NotificationControl;
  /** Undefined for a node that runs none. */
  readonly scripts: Scripts | undefined;
  /** Has all nodes know a script, and forgets those of which this node has heard. Absent where there are no others. */
  readonly loadedScripts?: { passOn(name: string, source: Bytes): Promise<void>; forget(): void };
  /** Whether all replicas of a strong keyspace have on disk, in a request's time, what was answered so far. */
  awaitAllReplicas?(keyspace: KeyspaceId): Promise<boolean>;
  /** For commands that repeat what has found nothing. */
  readonly waits: WaitControl;
  /** Undefined for a node without a secret. */
  secretStatus(): SecretStatus | undefined;
  /** Gives all nodes the next secret, sealed with the present one. Rejects with `MinikeyError`. */
  changeSecret(sealed: string): Promise<void>;
}
