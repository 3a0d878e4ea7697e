/**
 * Reads from a partition that has no replica here: another node carries them out. Its answers may come late, in parts, or out of
 * order, and a connection's reads must still never show less than those before them.
 *
 * An answer has no gaps, so a read that meets a lock there keeps all behind it waiting. A batch that lasting locks hold up is
 * therefore divided among its connections, until those that need not wait are on their own.
 *
 * A long reply is fetched by itself (docs/adr/0060). Its read stays open meanwhile, and holds up the later ones of its connection alone.
 */
import type { Reply } from "../../../commands/reply.js";
import { Args } from "../../../commands/types.js";
import { type Bytes, EMPTY_BYTES } from "../../../core/bytes.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import { refusalError, type Sending } from "../../protocol/refusal.js";
import { isTooLong } from "../long-replies/frames.js";
import type { LongReplyFetcher } from "../long-replies/long-reply-fetcher.js";
import type { RequestClock } from "../request-clock.js";
import type { WritePlaces } from "../writes/write-places.js";
import { ForwardedReads } from "./forwarded-reads.js";
import { awaits, type ReadBatch } from "./read-batch.js";

/** What this needs of the partition's reader. */
export interface AskingReader {
  readonly group: GroupId;
  readonly clock: Pick<RequestClock, "newDeadlineMs">;
  readonly writes: Pick<WritePlaces, "isSettled">;
  readonly longReplies: Pick<LongReplyFetcher, "add">;
  /** The batches that are not answered yet, oldest first. */
  asked(): readonly ReadBatch[];
  newRequest(): number;
  send(request: number, guarantee: ReadGuarantee, commands: Bytes): Sending;
  answer(batch: ReadBatch, i: number, reply: Reply): void;
  forgetIfDone(batch: ReadBatch): void;
  /** Wherever the partition can be read by now. */
  ask(batch: ReadBatch): void;
  askLater(batch: ReadBatch): void;
  /** That batch of `asked`, and all behind it. */
  askAgainFrom(first: number): void;
  /** Into `asked`. */
  insert(at: number, batches: readonly ReadBatch[]): void;
}

interface Result {
  readonly from: NodeId;
  readonly request: number;
  readonly replies: readonly Reply[];
}

/** A batch becomes so many at a time: thousands of connections may be waiting for the same lock. */
const SHARES_MAX = 32;
/** Among so many none is divided: each is a request at every repeat, and each answer is looked for among all. */
const BATCHES_MAX = 1_024;

export class RemoteReads {
  /** 0 before the first. */
  lastRequest = 0;
  readonly #reader: AskingReader;
  readonly #args = new Args(EMPTY_BYTES);
  /** By owner, the latest request whose answer it was given: that to an earlier one may show less. */
  readonly #shownBy = new WeakMap<object, number>();
  /** By owner, the latest request with one of its reads. */
  readonly #askedBy = new WeakMap<object, number>();

  constructor(reader: AskingReader) {
    this.#reader = reader;
  }

