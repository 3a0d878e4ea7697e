/** Publish and subscribe as the servers see it: channels are the cluster's, whatever keyspace a connection has selected. */
import type { Bytes, Key } from "../../core/bytes.js";

/** `shard`: a channel of `SSUBSCRIBE` and `SPUBLISH`, which are a world of their own. */
export type ChannelKind = "channel" | "shard";

/** What somebody can listen to: channels by their names, or all whose names match a pattern. */
export type TopicKind = ChannelKind | "pattern";

/** A message as servers send it to those who listen by one topic. */
export interface MessageForms {
  readonly pattern: Key | undefined;
  resp2: Bytes | undefined;
  resp3: Bytes | undefined;
}

export interface PublishedMessage {
  readonly kind: ChannelKind;
  readonly channel: Key;
  /** The message is `bytes[start, end)`, and valid during the call only. */
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
  /** The servers' own, while it is handed out: what was made for one client is for others, too. */
  forms?: MessageForms;
}

/** Messages that are published together. What they are made of stays as it is until all have left. */
export interface MessageBatch {
  readonly count: number;
  /** Asked once for each, in their order. */
  at(index: number): PublishedMessage;
  /** About how much memory it keeps. */
  sizeBytes(): number;
}

/** A client that listens, to any number of topics. */
export interface Subscriber {
  /** `pattern`: the topic that matches; undefined when it is the channel itself. Returns whether the client gets it. */
  onMessage(message: PublishedMessage, pattern: Key | undefined): boolean;
}

/** A topic, and how many clients of the cluster listen to it. */
export interface TopicUse {
  readonly name: Key;
  readonly count: number;
}

export interface PubSubControl {
  /**
   * From now on `subscriber` gets what is published on this node. Once the promise has resolved, this call and all before it
   * hold on any node that can be reached. Undefined when they do at once. Throws `MinikeyError` for names that are too long or
   * too many, and then nothing has changed. Names that it has already do no harm.
   */
  subscribe(kind: TopicKind, names: readonly Key[], subscriber: Subscriber): Promise<void> | undefined;
  /** It gets nothing more of these. Names that it does not have do no harm. */
  unsubscribe(kind: TopicKind, names: Iterable<Key>, subscriber: Subscriber): void;
  /** Resolves when the nodes that can be reached count subscribers as this one does now. Undefined when they do at once. */
  whenAnnounced(): Promise<void> | undefined;
  /**
   * Hands a message to all subscribers of this node, and sends it on to the nodes that have more. Returns how many get it, as
   * far as this node knows. It leaves behind all that were published here before: at once, unless some of these still wait.
   */
  publish(message: PublishedMessage): number;
  /** The same of each. Many leave over the next turns of the event loop (pubsub/backlog.ts). */
  publishAll(batch: MessageBatch): void;
  /**
   * For a publisher that can wait: whether earlier messages have yet to leave, or this turn has had enough. Then `goOn` is called
   * later, and is to ask again.
   */
  readonly mustWait: (goOn: () => void) => boolean;
  /** How many would get a message now, as `publish` counts. */
  receiverCount(kind: ChannelKind, channel: Key): number;
  /**
   * Topics that any client of the cluster listens to; they may change meanwhile. Those of a node that has just gone are
   * dropped in steps: until then they come with a count of 0, and are in `topicCount`.
   */
  topics(kind: TopicKind): IterableIterator<TopicUse>;
  topicCount(kind: TopicKind): number;
  /** How many clients of the cluster listen to it. */
  subscriberCount(kind: TopicKind, name: Key): number;
  /** How many of this node do. */
  ownSubscriberCount(kind: TopicKind, name: Key): number;
  /** Whether a client of another node listens to it. */
  isHeardElsewhere(kind: TopicKind, name: Key): boolean;
  /** Messages to other nodes that were given up, as these did not take them fast enough. */
  readonly droppedMessages: number;
}

/** `notify-keyspace-events`, one setting for the cluster. Classes are in canonical form (commands/events/event-classes.ts). */
export interface NotificationControl {
  /** As this node has applied them. */
  readonly classes: string;
  /** Resolves when all nodes that can be reached go by them. Rejects with `MinikeyError`. */
  set(classes: string): Promise<void>;
  /** As `set`, but classes that the cluster has stay. */
  setIfOff(classes: string): Promise<void>;
}
