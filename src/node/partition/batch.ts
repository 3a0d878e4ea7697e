/**
 * Writes travel in batches: all that one node has for one partition in one turn of the event loop is one
 * entry of that partition's Raft log. The node that received the commands (the origin) numbers its batches of
 * a session one by one; the state machine applies each number once and in order, whatever is sent again
 * (dissertation §6.3, with a node as the client).
 *
 * ```
 *  0        1        2        8            14           18          22
 *  ┌────────┬────────┬────────┬────────────┬────────────┬───────────┬──────────────────┐
 *  │ format │ level  │ time   │ session    │ sequence   │ acked     │ commands …       │
 *  │ u8 = 1 │ u8     │ u48 ms │ u48        │ u32        │ u32       │ to the end       │
 *  └────────┴────────┴────────┴────────────┴────────────┴───────────┴──────────────────┘
 * ```
 * `time` is set by the leader that proposes the batch, never by the origin. `acked`: the origin has the replies
 * of all batches up to this number, so nobody need remember them. Number 1 has none before it and tells instead
 * when the session was opened, in seconds by the origin's clock: a partition opens none that it may have forgotten
 * (sessions.ts). Integers are little-endian.
 *
 * Format 3 is a batch with a *budget* of 2ⁿ bytes (batch-limits.ts); n is in the upper seven bits of `level`. With 128 added to
 * either format, the commands are compressed (compressed-batch.ts).
 *
 * A *correction* of the partition's time is an entry of its own: such a header of format 2, with nothing but the time.
 * Nodes of version 0.1.0 know neither format, and end where they are to apply one (`LogVersions`).
 */
import { ByteReader } from "../../codec/byte-reader.js";
import { decodeCommandFrom } from "../../commands/encoding.js";
import type { Args } from "../../commands/types.js";
import { allocOwnBytes, type Bytes, copyInto, EMPTY_BYTES, readU48 } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";

export const BATCH_HEADER_BYTES = 22;
const FORMAT = 1;
const CORRECTION_FORMAT = 2;
const BUDGET_FORMAT = 3;
export const COMPRESSED_FLAG = 0x80;

/** `majority`: answered once committed. `all`: answered once every replica has it on disk. */
export type BatchLevel = "majority" | "all";

export interface BatchHeader {
  readonly level: BatchLevel;
  readonly timeMs: number;
  readonly session: number;
  readonly sequence: number;
  readonly acked: number;
  readonly budgetBytes: number | undefined;
}

/** A batch of `commands[start, end)`, in memory of its own, without a number yet. */
export function makeBatch(level: BatchLevel, commands: Bytes, start: number, end: number): Bytes {
  const batch = allocOwnBytes(BATCH_HEADER_BYTES + end - start);
  batch[0] = FORMAT;
  batch[1] = level === "all" ? 1 : 0;
  batch.fill(0, 2, BATCH_HEADER_BYTES);
  copyInto(batch, BATCH_HEADER_BYTES, commands, start, end);
  return batch;
}

/** Set by the origin, before it first sends the batch. */
export function tagBatch(batch: Bytes, session: number, sequence: number, acked: number): void {
  batch.writeUIntLE(session, 8, 6);
  batch.writeUInt32LE(sequence, 14);
  batch.writeUInt32LE(acked, 18);
}

/** Set by the origin, as the tag is. Rounded down to a power of two. */
export function budgetBatch(batch: Bytes, budgetBytes: number): void {
  batch[0] = BUDGET_FORMAT;
  batch[1] = ((31 - Math.clz32(budgetBytes)) << 1) | (batch[1] & 1);
}

/** Set by the leader, just before it proposes. */
export function stampBatch(batch: Bytes, timeMs: number): void {
  batch.writeUIntLE(timeMs, 2, 6);
}

/** Sets the partition's time back to `timeMs`. */
export function makeTimeCorrection(timeMs: number): Bytes {
  const correction = makeBatch("majority", EMPTY_BYTES, 0, 0);
  correction[0] = CORRECTION_FORMAT;
  stampBatch(correction, timeMs);
  return correction;
}

/** The time that an entry sets back to; undefined for a batch. */
export function timeCorrectionIn(data: Bytes): number | undefined {
  const isCorrection = data.length === BATCH_HEADER_BYTES && data[0] === CORRECTION_FORMAT;
  return isCorrection ? readU48(data, 2) : undefined;
}

export const levelOf = (batch: Bytes): BatchLevel => ((batch[1] & 1) === 1 ? "all" : "majority");

/** Then its header and its first opcode can be read, and nothing else. */
export const isCompressed = (batch: Bytes): boolean => (batch[0] & COMPRESSED_FLAG) !== 0;

export function readBatchHeader(batch: Bytes): BatchHeader {
  const format = batch[0] & ~COMPRESSED_FLAG;
  if (batch.length < BATCH_HEADER_BYTES || (format !== FORMAT && format !== BUDGET_FORMAT)) {
    throw new MinikeyError(
      "PROTOCOL",
      `malformed batch: ${batch.length} bytes, format ${batch.length === 0 ? "none" : batch[0]}`,
    );
  }
  return {
    level: levelOf(batch),
    timeMs: readU48(batch, 2),
    session: readU48(batch, 8),
    sequence: batch.readUInt32LE(14),
    acked: batch.readUInt32LE(18),
    budgetBytes: format === BUDGET_FORMAT ? (1 << (batch[1] >> 1)) >>> 0 : undefined,
  };
}

/** The number of the batch's first command; undefined for a batch without any. */
export function firstOpcode(batch: Bytes): number | undefined {
  const reader = new ByteReader(batch, "batch", "PROTOCOL", BATCH_HEADER_BYTES);
  return reader.remaining === 0 ? undefined : reader.varint();
}

/** Points `args` at the batch's first command and returns its number; undefined for a batch without any. */
export function firstCommand(batch: Bytes, args: Args): number | undefined {
  const reader = new ByteReader(batch, "batch", "PROTOCOL", BATCH_HEADER_BYTES);
  return reader.remaining === 0 ? undefined : decodeCommandFrom(reader, args);
}

export const commandsOf = (batch: Bytes): ByteReader =>
  new ByteReader(batch, "batch", "DATA_CORRUPT", BATCH_HEADER_BYTES);
