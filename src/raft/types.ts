/**
 * The consensus core's contract: how a replica is restored, and what one step of it asks its host to do.
 *
 * Source: Diego Ongaro, "Consensus: Bridging Theory and Practice" (2014), figure 3.1 and chapters 3, 4, 6, 10.
 */
import type { Configuration, Entry, HardState, Message, SnapshotMeta } from "../codec/raft-types.js";
import type { Bytes } from "../core/bytes.js";
import type { LogIndex, ReplicaId, Term } from "../core/ids.js";

/** Where a replica is as a group's host restarts it; `restoreState` makes one from what log and state machine hold. */
export interface RestoredState {
  readonly hardState: HardState;
  /** What the log starts after: `entries[0].index === snapshot.index + 1`. Index 0 and term 0 for a whole log. */
  readonly snapshot: SnapshotMeta;
  readonly entries: readonly Entry[];
  /** What the state machine holds already; `snapshot.index <= appliedIndex`, and the log holds it. */
  readonly appliedIndex: LogIndex;
  /** The log on disk is not this one: the first `Append` replaces it by `snapshot`. */
  readonly isLogSuperseded?: boolean;
}

/** What an entry counts for, in bytes. It never throws. */
export type EntrySize = (entry: Pick<Entry, "kind" | "data">) => number;

export interface RaftOptions {
  readonly id: ReplicaId;
  /** Uniform in [0, 1): for randomised election time-outs. */
  readonly random: () => number;
  /** Ticks without a leader before an election starts; each election adds a random 0 to as many again. */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Append messages under way to one follower at most, and entry bytes in one of them. */
  readonly inflightMessagesMax: number;
  readonly appendBytesMax: number;
  /** Entry bytes proposed and not committed at most; beyond, `propose` answers `overloaded`. */
  readonly uncommittedBytesMax: number;
  /** Wherever bytes of entries are counted. Left out: the length of its data. */
  readonly sizeOf?: EntrySize;
  /** `quorum`: each batch of reads is confirmed by a majority (§6.4). `lease`: trusts clocks (§6.4.1). */
  readonly readMode: "quorum" | "lease";
  /**
   * Ticks that have passed, and parts of one, by a clock that goes on while this process stands still. What a lease is
   * held against, and nothing else.
   */
  readonly elapsedTicks: () => number;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
}

export type Heartbeat = Extract<Message, { type: "heartbeat" }>;

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

/** What must be durable, in this order, before `afterAppend` may be sent and `appended(number)` be called. */
export interface Append {
  /** Counts up by one an append; the host confirms them in order. */
  readonly number: number;
  readonly hardState: HardState | undefined;
  /** Replaces everything in the log from `entries[0].index` on. */
  readonly entries: readonly Entry[];
  /** Set when a snapshot has replaced the log: it now starts after `snapshot.index`. */
  readonly snapshot: SnapshotMeta | undefined;
  /** To be sent once durable: votes, acknowledgements. */
  readonly messages: readonly Message[];
}

/** A chunk that a follower needs; the host answers with `snapshotChunk` or `snapshotFailed`. */
export interface SnapshotRead {
  readonly to: ReplicaId;
  /** 0 starts a new snapshot of the state machine as of now. */
  readonly offsetBytes: number;
}

/** A received chunk; the host answers with `snapshotStored`, with `done` only when the state is installed. */
export interface SnapshotWrite {
  readonly from: ReplicaId;
  readonly meta: SnapshotMeta;
  readonly offsetBytes: number;
  readonly data: Bytes;
  readonly done: boolean;
}

/** A read asked for by `readIndex(context)` may be answered once the state machine has applied `index`. */
export interface ReadState {
  readonly context: number;
  /** 0 when it could not be confirmed (leadership lost, no leader): ask again. */
  readonly index: LogIndex;
}

/** What one turn asks of the host. Everything may be started at once, except as `Append` says. */
export interface Ready {
  readonly append: Append | undefined;
  /** To be sent at once, in order: a leader's appends leave while its own disk writes (§10.2.1). */
  readonly messages: readonly Message[];
  /** Committed, durable here, in order, each exactly once: apply, then call `applied`. */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  readonly snapshotReads: readonly SnapshotRead[];
  readonly snapshotWrites: readonly SnapshotWrite[];
  /** Set when leader, role or term changed since the last Ready. */
  readonly roleChange: { readonly role: Role; readonly leader: ReplicaId; readonly term: Term } | undefined;
}

/** The part of a `Ready` that others wait for: the disk, and the members. */
export type Output = Pick<Ready, "append" | "messages">;

export type ProposeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | {
      readonly ok: false;
      readonly reason: "not-leader" | "overloaded" | "transferring" | "config-in-progress";
    };

export interface FollowerProgress {
  readonly id: ReplicaId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  readonly recentlyActive: boolean;
}

export interface RaftStatus {
  readonly id: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  /** 0 when unknown. */
  readonly leader: ReplicaId;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly configuration: Configuration;
  /** On a leader: every other member. */
  readonly progress: readonly FollowerProgress[];
}

