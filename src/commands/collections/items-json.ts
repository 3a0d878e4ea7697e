/** A whole collection as JSON text, and back, in the form that its type has (json-forms.ts). */
import { itemsOf, LeafWriter } from "../../collections/items.js";
import type { NodeBytes, Span } from "../../collections/node.js";
import { type Bytes, utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { CollectionType } from "../../core/value-types.js";
import { atOnce, visitAll, type Work } from "../../core/work.js";
import { COLLECTION_FACTS } from "./collection-types.js";
import { fromPacked, fromPlain, packedText, plainText } from "./json-forms.js";

function isText({ bytes, start, end }: Span): boolean {
  let at = start;
  while (at < end && bytes[at] < 0x80) at += 1;
  return at === end || utf8ToBytes(bytes.utf8Slice(at, end)).equals(bytes.subarray(at, end));
}

/**
 * The value as JSON, in pieces of about `pieceLength` characters. `isPacked`: its texts are base64. Where they are not, and
 * one is not UTF-8, null comes, and the caller begins again with base64.
 */
export function* itemsToJson(
  type: CollectionType,
  leaf: NodeBytes,
  isPacked: boolean,
  pieceLength: number,
): IterableIterator<string | null> {
  const { brackets, write, textsOf } = COLLECTION_FACTS[type].json;
  const toText = isPacked ? packedText : plainText;
  let [piece] = brackets;
  let separator = "";
  for (const item of itemsOf(type, leaf)) {
    const isPlain =
      isPacked ||
      (textsOf === undefined ? isText(item.name) && isText(item.value) : textsOf(item).every(isText));
    if (!isPlain) {
      yield null;
      return;
    }
    piece += separator + write(item, toText);
    separator = ",";
    if (piece.length < pieceLength) continue;
    yield piece;
    piece = "";
  }
  yield piece + brackets[1];
}

/** A leaf of a value's JSON text, which has been checked. Throws `BAD_REQUEST` when it is no such value. */
export const itemsFromJson = (type: CollectionType, json: Span, isPacked: boolean): Bytes =>
  atOnce(readingItems(type, json, isPacked));

/** As `itemsFromJson`, in steps. */
export function* readingItems(type: CollectionType, json: Span, isPacked: boolean): Work<Bytes> {
  const leaf = new LeafWriter(type);
  yield* visitAll(COLLECTION_FACTS[type].json.read(json, isPacked ? fromPacked : fromPlain), (item) =>
    leaf.add(item),
  );
  if (leaf.isEmpty) {
    throw new MinikeyError("BAD_REQUEST", `a ${type} without items is none: delete the key instead`);
  }
  return leaf.take();
}
