/**
 * What this node has to say to another about channels: which topics its clients listen to, and messages.
 *
 * ```
 *   this node                                          the other
 *     │ topics 7: "news" 2, "chat" 1 ────────────────▶ │ knows whom to send what
 *     │ ◀───────────────────────────────────── heard 7 │ the next ones follow
 *     │ message, message, part, part … ──────────────▶ │ hands them to its clients
 *     │ ◀──────────────────────────── taken 262,400    │ so much more may be sent
 * ```
 * All share the connection with Raft, which is not to wait for them: so little of it is under way at a time. Messages wait here,
 * in order, and are given up when they are too many. Topics are never lost: they are told again when the connection comes back.
 */
import { type Bytes, concatBytes } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import { Queue } from "../../core/queue.js";
import type { CancelTimer, Clock } from "../../ports/clock.js";
import type { Transport } from "../../ports/transport.js";
import { encodePubSubFrame } from "../protocol/peer-frames.js";
import type { Announcement } from "./announcement.js";
import { encodeHeard, encodeTaken, encodeTopics, type PartPlace, partHead, type Taken } from "./frames.js";
import { MessageWindow, TakenMessages } from "./message-window.js";
import type { Topic } from "./topic.js";
import { UntoldTopics } from "./untold-topics.js";

/** A longer message is sent in parts. */
const PART_BYTES = 128 * 1024;
/** Messages that wait for the other node. A single one may be longer. */
export const QUEUE_BYTES_MAX = 32 * 1024 * 1024;
/** The connection takes nothing for now: Raft has filled it. */
const RETRY_MS = 10;
/** Topics that were not heard by then are told again. */
const REPORTS_WAITED = 2;

export interface PeerLinkHost {
  readonly clock: Pick<Clock, "after">;
  readonly transport: Pick<Transport, "send" | "isUp">;
  /** As `TopicTable.all`. */
  allTopics(): Iterator<Topic>;
  /** Never the same twice, also after a restart. */
  nextNumber(): number;
}

/** A batch of topics: the next follows when it was heard. */
interface Telling {
  readonly number: number;
  readonly frame: Bytes;
  isSent: boolean;
  /** Reports of the other since it was sent. */
  reports: number;
}

export class PeerLink {
  readonly node: NodeId;
  /** Of what its clients listen to. Until then every message is sent there. */
  hasToldAll = false;
  /** The number of what it has told last of them. It tells that again until it is answered. */
  lastTold: number | undefined;
  readonly #host: PeerLinkHost;
  readonly #untold: UntoldTopics;
  #isAnew = true;
  #telling: Telling | undefined;
  #answers: Bytes[] = [];
  readonly #queue = new Queue<Bytes>();
  #queueBytes = 0;
  readonly #window = new MessageWindow();
  readonly #taken = new TakenMessages();
  /** Of a message of the other that is not whole. */
  #parts: Bytes[] = [];
  #cancelRetry: CancelTimer | undefined;

  constructor(node: NodeId, host: PeerLinkHost) {
    this.node = node;
    this.#host = host;
    this.#untold = new UntoldTopics(host.allTopics());
  }

  get isUp(): boolean {
    return this.#host.transport.isUp(this.node);
  }

  // --- Topics ---

