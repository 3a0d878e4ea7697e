/**
 * A command that waits for its reply, or for its turn: replies are sent in the order of the commands, in
 * whatever order they come. A reply out of turn is kept as it is, unless it holds bytes, which are valid only
 * during the call: then a single value is copied unless it is retained, and anything else kept as it will be sent.
 */

import { type Reply, RetainedSlice, Slice, Status } from "../../../commands/reply.js";
import { assert } from "../../../core/assert.js";
import { MinikeyError } from "../../../core/errors.js";
import { keyspaceId } from "../../../core/ids.js";
import type { ReplySink } from "../../../node/protocol/database.js";
import type { KeptArguments } from "../../metrics/kept-arguments.js";
import type { CommandMeasure } from "../../metrics/request-meter.js";
import type { Forwarded, Outbox } from "../forwarded.js";
import { InTurn } from "./in-turn.js";
import { LongReply } from "./long-reply.js";
import type { ReplyCopies } from "./reply-copies.js";
import { isLongLine } from "./reply-size.js";
import type { Protocol, RespWriter } from "./resp-writer.js";

export interface ReplyQueue {
  /** Nothing is sent any more. */
  readonly isClosed: boolean;
  /** `pending` has its reply. */
  onReply(pending: PendingReply, reply: Reply): void;
  /** `pending` is about to get its reply. `run` is called behind the tasks before it, and before those behind it. */
  runInTurn(pending: PendingReply, run: () => void): void;
}

export class PendingReply implements ReplySink {
  next: PendingReply | undefined = undefined;
  /** What was selected when the command came. */
  keyspace = keyspaceId(0);
  isRead = false;
  /** Of a read: how many keys it looks for. */
  keysAsked = 0;
  /** As commands/weight.ts has it. */
  weight = 0;
  /** Where it is counted, and when it was read, as `RequestMeter` has it. */
  measure: CommandMeasure | undefined = undefined;
  arrivedUs = 0;
  /** For the log of slow commands; undefined when it does not look at this one. */
  args: KeptArguments | undefined = undefined;
  /** 0: the client does not want a reply. Set again only before there is one. */
  protocol: Protocol | 0;
  readonly #queue: ReplyQueue;
  /** What is done when all before it are answered. */
  task: InTurn | undefined = undefined;
  /** Makes the client's reply of the data's. */
  forwarded: Forwarded | undefined = undefined;
  #state: "waiting" | "held" | "done" = "waiting";
  #reply: Reply = null;
  #encoded: Slice | undefined = undefined;
  /** What is held is to be written part by part, in place of `release`. */
  long: LongReply | undefined = undefined;

  constructor(queue: ReplyQueue, protocol: Protocol | 0) {
    this.#queue = queue;
    this.protocol = protocol;
  }

  /** No command: a task that is done in its turn, also when the client has gone. */
  static owing(queue: ReplyQueue, task: () => void): PendingReply {
    return Object.assign(new PendingReply(queue, 0), { task: InTurn.owed(task) });
  }

  get isWaiting(): boolean {
    return this.#state === "waiting";
  }

  get isHeld(): boolean {
    return this.#state === "held";
  }

  get isAbandoned(): boolean {
    return this.isRead && this.#queue.isClosed;
  }

  onReply(reply: Reply): void {
    assert(this.#state === "waiting", "a command was answered twice");
    const finished = this.forwarded === undefined ? reply : this.#finish(this.forwarded, reply);
    this.#state = "done";
    this.#queue.onReply(this, finished);
  }

  /** While it still waits: what stands behind a script must not overtake what that publishes. */
  #finish(forwarded: Forwarded, reply: Reply): Reply {
    this.forwarded = undefined;
    const outbox: Outbox = [];
    const finished = forwarded.finish(reply, outbox);
    if (outbox.length > 0) this.#queue.runInTurn(this, () => outbox.forEach((send) => send()));
    return finished;
  }

  /** For one that is sent. Linked on, one that has become old would keep all later ones from being collected while young. */
  takeNext(): PendingReply | undefined {
    const { next } = this;
    this.next = undefined;
    return next;
  }

  /** Its turn has come: does what waits for that. False when there is nothing, or it has to wait on. */
  tryBegin(): boolean {
    const { task } = this;
    if (task?.takeTurn() !== true) return false;
    this.task = undefined;
    const reply = task.run();
    if (reply === undefined) this.protocol = 0;
    this.onReply(reply ?? null);
    return true;
  }

  /** Keeps a reply until its turn. Returns the bytes that this takes, where they are worth counting. */
  hold(reply: Reply, copies: ReplyCopies): number {
    this.#state = "held";
    if (this.protocol === 0) return 0;
    if (isSmall(reply)) {
      this.#reply = reply;
      return 0;
    }
    this.long = LongReply.of(reply, this.protocol);
    if (this.long !== undefined) return this.long.leftBytes;
    if (reply instanceof RetainedSlice) this.#reply = reply;
    else if (reply instanceof Slice) this.#reply = copies.of(reply.bytes, reply.start, reply.end);
    else this.#encoded = copies.encode(reply, this.protocol);
    return this.#heldBytes;
  }

  /** Sends what was held. Returns what `hold` did. */
  release(writer: RespWriter): number {
    this.#state = "done";
    if (this.protocol === 0) return 0;
    if (this.#encoded === undefined) writer.write(this.#reply, this.protocol);
    else writer.raw(this.#encoded.bytes, this.#encoded.start, this.#encoded.end);
    return this.#heldBytes;
  }

  get #heldBytes(): number {
    const held = this.#encoded ?? this.#reply;
    return held instanceof Slice ? held.end - held.start : 0;
  }
}

/** And so kept as it is: it refers to no bytes of others. */
function isSmall(reply: Reply): boolean {
  if (typeof reply === "string") return false;
  if (typeof reply !== "object" || reply === null) return true;
  return (reply instanceof Status || reply instanceof MinikeyError) && !isLongLine(reply);
}
