/** The end of a stream that gets an entry in place (in-place.ts). */
import { type OpenCollection, tryPut } from "./in-place.js";
import { type ItemPath, keyAt, outermostItem, pathToEnd, valueAt } from "./item-path.js";
import { compareSpans, type Span } from "./node.js";
import { Stream } from "./stream.js";
import { ID_BYTES, readId, type StreamId } from "./stream-id.js";
import { entryKey, isEntry, STREAM_SHAPE } from "./stream-layout.js";
import { Tree } from "./tree.js";

export class StreamEnd {
  readonly #collection: OpenCollection;
  readonly #path: ItemPath;

  constructor(collection: OpenCollection) {
    this.#collection = collection;
    this.#path = pathToEnd(collection.record, STREAM_SHAPE, "last", collection);
  }

  /** All of it, until it is changed. */
  get stream(): Stream {
    return new Stream(new Tree(STREAM_SHAPE, this.#collection.record, this.#collection));
  }

  /** As `Stream.lastId`. The facts are the first item, and begin with the id that they remember. */
  get lastId(): StreamId {
    const collection = this.#collection;
    const { bytes, start } = valueAt(
      outermostItem(pathToEnd(collection.record, STREAM_SHAPE, "first", collection)),
    );
    const top = keyAt(outermostItem(this.#path));
    const topId = top.end - ID_BYTES;
    const isTopLarger =
      isEntry(top) && compareSpans(top.bytes, topId, top.end, bytes, start, start + ID_BYTES) > 0;
    return isTopLarger ? readId(top.bytes, topId) : readId(bytes, start);
  }

  /** As `EditableStream.add`. False when nothing is done. */
  tryAdd(id: StreamId, fields: Span): boolean {
    return tryPut(this.#collection, this.#path, entryKey(id), fields);
  }
}
