/** Commands that change one item do so where the collection is stored, and leave what their usual form would. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import type { Reply, Slice } from "../../../../src/commands/reply.js";
import { encodeReply } from "../../../../src/commands/reply-encoding.js";
import { listOf } from "../../../../src/core/lists.js";
import { BeforeImages } from "../../../../src/node/partition/before-images.js";
import type { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { openDisk } from "../../../../src/platform/disk.js";
import { openLmdbEngine } from "../../../../src/platform/lmdb/engine.js";
import { silentLogger } from "../../../../src/platform/logger.js";
import type { GroupStore, StorageEngine } from "../../../../src/ports/storage-engine.js";
import { openMemoryEngine } from "../../../../src/storage/memory/engine.js";
import { contentOf, valueText } from "../../../support/engine-model.js";
import { IN_SHORT_RUNS } from "../../../support/long-tests.js";
import { Seeded, testSeed } from "../../../support/seeded.js";
import { makeTempDir } from "../../../support/temp-dir.js";
import { apply, GROUP, machineOn, newStore, readOf, type Words } from "./partition-fixture.js";

const SEED = testSeed();
const BATCHES = 600;
const COMMANDS_A_BATCH = 40;

function write(machine: PartitionMachine, commands: readonly Words[], timeMs = 0): readonly Reply[] {
  const sequence = machine.appliedIndex + 1;
  return apply(machine, { session: 1, sequence, acked: sequence - 1, commands, timeMs }).replies;
}

function encoded(reply: Reply): string {
  const writer = new ByteWriter();
  encodeReply(writer, reply);
  return writer.toBytes().latin1Slice();
}

/** One of three keys of each type stays small, one gets two levels, and one three. */
function anyCommand(random: Seeded, isGrowing: boolean): Words {
  const size = random.pick([12, 150, 3_000]);
  const item = (): string => {
    const number = random.below(size);
    return `${number}`.padEnd(
      number % 97 === 96 ? 1_500 : 1 + ((number * 31) % (size > 150 ? 400 : 90)),
      ".",
    );
  };
  const value = (): string => "v".repeat(random.pick([0, 1, 5, 60, 127, 128, 300]));
  const score = (): string => `${random.below(40) - 5}`;
  const [hash, set, zset, list, stream] = ["h", "s", "z", "l", "x"].map((type) => `${type}${size}`);
  const additions = [
    () => [random.pick(["HSET", "HMSET"]), hash, item(), value()],
    () => ["HINCRBY", hash, item(), `${10 ** random.below(19)}`],
    () => ["SADD", set, item()],
    () => ["ZADD", zset, score(), item()],
    () => [
      "ZADD",
      zset,
      ...random.pick([["NX"], ["XX", "CH"], ["GT", "CH"], ["LT", "INCR"]]),
      score(),
      item(),
    ],
    () => ["ZINCRBY", zset, random.pick(["0", "0.001", "-0.001", "7"]), item()],
    () => [random.pick(["LPUSH", "RPUSH", "LPUSHX"]), list, item()],
    () => [
      "XADD",
      stream,
      random.pick(["*", "*", "*", "1-*", `${random.below(2 * BATCHES)}-5`]),
      "f",
      item(),
    ],
    () => ["XADD", stream, ...random.pick(TRIMS)(size, random), "*", item(), value()],
  ];
  const removals = [
    () => ["HDEL", hash, item()],
    () => ["SREM", set, item()],
    () => ["ZREM", zset, item()],
    () => [random.pick(["LPOP", "RPOP"]), list],
  ];
  const rare = [
    () => ["PEXPIRE", random.pick([hash, set, zset, list, stream]), size > 150 ? "9999999" : "30"],
    () => ["SADD", list, "of another type"],
    () => ["XSETID", stream, `${random.below(BATCHES)}-99`],
    () => ["XTRIM", "x12", "MAXLEN", "0"],
    () => ["XGROUP", "CREATE", stream, item(), "0"],
    () => ["ZREMRANGEBYRANK", zset, "3", isGrowing ? "5" : "90"],
    () => ["SREM", set, item(), item()],
  ];
  if (random.below(50) === 0) return random.pick(rare)();
  return random.pick(random.below(10) < (isGrowing ? 9 : 1) ? additions : removals)();
}

