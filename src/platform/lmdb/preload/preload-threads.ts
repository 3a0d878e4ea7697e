/**
 * The threads that preload: started when they are needed, ended after a minute without work. They are not those of Node.js's
 * pool, where writes of the log would wait behind them.
 */

import { Worker } from "node:worker_threads";
import type { Key } from "../../../core/bytes.js";
import { threadFile } from "../../thread-file.js";
import { type MainTree } from "../meta-page.js";

export interface KeysJob {
  /** With their trees in front. */
  readonly keys: readonly Key[];
  readonly readsAround: boolean;
}

/** Some leaves of that commit, and their values. */
export interface RangeJob {
  readonly tree: MainTree;
  readonly after: Key;
}

export type PreloadJob = KeysJob | RangeJob;

export interface JobResult {
  /** So many of the first were loaded; of a job that has any, at least one. */
  readonly keys: number;
  /** Of a range: the last key that is loaded. */
  readonly upTo?: Key | undefined;
  readonly tookMs: number;
  readonly slowReads: number;
}

export type JobEnd = (result: JobResult | Error) => void;

const YOUNG_GENERATION_MB = 2;
const IDLE_MS = 60_000;

export class PreloadThreads {
  readonly #path: string;
  readonly #idle = new Map<Worker, NodeJS.Timeout>();
  readonly #busy = new Map<Worker, JobEnd>();
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
  }

  /** In a thread that has no other job. `onEnd` is called in a later turn. */
  run(job: PreloadJob, onEnd: JobEnd): void {
    if (this.#isClosed) return;
    try {
      const worker = [...this.#idle.keys()].at(-1) ?? this.#start();
      this.#forget(worker);
      this.#busy.set(worker, onEnd);
      worker.postMessage(job, []);
    } catch (error) {
      setImmediate(onEnd, error as Error);
    }
  }

  /** Jobs under way never end, nor do later ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const workers = [...this.#idle.keys(), ...this.#busy.keys()];
    for (const worker of workers) this.#forget(worker);
    await Promise.all(workers.map((worker) => worker.terminate()));
  }

  #start(): Worker {
    const worker = new Worker(threadFile("preload-thread.js", import.meta.url), {
      workerData: this.#path,
      execArgv: [],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    worker.on("message", (result: JobResult) => {
      const onEnd = this.#forget(worker);
      if (onEnd === undefined) return;
      const timer = setTimeout(() => this.#retire(worker), IDLE_MS);
      this.#idle.set(worker, timer);
      onEnd(result);
    });
    worker.on("error", (error) => this.#forget(worker)?.(error));
    worker.on("exit", (status) => this.#forget(worker)?.(new Error(`a thread ended with status ${status}`)));
    return worker;
  }

  #retire(worker: Worker): void {
    this.#forget(worker);
    worker.postMessage("end", []);
  }

  /** Returns who waits for its job. */
  #forget(worker: Worker): JobEnd | undefined {
    const onEnd = this.#busy.get(worker);
    clearTimeout(this.#idle.get(worker));
    this.#idle.delete(worker);
    this.#busy.delete(worker);
    return onEnd;
  }
}
