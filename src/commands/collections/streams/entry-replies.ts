/** Entries of a stream as a reply. Of many, none is an object before it is sent. */
import { ByteStrings } from "../../../collections/byte-strings.js";
import type { Span } from "../../../collections/node.js";
import type { Stream } from "../../../collections/stream.js";
import { ID_BYTES, ID_MAX, ID_MIN, idText, type StreamId } from "../../../collections/stream-id.js";
import { countTexts, fieldsIn, fieldsOf, idOf, NO_SPAN } from "../../../collections/stream-layout.js";
import type { Walk } from "../../../collections/tree.js";
import type { Bytes } from "../../../core/bytes.js";
import type { Work } from "../../../core/work.js";
import { LongList, NO_LIST, type Reply } from "../../reply.js";
import { inParts, isPartFull, PART_ITEMS_MAX } from "../list-parts.js";
import { spanReply } from "../open.js";

/** More are copied into one piece of memory, and sent in parts. */
export const SHORT_ENTRIES_MAX = 1_024;
/** So are entries with more names and values together. Each of those takes a byte at least. */
const SHORT_TEXTS_MAX = 65_536;

/** No entry is without fields, but one that was deleted. */
const entryReply = (id: string, fields: Span): Reply => [
  id,
  fields.start === fields.end ? NO_LIST : fieldsIn(fields).map(spanReply),
];

export class EntryReplies {
  length = 0;
  /** Of ids and fields, as they are stored. */
  sizeBytes = 0;
  readonly #short: (readonly [id: StreamId, fields: Span])[] = [];
  /** Ids and fields, in turns. */
  #long: ByteStrings | undefined;
  readonly #texts = { count: 0, sizeBytes: 0 };

  /** `expected`: given for a reply that is long from the start. */
  constructor(expected?: number) {
    if (expected !== undefined) this.#long = new ByteStrings(2 * expected);
  }

  /** `fields`: undefined for an entry that was deleted. */
  add(id: StreamId, fields: Span = NO_SPAN): void {
    this.length += 1;
    this.sizeBytes += ID_BYTES + fields.end - fields.start;
    this.#short.push([id, fields]);
    if (this.length > SHORT_ENTRIES_MAX) this.#copyShort();
  }

  /** The entry that a walk is at. */
  addAt(walk: Walk): void {
    if (this.#long === undefined) {
      this.add(idOf(walk), fieldsOf(walk));
      return;
    }
    this.length += 1;
    this.sizeBytes += ID_BYTES + walk.valueEnd - walk.valueStart;
    this.#copy(this.#long, walk.bytes, walk.keyEnd - ID_BYTES, fieldsOf(walk));
  }

  #copyShort(): ByteStrings {
    const long = (this.#long ??= new ByteStrings(4 * this.length));
    for (const [id, fields] of this.#short) this.#copy(long, id, 0, fields);
    this.#short.length = 0;
    return long;
  }

  #copy(long: ByteStrings, bytes: Bytes, idAt: number, fields: Span): void {
    long.push(bytes, idAt, idAt + ID_BYTES);
    long.push(fields.bytes, fields.start, fields.end);
    countTexts(fields, this.#texts);
  }

  #hasManyTexts(): boolean {
    if (this.sizeBytes <= SHORT_TEXTS_MAX) return false;
    const texts = { count: 0, sizeBytes: 0 };
    for (const [, fields] of this.#short) countTexts(fields, texts);
    return texts.count > SHORT_TEXTS_MAX;
  }

  get reply(): Reply {
    if (this.#long !== undefined || this.#hasManyTexts()) return this.longReply;
    return this.#short.map(([id, fields]) => entryReply(idText(id), fields));
  }

  /** However few they are. */
  get longReply(): LongList {
    const long = this.#copyShort();
    const entryAt = (i: number): Reply => {
      const id = long.at(2 * i);
      return entryReply(idText(id.bytes, id.start), long.at(2 * i + 1));
    };
    return new LongList(
      this.length,
      this.#texts.sizeBytes,
      entryAt,
      "list",
      2 * this.length + this.#texts.count,
    );
  }
}

/** The first entry, or the last; nil when there are none. */
export function endEntryReply(stream: Stream, direction: 1 | -1): Reply {
  for (const walk of stream.entries(ID_MIN, ID_MAX, direction))
    return entryReply(idText(idOf(walk)), fieldsOf(walk));
  return null;
}

export interface EntriesAsked {
  readonly first: StreamId;
  readonly last: StreamId;
  readonly countMax: number;
  readonly direction?: 1 | -1;
}

export function entriesIn(
  stream: Stream,
  { first, last, countMax, direction = 1 }: EntriesAsked,
): EntryReplies {
  const entries = new EntryReplies();
  if (countMax === 0) return entries;
  for (const walk of stream.entries(first, last, direction, countMax)) {
    entries.addAt(walk);
    if (entries.length === countMax) break;
  }
  return entries;
}

export type FoundEntries = Pick<EntryReplies, "length" | "sizeBytes" | "reply" | "longReply">;

/** The same in steps. */
export function* entriesInSteps(
  stream: Stream,
  { first, last, countMax, direction = 1 }: EntriesAsked,
): Work<FoundEntries> {
  let [length, sizeBytes] = [0, 0];
  const reply = yield* inParts(() => {
    // An `XREAD` may find one entry in each of thousands of streams.
    const part = new EntryReplies(Math.min(length + 1, PART_ITEMS_MAX));
    for (const walk of stream.entriesBehind(first, last, direction, length)) {
      if (length + part.length === countMax || isPartFull(part.length, part.sizeBytes)) break;
      part.addAt(walk);
    }
    length += part.length;
    sizeBytes += part.sizeBytes;
    return part.longReply;
  });
  return { length, sizeBytes, reply, longReply: reply };
}
