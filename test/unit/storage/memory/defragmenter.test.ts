import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as endTurn } from "node:timers/promises";
import * as fc from "fast-check";
import { SimDisk, seededChance } from "../../../../sim/disk/sim-disk.js";
import type { GroupId } from "../../../../src/core/ids.js";
import type { StoredValue } from "../../../../src/ports/storage-engine.js";
import { Defragmenter } from "../../../../src/storage/memory/defragmenter.js";
import { openMemoryEngine } from "../../../../src/storage/memory/engine.js";
import { MemoryTable, TrieEntries, TrieMemory } from "../../../../src/storage/memory/memory-table.js";
import { layOut, storedValue, valueText } from "../../../support/engine-model.js";
import { HandClock } from "../../../support/hand-clock.js";
import { LogRecorder } from "../../../support/log-recorder.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { checkTrie } from "../../../support/trie-shape.js";

const MIB = 1024 * 1024;
const KEYS = 30_000;

/** Each look takes a millisecond, so slices are short. They run when the test says so. */
class SliceClock extends HandClock {
  readonly slices = new Set<() => void>();

  override monotonicMs(): number {
    this.advance(1);
    return super.monotonicMs();
  }

  override after(_delayMs: number, run: () => void): () => void {
    this.slices.add(run);
    return () => this.slices.delete(run);
  }

  /** Returns how many there were. */
  runSlices(countMax = 10_000): number {
    let count = 0;
    for (const run of this.slices) {
      if (count === countMax) break;
      this.slices.delete(run);
      run();
      count += 1;
    }
    return count;
  }
}

/** A table and its model. The defragmenter takes any gaps for large. */
class Bench {
  readonly clock = new SliceClock();
  readonly memory = new TrieMemory(new HandClock());
  readonly table = new MemoryTable(this.memory, this.memory.newTrie());
  readonly defragmenter = new Defragmenter(this.memory, this.clock, () => [this.table.trie]);
  readonly model = new Map<string, string>();

  /** With one key in eleven left. In base 3, they take many nodes and continue each other. */
  static async sparse(): Promise<Bench> {
    const bench = new Bench();
    Object.defineProperty(bench.memory.arena, "gapBytes", { value: 1024 * MIB, writable: true });
    for (let i = 0; i < KEYS; i += 1) bench.put(i, i % 100 === 0 ? 9_000 : [4, 200][i % 2]);
    for (let i = 0; i < KEYS; i += 1) if (i % 11 !== 0) bench.delete(i);
    await endTurn();
    return bench;
  }

  put(i: number, sizeBytes: number): void {
    const text = "".padEnd(sizeBytes, `${this.table.writes},`);
    layOut(this.table.reserve(i.toString(3), sizeBytes), storedValue(text));
    this.model.set(i.toString(3), text);
  }

  delete(i: number): void {
    this.table.delete(i.toString(3));
    this.model.delete(i.toString(3));
  }

  run(slicesMax?: number): number {
    this.defragmenter.tick();
    return this.clock.runSlices(slicesMax);
  }

  /** What it returns compares the snapshot with the model of now, and releases it. */
  hold(): () => void {
    const expected = new Map(this.model);
    const version = this.table.trie.hold();
    const entries = new TrieEntries(this.memory, version.root);
    return () => {
      for (; entries.key !== undefined; entries.advance()) {
        assert.equal(valueText(entries.value), expected.get(entries.key));
        expected.delete(entries.key);
      }
      assert.equal(expected.size, 0);
      this.table.trie.release(version);
    };
  }
}

const textsOf = (entries: [string, StoredValue][]): string =>
  entries.map(([key, value]) => [key, valueText(value)]).join();

test("an engine whose values drift in size gives the gaps back, and then does nothing", async () => {
  const clock = new HandClock();
  const parts = { disk: new SimDisk(seededChance(1)), clock, logger: new LogRecorder() };
  const engine = await openMemoryEngine({ ...parts, directory: "memory" });
  const store = await engine.openGroup(1 as GroupId);
  let keptBytes = 0;
  for (const sizeBytes of [4_000, 5_000, 6_000]) {
    for (let i = 0; i < 20_000; i += 1) store.reserve("data", `${sizeBytes}:${i}`, sizeBytes);
    for (let i = 0; i < 20_000; i += 1) if (i % 10 !== 0) store.delete("data", `${sizeBytes}:${i}`);
    keptBytes += 2_000 * sizeBytes;
    await endTurn();
    engine.defragment?.();
    clock.advance(0);
    assert(engine.memoryBytes() < 1.2 * keptBytes, `${engine.memoryBytes()} for ${keptBytes}`);
    engine.defragment?.();
    assert.equal(clock.pendingTimers, 0);
  }
});

