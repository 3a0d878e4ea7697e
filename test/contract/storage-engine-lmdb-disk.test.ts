import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { chmodSync, statSync, writeFileSync } from "node:fs";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Worker } from "node:worker_threads";
import { open } from "lmdb";
import { MinikeyError } from "../../src/core/errors.js";
import { groupId } from "../../src/core/ids.js";
import { systemClock } from "../../src/platform/clock.js";
import { COMPLETE_KEYS, type LmdbStore, openStore } from "../../src/platform/lmdb/binding.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import { waitersAt } from "../../src/platform/lmdb/gate.js";
import type { LmdbGroupStore } from "../../src/platform/lmdb/group-store.js";
import { encodeFormat, FORMAT_KEY, FORMAT_VERSION, UNFINISHED } from "../../src/platform/lmdb/layout.js";
import type { WriterData } from "../../src/platform/lmdb/messages.js";
import type { GroupStore, StorageEngine } from "../../src/ports/storage-engine.js";
import { type FullDiskReport, MANY } from "../support/engine-full-disk-child.js";
import { appliedState, storedValue, valueText } from "../support/engine-model.js";
import { LogRecorder } from "../support/log-recorder.js";
import { readAll } from "../support/snapshot-chunks.js";
import { makeTempDir } from "../support/temp-dir.js";
import { waitFor } from "../support/wait.js";

const GROUP = groupId(1);

async function openEngine(
  t: TestContext,
  path: string,
  onFailure: (error: MinikeyError) => void = () => {},
): Promise<StorageEngine> {
  const engine = await openLmdbEngine({ path, clock: systemClock(), logger: new LogRecorder(), onFailure });
  t.after(() => engine.close());
  engine.slices?.allow(true);
  return engine;
}

async function openGroup(engine: StorageEngine, group = GROUP): Promise<GroupStore> {
  const store = await engine.openGroup(group);
  let index = 0;
  store.onCheckpoint(() => appliedState((index += 1)));
  return store;
}

/** The environment itself, beside the engine. */
function openRaw(t: TestContext, path: string): LmdbStore {
  const store = openStore(
    { open: (options) => open(options as never) as unknown as LmdbStore },
    path,
    COMPLETE_KEYS,
  );
  t.after(() => store.close());
  return store;
}

/** Until the test is over, this runs instead of starting a thread; `start` starts the one that was wanted. */
function onThreadStart(t: TestContext, run: (start: () => Worker, data: WriterData) => Worker): void {
  const threads = createRequire(import.meta.url)("node:worker_threads") as { Worker: unknown };
  const Thread = Worker;
  const set = (value: unknown): void => {
    threads.Worker = value;
    syncBuiltinESMExports();
  };
  set(function Started(...args: ConstructorParameters<typeof Worker>) {
    return run(() => new Thread(...args), args[1]?.workerData as WriterData);
  });
  t.after(() => set(Thread));
}

function putMany(store: GroupStore, count: number, value: string): void {
  for (let i = 0; i < count; i += 1) store.put("data", `key ${i}`, storedValue(value));
}

