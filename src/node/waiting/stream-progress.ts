/**
 * What decides whether a reader of a stream finds something: its entries, and how far each group has read.
 *
 * An `XREADGROUP` that finds nothing still writes when its consumer was seen. Were readers called for every write, they would call
 * each other, and themselves, without end.
 */
import { itemTree } from "../../collections/record.js";
import { Stream } from "../../collections/stream.js";
import { idText } from "../../collections/stream-id.js";
import type { Key } from "../../core/bytes.js";
import type { StoreView } from "../partition/store-view.js";

/** Equal texts mean that a reader who found nothing would find nothing again. */
export function streamProgress(view: StoreView, key: Key): string {
  const entry = view.get(key);
  if (entry?.type !== "stream") return entry?.type ?? "";
  const stream = new Stream(itemTree("stream", entry, view.pages));
  const groups = Array.from(stream.groups(), ({ value }) => `${value.number}:${idText(value.lastId)}`);
  return [idText(stream.lastId), stream.length, ...groups].join(" ");
}
