/** What carrying commands out needs of the replicas on this node, and of the ways to the others. */

import type { Reply } from "../../commands/reply.js";
import type { Args, CommandSpec, KeyValueView } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { type Preloader } from "../../ports/preloader.js";
import type { Random } from "../../ports/random.js";
import type { StoredValue } from "../../ports/storage-engine.js";
import type { Transport } from "../../ports/transport.js";
import type { Congestion } from "../cluster/congestion.js";
import type { Route } from "../cluster/router.js";
import type { EventualLevel } from "../protocol/levels.js";
import type { CopiesDone } from "./copies.js";

/**
 * `number`: the replica's write that covers the command's; 0 when it wrote nothing. `Slice`s of the reply are valid
 * during the call only.
 */
export type WriteDone = (reply: Reply, number: number) => void;

/** This node's replica of a partition, as far as commands go. */
export interface CommandReplica {
  /** May answer, and counts for levels. */
  readonly isComplete: boolean;
  /** In a moment it goes on, or others have all that it has: until then commands wait. */
  readonly isPaused: boolean;
  /** It has yet to take over from a replica of another partition. */
  readonly isFilling: boolean;
  /** Its disk keeps up: else it refuses writes. */
  readonly hasRoom: boolean;
  readonly state: {
    /** The record of a key as it is stored, tombstones too; valid until the next write. */
    stored(key: Key): StoredValue | undefined;
  };
  /** The number of the latest write taken, and of the latest that is on this disk and merged. */
  readonly given: number;
  readonly merged: number;
  /** As `write`, of a command that only reads: it sees all writes taken before it. */
  readWritten(spec: CommandSpec, args: Args, done: WriteDone): number;
  /**
   * `done` is called once the outcome is on this disk. `args` may be reused as soon as this returns. Returns what the
   * reply takes until then, in bytes; 0 when `done` was called already.
   */
  write(spec: CommandSpec, args: Args, done: WriteDone): number;
  /** Records that a read has found elsewhere (eventual/batch.ts, checked). False: none were taken. */
  repair(batch: Bytes): boolean;
  /** What is durable here, as of `nowMs`; valid until the next write. */
  viewAt(nowMs: number): KeyValueView;
  /** Of the value that `readWritten` would find; 0 for none. */
  writtenBytes(key: Key): number;
}

/** Which replicas have what this node's replica wrote. */
export interface Copies {
  /** Replicas of the group that count for levels and can be reached, this node's own among them. */
  reachable(group: GroupId): number;
  /**
   * Calls `done` once, with how many replicas have the write of this number on disk, this node's own among them: as
   * soon as they are as many as the level asks for, or when it is `deadlineMs` on the monotonic clock.
   */
  awaitCopies(
    group: GroupId,
    number: number,
    level: EventualLevel,
    deadlineMs: number,
    done: CopiesDone,
  ): void;
}

export interface EventualHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly congestion: Pick<Congestion, "graceMs">;
  readonly copies: Copies;
  readonly preloader?: Preloader | undefined;
  readonly requestTimeoutMs: number;
  /** This node's replica of the group, complete or not. */
  replica(group: GroupId): CommandReplica | undefined;
  /** Of the cluster map. */
  epoch(): number;
  /**
   * The nodes whose replicas of the group count, those first that are to keep it; empty when its keyspace is not (or no
   * longer) there.
   */
  holdersOf(group: GroupId): readonly NodeId[];
  /** Names the replicas that count (eventual/membership.ts); 0 as long as the partition has never been moved. */
  viewOf(group: GroupId): number;
  /** Some replica is about to hand the partition over: what cannot be done now can be in a moment. */
  isMoving(group: GroupId): boolean;
  /** The partitions that have taken over from the group's; none unless others have. */
  successorsOf(group: GroupId): readonly GroupId[];
  /** Those that the group's partition has taken over from, the first first. */
  predecessorsOf(group: GroupId): readonly GroupId[];
  /** The same route in the keyspace's present partitions. */
  currentRoute(route: Route): Route;
  /** Where the group's commands go, at the default levels; undefined unless its keyspace is there and eventual. */
  routeOf(group: GroupId): Route | undefined;
  /** The cluster's time, in milliseconds since 1970: for expiry. */
  nowMs(): number;
}
