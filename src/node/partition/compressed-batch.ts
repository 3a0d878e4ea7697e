/**
 * A batch (batch.ts) as it travels and lies in the log when its origin has compressed it (docs/adr/0017).
 *
 * ```
 *   header   the batch's own, with the flag for this form
 *   body     first opcode varint · size varint · the whole batch, compressed: blob · zeros
 * ```
 * A leader tells by the first opcode what may wait, as in any batch. The header that counts is the outer one: numbers and time are
 * set later. The zeros make it an eighth of `size` at least, since memory and work are bounded by the bytes of entries.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import type { Entry } from "../../codec/raft-types.js";
import { allocOwnBytes, type Bytes, copyInto } from "../../core/bytes.js";
import type { ErrorCode } from "../../core/errors.js";
import type { Compressor } from "../../ports/compressor.js";
import { BATCH_HEADER_BYTES, COMPRESSED_FLAG, firstOpcode, isCompressed } from "./batch.js";

export type Expander = Pick<Compressor, "expand">;

const RATIO_MAX = 8;
/** A replica expands a batch in one turn of its event loop. */
export const COMPRESSED_BYTES_MAX = 9 * 1024 * 1024;

/** Of a batch with commands. `compressed`: what a compressor has made of it. */
export function bodyOf(batch: Bytes, compressed: Bytes): Bytes {
  const sizeBytesMin = Math.ceil(batch.length / RATIO_MAX);
  const body = new ByteWriter(Math.max(sizeBytesMin, compressed.length + BATCH_HEADER_BYTES));
  body.varint(firstOpcode(batch) ?? 0);
  body.varint(batch.length);
  body.blob(compressed);
  return body.bytes.fill(0, body.length).subarray(0, Math.max(body.length, sizeBytesMin));
}

/** With the header that `batch` has now, in memory of its own. */
export function compressedBatch(batch: Bytes, body: Bytes): Bytes {
  const compressed = allocOwnBytes(BATCH_HEADER_BYTES + body.length);
  copyInto(compressed, 0, batch, 0, BATCH_HEADER_BYTES);
  compressed[0] |= COMPRESSED_FLAG;
  copyInto(compressed, BATCH_HEADER_BYTES, body, 0, body.length);
  return compressed;
}

/** As it was made; the same bytes unless it is compressed. Throws `MinikeyError` with that code for a malformed one. */
export function expandedBatch(batch: Bytes, expander: Expander, code: ErrorCode): Bytes {
  if (!isCompressed(batch)) return batch;
  const { reader, sizeBytes } = openBody(batch, code);
  const expanded = expander.expand(reader.blob(), sizeBytes);
  if (expanded === undefined) throw reader.error(`it does not stand for ${sizeBytes} bytes`);
  copyInto(expanded, 0, batch, 0, BATCH_HEADER_BYTES);
  expanded[0] &= ~COMPRESSED_FLAG;
  return expanded;
}

function openBody(batch: Bytes, code: ErrorCode): { reader: ByteReader; sizeBytes: number } {
  const reader = new ByteReader(batch, "compressed batch", code, BATCH_HEADER_BYTES);
  reader.varint();
  const sizeBytes = reader.varint();
  if (sizeBytes <= BATCH_HEADER_BYTES || sizeBytes > Math.min(RATIO_MAX * batch.length, COMPRESSED_BYTES_MAX))
    throw reader.error(`${batch.length} bytes cannot stand for ${sizeBytes}`);
  return { reader, sizeBytes };
}

export const isCompressedEntry = ({ kind, data }: Entry): boolean => kind === "command" && isCompressed(data);

/** Of its data. */
export const expandedBytesOf = (entry: Entry): number =>
  isCompressedEntry(entry) ? openBody(entry.data, "DATA_CORRUPT").sizeBytes : entry.data.length;
