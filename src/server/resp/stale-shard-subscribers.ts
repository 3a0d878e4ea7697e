/**
 * Disconnects the sharded subscribers of ioredis's `Cluster` whose channels have got another master (`topology.ts`).
 *
 * ioredis subscribes at a slot's new master, and relies on the old one to drop the subscription, as Redis does. Here a shard
 * channel can be had on every node, so the program would get each message twice from then on. Other clients keep their
 * channels: that of one server has nowhere else to go.
 *
 * Redis sends `sunsubscribe`. Upon that ioredis subscribes again only when the next node that it asks shows it other slots,
 * and nodes learn of a change at different times. After a lost connection it always does.
 */
import type { Key } from "../../core/bytes.js";
import { ITEMS_A_QUEUED_STEP } from "../../core/step-queue.js";
import type { Work } from "../../core/work.js";
import { slotOfKey } from "../../sharding/slots.js";
import type { Client, LocalServices } from "./local/services.js";
import type { Session } from "./session.js";
import type { SlotRange } from "./slot-masters.js";
import { topologyOf } from "./topology.js";

type Host = Pick<LocalServices, "database" | "clusterMasters" | "subscriptions" | "clients">;

/** As ioredis names these connections. */
const NAME_PREFIX = "ioredis-cluster(ssubscriber)";

/** Before 5.9 ioredis comes back to the same node with the same channels: it would be disconnected again and again. */
function followsSlots({ name, libraryVersion }: Session): boolean {
  if (!name.startsWith(NAME_PREFIX)) return false;
  const [major, minor] = libraryVersion.split(".").map(Number);
  return major > 5 || (major === 5 && minor >= 9);
}

export class StaleShardSubscribers {
  readonly #host: Host;
  #isSweeping = false;

  constructor(host: Host) {
    this.#host = host;
  }

  /** From time to time. It goes in steps, as a client may have very many channels. */
  sweep(): void {
    if (this.#isSweeping) return;
    const subscribers = [...this.#host.clients.values()].filter(({ session }) => followsSlots(session));
    const own = subscribers.length === 0 ? undefined : this.#ownSlots(subscribers[0].session);
    if (own === undefined) return;
    this.#isSweeping = true;
    this.#host.subscriptions.steps.start(this.#disconnectStale(subscribers, own));
  }

  /** Undefined while this node tells clients no slots: there may be no other that does. */
  #ownSlots({ context, localAddress }: Session): readonly SlotRange[] | undefined {
    if (!this.#host.database.status().members.some(({ self }) => self)) return undefined;
    const { isServing, shards } = topologyOf(this.#host, context.keyspace, localAddress);
    if (!isServing) return undefined;
    return shards.find(({ master }) => master.self)?.slots ?? [];
  }

  *#disconnectStale(subscribers: readonly Client[], own: readonly SlotRange[]): Work {
    let looks = 0;
    for (const client of subscribers) {
      for (const channel of client.session.subscriptions?.names("shard") ?? []) {
        if (this.#mayBeDoubled(channel, own)) {
          client.finish();
          break;
        }
        looks += 1;
        if (looks % ITEMS_A_QUEUED_STEP === 0) yield;
      }
    }
    this.#isSweeping = false;
  }

  /** A client misses messages while it connects again. So it stays while it cannot have the channel on another node, too. */
  #mayBeDoubled(channel: Key, own: readonly SlotRange[]): boolean {
    if (!this.#host.database.pubsub.isHeardElsewhere("shard", channel)) return false;
    const slot = slotOfKey(channel);
    return !own.some(([first, last]) => first <= slot && slot <= last);
  }
}
