/** One load: from a recognized file into the cluster, until its end, an interruption, or the loss of the cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Bytes } from "../../core/bytes.js";
import { ExitError } from "../failure.js";
import { AofTransactions, isMark, nameOf } from "./aof-transactions.js";
import { BadLines } from "./bad-lines.js";
import { CommandReplay, replayedSpecOf } from "./command-replay.js";
import { DeferredExpiries } from "./deferred-expiries.js";
import { AofReader } from "./formats/aof-reader.js";
import type { RecordReader } from "./formats/reader.js";
import type { BadLine, LoadRecord } from "./formats/records.js";
import type { Source } from "./input/source.js";
import { KeyspaceWriter } from "./keyspace-writer.js";
import type { Input } from "./open-input.js";
import { Progress } from "./progress.js";
import { type LoadResult, resultOf } from "./summary.js";
import type { TargetOptions } from "./target.js";

export interface RunOptions extends TargetOptions {
  /** Name or number; undefined for the default. */
  readonly keyspace: string | undefined;
  readonly fromLine: number;
  /** For people. */
  readonly note: (line: string) => void;
}

export interface RunEnd {
  readonly result: LoadResult;
  /** Why not all of the file was read, and how to go on. */
  readonly stopped: string | undefined;
}

/** Ctrl-C also ends the producer of a pipe, perhaps amid a line. The end of its output may be noticed before the signal. */
const SIGNAL_MS = 20;

export class LoadRun {
  readonly #source: Source;
  readonly #input: Input;
  readonly #options: RunOptions;
  readonly #writer: KeyspaceWriter;
  readonly #replay: CommandReplay;
  readonly #transactions: AofTransactions;
  readonly #expiries: DeferredExpiries;
  readonly #badLines: BadLines;
  readonly #startMs = performance.now();
  /** The last line that was read and dealt with. */
  #lastLine = 0;
  /** Where the collection begins of which a part was taken last: more parts may follow. */
  #collectionLine: number | undefined;
  /** With `--keyspace`: the first database in the file, which alone is loaded. */
  #onlyDatabase: number | undefined;
  /** Why the rest of the file could not be read. */
  #readFailure: string | undefined;
  /** Which expiries are still deferred, and why. */
  #restoreFailure: string | undefined;
  #isInterrupted = false;
  /** Ends the wait for more lines. */
  #wake: () => void = () => undefined;

  private constructor(
    source: Source,
    input: Input,
    options: RunOptions,
    badLines: BadLines,
    writer: KeyspaceWriter,
  ) {
    this.#source = source;
    this.#input = input;
    this.#options = options;
    this.#badLines = badLines;
    this.#writer = writer;
    const expiries = new DeferredExpiries(options);
    this.#expiries = expiries;
    const onBad = (bad: BadLine): void => badLines.report(bad);
    this.#replay = new CommandReplay({ ...options, expiries, onBad });
    this.#transactions = new AofTransactions(onBad);
  }

  /** Fails when there is no such cluster or keyspace. */
  static async open(source: Source, input: Input, options: RunOptions): Promise<LoadRun> {
    const badLines = new BadLines(source.name, options.note);
    const { format } = input.recognition;
    const isOfRedis = format === "rdb" || format === "aof";
    const onRefused = (line: number, reason: string, key: Bytes): void =>
      badLines.report({ line, column: 0, reason, key: isOfRedis ? key : undefined });
    const writer = await KeyspaceWriter.open({ ...options, onRefused });
    return new LoadRun(source, input, options, badLines, writer);
  }

