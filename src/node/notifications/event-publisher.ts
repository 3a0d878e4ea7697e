/**
 * Publishes keyspace notifications on Redis's channels: `__keyspace@N__:key` gets the event's name, and
 * `__keyevent@N__:event` gets the key. Source: Redis 7.0, `notify.c`.
 */
import { enablesEvents } from "../../commands/events/event-classes.js";
import { EventLog } from "../../commands/events/event-log.js";
import type { EventRecorder, KeyEvent } from "../../commands/types.js";
import { type Key, latin1ToBytes } from "../../core/bytes.js";
import type { KeyspaceId } from "../../core/ids.js";
import { numberOf } from "../cluster/map/cluster-map.js";
import { isPublic, replacedBy } from "../cluster/map/split-map.js";
import type { Router } from "../cluster/router.js";
import type { EventSink } from "../protocol/event-sink.js";
import type { MessageBatch, PublishedMessage, PubSubControl } from "../protocol/pubsub-control.js";

/** What an event takes in memory beside its key. */
const EVENT_BYTES = 64;

export class EventPublisher implements EventSink {
  isOn = false;
  #classes = "";
  readonly #pubsub: Pick<PubSubControl, "publishAll">;
  readonly #router: Pick<Router, "publicKeyspace">;

  constructor(pubsub: Pick<PubSubControl, "publishAll">, router: Pick<Router, "publicKeyspace">) {
    this.#pubsub = pubsub;
    this.#router = router;
  }

  /** In canonical form. */
  get classes(): string {
    return this.#classes;
  }

  set classes(classes: string) {
    this.#classes = classes;
    this.isOn = enablesEvents(classes);
  }

  newLog(): EventRecorder {
    return new EventLog(this.#classes);
  }

  publish(keyspace: KeyspaceId, { events }: EventRecorder): void {
    const number = events.length === 0 ? undefined : this.#numberOf(keyspace);
    if (number !== undefined) this.#pubsub.publishAll(messagesOf(events, number, this.#classes));
  }

  /** Undefined for what clients cannot select: the metadata group, and a keyspace that is being restored. */
  #numberOf(id: KeyspaceId): number | undefined {
    const keyspace = this.#router.publicKeyspace(id);
    if (keyspace === undefined) return undefined;
    if (isPublic(keyspace)) return numberOf(keyspace);
    // The new partitions of a split take writes from other nodes before this node's map shows the switch.
    const source = keyspace.hidden === "filling" ? replacedBy(keyspace) : undefined;
    return source === undefined ? undefined : this.#numberOf(source);
  }
}

/** For each event, that on its key's channel comes first. */
function messagesOf(events: readonly KeyEvent[], number: number, classes: string): MessageBatch {
  const isByKey = classes.includes("K");
  const channels = Number(isByKey) + Number(classes.includes("E"));
  return {
    count: channels * events.length,
    at: (index) => {
      const { name, key } = events[Math.floor(index / channels)];
      return isByKey && index % channels === 0
        ? messageOf(`__keyspace@${number}__:${key}`, name)
        : messageOf(`__keyevent@${number}__:${name}`, key);
    },
    sizeBytes: () => events.reduce((sum, { key }) => sum + EVENT_BYTES + key.length, 0),
  };
}

function messageOf(channel: Key, text: Key): PublishedMessage {
  return { kind: "channel", channel, bytes: latin1ToBytes(text), start: 0, end: text.length };
}
