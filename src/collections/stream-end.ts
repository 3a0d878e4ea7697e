/** The end of a stream that gets an entry in place (in-place.ts). */
import { type OpenCollection, tryPut } from "./in-place.js";
import { type ItemPath, keyAt, outermostItem, pathToEnd, valueAt } from "./item-path.js";
import { isLeaf, LEVEL_BYTES, type NodeBytes, pageAt, type Span } from "./node.js";
import { Stream } from "./stream.js";
import { ID_BYTES, largerId, readId, type StreamId } from "./stream-id.js";
import { entryKey, isEntry, STREAM_SHAPE } from "./stream-layout.js";
import { type PageReader, Tree } from "./tree.js";

/** Of a node on the way to a stream's first item. That is its facts, which begin with the id that they remember. */
export function rememberedIdBelow(node: NodeBytes, pages: PageReader): StreamId {
  const { bytes, start } = valueAt(outermostItem(pathToEnd(node, STREAM_SHAPE, "first", pages)));
  return readId(bytes, start);
}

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

  /** As `Stream.lastId`. */
  get lastId(): StreamId {
    const collection = this.#collection;
    const { record } = collection;
    const remembered = isLeaf(record)
      ? rememberedIdBelow(record, collection)
      : collection.rememberedId(pageAt(record.bytes, record.start + LEVEL_BYTES));
    const top = keyAt(outermostItem(this.#path));
    return isEntry(top) ? largerId(remembered, readId(top.bytes, top.end - ID_BYTES)) : remembered;
  }

  /** As `EditableStream.add`. False when nothing is done. */
  tryAdd(id: StreamId, fields: Span): boolean {
    return tryPut(this.#collection, this.#path, entryKey(id), fields);
  }
}
