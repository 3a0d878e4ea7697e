/** Commands on one collection that follow each other in a batch store only the pages that are left in the end. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Reply, Slice } from "../../../../src/commands/reply.js";
import { Bundle } from "../../../../src/commands/transactions/bundle.js";
import type { BatchPlaces } from "../../../../src/node/partition/partition-machine.js";
import { StorePages } from "../../../../src/node/partition/store-pages.js";
import { storedValue, valueText } from "../../../support/engine-model.js";
import {
  apply,
  batchOf,
  commandEntry,
  encodePreparePart,
  GROUP,
  machineOn,
  newStore,
  readOf,
  type Words,
} from "./partition-fixture.js";

const element = (i: number): string => `element ${i}`.padEnd(64, ".");
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const plain = (reply: Reply): unknown => (reply instanceof Slice ? valueText(reply) : reply);

/** With a list of 2,000 elements, three levels high. */
async function newPartition() {
  const store = await newStore();
  const machine = machineOn(store);
  const write = (...commands: readonly Words[]) =>
    apply(machine, { session: machine.appliedIndex + 1, sequence: 1, commands });
  const stored = () =>
    (["data", "meta"] as const).map((table) =>
      Array.from(store.range(table), ([key, value]) => [key, valueText(value)]),
    );
  write(["RPUSH", "queue", ...times(2_000, element)]);
  return { store, machine, write, stored };
}

const QUEUEING = times(
  200,
  (i): Words => (i % 2 === 0 ? ["LPUSH", "queue", element(-i)] : ["RPOP", "queue"]),
);

test("200 commands on a queue store few pages, and all that they write counts towards a checkpoint", async (t) => {
  const { store, machine, write } = await newPartition();
  const stores = t.mock.method(store, "reserveBrief").mock;
  const { writtenBytes } = machine;
  write(...QUEUEING);
  assert.ok(stores.callCount() < 20, `${stores.callCount()} pages`);
  assert.ok(machine.writtenBytes - writtenBytes > 200 * 500, `${machine.writtenBytes - writtenBytes} bytes`);
});

test("replies and stored bytes are those of the same commands one by one, also while a backup reads", async () => {
  const commands = [
    ...QUEUEING,
    ...times(400, (i) => ["ZADD", "board", `${(i * 37) % 101}`, element(i % 300)]),
    ...times(50, () => ["ZPOPMIN", "board"]),
    ["LPUSH", "queue", "last"],
    ["LTRIM", "queue", "0", "500"],
    ["RPUSH", "queue", "gone"],
    ["DEL", "queue"],
    ["LPUSH", "queue", ...times(100, element)],
  ];
  for (const isRead of [false, true]) {
    const [together, apart] = [await newPartition(), await newPartition()];
    if (isRead) for (const { machine } of [together, apart]) machine.view.pages.keep();
    const replies = commands.map((words) => apart.write(words).replies[0]);
    assert.deepEqual(together.write(...commands).replies.map(plain), replies.map(plain));
    for (const { machine } of [together, apart]) machine.view.pages.sweep(10_000);
    assert.deepEqual(together.stored(), apart.stored());
  }
});

test("a read between two of them sees the pages that are held back, and keeps what it saw", async () => {
  const { machine } = await newPartition();
  const { spec, args } = readOf("LINDEX", "queue", "0");
  const seen: Reply[] = [];
  const places: BatchPlaces = {
    enter: () => true,
    beforeCommand: () => void seen.push(machine.read(spec, args, 0)),
    leave: () => undefined,
  };
  const commands = times(200, (i) => ["LPUSH", "queue", element(-1 - i)]);
  machine.apply(commandEntry(2, batchOf({ session: 2, sequence: 1, commands })), places);
  assert.deepEqual(
    seen.map(plain),
    times(200, (i) => element(0 - i)),
  );
});