  /** For those of its reads that need not wait. */
  ask(batch: ReadBatch): Sending {
    batch.forwarded ??= new ForwardedReads();
    const { forwarded } = batch;
    // Megabytes are not fetched in vain, while short answers are worth a try.
    const ahead = batch.ownersAhead(forwarded.isInParts ? this.#reader.asked() : []);
    const open: number[] = [];
    let isHeldBack = false;
    for (let i = 0; i < batch.reads.length; i += 1) {
      if (batch.isOvertaken(i, this.#reader.group))
        this.#reader.answer(batch, i, refusalError("unreachable"));
      if (batch.reads[i].sink?.isAbandoned === true) this.#reader.answer(batch, i, null);
      if (batch.reads[i].sink === undefined || this.#isBehindOpenWrite(batch, i)) continue;
      const owner = batch.remoteOwnerOf(i);
      if (awaits(ahead.get(owner)) || isFetching(batch, owner)) isHeldBack = true;
      else open.push(i);
    }
    if (open.length === 0) {
      this.#reader.forgetIfDone(batch);
      return isHeldBack ? "sent" : "unreachable";
    }
    const reads = forwarded.choose(open, (i) => batch.remoteOwnerOf(i));
    const request = this.#reader.newRequest();
    this.lastRequest = request;
    for (const i of reads) this.#askedBy.set(batch.remoteOwnerOf(i), request);
    forwarded.onAsked(request, reads);
    return this.#reader.send(request, batch.guarantee, batch.encode(reads, this.#args));
  }

  /** Another node has carried out the reads of `request`, or the first of them; without replies: it could not. */
  onResult(from: NodeId, request: number, replies: readonly Reply[] | undefined): void {
    const batch = this.#reader.asked().find((each) => each.forwarded?.mayBeAnswered(request) === true);
    if (batch?.forwarded === undefined) return;
    const { forwarded } = batch;
    const superseded = forwarded.takeSuperseded(request);
    if (forwarded.isOutdated(request, replies)) return;
    if (replies === undefined) {
      this.#reader.askLater(batch);
      return;
    }
    const reads =
      superseded?.slice(0, replies.length) ??
      forwarded.onAnswered(request, replies.length, (i) => batch.remoteOwnerOf(i));
    const { isHeldBack, isTooOld } = this.#take(batch, reads, { from, request, replies });
    if (forwarded.isInParts) this.#extendDeadlines(batch);
    if (batch.open === 0) this.#reader.forgetIfDone(batch);
    else if (superseded !== undefined) return;
    else if (isTooOld) this.#reader.askAgainFrom(this.#reader.asked().indexOf(batch));
    else if (forwarded.isInParts) this.#reader.ask(batch);
    else if (!isHeldBack) this.#reader.askLater(batch);
  }

  /** Answers those of the reads whose turn it is, and tells why some were left. */
  #take(
    batch: ReadBatch,
    reads: readonly number[],
    { from, request, replies }: Result,
  ): { isHeldBack: boolean; isTooOld: boolean } {
    const ahead = batch.ownersAhead(this.#reader.asked());
    let [isHeldBack, isTooOld] = [false, false];
    for (const [next, i] of reads.entries()) {
      if (batch.reads[i].sink === undefined) continue;
      const owner = batch.remoteOwnerOf(i);
      if (awaits(ahead.get(owner)) || isFetching(batch, owner)) isHeldBack = true;
      else if (request < (this.#shownBy.get(owner) ?? 0)) isTooOld = true;
      else if (!isTooLong(replies[next])) this.#answer(batch, i, replies[next], request);
      else if (this.#tryFetch(from, batch, i)) isHeldBack = true;
      else this.#reader.answer(batch, i, refusalError("unreachable"));
    }
    return { isHeldBack, isTooOld };
  }

  /** `request`: the earliest that shows no less. */
  #answer(batch: ReadBatch, i: number, reply: Reply, request: number): void {
    this.#shownBy.set(batch.remoteOwnerOf(i), request);
    const isOvertaken = batch.isOvertaken(i, this.#reader.group);
    this.#reader.answer(batch, i, isOvertaken ? refusalError("unreachable") : reply);
  }

  #tryFetch(node: NodeId, batch: ReadBatch, i: number): boolean {
    const { forwarded, guarantee } = batch;
    const owner = batch.remoteOwnerOf(i);
    if (forwarded?.tryFetch(i, owner) !== true) return false;
    this.#reader.longReplies.add(node, {
      subject: { kind: "read", group: this.#reader.group, guarantee, command: batch.encode([i], this.#args) },
      isWanted: () => batch.forwarded === forwarded && batch.reads[i].sink !== undefined,
      onProgress: () => this.#extendDeadlines(batch),
      onEnd: (reply) => {
        forwarded.onFetchEnded(owner);
        // It may be of a later moment than the answer to any request so far.
        if (reply !== undefined) this.#answer(batch, i, reply, this.lastRequest + 1);
        if (batch.open === 0) this.#reader.forgetIfDone(batch);
        else this.#reader.ask(batch);
      },
    });
    return true;
  }

  /** The first request for a batch is told so whenever the partition has a lasting lock, and is answered at once as a rule. */
  onStillLocked(request: number): void {
    const asked = this.#reader.asked();
    const at = asked.findIndex((each) => each.forwarded?.isAsked(request) === true);
    if (at === -1 || !this.#divide(at)) return;
    // Asked for anew, those behind it count as not repeated: one by one, each would be divided a repeat after the last.
    for (let next = at + 1; next < this.#reader.asked().length; next += 1) this.#divide(next);
    this.askAnewFrom(at);
  }

  /**
   * Whether a connection that has reads open was given the answer to a later request. That may have shown more than a replica
   * here has by a ReadIndex from before.
   */
  hasShownSince(request: number): boolean {
    if (request === this.lastRequest) return false;
    return this.#reader
      .asked()
      .some((batch) => batch.reads.some((_, i) => this.hasShownTo(batch, i, request)));
  }

  /** The same of the connection of one read. */
  hasShownTo(batch: ReadBatch, i: number, request: number): boolean {
    if (request === this.lastRequest || batch.reads[i].sink === undefined) return false;
    return (this.#shownBy.get(batch.remoteOwnerOf(i)) ?? 0) > request;
  }

  /** Whether another node was asked for that read's connection after its batch was confirmed. It may show more than is here. */
  wasAskedSince(batch: ReadBatch, i: number): boolean {
    return (this.#askedBy.get(batch.remoteOwnerOf(i)) ?? 0) > batch.lastForwarded;
  }

  /** As `askAgainFrom`, where the requests under way may not be carried out in their order: no answer to these is taken. */
  askAnewFrom(first: number): void {
    for (const { forwarded } of this.#reader.asked().slice(first)) forwarded?.forgetRequests();
    this.#reader.askAgainFrom(first);
  }

  /** That batch of `asked`, if it was asked for again. False when it stays whole. */
  #divide(at: number): boolean {
    const asked = this.#reader.asked();
    if (asked.length >= BATCHES_MAX || asked[at].forwarded?.isRepeated !== true) return false;
    const shares = asked[at].divide(SHARES_MAX, this.#args);
    this.#reader.insert(at + 1, shares);
    return shares.length > 0;
  }

  /** The other node may not have the write yet that the read has to see: what this one applies no longer tells. */
  #isBehindOpenWrite(batch: ReadBatch, i: number): boolean {
    const { writes, group } = this.#reader;
    return (
      !writes.isSettled(batch.reads[i].behind) && (batch.reads[i].context?.order?.openWrite(group) ?? 0) > 0
    );
  }

  /** A part or a piece has come: the rest has its time anew, and so have the reads that may be waiting behind it. */
  #extendDeadlines(batch: ReadBatch): void {
    const deadlineMs = this.#reader.clock.newDeadlineMs();
    const asked = this.#reader.asked();
    for (const each of asked.slice(asked.indexOf(batch))) each.deadlineMs = deadlineMs;
  }
}

function isFetching({ forwarded, reads }: ReadBatch, owner: object): boolean {
  const i = forwarded?.fetchedReadOf(owner);
  return i !== undefined && reads[i].sink !== undefined;
}
