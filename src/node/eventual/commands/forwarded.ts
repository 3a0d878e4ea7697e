/**
 * A command that another node's replica carries out, as there is none here that may. A read goes to the next replica,
 * too, when one does not answer soon, and the first answer counts: one that works on much is not given up for it. A
 * write goes to the next only when it has certainly not been taken, and in its turn (forwarded-writes.ts).
 */

import type { ByteReader } from "../../../codec/byte-reader.js";
import type { Reply } from "../../../commands/reply.js";
import { decodeReplyFrom } from "../../../commands/reply-encoding.js";
import type { Bytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import { type EventualLevel, tooFewAnswered, tooFewReachable, tooMuchToDo } from "../../protocol/levels.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { Done } from "../../requests/gather.js";
import type { EventualHost } from "../parts.js";
import type { ForwardedWrite, WriteLine } from "./forwarded-writes.js";
import { BUSY, DONE, MOVED, numberRun, RAN, readOutcome } from "./frames.js";
import type { Asker, PeerRequests, Unanswered } from "./peer-requests.js";
import type { RetryQueue } from "./retry-queue.js";

/** What the node that is asked has less, so that its answer is here in time. */
const ON_THE_WAY_MS = 50;

export interface ForwardingParts {
  readonly host: EventualHost;
  readonly requests: PeerRequests;
  readonly retryQueue: RetryQueue;
  /** Of the command's partition and level. */
  readonly line: WriteLine;
}

export interface Forwarding {
  readonly group: GroupId;
  readonly isWrite: boolean;
  readonly level: EventualLevel;
  /** As `encodeRun` makes it. */
  readonly run: Bytes;
  readonly deadlineMs: number;
  readonly done: Done;
  /** Carries it out here: this node's replica has been opened, or is complete, by now. */
  readonly runHere: (run: Bytes) => void;
  /** Others have taken over from the partition, which has not carried it out. */
  readonly runAnew: (run: Bytes) => void;
}

export class ForwardedCommand implements Asker, ForwardedWrite {
  readonly #parts: ForwardingParts;
  readonly #command: Forwarding;
  readonly #tried = new Set<NodeId>();
  /** Replicas that may still answer. */
  #open = 0;
  /** Of those tried, one has too much to do. */
  #isBusy = false;
  /** One has the partition no more, as a map says that this node does not follow yet. */
  #isBehind = false;
  /** A write that is under way among others. */
  #hasCompany = false;
  #isDone = false;

  constructor(parts: ForwardingParts, command: Forwarding) {
    this.#parts = parts;
    this.#command = command;
  }

  start(): void {
    if (this.#command.isWrite) this.#parts.line.add(this);
    else this.#ask();
  }

  sendTo(node: NodeId): boolean {
    const { host } = this.#parts;
    const { group } = this.#command;
    const isHolder = host.holdersOf(group).includes(node) && host.transport.isUp(node);
    this.#hasCompany = isHolder && this.#isInTime && this.#otherMeans() === undefined && this.#askOne(node);
    return this.#hasCompany;
  }

  seek(): void {
    const { group, level } = this.#command;
    if (this.#isInTime || this.#otherMeans() !== undefined) this.#ask();
    else this.#giveUp(tooFewAnswered(level, this.#parts.host.holdersOf(group).length, 0));
  }

  get #isInTime(): boolean {
    return this.#parts.host.clock.monotonicMs() < this.#command.deadlineMs;
  }

  /** What carries it out when no other node is to be asked. */
  #otherMeans(): ((run: Bytes) => void) | undefined {
    const { host } = this.#parts;
    const { group, runHere, runAnew } = this.#command;
    if (host.successorsOf(group).length > 0) return runAnew;
    return host.replica(group)?.isComplete === true ? runHere : undefined;
  }

  /** Asks the next replica that can be reached; when there is none, waits for one if that may help. */
  #ask(): void {
    const { host, retryQueue, line } = this.#parts;
    const { group, level, deadlineMs, run } = this.#command;
    const otherMeans = this.#otherMeans();
    if (otherMeans !== undefined) {
      this.#isDone = true;
      otherMeans(run);
      line.onEnd(this);
      return;
    }
    const replica = host.replica(group);
    // Nobody else has all of it yet. The pause is short; where it is not, others are asked after all.
    if (replica?.isPaused === true && retryQueue.waitForRoom(group, deadlineMs, () => this.#ask())) return;
    const holders = host.holdersOf(group);
    const taker = line.lastTaker;
    if (taker !== undefined && holders.includes(taker) && this.#mayAsk(taker) && this.#askOne(taker)) return;
    const others = taker !== undefined && holders.includes(taker) && this.#waitsFor(taker) ? [] : holders;
    for (const node of others) if (this.#mayAsk(node) && this.#askOne(node)) return;
    // Each is asked once, however long it takes: it may have sent a long answer.
    if (this.#open > 0) return;
    this.#tried.clear();
    const retry = () => this.#ask();
    const isWaiting =
      this.#isBusy || this.#isBehind
        ? retryQueue.waitForRoom(group, deadlineMs, retry)
        : retryQueue.wait(group, deadlineMs, retry);
    if (isWaiting) {
      this.#isBusy = false;
      this.#isBehind = false;
    } else if (retryQueue.isClosed) this.#finish(nodeStopping());
    else this.#giveUp(tooFewReachable(level, holders.length, 0));
  }

  /** One that is only busy is not left while others may lack what it has taken. */
  #waitsFor(taker: NodeId): boolean {
    const { host, line } = this.#parts;
    if (!this.#command.isWrite || !this.#isBusy) return false;
    return host.transport.isUp(taker) && line.isTakerAhead(host.clock.monotonicMs());
  }

  #mayAsk(node: NodeId): boolean {
    const { host } = this.#parts;
    return node !== host.self && !this.#tried.has(node) && host.transport.isUp(node);
  }

  #askOne(node: NodeId): boolean {
    const { host, requests } = this.#parts;
    const { group, run, deadlineMs } = this.#command;
    this.#tried.add(node);
    const leftMs = deadlineMs - host.clock.monotonicMs() - ON_THE_WAY_MS;
    const encode = (request: number) => numberRun(run, request, leftMs);
    const isAsked = requests.ask(node, group, RAN, deadlineMs, this, encode);
    if (isAsked) this.#open += 1;
    // It can be reached, and yet nothing more can be sent to it.
    else this.#isBusy = true;
    return isAsked;
  }

  onAnswer(from: NodeId, reader: ByteReader): void {
    const outcome = readOutcome(reader);
    const reply = outcome === DONE ? decodeReplyFrom(reader) : undefined;
    reader.expectEnd();
    this.#open -= 1;
    if (this.#isDone) return;
    const { host, line } = this.#parts;
    if (reply !== undefined && !isElsewhere(reply)) {
      if (this.#command.isWrite) line.onTaken(host.clock.monotonicMs());
      if (this.#command.isWrite && !this.#hasCompany) line.onFound(from);
      this.#finish(reply);
      return;
    }
    if (outcome === BUSY) this.#isBusy = true;
    if (outcome === MOVED) this.#isBehind = true;
    if (this.#hasCompany) {
      this.#hasCompany = false;
      line.onRefused();
    } else {
      this.#ask();
    }
  }

  onSlow(): void {
    if (!this.#isDone && !this.#command.isWrite) this.#ask();
  }

  onUnanswered(from: NodeId, why: Unanswered): void {
    const { group, isWrite, level } = this.#command;
    this.#open -= 1;
    if (this.#isDone) return;
    if (isWrite) {
      const text = `${from} was asked to write and did not answer: it may have taken the write or not`;
      this.#finish(new MinikeyError("OUTCOME_UNKNOWN", text));
    } else if (why === "stopping") {
      this.#finish(nodeStopping());
    } else if (why === "late") {
      this.#giveUp(tooFewAnswered(level, this.#parts.host.holdersOf(group).length, 0));
    } else {
      this.#ask();
    }
  }

  #giveUp(error: MinikeyError): void {
    this.#finish(this.#isBusy ? tooMuchToDo() : error);
  }

  #finish(reply: Reply): void {
    this.#isDone = true;
    this.#command.done(reply);
    this.#parts.line.onEnd(this);
  }
}

/** The node that was asked ends, and has done nothing. */
const isElsewhere = (reply: Reply): boolean => reply instanceof MinikeyError && reply.code === "STOPPING";