const TRIMS: readonly ((size: number, random: Seeded) => string[])[] = [
  (size) => ["MAXLEN", `${size}`],
  (size) => ["MAXLEN", "~", `${size}`],
  (size, random) => ["MINID", `${random.below(size > 12 ? 3 : 2 * BATCHES)}`],
];

const stateOf = ({ view, writtenBytes }: PartitionMachine) => ({
  writtenBytes,
  revision: view.revision,
  pagesMade: view.pages.made,
  pagesWritten: view.pages.writtenAtOnce,
});

/** A partition whose commands take their usual form. */
async function usualPartition() {
  const store = await newStore();
  const machine = machineOn(store);
  // Not a mock: that would keep a stack trace of each call.
  Object.defineProperty(machine.view.pages, "isUnread", { value: false });
  return { store, machine };
}

/** The commands of one batch. */
type Workload = (random: Seeded, batch: number) => Words[];

const allTypes: Workload = (random, batch) =>
  listOf(COMMANDS_A_BATCH, () => anyCommand(random, batch < BATCHES / 2));

/** Long runs of commands on one list or stream, in trees of three levels. */
const queues: Workload = (random, batch) => {
  const item = (): string => `${random.below(1_000)}`.padEnd(random.pick([1, 64, 64, 64, 400, 1_500]), ".");
  const onList = (): Words =>
    random.below(10) < (batch < BATCHES / 2 ? 8 : 2)
      ? [random.pick(["LPUSH", "RPUSH"]), "l", item()]
      : [random.pick(["LPOP", "RPOP"]), "l"];
  const onStream = (): Words => ["XADD", "x", "*", "f", item()];
  const rare = (): Words =>
    random.pick([
      ["XSETID", "x", `${batch + 3}-7`],
      ["XTRIM", "x", "MAXLEN", "3000"],
      ["LTRIM", "l", "1", "-2"],
      ["LSET", "l", "0", item()],
    ]);
  const usual = random.pick([onList, onStream]);
  return listOf(COMMANDS_A_BATCH, () => (random.below(40) === 0 ? rare() : usual()));
};

/** One command a batch, on collections of a few items that may each be larger than a page. Many change nothing, or fail. */
const fewLargeItems: Workload = (random) => {
  const sizes = [1, 1, 300, 700, 1_100, 2_000];
  const number = random.below(sizes.length);
  const item = `${number}`.padEnd(sizes[number], ".");
  const value = "1".repeat(random.pick(sizes));
  const score = random.pick(["1", "2", "inf", "-inf"]);
  const commands = [
    ["HSET", "h", `${number}`, value],
    ["HINCRBY", "h", `${number}`, "1"],
    ["HDEL", "h", `${number}`],
    ["SADD", "s", item],
    ["SREM", "s", item],
    ["ZADD", "z", random.pick(["NX", "XX", "INCR"]), score, item],
    ["ZREM", "z", item],
    [random.pick(["LPUSH", "RPUSH"]), "l", item],
    [random.pick(["LPOP", "RPOP"]), "l"],
    ["XADD", "x", "MAXLEN", `${random.below(4)}`, random.pick(["*", "*", "0-1"]), "f", value],
  ];
  return [random.pick(commands)];
};

/** A sorted set grows and is emptied, again and again. With long separators its tree is high, and its inner pages large. */
const risingAndFalling =
  (prefixBytes: number, size: number): Workload =>
  (random, batch) => {
    const member = (): string => {
      const number = random.below(size);
      return `${number}`.padStart(prefixBytes + (number % 5) * 40, ".");
    };
    const from = random.below(size / 2);
    if (batch % 60 < 25) return listOf(COMMANDS_A_BATCH, () => ["ZADD", "z", "0", member()]);
    const removals = listOf(COMMANDS_A_BATCH, (): Words => ["ZREM", "z", member()]);
    return [["ZREMRANGEBYRANK", "z", `${from}`, `${from + random.below(size / 8)}`], ...removals];
  };

