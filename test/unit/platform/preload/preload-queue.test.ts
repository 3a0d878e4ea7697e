import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { groupId } from "../../../../src/core/ids.js";
import { listOf } from "../../../../src/core/lists.js";
import { PreloadQueue } from "../../../../src/platform/lmdb/preload/preload-queue.js";
import { type JobEnd, PreloadThreads } from "../../../../src/platform/lmdb/preload/preload-threads.js";
import { RecentKeys } from "../../../../src/platform/lmdb/preload/recent-keys.js";
import { type PreloadOwner } from "../../../../src/ports/preloader.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { makeTempDir } from "../../../support/temp-dir.js";
import { waitFor } from "../../../support/wait.js";

const MANY = listOf(2_000, String);

function newQueue(threads?: PreloadThreads) {
  const [clock, logger] = [new HandClock(), new LogRecorder()];
  const jobs: { keys: readonly string[]; end: JobEnd }[] = [];
  const watch = {
    isCold: true,
    isBeyondMemory: true,
    noteLookup: () => undefined,
    noteSlowReads: () => undefined,
  };
  const queue = new PreloadQueue({
    clock,
    logger,
    watch,
    recent: new RecentKeys(clock),
    holds: () => true,
    storedKey: ({ key }) => (key === "at hand" ? undefined : key),
    threads: threads ?? {
      run: (job, end) => jobs.push({ keys: "keys" in job ? job.keys : [], end }),
      close: () => Promise.resolve(),
    },
  });
  /** Of each request, its first key. */
  const done: string[] = [];
  const ask = (keys: readonly string[], owner: PreloadOwner = {}) =>
    queue.preload(
      keys.map((key) => ({ group: groupId(1), key })),
      owner,
      () => done.push(keys[0]),
    );
  const endJobs = async (keyMs: number, keysMax = 256): Promise<void> => {
    await nextTurn();
    for (const job of jobs.splice(0)) {
      const keys = Math.min(job.keys.length, keysMax);
      job.end({ keys, tookMs: keyMs * keys, slowReads: 0 });
    }
    await nextTurn();
  };
  return { queue, watch, clock, logger, jobs, done, ask, endJobs };
}

test("cached keys go in one long job at a time, and those on the disk in four short ones", async () => {
  const { ask, endJobs, jobs } = newQueue();
  const sizes = () => jobs.map(({ keys }) => keys.length);
  ask(MANY);
  await endJobs(0.005);
  assert.deepEqual(sizes(), [256]);
  await endJobs(1);
  assert.deepEqual(sizes(), [4, 4, 4, 4]);
});

test("one key passes the thousands of another, and each is told once", async () => {
  const { ask, endJobs, done } = newQueue();
  const long = ask(MANY);
  ask(["one"]);
  await endJobs(1);
  assert.deepEqual(done, ["one"]);
  while (!long.isDone) await endJobs(1);
  assert.deepEqual(done, ["one", "0"]);
});

test("a replica's entry does not wait for hundreds of clients, nor they for all of it", async () => {
  const { ask, endJobs, done } = newQueue();
  for (const key of MANY) ask([`client ${key}`]);
  const entry = ask(MANY.slice(0, 600), groupId(1));
  while (!entry.isDone) await endJobs(1);
  assert.equal(done.indexOf("0"), 199);
});

test("what a job has left is next", async () => {
  const { ask, endJobs, jobs } = newQueue();
  ask(MANY);
  await endJobs(10, 1);
  assert.deepEqual(
    jobs.map(({ keys }) => keys.join()),
    ["1", "2", "3", "4"],
  );
});

test("all go on once the store is warm", async () => {
  const { ask, endJobs, watch } = newQueue();
  const long = ask(MANY);
  await endJobs(1);
  watch.isCold = false;
  await endJobs(1);
  assert.equal(long.isDone, true);
});

test("keys at hand count towards a warm store, too", (t) => {
  const { ask, watch } = newQueue();
  const lookups = t.mock.method(watch, "noteLookup").mock;
  ask(listOf(160, () => "at hand"));
  assert.equal(lookups.callCount(), 10);
});

test("nothing waits for a key that is at hand, or was loaded a moment ago", async () => {
  const { ask, endJobs, clock } = newQueue();
  assert.deepEqual([ask(["at hand"]).isDone, ask(["k"]).isDone], [true, false]);
  await endJobs(1);
  clock.advance(1_000);
  assert.equal(ask(["k"]).isDone, true);
  clock.advance(1_000);
  assert.equal(ask(["k"]).isDone, false);
});

test("when a thread cannot run, that is logged, all go on, and it is tried again later", async (t) => {
  const { queue, ask, done, logger, clock } = newQueue(new PreloadThreads(makeTempDir(t)));
  t.after(() => queue.close());
  ask(MANY);
  await waitFor("it is given up", () => done.length > 0, { timeoutMs: 20_000 });
  assert.equal(logger.matching("cannot be preloaded").length, 1);
  assert.equal(ask(["k"]).isDone, true);
  clock.advance(60_000);
  assert.equal(ask(["k"]).isDone, false);
});
