/**
 * The coordinator's side of committing over partitions (see transactions.ts for the partitions' side).
 *
 * A transaction is committed at the moment when the last partition has voted yes in its log. From then on it is
 * carried out whatever happens to this node: partitions that hold it ask the others and finish it.
 */

import { ByteWriter } from "../../../codec/byte-writer.js";
import { malformedAnswer } from "../../../commands/errors.js";
import { OK, type Reply, Slice } from "../../../commands/reply.js";
import { type Args, type Entry, makeArgs, type ValueType } from "../../../commands/types.js";
import { allocUnsafeBytes, type Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, keyspaceOf, type NodeId } from "../../../core/ids.js";
import { within } from "../../../core/within.js";
import type { CancelTimer, Clock } from "../../../ports/clock.js";
import type { Random } from "../../../ports/random.js";
import type { Route } from "../../cluster/router.js";
import type { BatchLevel } from "../../partition/batch.js";
import {
  type NodeCommandSpec,
  prepareArgs,
  TXN_ABORT,
  TXN_APPLY,
  TXN_COMMIT,
  TXN_FORGET,
  TXN_PREPARE,
  TXN_VOTE,
  type Vote,
} from "../../partition/node-commands.js";
import { retainReply } from "../../partition/retain-reply.js";
import { coordinatorOf, newTransactionId, type TransactionId } from "../../partition/transactions.js";
import { refusalError } from "../../protocol/refusal.js";
import { EndingKeys } from "../ending-keys.js";
import { gatherAll } from "../gather.js";
import { STARVING_MS } from "../lulls.js";
import type { Entries } from "../reads/snapshot-reads.js";
import type { Requests } from "../requests.js";
import type { CommitPace } from "./commit-pace.js";
import { ConfirmedCommits } from "./confirmed-commits.js";
import type { Prefixes } from "./guards.js";
import { noteRepeats } from "./staged-replies.js";
import { groupsOf, inAllPartitions, keysOf, lockingParts, type Part } from "./transaction-parts.js";

/** One try to commit. */
export interface Commit {
  readonly parts: readonly Part[];
  readonly level: BatchLevel;
  readonly deadlineMs: number;
  /** Told when all partitions have voted yes: whoever acts from now on, acts after the transaction. */
  readonly onCommitted: () => void;
  /** Has some of its keys for it. */
  readonly hold?: Hold | undefined;
}

/** `committed`: and not yet known to all, unless the level asks for it. */
export type CommitOutcome = "committed" | "not committed";

/** Keys that are locked for a transaction, and what is in them. */
export interface Hold {
  readonly id: TransactionId;
  readonly parts: readonly Part[];
  readonly entries: Entries;
  /** What all partitions guard for it; a commit must then have a part in each. */
  readonly guarded: Prefixes | undefined;
}

/** What a prepare says beside its parts. */
interface Terms {
  readonly wantsValues: boolean;
  readonly hold?: Hold | undefined;
  readonly guarded: Prefixes | undefined;
}

/** One try to commit, under its id. */
interface Attempt extends Required<Commit> {
  readonly id: TransactionId;
  readonly keys: readonly Key[];
  /** Told when its partitions have heard of the end, or never will. */
  readonly onOver: () => void;
}

/** The replica on this node is waited for so long to have what was committed. */
const CATCH_UP_MS = 200;
/** When so much of a transaction is encoded, its other parts wait for the next turn of the event loop. */
const TURN_BYTES = 512 * 1024;
/** A larger one is let go after the commit that it has grown for. */
const KEPT_BUFFER_BYTES = 4 * 1024 * 1024;

export class TransactionCommits {
  readonly pace: CommitPace;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #self: NodeId;
  /** Its first generation: what is of an earlier one was begun before the node was last started. */
  readonly #firstGeneration: number;
  /** Grows when a partition has fenced it. Where two lives of a node share one, both are fenced together. */
  #generation: number;
  /** Of the next transaction's id. */
  #nextId: number;
  #writer = new ByteWriter();
  /** Keys from when they are prepared until their partitions have heard of the end. */
  readonly #underWay = new EndingKeys();
  readonly #confirmed: ConfirmedCommits;

