/**
 * Writes records to a cluster: the batches of all partitions side by side, within a bound of memory.
 *
 * Every record's fate is counted exactly once, and a collection in parts (fills.ts) is one record. A batch that the cluster
 * refuses for what is in it is sent again record by record, which tells the bad ones from the good; or partition by
 * partition, when the keyspace has others by now.
 *
 * In a strong keyspace the way to the node sends a batch again whose answer was lost, and it applies once. In an
 * eventual one no such way can (docs/consistency.md), so the loader does: records are whole values, and storing one
 * twice leaves what storing it once does.
 */
import { expectArray, expectNumber } from "../../client/values.js";
import type { Argument, Channel, WireReply } from "../../client/wire.js";
import { RECORD_JSON } from "../../codec/record-batch.js";
import { piecesOf } from "../../commands/collections/fill-size.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError, mayPass } from "../../core/errors.js";
import { slotOfBytes } from "../../sharding/slots.js";
import {
  CHANGED_MEANWHILE,
  conditionOf,
  describeFailure,
  type Fill,
  type FillPart,
  type Fills,
  gapReason,
} from "./fills.js";
import type { LoadRecord } from "./formats/records.js";
import { type Batch, firstRecord, RecordQueue, splitBatch } from "./record-queue.js";

export interface LoaderOptions {
  /** Bytes of records on their way. */
  readonly bytesMax: number;
  /** How long one batch may take before the load gives up, a cluster without quorum included. */
  readonly timeoutMs: number;
  /** The records go into an eventual keyspace. */
  readonly isEventual: boolean;
  readonly partitionOfSlot: Uint16Array;
  /** The same, asked anew; undefined when nobody tells. */
  readonly partitionsNow: () => Promise<Uint16Array | undefined>;
  /** Partition → the way to the node that is asked to store its records. */
  readonly channels: readonly Channel[];
  /** Shared with the loaders before and after this one, as a collection may go on in the next. */
  readonly fills: Fills;
  /** A record that the cluster refuses for what it is: too large, for instance. */
  readonly onRefused: (line: number, reason: string, key: Bytes) => void;
}

export interface LoadCounts {
  readonly created: number;
  readonly replaced: number;
  readonly refused: number;
}

/** Before a batch is offered again: a node was lost, overloaded or without quorum. */
const RETRY_AFTER_MS = 100;
/** How long a record waits for others to go with, when its partition has nothing else on its way. */
const LINGER_MS = 10;

/** Redis takes expiries up to 2^63 − 1 ms, and a node up to 2^53 − 1. */
const EXPIRES_TOO_LATE =
  "it expires after the year 287396, which no key can here: give it an earlier expiry, or none";

export class Loader {
  /** The keyspace has other partitions than it was told: another loader would be faster. */
  isOutdated = false;
  readonly #options: LoaderOptions;
  readonly #queues: readonly RecordQueue[];
  #bytes = 0;
  readonly #counts = { created: 0, replaced: 0, refused: 0 };
  #failure: { readonly line: number; readonly error: MinikeyError } | undefined;
  #lingerTimer: NodeJS.Timeout | undefined;
  #isDraining = false;
  #wake: (() => void) | undefined;

  constructor(options: LoaderOptions) {
    this.#options = options;
    this.#queues = options.channels.map(() => new RecordQueue());
  }

