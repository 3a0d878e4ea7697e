/** Large collections in a partition: their pages go when they do, and they travel part by part. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readBackupRecords } from "../../../../src/codec/backup-records.js";
import { spanOf } from "../../../../src/collections/node.js";
import { itemTree } from "../../../../src/collections/record.js";
import { Slice } from "../../../../src/commands/reply.js";
import { runCommand } from "../../../../src/commands/run.js";
import { type Bytes, concatBytes, copyBytes, latin1ToBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { PartitionCapture } from "../../../../src/node/backup/partition-capture.js";
import { withOwnBytes } from "../../../../src/node/partition/before-images.js";
import { answerAt, fieldArgs, KV_FIELD } from "../../../../src/node/partition/field-command.js";
import type { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { encodeCopiedKeys } from "../../../../src/node/partition/split-commands.js";
import type { StoreView } from "../../../../src/node/partition/store-view.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { apply, CONFIGURATION, machineOn, newMachine, newStore, type Words } from "./partition-fixture.js";

const FIELDS = 30_000;

/** Returns the replies. */
function write(machine: PartitionMachine, ...commands: readonly Words[]) {
  return apply(machine, { session: machine.appliedIndex + 1, sequence: 1, commands }).replies;
}

/** A hash of `count` fields, some 25 bytes each. */
function fill(machine: PartitionMachine, key: string, count: number, value = "some value"): void {
  const pairs = Array.from({ length: count }, (_, i) => [`field ${i}`, value]).flat();
  write(machine, ["HSET", key, ...pairs]);
}

/** For `JSON.stringify`: bytes in a reply as text. */
const textOfSlice = (_name: string, value: unknown): unknown =>
  value instanceof Slice ? value.bytes.latin1Slice(value.start, value.end) : value;

/** One that a snapshot can be taken of. */
async function newReplica() {
  const store = await newStore();
  const machine = machineOn(store);
  store.onCheckpoint(() => machine.capture());
  return { store, machine };
}

function fieldOf(view: StoreView, key: string, field: string): string | undefined {
  const entry = view.get(key);
  if (entry === undefined) return undefined;
  const { isFound, value } = itemTree("hash", entry, view.pages).seek(spanOf(latin1ToBytes(field)));
  return isFound ? value.bytes.latin1Slice(value.start, value.end) : undefined;
}

test("the pages of a collection go when it is deleted, replaced or has expired, a few with each batch", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  for (const end of [
    ["DEL", "h"],
    ["SET", "h", "1"],
    ["RENAME", "other", "h"],
    ["PEXPIREAT", "h", "0"],
  ]) {
    write(machine, ["SET", "other", "x"], ["DEL", "h"]);
    fill(machine, "h", 3000);
    assert.ok(store.count("meta") > 50);
    write(machine, end);
    let batches = 0;
    for (; store.count("meta") > 0 && batches < 10; batches += 1) write(machine, ["GET", "other"]);
    assert.ok(batches > 0 && batches < 10, `${end[0]}: ${batches} batches`);
  }
});

test("a queue that is filled and emptied in large steps keeps no more pages than a few of those have", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  const elements = Array.from({ length: 500 }, () => "x".repeat(1_000));
  write(machine, ["RPUSH", "q", ...elements]);
  const pagesOfStep = store.count("meta");
  for (let i = 0; i < 30; i += 1) {
    write(machine, ["LPOP", "q", "500"]);
    write(machine, ["RPUSH", "q", ...elements]);
  }
  assert.ok(store.count("meta") < 5 * pagesOfStep, `${store.count("meta")} pages, ${pagesOfStep} in use`);
});

test("what is written to a collection whose time has come begins anew, and leaves no pages of the old one", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  const writeAt = (timeMs: number, ...commands: readonly Words[]) =>
    apply(machine, { session: machine.appliedIndex + 1, sequence: 1, commands, timeMs }).replies;
  fill(machine, "h", 3000);
  writeAt(1000, ["PEXPIREAT", "h", "2000"]);
  assert.deepEqual(writeAt(3000, ["HSET", "h", "a", "1"], ["HLEN", "h"]), [1, 1]);
  for (let i = 0; i < 10; i += 1) writeAt(3000, ["GET", "other"]);
  assert.equal(store.count("meta"), 0);
  assert.equal(fieldOf(machine.view, "h", "a"), "1");
});

test("whoever asks for fields gets no large collection", async () => {
  const machine = await newMachine();
  fill(machine, "h", 3000);
  const args = fieldArgs([{ key: "h", path: [] }], [0], []);
  const { looked } = answerAt(runCommand(KV_FIELD, machine.view, args), 0, undefined, false);
  assert(looked?.type === "hash" && looked.found.kind === "value");
  assert(looked.found.end - looked.found.start < 2_000);
});

test("copies of a large collection count as what one batch may write", async () => {
  const machine = await newMachine();
  fill(machine, "h", 100, "x".repeat(80_000));
  const copies = Array.from({ length: 12 }, (_, i): Words => ["COPY", "h", `copy ${i}`]);
  const replies = write(machine, ...copies);
  assert.equal(replies[0], 1);
  assert(replies.at(-1) instanceof MinikeyError);
});

