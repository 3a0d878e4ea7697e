/** A thread that waits for the disk in the place of the event loop. Started by preload-threads.ts with the environment's path. */

import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../../core/assert.js";
import { type Key } from "../../../core/bytes.js";
import { DataFile } from "./data-file.js";
import type { JobResult, KeysJob, PreloadJob, RangeJob } from "./preload-threads.js";
import { TreeWalk } from "./tree-walk.js";

/** Then the rest of a job is handed back: its values may be large. */
const JOB_MS_MAX = 10;
const RANGE_LEAVES = 64;

const port = parentPort;
assert(port !== null, "keys are preloaded in a worker thread");
const file = new DataFile(workerData as string);
const walk = new TreeWalk(file);

function run(job: PreloadJob): JobResult {
  const beganMs = performance.now();
  const loaded =
    "keys" in job ? { keys: loadKeys(job, beganMs + JOB_MS_MAX) } : { keys: 0, upTo: loadRange(job) };
  return { ...loaded, tookMs: performance.now() - beganMs, slowReads: file.takeSlowReads() };
}

function loadKeys({ keys, readsAround }: KeysJob, endMs: number): number {
  file.readsAround = readsAround;
  walk.refresh();
  let done = 0;
  do walk.readKey(keys[done++]);
  while (done < keys.length && performance.now() < endMs);
  return done;
}

function loadRange({ tree, after }: RangeJob): Key | undefined {
  file.readsAround = false;
  walk.refresh(tree);
  return walk.readRange(`${after}\0`, RANGE_LEAVES, Number.POSITIVE_INFINITY);
}

// Node.js closes the files of a thread that ends.
port.on("message", (job: PreloadJob | "end") => (job === "end" ? port.close() : port.postMessage(run(job))));
