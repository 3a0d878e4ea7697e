import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { closeGate, newGate, passGate } from "../../src/platform/lmdb/gate.js";
import type { WriterData } from "../../src/platform/lmdb/messages.js";
import { writerThreadFile } from "../../src/platform/lmdb/writer.js";
import { freePorts } from "../../torture/machine/ports.js";
import { makeTempDir } from "../support/temp-dir.js";

const CHILD = fileURLToPath(new URL("../support/engine-exit-child.js", import.meta.url));
const MEMBER = fileURLToPath(new URL("../support/member-exit-child.js", import.meta.url));
const ENDS_WITHIN_MS = 30_000;

test("a process that exits in the middle of a checkpoint ends", (t) => {
  let inTheMiddle = 0;
  for (const afterMs of [20, 60, 100, 140]) {
    const args = [CHILD, makeTempDir(t), `${afterMs}`];
    const { status, signal } = spawnSync(process.execPath, args, { timeout: ENDS_WITHIN_MS });
    assert.equal(signal, null, `after ${afterMs} ms it does not end by itself`);
    if (status === 3) inTheMiddle += 1;
  }
  assert(inTheMiddle > 0, "no checkpoint was under way");
});

test("the thread that writes opens nothing when its process is exiting", async (t) => {
  const workerData: WriterData = {
    path: join(makeTempDir(t), "disk"),
    progress: new Int32Array(1),
    mapBytes: undefined,
    gate: newGate(),
  };
  closeGate(workerData.gate, 0);
  const worker = new Worker(writerThreadFile(), { workerData });
  worker.postMessage({ kind: "close" }, []);
  assert.deepEqual(await once(worker, "exit"), [0]);
  assert.equal(existsSync(workerData.path), false);
});

test("the thread of a node has ended by itself before an exiting process stops it", async (t) => {
  const args = [MEMBER, makeTempDir(t), `${(await freePorts(1))[0]}`];
  const { status, stdout } = spawnSync(process.execPath, args, { timeout: ENDS_WITHIN_MS, encoding: "utf8" });
  assert.deepEqual([status, stdout], [3, "[true,false]"]);
});

test("a gate lets one job through after the other, until it is closed", () => {
  const gate = newGate();
  const done: string[] = [];
  passGate(gate, () => {
    done.push("first");
    assert.equal(closeGate(gate, 0), false, "a job is under way");
  });
  assert.throws(() => passGate(gate, () => assert.fail("as planned")), /as planned/);
  passGate(gate, () => done.push("second"));
  assert.equal(closeGate(gate, 0), true);
  passGate(gate, () => done.push("too late"));
  assert.equal(closeGate(gate, 0), true);
  assert.deepEqual(done, ["first", "second"]);
});