test("pages are edited in memory that is used again, whether or not commands on one key follow each other", async (t) => {
  const { machine, write } = await newPartition();
  const writes = t.mock.method(machine.view.pages, "write").mock;
  const piecesUsed = (commands: readonly Words[]): number => {
    writes.resetCalls();
    write(...commands);
    assert.ok(writes.callCount() >= 300, `${writes.callCount()} pages`);
    return new Set(writes.calls.map(({ arguments: [, node] }) => node.bytes)).size;
  };
  // With two elements, or a count, they are not carried out in place.
  const ofTwo = QUEUEING.map((words) => [...words, "2"]);
  assert.ok(piecesUsed(ofTwo) <= 128);
  assert.ok(piecesUsed(ofTwo.flatMap((words) => [words, ["INCR", "other"]])) <= 8);
  assert.ok(piecesUsed(times(300, (i) => ["HSET", "large", `${i % 4}`, element(i).repeat(100)])) <= 32);
});

test("elements of any size come out as they went in, also while another partition writes between the commands", async () => {
  const [{ machine }, other] = [await newPartition(), await newPartition()];
  const sizes = [64, 700, 1_900, 2_100, 15_000, 33_000, 64];
  const elements = times(300, (i) => "".padEnd(sizes[i % sizes.length], element(i)));
  const commands = [...elements.map((one) => ["LPUSH", "q", one]), ...elements.map(() => ["LPOP", "q"])];
  const places: BatchPlaces = {
    enter: () => true,
    beforeCommand: (i) => void other.write(["LPUSH", "queue", element(i)]),
    leave: () => undefined,
  };
  const { replies } = machine.apply(commandEntry(2, batchOf({ session: 2, sequence: 1, commands })), places);
  assert.deepEqual(replies.slice(elements.length).map(plain), elements.toReversed());
});

test("a page that is held back is copied once at most, however many reads come between two commands", async () => {
  const pages = new StorePages(await newStore());
  pages.fresh.beginCommand(true);
  const [lent, large] = [100, 100_000].map((end) => ({ bytes: pages.allocate(end), start: 0, end }));
  for (const node of [lent, large]) pages.write(pages.newPage(), node);
  pages.fresh.endCommand(true);
  assert.equal(pages.read(1), pages.read(1));
  assert.ok(pages.read(1) !== lent && pages.read(2) === large);
});

test("pops read a neighbouring page once", async (t) => {
  const { store, write } = await newPartition();
  const peeks = t.mock.method(store, "peek").mock;
  write(...times(200, () => ["RPOP", "queue"]));
  const pagesRead = peeks.calls.filter(({ arguments: [table] }) => table === "meta").length;
  assert.ok(pagesRead < 50, `${pagesRead} reads`);
});

const ADDING = times(200, (i): Words => ["XADD", "stream", "*", "field", element(i)]);

test("commands on one list or stream edit the pages that are held back, and seldom ask the store for one", async (t) => {
  const { store, machine, write } = await newPartition();
  for (let i = 0; i < 10; i += 1) write(...ADDING);
  const copies = t.mock.method(machine.view.pages, "write").mock;
  const asked = [t.mock.method(store, "peek").mock, t.mock.method(store, "splice").mock];
  for (const commands of [QUEUEING, ADDING]) {
    for (const each of [copies, ...asked]) each.resetCalls();
    write(...commands);
    const tables = asked.flatMap(({ calls }) => calls.map(({ arguments: [table] }) => table));
    const pagesAsked = tables.filter((table) => table === "meta").length;
    assert.ok(copies.callCount() < 100, `${copies.callCount()} copies`);
    assert.ok(pagesAsked < 50, `${pagesAsked} pages`);
  }
});

test("the pages that they edit lie in memory that is used again", async (t) => {
  const { machine, write } = await newPartition();
  const edits = t.mock.method(machine.view.pages, "splice").mock;
  for (let i = 0; i < 10; i += 1) write(...QUEUEING);
  const pieces = new Set(edits.calls.map(({ result }) => result?.bytes));
  assert.ok(edits.callCount() > 2_000 && pieces.size <= 128, `${pieces.size} for ${edits.callCount()} edits`);
});

