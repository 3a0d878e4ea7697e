/**
 * Publish and subscribe over all nodes. Each tells the others how many of its clients listen to what, so a message goes only where
 * somebody is, and `PUBLISH` knows how many get it without asking.
 *
 * - A subscription is confirmed when the other nodes have heard of it: from then on nothing that is published anywhere is missed.
 *   A node that does not answer is waited for `ANNOUNCE_MS` at most.
 * - Between two nodes messages keep their order. Nothing is stored: what is published while a node cannot be reached is lost for
 *   its clients.
 * - Only nodes that say in their reports that they know of this are told anything.
 */
import { tooLongName } from "../../commands/pubsub.js";
import { type Bytes, KEY_BYTES_MAX, type Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Random } from "../../ports/random.js";
import type { Transport } from "../../ports/transport.js";
import type {
  ChannelKind,
  PublishedMessage,
  PubSubControl,
  Subscriber,
  TopicKind,
} from "../protocol/pubsub-control.js";
import { Announcement } from "./announcement.js";
import { decodePubSub, encodeMessage, type TopicsFrame } from "./frames.js";
import { PeerLink } from "./peer-link.js";
import { type Topic, TopicTable } from "./topic-table.js";

const ANNOUNCE_MS = 1_000;
const KEYSPACE_CHANNEL = new RegExp(`^__keyspace@\\d{1,5}__:.{1,${KEY_BYTES_MAX}}$`, "s");
/** That clients of one node listen to: every node knows them all. */
const OWN_TOPICS_MAX = 1_000_000;
/** How often a loss is logged. */
const COMPLAINT_MS = 10_000;

export interface PubSubHost {
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly logger: Logger;
  readonly random: Pick<Random, "below">;
  readonly transport: Pick<Transport, "send" | "isUp">;
}

export class PubSub implements PubSubControl {
  readonly #host: PubSubHost;
  readonly #table = new TopicTable();
  readonly #links = new Map<NodeId, PeerLink>();
  #lastNumber: number | undefined;
  #droppedMessages = 0;
  #complainedMs = Number.NEGATIVE_INFINITY;

  constructor(host: PubSubHost) {
    this.#host = host;
  }

  // --- Clients of this node ---

