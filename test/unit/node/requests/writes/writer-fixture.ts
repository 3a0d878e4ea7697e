/** A partition's writer with a host that does what each test says. */
import assert from "node:assert/strict";
import { ByteReader } from "../../../../../src/codec/byte-reader.js";
import { decodeCommandFrom } from "../../../../../src/commands/encoding.js";
import { OK, type Reply } from "../../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../../src/commands/table.js";
import { Args, makeArgs } from "../../../../../src/commands/types.js";
import { type Bytes, EMPTY_BYTES } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import type { GroupId } from "../../../../../src/core/ids.js";
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  type BatchLevel,
  readBatchHeader,
} from "../../../../../src/node/partition/batch.js";
import type { AppliedBatch } from "../../../../../src/node/partition/partition-machine.js";
import type { Sending } from "../../../../../src/node/protocol/refusal.js";
import { MOVED } from "../../../../../src/node/requests/moved-commands.js";
import { PartitionWriter } from "../../../../../src/node/requests/writes/partition-writer.js";
import { WritePlaces } from "../../../../../src/node/requests/writes/write-places.js";
import { type WriterHost } from "../../../../../src/node/requests/writes/writer-host.js";
import { GROUP } from "../../partition/partition-fixture.js";

export const TIMEOUT_MS = 1_000;

export interface Sent extends BatchHeader {
  readonly data: Bytes;
  /** The keys that its commands set. */
  readonly keys: readonly string[];
}

function keysOf(batch: Bytes): string[] {
  const keys: string[] = [];
  const args = new Args(EMPTY_BYTES);
  const reader = new ByteReader(batch, "batch", "INTERNAL", BATCH_HEADER_BYTES);
  while (reader.remaining > 0) {
    decodeCommandFrom(reader, args);
    keys.push(args.key(1));
  }
  return keys;
}

export class ScriptedHost implements WriterHost<PartitionWriter> {
  readonly refusalOf = () => MOVED;
  readonly writtenElsewhere = new Set<number>();
  readonly laggingReplicas = {
    noteWrittenElsewhere: (group: number) => void this.writtenElsewhere.add(group),
  };
  readonly requestTimeoutMs = TIMEOUT_MS;
  readonly deadlines = { isOver: () => true };
  readonly lulls = { onLockMet: () => undefined };
  readonly writer: PartitionWriter;
  readonly sent: Sent[] = [];
  readonly openSessions = new Set<number>();
  compression: WriterHost<PartitionWriter>["compression"] = { begin: () => undefined };
  batchBudgetBytes: number | undefined;
  nowMs = 0;
  canSend = true;
  refusal: "unreachable" | "overloaded" = "unreachable";
  lost = false;
  isReplicaHere = false;
  isLocked = false;
  #sessions = 0;

  constructor(places?: WritePlaces) {
    this.writer = new PartitionWriter(GROUP, this, places);
  }

  isHeld(): boolean {
    return this.isLocked;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return this.nowMs;
  }

  newSession(): number {
    this.#sessions += 1;
    return this.#sessions;
  }

  sendBatch(_group: GroupId, batch: Bytes): Sending {
    if (!this.canSend) return this.refusal;
    this.sent.push({ ...readBatchHeader(batch), data: batch, keys: keysOf(batch) });
    return "sent";
  }

  wakeWriter(): void {
    // The tests flush by themselves.
  }

  wakeWriterAfter(): void {
    // As above.
  }

  hearsMajority(): boolean {
    return true;
  }

  isCongested(): boolean {
    return false;
  }

  isElecting(): boolean {
    return false;
  }

  isLost(): boolean {
    return this.lost;
  }

  applyingReplica(): undefined {
    return undefined;
  }

  replica(): undefined {
    return undefined;
  }

  hasReplica(): boolean {
    return this.isReplicaHere;
  }

  sessionOpened(session: number): void {
    this.openSessions.add(session);
  }

  sessionClosed(session: number): void {
    this.openSessions.delete(session);
  }

  // --- What tests do ---

  /** Sets `keys`, one command each, and returns where their answers will be. */
  set(keys: readonly string[], level: BatchLevel = "majority"): Reply[] {
    const answers: Reply[] = [];
    for (const key of keys) {
      const spec = COMMANDS.byName("SET");
      assert(spec !== undefined);
      const onReply = (reply: Reply) => answers.push(reply);
      this.writer.submit(spec.opcode, makeArgs(["SET", key, "v"]), level, { onReply }, undefined);
    }
    return answers;
  }

  /** One batch of `keys`, sent. */
  send(...keys: readonly string[]): Reply[] {
    const answers = this.set(keys);
    this.writer.flush();
    return answers;
  }

  get last(): Sent {
    const last = this.sent.at(-1);
    assert(last !== undefined, "nothing was sent");
    return last;
  }

  result(batch: Sent, status: AppliedBatch["status"] = "applied", replies = batch.keys.length): void {
    const { session, sequence } = batch;
    const list = Array.from({ length: replies }, () => OK);
    this.writer.onResult({ session, sequence, status, replies: list });
  }

  at(nowMs: number): void {
    this.nowMs = nowMs;
    this.writer.sweep();
  }
}

export function codesOf(answers: readonly Reply[]): string[] {
  return answers.map((answer) => (answer instanceof MinikeyError ? answer.code : "done"));
}
