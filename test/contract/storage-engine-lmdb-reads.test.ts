/** What is read by key, while it lies in an overlay, in what a checkpoint saved, in the read cache or in the tree. */

import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import * as fc from "fast-check";
import { runCommand } from "../../src/commands/run.js";
import { COMMANDS } from "../../src/commands/table.js";
import { makeArgs } from "../../src/commands/types.js";
import { groupId } from "../../src/core/ids.js";
import { StorePages } from "../../src/node/partition/store-pages.js";
import { StoreView } from "../../src/node/partition/store-view.js";
import { systemClock } from "../../src/platform/clock.js";
import { openLmdbEngine } from "../../src/platform/lmdb/engine.js";
import type { LmdbGroupStore } from "../../src/platform/lmdb/group-store.js";
import { LARGE_BYTES_MIN } from "../../src/platform/lmdb/large-heads.js";
import { type GroupStore, HEAD_BYTES, type StorageEngine } from "../../src/ports/storage-engine.js";
import { appliedState, storedValue, valueText } from "../support/engine-model.js";
import { LogRecorder } from "../support/log-recorder.js";
import { readAll } from "../support/snapshot-chunks.js";
import { makeTempDir } from "../support/temp-dir.js";

async function openEngine(t: TestContext, clock = systemClock()): Promise<StorageEngine> {
  const path = makeTempDir(t);
  const engine = await openLmdbEngine({ path, clock, logger: new LogRecorder() });
  t.after(() => engine.close());
  return engine;
}

async function openGroup(engine: StorageEngine, group: number): Promise<GroupStore> {
  const store = await engine.openGroup(groupId(group));
  let index = 0;
  store.onCheckpoint(() => appliedState((index += 1)));
  return store;
}

const KEYS = ["a", "b", "c", "d"];

type Call =
  | { do: "put" | "put large" | "delete" | "get" | "has" | "head"; key: string }
  | { do: "checkpoint" | "clear" };

const anyKey = fc.constantFrom(...KEYS);
const calls = fc.oneof(
  {
    weight: 16,
    arbitrary: fc.record({
      do: fc.constantFrom("put", "put large", "delete", "get", "has", "head"),
      key: anyKey,
    }),
  },
  { weight: 3, arbitrary: fc.record({ do: fc.constant("checkpoint") }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("clear") }) },
) as fc.Arbitrary<Call>;

async function carryOut(
  call: Call,
  i: number,
  at: { engine: StorageEngine; store: GroupStore },
  model: Map<string, string>,
) {
  const { engine, store } = at;
  switch (call.do) {
    case "put":
    case "put large": {
      const text = `${i}`.padEnd(call.do === "put" ? 0 : LARGE_BYTES_MIN);
      store.put("data", call.key, storedValue(text));
      model.set(call.key, text);
      break;
    }
    case "head": {
      const head = valueText(store.head("data", call.key))?.slice(0, HEAD_BYTES);
      assert.equal(head, model.get(call.key)?.slice(0, HEAD_BYTES), `call ${i}: ${call.key}`);
      break;
    }
    case "delete":
      store.delete("data", call.key);
      model.delete(call.key);
      break;
    case "get":
      assert.equal(valueText(store.get("data", call.key)), model.get(call.key), `call ${i}: ${call.key}`);
      break;
    case "has":
      assert.equal(store.has("data", call.key), model.has(call.key), `call ${i}: ${call.key}`);
      break;
    case "checkpoint":
      await engine.checkpoint();
      break;
    case "clear":
      store.clear("data");
      model.clear();
      break;
  }
}

