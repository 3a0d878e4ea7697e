/**
 * The lines of one key, by `lineName`: a stream has one for each group that waits.
 *
 * Every read and acknowledgement of one group is a write to the stream, and brings the others nothing. Were all lines looked at
 * each time, an entry would cost the square of the groups.
 */
import { idText } from "../../collections/stream-id.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { StoreView } from "../partition/store-view.js";
import { type Awaited, type KeyLine, lineName, streamAt } from "./key-line.js";

/** So many are looked at after every write. */
const FEW_LINES_MAX = 16;

export class KeyLines {
  /** Nearly every key has one line only, and a map would take as much memory again. */
  #lines: KeyLine | Map<string, KeyLine>;
  /** The stream's last entry and its number of groups, when `mayWaitForReview` was asked last. */
  #outline: string | undefined;

  constructor(first: KeyLine) {
    this.#lines = first;
  }

  get size(): number {
    return this.#lines instanceof Map ? this.#lines.size : 1;
  }

  values(): Iterable<KeyLine> {
    return this.#lines instanceof Map ? this.#lines.values() : [this.#lines];
  }

  get(awaited: Awaited): KeyLine | undefined {
    const [lines, name] = [this.#lines, lineName(awaited)];
    if (lines instanceof Map) return lines.get(name);
    return lineName(lines.awaited) === name ? lines : undefined;
  }

  add(line: KeyLine): void {
    if (!(this.#lines instanceof Map)) this.#lines = new Map([[lineName(this.#lines.awaited), this.#lines]]);
    this.#lines.set(lineName(line.awaited), line);
  }

  /** Not the last one, with which this goes as a whole. */
  delete(line: KeyLine): void {
    assert(this.#lines instanceof Map, "a key keeps a line");
    this.#lines.delete(lineName(line.awaited));
  }

  /**
   * After a write: whether there are many lines, and the stream has the same last entry and as many groups as before. The rare
   * write that matters all the same, as `XGROUP SETID`, is noticed at the next review.
   */
  mayWaitForReview(view: StoreView, key: Key): boolean {
    const before = this.#outline;
    const stream = this.size > FEW_LINES_MAX ? streamAt(view, key) : undefined;
    const topId = stream?.topId;
    this.#outline = stream && `${topId && idText(topId)} ${stream.groupCount}`;
    return before !== undefined && before === this.#outline;
  }

  /** The next write has all lines looked at. */
  forgetOutline(): void {
    this.#outline = undefined;
  }
}
