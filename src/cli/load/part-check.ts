/** Finds in a file alone the parts of collections that a load would refuse for their place: for `--strict`. */
import { itemsOf } from "../../collections/items.js";
import type { CollectionType } from "../../core/value-types.js";
import { Fills, gapReason } from "./fills.js";
import type { BadLine, LoadRecord } from "./formats/records.js";

export class PartCheck {
  readonly #fills = new Fills();
  /** Of the last part. */
  #type: CollectionType | undefined;
  /** Up to the end of the last part. */
  #itemCount = 0;

  /** Takes every record, in order. Of the parts behind a gap only the first is bad. */
  check(record: LoadRecord): BadLine | undefined {
    const part = this.#fills.partOf(record);
    if (part === undefined) return undefined;
    const { type, after } = part;
    const isMisplaced = part.isBehindGap || (after > 0 && (type !== this.#type || after > this.#itemCount));
    const items = itemsOf(type, { bytes: record.value, start: record.valueStart, end: record.valueEnd });
    this.#type = type;
    this.#itemCount = after;
    while (items.next().done !== true) this.#itemCount += 1;
    return isMisplaced ? { line: record.line, column: 0, reason: gapReason(part) } : undefined;
  }
}
