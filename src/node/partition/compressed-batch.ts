/**
 * A batch (batch.ts) as it travels and lies in the log when its origin has compressed it (docs/adr/0017).
 *
 * ```
 *   header   the batch's own, with the flag for this form
 *   body     first opcode varint · the whole batch, compressed · its size u32
 * ```
 * A leader tells by the first opcode what may wait, as in any batch. The header that counts is the outer one: numbers and time are
 * set later.
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import type { Entry } from "../../codec/raft-types.js";
import { allocOwnBytes, type Bytes, copyInto } from "../../core/bytes.js";
import type { ErrorCode } from "../../core/errors.js";
import type { Compressor } from "../../ports/compressor.js";
import { BATCH_HEADER_BYTES, COMPRESSED_FLAG, firstOpcode, isCompressed } from "./batch.js";

export type Expander = Pick<Compressor, "expand">;

/** A replica expands a batch in one turn of its event loop. */
export const COMPRESSED_BYTES_MAX = 9 * 1024 * 1024;
const SIZE_BYTES = 4;

/** Of a batch with commands. `compressed`: what a compressor has made of it. */
export function bodyOf(batch: Bytes, compressed: Bytes): Bytes {
  const body = new ByteWriter(compressed.length + 2 * SIZE_BYTES);
  body.varint(firstOpcode(batch) ?? 0);
  body.raw(compressed);
  body.u32(batch.length);
  return body.bytes.subarray(0, body.length);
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
  const reader = new ByteReader(batch, "compressed batch", code, BATCH_HEADER_BYTES);
  const sizeBytes = statedSizeOf(batch);
  if (sizeBytes === undefined) throw reader.error("it has no possible size");
  reader.varint();
  const expanded = expander.expand(batch.subarray(reader.position, -SIZE_BYTES), sizeBytes);
  if (expanded === undefined) throw reader.error(`it does not stand for ${sizeBytes} bytes`);
  copyInto(expanded, 0, batch, 0, BATCH_HEADER_BYTES);
  expanded[0] &= ~COMPRESSED_FLAG;
  return expanded;
}

function statedSizeOf(batch: Bytes): number | undefined {
  if (batch.length < BATCH_HEADER_BYTES + SIZE_BYTES) return undefined;
  const sizeBytes = batch.readUInt32LE(batch.length - SIZE_BYTES);
  return sizeBytes > BATCH_HEADER_BYTES && sizeBytes <= COMPRESSED_BYTES_MAX ? sizeBytes : undefined;
}

type Contents = Pick<Entry, "kind" | "data">;

export const isCompressedEntry = ({ kind, data }: Contents): boolean =>
  kind === "command" && isCompressed(data);

/** What an entry counts for in every bound on logs and backlogs: a few bytes may stand for megabytes of a replica's work and memory. */
export const expandedBytesOf = (entry: Contents): number =>
  (isCompressedEntry(entry) ? statedSizeOf(entry.data) : undefined) ?? entry.data.length;
