/**
 * What a connection sends: the replies to its commands in their order, in whatever order they come, and pushes between them.
 * What is written in one turn leaves with one write.
 *
 * ```
 *   pending: without a reply, or held ──▶ output: written ──▶ socket: sent, and not taken by the client yet
 * ```
 * All three count against `outputBytesMax`: before the reply that would exceed it is encoded or copied, as one turn may bring any
 * number of replies.
 */
import type { Reply } from "../../../commands/reply.js";
import { type Bytes, copyBytes } from "../../../core/bytes.js";
import type { ReplySink } from "../../../node/protocol/database.js";
import { tooMuchAtOnce } from "../bad-requests.js";
import type { ClientSocket, ConnectionHost } from "../connection-host.js";
import { ANSWERS_PAUSE, BEHIND_SHARE, ExpectedLoad, OUTPUT_BYTES_PAUSE } from "../flow-limits.js";
import { GatheredAnswers } from "./gathered-answers.js";
import { InTurn } from "./in-turn.js";
import { LongReply, Part } from "./long-reply.js";
import { OwedTasks } from "./owed-tasks.js";
import { PendingReplies } from "./pending-replies.js";
import { PendingReply, type ReplyQueue } from "./pending-reply.js";
import { keptPush } from "./push-encoder.js";
import { COPIED_PUSH_BYTES_MAX, estimateReplyBytes } from "./reply-size.js";
import type { Protocol, RespWriter } from "./resp-writer.js";

/** A connection as its replies see it. */
export interface Recipient {
  readonly socket: ClientSocket;
  /** TLS takes nothing at once: it tells later. */
  readonly isSecure: boolean;
  /** Commands whose answers are missing. */
  readonly pendingCount: number;
  flush(): void;
  /** Has `flush` called at the end of the turn. */
  flushLater(): void;
  /** For each command, also when nothing is sent any more. */
  onAnswer(pending: PendingReply, reply: Reply): void;
  /** More is unsent than may be: the connection is to be closed. */
  onOverflow(unsentBytes: number): void;
}

type StreamHost = Pick<
  ConnectionHost,
  "clock" | "copies" | "limits" | "onSent" | "outputBudget" | "requests" | "writers"
>;

/** Held replies are written in one turn until so much is unflushed. All that a pipeline has may wait for one late answer. */
const RELEASED_BYTES_MAX = 2 * OUTPUT_BYTES_PAUSE;

export class ReplyStream implements ReplyQueue {
  readonly #host: StreamHost;
  readonly #recipient: Recipient;

  readonly #pending = new PendingReplies();
  readonly #load = new ExpectedLoad();
  /** Copied replies that wait for those before them. */
  #heldBytes = 0;
  /** At least this much more may be written: what the client took since it was last looked at is not in it. */
  #roomBytes: number;

  #output: RespWriter | undefined = undefined;
  readonly #gathered = new GatheredAnswers();
  /** The reply to the command at the head is being written; `#heldBytes` has what is left of it. */
  #long: LongReply | undefined = undefined;
  #partIsDue = false;
  /** All that is left once the stream is closed. */
  #owed: OwedTasks | undefined = undefined;

  constructor(host: StreamHost, recipient: Recipient) {
    this.#host = host;
    this.#recipient = recipient;
    this.#roomBytes = host.limits.outputBytesMax;
  }

  get pendingCount(): number {
    return this.#pending.count;
  }

  /** Written, and waiting for `send`. */
  get unflushedBytes(): number {
    return this.#output?.length ?? 0;
  }

  /** All that the client has not taken yet. */
  get unsentBytes(): number {
    return this.#recipient.socket.writableLength + this.unflushedBytes + this.#heldBytes;
  }

  get isInLongReply(): boolean {
    return this.#long !== undefined;
  }

