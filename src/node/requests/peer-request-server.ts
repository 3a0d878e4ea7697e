/**
 * What other nodes pass on: writes to partitions that this node leads, reads from partitions that it holds. It is
 * checked before it is carried out, and what becomes of it goes back to the node that asked.
 */

import { FRAME_BYTES_MAX } from "../../codec/frame.js";
import type { Reply } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { isSentInParts } from "../../commands/sent-in-parts.js";
import type { Bytes } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import { readBatchHeader } from "../partition/batch.js";
import { type Expander, expandedBatch } from "../partition/compressed-batch.js";
import type { AppliedBatch } from "../partition/partition-machine.js";
import { newReadRetainer } from "../partition/retain-reply.js";
import type { ReadOwner, ReplySink } from "../protocol/database.js";
import {
  encodeReadResultFrame,
  encodeWriteResultFrame,
  type PeerFrame,
  STILL_LOCKED,
} from "../protocol/peer-frames.js";
import { LONG_REPLIES, type LogVersions, PARTIAL_READS } from "../replication/log-versions.js";
import { encodeFetchMessage, TOO_LONG } from "./long-replies/frames.js";
import { LongReplyServer, type LongReplyServerHost } from "./long-replies/long-reply-server.js";
import { MOVED } from "./moved-commands.js";
import { checkPeerBatch, decodePeerReads } from "./peer-commands.js";
import { ANSWERED_BYTES_MAX } from "./reads/reply-budget.js";
import { Proposals, type ProposalsHost } from "./writes/proposals.js";

/** Sessions of other nodes remembered at most; a forgotten one is learnt again with its next batch. */
const ORIGINS_MAX = 4096;

export interface PeerRequestServerHost extends LongReplyServerHost {
  readonly expander: Expander;
  readonly proposals: Proposals;
  readonly versions: Pick<LogVersions, "unawareOf" | "isAware">;
  readonly writeSpecOf: ProposalsHost["writeSpecOf"];
  hasLastingLock(group: GroupId): boolean;
}

export class PeerRequestServer {
  readonly longReplies: LongReplyServer;
  readonly #host: PeerRequestServerHost;
  /** Which node a session belongs to: where the results go. */
  readonly #originOfSession = new Map<number, NodeId>();
  /** A node's reads of a group have one owner, and so take their turns in order: those of one connection are among them. */
  readonly #owners = new Map<NodeId, Map<GroupId, ReadOwner>>();

  constructor(host: PeerRequestServerHost) {
    this.#host = host;
    this.longReplies = new LongReplyServer(host);
  }

