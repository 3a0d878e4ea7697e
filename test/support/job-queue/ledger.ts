/**
 * What producers and workers were told about each job, and the verdict when that is compared with what the store
 * holds in the end.
 *
 * BullMQ delivers at least once: it runs a job again when its lock has expired (a stalled job) or an attempt has
 * failed. Both follow from unknown outcomes, and BullMQ counts both in the job's hash. So a second run is the
 * store's fault when those counts have not grown, or when the completion of an earlier run was acknowledged.
 */

/** One delivery of a job to a worker, with BullMQ's counts as the store gave them. */
export interface Run {
  /** Unique among all runs. The worker returns it, so the store holds the number of the run that completed. */
  readonly number: number;
  readonly jobId: string;
  readonly stalls: number;
  readonly failedAttempts: number;
}

/** A job in the store's set of completed jobs. */
export interface StoredCompletion {
  readonly runNumber: number;
  /** The failed ones, and one for each time that the job was completed. */
  readonly attempts: number;
}

/** Names of jobs. A job can be in several lists. */
export interface Verdict {
  /** The store has it as completed. */
  readonly completed: string[];
  /** It was added, and neither the store nor a worker knows of its completion. */
  readonly lost: string[];
  /** Its completion was acknowledged, and the store does not have that completion. */
  readonly forgotten: string[];
  /** It was run or completed twice by the store's fault. */
  readonly duplicated: string[];
  /** BullMQ ran it again after its lock had expired. */
  readonly stalled: string[];
  /** BullMQ ran it again after its completion had got an error reply. */
  readonly retried: string[];
}

const redeliveries = ({ stalls, failedAttempts }: Run): number => stalls + failedAttempts;

export class Ledger {
  readonly #added = new Set<string>();
  readonly #runs = new Map<string, Run[]>();
  readonly #acknowledged = new Set<number>();
  #runCount = 0;

  /** The ids of all jobs that a worker has run. */
  get jobIds(): string[] {
    return [...new Set([...this.#runs.values()].flat().map(({ jobId }) => jobId))];
  }

  onAdded(names: readonly string[]): void {
    for (const name of names) this.#added.add(name);
  }

  /** Returns the run's number. */
  onRun(name: string, run: Omit<Run, "number">): number {
    this.#runCount += 1;
    this.#runs.set(name, [...(this.#runs.get(name) ?? []), { ...run, number: this.#runCount }]);
    return this.#runCount;
  }

  onCompletionAcknowledged(runNumber: number): void {
    this.#acknowledged.add(runNumber);
  }

  /** @param stored by job id */
  judge(stored: ReadonlyMap<string, StoredCompletion>): Verdict {
    const verdict: Verdict = {
      completed: [],
      lost: [],
      forgotten: [],
      duplicated: [],
      stalled: [],
      retried: [],
    };
    for (const name of this.#added) {
      for (const finding of this.#findings(this.#runs.get(name) ?? [], stored)) verdict[finding].push(name);
    }
    return verdict;
  }

  #findings(runs: readonly Run[], stored: ReadonlyMap<string, StoredCompletion>): (keyof Verdict)[] {
    const completionOf = (run: Run): StoredCompletion | undefined => {
      const completion = stored.get(run.jobId);
      return completion?.runNumber === run.number ? completion : undefined;
    };
    const acknowledged = runs.filter(({ number }) => this.#acknowledged.has(number));
    const kept = runs.filter((run) => completionOf(run) !== undefined);
    const latest = Math.max(...runs.map(redeliveries));
    const isDuplicated =
      new Set(runs.map(redeliveries)).size < runs.length ||
      [...acknowledged, ...kept].some((run) => redeliveries(run) < latest) ||
      kept.some((run) => completionOf(run)?.attempts !== run.failedAttempts + 1);
    const varies = (count: (run: Run) => number): boolean => new Set(runs.map(count)).size > 1;

    const findings: (keyof Verdict)[] = [];
    if (kept.length > 0) findings.push("completed");
    else if (acknowledged.length === 0) findings.push("lost");
    if (acknowledged.some((run) => !kept.includes(run))) findings.push("forgotten");
    if (isDuplicated) return [...findings, "duplicated"];
    if (varies(({ stalls }) => stalls)) findings.push("stalled");
    if (varies(({ failedAttempts }) => failedAttempts)) findings.push("retried");
    return findings;
  }
}
