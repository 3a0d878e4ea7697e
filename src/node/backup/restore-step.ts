/** The records of one `RESTORE.PUT`. A replica applies it in one turn, so it is bounded in work as well as in bytes. */
import { type BackedUpRecord, isFirstRecord, writeBackupRecord } from "../../codec/backup-records.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { PAGE_BYTES_MAX } from "../../collections/editable-tree.js";
import { cutLeaf } from "../../collections/items.js";
import { countOf, spanOf } from "../../collections/node.js";
import { SHAPES } from "../../collections/record.js";
import { BATCH_WEIGHT_MAX } from "../../commands/weight.js";
import type { Bytes } from "../../core/bytes.js";

export const STEP_BYTES = 256 * 1024;

export class RestoreStep {
  readonly #writer = new ByteWriter(1024);
  #weight = 0;

  get records(): Bytes {
    return this.#writer.bytes.subarray(0, this.#writer.length);
  }

  get isFull(): boolean {
    return this.#writer.length >= STEP_BYTES || this.#weight >= BATCH_WEIGHT_MAX;
  }

  /** Returns how many bytes that adds. */
  add(record: BackedUpRecord): number {
    const before = this.#writer.length;
    writeBackupRecord(this.#writer, record.key, record);
    this.#weight += weightOf(record);
    return this.#writer.length - before;
  }
}

/** Other collections grow at their end. The members of a sorted set each go to another page of its second tree. */
function weightOf(record: BackedUpRecord): number {
  const hasPages = !isFirstRecord(record) || record.end - record.start > PAGE_BYTES_MAX;
  return record.type === "zset" && hasPages ? countOf(record, SHAPES.zset) : 1;
}

/** The record, in pieces that are about a quarter of a step. A first one stays whole: its second tree is made in one go. */
export function piecesOf(record: BackedUpRecord): readonly BackedUpRecord[] {
  const pieces = isFirstRecord(record) ? 1 : (4 * weightOf(record)) / BATCH_WEIGHT_MAX;
  if (pieces <= 1) return [record];
  const { bytes, start, end, after = 0 } = record;
  const cut = cutLeaf("zset", bytes.subarray(start, end), (end - start) / pieces);
  return Array.from(cut, (piece) => ({ ...record, ...spanOf(piece.leaf), after: after + piece.after }));
}