  get counts(): LoadCounts {
    return { ...this.#counts };
  }

  /** Why the load cannot go on, and the first line whose record may not be stored. */
  get failure(): { readonly line: number; readonly error: MinikeyError } | undefined {
    return this.#failure;
  }

  get hasRoom(): boolean {
    return this.#bytes < this.#options.bytesMax;
  }

  /** Takes one record, copied; the caller waits for `room` when `hasRoom` is false. Takes none after a failure. */
  add(record: LoadRecord): void {
    if (this.#failure !== undefined) return;
    const slot = slotOfBytes(record.key, record.keyStart, record.keyEnd);
    const partition = this.#options.partitionOfSlot[slot];
    const queue = this.#queues[partition];
    this.#bytes += queue.add(record, this.#options.fills.partOf(record));
    if (queue.maySend) this.#sendNext(partition);
  }

  /** A line could not be read. `partOf`: the key that it has further items of, if that is known. */
  noteGap(partOf: Bytes | undefined): void {
    const fill = this.#options.fills.noteGap(partOf);
    if (fill !== undefined) this.#markIncomplete(fill);
  }

  /** Resolves when there is room for more. */
  async room(): Promise<void> {
    while (!this.hasRoom) {
      this.#flush();
      await this.#change();
    }
  }

  /** Resolves when nothing is on its way. Nothing is added afterwards. */
  async idle(): Promise<void> {
    this.#isDraining = true;
    this.#flush();
    while (this.#queues.some((queue) => queue.isBusy || !queue.isEmpty)) await this.#change();
    clearTimeout(this.#lingerTimer);
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Sends what there is, enough for a batch or not. */
  #flush(): void {
    this.#queues.forEach((queue, partition) => {
      if (!queue.isBusy && !queue.isEmpty) this.#send(partition, queue.take()!);
    });
  }

  /** Sends what may be sent of a partition; when that is nothing, and nothing is at the cluster, waits a moment for more. */
  #sendNext(partition: number): void {
    const queue = this.#queues[partition];
    while (queue.maySend && (queue.isFull || (this.#isDraining && !queue.isEmpty))) {
      this.#send(partition, queue.take()!);
    }
    if (!queue.isBusy && !queue.isEmpty) {
      this.#lingerTimer ??= setTimeout(() => {
        this.#lingerTimer = undefined;
        this.#flush();
      }, LINGER_MS);
    }
  }

  #send(partition: number, batch: Batch): void {
    const { collection } = batch;
    if (collection !== undefined && (collection.isBehindGap || collection.fill.hasFailed)) {
      // Not at once: each release sends the next, and thousands of parts may wait.
      queueMicrotask(() => {
        this.#refuse(batch, gapReason(collection));
        this.#release(partition, batch);
      });
      return;
    }
    const nowMs = performance.now();
    if (batch.deadlineMs === 0) batch.deadlineMs = nowMs + this.#options.timeoutMs;
    this.#options.channels[partition].submit({
      args: commandOf(batch),
      kind: "write-once",
      timeoutMs: Math.max(1, Math.ceil(batch.deadlineMs - nowMs)),
      onReply: (reply) => this.#onReply(partition, batch, reply),
    });
  }

  #onReply(partition: number, batch: Batch, reply: WireReply): void {
    const count = batch.lines.length;
    if (!(reply instanceof MinikeyError)) {
      const created = expectNumber(count === 1 ? expectArray(reply)[0] : reply);
      if (batch.collection === undefined) {
        this.#counts.created += created;
        this.#counts.replaced += count - created;
      } else this.#countPart(batch.collection, created, expectNumber(expectArray(reply)[1]));
      this.#bytes -= batch.records.length;
    } else if (this.#mayHelp(reply) && performance.now() < batch.deadlineMs) {
      batch.refusal = reply;
      setTimeout(() => this.#send(partition, batch), RETRY_AFTER_MS);
      return;
    } else if (mayPass(reply)) {
      // The last attempt had no time left for an answer; what the cluster said before is the reason.
      this.#fail(batch, batch.refusal ?? reply);
    } else if (reply.code === "OUT_OF_MEMORY") {
      this.#fail(batch, reply);
    } else if (count > 1) {
      this.#sendInParts(partition, batch).catch((error: unknown) => {
        this.#fail(batch, new MinikeyError("INTERNAL", String(error), { cause: error }));
        this.#release(partition, batch);
      });
      return;
    } else this.#refuse(batch, reasonOf(batch, reply));
    this.#release(partition, batch);
  }

  #countPart({ fill, after }: FillPart, created: number, version: number): void {
    fill.version = version;
    if (after > 0) return;
    fill.stored = created === 1 ? "created" : "replaced";
    if (!fill.isIncomplete) this.#counts[fill.stored] += 1;
  }

  #markIncomplete(fill: Fill): void {
    if (!fill.isIncomplete && fill.stored !== undefined) this.#counts[fill.stored] -= 1;
    fill.isIncomplete = true;
  }

  /** Of a batch of one record. A collection fails once, and does not count as stored from then on. */
  #refuse(batch: Batch, reason: string): void {
    this.#bytes -= batch.records.length;
    const { collection } = batch;
    if (collection !== undefined) {
      const { fill } = collection;
      if (fill.hasFailed) return;
      fill.hasFailed = true;
      this.#markIncomplete(fill);
    }
    this.#counts.refused += 1;
    const { bytes, keyStart, keyEnd } = firstRecord(batch);
    const told = collection === undefined ? reason : describeFailure(collection, reason);
    this.#options.onRefused(batch.lines[0], told, bytes.subarray(keyStart, keyEnd));
  }

  async #sendInParts(partition: number, batch: Batch): Promise<void> {
    const table = await this.#options.partitionsNow();
    const parts = table === undefined ? [] : splitBatch(batch, table);
    this.isOutdated ||= parts.length > 1;
    this.#queues[partition].putBack(parts.length > 1 ? parts : splitBatch(batch));
    this.#release(partition, batch);
  }

  #release(partition: number, batch: Batch): void {
    this.#queues[partition].release(batch);
    this.#sendNext(partition);
    this.#wake?.();
    this.#wake = undefined;
  }

  /** Whether the same batch may be sent again after this answer. */
  #mayHelp({ outcome, retryable }: MinikeyError): boolean {
    return outcome === "unknown" ? this.#options.isEventual : retryable;
  }

  /** The load stops: what has not been sent yet is not sent any more. */
  #fail(batch: Batch, error: MinikeyError): void {
    let { line } = this.#failure ?? { line: Number.POSITIVE_INFINITY };
    for (const lost of [batch, ...this.#queues.flatMap((queue) => queue.takeAll())]) {
      line = Math.min(line, lost.collection?.fill.line ?? lost.lines[0]);
      this.#bytes -= lost.records.length;
    }
    this.#failure = { line, error: this.#failure?.error ?? error };
  }
}

/** Why a record was refused. Some errors of the node are about arguments that the user has never seen. */
function reasonOf({ expiresAtMs }: Batch, { code, message }: MinikeyError): string {
  if (expiresAtMs > Number.MAX_SAFE_INTEGER) return EXPIRES_TOO_LATE;
  return code === "VERSION_MISMATCH" ? CHANGED_MEANWHILE : message;
}

/** One record goes by the command that everybody knows, so that a refusal is about that record. */
function commandOf(batch: Batch): readonly Argument[] {
  const { bytes, type, keyStart, keyEnd, valueStart, valueEnd } = firstRecord(batch);
  const key = bytes.subarray(keyStart, keyEnd);
  if (batch.lines.length > 1) return ["KV.LOAD", key, batch.records];
  const { collection, expiresAtMs } = batch;
  if (collection !== undefined) {
    const terms = [collection.type, ...conditionOf(collection), expiresAtMs, collection.after];
    return ["KV.FILL", key, ...terms, ...piecesOf(collection.type, bytes.subarray(valueStart, valueEnd))];
  }
  const typeName = type === RECORD_JSON ? "json" : "string";
  return ["KV.PUT", key, typeName, "any", "0", expiresAtMs, bytes.subarray(valueStart, valueEnd)];
}
