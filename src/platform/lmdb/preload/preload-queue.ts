/** Keys that wait to be preloaded. Owners take turns key by key, so one `GET` does not wait for another's `MGET`. */
import type { Key } from "../../../core/bytes.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import { type GroupKey, NOTHING_TO_PRELOAD, type Preload, type Preloader } from "../../../ports/preloader.js";
import type { CacheWatch } from "./cache-watch.js";
import type { PreloadThreads } from "./preload-threads.js";

export interface PreloadParts {
  readonly clock: Pick<Clock, "atTurnEnd" | "monotonicMs">;
  readonly logger: Logger;
  readonly watch: Pick<CacheWatch, "isCold" | "isBeyondMemory" | "noteLookup">;
  readonly threads: Pick<PreloadThreads, "run" | "close">;
  /** As the environment stores it; undefined when a lookup would not come so far. */
  storedKey(key: GroupKey): Key | undefined;
}

/** Reads that the disk has at a time. One thread does while all comes from the page cache. */
const JOBS_MAX = 4;
const CACHED_KEY_MS = 0.03;
/** A job has as many keys as take so long. */
const JOB_MS = 4;
const JOB_KEYS_MAX = 256;
/** A write is preloaded where it is asked, and a moment later before it is applied. */
const RECENT_MS = 1_000;
const PAUSE_AFTER_FAILURE_MS = 60_000;

class Request implements Preload {
  /** Of its keys: given to a thread, and back from there. */
  taken = 0;
  loaded = 0;
  readonly keys: readonly Key[];
  readonly onDone: () => void;

  constructor(keys: readonly Key[], onDone: () => void) {
    this.keys = keys;
    this.onDone = onDone;
  }

  get isDone(): boolean {
    return this.loaded === this.keys.length;
  }
}

interface Job {
  readonly keys: readonly Key[];
  /** That of each key. */
  readonly requests: readonly Request[];
}

export class PreloadQueue implements Preloader {
  readonly #parts: PreloadParts;
  /** The owner at the front is next. */
  readonly #waiting = new Map<object, Request[]>();
  readonly #recent = new Set<Key>();
  #recentUntilMs = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #jobs = 0;
  /** It rises at once and falls by halves. */
  #keyMs = CACHED_KEY_MS;
  #isClosed = false;

  constructor(parts: PreloadParts) {
    this.#parts = parts;
  }

  get isCold(): boolean {
    return this.#parts.watch.isCold;
  }

  preload(asked: readonly GroupKey[], owner: object, onDone: () => void): Preload {
    const keys = this.#mayRun ? this.#lacking(asked) : [];
    if (keys.length === 0) return NOTHING_TO_PRELOAD;
    if (this.#waiting.size === 0) this.#parts.clock.atTurnEnd(() => this.#startJobs());
    const request = new Request(keys, onDone);
    const requests = this.#waiting.get(owner) ?? [];
    requests.push(request);
    this.#waiting.set(owner, requests);
    return request;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#waiting.clear();
    return this.#parts.threads.close();
  }

  get #mayRun(): boolean {
    return !this.#isClosed && this.#parts.clock.monotonicMs() >= this.#pausedUntilMs;
  }

  #lacking(asked: readonly GroupKey[]): Key[] {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs > this.#recentUntilMs) {
      this.#recent.clear();
      this.#recentUntilMs = nowMs + RECENT_MS;
    }
    const keys: Key[] = [];
    for (const one of asked) {
      const key = this.#parts.storedKey(one);
      if (key !== undefined && !this.#recent.has(key)) keys.push(key);
    }
    return keys;
  }

  #startJobs(): void {
    const jobsMax = this.#keyMs > CACHED_KEY_MS ? JOBS_MAX : 1;
    while (this.#waiting.size > 0 && this.#jobs < jobsMax) this.#startJob();
  }

  #startJob(): void {
    const { threads, watch } = this.#parts;
    const job = this.#take(Math.min(JOB_MS / this.#keyMs, JOB_KEYS_MAX));
    this.#jobs += 1;
    threads.run({ keys: job.keys, readsAround: !watch.isBeyondMemory }, (outcome) => {
      this.#jobs -= 1;
      if (this.#isClosed) return;
      if (typeof outcome === "number") this.#keyMs = Math.max(outcome / job.keys.length, this.#keyMs / 2);
      else this.#giveUp(outcome);
      this.#startJobs();
      this.#finish(job);
    });
  }

  #giveUp(error: Error): void {
    const { clock, logger } = this.#parts;
    this.#pausedUntilMs = clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS;
    logger.warn("keys cannot be preloaded: all clients wait for reads of the disk", { error: String(error) });
    this.#finish(this.#take(Number.POSITIVE_INFINITY));
  }

  #finish({ keys, requests }: Job): void {
    for (const key of keys) this.#recent.add(key);
    for (const request of requests) {
      this.#parts.watch.noteLookup();
      request.loaded += 1;
      if (request.isDone) request.onDone();
    }
  }

  #take(countMax: number): Job {
    const keys: Key[] = [];
    const requests: Request[] = [];
    for (const [owner, own] of this.#waiting) {
      const [request] = own;
      requests.push(request);
      keys.push(request.keys[request.taken++]);
      if (request.taken === request.keys.length) own.shift();
      this.#waiting.delete(owner);
      if (own.length > 0) this.#waiting.set(owner, own);
      if (keys.length >= countMax) break;
    }
    return { keys, requests };
  }
}