  /** Much is unsent, and it waits for the client, or for another reply than that of `sink`. */
  isClientBehind(sink: ReplySink | undefined): boolean {
    if (this.isClosed || this.unsentBytes < BEHIND_SHARE * this.#host.limits.outputBytesMax) return false;
    const isSending = this.isInLongReply || this.#recipient.socket.writableLength > 0;
    return isSending || (sink instanceof PendingReply && sink !== this.#pending.firstWaiting);
  }

  /** At a limit of flow-limits.ts: no more commands are to be read. */
  get isFull(): boolean {
    return (
      this.#load.isTooHigh(this.#pending.count) ||
      this.#gathered.count >= ANSWERS_PAUSE ||
      this.unsentBytes >= OUTPUT_BYTES_PAUSE
    );
  }

  get isClosed(): boolean {
    return this.#owed !== undefined;
  }

  // --- Places in the order ---

  /** For the reply to the next command. `weight`: as commands/weight.ts has it. */
  reserve(protocol: Protocol | 0, weight = 0): PendingReply {
    const pending = new PendingReply(this, protocol);
    pending.weight = weight;
    this.#load.weight += weight;
    return this.#pending.append(pending);
  }

  beginTasks(): void {
    this.#pending.beginTasks();
  }

  /** Resolves when the commands so far are answered. */
  awaitEarlier(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#pending.firstWaiting === undefined) resolve();
      else this.#pending.append(PendingReply.owing(this, resolve));
    });
  }

