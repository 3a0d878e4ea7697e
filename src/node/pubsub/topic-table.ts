/** The topics that anybody in the cluster listens to. Pure: it knows neither connections nor time. */
import { PatternIndex } from "../../commands/glob/pattern-index.js";
import type { Key } from "../../core/bytes.js";
import { ChurnMap } from "../../core/churn-map.js";
import type { NodeId } from "../../core/ids.js";
import { ITEMS_A_QUEUED_STEP } from "../../core/step-queue.js";
import { visitWhile, type Work } from "../../core/work.js";
import type { ChannelKind, Subscriber, TopicKind } from "../protocol/pubsub-control.js";
import { type Remote, Topic } from "./topic.js";

export class TopicTable {
  readonly #topics: Readonly<Record<TopicKind, ChurnMap<Key, Topic>>> = {
    channel: new ChurnMap(),
    pattern: new ChurnMap(),
    shard: new ChurnMap(),
  };
  readonly #patterns = new PatternIndex<Topic>();
  readonly #remotes = new Map<NodeId, Remote>();
  #ownCount = 0;

  /** Topics that clients of this node listen to, of all kinds. */
  get ownCount(): number {
    return this.#ownCount;
  }

  /** Returns the topic, unless the subscriber had it already. */
  add(kind: TopicKind, name: Key, subscriber: Subscriber): Topic | undefined {
    const topic = this.#topicOf(kind, name);
    if (!topic.add(subscriber)) return undefined;
    if (topic.ownCount === 1) this.#ownCount += 1;
    return topic;
  }

  /** Returns the topic, unless the subscriber did not have it. */
  remove(kind: TopicKind, name: Key, subscriber: Subscriber): Topic | undefined {
    const topic = this.get(kind, name);
    if (topic?.remove(subscriber) !== true) return undefined;
    if (topic.ownCount === 0) this.#ownCount -= 1;
    this.#dropUnused(topic);
    return topic;
  }

  /** So many clients of another node listen to it. */
  setElsewhere(kind: TopicKind, name: Key, node: NodeId, count: number): void {
    const topic = count > 0 ? this.#topicOf(kind, name) : this.get(kind, name);
    if (topic === undefined) return;
    let remote = this.#remotes.get(node);
    if (remote === undefined) this.#remotes.set(node, (remote = { node, isForgotten: false }));
    topic.setElsewhere(remote, count);
    this.#dropUnused(topic);
  }

  /**
   * What another node has told counts no more, from now on. The work that is returned drops the topics that only its clients
   * had: until then they are in the table, with a count of 0.
   */
  forget(node: NodeId): Work | undefined {
    const remote = this.#remotes.get(node);
    if (remote === undefined) return undefined;
    this.#remotes.delete(node);
    remote.isForgotten = true;
    const sweep = (topic: Topic): boolean => {
      topic.setElsewhere(remote, 0);
      this.#dropUnused(topic);
      return true;
    };
    return visitWhile(this.all(), sweep, ITEMS_A_QUEUED_STEP);
  }

  /** Calls `visit` for each topic that a message on this channel is for, the channel itself first. Returns the patterns tried. */
  reach(kind: ChannelKind, channel: Key, visit: (topic: Topic) => void): number {
    const exact = this.get(kind, channel);
    if (exact !== undefined) visit(exact);
    // As in Redis, patterns are for channels that belong to no shard.
    return kind === "shard" ? 0 : this.#patterns.match(channel, visit);
  }

  get(kind: TopicKind, name: Key): Topic | undefined {
    return this.#topics[kind].get(name);
  }

  size(kind: TopicKind): number {
    return this.#topics[kind].size;
  }

  /** The table may change meanwhile: a topic that is there all the time comes once. */
  ofKind(kind: TopicKind): IterableIterator<Topic> {
    return this.#topics[kind].values();
  }

  /** The same of all kinds. */
  *all(): IterableIterator<Topic> {
    for (const topics of Object.values(this.#topics)) yield* topics.values();
  }

  #topicOf(kind: TopicKind, name: Key): Topic {
    let topic = this.get(kind, name);
    if (topic === undefined) {
      topic = new Topic(kind, name);
      this.#topics[kind].set(name, topic);
      if (kind === "pattern") this.#patterns.add(name, topic);
    }
    return topic;
  }

  #dropUnused({ kind, name, isUnused }: Topic): void {
    if (!isUnused) return;
    this.#topics[kind].delete(name);
    if (kind === "pattern") this.#patterns.delete(name);
  }
}