test("a large collection that is renamed keeps its pages, and a copy has its own", async () => {
  const store = await newStore();
  const machine = machineOn(store);
  fill(machine, "h", 3000);
  const pages = store.count("meta");
  write(machine, ["RENAME", "h", "k"]);
  assert.equal(store.count("meta"), pages);
  write(machine, ["COPY", "k", "copy"], ["HSET", "copy", "field 7", "another"]);
  write(machine, ["DEL", "k"]);
  assert.equal(machine.view.get("h"), undefined);
  assert.deepEqual(write(machine, ["HLEN", "copy"], ["HGET", "copy", "field 7"])[0], 3000);
});

test("a backup has a large collection as it was at its moment, however it changes while it is read", async () => {
  const { store, machine } = await newReplica();
  fill(machine, "h", FIELDS);
  write(machine, ["SET", "s", "then"]);
  const capture = new PartitionCapture({ machine, store }, systemClock(), 1);
  fill(machine, "h", 100, "changed");
  write(machine, ["SET", "s", "now"]);
  await capture.ready;
  const target = await newMachine();
  for (let number = 0; ; number += 1) {
    const { records, isLast } = await capture.read(number);
    assert.ok(records.length < 2 * 1024 * 1024, "no piece holds all of it");
    // Each comes twice, as after a lost answer.
    for (const record of [...readBackupRecords(records), ...readBackupRecords(records)]) {
      target.view.putCopy(record.key, record);
    }
    if (isLast) break;
    if (number === 0) write(machine, ["DEL", "h"]);
  }
  assert.equal(write(target, ["HLEN", "h"])[0], FIELDS);
  assert.equal(fieldOf(target.view, "h", "field 7"), "some value");
  assert.equal(fieldOf(target.view, "h", `field ${FIELDS - 1}`), "some value");
  assert.ok(store.count("meta") > 1000, "what is read is kept");
  capture.release();
  for (let i = 0; i < 100; i += 1) write(machine, ["GET", "s"]);
  assert.equal(store.count("meta"), 0);
});

const KIB = 1024;
const LISTS = 40;

/** Lists of 200 KB whose roots together are a few kilobytes. */
function fillLists(machine: PartitionMachine): void {
  const elements = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(10_000));
  for (let i = 0; i < LISTS; i += 1) write(machine, ["RPUSH", `list ${i}`, ...elements]);
}

const lengthsOfLists = ({ view }: PartitionMachine): number[] =>
  Array.from(view.storedKeys(undefined), (key) => itemTree("list", view.peek(key)!, view.pages).size);

test("a backup of many collections comes in pieces that are bounded by what their pages hold", async () => {
  const { store, machine } = await newReplica();
  fillLists(machine);
  const capture = new PartitionCapture({ machine, store }, systemClock(), 1);
  for (let i = 0; i < LISTS; i += 4) write(machine, ["LPOP", `list ${i}`]);
  const target = await newMachine();
  let keys = 0;
  for (let number = 0; ; number += 1) {
    const { records, count, isLast } = await capture.read(number);
    assert.ok(records.length < 1024 * KIB, `a piece of ${records.length} bytes`);
    for (const record of readBackupRecords(records)) target.view.putCopy(record.key, record);
    keys += count;
    if (isLast) break;
  }
  assert.equal(keys, LISTS);
  assert.deepEqual(lengthsOfLists(target), Array(LISTS).fill(20));
});

test("the leaves of a deleted collection go unread", async (t) => {
  const { store, machine } = await newReplica();
  fill(machine, "h", FIELDS);
  const pages = store.count("meta");
  const found = t.mock.method(machine.view.pages, "find").mock;
  write(machine, ["DEL", "h"]);
  machine.view.pages.sweep(pages);
  assert.equal(store.count("meta"), 0);
  assert(found.callCount() < pages / 10);
});

test("a backup reads no page of a collection whose time had come", async (t) => {
  const { store, machine } = await newReplica();
  fill(machine, "h", 3000);
  write(machine, ["PEXPIREAT", "h", "2000"]);
  const found = t.mock.method(machine.view.pages, "find").mock;
  const { records, isLast } = await new PartitionCapture({ machine, store }, systemClock(), 2000).read(0);
  assert.deepEqual([records.length, isLast, found.callCount()], [0, true, 0]);
});

test("many collections are copied into a new partition in bounded steps, and their roots are read before the first", async () => {
  const source = await newMachine();
  fillLists(source);
  const { view } = source;
  const copied = Array.from(view.storedKeys(undefined), (key) => ({
    key,
    entry: withOwnBytes(view.peek(key)!),
  }));
  const target = await newMachine([3]);
  for (const records of encodeCopiedKeys(copied, view.pages)) {
    assert.ok(records.length < 300 * KIB, `a step of ${records.length} bytes`);
    write(target, ["SPLIT.PUT", "3", "1", "0", records]);
    // As the engine may, with its memory.
    for (const { entry } of copied) entry.bytes.fill(0);
  }
  assert.deepEqual(lengthsOfLists(target), Array(LISTS).fill(20));
});

