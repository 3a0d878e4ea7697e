/** Hands the keys that are to be preloaded to threads, in jobs of a few milliseconds. */

import type { Key } from "../../../core/bytes.js";
import { type GroupId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import {
  type GroupKey,
  NOTHING_TO_PRELOAD,
  type Preload,
  type Preloader,
  type PreloadOwner,
} from "../../../ports/preloader.js";
import type { CacheWatch } from "./cache-watch.js";
import type { JobResult, PreloadThreads } from "./preload-threads.js";
import { type RecentKeys } from "./recent-keys.js";
import { WaitingKeys } from "./waiting-keys.js";

export interface PreloadParts {
  readonly clock: Pick<Clock, "atTurnEnd" | "monotonicMs">;
  readonly logger: Logger;
  readonly watch: Pick<CacheWatch, "isCold" | "isBeyondMemory" | "noteLookup" | "noteSlowReads">;
  readonly threads: Pick<PreloadThreads, "run" | "close">;
  /** A write is preloaded where it is asked, and a moment later before it is applied. */
  readonly recent: RecentKeys;
  holds(group: GroupId): boolean;
  /** As the environment stores it; undefined when a lookup would not come so far. */
  storedKey(key: GroupKey): Key | undefined;
}

/** Reads that the disk has at a time. One thread does while all comes from the page cache. */
const JOBS_MAX = 4;
const CACHED_KEY_MS = 0.03;
/** A job has as many keys as take so long. */
const JOB_MS = 4;
const JOB_KEYS_MAX = 256;
/** So many keys that are at hand cost as much as one that goes to a thread. Else a store with only such would stay cold. */
const AT_HAND_A_LOOKUP = 16;
const PAUSE_AFTER_FAILURE_MS = 60_000;

interface Request {
  isDone: boolean;
  keysLeft: number;
  readonly onDone: () => void;
}

interface Item {
  readonly key: Key;
  readonly owner: PreloadOwner;
  readonly request: Request;
}

export class PreloadQueue implements Preloader {
  readonly #parts: PreloadParts;
  readonly #waiting = new WaitingKeys<Item>();
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #atHand = 0;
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

  holds(group: GroupId): boolean {
    return this.#parts.holds(group);
  }

  lacks(key: GroupKey): boolean {
    return this.#mayRun && this.#lacking([key]).length > 0;
  }

  preload(asked: readonly GroupKey[], owner: PreloadOwner, onDone: () => void): Preload {
    const keys = this.#mayRun ? this.#lacking(asked) : [];
    if (keys.length === 0) return NOTHING_TO_PRELOAD;
    if (this.#waiting.isEmpty) this.#parts.clock.atTurnEnd(() => this.#startJobs());
    const request = { isDone: false, keysLeft: keys.length, onDone };
    for (const key of keys) this.#waiting.add({ key, owner, request });
    return request;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#parts.threads.close();
  }

  get #mayRun(): boolean {
    return this.isCold && !this.#isClosed && this.#parts.clock.monotonicMs() >= this.#pausedUntilMs;
  }

  #lacking(asked: readonly GroupKey[]): Key[] {
    const keys: Key[] = [];
    for (const one of asked) {
      const key = this.#parts.storedKey(one);
      if (key !== undefined && !this.#parts.recent.has(key)) keys.push(key);
      else if (++this.#atHand % AT_HAND_A_LOOKUP === 0) this.#parts.watch.noteLookup();
    }
    return keys;
  }

  #startJobs(): void {
    if (this.#isClosed) return;
    if (!this.#mayRun) finish(this.#waiting.take(Number.POSITIVE_INFINITY));
    const { threads, watch } = this.#parts;
    const jobsMax = this.#keyMs > CACHED_KEY_MS ? JOBS_MAX : 1;
    for (; !this.#waiting.isEmpty && this.#jobs < jobsMax; this.#jobs += 1) {
      const items = this.#waiting.take(Math.min(JOB_MS / this.#keyMs, JOB_KEYS_MAX));
      const job = { keys: items.map(({ key }) => key), readsAround: !watch.isBeyondMemory };
      threads.run(job, (result) => this.#onJobEnd(items, result));
    }
  }

  #onJobEnd(items: Item[], result: JobResult | Error): void {
    if (this.#isClosed) return;
    const { watch, clock, logger, recent } = this.#parts;
    this.#jobs -= 1;
    if ("tookMs" in result) {
      this.#keyMs = Math.max(result.tookMs / result.keys, this.#keyMs / 2);
      this.#waiting.putBack(items.splice(result.keys));
      watch.noteSlowReads(result.slowReads);
    } else {
      this.#pausedUntilMs = clock.monotonicMs() + PAUSE_AFTER_FAILURE_MS;
      logger.warn("keys cannot be preloaded: all clients wait for reads of the disk", {
        error: String(result),
      });
    }
    for (const { key } of items) {
      recent.add(key);
      watch.noteLookup();
    }
    this.#startJobs();
    finish(items);
  }
}

function finish(items: readonly Item[]): void {
  for (const { request } of items) {
    request.keysLeft -= 1;
    request.isDone = request.keysLeft === 0;
    if (request.isDone) request.onDone();
  }
}
