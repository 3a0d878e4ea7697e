/**
 * Gives other nodes the long replies that they fetch (long-reply-fetcher.ts), and keeps each until its last piece is asked for. Reads
 * take steps, as those of its own clients do. No piece is sent twice: what a connection loses, the other node begins anew.
 */
import type { Reply } from "../../../commands/reply.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId, NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Transport } from "../../../ports/transport.js";
import type { Congestion } from "../../cluster/congestion.js";
import type { ReplySink } from "../../protocol/database.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import { MOVED } from "../moved-commands.js";
import { decodePeerReads } from "../peer-commands.js";
import {
  type Answer,
  encodeFetchMessage,
  type LongRead,
  type LongResult,
  type Question,
  type Subject,
} from "./frames.js";
import { PieceWriter } from "./pieces.js";

export interface LongReplyServerHost {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly transport: Pick<Transport, "send">;
  readonly congestion: Pick<Congestion, "graceMs">;
  /** As `NodeOptions` has it. */
  readonly shortReadBytesMax?: number | undefined;
  specOf(opcode: number): CommandSpec | undefined;
  /** Whether reads of the group can be carried out here. */
  canRead(group: GroupId): boolean;
  read(group: GroupId, spec: CommandSpec, args: Args, guarantee: ReadGuarantee, sink: ReplySink): void;
  /** As the replica here remembers them. */
  repliesTo(batch: LongResult): readonly Reply[] | undefined;
}

interface Served {
  /** Undefined while it is read. */
  pieces: PieceWriter | undefined;
  sent: number;
  askedMs: number;
}

const PIECE_BYTES_MAX = 512 * 1024;
const PIECE_BYTES_MIN = 2 * 1024;
/** Of one node. It fetches 16 of reads at most, and a few of writes, but its word that it wants no more may have been lost. */
const SERVED_MAX = 32;
/** A reply that nobody has asked about for so long is let go of. */
const KEPT_MS = 3_000;

export class LongReplyServer {
  readonly #host: LongReplyServerHost;
  readonly #pieceBytes: number;
  /** By node, then by the number of its fetch; the oldest first. */
  readonly #served = new Map<NodeId, Map<number, Served>>();

  constructor(host: LongReplyServerHost) {
    const { shortReadBytesMax = PIECE_BYTES_MAX } = host;
    this.#host = host;
    this.#pieceBytes = Math.max(PIECE_BYTES_MIN, shortReadBytesMax);
  }

  /** Replies that are read or kept. */
  get count(): number {
    return [...this.#served.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Throws `MinikeyError` for a read that cannot be carried out. */
  onQuestion(from: NodeId, question: Question): void {
    const { id, piece } = question;
    if (question.kind === "begin") this.#begin(from, id, question.subject);
    else if (question.kind === "end") this.#served.get(from)?.delete(id);
    else this.#onNext(from, id, piece);
  }

  /** From time to time. */
  sweep(): void {
    const { clock, congestion } = this.#host;
    for (const [node, all] of this.#served) {
      const oldMs = clock.monotonicMs() - KEPT_MS - congestion.graceMs(node);
      for (const [id, { askedMs }] of all) if (askedMs < oldMs) all.delete(id);
      if (all.size === 0) this.#served.delete(node);
    }
  }

  #begin(from: NodeId, id: number, subject: Subject): void {
    const all = this.#served.get(from) ?? new Map<number, Served>();
    const served: Served = { pieces: undefined, sent: 0, askedMs: this.#host.clock.monotonicMs() };
    this.#served.set(from, all.set(id, served));
    const [oldest] = all.keys();
    if (all.size > SERVED_MAX) all.delete(oldest);
    const isAbandoned = () => all.get(id) !== served;
    const onEnd = (reply: Reply | undefined): void => {
      if (isAbandoned()) return;
      if (reply === undefined) all.delete(id);
      else served.pieces = this.#piecesOf(reply);
      this.#sendPiece(from, id, 0);
    };
    if (subject.kind === "read") this.#read(subject, isAbandoned, onEnd);
    else onEnd(this.#host.repliesTo(subject));
  }

  /** `onEnd` gets no reply where the other node is to ask anew, wherever the partition is led by then. */
  #read(
    { group, guarantee, command }: LongRead,
    isAbandoned: () => boolean,
    onEnd: (reply: Reply | undefined) => void,
  ): void {
    const host = this.#host;
    const reads = decodePeerReads(command, (opcode) => host.specOf(opcode));
    if (reads.length !== 1)
      throw new MinikeyError("PROTOCOL", `a peer fetches ${reads.length} replies as one`);
    if (!host.canRead(group)) {
      onEnd(undefined);
      return;
    }
    host.read(group, reads[0].spec, reads[0].args, guarantee, {
      get isAbandoned() {
        return isAbandoned();
      },
      onReply: (reply) =>
        onEnd(reply === MOVED || (reply instanceof MinikeyError && reply.retryable) ? undefined : reply),
    });
  }

  #piecesOf(reply: Reply): PieceWriter {
    try {
      return new PieceWriter(reply, this.#pieceBytes);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      return new PieceWriter(error, this.#pieceBytes);
    }
  }

  #onNext(from: NodeId, id: number, piece: number): void {
    const served = this.#served.get(from)?.get(id);
    if (served !== undefined) served.askedMs = this.#host.clock.monotonicMs();
    this.#sendPiece(from, id, piece);
  }

  /** Or says why not. */
  #sendPiece(to: NodeId, id: number, piece: number): void {
    const all = this.#served.get(to);
    const served = all?.get(id);
    if (served?.sent !== piece) this.#send(to, { kind: "gone", id, piece });
    else if (served.pieces === undefined) this.#send(to, { kind: "working", id, piece });
    else {
      this.#send(to, { kind: "piece", id, piece, bytes: served.pieces.next() });
      served.sent += 1;
      if (served.pieces.isDone) all?.delete(id);
    }
  }

  #send(to: NodeId, answer: Answer): void {
    this.#host.transport.send(to, encodeFetchMessage(answer));
  }
}