describe("storage engine on LMDB: what is on the disk", () => {
  it("lets no other user of the machine in, also where an earlier release did", {
    skip: process.platform === "win32" ? "Windows has no modes" : false,
  }, async (t) => {
    const path = join(makeTempDir(t), "disk");
    await (await openEngine(t, path)).close();
    assert.equal(statSync(path).mode & 0o777, 0o700);
    chmodSync(path, 0o755);
    await (await openEngine(t, path)).close();
    assert.equal(statSync(path).mode & 0o777, 0o700);
  });

  for (const [what, version, code] of [
    ["data of a later version", FORMAT_VERSION + 1, "DATA_NEWER"],
    ["a part of a checkpoint without its savepoint", UNFINISHED, "DATA_CORRUPT"],
  ] as const) {
    it(`refuses ${what}, and names where it is`, async (t) => {
      const path = makeTempDir(t);
      await (await openEngine(t, path)).close();
      const raw = openRaw(t, path);
      raw.transactionSync(() => {
        raw.put(FORMAT_KEY, encodeFormat(version));
      });
      await raw.close();
      await assert.rejects(
        openEngine(t, path),
        (error) => error instanceof MinikeyError && error.code === code && error.message.includes(path),
      );
    });
  }

  it("saves thousands of pages of several tables beside a snapshot", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const store = await openGroup(engine);
    const [old, fresh] = ["o".repeat(1_500), "n".repeat(2_500)];
    putMany(store, 3_000, old);
    const snapshot = await store.snapshot();
    putMany(store, 4_000, fresh);
    for (let i = 0; i < 4_000; i += 2) store.delete("data", `key ${i}`);
    for (let i = 0; i < 3_000; i += 1) store.put("meta", `key ${i}`, storedValue(fresh));
    await engine.checkpoint();
    const copy = await openGroup(engine, groupId(2));
    const install = copy.beginInstall();
    for (const chunk of await readAll(snapshot, 8_000_000)) await install.write(chunk);
    await install.commit(appliedState(1));
    snapshot.release();
    for (const [group, table, text, count] of [
      [store, "data", fresh, 2_000],
      [store, "meta", fresh, 3_000],
      [copy, "data", old, 3_000],
    ] as const) {
      const right = [...group.range(table)].filter(([, value]) => valueText(value) === text);
      assert.deepEqual([right.length, group.count(table)], [count, count]);
    }
  });

  it("fails every checkpoint, as a failed disk does, when its thread cannot start", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const store = await openGroup(engine);
    onThreadStart(t, () => {
      throw new Error("no more threads");
    });
    putMany(store, 1, "value");
    const isDiskFailure = (error: unknown): boolean =>
      error instanceof MinikeyError && error.code === "DISK_FAILED" && /no more threads/.test(error.message);
    await assert.rejects(engine.checkpoint(), isDiskFailure);
    await assert.rejects(engine.checkpoint(), isDiskFailure);
  });

  for (const [how, program, told] of [
    [
      "finds no file to run",
      "import('minikeydb-is-not-here')",
      /cannot run: Error: Cannot find package.* a bundler/,
    ],
    ["ends by itself", "process.exit(7)", /cannot run: it ended with status 7; if a bundler/],
  ] as const) {
    it(`tells at once that its thread ${how}, though nothing waits for it`, async (t) => {
      const Thread = Worker;
      onThreadStart(t, () => new Thread(program, { eval: true }));
      const failures: MinikeyError[] = [];
      await openEngine(t, makeTempDir(t), (error) => failures.push(error));
      await waitFor("the failure is told", () => failures.length > 0);
      assert.equal(failures[0].code, "DISK_FAILED");
      assert.match(failures[0].message, told);
    });
  }

  it("tells of a thread that is lost later, with the reason", async (t) => {
    let thread: Worker | undefined;
    onThreadStart(t, (start) => {
      thread = start();
      return thread;
    });
    const failures: MinikeyError[] = [];
    const engine = await openEngine(t, makeTempDir(t), (error) => failures.push(error));
    putMany(await openGroup(engine), 1, "value");
    await engine.checkpoint();
    await thread?.terminate();
    await assert.rejects(engine.checkpoint(), (error) => error === failures[0]);
    assert.match(failures[0].message, /is lost: it ended with status 1$/);
    assert.equal(failures.length, 1);
  });

  it("has its thread a second after it was opened, though nothing was written", async (t) => {
    let started = 0;
    onThreadStart(t, () => {
      started += 1;
      throw new Error("not needed here");
    });
    t.mock.timers.enable({ apis: ["setTimeout"] });
    await openEngine(t, makeTempDir(t));
    assert.equal(started, 0);
    t.mock.timers.tick(1_000);
    t.mock.timers.reset();
    assert.equal(started, 1);
  });

  it("refuses a file that is no environment", async (t) => {
    const path = makeTempDir(t);
    writeFileSync(join(path, "data.mdb"), Buffer.alloc(16_384, "no LMDB file "));
    await assert.rejects(
      openEngine(t, path),
      (error) =>
        error instanceof MinikeyError && error.code === "DATA_CORRUPT" && error.message.includes(path),
    );
  });

  it("rejects the checkpoint when the disk is full, and keeps every write readable", async (t) => {
    if (process.platform === "win32") return t.skip("Windows has no limit on the size of a process's files");
    const path = makeTempDir(t);
    const script = fileURLToPath(new URL("../support/engine-full-disk-child.js", import.meta.url));
    const limited = `trap '' XFSZ; ulimit -f 8192; exec "$0" "$@"`;
    const { stdout } = await promisify(execFile)("sh", ["-c", limited, process.execPath, script, path]);
    const report = JSON.parse(stdout) as FullDiskReport;
    assert.deepEqual(
      report.errors.map(({ code }) => code),
      ["DISK_FAILED", "DISK_FAILED"],
    );
    assert.ok(
      report.errors.every(({ message }) => message.includes(path)),
      report.errors[0].message,
    );
    const { durableIndex, count, first, last } = report;
    assert.deepEqual([durableIndex, count, first, last], [1, MANY + 1, "not saved", "x".repeat(200)]);

    const store = await openGroup(await openEngine(t, path));
    assert.deepEqual([store.restored?.index, store.count("data")], [1, 1]);
    assert.equal(valueText(store.get("data", "first")), "saved");
  });

  it("holds nothing of cleared tables, given-up installations and destroyed groups after a while", async (t) => {
    const path = makeTempDir(t);
    const engine = await openEngine(t, path);
    const [store, doomed] = [await openGroup(engine), await openGroup(engine, groupId(6))];
    for (const each of [store, doomed]) putMany(each, 6000, "value");
    const snapshot = await store.snapshot();
    const chunks = await readAll(snapshot, 100_000);
    snapshot.release();
    const install = store.beginInstall();
    for (const chunk of chunks) await install.write(chunk);
    await install.abort();
    const kept = store.beginInstall();
    for (const chunk of chunks) await kept.write(chunk);
    await kept.commit(appliedState(100));
    await doomed.destroy();
    store.clear("data");
    store.put("data", "last", storedValue("one"));
    await engine.checkpoint();
    const raw = openRaw(t, path);
    // The version, one group record and one entry.
    await waitFor("dead data is removed", () => {
      raw.resetReadTxn();
      return raw.getStats().entryCount === 3;
    });
    assert.equal(valueText(store.get("data", "last")), "one");
  });

  it("hurries gentle work while a checkpoint, an installation or its end waits for it, and no longer", async (t) => {
    const gates: Int32Array[] = [];
    onThreadStart(t, (start, { gate }) => {
      gates.push(gate);
      return start();
    });
    const isHurried = () => waitersAt(gates[0])[0] > 0;
    const engine = await openEngine(t, makeTempDir(t));
    const store = await openGroup(engine);
    await waitFor("the thread is started", () => gates.length === 1);
    const install = () => store.beginInstall().commit(appliedState(100));
    for (const work of [() => engine.checkpoint(), install, () => engine.close()]) {
      putMany(store, 1000, "value");
      const snapshot = store.snapshot({ isGentle: true }).then((taken) => taken.release());
      await turn();
      assert.equal(isHurried(), false);
      const done = work();
      assert.equal(isHurried(), true);
      await Promise.all([snapshot, done]);
      assert.equal(isHurried(), false);
    }
  });

  it("has all that was written in a gentle snapshot, in chunks of so many records", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const [store, copy] = [await openGroup(engine), await openGroup(engine, groupId(6))];
    putMany(store, 6000, "x".repeat(300));
    const snapshot = await store.snapshot({ isGentle: true });
    assert.deepEqual([store.durableIndex(), copy.durableIndex()], [1, 0], "no other group is saved for it");
    const install = copy.beginInstall();
    let chunks = 0;
    for (let chunk = await snapshot.next(1 << 20, 1000); chunk; chunk = await snapshot.next(1 << 20, 1000)) {
      await install.write(chunk);
      chunks += 1;
    }
    snapshot.release();
    await install.commit(snapshot.applied);
    assert.deepEqual([chunks, copy.count("data")], [6, 6000]);
    assert.equal(valueText(copy.get("data", "key 999")), "x".repeat(300));
  });

  it("installs chunks that have gathered behind slow commits, and leaves nothing of those given up", async (t) => {
    const path = makeTempDir(t);
    const clock = systemClock();
    let nowMs = 0;
    t.mock.method(clock, "monotonicMs", () => (nowMs += 200));
    const engine = await openLmdbEngine({ path, clock, logger: new LogRecorder() });
    t.after(() => engine.close());
    const [store, copy] = [await openGroup(engine), await openGroup(engine, groupId(6))];
    putMany(store, 1000, "value");
    for (const isGivenUp of [true, false]) {
      const snapshot = await store.snapshot();
      const install = copy.beginInstall();
      for (let chunk = await snapshot.next(1 << 20, 100); chunk; chunk = await snapshot.next(1 << 20, 100))
        await install.write(chunk);
      snapshot.release();
      await (isGivenUp ? install.abort() : install.commit(snapshot.applied));
    }
    assert.deepEqual([copy.count("data"), [...copy.range("data")].length], [1000, 1000]);
    const raw = openRaw(t, path);
    await waitFor("two copies are left", () => {
      raw.resetReadTxn();
      return raw.getStats().entryCount < 2010;
    });
  });

  it("removes after a restart what a crash left of an installation", async (t) => {
    const path = makeTempDir(t);
    const engine = await openEngine(t, path);
    const store = await openGroup(engine);
    putMany(store, 6000, "value");
    const snapshot = await store.snapshot();
    const install = store.beginInstall();
    for (const chunk of await readAll(snapshot, 100_000)) await install.write(chunk);
    snapshot.release();
    await engine.close();
    const raw = openRaw(t, path);
    assert.ok(raw.getStats().entryCount > 12_000);
    const again = await openGroup(await openEngine(t, path));
    await waitFor("the installation's rest is removed", () => {
      raw.resetReadTxn();
      return raw.getStats().entryCount === 6002;
    });
    assert.equal(again.count("data"), 6000);
  });

  it("reuses its space even when somebody never finishes a range", async (t) => {
    const path = makeTempDir(t);
    const engine = await openEngine(t, path);
    const store = await openGroup(engine);
    putMany(store, 5000, "value");
    await engine.checkpoint();
    const abandoned: unknown[] = [];
    let sizeAfterWarmUp = 0;
    for (let round = 0; round < 12; round += 1) {
      const range = store.range("data");
      abandoned.push(range.next(), range);
      putMany(store, 5000, `value ${round}`);
      await engine.checkpoint();
      if (round === 4) sizeAfterWarmUp = statSync(join(path, "data.mdb")).size;
    }
    assert.ok(statSync(join(path, "data.mdb")).size <= sizeAfterWarmUp * 1.1);
  });
});

