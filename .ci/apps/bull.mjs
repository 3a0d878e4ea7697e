/** bull: jobs, a priority, a delay, a retry, a repeating job, progress, completion, and removal by a pattern. */
import assert from "node:assert/strict";
import Queue from "bull";
import { addressOf, fail, name, until } from "../../dist/test/apps/support/program.js";

const queue = new Queue(name, { redis: addressOf(0) });
queue.on("error", fail);
await queue.isReady();
for (const [n, priority] of [
  [1, 10],
  [2, 1],
])
  await queue.add("sorted", { n }, { priority });
const delayed = await queue.add({ n: 3 }, { delay: 300 });
assert.equal(await delayed.getState(), "delayed");

const order = [];
const progress = [];
queue.on("global:progress", (_id, value) => progress.push(value));
queue.process("sorted", async (job) => order.push(job.data.n)).catch((error) => fail(error));
queue.process("tick", async () => order.push("tick")).catch((error) => fail(error));
queue
  .process(async (job) => {
    await job.progress(50);
    if (job.data.flaky && job.attemptsMade === 0) throw new Error("once");
    return { answer: job.data.n };
  })
  .catch((error) => fail(error));
assert.deepEqual(await (await queue.add({ n: 42 })).finished(), { answer: 42 });
assert.deepEqual(await (await queue.add({ n: 7, flaky: true }, { attempts: 2 })).finished(), { answer: 7 });
assert.deepEqual(await delayed.finished(), { answer: 3 });
await until("the sorted jobs ran", () => order.length === 2);
assert.deepEqual(order, [2, 1]);
await until("progress is heard", () => progress.length > 0);

await queue.add("tick", {}, { repeat: { every: 200 } });
await until("a repeating job runs", () => order.includes("tick"));
// Waits for a job that runs: Bull reports an error when one is obliterated under its worker, on redis-server too.
await queue.pause(true);
for (const { key } of await queue.getRepeatableJobs()) await queue.removeRepeatableByKey(key);
assert.equal((await queue.getJobCounts()).failed, 0);
await queue.add({}, { jobId: "old-1", delay: 60_000 });
await queue.add({}, { jobId: "new-1", delay: 60_000 });
await queue.removeJobs("old-*");
assert.equal(await queue.getJob("old-1"), null);
assert.notEqual(await queue.getJob("new-1"), null);
await queue.obliterate({ force: true });
await queue.close();