  /** Throws `MinikeyError` for a batch that no state machine can carry out. */
  onWrite(from: NodeId, group: GroupId, batch: Bytes): void {
    const { session, sequence } = readBatchHeader(batch);
    checkPeerBatch(expandedBatch(batch, this.#host.expander, "PROTOCOL"), this.#host.writeSpecOf);
    this.#originOfSession.delete(session);
    this.#originOfSession.set(session, from);
    if (this.#originOfSession.size > ORIGINS_MAX) {
      const [oldest] = this.#originOfSession.keys();
      this.#originOfSession.delete(oldest);
    }
    const status = this.#host.proposals.propose(group, batch);
    if (status !== "proposed") {
      this.#host.transport.send(from, encodeWriteResultFrame(group, session, sequence, status, []));
    }
  }

  /** A batch that had to wait here was not proposed in the end. */
  onLeft(group: GroupId, batch: Bytes, status: "not-leader" | "overloaded"): void {
    const { session, sequence } = readBatchHeader(batch);
    const origin = this.#originOfSession.get(session);
    if (origin === undefined) return;
    this.#host.transport.send(origin, encodeWriteResultFrame(group, session, sequence, status, []));
  }

  /** A batch was applied. Nothing is sent when it came from this node itself. Long replies are offered, to be fetched. */
  onApplied(group: GroupId, batch: AppliedBatch): void {
    const origin = this.#originOfSession.get(batch.session);
    if (origin === undefined) return;
    const { session, sequence, status, replies } = batch;
    const hasReplies = status === "applied" || status === "blocked" || status === "stopped";
    const frame =
      hasReplies && isWorthFetching(replies) && this.#host.versions.isAware(origin, LONG_REPLIES)
        ? encodeFetchMessage({ kind: "offer", status, subject: { kind: "result", group, session, sequence } })
        : encodeWriteResultFrame(group, session, sequence, status, replies);
    this.#host.transport.send(origin, frame);
  }

  /**
   * Answers the first reads, as many as make a megabyte: the node that asks comes back for the rest (forwarded-reads.ts).
   * It also does when the answer is lost, as in a full queue, or late; then an empty one tells it that a lock is in the way.
   * Throws `MinikeyError` for anything but reads.
   */
  onRead(from: NodeId, frame: Extract<PeerFrame, { type: "read" }>): void {
    const { group, request } = frame;
    const send = (replies: readonly Reply[] | undefined) => {
      this.#host.transport.send(from, encodeReadResultFrame(group, request, replies));
    };
    if (!this.#host.canRead(group)) {
      send(undefined);
      return;
    }
    const commands = decodePeerReads(frame.commands, (opcode) => this.#host.specOf(opcode));
    const answer = new ReadAnswer(commands.length, () => this.#takesParts(from), send);
    const owner = this.#ownerOf(from, group);
    for (let i = 0; i < commands.length && !answer.isSent; i += 1) {
      const { spec, args } = commands[i];
      this.#host.read(group, spec, args, frame.guarantee, new ReadSink(owner, answer, i));
    }
    if (!answer.isSent && this.#host.hasLastingLock(group) && this.#takesParts(from)) send(STILL_LOCKED);
  }

  #ownerOf(node: NodeId, group: GroupId): ReadOwner {
    const owners = this.#owners.get(node) ?? new Map<GroupId, ReadOwner>();
    const owner = owners.get(group) ?? {};
    owner.longReplies = this.#host.versions.isAware(node, LONG_REPLIES) ? "fetched" : "whole";
    this.#owners.set(node, owners.set(group, owner));
    return owner;
  }

  #takesParts(node: NodeId): boolean {
    return !this.#host.versions.unawareOf(PARTIAL_READS).includes(node);
  }
}

/** What an item counts for beside its bytes: the result is then about two pieces long. */
const ITEM_BYTES = 32;

const isWorthFetching = (replies: readonly Reply[]): boolean =>
  isSentInParts(replies) && valueBytesOf(replies, ITEM_BYTES) > ANSWERED_BYTES_MAX;

/** Of one reply: with the megabyte of those before it, it fits into a frame. */
const FORWARDED_BYTES_MAX = FRAME_BYTES_MAX - 2 * ANSWERED_BYTES_MAX;

/** What a read counts for that was found long. A pipeline of such is asked for anew behind each: not all are tried each time. */
const TOO_LONG_BYTES = ANSWERED_BYTES_MAX / 16;

/** Gathers the replies to one request, and sends them when the first ones are all, or enough. */
class ReadAnswer {
  isSent = false;
  readonly #replies: (Reply | undefined)[];
  readonly #mayBePartial: () => boolean;
  readonly #send: (replies: readonly Reply[] | undefined) => void;
  /** The replies from the first on, without a gap. */
  readonly #ready: Reply[] = [];
  #readyBytes = 0;

  constructor(
    count: number,
    mayBePartial: () => boolean,
    send: (replies: readonly Reply[] | undefined) => void,
  ) {
    this.#replies = Array.from({ length: count }, () => undefined);
    this.#mayBePartial = mayBePartial;
    this.#send = send;
  }

  onReply(i: number, reply: Reply): void {
    if (this.isSent) return;
    if (reply === MOVED) {
      // Whoever asks will hear of the new partitions as well.
      this.#finish(undefined);
      return;
    }
    const [replies, ready] = [this.#replies, this.#ready];
    replies[i] = newReadRetainer(FORWARDED_BYTES_MAX)(reply);
    for (let next = replies[ready.length]; next !== undefined; next = replies[ready.length]) {
      ready.push(next);
      this.#readyBytes += next === TOO_LONG ? TOO_LONG_BYTES : valueBytesOf(next);
      const isFull = this.#readyBytes >= ANSWERED_BYTES_MAX && this.#mayBePartial();
      if (isFull || ready.length === replies.length) {
        this.#finish(ready);
        return;
      }
    }
  }

  #finish(replies: readonly Reply[] | undefined): void {
    this.isSent = true;
    this.#send(replies);
  }
}

/** Of one read of a request: what is too much for the answer is not read. */
class ReadSink implements ReplySink {
  readonly owner: ReadOwner;
  readonly #answer: ReadAnswer;
  readonly #index: number;

  constructor(owner: ReadOwner, answer: ReadAnswer, index: number) {
    this.owner = owner;
    this.#answer = answer;
    this.#index = index;
  }

  get isAbandoned(): boolean {
    return this.#answer.isSent;
  }

  onReply(reply: Reply): void {
    this.#answer.onReply(this.#index, reply);
  }
}