async function compareForms(
  workload: Workload,
  store: GroupStore,
  { engine, batches = BATCHES }: { readonly engine?: StorageEngine; readonly batches?: number } = {},
): Promise<void> {
  const random = new Seeded(SEED);
  const usual = await usualPartition();
  const machine = machineOn(store);
  store.onCheckpoint(() => machine.capture());
  let checkpoint: Promise<void> | undefined;
  for (let batch = 0; batch < batches; batch += 1) {
    const commands = workload(random, batch);
    // Some follow each other on one key.
    if (batch % 3 === 0) commands.sort((a, b) => Number(a[1] > b[1]) - Number(a[1] < b[1]));
    const where = `batch ${batch} of MINIKEYDB_TEST_SEED=${SEED}`;
    const [replies, expected] = [machine, usual.machine].map((one) =>
      write(one, commands, batch).map(encoded),
    );
    assert.deepEqual(replies, expected, where);
    assert.deepEqual(stateOf(machine), stateOf(usual.machine), where);
    if (batch % 50 === 49) assert.deepEqual(contentOf(store), contentOf(usual.store), where);
    if (batch % 70 === 10) checkpoint = engine?.checkpoint();
    await (batch % 70 === 15 ? checkpoint : nextTurn());
  }
}

test("replies, stored bytes and numbers of pages are those of the usual form", {
  skip: IN_SHORT_RUNS,
}, async () => {
  await compareForms(allTypes, await newStore());
});

test("they are where commands on a queue follow each other", { skip: IN_SHORT_RUNS }, async () => {
  await compareForms(queues, await newStore());
});

test("they are in collections of few and large items, after every command", {
  skip: IN_SHORT_RUNS,
}, async () => {
  await compareForms(fewLargeItems, await newStore(), { batches: 10_000 });
});

test("they are after a command that changes nothing in a root larger than a page", async () => {
  const commands = [
    ["HSET", "h", "a", "1"],
    ["HSET", "h", "b", "2"],
    ["HSET", "h", "body", "x".repeat(2_000)],
    ["HDEL", "h", "b"],
    ["HDEL", "h", "none"],
  ];
  await compareForms(() => commands, await newStore(), { batches: 1 });
});

test("they are where trees gain and lose levels, whatever the length of their separators", {
  skip: IN_SHORT_RUNS,
}, async () => {
  for (const [prefixBytes, size] of [
    [4, 40],
    [20, 800],
    [330, 200],
  ])
    await compareForms(risingAndFalling(prefixBytes, size), await newStore());
});

const ENGINES: Readonly<Record<string, (path: string) => Promise<StorageEngine>>> = {
  disk: (path) => openLmdbEngine({ path: join(path, "disk"), clock: systemClock(), logger: silentLogger }),
  memory: async (path) =>
    openMemoryEngine({
      disk: await openDisk(path),
      directory: "memory",
      clock: systemClock(),
      logger: silentLogger,
    }),
};

for (const [kind, open] of Object.entries(ENGINES)) {
  test(`they are on the ${kind} engine too, while it saves them`, { skip: IN_SHORT_RUNS }, async (t) => {
    const engine = await open(makeTempDir(t));
    try {
      await compareForms(allTypes, await engine.openGroup(GROUP), { engine });
    } finally {
      await engine.close();
    }
  });
}

const name = (i: number): string => `item ${i}`.padEnd(40, ".");

/** Each collection has 3,000 items, in three levels. */
async function filledPartition(): Promise<PartitionMachine> {
  const machine = machineOn(await newStore());
  const names = listOf(3_000, (i) => name((i * 7_919) % 3_000));
  write(machine, [
    ["HSET", "hash", ...names.flatMap((one) => [one, "1"])],
    ["SADD", "set", ...names],
    ["ZADD", "zset", ...names.flatMap((one, i) => [`${(i * 7_919) % 3_000}`, one])],
    ["RPUSH", "list", ...names],
    ...names.map((one) => ["XADD", "stream", "*", "field", one]),
  ]);
  return machine;
}

