/** The writes to one partition that gather for its next batch (partition-writer.ts). */
import { ByteWriter } from "../../../codec/byte-writer.js";
import { FRAME_BYTES_MAX } from "../../../codec/frame.js";
import { encodeCommand } from "../../../commands/encoding.js";
import type { Args } from "../../../commands/types.js";
import { BATCH_WEIGHT_MAX } from "../../../commands/weight.js";
import { MinikeyError } from "../../../core/errors.js";
import { type BatchLevel, makeBatch } from "../../partition/batch.js";
import { type Batch, type Command, newBatch } from "./write-batch.js";

const MIB = 1024 * 1024;
const BATCH_BYTES_MAX = MIB;
/** The rest of a frame is for headers, and for what has gathered before the command. */
const COMMAND_BYTES_MAX = FRAME_BYTES_MAX - 2 * BATCH_BYTES_MAX;
/** Of the varint in front of an argument that fits a frame. */
const LENGTH_BYTES_MAX = 4;

/** Of a command that no frame can carry: its batch would never be sent, and all later numbers would wait for it. */
export function refusalOfSize(sizeBytes: number, argumentCount: number): MinikeyError | undefined {
  if (sizeBytes + LENGTH_BYTES_MAX * argumentCount <= COMMAND_BYTES_MAX) return undefined;
  const problem = `nothing is carried out: a write takes at most ${COMMAND_BYTES_MAX / MIB} MiB in the log`;
  return new MinikeyError("VALUE_TOO_LARGE", problem);
}

export class BatchBuilder {
  readonly #encoded = new ByteWriter(16 * 1024);
  #commands: Command[] = [];
  #weight = 0;
  #replyBytes = 0;
  #level: BatchLevel = "majority";
  #deadlineMs = 0;

  get isEmpty(): boolean {
    return this.#commands.length === 0;
  }

  get isFull(): boolean {
    return this.sizeBytes >= BATCH_BYTES_MAX;
  }

  get sizeBytes(): number {
    return this.#encoded.length;
  }

  /** Whether so much can go with what has gathered. */
  takes(sizeBytes: number, weight: number, level: BatchLevel): boolean {
    const hasRoom =
      this.sizeBytes + sizeBytes <= BATCH_BYTES_MAX && this.#weight + weight <= BATCH_WEIGHT_MAX;
    return hasRoom && level === this.#level;
  }

  /** Before the first write. */
  begin(level: BatchLevel, deadlineMs: number): void {
    this.#level = level;
    this.#deadlineMs = deadlineMs;
  }

  add(opcode: number, args: Args, weight: number, command: Command): void {
    encodeCommand(this.#encoded, opcode, args);
    this.#commands.push(command);
    this.#weight += weight;
  }

  /** Of the write that was added last. */
  expectReply(sizeBytes: number): void {
    this.#replyBytes += sizeBytes;
  }

  /** All that have gathered. `last`: which of the writes to the partition the last of them is. */
  cut(last: number): Batch {
    const commands = this.#commands;
    const replyBytes = this.#replyBytes;
    const data = makeBatch(this.#level, this.#encoded.bytes, 0, this.sizeBytes);
    this.#encoded.clear();
    this.#commands = [];
    this.#weight = 0;
    this.#replyBytes = 0;
    const count = commands.length;
    return newBatch({
      first: last - count + 1,
      count,
      data,
      level: this.#level,
      commands,
      replyBytes,
      deadlineMs: this.#deadlineMs,
    });
  }
}
