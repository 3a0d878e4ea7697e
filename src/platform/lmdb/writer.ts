/**
 * The engine's side of the writer thread: jobs in, promises out, in order. What stops the thread, or keeps it from
 * starting, is told at once, whether or not a job waits for it.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { assert } from "../../core/assert.js";
import { isShared } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { isOutdated, type RecordBlock } from "../../storage/overlay/records.js";
import { THREAD_ADVICE, threadFile } from "../thread-file.js";
import { guardExit, newGate, waitersAt } from "./gate.js";
import { hurry } from "./gentle-work.js";
import {
  type CommitMessage,
  PROGRESS_WHOLE,
  type WriterData,
  type WriterMessage,
  type WriterReply,
} from "./messages.js";

/** The thread makes much that lives for one job only; collected often, it takes little. Measured: saves 25 MB. */
const YOUNG_GENERATION_MB = 2;

/**
 * A thread costs a fifth of what starting a node does, and many a process ends before it has anything to write. But
 * not much later: whoever starts a node is to learn soon when its thread cannot run, and the program's files may be
 * replaced by those of another release while it runs.
 */
const STARTS_WITHIN_MS = 1_000;

/** A few milliseconds. */
export const TURN_COPIED_BYTES = 4 * 1024 * 1024;

/** Throws `BAD_CONFIG` when it is missing. */
export const writerThreadFile = (): URL => threadFile("writer-thread.js", import.meta.url);

export interface WriterOptions extends Omit<WriterData, "gate" | "progress"> {
  /** Called once, when nothing more can be written; every job rejects with the same error. */
  readonly onFailure: (error: MinikeyError) => void;
}

interface Waiting {
  readonly resolve: (reply: WriterReply) => void;
  readonly reject: (error: Error) => void;
}

/** The thread, and when it has ended. */
interface Running {
  readonly worker: Worker;
  readonly exited: Promise<void>;
}