  /** The same, when their replies are written, too. Never, if the stream is closed before. */
  awaitTurn(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#pending.head === undefined) resolve();
      else this.reserve(0).task = InTurn.silent(resolve);
    });
  }

  runInTurn(pending: PendingReply, run: () => void): void {
    if (this.#owed !== undefined) this.#owed.addBehind(pending, InTurn.owed(run));
    else if (pending === this.#pending.firstWaiting) run();
    else this.#pending.insertBehind(pending, PendingReply.owing(this, run));
  }

  // --- Replies ---

  /** A reply that needs no place, as none is pending. */
  write(reply: Reply, protocol: Protocol | 0): void {
    if (protocol === 0) this.#recipient.flushLater();
    else if (this.#hasRoomFor(reply)) this.#writer().write(reply, protocol);
    // Also one that is not sent: it has taken its time.
    this.#gathered.add(1);
  }

  onReply(pending: PendingReply, answer: Reply): void {
    this.#load.weight -= pending.weight;
    const fits = pending.protocol === 0 || this.#hasRoomFor(answer);
    // The client was disconnected for it, or its reads are refused in place of that.
    const reply = fits || this.isClosed || !pending.isRead ? answer : tooMuchAtOnce();
    // An answer that held ones have waited for may have taken long, also within this turn.
    if (pending === this.#pending.head && pending.next?.isHeld === true) this.#host.requests.endTurn();
    this.#recipient.onAnswer(pending, reply);
    if (this.#owed !== undefined) this.#owed.advance();
    else if (pending === this.#pending.head) this.#writeHead(pending, reply);
    else this.#hold(pending, reply);
  }

  #hold(pending: PendingReply, reply: Reply): void {
    // There is nothing to send yet, but the flush ends this turn's reading of the clock.
    this.#recipient.flushLater();
    this.#heldBytes += pending.hold(reply, this.#host.copies);
    if (this.#long !== undefined) this.#pending.beginTasks();
  }

  #writeHead({ protocol }: PendingReply, reply: Reply): void {
    const long = protocol === 0 ? undefined : LongReply.of(reply, protocol);
    if (long !== undefined) {
      this.#heldBytes += long.leftBytes;
      this.#beginLong(long);
      return;
    }
    const writer = this.#writer();
    const before = writer.length;
    if (protocol !== 0) writer.write(reply, protocol);
    this.#load.noteReplyBytes(writer.length - before);
    this.#releaseHeld(writer);
  }

  /** The reply to the oldest is written: those held behind it follow, over several turns where they are large. */
  #releaseHeld(writer: RespWriter): void {
    const before = this.#pending.count;
    let next = this.#pending.shift();
    for (; next?.isHeld === true && next.long === undefined; next = this.#pending.shift()) {
      this.#heldBytes -= next.release(writer);
      if (writer.length < RELEASED_BYTES_MAX || next.next?.isHeld !== true) continue;
      // It stays at the head, as a long reply of which nothing is left.
      next.long = LongReply.written();
      break;
    }
    this.#gathered.add(before - this.#pending.count);
    if (next?.long !== undefined) this.#beginLong(next.long);
    else if (next?.task !== undefined) this.#pending.beginTasks();
  }

  /** Sends what is no reply, between two of them. `bytes` never change. */
  push(bytes: Bytes): void {
    const { socket } = this.#recipient;
    if (this.isClosed || !socket.writable) return;
    if (this.#long !== undefined) {
      this.#host.outputBudget.add(bytes.length);
      this.#heldBytes += this.#long.putBehind(keptPush(bytes));
    } else if (bytes.length <= COPIED_PUSH_BYTES_MAX) {
      this.#host.outputBudget.add(bytes.length);
      this.#writer().raw(bytes, 0, bytes.length);
    } else {
      this.#sendOutput();
      this.#host.onSent(bytes.length);
      socket.write(bytes, this.#host.outputBudget.share(bytes));
    }
  }

  /** Where to write to; it will be flushed. */
  #writer(): RespWriter {
    this.#recipient.flushLater();
    this.#output ??= this.#host.writers.take();
    return this.#output;
  }

  /** Tells of an overflow where there is none. */
  #hasRoomFor(reply: Reply): boolean {
    if (this.isClosed) return false;
    const sizeBytes = estimateReplyBytes(reply);
    this.#host.outputBudget.add(sizeBytes);
    this.#roomBytes -= sizeBytes;
    if (this.#roomBytes >= 0) return true;
    const unsentBytes = this.unsentBytes + sizeBytes;
    const { outputBytesMax, refusesReads } = this.#host.limits;
    this.#roomBytes = outputBytesMax - unsentBytes;
    if (this.#roomBytes >= 0) return true;
    if (refusesReads !== true) this.#recipient.onOverflow(unsentBytes);
    // What is too long for any connection is let through alone.
    return refusesReads === true && unsentBytes === sizeBytes;
  }

  // --- Long replies ---

  #beginLong(long: LongReply): void {
    this.#long = long;
    this.#load.noteReplyBytes(long.leftBytes);
    this.#awaitNextPart();
    this.#pending.beginTasks();
  }

  /** In a turn of its own, and once the client has taken most of what was written. */
  #awaitNextPart(): void {
    if (this.#long === undefined || this.#partIsDue) return;
    if (this.#recipient.socket.writableLength + this.unflushedBytes >= OUTPUT_BYTES_PAUSE) return;
    this.#partIsDue = true;
    this.#host.clock.after(0, () => this.#writePart());
  }

  /** Replies share a part: on a busy node, a turn for each would slow a pipeline of them down. */
  #writePart(): void {
    this.#partIsDue = false;
    const part = new Part();
    for (let long = this.#long; long !== undefined && !part.isFull; long = this.#long) {
      const writer = this.#writer();
      if (writer.length >= RELEASED_BYTES_MAX) return;
      const before = long.leftBytes;
      const isLast = long.writePart(writer, part);
      this.#heldBytes -= before - long.leftBytes;
      // The next part follows when this one is sent.
      if (!isLast) return;
      this.#long = undefined;
      this.#releaseHeld(writer);
    }
  }

  // --- Sending ---

  /** How long the last answer has taken, which bounds `waitsForMore`. */
  noteTookUs(tookUs: number): void {
    this.#gathered.tookUs = tookUs;
  }

  /** Whether what is written had better leave with further answers: if so, it is flushed when it has waited enough. */
  waitsForMore(): boolean {
    if (this.#long !== undefined) return false;
    return this.#gathered.mustWait(this.#recipient, this.unflushedBytes, this.#host.clock);
  }

  /** Sends what is written. False after an overflow. */
  send(): boolean {
    this.#sendOutput();
    this.#awaitNextPart();
    const { unsentBytes } = this;
    const { outputBytesMax, refusesReads } = this.#host.limits;
    if (unsentBytes <= outputBytesMax || refusesReads === true) return true;
    this.#recipient.onOverflow(unsentBytes);
    return false;
  }

  #sendOutput(): void {
    this.#gathered.clear();
    const output = this.#output;
    if (output === undefined || output.length === 0) return;
    this.#output = undefined;
    this.#host.onSent(output.length);
    const { socket, isSecure } = this.#recipient;
    // A slow client would keep a whole writer alive with each short message, and its limits count the messages only.
    if (socket.writableLength > 0 && output.length < output.bytes.length / 2) {
      socket.write(copyBytes(output.bytes, 0, output.length));
      this.#host.writers.give(output);
      return;
    }
    if (isSecure) {
      socket.write(output.written, () => this.#host.writers.give(output));
      return;
    }
    socket.write(output.written);
    // What the kernel has not taken at once still refers to the writer's memory.
    if (socket.writableLength === 0) this.#host.writers.give(output);
  }

  /** Discards what is unsent, and the replies that still come. Tasks that are owed to others are done all the same. */
  close(): void {
    this.#gathered.clear();
    this.#owed ??= new OwedTasks(this.#pending.head);
    this.#pending.clear();
    this.#heldBytes = 0;
    this.#long = undefined;
    this.#output = undefined;
    this.#owed.advance();
  }
}