test("a page that is too large for lent memory stays as a read has seen it, too", async () => {
  const pages = new StorePages(await newStore());
  const edit = (byte: number): void => {
    pages.fresh.beginCommand(true);
    pages.splice(pages.made, pages.newPage(), 0, 0, 0).bytes[1] = byte;
    pages.fresh.endCommand(true);
  };
  pages.fresh.beginCommand(true);
  pages.write(pages.newPage(), storedValue("x".repeat(100_000)));
  edit(1);
  const { bytes, start } = pages.read(pages.made);
  edit(2);
  assert.equal(bytes[start + 1], 1);
});

test("a stream's next id follows what it remembers now, also where a snapshot has given its pages' numbers to another", async () => {
  const [own, other] = [await newPartition(), await newPartition()];
  const nextId = (): Reply => own.write(["XADD", "stream", "*", "field", "value"]).replies[0];
  for (const { write } of [own, other]) write(...ADDING);
  own.write(["XSETID", "stream", "5-5"]);
  other.write(["XSETID", "stream", "9-9"]);
  assert.equal(nextId(), "5-6");
  for (const table of ["data", "meta"] as const) {
    own.store.clear(table);
    for (const [key, value] of other.store.range(table)) own.store.put(table, key, value);
  }
  own.machine.restore(other.machine.capture());
  assert.equal(nextId(), "9-10");
  own.write(["XSETID", "stream", "12-0"]);
  assert.equal(nextId(), "12-1");
});

test("what a transaction counts as written never changes: replicas of all versions stop a batch at the same command", async () => {
  const { machine, write } = await newPartition();
  write(["RPUSH", "q", ...times(3, (i) => element(i).repeat(100))]);
  const { spec, args } = readOf("RPOPLPUSH", "q", "q");
  const bundle = new Bundle();
  for (let i = 0; i < 20; i += 1) bundle.add(spec, args);
  const { writtenBytes } = machine;
  write(bundle.words);
  assert.equal(machine.writtenBytes - writtenBytes, 134_497);
});

test("the size of a page is its own, also among many and after a snapshot has given its number to another", async () => {
  const pages = new StorePages(await newStore());
  for (const sizes of [times(600, (i) => 1 + i), times(600, (i) => 700 - i)]) {
    pages.resumeAt(0);
    for (const size of sizes) pages.write(pages.newPage(), storedValue("x".repeat(size)));
    assert.equal(pages.sizeOf(600), sizes[599]);
    assert.deepEqual(
      times(600, (i) => pages.sizeOf(1 + i)),
      sizes,
    );
  }
});

test("memory that is asked for outside a command is nobody else's", async () => {
  const { machine, write } = await newPartition();
  const bytes = machine.view.pages.allocate(100).fill(7);
  write(...QUEUEING);
  assert.ok(bytes.every((byte) => byte === 7));
});

test("a batch that meets a lock among them leaves none held back", async () => {
  const [blocked, expected] = [await newPartition(), await newPartition()];
  const checks = [{ key: "held", version: -1 }];
  const lock = encodePreparePart({ participants: [GROUP], checks, writes: [], wantsValues: false });
  blocked.write(["TXN.PREPARE", "t", lock]);
  assert.equal(blocked.write(["LPUSH", "queue", "new"], ["RPOPLPUSH", "queue", "held"]).status, "blocked");
  expected.write(["LPUSH", "queue", "new"]);
  assert.deepEqual(blocked.stored(), expected.stored());
});

test("a page that is held back is found by readers of an earlier root, and goes with all others", async () => {
  const store = await newStore();
  const pages = new StorePages(store);
  pages.fresh.beginCommand(true);
  pages.write(pages.newPage(), storedValue("page"));
  assert.equal(valueText(pages.find(pages.made)), "page");
  pages.clear();
  pages.fresh.release();
  assert.equal(store.count("meta"), 0);
});
