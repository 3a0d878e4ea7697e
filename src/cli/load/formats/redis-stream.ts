/**
 * What a stream of Redis has beside its entries, and the items that this becomes here (collections/stream-layout.ts).
 * Snapshots and running servers are both read into this form.
 */
import type { Item } from "../../../collections/items.js";
import { type Span, spanOf } from "../../../collections/node.js";
import type { StreamId } from "../../../collections/stream-id.js";
import {
  CONSUMER,
  consumerValue,
  FACTS,
  factsValue,
  GROUP,
  groupValue,
  keyOf,
  NO_SPAN,
  ownedKey,
  pendingKey,
  pendingValue,
} from "../../../collections/stream-layout.js";
import type { Int64 } from "../../../core/int64.js";

export interface RedisStream {
  readonly length: number;
  /** Entries that were ever added. */
  readonly added: Int64;
  readonly lastId: StreamId;
  readonly deletedId: StreamId;
  readonly groups: readonly RedisGroup[];
}

export interface RedisGroup {
  readonly name: Span;
  readonly lastId: StreamId;
  /** Undefined when it is not known. */
  readonly entriesRead: Int64 | undefined;
  readonly consumers: readonly RedisConsumer[];
}

export interface RedisConsumer {
  readonly name: Span;
  readonly seenMs: number;
  /** 0 for never. */
  readonly activeMs: number;
  readonly pending: readonly RedisPending[];
}

export interface RedisPending {
  readonly id: StreamId;
  readonly deliveredMs: number;
  readonly deliveries: Int64;
}

type StreamItem = Pick<Item, "name" | "value">;

/**
 * In the order of their keys, and numbered in the order of the groups and consumers. So the same stream always gives the
 * same bytes, and an import sees that it is unchanged.
 */
export function itemsBesideEntries({ length, added, lastId, deletedId, groups }: RedisStream): StreamItem[] {
  const items: StreamItem[] = [];
  const put = (name: Span, value: Span): void => void items.push({ name, value });
  let numbers = 0;
  for (const { name, consumers, ...progress } of groups) {
    const group = ++numbers;
    put(spanOf(keyOf(GROUP, [], name)), groupValue({ ...progress, number: group }));
    for (const { name, pending, ...times } of consumers) {
      const consumer = ++numbers;
      put(spanOf(keyOf(CONSUMER, [group], name)), consumerValue({ ...times, number: consumer }));
      put(ownedKey(group, consumer), name);
      for (const { id, ...delivery } of pending) {
        put(pendingKey(group, id), pendingValue({ ...delivery, consumer }));
        put(ownedKey(group, consumer, id), NO_SPAN);
      }
    }
  }
  const gone = added > length ? BigInt(added) - BigInt(length) : 0;
  put(spanOf(keyOf(FACTS, [])), factsValue({ lastId, deletedId, gone, numbers }));
  return items.sort((a, b) => compareSpans(a.name, b.name));
}

const compareSpans = (a: Span, b: Span): number =>
  a.bytes.subarray(a.start, a.end).compare(b.bytes.subarray(b.start, b.end));
