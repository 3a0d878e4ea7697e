/** The lines of one partition's keys, and which of them have to be looked at. */
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import type { AwaitedKeys, StoreView } from "../partition/store-view.js";
import type { Awaited, KeyLine } from "./key-line.js";
import { KeyLines } from "./key-lines.js";
import type { Waiter } from "./line.js";

export class GroupLines implements AwaitedKeys {
  readonly id: GroupId;
  readonly view: StoreView;
  readonly keys = new Map<Key, KeyLines>();
  readonly written = new Set<Key>();
  isInGracePeriod = false;
  /**
   * Keys for which the next review calls. They were locked: should their transaction be given up, nothing is written. Or their
   * many lines were not looked at after a write.
   */
  readonly passedOver = new Set<Key>();
  /** Lines that have called somebody since the last review, or waited for somebody then. */
  readonly calling = new Set<KeyLine>();
  readonly #onWritten: () => void;

  constructor(id: GroupId, view: StoreView, onWritten: () => void) {
    this.id = id;
    this.view = view;
    this.#onWritten = onWritten;
  }

  /** Reads nothing: in the middle of a transaction's writes a record may lead to pages that are not there. */
  noteWrite(key: Key): void {
    if (!this.keys.has(key)) return;
    this.written.add(key);
    this.#onWritten();
  }

  noteAllWritten(): void {
    for (const [key, lines] of this.keys) {
      lines.forgetOutline();
      this.noteWrite(key);
    }
  }

  lineOf(awaited: Awaited, make: () => KeyLine): KeyLine {
    const lines = this.keys.get(awaited.key);
    const known = lines?.get(awaited);
    if (known !== undefined) return known;
    const line = make();
    if (lines === undefined) this.keys.set(awaited.key, new KeyLines(line));
    else lines.add(line);
    return line;
  }

  remove(line: KeyLine, waiter: Waiter): void {
    line.remove(waiter);
    if (line.size > 0) return;
    this.calling.delete(line);
    const lines = this.keys.get(line.awaited.key);
    if (lines?.size === 1) this.keys.delete(line.awaited.key);
    else lines?.delete(line);
  }

  /** Each is named once, unless it is noted again. No other line is looked at, so those in which nothing happens cost nothing. */
  takeForReview(): ReadonlySet<KeyLine> {
    const due = new Set([...this.calling].filter((line) => line.hasCalled));
    for (const key of this.passedOver) for (const line of this.keys.get(key)?.values() ?? []) due.add(line);
    this.calling.clear();
    this.passedOver.clear();
    return due;
  }
}
