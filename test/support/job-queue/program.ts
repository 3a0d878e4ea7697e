/**
 * A program on BullMQ, for `npm run bench -- queue` and for tests: three producers and eight workers in this process,
 * each with connections of its own, and BullMQ's default key prefix, which has no hash tag. It writes all that it is
 * told into a ledger.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type ConnectionOptions,
  FlowProducer,
  type Job,
  type JobSchedulerJobOptions,
  Queue,
  Worker,
} from "bullmq";
import { Redis } from "ioredis";
import { waitFor } from "../wait.js";
import { type Batch, ITERATIONS, iterationName, JOB_OPTIONS, QUEUE, REPEAT_EVERY_MS } from "./jobs.js";
import { Ledger, type StoredCompletion, type Verdict } from "./ledger.js";
import { connectionTo, type Store } from "./store.js";

export const WORKERS = 8;
const PRODUCERS = 3;
const POLL_MS = 100;
/** So long may an add be refused, or a queue with jobs in it complete none. */
const STANDSTILL_MS_MAX = 60_000;
const READ_AT_ONCE = 1000;
const UNFINISHED = ["waiting", "active", "delayed", "prioritized", "waiting-children"] as const;

export interface QueueOptions {
  /** Jobs that a worker has at once. */
  readonly concurrency: number;
  /** After this time, BullMQ takes a job back whose delivery or completion got no answer. */
  readonly lockMs: number;
}

interface Producer {
  readonly queue: Queue;
  readonly flows: FlowProducer;
}

export class QueueProgram {
  /** How often BullMQ reported each error, with numbers left out of its text. */
  readonly errors = new Map<string, number>();
  /** When each completion was acknowledged, by `performance.now()`. */
  readonly completionTimesMs: number[] = [];
  readonly #store: Store;
  readonly #options: QueueOptions;
  readonly #ledger = new Ledger();
  readonly #producers: Producer[];
  readonly #observer: Queue;
  readonly #workers: Worker[] = [];

  constructor(store: Store, options: QueueOptions) {
    this.#store = store;
    this.#options = options;
    this.#observer = new Queue(QUEUE, this.#connection(0)).on("error", this.#onError);
    this.#producers = Array.from({ length: PRODUCERS }, (_, i) => ({
      queue: new Queue(QUEUE, this.#connection(i)).on("error", this.#onError),
      flows: new FlowProducer(this.#connection(i)).on("error", this.#onError),
    }));
  }

  #connection(client: number): { connection: ConnectionOptions } {
    return { connection: connectionTo(this.#store, client) as ConnectionOptions };
  }

  readonly #onError = (error: Error): void => {
    const text = (error.message.split("\n")[0] ?? "").replaceAll(/\d+/g, "N");
    this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
  };

  /** Repeats a step that is idempotent until it is acknowledged. */
  async #retry<T extends object>(what: string, step: () => Promise<T>): Promise<T> {
    const attempt = (): Promise<T> =>
      step().catch((error: Error) => {
        this.#onError(error);
        throw error;
      });
    return await waitFor(what, attempt, { timeoutMs: STANDSTILL_MS_MAX, everyMs: POLL_MS });
  }

  /** Call it before the workers start: a scheduler that is set again while it runs begins anew. */
  async addSchedulers(batches: readonly Batch[]): Promise<void> {
    const repeat = { every: REPEAT_EVERY_MS, limit: ITERATIONS };
    await this.#produce(batches, async ({ queue }, { scheduler }) => {
      if (scheduler === undefined) return;
      const template = { name: "repeated", opts: JOB_OPTIONS };
      await this.#retry("a scheduler is set", () => queue.upsertJobScheduler(scheduler, repeat, template));
    });
  }

  async addJobs(batches: readonly Batch[]): Promise<void> {
    await this.#produce(batches, async ({ queue, flows }, { singles, flow, names }) => {
      await this.#retry("jobs are added", () => queue.addBulk([...singles]));
      if (flow !== undefined) await this.#retry("a flow is added", () => flows.add(flow));
      this.#ledger.onAdded(names);
    });
  }

  async #produce(
    batches: readonly Batch[],
    add: (by: Producer, batch: Batch) => Promise<void>,
  ): Promise<void> {
    const left = batches.values();
    await Promise.all(
      this.#producers.map(async (producer) => {
        for (const batch of left) await add(producer, batch);
      }),
    );
  }

  startWorkers(): void {
    const { concurrency, lockMs } = this.#options;
    const options = {
      concurrency,
      lockDuration: lockMs,
      stalledInterval: lockMs / 2,
      maxStalledCount: Number.MAX_SAFE_INTEGER,
      runRetryDelay: POLL_MS,
      drainDelay: 1,
    };
    for (let i = 0; i < WORKERS; i += 1) {
      const run = (job: Job): Promise<number> => Promise.resolve(this.#onRun(job));
      const worker = new Worker(QUEUE, run, { ...options, ...this.#connection(i) });
      worker.on("error", this.#onError);
      worker.on("failed", (_job, error) => this.#onError(error));
      worker.on("completed", (_job, runNumber) => {
        this.#ledger.onCompletionAcknowledged(runNumber);
        this.completionTimesMs.push(performance.now());
      });
      this.#workers.push(worker);
    }
  }

  #onRun({ id = "", repeatJobKey, opts, stalledCounter, attemptsMade }: Job): number {
    const name = repeatJobKey
      ? iterationName(repeatJobKey, (opts as JobSchedulerJobOptions).repeat?.count ?? 0)
      : id;
    return this.#ledger.onRun(name, { jobId: id, stalls: stalledCounter, failedAttempts: attemptsMade });
  }

  /** Resolves when the store has no unfinished job, or when none has completed for a minute: those count as lost. */
  async drain(): Promise<void> {
    const startMs = performance.now();
    for (;;) {
      await sleep(POLL_MS);
      const idleMs = performance.now() - Math.max(startMs, this.completionTimesMs.at(-1) ?? 0);
      if (idleMs > STANDSTILL_MS_MAX) return;
      // Asking a busy queue would slow down what is measured.
      if (idleMs < POLL_MS) continue;
      const counts = await this.#retry("jobs are counted", () => this.#observer.getJobCounts(...UNFINISHED));
      if (Object.values(counts).every((count) => count === 0)) return;
    }
  }

  /** Compares the ledger with the store. For a queue that has drained. */
  async judge(): Promise<Verdict> {
    const redis = new Redis(connectionTo(this.#store, 0)).on("error", this.#onError);
    const stored = new Map<string, StoredCompletion>();
    const read = async (jobId: string): Promise<void> => {
      const [score, [runNumber, attempts]] = await Promise.all([
        redis.zscore(this.#observer.toKey("completed"), jobId),
        redis.hmget(this.#observer.toKey(jobId), "returnvalue", "atm"),
      ]);
      if (score !== null) stored.set(jobId, { runNumber: Number(runNumber), attempts: Number(attempts) });
    };
    try {
      const { jobIds } = this.#ledger;
      for (let first = 0; first < jobIds.length; first += READ_AT_ONCE) {
        const some = jobIds.slice(first, first + READ_AT_ONCE);
        await this.#retry("jobs are read", () => Promise.all(some.map(read)));
      }
    } finally {
      redis.disconnect();
    }
    return this.#ledger.judge(stored);
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.close(true)));
    const producers = this.#producers.flatMap(({ queue, flows }) => [queue, flows]);
    await Promise.all([this.#observer, ...producers].map((each) => each.close()));
  }
}
