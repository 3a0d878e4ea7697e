/** Entries that are pending as a reply, gathered in steps. Of many, none is an object before it is sent. */
import { ByteStrings } from "../../../collections/byte-strings.js";
import { copyOfSpan } from "../../../collections/node.js";
import type { PendingEntry, Stream } from "../../../collections/stream.js";
import { compareIds, ID_BYTES, idText, type StreamId } from "../../../collections/stream-id.js";
import {
  type Consumer,
  type Group,
  type Pending,
  pendingValue,
  readPending,
} from "../../../collections/stream-layout.js";
import { TREE_ITEMS_A_STEP, visitWhile, type Work } from "../../../core/work.js";
import { LongList, type Reply, type Slice } from "../../reply.js";
import { spanReply } from "../open.js";
import { SHORT_ENTRIES_MAX } from "./entry-replies.js";

export interface PendingListing {
  /** Of all consumers when undefined. */
  readonly consumer: Consumer | undefined;
  readonly first: StreamId;
  readonly last: StreamId;
  /** One at least. */
  readonly countMax: number;
  /** What was delivered later is left out. */
  readonly deliveredMsMax: number;
  readonly showsOwners: boolean;
  /** What is shown of the time of the last delivery. */
  readonly timeOf: (pending: Pending) => number;
}

/** For each: its id, perhaps its consumer, a time, and how often it was delivered. Throws `VALUE_TOO_LARGE`. */
export function* listingPending(stream: Stream, group: Group, listing: PendingListing): Work<Reply> {
  const { consumer, first, last, countMax, deliveredMsMax, showsOwners, timeOf } = listing;
  /** Each id, and right behind it what is noted of it. */
  const found = new ByteStrings(2);
  const owners = new Map<number, Slice>();
  let ownerBytes = 0;
  const noteOwner = (number: number): void => {
    const name = owners.get(number) ?? spanReply(copyOfSpan(stream.nameOf(group, number)));
    owners.set(number, name);
    ownerBytes += name.end - name.start;
  };
  const take = ({ id, pending }: PendingEntry): boolean => {
    if (compareIds(id, last) > 0) return false;
    if (pending.deliveredMs > deliveredMsMax) return true;
    const { bytes, start, end } = pendingValue(pending);
    found.push(id, 0, ID_BYTES);
    found.push(bytes, start, end);
    if (showsOwners) noteOwner(pending.consumer);
    return found.length < 2 * countMax;
  };
  yield* visitWhile(stream.pendingFrom(group, first, consumer), take, TREE_ITEMS_A_STEP);
  const rowAt = (i: number): Reply => {
    const { bytes, start } = found.at(2 * i);
    const pending = readPending(bytes, start + ID_BYTES);
    const owner = owners.get(pending.consumer);
    const id = idText(bytes, start);
    return owner === undefined
      ? [id, timeOf(pending), pending.deliveries]
      : [id, owner, timeOf(pending), pending.deliveries];
  };
  const count = found.length / 2;
  const rows = new LongList(count, ownerBytes, rowAt, "list", count * (showsOwners ? 4 : 3));
  return count > SHORT_ENTRIES_MAX ? rows : rows.whole();
}