test("a backup of a keyspace that is emptied meanwhile fails, and says so", async () => {
  const { store, machine } = await newReplica();
  fill(machine, "h", FIELDS);
  const capture = new PartitionCapture({ machine, store }, systemClock(), 1);
  await capture.ready;
  write(machine, ["FLUSHPART"]);
  await assert.rejects(capture.read(0), { code: "CONFLICT" });
});

test("so does one whose replica has moved away, without a look into its closed store", async (t) => {
  const { store, machine } = await newReplica();
  fill(machine, "h", FIELDS);
  const capture = new PartitionCapture({ machine, store }, systemClock(), 1);
  await capture.ready;
  machine.view.pages.close();
  // As a snapshot does whose last chunk had come.
  machine.restore(machine.capture());
  const reads = t.mock.method(store, "get").mock;
  await assert.rejects(capture.read(0), { code: "CONFLICT" });
  assert.equal(reads.callCount(), 0);
});

test("a large collection is copied into a new partition in steps, the latest state last", async () => {
  const source = await newMachine();
  fill(source, "h", FIELDS);
  const target = await newMachine([3]);
  let steps = 0;
  const copy = () => {
    const copied = [{ key: "h", entry: source.view.peek("h") }];
    for (const records of encodeCopiedKeys(copied, source.view.pages)) {
      assert.ok(records.length < 600 * 1024);
      steps += 1;
      assert.equal(write(target, ["SPLIT.PUT", "3", "1", "0", records])[0], steps);
    }
  };
  copy();
  assert.ok(steps > 2);
  assert.equal(fieldOf(target.view, "h", "field 29999"), "some value");
  copy();
  fill(source, "h", 10, "changed");
  copy();
  assert.equal(fieldOf(target.view, "h", "field 9"), "changed");
  write(target, ["SPLIT.FINISH", "3", "1", "0", "0", "99"]);
  assert.equal(write(target, ["HLEN", "h"])[0], FIELDS);
});

test("between two steps of a copy nothing is held of the engine's memory, which is used for other pages then", async () => {
  const source = await newMachine();
  fill(source, "h", FIELDS);
  const { view } = source;
  const copied = [{ key: "h", entry: view.peek("h") }];
  const lent: Bytes[] = [];
  const read = (page: number) => {
    const { bytes, start, end } = view.pages.read(page);
    const own = spanOf(copyBytes(bytes, start, end));
    lent.push(own.bytes);
    return own;
  };
  const steps: Bytes[] = [];
  for (const step of encodeCopiedKeys(copied, { read })) {
    steps.push(step);
    for (const bytes of lent.splice(0)) bytes.fill(1);
  }
  assert.ok(steps.length > 2);
  assert.ok(concatBytes(steps).equals(concatBytes([...encodeCopiedKeys(copied, view.pages)])));
});

test("after a restart the next pages have numbers of their own", async () => {
  const machine = await newMachine();
  fill(machine, "h", 1000);
  const { made } = machine.view.pages;
  const again = machineOn(await newStore(), CONFIGURATION);
  again.restore(machine.capture());
  assert.equal(again.view.pages.made, made);
});

test("a large stream is copied into a new partition with its groups and what they have yet to acknowledge", async () => {
  const source = await newMachine();
  const entries = Array.from({ length: 3000 }, (_, i) => ["XADD", "s", `${i + 1}-0`, "n", `value ${i}`]);
  write(source, ...entries, ["XGROUP", "CREATE", "s", "g", "0"]);
  const read = ["XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "STREAMS", "s", ">"];
  const [first] = write(source, read);
  assert.match(JSON.stringify(first, textOfSlice), /"1-0",\["n","value 0"\]\],\["2-0",\["n","value 1"\]/);
  write(
    source,
    ["XREADGROUP", "GROUP", "g", "c", "COUNT", "2000", "STREAMS", "s", ">"],
    ["XACK", "s", "g", "1-0"],
  );
  const target = await newMachine([3]);
  for (const records of encodeCopiedKeys([{ key: "s", entry: source.view.peek("s") }], source.view.pages)) {
    write(target, ["SPLIT.PUT", "3", "1", "0", records]);
  }
  write(target, ["SPLIT.FINISH", "3", "1", "0", "0", "99"]);
  for (const machine of [source, target]) {
    const [length, pending, next] = write(machine, ["XLEN", "s"], ["XPENDING", "s", "g"], read);
    assert.equal(length, 3000);
    assert.deepEqual(JSON.parse(JSON.stringify(pending, textOfSlice)), [
      2001,
      "2-0",
      "2002-0",
      [["c", "2001"]],
    ]);
    assert.match(JSON.stringify(next, textOfSlice), /"2003-0",\["n","value 2002"\]/);
  }
});