  async close(): Promise<void> {
    await Promise.all([this.#writer.close(), this.#replay.close()]);
  }

  /** Reads no more, waits for what is on its way. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#wake();
  }

  async run(): Promise<RunEnd> {
    const stored = (): number => this.#writer.counts.created + this.#writer.counts.replaced;
    const progress = await Progress.start(this.#source, stored, process.stderr);
    try {
      await this.#readAll();
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      this.#readFailure = error.message;
    } finally {
      await this.#finish();
      progress?.stop();
    }
    this.#badLines.summarize();
    const { created, replaced } = this.#writer.counts;
    const { format } = this.#input.recognition;
    const counts = {
      created,
      replaced,
      failed: this.#badLines.count,
      lastLine: this.#lastLine,
      ...(format === "aof" || this.#replay.count > 0 ? { commands: this.#replay.count } : {}),
    };
    const result = resultOf(this.#input, counts, performance.now() - this.#startMs);
    const reasons = [this.#stopReason(), this.#restoreFailure].filter((reason) => reason !== undefined);
    return { result, stopped: reasons.length === 0 ? undefined : reasons.join("; but ") };
  }

  async #readAll(): Promise<void> {
    const reader = this.#input.recognition.openReader();
    const chunks = readerByChunk(reader, this.#chunks())[Symbol.asyncIterator]();
    try {
      while ((await this.#hasNext(chunks)) && (await this.#takeAll(reader)));
      if (!this.#isInterrupted && this.#writer.failure === undefined) this.#transactions.end();
    } finally {
      this.#source.stop();
    }
  }

  async *#chunks(): AsyncGenerator<Buffer, void, undefined> {
    yield* this.#input.chunks;
    if (this.#source.totalBytes === undefined) await sleep(SIGNAL_MS);
  }

  /** Waits for one more chunk; false at the end, and when interrupted meanwhile. */
  async #hasNext(chunks: AsyncIterator<void>): Promise<boolean> {
    return await new Promise((resolve, reject) => {
      this.#wake = () => resolve(false);
      chunks.next().then(({ done }) => resolve(done !== true), reject);
    });
  }

  /** False when no more are to be read. */
  async #takeAll(reader: RecordReader): Promise<boolean> {
    const { keyspace, fromLine } = this.#options;
    while (reader.next()) {
      if (this.#isInterrupted || this.#writer.failure !== undefined) return false;
      if (keyspace !== undefined) this.#onlyDatabase ??= databaseOf(reader);
      if (reader.line >= fromLine || reader.hides?.(fromLine) === true) {
        const found = reader.read();
        if (found !== "blank") this.#notePlace(found === "record" ? reader.record : undefined);
        if (found === "bad") {
          this.#badLines.report(reader.bad);
          this.#writer.noteGap(reader.bad);
        } else if (found === "command") await this.#carryOut(reader);
        else if (found === "record") {
          const record = this.#recordOf(reader);
          if (!this.#takeHere(record, reader)) await this.#takeElsewhere(record, reader);
        }
      }
      this.#lastLine = reader.line;
      if (!this.#writer.hasRoom) await this.#writer.room();
    }
    return !this.#isInterrupted;
  }

  #notePlace(record: LoadRecord | undefined): void {
    if (record?.collection === undefined) this.#collectionLine = undefined;
    else if (record.collection.after === 0) this.#collectionLine = record.line;
  }

  /** Commands may follow the snapshot of an append-only file, and change its expiries. */
  #recordOf(reader: RecordReader): LoadRecord {
    const isAofBase = reader instanceof AofReader && reader.hasAofBase;
    return isAofBase ? this.#expiries.deferRecord(reader.record, reader.database) : reader.record;
  }

  /** False for a record of another database than the last one. */
  #takeHere(record: LoadRecord, { database }: RecordReader): boolean {
    if (database !== undefined && database !== (this.#onlyDatabase ?? this.#writer.database)) return false;
    this.#writer.add(record);
    return true;
  }

  async #takeElsewhere(record: LoadRecord, { line, database = 0 }: RecordReader): Promise<void> {
    if (this.#options.keyspace === undefined && (await this.#writer.goTo(database, record))) return;
    // A collection in parts is one key.
    if ((record.collection?.after ?? 0) > 0) return;
    this.#badLines.report({ line, column: 0, reason: "", leftOut: `keys of database ${database}` });
  }

  async #carryOut({ command: words = [], database = 0, line }: RecordReader): Promise<void> {
    // The commands are about what was there before them.
    if (this.#replay.isNew) await this.#writer.idle();
    const name = nameOf(words);
    const isOfAnother = database !== (this.#onlyDatabase ?? database);
    if (isOfAnother && !isMark(name) && name !== "FLUSHALL") {
      this.#badLines.report({ line, column: 0, reason: "", leftOut: `commands of database ${database}` });
      return;
    }
    for (const due of this.#transactions.take({ name, words, database, line })) await this.#replay.run(due);
  }

  async #finish(): Promise<void> {
    await this.#writer.idle();
    try {
      await this.#replay.idle();
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
      this.#readFailure ??= error.message;
    }
    this.#restoreFailure = await this.#expiries.restore();
  }

  #stopReason(): string | undefined {
    const { failure } = this.#writer;
    if (failure !== undefined) {
      return (
        `stopped at line ${failure.line}: ${failure.error.message}. Every line before it is stored; ` +
        `go on with --from-line ${failure.line}`
      );
    }
    if (!this.#isInterrupted) return this.#readFailure;
    return this.#replay.failure?.message ?? this.#whereToGoOn();
  }

  #whereToGoOn(): string {
    const { fromLine } = this.#options;
    if (this.#lastLine < fromLine)
      return `interrupted before line ${fromLine}; go on with --from-line ${fromLine}`;
    const begunLine = this.#collectionLine ?? this.#transactions.openLine;
    const last = begunLine ?? this.#lastLine;
    // Another record may be on the same line, and a collection is stored from its beginning; storing one again changes nothing.
    if (this.#input.recognition.format === "json" || begunLine !== undefined) {
      return `interrupted in line ${last}; every record before it is stored; go on with --from-line ${last}`;
    }
    return `interrupted after line ${last}, which is stored as are all before it; go on with --from-line ${last + 1}`;
  }
}

/** Of the reader's line, if that is a key or a write in a file of Redis. */
function databaseOf(reader: RecordReader): number | undefined {
  if (reader.database === undefined) return undefined;
  const found = reader.read();
  const isWrite = found === "command" && replayedSpecOf(nameOf(reader.command ?? [])) !== undefined;
  return isWrite || found === "record" ? reader.database : undefined;
}

/** Gives the reader a chunk after the other, and control back for each: go on with its `next` until it is false. */
export async function* readerByChunk(
  reader: RecordReader,
  chunks: AsyncIterable<Buffer>,
): AsyncGenerator<void, void, undefined> {
  for await (const chunk of chunks) {
    reader.push(chunk);
    yield;
  }
  reader.finish();
  yield;
}
