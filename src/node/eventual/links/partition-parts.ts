/** What the links of a replica need of it, and of its node. */

import type { Bytes, Key } from "../../../core/bytes.js";
import type { Stamp } from "../../../core/hybrid-clock.js";
import type { GroupId, ReplicaId } from "../../../core/ids.js";
import { Comparisons } from "../../../eventual/comparisons.js";
import type { Fingerprints } from "../../../eventual/fingerprints.js";
import type { Standing, SyncMessage } from "../../../eventual/sync-message.js";
import type { VersionVector } from "../../../eventual/version-vector.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Random } from "../../../ports/random.js";
import type { StoredValue } from "../../../ports/storage-engine.js";
import type { Step } from "../../pacing/background-work.js";
import { type StepStore } from "../../preloading/step-reads.js";
import type { FlushTimer } from "./flush-timer.js";

export interface LinkedHints {
  /** Own writes up to this number are in no hint any more. */
  readonly from: number;
  readonly count: number;
  readonly storedBytes: number;
  /** The oldest hints of writes after `number`. */
  after(number: number, countMax: number): readonly { readonly number: number; readonly key: Key }[];
  forget(number: number): void;
}

export interface LinkedState {
  /** Has all that was ever answered at `quorum`. */
  readonly isComplete: boolean;
  /** The mark of the view in which the replica has let go, if it has. */
  readonly letGoIn: number | undefined;
  readonly vector: VersionVector;
  readonly fingerprints: Fingerprints;
  readonly hints: LinkedHints;
  /** The latest stamp of what was dropped, here or elsewhere. */
  readonly floor: Stamp;
  raiseFloor(stamp: Stamp): void;
  /** Records with a deleted or expired base. */
  readonly tombstones: number;
  stored(key: Key): StoredValue | undefined;
  keysOfLeaf(leaf: number, after: Key): Iterable<Key>;
  /** A mark in the list of tombstones: those from before it are of now. */
  markTombstones(): number;
  /** Those that are looked at next. */
  nextTombstones(countMax: number): readonly { readonly key: Key }[];
}

export interface LinkedReplica extends StepStore {
  readonly self: ReplicaId;
  /** May answer, and counts for levels. */
  readonly isComplete: boolean;
  readonly isPaused: boolean;
  readonly mayDropTombstones: boolean;
  readonly state: LinkedState;
  /** The number that own writes have come to, those included that are not on the disk yet. */
  readonly given: number;
  /** In the order taken. False: not taken, the disk is too far behind. */
  take(batch: Bytes, onMerged: () => void): boolean;
  becomeComplete(): void;
  /** Nothing is written, taken or answered until `resume`. */
  pause(): void;
  resume(): void;
  /** Paused in the view of that mark: others have all that it has, and may go on without it. */
  letGo(view: number): void;
  /**
   * Drops at most so many tombstones from before the mark whose dots are all in `noted`. Returns whether there may
   * be more.
   */
  dropTombstones(mark: number, noted: VersionVector, countMax: number): boolean;
}

/** What the links of a partition need of the node. */
export interface LinkHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly repairIntervalMs: number;
  readonly flushTimer: FlushTimer;
  /** Returns the bytes sent; 0 when the replica cannot be reached, or too much waits for it. */
  send(group: GroupId, from: ReplicaId, to: ReplicaId, message: SyncMessage): number;
  /** False while ranges wait before the connection to its node. */
  isLineFree(to: ReplicaId): boolean;
  /** As `inBackground`, once they have left: so partitions keep their order. */
  whenLineIsFree(links: Peers, to: ReplicaId, step: Step): void;
  /** To its node, of all partitions. */
  writesUnderWay(to: ReplicaId): number;
  /** Whether frames may reach it. */
  isUp(replica: ReplicaId): boolean;
  /** Calls `flush` of the partition's links at the end of this turn. */
  wake(group: GroupId): void;
  /** Calls `run` after the delay, unless the replica has been closed by then. */
  whileOpen(replica: LinkedReplica, delayMs: number, run: () => void): void;
  /** As `BackgroundWork.add`, unless the links have ended by then. They follow the newest map first. */
  inBackground(links: Peers, step: Step): void;
  /** Calls `run` once the map that this node follows is on its disk. */
  whenMapIsRecorded(run: () => void): void;
  /** Whether the operator wants moves without rests. */
  isRebalanceFast(): boolean;
  /** Whether the node may begin, or answer, one more session. */
  mayAsk(): boolean;
  mayAnswer(): boolean;
}

/** What is known of the other replicas. */
export interface Peers {
  readonly replica: LinkedReplica;
  readonly others: readonly ReplicaId[];
  readonly comparisons: Comparisons;
  /** That are gone, and of which something may be left elsewhere. */
  readonly openRetired: readonly ReplicaId[];
  isUp(replica: ReplicaId): boolean;
  /** It is being filled for the first time, and not to make up for one that was lost. */
  isSpare(replica: ReplicaId): boolean;
  standing(): Standing;
  standingOf(replica: ReplicaId): Standing | undefined;
  /** It lacks writes of this replica of which there are no hints. */
  needsTrees(replica: ReplicaId): boolean;
  send(to: ReplicaId, message: SyncMessage): number;
  take(batch: Bytes, onMerged: () => void): boolean;
  inBackground(step: Step): void;
  tellAll(wantsAnswer: boolean): void;
  onCompared(): void;
}
