/**
 * A write on this node's replica that is answered when so many replicas have it on disk. It is refused before anything
 * is written while too few can be reached; what is written cannot be taken back, and then a level that is not met
 * leaves the outcome unknown. While the disk here is behind, it waits.
 */

import type { Reply } from "../../../commands/reply.js";
import { type Args, type CommandSpec, packArgs } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { retainReply } from "../../partition/retain-reply.js";
import { type EventualLevel, replicasNeeded, tooFewCopies, tooFewReachable } from "../../protocol/levels.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { Done } from "../../requests/gather.js";

import type { CommandReplica, EventualHost } from "../parts.js";
import type { RetryQueue } from "./retry-queue.js";

export interface LevelWriteParts {
  readonly host: EventualHost;
  readonly retryQueue: RetryQueue;
  /** Others have taken over from the partition, which has not carried it out. `args` stay as they are. */
  readonly runAnew: (spec: CommandSpec, args: Args) => void;
}

export interface WriteTerms {
  readonly level: EventualLevel;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
  /** False for a write of another node: refused at once, that can ask a replica whose disk keeps up. */
  readonly waitsForRoom: boolean;
}

export class LevelWrite {
  readonly #parts: LevelWriteParts;
  readonly #group: GroupId;
  readonly #level: EventualLevel;
  readonly #deadlineMs: number;
  readonly #waitsForRoom: boolean;
  readonly #done: Done;

  constructor(parts: LevelWriteParts, group: GroupId, terms: WriteTerms, done: Done) {
    this.#parts = parts;
    this.#group = group;
    this.#level = terms.level;
    this.#deadlineMs = terms.deadlineMs;
    this.#waitsForRoom = terms.waitsForRoom;
    this.#done = done;
  }

  /** `args` may be reused as soon as this returns. */
  start(spec: CommandSpec, args: Args): void {
    const { retryQueue } = this.#parts;
    if (!retryQueue.isWaiting(this.#group)) {
      this.#try(spec, args, false);
      return;
    }
    // In the order in which they came; what others wait for this one may not need.
    const kept = packArgs(args);
    retryQueue.follow(this.#group, () => this.#try(spec, kept, true));
  }

  #try(spec: CommandSpec, args: Args, isKept: boolean): void {
    const { host, runAnew } = this.#parts;
    const kept = () => (isKept ? args : packArgs(args));
    const replica = host.replica(this.#group);
    // First, as it is quickly seen: tens of thousands may be asking.
    if (this.#waitsForRoom && replica?.hasRoom === false && this.#waitForDisk(spec, kept())) return;
    if (host.successorsOf(this.#group).length > 0) runAnew(spec, kept());
    else if (replica?.isComplete === true && this.#reachable() >= this.#needed())
      this.#write(replica, spec, args);
    else this.#wait(spec, kept());
  }

  /** False when it may not: then the replica refuses it. */
  #waitForDisk(spec: CommandSpec, args: Args): boolean {
    const again = () => this.#try(spec, args, true);
    return this.#parts.retryQueue.waitForDisk(this.#group, this.#deadlineMs, args.bytesUsed, again);
  }

  #wait(spec: CommandSpec, args: Args): void {
    const { host, retryQueue } = this.#parts;
    if (retryQueue.wait(this.#group, this.#deadlineMs, () => this.#try(spec, args, true))) return;
    const replicas = host.holdersOf(this.#group).length;
    this.#done(
      retryQueue.isClosed ? nodeStopping() : tooFewReachable(this.#level, replicas, this.#reachable()),
    );
  }

  #reachable(): number {
    return this.#parts.host.copies.reachable(this.#group);
  }

  #needed(): number {
    return replicasNeeded(this.#level, this.#parts.host.holdersOf(this.#group).length);
  }

  #write(replica: CommandReplica, spec: CommandSpec, args: Args): void {
    const level = this.#level;
    const { given } = replica;
    replica.write(spec, args, (reply, own) => {
      // What changes nothing may have found the work of an earlier try, which too few replicas have yet.
      const number = own === 0 ? given : own;
      if (number === 0 || level === "one" || reply instanceof MinikeyError) {
        this.#done(reply);
        return;
      }
      const kept: Reply = retainReply(reply);
      this.#awaitCopies(this.#group, number, (problem) => this.#done(problem ?? kept));
    });
  }

  /** Calls `done` when enough replicas have the write, or with why the level is not met. */
  #awaitCopies(group: GroupId, number: number, done: (problem: MinikeyError | undefined) => void): void {
    const { host, retryQueue } = this.#parts;
    // How many are needed is known then: meanwhile the partition may get or lose replicas.
    host.copies.awaitCopies(group, number, this.#level, this.#deadlineMs, (count, replicas) => {
      if (count >= replicasNeeded(this.#level, replicas)) {
        done(undefined);
        return;
      }
      const isTakingOver = host.replica(group)?.isFilling === true;
      const again = () => this.#awaitCopies(group, number, done);
      if (isTakingOver && retryQueue.waitForRoom(group, this.#deadlineMs, again)) return;
      const successors = host.successorsOf(group);
      if (successors.length === 0) done(tooFewCopies(this.#level, replicas, count));
      else this.#awaitCopiesInAll(successors, number, done);
    });
  }

  /** Others have taken over from the partition: in each the write has the number that it had. */
  #awaitCopiesInAll(
    groups: readonly GroupId[],
    number: number,
    done: (problem: MinikeyError | undefined) => void,
  ): void {
    let left = groups.length;
    let problem: MinikeyError | undefined;
    for (const group of groups) {
      this.#awaitCopies(group, number, (found) => {
        problem ??= found;
        left -= 1;
        if (left === 0) done(problem);
      });
    }
  }
}
