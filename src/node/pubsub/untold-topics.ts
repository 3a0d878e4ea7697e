/**
 * What another node has yet to be told of this node's topics, cut into batches: the changes in their order, and to a node
 * that knows nothing yet, the whole table. That is walked as the batches leave, so a new link costs nothing at once.
 */
import type { Announcement } from "./announcement.js";
import type { TopicNews } from "./frames.js";
import type { Topic } from "./topic.js";

/** A batch is one turn's work for the node that makes it, and for the one that takes it. */
export const BATCH_TOPICS_MAX = 2_048;
const BATCH_BYTES = 64 * 1024;
/** Beside its name. */
const TOPIC_BYTES = 4;

interface Waiting {
  readonly announcement: Announcement;
  /** It is over when so many changes are heard. */
  readonly changes: number;
}

export class UntoldTopics {
  /** The rest of the table; undefined when it has been walked. */
  #unvisited: Iterator<Topic> | undefined;
  readonly #changed = new Set<Topic>();
  /** Changes that were put into batches, and those of them that were heard. */
  #batchedChanges = 0;
  #heardChanges = 0;
  /** The oldest first. */
  readonly #waiting: Waiting[] = [];

  constructor(table: Iterator<Topic>) {
    this.#unvisited = table;
  }

  get isEmpty(): boolean {
    return this.#changed.size === 0 && this.#unvisited === undefined;
  }

  /** The number of this node's clients that listen to it has changed. */
  add(topic: Topic): void {
    this.#changed.add(topic);
  }

  /** Keeps the announcement open until all changes so far are heard. */
  hold(announcement: Announcement): void {
    const changes = this.#batchedChanges + this.#changed.size;
    if (changes === this.#heardChanges) return;
    announcement.begin();
    this.#waiting.push({ announcement, changes });
  }

  /** To be called again only after `onHeard`. */
  nextBatch(): TopicNews[] {
    const batch: TopicNews[] = [];
    let sizeBytes = 0;
    const changed = this.#changed.values();
    for (let left = BATCH_TOPICS_MAX; left > 0 && sizeBytes < BATCH_BYTES; left -= 1) {
      const isChange = this.#changed.size > 0;
      const next = (isChange ? changed : this.#unvisited)?.next();
      if (next === undefined || next.done === true) {
        this.#unvisited = undefined;
        break;
      }
      const { kind, name, ownCount } = next.value;
      if (isChange) {
        this.#changed.delete(next.value);
        this.#batchedChanges += 1;
      } else if (ownCount === 0) continue;
      batch.push({ kind, name, subscribers: ownCount });
      sizeBytes += name.length + TOPIC_BYTES;
    }
    return batch;
  }

  /** The last batch has arrived. */
  onHeard(): void {
    this.#heardChanges = this.#batchedChanges;
    const firstUnheard = this.#waiting.findIndex(({ changes }) => changes > this.#heardChanges);
    this.#release(firstUnheard === -1 ? this.#waiting.length : firstUnheard);
  }

  /** The other node is gone: nobody waits for it any more. */
  close(): void {
    this.#release(this.#waiting.length);
  }

  #release(count: number): void {
    for (const { announcement } of this.#waiting.splice(0, count)) announcement.end();
  }
}
