/** When checkpoints come: less often on a node that stays busy, and for a memory engine the more it has. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { keyspaceOf } from "../../../../src/core/ids.js";
import { EventualState } from "../../../../src/node/eventual/replicas/state.js";
import { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { Sessions } from "../../../../src/node/partition/sessions.js";
import { type CheckpointParts, Checkpoints } from "../../../../src/node/replication/checkpoints.js";
import { SnapshotStore } from "../../../../src/storage/memory/snapshot-store.js";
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
  readonly replay?: number;
  readonly limit?: number;
  /** Unsaved writes at which writes wait. */
  readonly unsaved?: number;
  /** Of the group that `written` and `replay` are of. */
  readonly storage?: "disk" | "memory";
  /** No checkpoint of the memory engine ends. */
  readonly isStalled?: boolean;
}

/** Of the disk engine and of the memory engine, in twelve steps. */
async function countCheckpoints(
  t: TestContext,
  {
    held,
    disk = 0,
    memory = 0,
    log = 0,
    written = 0,
    stepMs = 1,
    replay = 0,
    limit = 100_000,
    unsaved = 128,
    storage = "memory",
    isStalled,
  }: Load,
): Promise<number[]> {
  const [diskEngine, memoryEngine] = [modelEngine(t, 0), modelEngine(t, held)];
  if (isStalled === true) memoryEngine.checkpoint.mock.mockImplementation(() => new Promise(() => {}));
  let nowMs = 0;
  let logMib = 0;
  const group = {
    id: 0,
    machine: { writtenBytes: 0, replayBytes: 0, sessions: new Sessions() },
    onCheckpointed: () => undefined,
  };
  const shortenLog = (): void => {
    if (memoryEngine.dirtyMib === 0) logMib = 0;
  };
  const parts = {
    diskEngine,
    memoryEngine,
    groups: { all: () => [group], log: { neededBytes: () => logMib * MIB, flush: shortenLog } },
    eventual: { all: () => [], onCheckpointed: () => undefined },
    router: { keyspaceById: () => ({ storage }) },
    clock: { monotonicMs: () => nowMs },
    onFailure: assert.ifError,
  };
  const checkpoints = new Checkpoints(parts as unknown as CheckpointParts, unsaved * MIB, limit * MIB);
  for (let step = 0; step < 12; step += 1) {
    diskEngine.dirtyMib += disk;
    memoryEngine.dirtyMib += memory;
    logMib += log;
    group.machine.writtenBytes += written * MIB;
    group.machine.replayBytes += replay * MIB;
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
  ["or when a restart would have much to repeat", { held: 200, disk: 33, memory: 1, written: 90 }, [12, 4]],
  ["which is more for a larger one", { held: 900, disk: 33, memory: 1, written: 90 }, [12, 1]],
  ["what is written on disk does not count", { held: 200, memory: 1, written: 90, storage: "disk" }, [4, 0]],
  ["it is saved when it keeps the log long", { held: 100, disk: 33, memory: 1, log: 50 }, [12, 3]],
  ["which is longer for a larger one", { held: 500, disk: 33, memory: 1, log: 50 }, [12, 1]],
  ["the disk engine goes by the growth of that log", { held: 900, memory: 1, log: 50 }, [3, 0]],
  ["it is saved when a restart would load half its size", { held: 1_000, replay: 100 }, [2, 2]],
  ["or an eighth of its limit", { held: 2_000, replay: 100, limit: 2_000 }, [4, 4]],
  ["or 1 GiB", { held: 10_000, replay: 100 }, [1, 1]],
  ["a small one is saved after a minute", { held: 64, memory: 1, stepMs: 11_000 }, [2, 2]],
  ["beside a large one only the disk engine is", { held: 900, disk: 1, memory: 1, stepMs: 11_000 }, [2, 0]],
  ["a large one has a minute for each 256 MiB", { held: 1_024, replay: 0.001, stepMs: 61_000 }, [3, 3]],
  ["unless nothing was asked of it", { held: 1_024, stepMs: 61_000 }, [0, 0]],
  ["the disk engine does not wait for it", { held: 200, disk: 33, memory: 100, isStalled: true }, [12, 1]],
  [
    "after four in a rush, three times as much may gather",
    { held: 1, disk: 33, written: 66, unsaved: 512 },
    [6, 6],
  ],
  ["not where little is written twice", { held: 1, disk: 33, written: 65, unsaved: 512 }, [12, 12]],
  ["and three times as much may be written", { held: 1, written: 257, unsaved: 512 }, [6, 6]],
  ["less may gather where there is less memory", { held: 1, disk: 33, written: 66, unsaved: 256 }, [8, 8]],
  [
    "but for no longer than ten seconds",
    { held: 1, disk: 33, written: 66, stepMs: 6_000, unsaved: 512 },
    [8, 8],
  ],
] as const) {
  test(what, async (t) => assert.deepEqual(await countCheckpoints(t, load), counts));
}

async function withLargeMemory(t: TestContext, consistency: "strong" | "eventual") {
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
  return { cluster, sim, diskEngine, memoryEngine, keyspace };
}

for (const consistency of ["strong", "eventual"] as const) {
  test(`the log keeps ${consistency} writes to memory through checkpoints of the disk engine, and a crash`, async (t) => {
    const { cluster, sim, diskEngine, memoryEngine, keyspace } = await withLargeMemory(t, consistency);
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

  test(`tiny ${consistency} entries count for their objects, too`, async (t) => {
    const { cluster, sim, keyspace } = await withLargeMemory(t, consistency);
    const { mock } =
      consistency === "strong"
        ? t.mock.method(PartitionMachine.prototype, "apply")
        : t.mock.method(EventualState.prototype, "apply");
    const save = t.mock.method(sim.memoryEngine ?? assert.fail(), "checkpoint").mock;
    await ask(cluster, sim, ["SET", "a", "1"], { keyspace });
    (mock.calls[0].this as { replayBytes: number }).replayBytes = 512 * MIB - 2_000;
    await pass(cluster, 500);
    assert.equal(save.callCount(), 0);
    for (let i = 0; i < 8; i += 1) await ask(cluster, sim, ["SET", "a", "1"], { keyspace });
    await pass(cluster, 2_000);
    assert.equal(save.callCount(), 1);
  });

  test(`no ${consistency} write is lost when the disk engine is saved during a save of memory that a crash ends`, async (t) => {
    const { cluster, sim, diskEngine, memoryEngine, keyspace } = await withLargeMemory(t, consistency);
    await ask(cluster, sim, ["INCR", "count"], { keyspace });
    const stalled = t.mock.method(SnapshotStore.prototype, "save").mock;
    stalled.mockImplementationOnce(() => new Promise(() => {}));
    t.mock.method(memoryEngine, "uncheckpointedBytes", () => 512 * MIB);
    t.mock.method(diskEngine, "uncheckpointedBytes", () => 33 * MIB);
    const diskSaves = t.mock.method(diskEngine, "checkpoint").mock;
    await until(cluster, "the disk engine goes on", () => diskSaves.callCount() > 3);
    assert.equal(keyspaceOf(stalled.calls[0].arguments[0]), keyspace);
    await ask(cluster, sim, ["INCR", "count"], { keyspace });
    cluster.crash(sim);
    await cluster.startAll();
    await until(cluster, "it is ready again", () => cluster.isReady);
    assert.equal(await ask(cluster, sim, ["GET", "count"], { keyspace }), "2");
  });
}
