/** BullMQ: priorities, a delay, a retry, a job scheduler, events and a flow. Each of its parts is on another node. */
import assert from "node:assert/strict";
import { FlowProducer, type Job, Queue, QueueEvents, Worker } from "bullmq";
import { addressOf, fail, name, until } from "./support/program.js";

const queue = new Queue(name, { connection: addressOf(0) }).on("error", fail);
const events = new QueueEvents(name, { connection: addressOf(1), lastEventId: "0" }).on("error", fail);
const flows = new FlowProducer({ connection: addressOf(1) }).on("error", fail);

// These are added before there is a worker, so their priorities decide the order.
const PRIORITIES = { low: 10, high: 1, middle: 5 };
for (const [job, priority] of Object.entries(PRIORITIES)) await queue.add(job, 0, { priority });
const delayed = await queue.add("delayed", 1, { delay: 500 });
assert.equal(await delayed.getState(), "delayed");
assert.deepEqual(await queue.getJobCounts("prioritized", "delayed"), { prioritized: 3, delayed: 1 });

const ran: string[] = [];
async function run(job: Job<number>): Promise<number> {
  ran.push(job.name);
  await job.updateProgress(50);
  if (job.name === "flaky" && job.attemptsMade === 0) throw new Error("once");
  return 2 * job.data;
}
const worker = new Worker(name, run, { connection: addressOf(2) }).on("error", fail);
const flaky = await queue.add("flaky", 21, { attempts: 2, backoff: 10 });
assert.equal(await flaky.waitUntilFinished(events), 42);
assert.equal(await delayed.waitUntilFinished(events), 2);
const prioritised = (): string[] => ran.filter((job) => job in PRIORITIES);
await until("the jobs with priorities have run", () => prioritised().length === 3);
assert.deepEqual(prioritised(), ["high", "middle", "low"]);

await queue.upsertJobScheduler("tick", { every: 200 }, { name: "tick", data: 1 });
await until("a repeated job has run twice", () => ran.filter((job) => job === "tick").length >= 2);
assert.equal((await queue.getJobSchedulers()).length, 1);
assert.equal(await queue.removeJobScheduler("tick"), true);

const children = [1, 2].map((data) => ({ name: "child", queueName: name, data }));
const { job: parent } = await flows.add({ name: "parent", queueName: name, data: 3, children });
assert.equal(await parent.waitUntilFinished(events), 6);
assert.deepEqual(new Set(Object.values(await parent.getChildrenValues())), new Set([2, 4]));
assert.deepEqual(await queue.getFailed(), []);

await worker.close();

// One script goes through all jobs that wait.
const BACKLOG = 5_000;
await queue.pause();
for (let i = 0; i < BACKLOG; i += 1_000) {
  await queue.addBulk(Array.from({ length: 1_000 }, () => ({ name: "backlog", data: 0 })));
}
await queue.resume();
assert.equal(await queue.getWaitingCount(), BACKLOG);
await queue.drain();
assert.equal(await queue.getWaitingCount(), 0);

await queue.obliterate({ force: true });
await Promise.all([flows.close(), events.close(), queue.close()]);
