/**
 * The jobs of the queue program. Of every hundred, 79 are plain, 5 delayed, 10 prioritised, 3 one flow (a parent and
 * two children), and 3 the iterations of one job scheduler. Every job has an id of its own choice, so that adding it
 * again after an unknown outcome adds nothing.
 */
import type { FlowJob, JobsOptions } from "bullmq";

export const QUEUE = "work";
export const ITERATIONS = 3;
export const REPEAT_EVERY_MS = 100;
/** BullMQ fails a job whose completion gets an error reply. With attempts left, it runs the job again. */
export const JOB_OPTIONS: JobsOptions = { attempts: 20 };

const BATCH_JOBS = 100;
const DELAY_MS = 200;
const PRIORITIES = 7;
const DATA = { to: "ann@example.com", subject: "Your order has been sent", order: 123_456 };

interface SingleJob {
  readonly name: string;
  readonly data: unknown;
  readonly opts: JobsOptions & { readonly jobId: string };
}

/** What a producer adds in one go. */
export interface Batch {
  readonly singles: readonly SingleJob[];
  readonly flow?: FlowJob;
  readonly scheduler?: string;
  /** The names of all its jobs in the ledger. */
  readonly names: readonly string[];
}

/** BullMQ chooses the ids of a scheduler's jobs by the time, so the ledger knows them by their number. */
export const iterationName = (scheduler: string, iteration: number): string => `${scheduler}#${iteration}`;

function singleJob(number: number): SingleJob {
  const opts = { ...JOB_OPTIONS, jobId: `job-${number}` };
  if (number % 20 === 3) return { name: "delayed", data: DATA, opts: { ...opts, delay: DELAY_MS } };
  if (number % 10 !== 1) return { name: "plain", data: DATA, opts };
  return { name: "prioritised", data: DATA, opts: { ...opts, priority: 1 + (number % PRIORITIES) } };
}

function flowJob(name: string, jobId: string): FlowJob {
  return { name, queueName: QUEUE, data: DATA, opts: { ...JOB_OPTIONS, jobId } };
}

function batchOf(first: number, jobs: number): Batch {
  const [parent, ...children] = [`parent-${first}`, `child-${first}-a`, `child-${first}-b`] as const;
  const scheduler = `scheduler-${first}`;
  const iterations = Array.from({ length: ITERATIONS }, (_, i) => iterationName(scheduler, i + 1));
  const others = [parent, ...children, ...iterations];
  const hasOthers = jobs > others.length;
  const singles = Array.from({ length: hasOthers ? jobs - others.length : jobs }, (_, i) =>
    singleJob(first + i),
  );
  const names = singles.map(({ opts }) => opts.jobId);
  if (!hasOthers) return { singles, names };
  const flow = { ...flowJob("parent", parent), children: children.map((id) => flowJob("child", id)) };
  return { singles, flow, scheduler, names: [...names, ...others] };
}

/** Batches of exactly so many jobs together. */
export function planBatches(jobs: number, batchJobs = BATCH_JOBS): Batch[] {
  return Array.from({ length: Math.ceil(jobs / batchJobs) }, (_, i) =>
    batchOf(i * batchJobs, Math.min(batchJobs, jobs - i * batchJobs)),
  );
}
