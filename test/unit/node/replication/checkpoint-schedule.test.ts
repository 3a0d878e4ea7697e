/** The memory engine writes each changed group anew: the more it has, the less often it is asked. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type CheckpointParts, Checkpoints } from "../../../../src/node/replication/checkpoints.js";
import { ask, pass, startedCluster, until } from "../scenario.js";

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
  readonly written?: number;
  readonly stepMs?: number;
}

/** Of the disk engine and of the memory engine, in twelve steps. */
async function countCheckpoints(
  t: TestContext,
  { held, disk = 0, memory = 0, log = 0, written = 0, stepMs = 1 }: Load,
): Promise<number[]> {
  const [diskEngine, memoryEngine] = [modelEngine(t, 0), modelEngine(t, held)];
  let nowMs = 0;
  let logMib = 0;
  const group = { machine: { writtenBytes: 0 }, onCheckpointed: () => undefined };
  const shortenLog = (): void => {
    if (memoryEngine.dirtyMib === 0) logMib = 0;
  };
  const parts = {
    diskEngine,
    memoryEngine,
    groups: { all: () => [group], log: { neededBytes: () => logMib * MIB, flush: shortenLog } },
    eventual: { onCheckpointed: () => undefined },
    clock: { monotonicMs: () => nowMs },
    onFailure: assert.ifError,
  };
  const checkpoints = new Checkpoints(parts as unknown as CheckpointParts, 128 * MIB);
  for (let step = 0; step < 12; step += 1) {
    diskEngine.dirtyMib += disk;
    memoryEngine.dirtyMib += memory;
    logMib += log;
    group.machine.writtenBytes += written * MIB;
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
  ["or when a restart would have much to repeat", { held: 900, disk: 33, memory: 1, written: 90 }, [12, 4]],
  ["or when it keeps the log long", { held: 900, disk: 33, memory: 1, log: 50 }, [12, 3]],
  [
    "or after a minute, however often the disk engine was",
    { held: 900, disk: 33, memory: 1, stepMs: 11_000 },
    [12, 2],
  ],
] as const) {
  test(what, async (t) => assert.deepEqual(await countCheckpoints(t, load), counts));
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`the log keeps ${consistency} writes to memory through checkpoints of the disk engine, and a crash`, async (t) => {
    const cluster = await startedCluster({ nodes: 1, replicas: 1, partitions: 1, storage: "files" });
    const [sim] = cluster.nodes;
    const { node, diskEngine, memoryEngine } = sim;
    assert(node !== undefined && diskEngine !== undefined && memoryEngine !== undefined);
    node
      .createKeyspace({ name: "fast", consistency, storage: "memory", replicas: 1, partitions: 1 })
      .catch(assert.ifError);
    await until(cluster, "it is made", () => node.keyspaceByName("fast") !== undefined);
    const keyspace = node.keyspaceByName("fast")?.id ?? assert.fail();
    await pass(cluster, 1_000);
    t.mock.method(memoryEngine, "memoryBytes", () => 1024 * MIB);
    t.mock.method(diskEngine, "uncheckpointedBytes", () => 33 * MIB);
    const saves = [diskEngine, memoryEngine].map((engine) => t.mock.method(engine, "checkpoint").mock);
    for (let i = 0; i < 10; i += 1) {
      await ask(cluster, sim, ["INCR", "count"], { keyspace });
      await ask(cluster, sim, ["APPEND", "text", "x".repeat(50_000)]);
      await pass(cluster, 200);
    }
    assert.deepEqual(
      saves.map((save) => save.callCount() > 0),
      [true, false],
    );
    cluster.crash(sim);
    await cluster.startAll();
    await until(cluster, "it is ready again", () => cluster.isReady);
    assert.equal(await ask(cluster, sim, ["GET", "count"], { keyspace }), "10");
    assert.equal(await ask(cluster, sim, ["STRLEN", "text"]), 500_000);
  });
}
