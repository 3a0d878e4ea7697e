/** The writes to one tree in key order, so that saving them visits each page once. */
import type { Bytes, Key } from "../../core/bytes.js";
import { DELETED, OUTDATED, type RecordBlock, RecordWalk } from "../../storage/overlay/records.js";
import { sortByKey } from "./key-order.js";

/** The newest write of each key. */
export class SortedWrites {
  readonly count: number = 0;
  readonly valueBytes: number = 0;
  readonly #walk: RecordWalk;
  readonly #positions: Int32Array;
  #visited = 0;

  constructor(blocks: readonly RecordBlock[]) {
    this.#walk = new RecordWalk(blocks);
    for (const walk = new RecordWalk(blocks); walk.next(); ) {
      if ((walk.flags & OUTDATED) !== 0) continue;
      this.count += 1;
      if ((walk.flags & DELETED) === 0) this.valueBytes += walk.valueEnd - walk.keyEnd;
    }
    this.#positions = sortedPositions(blocks, this.count);
  }

  get isDone(): boolean {
    return this.#visited === this.count;
  }

  /** One that is left. `value` is undefined where the key is to be deleted. */
  visitNext(visit: (key: Key, value: Bytes | undefined) => void): void {
    const walk = this.#walk;
    walk.moveTo(this.#positions[this.#visited]);
    this.#visited += 1;
    const isDeleted = (walk.flags & DELETED) !== 0;
    visit(walk.key, isDeleted ? undefined : walk.bytes.subarray(walk.keyEnd, walk.valueEnd));
  }
}

/** Where the records lie that count, in key order. */
function sortedPositions(blocks: readonly RecordBlock[], count: number): Int32Array {
  const positions = new Int32Array(count);
  const walk = new RecordWalk(blocks);
  for (let i = 0; walk.next(); ) {
    if ((walk.flags & OUTDATED) !== 0) continue;
    positions[i] = walk.position;
    i += 1;
  }
  sortByKey(blocks, positions);
  return positions;
}
