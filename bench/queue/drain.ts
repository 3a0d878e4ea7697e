/** One slow script: BullMQ's `drain` of all jobs that wait, and how long others wait meanwhile. */
import { Queue } from "bullmq";
import { whilePinged } from "../compare/pinged.js";
import { whole } from "../compare/report.js";

const JOBS_A_BULK = 1_000;

/** How long it took, and the longest wait for a `PING`, in milliseconds. */
export async function measureDrain(port: number, jobs: number): Promise<string[]> {
  const queue = new Queue("drained", { connection: { host: "127.0.0.1", port } });
  try {
    for (let added = 0; added < jobs; added += JOBS_A_BULK) {
      const length = Math.min(JOBS_A_BULK, jobs - added);
      await queue.addBulk(Array.from({ length }, (_, i) => ({ name: "job", data: added + i })));
    }
    const { tookMs, delaysMs } = await whilePinged([port], () => queue.drain());
    return [tookMs, Math.max(...delaysMs.flat())].map((ms) => whole.format(ms));
  } finally {
    await queue.close();
  }
}
