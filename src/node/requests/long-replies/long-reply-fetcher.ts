/**
 * Fetches long replies from the nodes that have called them so (docs/adr/0060). It asks for one piece at a time, so
 * nothing else on the connection waits behind more than a piece for each fetch.
 */
import type { Reply } from "../../../commands/reply.js";
import type { NodeId } from "../../../core/ids.js";
import { Queue } from "../../../core/queue.js";
import type { Clock } from "../../../ports/clock.js";
import type { Random } from "../../../ports/random.js";
import type { Transport } from "../../../ports/transport.js";
import type { Congestion } from "../../cluster/congestion.js";
import { type Answer, encodeFetchMessage, type Question, type Subject } from "./frames.js";
import { PieceReader } from "./pieces.js";

export interface LongReplyFetcherHost {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly random: Pick<Random, "below">;
  readonly transport: Pick<Transport, "send" | "isUp">;
  readonly congestion: Pick<Congestion, "graceMs">;
}

export interface WantedReply {
  readonly subject: Subject;
  /** Once it is not, it is told nothing more. */
  isWanted(): boolean;
  /** The other node is at work, on this reply or on one that it waits for. */
  onProgress(): void;
  /** The reply has memory of its own. Undefined: that node does not give it. */
  onEnd(reply: Reply | undefined): void;
}

interface Transfer {
  readonly wanted: WantedReply;
  readonly pieces: PieceReader;
  /** That is asked for. */
  piece: number;
  receivedBytes: number;
  askedMs: number;
  heardMs: number;
}

/** What is fetched from one node. */
interface Source {
  readonly node: NodeId;
  readonly running: Map<number, Transfer>;
  readonly waiting: Queue<WantedReply>;
  /** How many may run: one more with each small reply, and the least again once one turns out large. */
  window: number;
  /** It has answered since the last sweep. */
  hasAnswered: boolean;
}

/** A node reads one while the other travels. */
const WINDOW_MIN = 2;
const WINDOW_MAX = 16;
/** A full window of such replies has no more bytes on the line than four pieces. */
const SMALL_BYTES_MAX = 128 * 1024;
const ASK_AGAIN_MS = 250;
/** A node that says nothing for so long is given up, early enough for its successor to be asked. */
const SILENCE_MS_MAX = 1_250;

export class LongReplyFetcher {
  readonly #host: LongReplyFetcherHost;
  readonly #sources = new Map<NodeId, Source>();
  /** Not from 1 on: a piece for what this node asked before it was restarted may come yet. */
  #lastFetch: number | undefined;

  constructor(host: LongReplyFetcherHost) {
    this.#host = host;
  }

  /** `wanted` is told nothing before this returns. */
  add(node: NodeId, wanted: WantedReply): void {
    const source = this.#sources.get(node) ?? {
      node,
      running: new Map(),
      waiting: new Queue(),
      window: WINDOW_MIN,
      hasAnswered: false,
    };
    this.#sources.set(node, source);
    source.waiting.push(wanted);
    this.#beginNext(source);
  }

  /** Throws `MinikeyError` for a malformed piece: its node then counts as silent. */
  onAnswer(from: NodeId, answer: Answer): void {
    const source = this.#sources.get(from);
    const transfer = source?.running.get(answer.id);
    if (source === undefined || transfer?.piece !== answer.piece) return;
    const reply = answer.kind === "piece" ? transfer.pieces.add(answer.bytes) : undefined;
    if (answer.kind === "piece") transfer.receivedBytes += answer.bytes.length;
    if (transfer.receivedBytes > SMALL_BYTES_MAX) source.window = WINDOW_MIN;
    if (answer.kind === "gone" || reply !== undefined || !transfer.wanted.isWanted()) {
      this.#end(source, answer.id, reply);
      return;
    }
    source.hasAnswered = true;
    transfer.heardMs = this.#host.clock.monotonicMs();
    if (answer.kind !== "piece") return;
    transfer.piece += 1;
    this.#askNext(source, answer.id, transfer);
  }

  /** From time to time, before reads are refused whose time is over. */
  sweep(): void {
    for (const source of [...this.#sources.values()]) {
      if (this.#isSilent(source)) this.#giveUp(source);
      else this.#keepGoing(source);
    }
  }

  #isSilent({ node, running }: Source): boolean {
    const { clock, transport, congestion } = this.#host;
    const oldMs = clock.monotonicMs() - SILENCE_MS_MAX - congestion.graceMs(node);
    return !transport.isUp(node) || [...running.values()].some(({ heardMs }) => heardMs < oldMs);
  }

  #giveUp(source: Source): void {
    const waiting = source.waiting.takeAll();
    for (const id of [...source.running.keys()]) this.#end(source, id, undefined);
    for (const wanted of waiting) if (wanted.isWanted()) wanted.onEnd(undefined);
  }

  #keepGoing(source: Source): void {
    const running = [...source.running];
    const oldMs = this.#host.clock.monotonicMs() - ASK_AGAIN_MS;
    for (const [id, transfer] of running) if (transfer.askedMs <= oldMs) this.#askNext(source, id, transfer);
    if (!source.hasAnswered) return;
    source.hasAnswered = false;
    for (const wanted of [...running.map(([, transfer]) => transfer.wanted), ...source.waiting])
      if (wanted.isWanted()) wanted.onProgress();
  }

  #beginNext(source: Source): void {
    while (source.running.size < source.window) {
      const wanted = source.waiting.shift();
      if (wanted === undefined) break;
      if (wanted.isWanted()) this.#begin(source, wanted);
    }
    if (source.running.size === 0) this.#sources.delete(source.node);
  }

  #begin(source: Source, wanted: WantedReply): void {
    const nowMs = this.#host.clock.monotonicMs();
    const id = 1 + (this.#lastFetch ?? this.#host.random.below(2 ** 47));
    this.#lastFetch = id;
    source.running.set(id, {
      wanted,
      pieces: new PieceReader(),
      piece: 0,
      receivedBytes: 0,
      askedMs: nowMs,
      heardMs: nowMs,
    });
    this.#send(source, { kind: "begin", id, piece: 0, subject: wanted.subject });
  }

  #askNext(source: Source, id: number, transfer: Transfer): void {
    transfer.askedMs = this.#host.clock.monotonicMs();
    this.#send(source, { kind: "next", id, piece: transfer.piece });
  }

  #end(source: Source, id: number, reply: Reply | undefined): void {
    const transfer = source.running.get(id);
    if (transfer === undefined) return;
    source.running.delete(id);
    if (reply === undefined) this.#send(source, { kind: "end", id, piece: transfer.piece });
    else source.hasAnswered = true;
    if (reply !== undefined && transfer.receivedBytes <= SMALL_BYTES_MAX)
      source.window = Math.min(source.window + 1, WINDOW_MAX);
    this.#beginNext(source);
    if (transfer.wanted.isWanted()) transfer.wanted.onEnd(reply);
  }

  /** What is lost is answered `gone`, when it is asked about. */
  #send({ node }: Source, question: Question): void {
    this.#host.transport.send(node, encodeFetchMessage(question));
  }
}