describe("storage engine on LMDB: reads", () => {
  it("finds the newest value through any number of checkpoints, whatever was read before", async (t) => {
    const engine = await openEngine(t);
    let group = 0;
    await fc.assert(
      fc.asyncProperty(fc.array(calls, { minLength: 10, maxLength: 60, size: "max" }), async (sequence) => {
        const store = await openGroup(engine, (group += 1));
        const model = new Map<string, string>();
        for (const [i, call] of sequence.entries()) await carryOut(call, i, { engine, store }, model);
        for (const key of KEYS) assert.equal(valueText(store.get("data", key)), model.get(key), key);
        assert.equal(store.count("data"), model.size);
        await store.destroy();
      }),
      { numRuns: 60 },
    );
  });

  it("leaves few keys for a count to look up while it is counted, and all when nobody has for minutes", async (t) => {
    const clock = systemClock();
    let nowMs = 0;
    t.mock.method(clock, "monotonicMs", () => nowMs);
    const engine = await openEngine(t, clock);
    const store = (await openGroup(engine, 1)) as LmdbGroupStore;
    const [table] = store.tables;
    /** Writes that many keys, saves them, and tells how many of them a count in between has looked up. */
    const lookupsAfter = async (keys: number): Promise<number> => {
      for (let i = 0; i < keys; i += 1) store.put("data", `key ${i}`, storedValue("v"));
      const before = table.visits;
      assert.equal(store.count("data"), keys);
      await engine.checkpoint();
      return table.visits - before;
    };
    await lookupsAfter(1000);
    assert.equal(await lookupsAfter(2000), 256);
    nowMs += 180_000;
    await engine.checkpoint();
    assert.equal(await lookupsAfter(3000), 3000);
  });

  it("finds what was installed, whatever was read before", async (t) => {
    const engine = await openEngine(t);
    const source = await openGroup(engine, 1);
    source.put("data", "a", storedValue("installed"));
    const store = await openGroup(engine, 2);
    store.put("data", "a", storedValue("saved by a checkpoint"));
    store.put("data", "b", storedValue("saved by a checkpoint"));
    await engine.checkpoint();
    assert.equal(valueText(store.get("data", "b")), "saved by a checkpoint");
    const snapshot = await source.snapshot();
    const install = store.beginInstall();
    for (const chunk of await readAll(snapshot, 512)) await install.write(chunk);
    await install.commit(appliedState(7));
    snapshot.release();
    assert.equal(valueText(store.get("data", "a")), "installed");
    assert.equal(store.get("data", "b"), undefined);
  });
});

describe("keys that come and go between two checkpoints on LMDB", () => {
  for (const [what, life] of [
    ["locks", ["SET # owner NX PX 30000", "DEL #"]],
    ["jobs that grow", ["HSET # data 1", `HSET # result ${"r".repeat(50)}`, "DEL #"]],
  ] as const) {
    it(`${what} leave nothing for a scan to pass, and their memory to the next`, async (t) => {
      const engine = await openEngine(t);
      const store = (await openGroup(engine, 1)) as LmdbGroupStore;
      const view = new StoreView(store, 1024);
      const run = (...words: string[]) => runCommand(COMMANDS.byName(words[0])!, view, makeArgs(words));
      run("SET", "saved", "v");
      await engine.checkpoint();
      for (let i = 0; i < 10_000; i += 1) {
        for (const command of life) run(...command.replace("#", `key:${i}`).split(" "));
      }
      assert.equal(view.revision, 1 + 10_000 * life.length);
      assert.deepEqual([...view.storedKeys(undefined)], ["saved"]);
      assert.equal(store.tables[0].visits, 1);
      assert.ok(engine.unsavedBytes() < 20_000, `${engine.unsavedBytes()} bytes`);
    });
  }
});

describe("a queue of many pages on LMDB", () => {
  it("takes no more memory however often it is written, and gives all back", async (t) => {
    const engine = await openEngine(t);
    const view = new StoreView(await openGroup(engine, 1), 1024);
    const run = (...words: string[]) => runCommand(COMMANDS.byName(words[0])!, view, makeArgs(words));
    for (let i = 0; i < 100; i += 1) run("LPUSH", "queue", "e".repeat(64));
    await engine.checkpoint();
    for (let i = 0; i < 10_000; i += 1) {
      assert.equal(run("LPUSH", "queue", "e".repeat(64)), 101);
      run("RPOP", "queue");
      view.pages.sweep(10);
    }
    assert.ok(engine.unsavedBytes() < 100_000, `${engine.unsavedBytes()} bytes`);
    await engine.checkpoint();
    assert.deepEqual([engine.unsavedBytes(), engine.uncheckpointedBytes()], [0, 0]);
  });

  it("counts the memory of pages that have all gone again, until a checkpoint frees it", async (t) => {
    const engine = await openEngine(t);
    const pages = new StorePages(await openGroup(engine, 1));
    for (let i = 0; i < 1_000; i += 1) pages.write(pages.newPage(), storedValue("p".repeat(1_000)));
    for (let page = 1; page <= 1_000; page += 1) pages.drop(page);
    assert.ok(engine.unsavedBytes() > 1_000_000);
    await engine.checkpoint();
    assert.equal(engine.unsavedBytes(), 0);
  });
});
