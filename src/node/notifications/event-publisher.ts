/**
 * Publishes keyspace notifications on Redis's channels: `__keyspace@N__:key` gets the event's name, and
 * `__keyevent@N__:event` gets the key. Source: Redis 7.0, `notify.c`.
 */
import { enablesEvents } from "../../commands/events/event-classes.js";
import { EventLog } from "../../commands/events/event-log.js";
import type { EventRecorder } from "../../commands/types.js";
import { type Key, latin1ToBytes } from "../../core/bytes.js";
import type { KeyspaceId } from "../../core/ids.js";
import { numberOf } from "../cluster/map/cluster-map.js";
import { isPublic, replacedBy } from "../cluster/map/split-map.js";
import type { Router } from "../cluster/router.js";
import type { EventSink } from "../protocol/event-sink.js";
import type { PubSubControl } from "../protocol/pubsub-control.js";

export class EventPublisher implements EventSink {
  isOn = false;
  #classes = "";
  readonly #pubsub: Pick<PubSubControl, "publish">;
  readonly #router: Pick<Router, "publicKeyspace">;

  constructor(pubsub: Pick<PubSubControl, "publish">, router: Pick<Router, "publicKeyspace">) {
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
    if (number === undefined) return;
    const [byKey, byEvent] = [this.#classes.includes("K"), this.#classes.includes("E")];
    for (const { name, key } of events) {
      if (byKey) this.#send(`__keyspace@${number}__:${key}`, name);
      if (byEvent) this.#send(`__keyevent@${number}__:${name}`, key);
    }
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

  #send(channel: Key, message: Key): void {
    const bytes = latin1ToBytes(message);
    this.#pubsub.publish({ kind: "channel", channel, bytes, start: 0, end: bytes.length });
  }
}