/** One consensus group's replica: no clock, no disk, no network, no randomness of its own. */
export interface RaftCore {
  readonly role: Role;
  readonly term: Term;
  /** 0 when unknown. */
  readonly leader: ReplicaId;
  readonly commit: LogIndex;
  readonly lastIndex: LogIndex;
  readonly configuration: Configuration;
  /** An entry of the present term is known to be committed: `commit` is behind all that earlier leaders have committed. */
  readonly hasCommitOfTerm: boolean;
  /** True on a leader that has committed an entry of its own term and hears from a majority. */
  readonly canServe: boolean;
  /** A term has begun since a leader was known. With pre-vote that takes a majority, or a leader that hands over. */
  readonly isElecting: boolean;
  /** `isTold`: the host has told the members what `quietHeartbeats` says, and this tick sends no heartbeat. */
  tick(isTold?: boolean): void;
  /** What a leader would only say to be heard, to each member; none when it has news, or does not lead. */
  quietHeartbeats(): readonly Heartbeat[];
  /** Takes in one of these. False when it is news here: then it is to be stepped as any message. */
  hearQuietly(heartbeat: Heartbeat): boolean;
  step(message: Message): void;
  /** Keeps `data`. */
  propose(data: Bytes): ProposeResult;
  /**
   * Proposes a change to `target` (its `votersOutgoing` empty). Through a joint configuration when more than
   * one voter differs; the second step is proposed by the leader itself once the joint one is committed.
   */
  proposeConfiguration(target: Configuration): ProposeResult;
  /**
   * Asks at which index a linearizable read may be served; answered in `Ready.readStates`, also when this
   * replica is a follower or learner (the leader is asked). At most one confirmation round is under way: reads
   * that arrive meanwhile share the next. `context` must be unique among the unanswered reads of this replica.
   */
  readIndex(context: number): void;
  /**
   * Until `releaseReserve`, which must come soon, a leader sends `member` no read rounds, and no entries until they have
   * `heldBytesMax`. Ignored unless it is one of two followers that both take entries.
   */
  keepInReserve(member: ReplicaId, heldBytesMax: number): void;
  /** The follower in reserve is sent what it lacks, and is in reserve no more. */
  releaseReserve(): void;
  /** Before `answer` is stepped: the other of two followers, if that has yet to confirm what this one does; else 0. */
  laggardBehind(answer: Message): ReplicaId;
  /** Hands leadership over (§3.10), when `to` is a voter. Gives up after an election time-out. */
  transferLeadership(to: ReplicaId): void;
  /** Starts an election now, as if the time-out had passed. */
  campaign(): void;
  /**
   * A leader has itself elected anew, for a term after that one; any other replica does nothing. Not for a group that
   * serves reads by a lease: a question that comes late makes voters forget a later leader.
   */
  standAgain(after: Term): void;
  /**
   * Leads from now on, as the only member: for a group whose majority is lost for good. `after`: the latest term of any
   * member that is left. False when it cannot be yet. What only the lost members had is given up.
   */
  leadAlone(after: Term): boolean;
  /** The connection to a member broke: a lost leader is missed at once, a follower is probed again. */
  reportUnreachable(member: ReplicaId): void;
  /** Messages to or from another member wait in a full connection: it is missed later (`excuses.ts`). */
  reportCongested(member: ReplicaId): void;
  hasReady(): boolean;
  ready(): Ready;
  /** Takes only that of the next `Ready`, so that the host can apply entries while others work. */
  output(): Output;
  /** The next `Append` is to say what is committed, so that a restart knows; there will be one. */
  recordCommit(): void;
  /** The `Append` with this number is durable. */
  appended(number: number): void;
  /** The state machine has applied everything up to `index`. */
  applied(index: LogIndex): void;
  snapshotChunk(to: ReplicaId, meta: SnapshotMeta, offsetBytes: number, data: Bytes, done: boolean): void;
  snapshotFailed(to: ReplicaId): void;
  snapshotStored(meta: SnapshotMeta, offsetBytes: number, done: boolean): void;
  snapshotRejected(meta: SnapshotMeta): void;
  /**
   * Drops entries up to `index`, which must have been applied, from memory. Not those of a replica that joined later
   * and has not applied a change of members: it does not know who they were, and so could give nobody a snapshot.
   */
  compact(index: LogIndex): void;
  /** Applied entries up to `index` will be held for long: small ones are to keep no other memory alive. */
  pack(index: LogIndex): void;
  /** The last index after which entries take at least `bytes` of memory; the log's start when there is none. */
  indexBefore(bytes: number): LogIndex;
  /** By `sizeOf`, the bytes of the entries held in memory after `index`; infinite when some of them are not held. */
  logBytesAfter(index: LogIndex): number;
  /** With what they take beside their data. All must be held. */
  logMemoryAfter(index: LogIndex): number;
  /** Match index of every voter and learner, on a leader. */
  matchOf(member: ReplicaId): LogIndex;
  /** Describes a snapshot of the state machine at `index`, which the log must hold or start after. */
  metaAt(index: LogIndex): SnapshotMeta;
  status(): RaftStatus;
}
