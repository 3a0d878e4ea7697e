/**
 * How many records go into each chunk of a snapshot that is in no hurry. Requests may have to wait for a chunk's work on either
 * side, so it is kept to a part of what its way there, to the disk and back takes anyway: a millisecond or two between nodes
 * that are near each other. Far ones get larger chunks, and as many records a second.
 */

const RECORDS_MIN = 512;
const RECORDS_A_MS = 128;
/** So often a chunk is small all the same, to see whether the way is shorter by now: the first ones meet cold code. */
const PROBE_EVERY = 8;

export class GentleChunks {
  #chunks = 0;
  #shortestMs = Number.POSITIVE_INFINITY;

  /** Of the next chunk. `tookMs`: from sending the one before until it was stored. */
  nextRecords(tookMs: number): number {
    // The first chunk has no records, and nothing of it is written.
    if (this.#chunks > 0) this.#shortestMs = Math.min(this.#shortestMs, tookMs);
    const isProbe = this.#chunks % PROBE_EVERY === 0;
    this.#chunks += 1;
    return isProbe ? RECORDS_MIN : Math.max(RECORDS_MIN, Math.floor(RECORDS_A_MS * this.#shortestMs));
  }
}
