/** The two ways in which the queue program is run on a store: at rest, and under kills. */
import { setTimeout as sleep } from "node:timers/promises";
import { planBatches } from "../../test/support/job-queue/jobs.js";
import type { Verdict } from "../../test/support/job-queue/ledger.js";
import { QueueProgram } from "../../test/support/job-queue/program.js";
import type { Store } from "../../test/support/job-queue/store.js";

const SECOND_MS = 1000;
/** BullMQ's default. */
const LOCK_MS = 30_000;
/** The last jobs wait for their scheduler's time and not for the store, so the rate is taken before them. */
const SHARE_TIMED = 0.95;

export interface Load {
  readonly jobs: number;
  readonly concurrency: number;
  /** From the moment that all is up again to the next kill. */
  readonly killEveryMs: number;
}

export interface Rates {
  readonly added: number;
  readonly completed: number;
}

export interface Survival {
  readonly verdict: Verdict;
  readonly kills: number;
  readonly seconds: number;
}

interface KillableStore extends Store {
  killAndRestart(kill: number): Promise<void>;
}

async function withProgram<T>(program: QueueProgram, run: (program: QueueProgram) => Promise<T>): Promise<T> {
  const sayProgress = (): void => console.error(`  ${program.completionTimesMs.length} jobs completed`);
  const progress = setInterval(sayProgress, 10 * SECOND_MS);
  try {
    return await run(program);
  } finally {
    clearInterval(progress);
    for (const [text, count] of program.errors) console.error(`  BullMQ reported ${count} times: ${text}`);
    await program.close();
  }
}

/** Jobs a second. All jobs are added first, so the workers begin with the whole queue. */
export async function runAtRest(store: Store, { jobs, concurrency }: Load): Promise<Rates> {
  return await withProgram(new QueueProgram(store, { concurrency, lockMs: LOCK_MS }), async (program) => {
    const batches = planBatches(jobs);
    const startMs = performance.now();
    await program.addSchedulers(batches);
    await program.addJobs(batches);
    const addedMs = performance.now();
    const added = (jobs * SECOND_MS) / (addedMs - startMs);
    console.error(`  ${Math.round(added)} jobs a second added`);
    program.startWorkers();
    await program.drain();
    const { completed, duplicated } = await program.judge();
    if (completed.length < jobs || duplicated.length > 0) {
      throw new Error(
        `at rest, ${completed.length} of ${jobs} jobs completed, and ${duplicated.length} twice`,
      );
    }
    const timed = Math.ceil(jobs * SHARE_TIMED);
    const timedMs = (program.completionTimesMs[timed - 1] ?? Number.NaN) - addedMs;
    return { added, completed: (timed * SECOND_MS) / timedMs };
  });
}

/** Producers and workers run at the same time, and the kills go on until the queue has drained. */
export async function runUnderKills(store: KillableStore, load: Load): Promise<Survival> {
  const options = { concurrency: load.concurrency, lockMs: LOCK_MS };
  return await withProgram(new QueueProgram(store, options), async (program) => {
    const batches = planBatches(load.jobs);
    await program.addSchedulers(batches);
    const startMs = performance.now();
    program.startWorkers();
    const drained = program.addJobs(batches).then(() => program.drain());
    const isDrained = drained.then(() => true);
    let kills = 0;
    while (!(await Promise.race([isDrained, sleep(load.killEveryMs, false)]))) {
      await store.killAndRestart(kills);
      kills += 1;
    }
    const seconds = ((program.completionTimesMs.at(-1) ?? Number.NaN) - startMs) / SECOND_MS;
    return { verdict: await program.judge(), kills, seconds };
  });
}
