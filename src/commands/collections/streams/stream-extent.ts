/**
 * How many entries were added to a stream up to an id, as far as that can be told: where nothing was deleted behind it.
 * Source: Redis 7.2, `t_stream.c` (`streamEstimateDistanceFromFirstEverEntry`, `streamRangeHasTombstones`).
 */
import { plus, type Stream } from "../../../collections/stream.js";
import { compareIds, ID_MIN, type StreamId } from "../../../collections/stream-id.js";
import type { Group } from "../../../collections/stream-layout.js";
import type { Int64 } from "../../../core/int64.js";

/** Of a stream whose entries stay as they are meanwhile. */
export class StreamExtent {
  readonly length: number;
  /** Entries that were ever added. */
  readonly added: Int64;
  /** The smallest id that there is, when there are no entries. */
  readonly firstId: StreamId;
  readonly deletedId: StreamId;
  readonly #stream: Stream;
  #lastId: StreamId | undefined;

  constructor(stream: Stream) {
    const { deletedId, gone } = stream.removals;
    this.length = stream.length;
    this.added = plus(gone, this.length);
    this.firstId = stream.firstId ?? ID_MIN;
    this.deletedId = deletedId;
    this.#stream = stream;
  }

  /** Most deliveries do without it. */
  get lastId(): StreamId {
    this.#lastId ??= this.#stream.lastId;
    return this.#lastId;
  }

  /** Whether one was deleted that has this id or a larger one, among those that are there. */
  #lacksFrom(id: StreamId): boolean {
    const { deletedId, firstId, length } = this;
    if (length === 0 || compareIds(deletedId, ID_MIN) === 0 || compareIds(firstId, deletedId) > 0)
      return false;
    return compareIds(id, deletedId) <= 0;
  }

  /** Undefined when it cannot be told. */
  #addedUpTo(id: StreamId): Int64 | undefined {
    const { added, deletedId, firstId, lastId, length } = this;
    if (added === 0) return 0;
    const toLast = compareIds(id, lastId);
    if (toLast === 0 || (toLast < 0 && length === 0)) return added;
    if (toLast > 0) return undefined;
    const isWhole = compareIds(deletedId, ID_MIN) === 0 || compareIds(deletedId, firstId) < 0;
    const toFirst = compareIds(id, firstId);
    if (!isWhole || toFirst > 0) return undefined;
    return plus(added, toFirst === 0 ? 1 - length : -length);
  }

  /** What a group has read that had read up to `lastId`, when it gets the entry `id`, the next one for it. */
  readWith({ entriesRead, lastId }: Pick<Group, "entriesRead" | "lastId">, id: StreamId): Int64 | undefined {
    // Others may have been trimmed before it got them.
    const isNextAdded = compareIds(lastId, this.firstId) >= 0 && !this.#lacksFrom(lastId);
    if (entriesRead !== undefined && isNextAdded) return plus(entriesRead, 1);
    return this.added === 0 ? entriesRead : this.#addedUpTo(id);
  }
}