  /** The number of this node's clients that listen to it has changed. To be followed by `flush`. */
  tell(topic: Topic): void {
    // A node that is heard and never reached would keep all names that ever were. It is told the whole table anyway.
    if (!this.#isAnew || this.isUp) this.#untold.add(topic);
  }

  /** Keeps the announcement open until the other has heard all that `tell` was given. */
  hold(announcement: Announcement): void {
    if (this.isUp) this.#untold.hold(announcement);
  }

  onHeard(number: number): void {
    if (this.#telling?.number !== number) return;
    this.#telling = undefined;
    this.#untold.onHeard();
    this.flush();
  }

  /** A node that did not count this one in yet has not listened: it is told again. */
  onReport(): void {
    const telling = this.#telling;
    if (telling === undefined || !telling.isSent) return;
    telling.reports += 1;
    if (telling.reports < REPORTS_WAITED) return;
    telling.reports = 0;
    telling.isSent = false;
    this.flush();
  }

  /** What the other has told is known now. */
  answerHeard(number: number): void {
    this.#answers.push(encodeHeard(number));
    this.flush();
  }

  // --- Messages ---

  /** Whether messages wait for the other, or more are under way than it would take without a word. */
  get isBehind(): boolean {
    return this.isUp && (this.#queueBytes > 0 || this.#window.awaitsWord);
  }

  /** `message`: its frame, which must not change any more. False when it is given up. */
  send(message: Bytes): boolean {
    if (!this.isUp) return false;
    if (this.#queueBytes > 0 && this.#queueBytes + message.length > QUEUE_BYTES_MAX) return false;
    const isLong = message.length > PART_BYTES;
    if (!isLong && this.#queueBytes === 0 && this.#trySend(message)) return true;
    for (let at = 0; isLong && at < message.length; at += PART_BYTES) {
      const end = Math.min(message.length, at + PART_BYTES);
      this.#enqueue(
        concatBytes([
          partHead({ isFirst: at === 0, isLast: end === message.length }),
          message.subarray(at, end),
        ]),
      );
    }
    if (!isLong) this.#enqueue(message);
    this.flush();
    return true;
  }

  #enqueue(body: Bytes): void {
    this.#queue.push(body);
    this.#queueBytes += body.length;
  }

  #trySend(body: Bytes): boolean {
    if (!this.#window.hasRoom(body.length)) return false;
    if (!this.#host.transport.send(this.node, encodePubSubFrame(body))) return false;
    this.#window.onSent(body.length);
    return true;
  }

  onTaken(taken: Taken): void {
    this.#window.onTaken(taken);
    this.flush();
  }

  /** This node stops: a long turn of the other is better than messages that are lost with the queue. */
  hurry(): void {
    this.#window.ignoreFrames();
    this.flush();
  }

  /** A frame of a message has come from the other, and is dealt with. */
  take(sizeBytes: number): void {
    const taken = this.#taken.add(sizeBytes);
    if (taken === undefined) return;
    this.#answers.push(encodeTaken(taken));
    this.flush();
  }

  /** Returns the message's frame with its last part. One whose beginning or end went with a connection is lost whole. */
  join(part: Bytes, { isFirst, isLast }: PartPlace): Bytes | undefined {
    if (isFirst) this.#parts = [];
    else if (this.#parts.length === 0) return undefined;
    this.#parts.push(part);
    if (!isLast) return undefined;
    const whole = concatBytes(this.#parts);
    this.#parts = [];
    return whole;
  }

  /** The other tells its topics anew; that may come between the parts of a message. */
  beginAnew(countsFrames: boolean): void {
    this.hasToldAll = false;
    if (countsFrames) this.#window.countFrames();
  }

  // --- Sending ---

  /** Sends what may be sent now. */
  flush(): void {
    if (!this.isUp) return;
    if (this.#sendAnswers() && this.#sendTopics() && this.#sendMessages()) return;
    this.#cancelRetry ??= this.#host.clock.after(RETRY_MS, () => {
      this.#cancelRetry = undefined;
      this.flush();
    });
  }

  /** These three return false when the connection takes nothing for now. */
  #sendAnswers(): boolean {
    while (this.#answers.length > 0) {
      if (!this.#host.transport.send(this.node, encodePubSubFrame(this.#answers[0]))) return false;
      this.#answers.shift();
    }
    return true;
  }

  #sendTopics(): boolean {
    if (this.#telling === undefined && !this.#untold.isEmpty) this.#telling = this.#nextTelling();
    const telling = this.#telling;
    if (telling !== undefined && !telling.isSent) {
      telling.isSent = this.#host.transport.send(this.node, encodePubSubFrame(telling.frame));
    }
    return telling?.isSent ?? true;
  }

  #nextTelling(): Telling {
    const topics = this.#untold.nextBatch();
    const number = this.#host.nextNumber();
    const frame = encodeTopics({ number, isAnew: this.#isAnew, isAll: this.#untold.isEmpty, topics });
    this.#isAnew = false;
    return { number, frame, isSent: false, reports: 0 };
  }

  #sendMessages(): boolean {
    for (let body = this.#queue.peek(); body !== undefined; body = this.#queue.peek()) {
      if (!this.#window.hasRoom(body.length)) break;
      if (!this.#trySend(body)) return false;
      this.#queueBytes -= body.length;
      this.#queue.shift();
    }
    return true;
  }

  /** The connection is gone, and what was to be said with it. Nobody waits for the other any more. */
  close(): void {
    this.#cancelRetry?.();
    this.#untold.close();
    this.#telling = undefined;
  }
}
