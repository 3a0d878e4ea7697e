/**
 * Who listens to what: the clients of this node one by one, those of other nodes by their number. Pure: it knows neither
 * connections nor time.
 */
import type { Key } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import type { ChannelKind, Subscriber, TopicKind } from "../protocol/pubsub-control.js";
import { PatternIndex } from "./pattern-index.js";

/** Somebody listens to it. */
export interface Topic {
  readonly name: Key;
  readonly isPattern: boolean;
  readonly subscribers: Set<Subscriber>;
  /** How many clients of each other node. */
  readonly elsewhere: Map<NodeId, number>;
}

export class TopicTable {
  readonly #topics: Readonly<Record<TopicKind, Map<Key, Topic>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  readonly #patterns = new PatternIndex<Topic>();
  #ownCount = 0;

  /** Topics that clients of this node listen to, of all kinds. */
  get ownCount(): number {
    return this.#ownCount;
  }

  /** False when the subscriber had it already. */
  add(kind: TopicKind, name: Key, subscriber: Subscriber): boolean {
    const { subscribers } = this.#topicOf(kind, name);
    if (subscribers.has(subscriber)) return false;
    if (subscribers.size === 0) this.#ownCount += 1;
    subscribers.add(subscriber);
    return true;
  }

  /** False when the subscriber did not have it. */
  remove(kind: TopicKind, name: Key, subscriber: Subscriber): boolean {
    const topic = this.#topics[kind].get(name);
    if (topic === undefined || !topic.subscribers.delete(subscriber)) return false;
    if (topic.subscribers.size === 0) this.#ownCount -= 1;
    this.#dropUnused(kind, topic);
    return true;
  }

  /** So many clients of another node listen to it. */
  setElsewhere(kind: TopicKind, name: Key, node: NodeId, count: number): void {
    if (count > 0) {
      this.#topicOf(kind, name).elsewhere.set(node, count);
      return;
    }
    const topic = this.#topics[kind].get(name);
    if (topic?.elsewhere.delete(node) === true) this.#dropUnused(kind, topic);
  }

  /** Nothing is known any more of what another node's clients listen to. */
  forget(node: NodeId): void {
    for (const kind of KINDS) {
      for (const topic of this.#topics[kind].values()) {
        if (topic.elsewhere.delete(node)) this.#dropUnused(kind, topic);
      }
    }
  }

  /** Calls `visit` for each topic that a message on this channel is for: the channel itself first. */
  reach(kind: ChannelKind, channel: Key, visit: (topic: Topic) => void): void {
    const exact = this.#topics[kind].get(channel);
    if (exact !== undefined) visit(exact);
    // As in Redis, patterns are for channels that belong to no shard.
    if (kind !== "shard") this.#patterns.match(channel, visit);
  }

  names(kind: TopicKind): Iterable<Key> {
    return this.#topics[kind].keys();
  }

  size(kind: TopicKind): number {
    return this.#topics[kind].size;
  }

  /** Those that clients of this node listen to. */
  *own(): IterableIterator<readonly [TopicKind, Key]> {
    for (const kind of KINDS) {
      for (const { name, subscribers } of this.#topics[kind].values())
        if (subscribers.size > 0) yield [kind, name];
    }
  }

  /** Clients of this node that listen to it. */
  ownSubscribers(kind: TopicKind, name: Key): number {
    return this.#topics[kind].get(name)?.subscribers.size ?? 0;
  }

  /** The same of all nodes. */
  subscribers(kind: TopicKind, name: Key): number {
    const topic = this.#topics[kind].get(name);
    if (topic === undefined) return 0;
    let count = topic.subscribers.size;
    for (const more of topic.elsewhere.values()) count += more;
    return count;
  }

  #topicOf(kind: TopicKind, name: Key): Topic {
    let topic = this.#topics[kind].get(name);
    if (topic === undefined) {
      topic = { name, isPattern: kind === "pattern", subscribers: new Set(), elsewhere: new Map() };
      this.#topics[kind].set(name, topic);
      if (topic.isPattern) this.#patterns.add(name, topic);
    }
    return topic;
  }

  #dropUnused(kind: TopicKind, { name, isPattern, subscribers, elsewhere }: Topic): void {
    if (subscribers.size > 0 || elsewhere.size > 0) return;
    this.#topics[kind].delete(name);
    if (isPattern) this.#patterns.delete(name);
  }
}

const KINDS: readonly TopicKind[] = ["channel", "pattern", "shard"];