  constructor(requests: Requests, clock: Clock, random: Random, self: NodeId, pace: CommitPace) {
    this.pace = pace;
    this.#requests = requests;
    this.#clock = clock;
    this.#random = random;
    this.#self = self;
    this.#generation = Math.max(0, Math.floor(clock.wallMs()));
    this.#firstGeneration = this.#generation;
    this.#nextId = random.id48();
    this.#confirmed = new ConfirmedCommits(clock, (id, group) => this.#send(TXN_FORGET, id, [{ group }]));
  }

  /** Whether no transaction of this node has any of these keys. */
  areFree(keys: readonly Key[]): boolean {
    return !keys.some((key) => this.#underWay.has(key));
  }

  /** Until that is so. */
  async untilFree(keys: readonly Key[], route: Route, deadlineMs: number): Promise<void> {
    if (this.areFree(keys)) return;
    const isFree = new Promise<boolean>((resolve) => {
      this.#underWay.after(keys, () => resolve(true));
    });
    const sinceMs = this.#clock.monotonicMs();
    for (;;) {
      const leftMs = Math.max(0, deadlineMs - this.#clock.monotonicMs());
      if ((await within(this.#clock, Math.min(leftMs, STARVING_MS), isFree)) === true) return;
      if (leftMs <= STARVING_MS) throw refusalError("locked");
      this.noteLock(route, sinceMs);
    }
  }

  /** Locks have kept a transaction out from then on, and do again. */
  noteLock(route: Route, sinceMs: number): void {
    const { keyspace } = this.#requests.currentRoute(route);
    this.#requests.lulls.onLockMet(keyspace.id, this.#clock.monotonicMs() - sinceMs);
  }

  /** Whether a transaction of this node has the key. */
  isUnderWay(key: Key): boolean {
    return this.#underWay.has(key);
  }

  /** Calls `run` when those have ended that have these keys now, however long it takes. Later ones may never leave all free. */
  whenEnded(keys: readonly Key[], run: () => void): void {
    this.#underWay.afterPresent(keys, run);
  }

  /** Whether all partitions can answer soon, and no other transaction holds the keys, as far as this node knows. */
  isReady(parts: readonly Part[]): boolean {
    const requests = this.#requests;
    return parts.every(
      ({ group, checks }) =>
        requests.isServed(group) &&
        requests.replica(group)?.isHeldUp !== true &&
        !requests.isHeldHere(group, checks),
    );
  }

  /** Locks the keys for as long as it takes to read them. */
  async readLocked(keys: readonly Key[], route: Route, deadlineMs: number): Promise<Entries> {
    const hold = await this.hold(keys, route, deadlineMs);
    this.release(hold);
    return hold.entries;
  }

  /** Where a transaction has taken the keys over, nothing of the hold is left. */
  release({ id, parts }: Hold): void {
    this.#send(TXN_ABORT, id, parts);
  }

  /** Locks the keys, and guards the prefixes, until they are released. Rejects with `MinikeyError`, and has then locked none. */
  async hold(keys: readonly Key[], asked: Route, deadlineMs: number, guarded?: Prefixes): Promise<Hold> {
    let lockedSinceMs: number | undefined;
    for (;;) {
      const id = this.#newId();
      const route = this.#requests.currentRoute(asked);
      const locking = lockingParts(keys, route);
      const parts = guarded === undefined ? locking : inAllPartitions(locking, route);
      const answers = await this.#prepare(id, parts, { wantsValues: true, guarded });
      if (answers.every((answer) => voteOf(answer) === "PREPARED")) {
        return { id, parts, entries: entriesOf(parts, answers), guarded };
      }
      this.#send(TXN_ABORT, id, parts);
      const refusal = this.#refusalIn(answers);
      if (refusal !== undefined) throw refusal;
      // Nothing was to be written, so nothing is uncertain.
      if (answers.some((answer) => answer instanceof MinikeyError)) throw refusalError("unreachable");
      if (this.#requests.deadlines.isOver(route.keyspace.id, deadlineMs)) throw refusalError("locked");
      this.noteLock(route, (lockedSinceMs ??= this.#clock.monotonicMs()));
      await this.pause();
    }
  }

  /** Whether this node has begun the transaction, and was started again since: its clock may have gone back meanwhile. */
  isOfEarlierLife(id: TransactionId): boolean {
    const { name, generation } = coordinatorOf(id);
    return name === this.#self && (generation < this.#firstGeneration || generation > this.#generation);
  }

  /**
   * Finishes a transaction whose coordinator may be gone: committed when all voted yes, else aborted. False when
   * not all partitions could be asked or told: to be tried again.
   */
  async finish(id: TransactionId, participants: readonly GroupId[]): Promise<boolean> {
    const votes = await this.#votes(id, participants);
    if (votes.includes(undefined)) return false;
    const isCommitted = votes.includes("COMMITTED") || votes.every((vote) => vote === "PREPARED");
    const isTold = await this.#tell(isCommitted ? TXN_COMMIT : TXN_ABORT, id, participants);
    if (!isTold || !isCommitted) return isTold;
    // Its coordinator may be there after all, and ask.
    return await this.#tell(TXN_FORGET, id, participants, "majority", "FENCE");
  }

  /** Rejects when it cannot be known, and with what refused it when trying again would not help. */
  async commit({ parts, level, deadlineMs, onCommitted, hold }: Commit): Promise<CommitOutcome> {
    const keys = keysOf(parts);
    const onOver = this.#underWay.begin(keys);
    let outcome: CommitOutcome | undefined;
    try {
      outcome = await this.#tryOnce({
        parts,
        level,
        deadlineMs,
        onCommitted,
        hold,
        id: this.#newId(),
        keys,
        onOver,
      });
      return outcome;
    } finally {
      if (outcome !== "committed") onOver();
    }
  }

  /** As `commit`, of one part: a single entry of that partition's log. All nodes must know version 7 of it. */
  async commitAtOnce({ parts, level, onCommitted }: Commit): Promise<CommitOutcome> {
    const [{ group, checks, writes }] = parts;
    const keys = keysOf(parts);
    const onOver = this.#underWay.begin(keys);
    const onShown = this.#requests.endingKeys.begin(keys);
    const part = { participants: [], checks, writes, wantsValues: false, holder: undefined };
    const beganMs = this.#clock.monotonicMs();
    const [answer] = await this.#write(TXN_APPLY, [group], level, () =>
      prepareArgs("", part, this.#writer, TXN_APPLY),
    );
    this.pace.note(this.#clock.monotonicMs() - beganMs);
    if (typeof answer !== "number") {
      onOver();
      onShown();
      if (answer instanceof MinikeyError) throw answer;
      if (!isNo(voteOf(answer))) throw malformedAnswer();
      noteRepeats(writes, answer);
      return "not committed";
    }
    this.#afterRevision(group, answer, onOver, onShown);
    onCommitted();
    return "committed";
  }

  /**
   * Until the replica here has that revision, the next transaction on the keys would read what is no longer so, and a stale read
   * would show it. The first is not waited for as long. Both may be called twice.
   */
  #afterRevision(group: GroupId, revision: number, onOver: () => void, onShown: () => void): void {
    const replica = this.#requests.replica(group);
    const timers: CancelTimer[] = [];
    const onCaughtUp = (): void => {
      for (const cancel of timers) cancel();
      onShown();
      onOver();
    };
    if (replica === undefined || replica.machine.view.revision >= revision) {
      onCaughtUp();
      return;
    }
    timers.push(
      this.#clock.after(CATCH_UP_MS, onOver),
      this.#clock.after(this.#requests.requestTimeoutMs, onShown),
    );
    // As a rule the news of the commit has come with the reply, and is applied in this turn.
    this.#clock.atTurnEnd(() => {
      if (replica.machine.view.revision >= revision) onCaughtUp();
      else replica.awaitReadable((isConfirmed) => isConfirmed && onCaughtUp());
    });
  }

  async #tryOnce(attempt: Attempt): Promise<CommitOutcome> {
    const { id, parts, hold } = attempt;
    const answers = await this.#prepare(id, parts, { wantsValues: false, hold, guarded: hold?.guarded });
    const votes = answers.map(voteOf);
    if (votes.every((vote) => vote === "PREPARED")) return await this.#carryOut(attempt);
    const refusal = this.#refusalIn(answers);
    if (refusal !== undefined || votes.some(isNo)) {
      // It will never be committed: nobody need wait until everyone knows. Behind the part that it undoes in the
      // order of what this node writes to the partition, so that part cannot come later.
      this.#send(TXN_ABORT, id, parts);
      if (refusal !== undefined) throw refusal;
      for (const [i, { writes }] of parts.entries()) noteRepeats(writes, answers[i]);
      return "not committed";
    }
    return await this.#settle(attempt);
  }

  /** All have voted yes: it is committed, whether or not they can be told in time. */
  async #carryOut(attempt: Attempt): Promise<CommitOutcome> {
    const { id, keys, parts, level, deadlineMs, onCommitted, onOver } = attempt;
    const groups = groupsOf(parts);
    const onShown = this.#requests.endingKeys.begin(keys);
    // Who has this in its log has what was prepared, too: the level asked for is the level of this step.
    const telling = this.#tell(TXN_COMMIT, id, groups, level).then((isTold) => {
      // Those that could not be told find out by asking the others, who must remember until then.
      if (isTold) {
        this.#confirmed.add(id, groups);
        this.#requests.unappliedCommits.add(id, groups, onShown);
      } else onShown();
      onOver();
      return isTold;
    });
    this.#requests.yieldToAnswers();
    onCommitted();
    // Whoever reads from now on sees it, or meets its locks, which are about to go.
    if (level !== "all") return "committed";
    const isTold = await this.#requests.deadlines.until(keyspaceOf(groups[0]), deadlineMs, telling);
    if (isTold !== true) throw notEverywhere();
    return "committed";
  }