  subscribe(kind: TopicKind, names: readonly Key[], subscriber: Subscriber): Promise<void> | undefined {
    if (names.some((name) => name.length > KEY_BYTES_MAX)) throw tooLongName();
    if (this.#table.ownCount + names.length > OWN_TOPICS_MAX) throw tooManyTopics();
    const announcement = new Announcement();
    for (const name of names) {
      if (this.#table.add(kind, name, subscriber)) this.#tell(kind, name, announcement);
    }
    this.#flush();
    if (announcement.isOver) return undefined;
    return new Promise((resolve) => {
      const cancel = this.#host.clock.after(ANNOUNCE_MS, resolve);
      announcement.whenOver(() => {
        cancel();
        resolve();
      });
    });
  }

  unsubscribe(kind: TopicKind, names: Iterable<Key>, subscriber: Subscriber): void {
    for (const name of names) if (this.#table.remove(kind, name, subscriber)) this.#tell(kind, name);
    this.#flush();
  }

  publish(message: PublishedMessage): number {
    const { kind, channel } = message;
    // Nobody can listen to it. Patterns do match the channel of a keyspace notification, which holds a whole key.
    if (channel.length > KEY_BYTES_MAX && !KEYSPACE_CHANNEL.test(channel)) return 0;
    let receivers = 0;
    let nodes: Set<NodeId> | undefined;
    this.#table.reach(kind, channel, (topic) => {
      receivers += deliver(message, topic);
      for (const [node, count] of topic.elsewhere) {
        receivers += count;
        (nodes ??= new Set()).add(node);
      }
    });
    let frame: Bytes | undefined;
    for (const link of this.#links.values()) {
      if (link.hasToldAll && nodes?.has(link.node) !== true) continue;
      frame ??= encodeMessage(message);
      if (!link.send(frame)) this.#onDropped(link);
    }
    return receivers;
  }

  receiverCount(kind: ChannelKind, channel: Key): number {
    let receivers = 0;
    this.#table.reach(kind, channel, ({ subscribers, elsewhere }) => {
      receivers += subscribers.size;
      for (const count of elsewhere.values()) receivers += count;
    });
    return receivers;
  }

  topics(kind: TopicKind): Iterable<Key> {
    return this.#table.names(kind);
  }

  topicCount(kind: TopicKind): number {
    return this.#table.size(kind);
  }

  subscriberCount(kind: TopicKind, name: Key): number {
    return this.#table.subscribers(kind, name);
  }

  get droppedMessages(): number {
    return this.#droppedMessages;
  }

  #tell(kind: TopicKind, name: Key, announcement?: Announcement): void {
    for (const link of this.#links.values()) link.tell(kind, name, announcement);
  }

  #flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  #onDropped({ node, isUp }: PeerLink): void {
    if (!isUp) return;
    this.#droppedMessages += 1;
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs - this.#complainedMs < COMPLAINT_MS) return;
    this.#complainedMs = nowMs;
    this.#host.logger.warn("published messages are lost: a node does not take them as fast as they come", {
      node,
      lost: this.#droppedMessages,
    });
  }

  // --- Other nodes ---

  /** A node has reported, and whether it knows of this. */
  onReport(node: NodeId, isAble: boolean): void {
    if (isAble) this.#linkTo(node).onReport();
  }

  onUp(node: NodeId): void {
    this.#links.get(node)?.flush();
  }

  onDown(node: NodeId): void {
    const link = this.#links.get(node);
    if (link === undefined) return;
    this.#links.delete(node);
    link.close();
    this.#table.forget(node);
  }

  /** Throws `MinikeyError` for a malformed body. */
  onFrame(from: NodeId, body: Bytes): void {
    const frame = decodePubSub(body);
    const link = this.#linkTo(from);
    switch (frame.type) {
      case "topics":
        this.#onTopics(link, frame);
        break;
      case "heard":
        link.onHeard(frame.number);
        break;
      case "taken":
        link.onTaken(frame.bytes);
        break;
      case "message":
        this.#deliver(frame.message);
        link.take(body);
        break;
      case "part": {
        const whole = link.join(frame.bytes, frame);
        const message = whole && decodePubSub(whole);
        if (message?.type === "message") this.#deliver(message.message);
        link.take(body);
      }
    }
  }

  #linkTo(node: NodeId): PeerLink {
    let link = this.#links.get(node);
    if (link !== undefined) return link;
    link = new PeerLink(node, {
      ...this.#host,
      ownSubscribers: (kind, name) => this.#table.ownSubscribers(kind, name),
      nextNumber: () => this.#nextNumber(),
    });
    this.#links.set(node, link);
    for (const [kind, name] of this.#table.own()) link.tell(kind, name);
    link.flush();
    return link;
  }

  /** Not from 1 on: an answer to this node as it was before a restart may come yet. */
  #nextNumber(): number {
    this.#lastNumber = (this.#lastNumber ?? this.#host.random.below(2 ** 47)) + 1;
    return this.#lastNumber;
  }

  #onTopics(link: PeerLink, { number, isAnew, isAll, topics }: TopicsFrame): void {
    if (isAnew && number !== link.lastTold) {
      this.#table.forget(link.node);
      link.beginAnew();
    }
    link.lastTold = number;
    for (const { kind, name, subscribers } of topics) {
      this.#table.setElsewhere(kind, name, link.node, subscribers);
    }
    link.hasToldAll = isAll;
    link.answerHeard(number);
  }

  /** To the clients of this node. */
  #deliver(message: PublishedMessage): void {
    this.#table.reach(message.kind, message.channel, (topic) => deliver(message, topic));
  }
}

/** Returns how many get it. */
function deliver(message: PublishedMessage, { name, isPattern, subscribers }: Topic): number {
  let receivers = 0;
  const pattern = isPattern ? name : undefined;
  for (const subscriber of subscribers) if (subscriber.onMessage(message, pattern)) receivers += 1;
  return receivers;
}

const tooManyTopics = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `clients of this node listen to ${OWN_TOPICS_MAX} channels and patterns already: subscribe on another node`,
  );