export class Writer {
  readonly #options: WriterOptions;
  readonly #gate = newGate();
  readonly #progress = new Int32Array(new SharedArrayBuffer(4));
  readonly #waiting = new Map<number, Waiting>();
  readonly #startsLatest: NodeJS.Timeout;
  #running: Running | undefined;
  #nextJob = 1;
  /** For the thread, since the event loop was last left to others. */
  #copiedBytes = 0;
  #hasAnswered = false;
  #isClosing = false;
  /** Set once a write failed: what is on disk is then no longer known, so nothing is written after it. */
  #failure: MinikeyError | undefined;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#startsLatest = setTimeout(() => this.#start(), STARTS_WITHIN_MS).unref();
  }

  /** Of the latest job with `slicedOverMs`, which must not be sent before the one before it is done. */
  get committedShare(): number {
    return Atomics.load(this.#progress, 0) / PROGRESS_WHOLE;
  }

  /** Throws what the first failed write failed with. */
  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** The number for a new job. */
  newJob(): number {
    return this.#nextJob++;
  }

  /**
   * Tells of a job's writes to one tree. Their memory is shared: it must not change until the job is done. That of a large value is
   * not, so that V8 counts it. Those are copied, a few in each turn.
   */
  async sendBlocks(job: number, tree: number, blocks: readonly RecordBlock[]): Promise<void> {
    const send = (some: readonly RecordBlock[], transferred: ArrayBuffer[] = []): void => {
      if (some.length === 0 || this.#failure !== undefined) return;
      this.#post({ kind: "blocks", job, tree, blocks: some }, transferred);
    };
    send(blocks.filter(({ bytes }) => isShared(bytes)));
    for (const block of blocks) {
      if (isShared(block.bytes) || isOutdated(block)) continue;
      if (this.#copiedBytes >= TURN_COPIED_BYTES) {
        await nextTurn();
        this.#copiedBytes = 0;
      }
      const bytes = new Uint8Array(block.bytes);
      this.#copiedBytes += bytes.length;
      send([{ bytes, length: block.length }], [bytes.buffer]);
    }
  }

  /**
   * Resolves when the job is on disk. Rejects with `DISK_FAILED`; nothing of the job is left at the next start.
   * The memory of the groups' records goes to the thread: it must be their own.
   */
  commit(message: Omit<CommitMessage, "kind">): Promise<WriterReply> {
    if (message.slicedOverMs !== undefined) Atomics.store(this.#progress, 0, 0);
    const records = message.groups.map(({ record }) => wholeBufferOf(record));
    const reply = this.#request(message.job, { kind: "commit", ...message }, records);
    const mayRest = message.isGentle === true || (message.slicedOverMs ?? 0) > 0;
    return mayRest ? reply : this.hurryFor(reply);
  }

  /** Until `wanted` is settled, jobs take no rests. */
  hurryFor<T>(wanted: Promise<T>): Promise<T> {
    return wanted.finally(hurry(waitersAt(this.#gate)));
  }

  /** Deletes some keys of these garbage trees; resolves with those that are gone. */
  async collect(trees: readonly number[]): Promise<number[]> {
    const job = this.newJob();
    const reply = await this.#request(job, { kind: "collect", job, trees });
    return trees.slice(0, reply.emptied);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    clearTimeout(this.#startsLatest);
    if (this.#running !== undefined) this.#post({ kind: "close" });
    await this.#running?.exited;
    this.#fail("it is closed");
  }

  #request(job: number, message: WriterMessage, transferred?: ArrayBuffer[]): Promise<WriterReply> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      this.#waiting.set(job, { resolve, reject });
      this.#post(message, transferred);
    });
  }

  #post(message: WriterMessage, transferred: ArrayBuffer[] = []): void {
    this.#start();
    this.#running?.worker.postMessage(message, transferred);
  }

  /** Starts the thread unless there is one; a failure to do so is that of every job. */
  #start(): void {
    if (this.#running !== undefined) return;
    clearTimeout(this.#startsLatest);
    const { path, mapBytes, cache } = this.#options;
    const workerData: WriterData = { path, mapBytes, cache, gate: this.#gate, progress: this.#progress };
    let worker: Worker;
    try {
      worker = new Worker(writerThreadFile(), {
        workerData,
        // Options of the program that a node runs in are not for this thread: some are refused (`--input-type`).
        execArgv: [],
        resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
      });
    } catch (error) {
      this.#onThreadLost(String(error));
      return;
    }
    const releaseExit = guardExit(this.#gate);
    worker.on("message", (reply: WriterReply) => this.#onReply(reply));
    worker.on("error", (error) => this.#onThreadLost(String(error)));
    const exited = new Promise<void>((resolve) => {
      worker.on("exit", (status) => {
        releaseExit();
        this.#onThreadLost(`it ended with status ${status}`);
        resolve();
      });
    });
    this.#running = { worker, exited };
  }

  #onThreadLost(problem: string): void {
    const what = `the thread that writes ${this.#hasAnswered ? "is lost" : "cannot run"}: ${problem}`;
    this.#fail(this.#hasAnswered ? what : `${what}; ${THREAD_ADVICE}`);
  }

  #onReply(reply: WriterReply): void {
    this.#hasAnswered = true;
    // Jobs that were under way at a failure have been failed with it.
    if (this.#failure !== undefined) return;
    if (reply.error !== undefined) {
      this.#fail(reply.error);
      return;
    }
    const waiting = this.#waiting.get(reply.job);
    assert(waiting !== undefined, "a reply to job % is expected", reply.job);
    this.#waiting.delete(reply.job);
    waiting.resolve(reply);
  }

  /** Fails every job under way and to come; the first failure is the one that counts. */
  #fail(problem: string): void {
    if (this.#failure === undefined) {
      const { path, onFailure } = this.#options;
      this.#failure = new MinikeyError("DISK_FAILED", `writing to ${path} failed: ${problem}`);
      if (!this.#isClosing) onFailure(this.#failure);
    }
    for (const { reject } of this.#waiting.values()) reject(this.#failure);
    this.#waiting.clear();
  }
}

function wholeBufferOf(record: Uint8Array): ArrayBuffer {
  assert(record.byteLength === record.buffer.byteLength, "a group's record shares its memory");
  return record.buffer as ArrayBuffer;
}
