/**
 * The origin's side of writes to one partition: cuts batches, sends each to the partition's leader, sends again
 * when leadership moves or an answer is lost, and hands out the replies.
 *
 * Invariants:
 * - Batches of a session are numbered without gaps, and a number always stands for the same commands once a
 *   leader may have proposed it. So sending again is always safe: the state machine applies a number once.
 * - A batch that no leader can have proposed by its deadline is emptied, answered why, and still sent: its number
 *   is needed. So is one of a group that is known to have no leader, at once. One that may have been proposed is
 *   answered `OUTCOME_UNKNOWN` and sent until its fate is known; a sink may wait for that (overdue-writes.ts).
 * - When a batch meets a transaction's lock or spends its budget, its session is closed for good; what follows goes on, in
 *   order, in a new one. So does what certainly was not applied in a session that the partition has forgotten.
 */

import type { Args } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { copyBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { type BatchLevel, budgetBatch, tagBatch } from "../../partition/batch.js";
import { type AppliedBatch, isCutShort } from "../../partition/partition-machine.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import { answer } from "../../protocol/pending.js";
import { type Refusal, refusalError } from "../../protocol/refusal.js";
import type { MovedCommand } from "../moved-commands.js";
import { RequestClock } from "../request-clock.js";
import { BatchBuilder, refusalOfSize } from "./batch-builder.js";
import { BatchWindow } from "./batch-window.js";
import { ClosedSessions } from "./closed-sessions.js";
import { LockPause } from "./lock-pause.js";
import { markBeforeApplied, markBeforeRefused } from "./lost-batches.js";
import { answerOverdue, markOverdue, unconfirmed } from "./overdue-writes.js";
import { UnacknowledgedReplies } from "./unacknowledged-replies.js";
import { WaitingBatches } from "./waiting-batches.js";
import {
  type Batch,
  bytesToSend,
  Command,
  dropCommands,
  movedWrites,
  NEVER_SENT,
  requirePossible,
  restOf,
} from "./write-batch.js";
import { WritePlaces } from "./write-places.js";
import { WriteWeights } from "./write-weights.js";
import { type WriterHost } from "./writer-host.js";

interface LightCommand extends ReplySink {
  readonly args: Args;
  readonly weight: number;
}

interface LoggedCommand {
  readonly opcode: number;
  readonly args: Args;
}

const NOBODY: readonly Command[] = [];

/** Commands under way and waiting for a place in the window. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** An answer that is so late is not waited for, even if nothing seems to have gone wrong. */
const RESEND_AFTER_MS = 2_000;
/** A session not used for so long is not used again, so that the partitions may forget it. */
const SESSION_IDLE_MS = 60_000;
/** A closed session is asked for overdue replies for so long: once forgotten, it may refuse the question for ever. */
const LINGER_MS_MAX = 300_000;
/** A session goes no further: far below what a batch's header holds. */
const SEQUENCE_MAX = 2 ** 31;

export class PartitionWriter {
  readonly group: GroupId;
  readonly requestClock: RequestClock;
  /** Set while the node has this writer in its list of writers to flush. */
  isAwake = false;
  readonly #host: WriterHost<PartitionWriter>;
  readonly #places: WritePlaces;
  readonly #hasPlaces: boolean;
  readonly #weights: WriteWeights;
  readonly #lockPause = new LockPause();
  readonly #building = new BatchBuilder();
  readonly #unacknowledged = new UnacknowledgedReplies();
  readonly #closed: ClosedSessions;
  /** Cut, waiting for a place in the window. */
  readonly #cut = new WaitingBatches();
  /** Under way, in order of their numbers. */
  #inFlight: Batch[] = [];
  #inFlightBytes = 0;
  readonly #window = new BatchWindow();
  /** Applied, not answered yet, in sessions that were closed after them. */
  #lingering: Batch[] = [];
  #session = 0;
  /** When the session was opened, in seconds: after every one that the partition is known to have forgotten. */
  #opened = 0;
  #lastSequence = 0;
  #acked = 0;
  /** The last batch of the session whose replies were forgotten: it may have met a lock, and so closed the session. */
  #doubted: number | undefined;
  #lastUsedMs = 0;
  /** Counts the times that what was sent before may have been lost: a new leader, a new connection to it. */
  #epoch = 0;
  /** The leader has refused a batch for want of room, and has taken none since: one is tried, not all again. */
  #isPressed = false;
  /** Other partitions have taken over: nothing new is sent. */
  #isLeaving = false;
  /** Until then overdue writes keep up the handover, as any write under way may. */
  #leaveByMs = 0;
  #pending = 0;
  readonly #wake = (): void => this.#host.wakeWriter(this);

  /** `places` and `clock`: of the reads that are carried out among these writes, if there are any such. */
  constructor(
    group: GroupId,
    host: WriterHost<PartitionWriter>,
    places?: WritePlaces,
    clock = new RequestClock(group, host),
  ) {
    this.group = group;
    this.#host = host;
    this.requestClock = clock;
    this.#closed = new ClosedSessions(group, host);
    this.#places = places ?? new WritePlaces();
    this.#hasPlaces = places !== undefined;
    this.#weights = new WriteWeights(this.#places, () => host.replica(group)?.readable?.view);
  }

  /** Commands not answered yet. */
  get pending(): number {
    return this.#pending;
  }

  /** Nothing is under way, not even what was given up. */
  get isIdle(): boolean {
    return this.#inFlight.length === 0 && this.#cut.isEmpty && this.#building.isEmpty;
  }

  submit(
    opcode: number,
    args: Args,
    level: BatchLevel,
    sink: ReplySink,
    context: RequestContext | undefined,
  ): void {
    const sizeBytes = args.bytesUsed;
    const refusal = refusalOfSize(sizeBytes, args.count) ?? this.#refusalOfMore();
    if (refusal !== undefined) {
      answer(sink, context, "write", refusal);
      return;
    }
    const weight = this.#weights.weigh(opcode, args);
    this.#makeRoom(sizeBytes, weight, level);
    this.#add(opcode, args, weight, new Command(sink, context));
    this.#building.expectReply(this.#weights.replyBytes);
    context?.order?.noteWrite(this.group, this.#places.given);
    if (this.#building.isFull) this.#cutBatch();
  }

  /** Light commands at level `majority`, in one batch and with no other between them. `logged`: what is written for each. */
  submitTogether(commands: readonly LightCommand[], logged: (i: number) => LoggedCommand): void {
    const refusal = this.#refusalOfMore();
    if (refusal !== undefined) {
      for (const command of commands) command.onReply(refusal);
      return;
    }
    const sizeBytes = commands.reduce((sum, { args }) => sum + args.bytesUsed, 0);
    this.#makeRoom(
      sizeBytes,
      commands.reduce((sum, { weight }) => sum + weight, 0),
      "majority",
    );
    for (const [i, command] of commands.entries()) {
      const { opcode, args } = logged(i);
      this.#add(opcode, args, command.weight, new Command(command, undefined));
    }
  }

  #refusalOfMore(): MinikeyError | undefined {
    if (this.#isLeaving) return this.#host.refusalOf(this.group);
    if (this.#cut.sizeBytes + this.#inFlightBytes + this.#building.sizeBytes <= WAITING_BYTES_MAX)
      return undefined;
    return new MinikeyError("OVERLOADED", "too many writes are waiting for this partition");
  }

  #makeRoom(sizeBytes: number, weight: number, level: BatchLevel): void {
    if (!this.#building.takes(sizeBytes, weight, level)) this.#cutBatch();
    if (!this.#building.isEmpty) return;
    this.#building.begin(level, this.requestClock.newDeadlineMs());
    this.#host.wakeWriter(this);
  }

  #add(opcode: number, args: Args, weight: number, command: Command): void {
    this.#pending += 1;
    this.#places.given += 1;
    this.#building.add(opcode, args, weight, command);
  }

  /** At the end of a turn: cuts what has gathered and sends what the window has room for. */
  flush(): void {
    if (!this.#window.hasRoom(this.#inFlight) || this.#isLeaving) return;
    this.#cutBatch();
    const nowMs = this.#host.monotonicMs();
    if (this.#lockPause.lastsAt(nowMs)) return;
    // A session that is used up ends before the next begins.
    if (this.#lastSequence >= SEQUENCE_MAX && this.#inFlight.length > 0) return;
    while (this.#window.hasRoom(this.#inFlight)) {
      const batch = this.#cut.takeNext();
      if (batch === undefined) return;
      this.#number(batch, nowMs);
      this.#inFlight.push(batch);
      batch.windowBytes = batch.data.length;
      this.#inFlightBytes += batch.windowBytes;
      this.#send(batch);
    }
  }

  /** A leader, a new one, or a lost one again can be reached: what is under way goes to it, in order. */
  onLeaderFound(): void {
    this.#epoch += 1;
    this.#isPressed = false;
    this.#resend();
  }

  /** The replica here has come further: what waits for a lock goes on as soon as that is seen to be gone. */
  onApplied(): void {
    if (!this.#lockPause.isBlocked || this.#cut.isEmpty) return;
    const isHeld = this.#host.isHeld(this.group, this.#cut.all[0].data);
    if (this.#lockPause.endsWith(isHeld)) this.#host.wakeWriter(this);
  }

  /** From time to time: deadlines, and answers that never came. */
  sweep(): void {
    const nowMs = this.requestClock.nowMs();
    // While the window is full nothing else cuts it, and what is not cut has no deadline.
    this.#cutBatch();
    if (this.#isBusyUnseen) this.requestClock.noteBusy();
    const isLost = this.#host.isLost(this.group);
    for (const batch of [...this.#lingering, ...this.#inFlight, ...this.#cut.all]) {
      if (this.requestClock.isOver(batch.deadlineMs) || (isLost && batch.uncertain === 0))
        this.#expire(batch, refusalError(this.#refusalOf(batch)));
    }
    this.#forgetExpired(nowMs);
    this.#closed.acknowledge(this.#lingering);
    this.#resend();
    if (this.isIdle && !this.#isLeaving) this.#acknowledge();
    this.flush();
  }

  /** The partition may well be working off large replies, or a long write that no replica here shows. */
  get #isBusyUnseen(): boolean {
    if (this.#window.awaitsLargeReplies(this.#inFlight)) return this.#host.hearsMajority(this.group);
    const oldest = this.#inFlight.find(({ commands, uncertain }) => commands.length > 0 && uncertain > 0);
    if (oldest === undefined || oldest.first > this.#weights.lastLong) return false;
    return !this.#host.hasReplica(this.group) && this.#host.hearsMajority(this.group);
  }

  #acknowledge(): void {
    if (!this.#unacknowledged.needBatch(this.#host.monotonicMs() - this.#lastUsedMs)) return;
    this.#building.begin("majority", this.requestClock.newDeadlineMs());
    this.#keepCut();
  }

  /** The leader refused to propose the batch: it is not in its log. */
  onRefused(session: number, sequence: number, refusal: Refusal): void {
    const batch = this.find(session, sequence);
    if (batch === undefined) return;
    this.#onNotSent(batch, refusal);
    if (batch.uncertain > 0) batch.uncertain -= 1;
  }

  onResult(result: Pick<AppliedBatch, "session" | "sequence" | "status" | "replies">): void {
    const batch = this.find(result.session, result.sequence);
    if (batch === undefined) return;
    if (
      result.status === "refused" &&
      batch.session === this.#session &&
      batch.sequence - 1 === this.#doubted
    ) {
      this.#onForgotten(batch, 0);
      return;
    }
    if (result.status === "refused") {
      markBeforeRefused(batch, this.#inFlight);
      return;
    }
    this.#isPressed = false;
    if (result.status === "forgotten") {
      this.#onForgotten(batch, Number(result.replies[0]));
      return;
    }
    if (result.status === "acknowledged") {
      // So long ago that the replies are forgotten.
      if (batch.session === this.#session) this.#doubted = Math.max(this.#doubted ?? 0, batch.sequence);
      batch.isDone = true;
      this.#giveUp(batch, unconfirmed());
      this.#shiftDone();
      return;
    }
    const { commands } = batch;
    requirePossible(result, batch, this.#inFlight);
    this.#window.onReplies(batch, result.replies);
    if (batch !== this.#inFlight[0]) markBeforeApplied(batch, this.#inFlight);
    batch.isDone = true;
    if (this.#host.replica(this.group) === undefined)
      this.#host.laggingReplicas.noteWrittenElsewhere(this.group);
    this.#unacknowledged.add(result.replies);
    const refusal = result.status === "stopped" ? "overloaded" : "locked";
    if (isCutShort(result.status)) {
      this.#goOnAfter(batch, result.replies.length, refusal);
    } else {
      this.#lockPause.onProgress();
      this.#window.widen();
      this.#shiftDone();
    }
    // It may stay in line behind one that is not done, but nobody waits for it any more.
    batch.commands = NOBODY;
    const answered = Math.min(commands.length, result.replies.length);
    this.#pending -= answered;
    this.#places.onConfirmed(batch.first + result.replies.length - 1);
    for (let i = 0; i < answered; i += 1)
      answer(commands[i].sink, commands[i].context, "write", result.replies[i]);
    if (batch.overdue.length > 0) answerOverdue(batch, refusalError(refusal), result.replies);
    if (!this.#cut.isEmpty || !this.#building.isEmpty) this.#host.wakeWriter(this);
  }

  // --- When other partitions have taken over from this one (docs/adr/0024) ---

  /** From now on only what was sent is seen to its end. */
  beginHandover(): void {
    this.#isLeaving = true;
    this.#leaveByMs = this.#host.monotonicMs() + this.#host.requestTimeoutMs;
    this.#cutBatch();
  }

  /** Of all that was sent somebody has said what became of it, or nobody waits for that any more. */
  get hasLeft(): boolean {
    const isOver = this.#host.monotonicMs() >= this.#leaveByMs;
    return [...this.#lingering, ...this.#inFlight].every(
      ({ commands, overdue }) => commands.length === 0 && (isOver || overdue.length === 0),
    );
  }

  /** The first write that was certainly not carried out; those before it may have been. */
  get firstLeft(): number {
    return this.#cut.all.find(({ commands }) => commands.length > 0)?.first ?? this.#places.given + 1;
  }

  /** What was certainly not carried out: it is this writer's no more. */
  takeRest(): MovedCommand[] {
    const rest = this.#cut.takeAll().flatMap(movedWrites);
    this.#pending -= rest.length;
    return rest;
  }

  /** Everything unanswered is answered: by `refusal` what was certainly not applied. */
  close(refusal: MinikeyError): void {
    this.#cutBatch();
    for (const batch of [...this.#lingering, ...this.#inFlight, ...this.#cut.all])
      this.#giveUp(batch, refusal);
    if (this.#session !== 0) this.#host.sessionClosed(this.#session);
    for (const { session } of this.#lingering) this.#host.sessionClosed(session);
    // A flush may be due yet: what was refused must not be sent by it.
    this.#cut.takeAll();
    this.#inFlight = [];
    this.#inFlightBytes = 0;
    this.#lingering = [];
  }

  /** The same, and what comes next goes in a new session: the partition may have lost what it has answered. */
  startAnew(refusal: MinikeyError): void {
    this.close(refusal);
    this.#session = 0;
    this.#lockPause.clear();
    this.#isPressed = false;
  }

  /** Of what has gathered, if anything has. */
  #cutBatch(): void {
    if (!this.#building.isEmpty) this.#keepCut();
  }

  #keepCut(): void {
    const batch = this.#building.cut(this.#places.given);
    this.#cut.add(batch);
    this.#host.compression.begin(batch, this.#wake);
  }

  #number(batch: Batch, nowMs: number): void {
    const isUsedUp = this.#lastSequence >= SEQUENCE_MAX;
    const isUnused = this.#session === 0 || isUsedUp || nowMs - this.#lastUsedMs > SESSION_IDLE_MS;
    if (isUnused && this.#inFlight.length === 0) this.#openSession();
    this.#lastUsedMs = nowMs;
    this.#unacknowledged.clear();
    this.#lastSequence += 1;
    batch.session = this.#session;
    batch.sequence = this.#lastSequence;
    tagBatch(batch.data, this.#session, batch.sequence, batch.sequence === 1 ? this.#opened : this.#acked);
    this.#giveBudget(batch);
    // A replica that is yet to be opened here may be the first to tell when it is applied.
    if (this.#hasPlaces) this.#places.onSent(this.#session, batch.sequence, batch.first, batch.count);
    else this.#places.onApplied(batch.first + batch.count - 1);
  }

  /** Not at level `all`: that answer may wait for a replica that is down, and other batches must not. */
  #giveBudget({ level, data }: Batch): void {
    const budgetBytes = level === "all" ? undefined : this.#host.batchBudgetBytes;
    if (budgetBytes === undefined) this.#window.widen();
    else budgetBatch(data, budgetBytes);
  }

  #openSession(): void {
    const session = this.#session;
    if (session !== 0 && !this.#lingering.some((batch) => batch.session === session)) {
      this.#host.sessionClosed(session);
    }
    this.#session = this.#host.newSession();
    this.#opened = Math.max(this.#opened, Math.floor(this.#host.wallMs() / 1000));
    this.#lastSequence = 0;
    this.#acked = 0;
    this.#doubted = undefined;
    this.#host.sessionOpened(this.#session, this);
  }

  /** Sends again, in order, what was refused or may have been lost. */
  #resend(): void {
    if (this.#lockPause.lastsAt(this.#host.monotonicMs())) return;
    const nowMs = this.requestClock.nowMs();
    for (const batch of this.#lingering) this.#sendAgain(batch, nowMs);
    for (const batch of this.#inFlight) {
      const isWaiting = !batch.isDone && batch.uncertain === 0;
      this.#sendAgain(batch, nowMs);
      // Where this one finds no room, those behind it would be sent in vain.
      if (isWaiting && this.#isPressed) return;
    }
  }

  #sendAgain(batch: Batch, nowMs: number): void {
    const isUnderWay = batch.uncertain > 0 && batch.sentEpoch === this.#epoch;
    if (batch.isDone || (isUnderWay && nowMs - batch.sentMs < RESEND_AFTER_MS)) return;
    this.#send(batch);
  }

  #send(batch: Batch): void {
    batch.sentMs = this.requestClock.nowMs();
    batch.sentEpoch = this.#epoch;
    const sending = this.#host.sendBatch(this.group, bytesToSend(batch));
    if (sending === "sent") batch.uncertain += 1;
    else this.#onNotSent(batch, sending);
  }

  #onNotSent(batch: Batch, refusal: Refusal): void {
    batch.refusal = refusal;
    // An earlier sending may have failed as well: its answer is not waited for.
    batch.sentEpoch = NEVER_SENT;
    if (refusal === "overloaded") this.#isPressed = true;
  }

  /** While its result is waited for. */
  find(session: number, sequence: number): Batch | undefined {
    if (session !== this.#session) {
      return this.#lingering.find((batch) => batch.session === session && batch.sequence === sequence);
    }
    if (this.#inFlight.length === 0) return undefined;
    const batch = this.#inFlight[sequence - this.#inFlight[0].sequence];
    return batch === undefined || batch.isDone ? undefined : batch;
  }

  /** Of what was answered for want of time, only that is still sent whose number or reply is waited for. */
  #forgetExpired(nowMs: number): void {
    for (const batch of this.#lingering)
      if (nowMs >= batch.deadlineMs + LINGER_MS_MAX) answerOverdue(batch, unconfirmed());
    if (this.#lingering.length > 0)
      this.#keepLingering(({ commands, overdue }) => commands.length + overdue.length > 0);
    this.#cut.dropAnswered();
  }

  #keepLingering(isKept: (batch: Batch) => boolean): void {
    const before = this.#lingering;
    this.#lingering = before.filter(isKept);
    const kept = new Set(this.#lingering.map((batch) => batch.session));
    for (const { session } of before) if (!kept.has(session)) this.#host.sessionClosed(session);
  }

  #shiftDone(): void {
    if (this.#lingering.length > 0) this.#keepLingering((batch) => !batch.isDone);
    let count = 0;
    while (count < this.#inFlight.length && this.#inFlight[count].isDone) count += 1;
    if (count === 0) return;
    const last = this.#inFlight[count - 1];
    this.#acked = last.sequence;
    if (this.#hasPlaces && !this.#host.hasReplica(this.group)) this.#places.onAppliedElsewhere(last);
    for (const done of this.#inFlight.splice(0, count)) this.#inFlightBytes -= done.windowBytes;
  }

  /** `batch` was cut short after `answered` commands: the rest and all after it go on in a new session, in order. */
  #goOnAfter(batch: Batch, answered: number, reason: "locked" | "overloaded"): void {
    const at = this.#inFlight.indexOf(batch);
    const later = this.#inFlight.slice(at + 1);
    assert(
      later.every((other) => !other.isDone),
      "group %: a batch was applied in a session that was closed before",
      this.group,
    );
    const rest = restOf(batch, answered);
    this.#lingering.push(...this.#inFlight.slice(0, at).filter((earlier) => !earlier.isDone));
    // Some replies are yet to come, or were acknowledged by a batch that a closed session does not heed.
    const areUncounted = this.#lingering.length > 0 || later.some(({ level }) => level === "all");
    if (reason === "overloaded" || areUncounted || this.#unacknowledged.takeLarge()) this.#closed.add(batch);
    this.#closed.acknowledge(this.#lingering);
    this.#goOnAnew([rest, ...later]);
    if (answered > 0) this.#lockPause.onProgress();
    if (reason === "locked") this.#pauseForLock(rest, answered > 0 ? undefined : batch.lockedSinceMs);
    else this.#slowDown(rest);
    for (const other of later) if (other.overdue.length > 0) answerOverdue(other, refusalError(reason));
  }

  #pauseForLock(rest: Batch, sinceMs = this.requestClock.nowMs()): void {
    rest.lockedSinceMs = sinceMs;
    this.requestClock.noteLock(sinceMs);
    const pauseMs = this.#lockPause.begin(this.#host.isHeld(this.group, rest.data), this.#host.monotonicMs());
    this.#host.wakeWriterAfter(this, pauseMs);
  }

  #slowDown(rest: Batch): void {
    rest.refusal = "overloaded";
    this.#window.narrow();
    this.requestClock.noteBusy();
  }

  /**
   * The partition does not know `batch`'s session, and may have forgotten it: what it has carried out of it nobody
   * can say. But where no other copy of number 1 was ever sent, nothing of the session was or will be.
   */
  #onForgotten(batch: Batch, latest: number): void {
    this.#opened = Math.max(this.#opened, latest + 1);
    const isNew = batch.sequence === 1 && batch.uncertain <= 1;
    const open = this.#inFlight.filter((each) => !each.isDone && each.session === batch.session);
    if (open.length === 0) {
      // Of an earlier session.
      batch.isDone = true;
      this.#giveUp(batch, unconfirmed());
      this.#shiftDone();
      return;
    }
    if (!isNew) for (const each of open) this.#giveUp(each, unconfirmed());
    this.#goOnAnew(open);
    this.#host.wakeWriter(this);
    for (const each of open) answerOverdue(each, refusalError("unreachable"));
  }

  /** What was under way is not any more; of `notApplied`, those in time go first in a new session. */
  #goOnAnew(notApplied: readonly Batch[]): void {
    const batches = notApplied.filter(({ commands }) => commands.length > 0);
    this.#inFlight = [];
    this.#inFlightBytes = 0;
    this.#openSession();
    for (const again of batches) {
      // The bytes with the old number may still lie in a log or a queue.
      again.data = copyBytes(again.data);
      again.session = 0;
      again.sequence = 0;
      again.uncertain = 0;
    }
    this.#cut.putBack(batches);
  }

  /** One without a number waits for the lock that others met, or for those before it. */
  #refusalOf(batch: Batch): Refusal {
    if (batch.sequence !== 0 || this.#host.isLost(this.group)) return batch.refusal;
    if (this.#lockPause.isBlocked) return "locked";
    if (this.#window.awaitsLargeReplies(this.#inFlight) && this.#host.hearsMajority(this.group))
      return "overloaded";
    return this.#inFlight.length > 0 ? this.#inFlight[0].refusal : batch.refusal;
  }

  #expire(batch: Batch, refusal: MinikeyError): void {
    const { commands } = batch;
    if (commands.length === 0) return;
    batch.commands = NOBODY;
    this.#places.onGivenUp(batch.first, batch.count);
    const reply = batch.uncertain > 0 ? unconfirmed() : refusal;
    // A number that is given must be used; without one, the batch is dropped.
    if (batch.uncertain === 0 && batch.sequence !== 0) dropCommands(batch);
    this.#pending -= commands.length;
    if (batch.uncertain > 0) markOverdue(batch, commands, reply);
    else for (const { sink, context } of commands) answer(sink, context, "write", reply);
  }

  /** Nothing more will be learnt of the batch. */
  #giveUp(batch: Batch, refusal: MinikeyError): void {
    this.#expire(batch, refusal);
    answerOverdue(batch, unconfirmed());
  }
}