const ONE_ITEM: readonly ((i: number) => Words)[] = [
  (i) => ["HSET", "hash", name(-i), "1"],
  (i) => ["HINCRBY", "hash", name(i), "1"],
  (i) => ["HDEL", "hash", name(i)],
  (i) => ["SADD", "set", name(-i)],
  (i) => ["SREM", "set", name(i)],
  (i) => ["ZADD", "zset", `${i * 29}`, name(-i)],
  (i) => ["ZINCRBY", "zset", "500", name(i * 29)],
  (i) => ["ZREM", "zset", name(i * 29)],
  (i) => ["LPUSH", "list", name(-i)],
  () => ["RPOP", "list"],
  (i) => ["XADD", "stream", "MAXLEN", "~", "3000", "*", "field", name(i)],
];

test("four in five such commands copy no page", async (t) => {
  const machine = await filledPartition();
  const copies = t.mock.method(machine.view.pages, "write").mock;
  for (const commandAt of ONE_ITEM) {
    const copying = listOf(100, (i) => {
      copies.resetCalls();
      const { revision } = machine.view;
      write(machine, [commandAt(i + 1)]);
      assert.equal(machine.view.revision, revision + 1);
      return copies.callCount() > 0;
    }).filter(Boolean);
    assert.ok(copying.length <= 20, `${copying.length} of 100 of ${String(commandAt(0)[0])}`);
  }
});

const READERS: Readonly<Record<string, (machine: PartitionMachine) => (page: number) => string | undefined>> =
  {
    keeps({ view: { pages } }) {
      pages.keep();
      return (page) => valueText(pages.find(page));
    },
    copies({ view: { pages } }) {
      const copies = pages.copyPresent(() => assert.fail("its copies are few"));
      return (page) => valueText(copies.pages.get(page) ?? pages.find(page));
    },
  };

for (const [does, begin] of Object.entries(READERS)) {
  test(`a reader that ${does} pages finds them as they were`, async () => {
    const machine = await filledPartition();
    const read = begin(machine);
    const { made } = machine.view.pages;
    const before = listOf(made, (i) => read(i + 1));
    write(
      machine,
      ONE_ITEM.map((commandAt) => commandAt(1)),
    );
    assert.deepEqual(
      listOf(made, (i) => read(i + 1)),
      before,
    );
  });
}

test("a backup that has fixed its moment gets the record as it was", async () => {
  const machine = machineOn(await newStore());
  write(machine, [["SADD", "set", "a"]]);
  const before = valueText(machine.view.get("set"));
  machine.view.before = new BeforeImages();
  write(machine, [["SADD", "set", "b"]]);
  assert.equal(valueText(machine.view.before.entries.get("set")), before);
});

test("a split, and clients that wait, are told of the write", async () => {
  const machine = machineOn(await newStore());
  write(machine, [["RPUSH", "list", "a"]]);
  const told: unknown[] = [];
  machine.view.changes = {
    noteChange: (...change) => void told.push(change),
    noteCleared: () => assert.fail(),
  };
  machine.view.awaited = { noteWrite: (key) => void told.push(key), noteAllWritten: () => assert.fail() };
  write(machine, [["RPUSH", "list", "b"]]);
  assert.deepEqual(told, [["list", 2], "list"]);
});

test("a page that was copied for reads is forgotten with its number", async () => {
  const machine = await filledPartition();
  const { pages } = machine.view;
  const { spec, args } = readOf("LINDEX", "list", "0");
  write(machine, [["LPUSH", "list", "a"]]);
  for (let i = 0; i < 2; i += 1) machine.read(spec, args, 0);
  const copied = (): number => listOf(pages.made, (i) => pages.copyOf(i + 1)).filter(Boolean).length;
  assert.equal(copied(), 1);
  write(machine, [["LPUSH", "list", "b"]]);
  assert.equal(copied(), 0);
});

test("pages that were stored ahead for an entry that never came are gone before a page takes their number", async () => {
  const machine = await filledPartition();
  const { pages } = machine.view;
  pages.storeAhead(pages.made + 1, pages.read(pages.made));
  assert.deepEqual(write(machine, [["RPUSH", "list", "last"]]), [3_001]);
  assert.equal(valueText(write(machine, [["RPOP", "list"]])[0] as Slice), "last");
});
