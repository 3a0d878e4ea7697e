/**
 * Publish and subscribe over all nodes. Each tells the others how many of its clients listen to what, so a message goes only where
 * somebody is, and `PUBLISH` knows how many get it without asking.
 *
 * - A subscription is confirmed when the other nodes have heard of it: from then on nothing that is published anywhere is missed.
 *   So is its end: from then on nobody counts it. A node that does not answer is waited for `ANNOUNCE_MS` at most.
 * - Between two nodes messages keep their order. Nothing is stored: what is published while a node cannot be reached is lost for
 *   its clients.
 * - Only nodes that say in their reports that they know of this are told anything.
 */
import { tooLongName } from "../../commands/pubsub.js";
import { type Bytes, copyBytes, KEY_BYTES_MAX, type Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import { StepQueue } from "../../core/step-queue.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Random } from "../../ports/random.js";
import type { Transport } from "../../ports/transport.js";
import type {
  ChannelKind,
  MessageBatch,
  PublishedMessage,
  PubSubControl,
  Subscriber,
  TopicKind,
  TopicUse,
} from "../protocol/pubsub-control.js";
import { Announcement } from "./announcement.js";
import { Backlog } from "./backlog.js";
import { DeliveryPace } from "./delivery-pace.js";
import { decodePubSub, encodeMessage, type TopicsFrame } from "./frames.js";
import { Inbox } from "./inbox.js";
import { PeerLink } from "./peer-link.js";
import type { Topic } from "./topic.js";
import { TopicTable } from "./topic-table.js";

const ANNOUNCE_MS = 1_000;
const KEYSPACE_CHANNEL = new RegExp(`^__keyspace@\\d{1,5}__:.{1,${KEY_BYTES_MAX}}$`, "s");
/** That clients of one node listen to: every node knows them all. */
const OWN_TOPICS_MAX = 1_000_000;
/** How often a loss is logged. */
const COMPLAINT_MS = 10_000;
/** To make a message of a batch, or to take one from another node, is as much work as so many deliveries. */
const MESSAGE_WORK = 14;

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
  readonly #sweeps: StepQueue;
  /** Of what is published here. The inbox has a pace of its own, so that neither starves the other. */
  readonly #pace: DeliveryPace;
  readonly #backlog: Backlog;
  readonly #inboxPace: DeliveryPace;
  readonly #inbox: Inbox;
  #lastNumber: number | undefined;
  #droppedMessages = 0;
  #complainedMs = Number.NEGATIVE_INFINITY;

  constructor(host: PubSubHost) {
    this.#host = host;
    this.#sweeps = new StepQueue(host.clock);
    this.#pace = new DeliveryPace(host.clock);
    this.#backlog = new Backlog(host.clock, this.#pace, (message) => this.#send(message, MESSAGE_WORK));
    this.#inboxPace = new DeliveryPace(host.clock);
    this.#inbox = new Inbox(this.#inboxPace);
  }

  // --- Clients of this node ---

  subscribe(kind: TopicKind, names: readonly Key[], subscriber: Subscriber): Promise<void> | undefined {
    if (names.some((name) => name.length > KEY_BYTES_MAX)) throw tooLongName();
    if (!this.#hasRoomFor(kind, names)) throw tooManyTopics();
    for (const name of names) this.#tell(this.#table.add(kind, name, subscriber));
    this.#flush();
    return this.whenAnnounced();
  }

  /** A name that a client of this node has already takes no room. */
  #hasRoomFor(kind: TopicKind, names: readonly Key[]): boolean {
    const room = OWN_TOPICS_MAX - this.#table.ownCount;
    if (names.length <= room) return true;
    return new Set(names.filter((name) => (this.#table.get(kind, name)?.ownCount ?? 0) === 0)).size <= room;
  }

  whenAnnounced(): Promise<void> | undefined {
    const announcement = new Announcement();
    for (const link of this.#links.values()) link.hold(announcement);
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
    for (const name of names) this.#tell(this.#table.remove(kind, name, subscriber));
    this.#flush();
  }

  publish(message: PublishedMessage): number {
    if (!this.#backlog.isAhead) return this.#send(message, 0);
    this.#backlog.add(batchOf(message));
    return isAudible(message.channel) ? this.receiverCount(message.kind, message.channel) : 0;
  }

  publishAll(batch: MessageBatch): void {
    if (batch.count > 0) this.#backlog.add(batch);
  }

  /** All that was published here has left. */
  get isIdle(): boolean {
    return this.#backlog.isEmpty;
  }

  /** For a node that stops: what has yet to leave does so at once. */
  sendBacklog(): void {
    this.#backlog.sendAll();
    for (const link of this.#links.values()) link.hurry();
  }

  /** Whether another node has yet to take messages that have left the backlog. */
  get isPeerBehind(): boolean {
    return [...this.#links.values()].some((link) => link.isBehind);
  }

  /** `work`: what the pace counts beside the deliveries. */
  #send(message: PublishedMessage, work: number): number {
    if (!isAudible(message.channel)) return 0;
    let elsewhere = 0;
    let nodes: Set<NodeId> | undefined;
    const addNode = (node: NodeId) => (nodes ??= new Set()).add(node);
    const here = this.#deliver(
      message,
      this.#pace,
      work,
      (topic) => (elsewhere += topic.countElsewhere(addNode)),
    );
    let frame: Bytes | undefined;
    for (const link of this.#links.values()) {
      if (link.hasToldAll && nodes?.has(link.node) !== true) continue;
      frame ??= encodeMessage(message);
      if (!link.send(frame)) this.#onDropped(link);
    }
    return here + elsewhere;
  }

  readonly mustWait = (goOn: () => void): boolean => this.#backlog.mustWait(goOn);

  receiverCount(kind: ChannelKind, channel: Key): number {
    let receivers = 0;
    this.#table.reach(kind, channel, ({ count }) => {
      receivers += count;
    });
    return receivers;
  }

  topics(kind: TopicKind): IterableIterator<TopicUse> {
    return this.#table.ofKind(kind);
  }

  topicCount(kind: TopicKind): number {
    return this.#table.size(kind);
  }

  subscriberCount(kind: TopicKind, name: Key): number {
    return this.#table.get(kind, name)?.count ?? 0;
  }

  ownSubscriberCount(kind: TopicKind, name: Key): number {
    return this.#table.get(kind, name)?.ownCount ?? 0;
  }

  isHeardElsewhere(kind: TopicKind, name: Key): boolean {
    return (this.#table.get(kind, name)?.countElsewhere() ?? 0) > 0;
  }

  get droppedMessages(): number {
    return this.#droppedMessages;
  }

  #tell(changed: Topic | undefined): void {
    if (changed === undefined) return;
    for (const link of this.#links.values()) link.tell(changed);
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
    this.#forget(node);
  }

  #forget(node: NodeId): void {
    const sweep = this.#table.forget(node);
    if (sweep !== undefined) this.#sweeps.start(sweep);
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
        link.onTaken(frame);
        break;
      case "message":
        this.#onMessage(link, frame.message, body.length);
        break;
      case "part": {
        const whole = link.join(frame.bytes, frame);
        const message = whole && decodePubSub(whole);
        this.#onMessage(link, message?.type === "message" ? message.message : undefined, body.length);
      }
    }
  }

  #linkTo(node: NodeId): PeerLink {
    let link = this.#links.get(node);
    if (link !== undefined) return link;
    link = new PeerLink(node, {
      ...this.#host,
      allTopics: () => this.#table.all(),
      nextNumber: () => this.#nextNumber(),
    });
    this.#links.set(node, link);
    link.flush();
    return link;
  }

  /** Not from 1 on: an answer to this node as it was before a restart may come yet. */
  #nextNumber(): number {
    this.#lastNumber = (this.#lastNumber ?? this.#host.random.below(2 ** 47)) + 1;
    return this.#lastNumber;
  }

  #onTopics(link: PeerLink, { number, isAnew, isAll, countsFrames, topics }: TopicsFrame): void {
    if (isAnew && number !== link.lastTold) {
      this.#forget(link.node);
      link.beginAnew(countsFrames);
    }
    link.lastTold = number;
    for (const { kind, name, subscribers } of topics) {
      this.#table.setElsewhere(kind, name, link.node, subscribers);
    }
    link.hasToldAll = isAll;
    link.answerHeard(number);
  }

  /** A frame of so many bytes has come, and with it a message or only a part of one. */
  #onMessage(link: PeerLink, message: PublishedMessage | undefined, sizeBytes: number): void {
    this.#inbox.add(() => {
      if (message !== undefined) this.#deliver(message, this.#inboxPace, MESSAGE_WORK);
      if (this.#links.get(link.node) === link) link.take(sizeBytes);
    });
  }

  /** To the clients of this node. Returns how many get it. */
  #deliver(
    message: PublishedMessage,
    pace: DeliveryPace,
    work: number,
    onTopic?: (topic: Topic) => void,
  ): number {
    let receivers = 0;
    const tried = this.#table.reach(message.kind, message.channel, (topic) => {
      receivers += topic.deliver(message);
      onTopic?.(topic);
    });
    pace.note(message.end - message.start, work + receivers + tried);
    return receivers;
  }
}

/** Nobody can listen to a longer name. Patterns do match the channel of a keyspace notification, which holds a whole key. */
const isAudible = (channel: Key): boolean =>
  channel.length <= KEY_BYTES_MAX || KEYSPACE_CHANNEL.test(channel);

/** With a copy of its bytes. */
function batchOf({ kind, channel, bytes, start, end }: PublishedMessage): MessageBatch {
  const copy = { kind, channel, bytes: copyBytes(bytes, start, end), start: 0, end: end - start };
  return { count: 1, at: () => copy, sizeBytes: () => channel.length + copy.end };
}

const tooManyTopics = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `clients of one node listen to at most ${OWN_TOPICS_MAX} channels and patterns: subscribe on another node`,
  );
