/** A batch of writes as its origin keeps it, from when it is cut until it is answered (partition-writer.ts). */
import { ByteReader } from "../../../codec/byte-reader.js";
import { decodeCommandFrom } from "../../../commands/encoding.js";
import { Args } from "../../../commands/types.js";
import { type Bytes, copyBytes, EMPTY_BYTES } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  type BatchLevel,
  makeBatch,
  readBatchHeader,
  tagBatch,
} from "../../partition/batch.js";
import { compressedBatch } from "../../partition/compressed-batch.js";
import { type AppliedBatch, isCutShort } from "../../partition/partition-machine.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import type { Refusal } from "../../protocol/refusal.js";
import { type MovedCommand, placeOfWrite } from "../moved-commands.js";

/** No object literal: after a burst V8 would make all of these among the old objects, where they keep their sinks for long. */
export class Command {
  readonly sink: ReplySink;
  readonly context: RequestContext | undefined;

  constructor(sink: ReplySink, context: RequestContext | undefined) {
    this.sink = sink;
    this.context = context;
  }
}

/** A command whose time is over, and whose sink waits for its reply all the same (overdue-writes.ts). */
export interface OverdueWrite {
  readonly sink: ReplySink;
  /** Among the commands of its batch. */
  readonly index: number;
}

export const NONE_OVERDUE: readonly OverdueWrite[] = [];

/** As the epoch of a sending: the batch is to be sent again. */
export const NEVER_SENT = -1;

export interface Batch {
  /** Which of the writes to this partition its first command is, and how many it was made with. */
  readonly first: number;
  readonly count: number;
  /** What it takes of the window's bytes. */
  windowBytes: number;
  /** The stored values that its commands are expected to answer. */
  readonly replyBytes: number;
  session: number;
  sequence: number;
  data: Bytes;
  /** It has no number, and gets none, while that is so. */
  isCompressing: boolean;
  /** What is sent in place of the commands in `data`. */
  compressedBody: Bytes | undefined;
  readonly level: BatchLevel;
  /** Empty when they have been answered already, or are overdue. */
  commands: readonly Command[];
  overdue: readonly OverdueWrite[];
  /** By the partition's `RequestClock`, as `sentMs` is. */
  deadlineMs: number;
  /** By the same clock, when its first command first met a lock. */
  lockedSinceMs: number | undefined;
  /** Times sent and not refused since: above 0, a leader may have proposed it. */
  uncertain: number;
  /** Why it was not taken the last time. */
  refusal: Refusal;
  /** The writer's epoch when it was sent last. */
  sentEpoch: number;
  sentMs: number;
  /** Its long replies are being fetched. */
  isFetching: boolean;
  isDone: boolean;
}

type Contents = Pick<Batch, "first" | "count" | "data" | "level" | "commands" | "replyBytes" | "deadlineMs">;

/** Not numbered or sent yet. */
export function newBatch(
  { first, count, data, level, commands, replyBytes, deadlineMs }: Contents,
  refusal: Refusal = "unreachable",
): Batch {
  return {
    first,
    count,
    windowBytes: 0,
    replyBytes,
    session: 0,
    sequence: 0,
    data,
    isCompressing: false,
    compressedBody: undefined,
    level,
    commands,
    overdue: NONE_OVERDUE,
    deadlineMs,
    lockedSinceMs: undefined,
    uncertain: 0,
    refusal,
    sentEpoch: 0,
    sentMs: 0,
    isFetching: false,
    isDone: false,
  };
}

/** For a leader to stamp. */
export function bytesToSend(batch: Batch): Bytes {
  if (batch.compressedBody !== undefined) return compressedBatch(batch.data, batch.compressedBody);
  // The bytes of an earlier sending may still lie in a log or a queue.
  if (batch.uncertain > 0) batch.data = copyBytes(batch.data);
  return batch.data;
}

/** Of one that has a number, and that no leader can have proposed: from now on only the number is sent. */
export function dropCommands(batch: Batch): void {
  batch.data = emptyBatch(readBatchHeader(batch.data));
  batch.compressedBody = undefined;
}

/** The bytes of one without commands. */
export function emptyBatch({
  level,
  session,
  sequence,
  acked,
}: Omit<BatchHeader, "timeMs" | "budgetBytes">): Bytes {
  const data = makeBatch(level, EMPTY_BYTES, 0, 0);
  tagBatch(data, session, sequence, acked);
  return data;
}

/** Throws `PROTOCOL` for a result that no state machine gives: another node has sent it. */
export function requirePossible(
  { status, replies }: Pick<AppliedBatch, "status" | "replies">,
  { commands, count, overdue, sequence }: Batch,
  inFlight: readonly Batch[],
): void {
  const isWhole = status === "applied" ? replies.length === count : replies.length <= count;
  // One that was answered already may have been emptied.
  const isCounted = isWhole || (commands.length === 0 && overdue.length === 0);
  const isLast = !isCutShort(status) || !inFlight.some((other) => other.isDone && other.sequence > sequence);
  if (isCounted && isLast) return;
  throw new MinikeyError(
    "PROTOCOL",
    `impossible result of a batch: ${status}, ${replies.length} replies to ${count} commands`,
  );
}

/** A batch of what is left after the first `skipped` commands. */
export function restOf(batch: Batch, skipped: number): Batch {
  const args = new Args(EMPTY_BYTES);
  const reader = new ByteReader(batch.data, "batch", "INTERNAL", BATCH_HEADER_BYTES);
  for (let i = 0; i < skipped; i += 1) decodeCommandFrom(reader, args);
  const data = makeBatch(batch.level, batch.data, reader.position, batch.data.length);
  const rest = {
    first: batch.first + skipped,
    count: batch.count - skipped,
    commands: batch.commands.slice(skipped),
  };
  return newBatch({ ...batch, ...rest, data }, batch.refusal);
}

/** Its commands, of which none was carried out, for other partitions. */
export function movedWrites({ data, first, commands, level }: Batch): MovedCommand[] {
  const reader = new ByteReader(data, "batch", "INTERNAL", BATCH_HEADER_BYTES);
  return commands.map(({ sink, context }, i) => {
    const args = new Args(EMPTY_BYTES);
    const opcode = decodeCommandFrom(reader, args);
    return { place: placeOfWrite(first + i), opcode, args, sink, context, level };
  });
}
