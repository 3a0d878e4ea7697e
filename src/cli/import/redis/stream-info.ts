/**
 * A stream of a running Redis, from the reply to `XINFO STREAM key FULL COUNT 0` in RESP3. That one command gives entries,
 * groups, consumers and pending entries as of one moment. Redis 6 lacks some fields, and 7.0 lacks `active-time`.
 */
import { expectArray, expectBytes, expectNumber, expectText } from "../../../client/values.js";
import { WireMap, type WireReply } from "../../../client/wire.js";
import type { NewItem } from "../../../collections/items.js";
import { type Span, spanOf } from "../../../collections/node.js";
import { ID_MIN, idText, parseId, type StreamId } from "../../../collections/stream-id.js";
import { entryKey, fieldsValue } from "../../../collections/stream-layout.js";
import { assert } from "../../../core/assert.js";
import { asBytes, EMPTY_BYTES } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Int64 } from "../../../core/int64.js";
import {
  itemsBesideEntries,
  type RedisConsumer,
  type RedisGroup,
  type RedisPending,
} from "../../load/formats/redis-stream.js";

export const spanIn = (reply: WireReply): Span => spanOf(asBytes(expectBytes(reply) ?? EMPTY_BYTES));

const integerIn = (reply: WireReply): Int64 => (typeof reply === "bigint" ? reply : expectNumber(reply));

/** Redis has −1 for never, which is 0 here. */
const timeIn = (reply: WireReply): number => Math.max(0, expectNumber(reply));

function idIn(reply: WireReply): StreamId {
  const id = parseId(spanIn(reply));
  assert(id !== undefined, "XINFO answers ids of entries");
  return id;
}

/** Gives null for a field that is not there. */
function fieldsOf(reply: WireReply): (name: string) => WireReply {
  assert(reply instanceof WireMap, "XINFO answers maps in RESP3");
  const fields = new Map(reply.entries.map(([name, value]) => [expectText(name), value]));
  return (name) => fields.get(name) ?? null;
}

function pendingIn(reply: WireReply): RedisPending {
  const [id, delivered, deliveries] = expectArray(reply);
  const pending = { id: idIn(id), deliveredMs: timeIn(delivered), deliveries: integerIn(deliveries) };
  if (pending.deliveries >= 0) return pending;
  throw new MinikeyError(
    "OUT_OF_RANGE",
    `the delivery count of its entry ${idText(pending.id)} has overflowed`,
  );
}

function consumerIn(reply: WireReply): RedisConsumer {
  const field = fieldsOf(reply);
  return {
    name: spanIn(field("name")),
    seenMs: timeIn(field("seen-time")),
    activeMs: timeIn(field("active-time") ?? field("seen-time")),
    pending: expectArray(field("pending")).map(pendingIn),
  };
}

function groupIn(reply: WireReply): RedisGroup {
  const field = fieldsOf(reply);
  const read = integerIn(field("entries-read") ?? -1);
  return {
    name: spanIn(field("name")),
    lastId: idIn(field("last-delivered-id")),
    // A count that has overflowed is not known either.
    entriesRead: read < 0 ? undefined : read,
    consumers: expectArray(field("consumers")).map(consumerIn),
  };
}

/** In the order of their keys. Throws `MinikeyError` for a stream that there cannot be here. */
export function* streamItemsIn(reply: WireReply): IterableIterator<NewItem> {
  const field = fieldsOf(reply);
  const entries = expectArray(field("entries"));
  const deleted = field("max-deleted-entry-id");
  yield* itemsBesideEntries({
    length: entries.length,
    added: integerIn(field("entries-added") ?? entries.length),
    lastId: idIn(field("last-generated-id")),
    deletedId: deleted === null ? ID_MIN : idIn(deleted),
    groups: expectArray(field("groups")).map(groupIn),
  });
  for (const entry of entries) {
    const [id, texts] = expectArray(entry);
    yield { name: entryKey(idIn(id)), value: fieldsValue(expectArray(texts).map(spanIn)) };
  }
}