  /** Some partition may or may not have voted: it is asked again, and says no unless it has. */
  async #settle(attempt: Attempt): Promise<CommitOutcome> {
    const { id, parts } = attempt;
    const votes = await this.#votes(id, groupsOf(parts));
    if (votes.every((vote) => vote === "PREPARED" || vote === "COMMITTED")) {
      return await this.#carryOut(attempt);
    }
    if (!votes.includes("ABORTED")) throw unknownOutcome();
    // The vote of no is for all of this generation.
    this.#generation += 1;
    this.#send(TXN_ABORT, id, parts);
    throw refusalError("unreachable");
  }

  async #votes(id: TransactionId, groups: readonly GroupId[]): Promise<(Vote | undefined)[]> {
    return (await this.#ask(TXN_VOTE, id, groups)).map(voteOf);
  }

  /** What the client is to be told, when some partition has certainly not voted and trying again would not help. */
  #refusalIn(answers: readonly Reply[]): MinikeyError | undefined {
    for (const answer of answers) {
      const vote = voteOf(answer);
      if (vote === "FENCED") {
        const [, fence] = answer as readonly Reply[];
        this.#generation = Math.max(this.#generation, Number(fence) + 1);
      }
      if (vote === "FULL") return tooManyOpen();
      if (answer instanceof MinikeyError && answer.outcome !== "unknown") return answer;
    }
    return undefined;
  }

  async #prepare(id: TransactionId, parts: readonly Part[], terms: Terms): Promise<Reply[]> {
    const { wantsValues, hold, guarded } = terms;
    const participants = groupsOf(parts);
    for (const group of participants) this.#confirmed.forgetIn(group);
    const beganMs = this.#clock.monotonicMs();
    const answers = await this.#write(TXN_PREPARE, participants, "majority", (i) => {
      const holder =
        hold?.parts.some(({ group }) => group === participants[i]) === true ? hold.id : undefined;
      const { checks, writes } = parts[i];
      return prepareArgs(id, { participants, checks, writes, wantsValues, holder, guarded }, this.#writer);
    });
    this.pace.note(this.#clock.monotonicMs() - beganMs);
    return answers;
  }

  /** True when all have confirmed. */
  async #tell(
    command: NodeCommandSpec,
    id: TransactionId,
    groups: readonly GroupId[],
    level: BatchLevel = "majority",
    ...more: readonly string[]
  ): Promise<boolean> {
    const replies = await this.#ask(command, id, groups, level, ...more);
    return replies.every((reply) => reply === OK);
  }

  /** As `#tell`, without waiting. */
  #send(command: NodeCommandSpec, id: TransactionId, parts: readonly Pick<Part, "group">[]): void {
    const args = makeArgs([command.name, id], allocUnsafeBytes);
    const sink = { onReply: () => undefined };
    for (const { group } of parts) this.#requests.writeOwn(group, command, args, "majority", sink);
  }

  /** The same of all groups. */
  async #ask(
    command: NodeCommandSpec,
    id: TransactionId,
    groups: readonly GroupId[],
    level: BatchLevel = "majority",
    ...more: readonly string[]
  ): Promise<Reply[]> {
    const args = makeArgs([command.name, id, ...more], allocUnsafeBytes);
    return await this.#write(command, groups, level, () => args);
  }

  /** The replies, in the order of the groups. `argsOf`: of group i; needed only until the next is asked for. */
  #write(
    command: NodeCommandSpec,
    groups: readonly GroupId[],
    level: BatchLevel,
    argsOf: (i: number) => Args,
  ): Promise<Reply[]> {
    return new Promise((resolve) => {
      const finish = gatherAll(groups.length, resolve);
      const writeFrom = (first: number): void => {
        let i = first;
        for (let sizeBytes = 0; i < groups.length && sizeBytes < TURN_BYTES; i += 1) {
          const [at, args] = [i, argsOf(i)];
          sizeBytes += args.bytesUsed;
          const onReply = (reply: Reply) => finish(at, retainReply(reply));
          this.#requests.writeOwn(groups[at], command, args, level, { onReply });
        }
        if (i < groups.length) this.#clock.after(0, () => writeFrom(i));
        else if (this.#writer.bytes.length > KEPT_BUFFER_BYTES) this.#writer = new ByteWriter();
      };
      writeFrom(0);
    });
  }

  /** For a time by chance, so that two who were in each other's way do not meet again. */
  async pause(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.afterPause(resolve);
    });
  }

  afterPause(run: () => void): void {
    this.#clock.after(1 + this.#random.below(this.pace.pauseMsMax), run);
  }

  #newId(): TransactionId {
    // From a random number on: another life of the node may have had this generation.
    this.#nextId += 1;
    return newTransactionId(this.#self, this.#generation, this.#nextId);
  }
}

