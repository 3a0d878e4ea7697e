/** What `XREADGROUP` does to one stream. Source: Redis 7.2, `t_stream.c` (`streamReplyWithRange`). */
import type { Span } from "../../../collections/node.js";
import { type EditableStream, plus, type Stream } from "../../../collections/stream.js";
import { compareIds, ID_MAX, nextId, type StreamId } from "../../../collections/stream-id.js";
import { type Consumer, fieldsOf, type Group, idOf } from "../../../collections/stream-layout.js";
import type { Walk } from "../../../collections/tree.js";
import { assert } from "../../../core/assert.js";
import type { Key } from "../../../core/bytes.js";
import { TREE_ITEMS_A_STEP, visitWhile, type Work } from "../../../core/work.js";
import type { Reply } from "../../reply.js";
import type { KeyValueView, LastingView, WeighedView } from "../../types.js";
import { readStream, StreamEdit } from "../open.js";
import { EntryReplies } from "./entry-replies.js";
import { StreamExtent } from "./stream-extent.js";
import type { Portion } from "./stream-portion.js";

/** Stands for `>`, what no consumer of the group has got yet, as in Redis. */
export const NEW_ONES = ID_MAX;

/** What a consumer asks of a stream, which has its group. */
export interface Delivery {
  readonly key: Key;
  readonly groupName: Span;
  readonly consumerName: Span;
  /** `NEW_ONES`, or the id behind which the consumer's own are read again. */
  readonly after: StreamId;
  readonly countMax: number;
  readonly needsNoAck: boolean;
}

/** Makes the writes, and gives the entries: undefined when the stream is not in the reply. */
export type Delivered = (view: KeyValueView) => Reply | undefined;

interface Reader {
  readonly before: Stream;
  readonly stream: EditableStream;
  readonly group: Group;
  readonly consumer: Consumer;
  readonly nowMs: number;
  /** Shared by all streams of the command. */
  readonly portion: Portion;
}

const isOfNewOnes = ({ after }: Delivery): boolean => compareIds(after, NEW_ONES) === 0;

/** At most, without regard to its count. */
export function countDeliverable(view: WeighedView, delivery: Delivery): number {
  const stream = readStream(view, delivery.key);
  const group = stream?.group(delivery.groupName);
  if (stream === undefined || group === undefined) return 0;
  if (isOfNewOnes(delivery)) return stream.countAfter(group.lastId);
  const consumer = stream.consumer(group, delivery.consumerName);
  return consumer === undefined ? 0 : stream.pendingCount(group, consumer);
}

export function* delivering(view: LastingView, delivery: Delivery, portion: Portion): Work<Delivered> {
  const { key, groupName, consumerName, needsNoAck } = delivery;
  const { nowMs } = view;
  const edit = new StreamEdit(view, key);
  const { before, stream } = edit;
  // From the stream that is edited, which keeps the pages at hand that it is about to change.
  const group = stream.group(groupName);
  assert(before !== undefined && group !== undefined, "the group was there");
  const known = stream.consumer(group, consumerName);
  const consumer = known ?? stream.createConsumer(group, consumerName, nowMs);
  const reader = { before, stream, group, consumer, nowMs, portion };
  const isNew = isOfNewOnes(delivery);
  const entries = yield* (isNew ? readingNew : readingAgain)(reader, delivery);
  const isActive = isNew && entries !== undefined && !needsNoAck;
  const activeMs = isActive ? nowMs : consumer.activeMs;
  stream.putConsumer(group, consumerName, { ...consumer, seenMs: nowMs, activeMs });
  return (target) => {
    if (known === undefined) target.noteStreamEvent?.(key, "xgroup-createconsumer");
    edit.save(target);
    return entries;
  };
}

/** Undefined when there are none, or the portion is full. */
function* readingNew(reader: Reader, { groupName, countMax, needsNoAck }: Delivery): Work<Reply | undefined> {
  const { before, stream, group, consumer, nowMs, portion } = reader;
  const first = nextId(group.lastId);
  if (first === undefined) return undefined;
  const extent = new StreamExtent(stream);
  const entries = new EntryReplies();
  const pending = { consumer: consumer.number, deliveredMs: nowMs, deliveries: 1 };
  let { lastId, entriesRead } = group;
  const deliver = (walk: Walk): boolean => {
    if (portion.isFull) return false;
    const id = idOf(walk);
    const fields = fieldsOf(walk);
    entries.add(id, fields);
    portion.add(fields);
    entriesRead = extent.readWith({ entriesRead, lastId }, id);
    lastId = id;
    if (!needsNoAck) stream.putPending(group, id, pending);
    return entries.length < countMax;
  };
  yield* visitWhile(before.entries(first, ID_MAX, 1, countMax), deliver, TREE_ITEMS_A_STEP);
  if (entries.length === 0) return undefined;
  stream.putGroup(groupName, { ...group, lastId, entriesRead });
  return entries.reply;
}

/**
 * What the consumer has got already, and has yet to acknowledge: it counts as delivered once more. Undefined when the portion
 * has room for none of it: no entries would say that nothing is pending.
 */
function* readingAgain(reader: Reader, { after, countMax }: Delivery): Work<Reply | undefined> {
  const { before, stream, group, consumer, nowMs, portion } = reader;
  const entries = new EntryReplies();
  let lacksRoom = false;
  yield* visitWhile(
    before.pendingFrom(group, nextId(after) ?? ID_MAX, consumer),
    ({ id, pending }) => {
      lacksRoom = portion.isFull;
      if (lacksRoom) return false;
      // An entry that was deleted meanwhile has no fields.
      const fields = before.entry(id);
      portion.add(fields);
      entries.add(id, fields);
      const again = { ...pending, deliveredMs: nowMs, deliveries: plus(pending.deliveries, 1) };
      if (fields !== undefined) stream.putPending(group, id, again);
      return entries.length < countMax;
    },
    TREE_ITEMS_A_STEP,
  );
  return lacksRoom && entries.length === 0 ? undefined : entries.reply;
}
