/**
 * The channels that a client listens to. The node knows them as those of a connection: when that is lost, the next one asks for
 * them again, for as long as it takes.
 */
import { MinikeyError } from "../core/errors.js";
import type { CancelTimer, Clock } from "../ports/clock.js";
import {
  type Argument,
  deliver,
  type OnMessage,
  type StopListening,
  type WireReply,
  type WireRequest,
} from "./wire.js";

/** A node that has gone silent is noticed only by what it owes: it is asked so often. */
const PING_MS = 2_000;
/** What nobody waits for is given up after this time, and asked for again after that, also where it was refused. */
const TIMEOUT_MS = 2_000;
const RETRY_MS = 1_000;

interface Topic {
  readonly listeners: Set<OnMessage>;
  /** The first node has confirmed it. */
  confirmed: Promise<unknown>;
  /** Being asked for: what is lost on the way is sent again by itself. */
  isUnderWay: boolean;
  /** One timer at most, however many connections are refused meanwhile. */
  cancelRetry?: CancelTimer;
}

type Submit = (request: WireRequest) => void;

export interface ListeningHost {
  readonly clock: Pick<Clock, "after" | "every">;
  submit(request: WireRequest): void;
  /** Before all that waits, however much that is: messages are lost until it is answered. */
  submitFirst(request: WireRequest): void;
}

export class Listening {
  readonly #host: ListeningHost;
  readonly #topics = new Map<string, Topic>();
  #cancelPing: CancelTimer | undefined;
  #isClosed = false;

  constructor(host: ListeningHost) {
    this.#host = host;
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }

  /** As `Channel.listen`. */
  async listen(channel: string, onMessage: OnMessage): Promise<StopListening> {
    let topic = this.#topics.get(channel);
    if (topic === undefined) {
      topic = { listeners: new Set(), confirmed: Promise.resolve(), isUnderWay: false };
      this.#topics.set(channel, topic);
      topic.confirmed = this.#subscribe(channel, topic, (request) => this.#host.submit(request));
    }
    // One that is given twice is called twice.
    const listener: OnMessage = (bytes) => onMessage(bytes);
    topic.listeners.add(listener);
    this.#cancelPing ??= this.#host.clock.every(PING_MS, () => this.#tell(["PING"]));
    try {
      await topic.confirmed;
    } catch (error) {
      this.#remove(channel, topic, listener);
      throw error;
    }
    return async () => {
      if (this.#remove(channel, topic, listener) && !this.#isClosed)
        await ask(["UNSUBSCRIBE", channel], (request) => this.#host.submit(request));
    };
  }

  /** Returns whether nobody listens to the channel any more. */
  #remove(channel: string, topic: Topic, listener: OnMessage): boolean {
    if (!topic.listeners.delete(listener) || topic.listeners.size > 0) return false;
    if (this.#topics.get(channel) === topic) this.#topics.delete(channel);
    topic.cancelRetry?.();
    if (this.#topics.size === 0) this.#stopPinging();
    return true;
  }

  /** `message`, the channel and what was published. */
  onMessage([, channel, bytes]: readonly WireReply[]): void {
    if (!Buffer.isBuffer(channel) || !Buffer.isBuffer(bytes)) return;
    const topic = this.#topics.get(channel.toString());
    if (topic !== undefined) deliver(topic.listeners, bytes);
  }

  /** To a command that has failed by its time. The node has a subscription then which nobody may want. */
  onLateAnswer([name, channel]: readonly Argument[]): void {
    if (name !== "SUBSCRIBE" || this.#topics.has(String(channel)) || this.#isClosed) return;
    this.#tell(["UNSUBSCRIBE", channel]);
  }

  onConnectionLost(): void {
    for (const [channel, topic] of this.#topics) this.#renew(channel, topic);
  }

  #renew(channel: string, topic: Topic): void {
    if (topic.isUnderWay || this.#topics.get(channel) !== topic) return;
    const submit: Submit = (request) => this.#host.submitFirst({ ...request, timeoutMs: TIMEOUT_MS });
    this.#subscribe(channel, topic, submit).catch(() => {
      topic.cancelRetry?.();
      if (this.#topics.get(channel) !== topic) return;
      topic.cancelRetry = this.#host.clock.after(RETRY_MS, () => this.#renew(channel, topic));
    });
  }

  #subscribe(channel: string, topic: Topic, submit: Submit): Promise<WireReply> {
    topic.isUnderWay = true;
    // Not after an `await`: the connection may end in the same turn.
    return ask(["SUBSCRIBE", channel], submit, () => {
      topic.isUnderWay = false;
    });
  }

  /** Its answer tells nothing, and without one the connection is given up. */
  #tell(args: readonly Argument[]): void {
    this.#host.submit({ args, kind: "read", timeoutMs: TIMEOUT_MS, onReply: () => undefined });
  }

  #stopPinging(): void {
    this.#cancelPing?.();
    this.#cancelPing = undefined;
  }

  close(): void {
    this.#isClosed = true;
    for (const topic of this.#topics.values()) topic.cancelRetry?.();
    this.#topics.clear();
    this.#stopPinging();
  }
}

function ask(args: readonly Argument[], submit: Submit, onAnswered?: () => void): Promise<WireReply> {
  return new Promise((resolve, reject) => {
    const onReply = (reply: WireReply): void => {
      onAnswered?.();
      if (reply instanceof MinikeyError) reject(reply);
      else resolve(reply);
    };
    // It may be sent any number of times.
    submit({ args, kind: "read", onReply });
  });
}
