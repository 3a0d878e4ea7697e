/** Commits a job slice by slice, all or nothing, and leaves the disk to the log in between (docs/adr/0054). */
import type { Clock } from "../../ports/clock.js";
import type { LmdbStore } from "./binding.js";
import type { Rests } from "./gentle-work.js";
import type { ReadableFile } from "./meta-page.js";
import { Savepoint } from "./savepoint.js";
import { SliceSize } from "./slice-size.js";

/** No job is spread thinner than a thousand writes a second. */
const WEIGHT_MS_MAX = 1;

export interface SlicedCommitsParts {
  readonly store: LmdbStore;
  readonly file: ReadableFile;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly rests: Rests;
  /** So large a share of the job is committed. */
  readonly onProgress: (share: number) => void;
}

/** Weights are as job-writes.ts has them. */
export interface SlicedJob {
  readonly weight: number;
  readonly writtenWeight: number;
  /** Inside a transaction: makes writes until they have that weight. True when none is left. */
  writeNext(weight: number): boolean;
}

export class SlicedCommits {
  readonly #parts: SlicedCommitsParts;
  readonly #size: SliceSize;

  constructor(parts: SlicedCommitsParts) {
    this.#parts = parts;
    this.#size = new SliceSize(parts.clock);
  }

  /**
   * Evenly over so much time, unless somebody waits. All is on disk when this returns. When it throws, nothing more may be
   * written until the store is opened anew.
   */
  run(job: SlicedJob, overMs: number): void {
    const savepoint = new Savepoint(this.#parts.store, this.#parts.file);
    try {
      this.#commitAll(job, Math.min(WEIGHT_MS_MAX, overMs / Math.max(1, job.weight)), savepoint);
    } finally {
      savepoint.release();
    }
  }

  #commitAll(job: SlicedJob, weightMs: number, savepoint: Savepoint): void {
    const { clock, rests, onProgress } = this.#parts;
    const size = this.#size;
    const beganMs = clock.monotonicMs();
    const aheadMs = (): number => beganMs + job.writtenWeight * weightMs - clock.monotonicMs();
    size.beginJob();
    for (;;) {
      const dueWeight = (size.periodMs + Math.max(0, -aheadMs())) / weightMs;
      const weight = rests.isHurried ? size.weight : Math.min(size.weight, dueWeight);
      const { isLast, tookMs } = this.#commit(savepoint, () => job.writeNext(weight));
      if (isLast) return;
      onProgress(job.writtenWeight / job.weight);
      size.onCommitted(weight, tookMs);
      rests.take(Math.max(0, aheadMs()));
    }
  }

  /** The time is that of the commit alone: the writes before it may wait for pages to be read. */
  #commit(savepoint: Savepoint, write: () => boolean): { isLast: boolean; tookMs: number } {
    const { store, clock } = this.#parts;
    const { isLast, writtenMs } = store.transactionSync(() => {
      const isLast = write();
      if (isLast) savepoint.unmark();
      else savepoint.mark();
      return { isLast, writtenMs: clock.monotonicMs() };
    });
    return { isLast, tookMs: clock.monotonicMs() - writtenMs };
  }
}