function isNo(vote: Vote | undefined): boolean {
  return vote === "LOCKED" || vote === "CONFLICT" || vote === "FENCED";
}

function tooManyOpen(): MinikeyError {
  return new MinikeyError(
    "OVERLOADED",
    "too many transactions wait until all of their partitions can be reached",
  );
}

export function unknownOutcome(): MinikeyError {
  return new MinikeyError(
    "OUTCOME_UNKNOWN",
    "not all partitions have answered in time: all or none may be done",
  );
}

function notEverywhere(): MinikeyError {
  return new MinikeyError("OUTCOME_UNKNOWN", "all is done, but not all replicas have confirmed it in time");
}

/** Undefined when the partition gave no vote. */
function voteOf(answer: Reply): Vote | undefined {
  const vote = Array.isArray(answer) ? (answer as readonly Reply[])[0] : answer;
  return typeof vote === "string" ? (vote as Vote) : undefined;
}

function entriesOf(parts: readonly Part[], answers: readonly Reply[]): Entries {
  const entries = new Map<Key, Entry>();
  parts.forEach((part, i) => {
    const [, ...values] = answers[i] as readonly Reply[];
    part.checks.forEach(({ key }, at) => {
      const entry = entryOf(values[at]);
      if (entry !== undefined) entries.set(key, entry);
    });
  });
  return entries;
}

/** The reply of `KV.GET` as an entry. */
function entryOf(reply: Reply): Entry | undefined {
  if (reply === null) return undefined;
  if (!Array.isArray(reply)) throw malformedAnswer();
  const [type, version, expiresAtMs, value] = reply as readonly Reply[];
  if (!(value instanceof Slice)) throw malformedAnswer();
  return {
    type: type as ValueType,
    version: Number(version),
    expiresAtMs: Number(expiresAtMs),
    bytes: value.bytes,
    start: value.start,
    end: value.end,
  };
}
