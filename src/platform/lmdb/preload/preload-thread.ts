/** A thread that waits for the disk in the place of the event loop. Started by preload-threads.ts with the environment's path. */
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../../core/assert.js";
import { DataFile } from "./data-file.js";
import type { PreloadJob } from "./preload-threads.js";
import { TreeWalk } from "./tree-walk.js";

const port = parentPort;
assert(port !== null, "keys are preloaded in a worker thread");
const file = new DataFile(workerData as string);
const walk = new TreeWalk(file);

/** Returns how long it took. */
function run({ keys, readsAround }: PreloadJob): number {
  const beganMs = performance.now();
  file.readsAround = readsAround;
  walk.refresh();
  for (const key of keys) walk.readKey(key);
  return performance.now() - beganMs;
}

// Node.js closes the files of a thread that ends.
port.on("message", (job: PreloadJob | "end") => (job === "end" ? port.close() : port.postMessage(run(job))));
