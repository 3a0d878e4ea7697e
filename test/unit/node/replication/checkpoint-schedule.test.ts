/** The memory engine writes all its data for each checkpoint: the more it has, the less often it is asked. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type CheckpointParts, Checkpoints } from "../../../../src/node/replication/checkpoints.js";

const MIB = 1024 * 1024;

function modelEngine(t: TestContext, heldMib: number) {
  const engine = {
    dirtyMib: 0,
    uncheckpointedBytes: (): number => engine.dirtyMib * MIB,
    unsavedBytes: () => 0,
    memoryBytes: () => heldMib * MIB,
    checkpoint: t.mock.fn(async (): Promise<void> => {
      engine.dirtyMib = 0;
    }),
  };
  return engine;
}

interface Load {
  /** All in MiB: what the memory engine holds, and what is added in each step. */
  readonly held: number;
  readonly disk?: number;
  readonly memory?: number;
  readonly log?: number;
  readonly stepMs?: number;
}

/** Of the disk engine and of the memory engine, in twelve steps. */
async function countCheckpoints(
  t: TestContext,
  { held, disk = 0, memory = 0, log = 0, stepMs = 1 }: Load,
): Promise<number[]> {
  const [diskEngine, memoryEngine] = [modelEngine(t, 0), modelEngine(t, held)];
  let nowMs = 0;
  let logMib = 0;
  const shortenLog = (): void => {
    if (memoryEngine.dirtyMib === 0) logMib = 0;
  };
  const parts = {
    diskEngine,
    memoryEngine,
    groups: { all: () => [], log: { sizeBytes: () => logMib * MIB, flush: shortenLog } },
    eventual: { onCheckpointed: () => undefined },
    clock: { monotonicMs: () => nowMs },
    onFailure: assert.ifError,
  };
  const checkpoints = new Checkpoints(parts as unknown as CheckpointParts, 128 * MIB);
  for (let step = 0; step < 12; step += 1) {
    diskEngine.dirtyMib += disk;
    memoryEngine.dirtyMib += memory;
    logMib += log;
    nowMs += stepMs;
    checkpoints.run();
    await nextTurn();
  }
  return [diskEngine, memoryEngine].map(({ checkpoint }) => checkpoint.mock.callCount());
}

for (const [what, load, counts] of [
  ["a small memory engine is saved with the disk engine", { held: 10, disk: 33, memory: 1 }, [12, 12]],
  ["and when both together have 32 MiB to save", { held: 10, disk: 10, memory: 10 }, [6, 6]],
  ["a large one is not", { held: 200, disk: 33, memory: 1 }, [12, 0]],
  ["it is saved when half as much was written as it holds", { held: 200, memory: 33 }, [3, 3]],
  ["or when it keeps the log long", { held: 900, disk: 33, memory: 1, log: 50 }, [12, 3]],
  [
    "or after a minute, however often the disk engine was",
    { held: 900, disk: 33, memory: 1, stepMs: 11_000 },
    [12, 2],
  ],
] as const) {
  test(what, async (t) => assert.deepEqual(await countCheckpoints(t, load), counts));
}
