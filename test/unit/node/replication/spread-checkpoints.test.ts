import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type CheckpointParts, Checkpoints } from "../../../../src/node/replication/checkpoints.js";
import { StorageMeasures } from "../../../../src/server/metrics/storage-measures.js";

const MIB = 1024 * 1024;

/** A checkpoint of its disk engine ends when it is hurried. */
function modelNode(unsavedMibMax = 128) {
  const state = {
    nowMs: 0,
    diskMib: 0,
    memoryMib: 0,
    logMib: 0,
    unsavedMib: 0,
    committedShare: 0,
    isSettled: true,
    areAllNew: true,
  };
  const seen = {
    isAllowed: false,
    logged: [] as string[],
    spreadsMs: [] as number[],
    latenciesMs: [] as number[],
  };
  let end: (() => void) | undefined;
  const spread = (overMs: number) =>
    new Promise<void>((resolve) => {
      seen.spreadsMs.push(overMs);
      state.diskMib = 0;
      end = resolve;
      if (overMs === 0) resolve();
    });
  const slices = {
    allow: (is: boolean) => (seen.isAllowed = is),
    spread,
    committedBytes: (bytesMax: number) => state.committedShare * bytesMax,
    hurry: () => end?.(),
  };
  const measures = new StorageMeasures("data");
  measures.tell((_, ms) => seen.latenciesMs.push(ms));
  const versions = { isSettled: true, canAllApply: () => state.areAllNew };
  const group = {
    machine: { writtenBytes: 0, sessions: { hasLongUnacknowledged: false } },
    onCheckpointed: () => undefined,
  };
  const parts = {
    diskEngine: {
      slices,
      uncheckpointedBytes: () => state.diskMib * MIB,
      unsavedBytes: () => state.unsavedMib * MIB,
    },
    memoryEngine: {
      uncheckpointedBytes: () => state.memoryMib * MIB,
      memoryBytes: () => 0,
      checkpoint: () => undefined,
    },
    groups: { all: () => [group], log: { neededBytes: () => state.logMib * MIB, flush: () => undefined } },
    router: { keyspaceById: () => undefined },
    eventual: { all: () => [], onCheckpointed: () => undefined },
    clock: { monotonicMs: () => state.nowMs },
    versions,
    logger: { warn: () => seen.logged.push("behind"), info: () => seen.logged.push("caught up") },
    onCheckpoint: measures.onCheckpoint,
    onFailure: assert.ifError,
  };
  const checkpoints = new Checkpoints(parts as unknown as CheckpointParts, unsavedMibMax * MIB);
  const tick = async (change: Partial<typeof state>) => {
    versions.isSettled = Object.assign(state, change).isSettled;
    checkpoints.run();
    await nextTurn();
    return seen;
  };
  return { checkpoints, tick, machine: group.machine };
}

test("a checkpoint is spread over half the time since the last began, and 30 s at most", async () => {
  assert.deepEqual((await modelNode().tick({ nowMs: 8_000, diskMib: 33 })).spreadsMs, [4_000]);
  assert.deepEqual((await modelNode().tick({ nowMs: 900_000, diskMib: 1 })).spreadsMs, [30_000]);
});

for (const next of [{ diskMib: 25 }, { memoryMib: 33 }, { logMib: 200 }]) {
  test(`it hurries for ${JSON.stringify(next)}, and only the time beyond its own counts as latency`, async () => {
    const { tick } = modelNode();
    await tick({ nowMs: 8_000, diskMib: 33 });
    assert.deepEqual((await tick({ diskMib: 20 })).latenciesMs, []);
    assert.deepEqual((await tick({ nowMs: 12_300, ...next })).latenciesMs, [300]);
  });
}

test("on a node that stays busy it hurries only when as much more has come", async () => {
  const { tick, machine } = modelNode(512);
  machine.writtenBytes = 300 * MIB;
  await tick({ nowMs: 8_000, diskMib: 130 });
  assert.deepEqual((await tick({ diskMib: 70 })).latenciesMs, []);
  assert.deepEqual((await tick({ nowMs: 12_300, diskMib: 73 })).latenciesMs, [300]);
});

test("it waits for the acknowledgement of a long reply: 2 s at most each time, and not while writes wait", async () => {
  const { tick, machine } = modelNode();
  const countAfter = async (change: Parameters<typeof tick>[0]) => (await tick(change)).spreadsMs.length;
  for (const [i, cause] of ["acknowledgement", "time", "lag"].entries()) {
    const nowMs = 10_000 * (i + 1);
    machine.sessions.hasLongUnacknowledged = true;
    await tick({ nowMs, diskMib: 33 });
    await tick({ nowMs });
    assert.equal(await countAfter({ nowMs: nowMs + 1_999 }), i, cause);
    machine.sessions.hasLongUnacknowledged = cause !== "acknowledgement";
    const change = { time: { nowMs: nowMs + 2_000 }, lag: { unsavedMib: 130 } }[cause];
    assert.equal(await countAfter(change ?? {}), i + 1, cause);
  }
});

test("a node that stops hurries it, and does not spread the last", async () => {
  const { checkpoints, tick } = modelNode();
  const { spreadsMs } = await tick({ nowMs: 8_000, diskMib: 33 });
  await Promise.race([checkpoints.now(), nextTurn()]);
  assert.deepEqual(spreadsMs, [4_000, 0]);
});

test("beyond the bound, writes go on in step with the slices, and the log says so once", async () => {
  const { checkpoints, tick } = modelNode();
  for (const [unsavedMib, committedShare, lag] of [
    [130, 0, "behind"],
    [130, 0.1, "none"],
    [161, 1, "behind"],
    [120, 0, "none"],
    [130, 0, "behind"],
  ] as const) {
    assert.deepEqual(
      [(await tick({ unsavedMib, committedShare })).logged, checkpoints.lag],
      [["behind"], lag],
    );
  }
  assert.deepEqual((await tick({ unsavedMib: 90 })).logged, ["behind", "caught up"]);
});

test("nothing is sliced while a node may go back to version 0.1.0", async () => {
  const { tick } = modelNode();
  assert.equal((await tick({ isSettled: false })).isAllowed, false);
  assert.equal((await tick({ isSettled: true })).isAllowed, true);
  assert.equal((await tick({ areAllNew: false })).isAllowed, false);
  assert.deepEqual((await tick({ nowMs: 8_000, diskMib: 33 })).spreadsMs, [0]);
});