describe("storage engine on LMDB: how it works", () => {
  it("counts exactly in every turn of a checkpoint, whatever the writer knew of its keys", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const store = await openGroup(engine);
    putMany(store, 3000, "old");
    await engine.checkpoint();
    for (let i = 0; i < 100; i += 1) store.delete("data", `key ${i}`);
    let counts = 0;
    let expected = 4400;
    // A checkpoint may be over after a turn or two, on a machine that has much to do.
    for (let round = 0; counts < 10; round += 1) {
      assert.ok(round < 100, "checkpoints take some turns");
      // Half of them are new at first; nobody looked before writing.
      for (let i = 1500; i < 4500; i += 1) store.put("data", `key ${i}`, storedValue(`new ${round}`));
      let saving = true;
      const saved = engine.checkpoint().finally(() => {
        saving = false;
      });
      while (saving) {
        // Keys in doubt in both overlays, in every turn anew.
        store.put("data", `key ${counts % 3000}`, storedValue("again"));
        if (counts < 100) expected += 1;
        assert.equal(store.count("data"), expected, `turn ${counts}`);
        counts += 1;
        await turn();
      }
      await saved;
    }
    assert.equal(store.count("data"), expected);
    assert.equal([...store.range("data")].length, expected);
  });

  it("counts exactly when the writer's commit is on disk and the engine has not heard of it yet", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const stores: GroupStore[] = [];
    for (let i = 0; i < 60; i += 1) stores.push(await openGroup(engine, groupId(i)));
    for (const store of stores) putMany(store, 60, "old");
    await engine.checkpoint();
    // Nobody looks at a key before it is written, so counting asks LMDB, once a group. All share a transaction.
    for (const store of stores) putMany(store, 130, "x".repeat(300));
    let saving = true;
    const saved = engine.checkpoint().finally(() => {
      saving = false;
    });
    const sleeper = new Int32Array(new SharedArrayBuffer(4));
    for (const store of stores) {
      await turn();
      // Most of the time this thread hears nothing: that is when the commit happens.
      if (saving) Atomics.wait(sleeper, 0, 0, 4);
      assert.equal(store.count("data"), 130);
    }
    await saved;
  });

  it("reads no more of a table than a range yields", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const store = (await openGroup(engine)) as LmdbGroupStore;
    putMany(store, 2000, "on disk");
    await engine.checkpoint();
    for (let i = 0; i < 2000; i += 2) store.put("data", `key ${i}`, storedValue("in memory"));
    const [table] = store.tables;
    const before = table.visits;
    const range = store.range("data", { start: "key 15" });
    for (let i = 0; i < 10; i += 1) range.next();
    range.return?.();
    assert.ok(table.visits - before <= 20, `${table.visits - before} keys for 10`);
    assert.equal([...store.range("data", { prefix: "key 199" })].length, 11);
    assert.ok(table.visits - before <= 42, `${table.visits - before} keys for 21`);
  });

  it("passes what was deleted at a table's front once, and what lies behind a range's end never", async (t) => {
    const engine = await openEngine(t, makeTempDir(t));
    const store = (await openGroup(engine)) as LmdbGroupStore;
    const keyOf = (i: number) => `${i}`.padStart(4, "0");
    for (let i = 0; i < 2000; i += 1) store.put("data", keyOf(i), storedValue("v"));
    await engine.checkpoint();
    for (let i = 1000; i < 2000; i += 1) store.delete("data", keyOf(i));
    const before = (end: number) => Array.from(store.range("data", { end: keyOf(end) }), ([key]) => key);
    for (let i = 0; i < 1000; i += 1) {
      assert.deepEqual(before(i + 1), [keyOf(i)]);
      store.delete("data", keyOf(i));
      assert.deepEqual(before(i + 1), []);
    }
    const [{ visits }] = store.tables;
    assert.ok(visits <= 3000, `${visits} keys for 1,000`);
    store.put("data", keyOf(7), storedValue("again"));
    assert.deepEqual(before(2000), [keyOf(7)]);
  });

  it("opens groups without reading their tables", async (t) => {
    const path = makeTempDir(t);
    const engine = await openEngine(t, path);
    putMany(await openGroup(engine), 20_000, "value");
    await engine.checkpoint();
    await engine.close();
    const again = await openEngine(t, path);
    const store = (await openGroup(again)) as LmdbGroupStore;
    assert.equal(store.count("data"), 20_000);
    assert.equal(store.tables[0].visits, 0);
  });
});
