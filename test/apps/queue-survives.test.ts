/** BullMQ on three nodes that are killed in turn. `npm run bench -- queue` runs the same program with 50,000 jobs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../support/cluster.js";
import { planBatches } from "../support/job-queue/jobs.js";
import { QueueProgram } from "../support/job-queue/program.js";
import { ClusterStore } from "../support/job-queue/store.js";
import { waitFor } from "../support/wait.js";

const KILLS = 3;
const JOBS_A_KILL = 100;
const LOCK_MS = 4000;
const TIMEOUT_MS = 60_000;

test("a queue loses no job and runs none twice while each node is killed once", async () => {
  await withCluster({}, async (cluster) => {
    const store = new ClusterStore(cluster);
    const program = new QueueProgram(store, { concurrency: 1, lockMs: LOCK_MS });
    try {
      const batches = planBatches(KILLS * JOBS_A_KILL, JOBS_A_KILL);
      await program.addSchedulers(batches);
      program.startWorkers();
      for (const [kill, batch] of batches.entries()) {
        // Each kill comes in the middle of a batch, so that it meets jobs on their way in and out.
        const due = kill * JOBS_A_KILL + JOBS_A_KILL / 4;
        const isDue = (): boolean => program.completionTimesMs.length >= due;
        const killWhenDue = async (): Promise<void> => {
          await waitFor(`${due} jobs have completed`, isDue, { timeoutMs: TIMEOUT_MS, everyMs: 1 });
          await store.killAndRestart(kill);
        };
        await Promise.all([program.addJobs([batch]), killWhenDue()]);
      }
      await program.drain();
      const { completed, lost, forgotten, duplicated } = await program.judge();
      assert.deepEqual(
        { completed: completed.length, lost, forgotten, duplicated },
        { completed: KILLS * JOBS_A_KILL, lost: [], forgotten: [], duplicated: [] },
      );
    } catch (error) {
      console.error("BullMQ reported:", program.errors);
      throw error;
    } finally {
      await program.close();
    }
  });
});
