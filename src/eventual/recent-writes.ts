/** Own writes that some replica has not been sent yet, as the batches that they were written in. */
import type { Bytes } from "../core/bytes.js";
import type { ReplicaId } from "../core/ids.js";
import { BatchWriter } from "./batch.js";

/** The writes of a replica after `after` up to `upTo`. */
export interface OwnRange {
  readonly after: number;
  readonly upTo: number;
  readonly batch: Bytes;
}

/** Of what is more, keys that are written over and over could be too large a part. */
const KEPT_BYTES_MAX = 64 * 1024;

/**
 * What a replica has written since it last took a range from here. As long as that is little, the next range is made
 * of it as it is: to look up what its keys have come to costs more than to send some of them twice.
 */
export class RecentWrites {
  #after = 0;
  #upTo = 0;
  #sizeBytes = 0;
  /** All of them, or none when they are too many. */
  #ranges: OwnRange[] = [];

  /** The next writes; those before them have left when they do not go on from there. */
  add(range: OwnRange): void {
    if (range.after !== this.#upTo) this.#beginAfter(range.after);
    this.#upTo = range.upTo;
    this.#sizeBytes += range.batch.length;
    if (this.#sizeBytes <= KEPT_BYTES_MAX) this.#ranges.push(range);
    else this.#ranges = [];
  }

  /**
   * All writes after `after` up to the last one; undefined when they are not here. All are forgotten by that, except when `after`
   * lies before them: a replica that is far behind leaves them to the others.
   */
  take(self: ReplicaId, after: number): OwnRange | undefined {
    if (after < this.#after) return undefined;
    const upTo = this.#upTo;
    const ranges = this.#ranges.filter((range) => range.after >= after);
    this.#beginAfter(upTo);
    if (ranges.at(0)?.after !== after) return undefined;
    const writer = new BatchWriter();
    for (const each of ranges) writer.recordsOf(each.batch, each.upTo - each.after);
    writer.advance(self, after, upTo);
    return { after, upTo, batch: writer.take() };
  }

  #beginAfter(number: number): void {
    this.#after = number;
    this.#upTo = number;
    this.#sizeBytes = 0;
    this.#ranges = [];
  }
}