test("a pass ends without a trie that a snapshot holds; after a rest, the next empties all sealed pages in many slices", async () => {
  const bench = await Bench.sparse();
  const { arena } = bench.memory;
  const release = bench.hold();
  assert.deepEqual([bench.run(), arena.moves], [1, 0]);
  release();
  assert.equal(bench.run(), 0);
  bench.clock.advance(60_000);
  const slices = bench.run();
  assert(slices > 20 && slices < 100, `${slices} slices`);
  const packed = new Bench();
  for (const [key, text] of bench.model) packed.table.reserve(key, text.length);
  assert.equal(arena.reservedBytes, packed.memory.arena.reservedBytes);
});

test("a pass that moves nothing is followed by a rest, and closing ends a pass", async () => {
  const bench = await Bench.sparse();
  assert.deepEqual([bench.run() > 0, bench.run() > 0, bench.run() > 0], [true, true, false]);
  bench.clock.advance(60_000);
  assert.equal(bench.run(1), 1);
  bench.defragmenter.close();
  assert.equal(bench.run(), 0);
});

test("gaps are left alone unless they are large, in bytes and beside the data", async () => {
  const bench = await Bench.sparse();
  const slicesWith = (gapMib: number, reservedMib: number): number => {
    Object.defineProperties(bench.memory.arena, {
      gapBytes: { value: gapMib * MIB },
      reservedBytes: { value: reservedMib * MIB, writable: true },
    });
    return bench.run(1);
  };
  assert.deepEqual([slicesWith(64, 70), slicesWith(100, 800), slicesWith(101, 800)], [0, 0, 1]);
});

test("a range goes on while records move under it", async () => {
  const bench = await Bench.sparse();
  const keys = [...bench.model.keys()].toSorted();
  const ranges = keys.map((start) => bench.table.range({ start }));
  const step = () => ranges.flatMap((range) => range.next().value?.[0] ?? []);
  assert.deepEqual(step(), keys);
  bench.run();
  assert.deepEqual(step(), keys.slice(1));
});

test("a value that was read stays as it is, though it moves and other keys are written", async () => {
  const bench = await Bench.sparse();
  const read = [...bench.table.range(undefined)];
  const before = textsOf(read);
  bench.run(20);
  await endTurn();
  for (let i = 0; i < KEYS; i += 1) if (i % 11 !== 0) bench.put(i, 200);
  assert(bench.memory.arena.moves > 0 && textsOf(read) === before);
});

const steps = fc.record({
  snapshot: fc.constantFrom("hold", "release", "release", "release"),
  from: fc.nat(KEYS),
  stride: fc.integer({ min: 1, max: 11 }),
  sizeBytes: fc.constantFrom(undefined, undefined, 4, 200, 2_000),
  slices: fc.nat(30),
});

test("a table and its snapshots match a model under random writes, and nothing leaks", {
  skip: IN_SHORT_RUNS,
}, async () => {
  const property = fc.asyncProperty(fc.array(steps, { minLength: 40, maxLength: 40 }), async (sequence) => {
    const bench = await Bench.sparse();
    const { arena, leaves } = bench.memory;
    const held: (() => void)[] = [];
    for (const { snapshot, from, stride, sizeBytes, slices } of sequence) {
      bench.clock.advance(60_000);
      bench.run(slices);
      if (snapshot === "hold") held.push(bench.hold());
      else held.shift()?.();
      for (let i = from; i < from + 500 * stride; i += stride) {
        if (sizeBytes === undefined) bench.delete(i);
        else bench.put(i, sizeBytes);
      }
      if (from % 2 === 0) await endTurn();
    }
    for (const release of [...held, bench.hold()]) release();
    checkTrie(arena, leaves, bench.table.trie);
    bench.table.clear();
    await endTurn();
    assert.deepEqual([arena.usedBytes, leaves.outsideBytes], [0, 0]);
  });
  await fc.assert(property, { numRuns: 10, endOnFailure: true });
});
