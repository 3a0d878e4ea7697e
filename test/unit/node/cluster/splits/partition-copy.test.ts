/** A partition is copied into others while it is used: in the end they have what it had, and answer as it did. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { plain } from "../../../../../sim/cluster/client.js";
import { SeededRandom } from "../../../../../sim/world/random.js";
import { spanOf } from "../../../../../src/collections/node.js";
import { partAt } from "../../../../../src/collections/parts.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { type GroupId, groupOf, keyspaceId, nodeId, partitionId, term } from "../../../../../src/core/ids.js";
import { isCollection } from "../../../../../src/core/value-types.js";
import { foundingMap } from "../../../../../src/node/cluster/map/cluster-map.js";
import { splitsIn, withSplit } from "../../../../../src/node/cluster/map/split-map.js";
import { PartitionCopy } from "../../../../../src/node/cluster/splits/partition-copy.js";
import { SentCollections } from "../../../../../src/node/cluster/splits/sent-collections.js";
import { checkState, type PartitionMachine } from "../../../../../src/node/partition/partition-machine.js";
import { partitionOfSlot } from "../../../../../src/sharding/partitions.js";
import { slotOfKey } from "../../../../../src/sharding/slots.js";
import {
  apply,
  CONFIGURATION,
  encodePreparePart,
  machineOn,
  newMachine,
  newStore,
  readOf,
  type Words,
} from "../../partition/partition-fixture.js";
import { keysApart } from "../../scenario.js";

const map = withSplit(
  foundingMap({
    members: [{ id: nodeId("n1"), peerAddress: "n1:1" }],
    replicas: 1,
    partitions: 1,
    valueBytesMax: 1 << 20,
  }),
  "default",
  3,
  [],
);
const [split] = splitsIn(map);
const SOURCE = groupOf(split.source.id, partitionId(0));

/** One partition that is copied into three, each with one replica. */
class Copying {
  readonly machines: Map<GroupId, PartitionMachine>;
  term = term(1);
  isTakenOver = false;
  givenUpFor: string | undefined;
  /** Called before each step that reaches a log, and before each pause. */
  beforeStep = (_name: string): void => {};
  /** A step reaches that group's log when this has resolved; never when it rejects. */
  travel = async (_group: GroupId): Promise<void> => {};
  /** The bytes of each `SPLIT.PUT`, `SPLIT.TREE` and `SPLIT.EDIT` so far, by the step that it belongs to. */
  readonly putBytes: number[][] = [[]];
  /** Called when a step that has waited has its turn. */
  onTurn = (): void => {};
  /** What the replica that copies has, when that is not what its partition has. */
  replica: PartitionMachine | undefined;
  #sequence = 0;
  /** By term. */
  readonly #sent = new Map<number, SentCollections>();

  private constructor(machines: readonly PartitionMachine[]) {
    const groups = [SOURCE, ...[0, 1, 2].map((i) => groupOf(split.target.id, partitionId(i)))];
    this.machines = new Map(groups.map((group, i) => [group, machines[i]]));
  }

  static async start(): Promise<Copying> {
    const targets = await Promise.all([0, 1, 2].map(async () => await newMachine([0])));
    return new Copying([await newMachine(), ...targets]);
  }

  get source(): PartitionMachine {
    return this.machines.get(SOURCE)!;
  }

  get targets(): PartitionMachine[] {
    return [...this.machines.values()].slice(1);
  }

  targetOf(key: string): PartitionMachine {
    return this.targets[partitionOfSlot(slotOfKey(key), 3)];
  }

  /** In a session of its own, so that a lock closes no other. */
  write(machine: PartitionMachine, ...words: Words) {
    return this.writeAll(machine, [words]);
  }

  writeAll(machine: PartitionMachine, commands: readonly Words[]) {
    this.#sequence += 1;
    const batch = { session: this.#sequence, sequence: 1, timeMs: 1_000 + this.#sequence, commands };
    return apply(machine, batch);
  }

  /** As by a leader of this term. */
  async copy(): Promise<void> {
    const ownTerm = this.term;
    const isLeader = () => this.term === ownTerm;
    const machine = () => this.replica ?? this.source;
    const group = {
      id: SOURCE,
      get machine() {
        return machine();
      },
      core: { term: ownTerm },
      get isLeader() {
        return isLeader();
      },
    };
    const sent = this.#sent.get(ownTerm) ?? new SentCollections(this.source.view.pages);
    this.#sent.set(ownTerm, sent);
    await new PartitionCopy(group, 0, split, {
      sent,
      clock: {
        after: (_, run) => {
          this.beforeStep("a pause");
          setImmediate(run);
          return () => undefined;
        },
      },
      splitNow: () =>
        this.givenUpFor === undefined ? { ...split, isTakenOver: this.isTakenOver } : undefined,
      giveUp: async (key) => {
        this.givenUpFor = key;
      },
      standAgain: () => assert.fail("no majority was lost"),
      isPressed: () => false,
      inTurn: async (_, step) => {
        this.onTurn();
        return await step();
      },
      write: async (id, command, words) => {
        this.beforeStep(command.name);
        if (["SPLIT.PUT", "SPLIT.TREE", "SPLIT.EDIT"].includes(command.name))
          this.putBytes.at(-1)?.push(words[4].length);
        if (command.name === "SPLIT.COPIED") this.putBytes.push([]);
        await this.travel(id);
        return this.write(this.machines.get(id)!, ...words).replies[0];
      },
    }).run();
  }
}

const everything = (machines: readonly PartitionMachine[]) =>
  machines
    .flatMap(({ view }) =>
      [...view.storedKeys(undefined)].map((key) => {
        const { type, version, expiresAtMs, bytes, start, end } = view.peek(key)!;
        return { key, type, version, expiresAtMs, value: bytes.latin1Slice(start, end) };
      }),
    )
    .sort((a, b) => (a.key < b.key ? -1 : 1));

function writeAtRandom(copying: Copying, random: SeededRandom): void {
  const key = `k${random.below(40)}`;
  const words = random.pick([
    ["SET", key, `${random.below(1_000)}`],
    ["SET", key, "x", "PXAT", `${10_000_000 + random.below(1_000)}`],
    ["DEL", key],
    ["JSON.SET", key, "$", '{"a":1}'],
    random.chance(0.1) ? ["FLUSHPART"] : ["SET", key, "y"],
  ]);
  copying.write(copying.source, ...words);
}

const AHEAD_MS = 5_000_000;

test("whatever is written meanwhile, and whoever leads, the new partitions end with the same keys", async () => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = new SeededRandom(seed);
    const copying = await Copying.start();
    for (let i = 0; i < 60; i += 1) writeAtRandom(copying, random);
    // Its leader's clock was far ahead of theirs.
    apply(copying.source, { session: 1e6, sequence: 1, timeMs: AHEAD_MS, commands: [["SET", "k0", "late"]] });
    let steps = 0;
    copying.beforeStep = () => {
      steps += 1;
      if (random.chance(0.7)) writeAtRandom(copying, random);
      if (random.chance(0.05)) copying.term = term(copying.term + 1);
      if (steps > 60) copying.isTakenOver = true;
    };
    while (copying.targets.some(({ split }) => split.target !== undefined)) {
      assert(copying.targets.every((machine) => machine.transactions.isClosed) || copying.isTakenOver);
      await copying.copy();
      copying.beforeStep("the next look");
    }
    assert.deepEqual(everything(copying.targets), everything([copying.source]), `seed ${seed}`);
    for (const { key } of everything([copying.source]))
      assert(copying.targetOf(key).view.peek(key), `seed ${seed}: ${key} is where it is looked for`);
    assert(
      copying.targets.every(({ timeMs }) => timeMs >= AHEAD_MS),
      `seed ${seed}: time went back`,
    );
    assert(copying.targets.every(({ view }) => view.revision >= copying.source.view.revision));
  }
});

test("a replica that was deleted while it waited for its turn does not say that all is copied", async () => {
  const copying = await Copying.start();
  for (let i = 0; i < 20; i += 1) copying.write(copying.source, "SET", `k${i}`, "v");
  const deleted = await newMachine();
  copying.onTurn = () => {
    copying.term = term(2);
    copying.replica = deleted;
  };
  await copying.copy();
  copying.onTurn = () => {};
  copying.replica = undefined;
  copying.isTakenOver = true;
  await copying.copy();
  assert.equal(everything(copying.targets).length, 20);
});

const ITEM_BYTES = 100_000;

async function withList(items: number): Promise<Copying> {
  const copying = await Copying.start();
  for (let i = 0; i < items; i += 1)
    copying.write(copying.source, "RPUSH", "list", `${i}`.padEnd(ITEM_BYTES));
  return copying;
}

const stageOf = (copying: Copying) => copying.write(copying.source, "SPLIT.ASK").replies[0];

test("a collection that changes between its parts arrives whole, as it is in the end", async () => {
  const copying = await withList(10);
  let steps = 0;
  copying.beforeStep = () => {
    steps += 1;
    copying.write(copying.source, "LSET", "list", "-1", `step ${steps}`.padEnd(ITEM_BYTES));
    copying.isTakenOver = steps > 40;
  };
  await copying.copy();
  assert.equal(copying.givenUpFor, undefined);
  const { spec, args } = readOf("LRANGE", "list", "0", "-1");
  const [was, is] = [copying.source, copying.targetOf("list")].map((one) => plain(one.read(spec, args, 0)));
  assert(Array.isArray(is) && is.length === 10);
  assert.deepEqual(is, was);
});

const LISTS = Array.from({ length: 30 }, (_, i) => `{tag}${i}`);
const PUT_BYTES_MAX = 300_000;

/** Adds 200 KB to each. */
function pushToAll(copying: Copying, keys: readonly string[]): void {
  const elements = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(10_000));
  for (const key of keys) copying.write(copying.source, "RPUSH", key, ...elements);
}

function assertCopiedInSmallPuts(copying: Copying): void {
  const largest = Math.max(...copying.putBytes.flat());
  assert(largest < PUT_BYTES_MAX, `a SPLIT.PUT of ${largest} bytes`);
  for (const key of LISTS) {
    const { spec, args } = readOf("LRANGE", key, "0", "-1");
    const [was, is] = [copying.source, copying.targetOf(key)].map((one) => plain(one.read(spec, args, 0)));
    assert.deepEqual(is, was);
  }
}

test("a step of the keys in order ends by what the pages of its collections hold", async () => {
  const copying = await Copying.start();
  pushToAll(copying, LISTS);
  await copying.copy();
  assertCopiedInSmallPuts(copying);
  const most = Math.max(...copying.putBytes.map((puts) => puts.length));
  assert(most <= 2, `${most} SPLIT.PUT in one step`);
});

test("many collections that have changed are copied again a little at a time", async () => {
  const copying = await Copying.start();
  await copying.copy();
  pushToAll(copying, LISTS);
  copying.isTakenOver = true;
  await copying.copy();
  assertCopiedInSmallPuts(copying);
});

test("a queue that changes with every step takes no more than half of the copy", async () => {
  const copying = await withList(20);
  pushToAll(copying, LISTS);
  copying.beforeStep = (name) => {
    if (name !== "SPLIT.COPIED" || copying.source.split.source?.isAtEnd === true) return;
    assert(copying.putBytes.length <= 6, "6 MB beside a queue of 2 MB take a few steps");
    copying.write(copying.source, "RPUSH", "list", "more");
  };
  await copying.copy();
  assertCopiedInSmallPuts(copying);
});

test("clients never wait for a very large collection to be copied again: one that keeps changing ends the split", async () => {
  const copying = await withList(350);
  const change = () => void copying.write(copying.source, "RPUSH", "list", "more");
  await copying.copy();
  assert.equal(stageOf(copying), "READY");
  change();
  assert.equal(stageOf(copying), "COPYING");
  copying.beforeStep = (name) => {
    if (name === "SPLIT.COPIED") change();
  };
  await copying.copy();
  assert.equal(copying.givenUpFor, "list");
});

test("a new partition carries nothing out before it is complete, and the old one nothing after it is sealed", async () => {
  const copying = await Copying.start();
  copying.write(copying.source, "SET", "a", "1");
  const target = copying.targetOf("a");
  assert.equal(copying.write(target, "SET", "a", "2").status, "blocked");
  const { spec, args } = readOf("GET", "a");
  assert(target.transactions.blocks(spec, args));
  copying.isTakenOver = true;
  await copying.copy();
  assert.equal(copying.write(copying.source, "SET", "a", "3").status, "blocked");
  assert.equal(plain(target.read(spec, args, 0)), "1");
  assert.equal(copying.write(target, "SET", "a", "2").status, "applied");
  assert.equal(target.view.get("a")?.version, 2, "versions go on");
});

test("a partition that is copied waits for the transactions that hold its keys", async () => {
  const copying = await Copying.start();
  const write = {
    action: "put",
    key: "a",
    type: "string",
    expiresAtMs: 0,
    value: spanOf(latin1ToBytes("held")),
  } as const;
  const part = encodePreparePart({
    participants: [SOURCE],
    checks: [{ key: "a", version: -1 }],
    writes: [write],
    wantsValues: false,
  });
  copying.write(copying.source, "TXN.PREPARE", "t", part);
  copying.isTakenOver = true;
  let steps = 0;
  const over = copying.copy();
  copying.beforeStep = () => {
    steps += 1;
  };
  while (!copying.source.transactions.isClosed) await new Promise(setImmediate);
  for (let i = 0; i < 20; i += 1) await new Promise(setImmediate);
  assert.notEqual(copying.targetOf("a").split.target, undefined, "the transaction may yet be committed");
  assert.deepEqual(copying.write(copying.source, "TXN.PREPARE", "u", part).replies, ["LOCKED"]);
  copying.write(copying.source, "TXN.COMMIT", "t");
  await over;
  assert(steps > 0);
  assert.equal(
    copying.targetOf("a").view.get("a")?.end,
    4 + (copying.targetOf("a").view.get("a")?.start ?? 0),
  );
});

test("a sealed partition is busy, and tells of a commit, until all participants have confirmed that", async () => {
  const copying = await Copying.start();
  const checks = [{ key: "a", version: -1 }];
  const part = encodePreparePart({ participants: [SOURCE], checks, writes: [], wantsValues: false });
  copying.write(copying.source, "TXN.PREPARE", "t", part);
  copying.write(copying.source, "TXN.COMMIT", "t");
  copying.isTakenOver = true;
  await copying.copy();
  assert.equal(stageOf(copying), "BUSY");
  assert.deepEqual(copying.write(copying.source, "TXN.VOTE", "t").replies, ["COMMITTED"]);
  copying.write(copying.source, "TXN.FORGET", "t");
  assert.equal(stageOf(copying), "SEALED");
});

test("a client's repeated write is known in the new partitions", async () => {
  const copying = await Copying.start();
  const once = ["ONCE", "x", "1", "INCR", "n"];
  copying.write(copying.source, ...once);
  copying.isTakenOver = true;
  await copying.copy();
  assert.deepEqual(copying.write(copying.targetOf("n"), ...once).replies.map(plain), [1]);
  assert.deepEqual(copying.write(copying.targetOf("n"), "INCR", "n").replies, [2]);
});

test("a session that the old partition has forgotten is not taken for new in any of the new ones", async () => {
  const copying = await Copying.start();
  const once = (session: string, key: string) => ["ONCE", session, "1", "INCR", key];
  const keys = keysApart(3, 3);
  for (const key of keys) copying.write(copying.source, ...once(`100_${key}`, key));
  const commands = Array.from({ length: 16_384 }, (_, i) => once(`200_${i}`, "others"));
  apply(copying.source, { session: 1_000_000, sequence: 1, commands });
  copying.isTakenOver = true;
  await copying.copy();
  for (const key of keys) {
    const [repeat] = copying.write(copying.targetOf(key), ...once(`100_${key}`, key)).replies;
    assert(repeat instanceof MinikeyError && repeat.code === "SESSION_FORGOTTEN", `${key} was counted twice`);
    assert.deepEqual(copying.write(copying.targetOf(key), ...once("101_next", key)).replies, [2]);
  }
});

test("what an earlier leader still sends is not taken", async () => {
  const copying = await Copying.start();
  const [target] = copying.targets;
  copying.write(target, "SPLIT.PUT", "0", "5", "0", latin1ToBytes("\0"));
  assert.deepEqual(copying.write(target, "SPLIT.PUT", "0", "4", "0", latin1ToBytes("\0")).replies, [
    "DEPOSED",
  ]);
  copying.write(copying.source, "SPLIT.COPY", `${split.target.id}`, "5");
  const seal = ["SPLIT.SEAL", `${split.target.id}`, "4"];
  assert.deepEqual(copying.write(copying.source, ...seal).replies, ["DEPOSED"]);
  assert(!copying.source.transactions.isClosed);
});

test("a replica goes on in the middle of a split, and its state is as ever when there is none", async () => {
  const copying = await Copying.start();
  const plainState = copying.source.capture();
  assert.equal(plainState.state[0], 3, "the format that earlier versions read");
  copying.write(copying.source, "SPLIT.COPY", `${split.target.id}`, "5");
  copying.write(copying.source, "SET", "a", "1");
  for (const machine of [copying.source, copying.targets[0]]) {
    const applied = machine.capture();
    checkState(applied);
    const again = machineOn(await newStore(), CONFIGURATION, [7, 8]);
    again.restore(applied);
    assert.deepEqual(again.capture(), applied);
    assert.equal(again.transactions.isClosed, machine.transactions.isClosed);
  }
  copying.write(copying.source, "SPLIT.GIVEUP", `${keyspaceId(99)}`);
  assert.notEqual(copying.source.split.source, undefined, "that was about another split");
  copying.write(copying.source, "SPLIT.GIVEUP", `${split.target.id}`);
  assert.equal(copying.source.capture().state[0], 3);
});

test("a leader that is deposed in the middle of a large collection sends no more of it", async () => {
  const copying = await withList(30);
  const steps: string[] = [];
  copying.beforeStep = (name) => {
    steps.push(name);
    if (name === "SPLIT.PUT") copying.term = term(2);
  };
  await copying.copy();
  assert.deepEqual(steps, ["SPLIT.COPY", "SPLIT.PUT"]);
});

/** By key: what adds item `i` to it, or changes that. */
const ADDING: Readonly<Record<string, (i: number, value: number) => Words>> = {
  hash: (i, value) => ["HSET", "hash", `field ${i}`.padEnd(60), `${value}`],
  list: (i) => ["RPUSH", "list", `${i}`.padEnd(60)],
  set: (i) => ["SADD", "set", `${i}`.padEnd(60)],
  zset: (i, value) => ["ZADD", "zset", `${value}`, `${i}`.padEnd(60)],
  stream: (i) => ["XADD", "stream", "*", "field", `${i}`.padEnd(60)],
};
const ITEMS = 2_000;

async function withEachType(): Promise<Copying> {
  const copying = await Copying.start();
  for (const adding of Object.values(ADDING)) {
    const commands = Array.from({ length: ITEMS }, (_, i) => adding(i, i));
    copying.writeAll(copying.source, commands);
  }
  copying.write(copying.source, "XGROUP", "CREATE", "stream", "group", "0");
  return copying;
}

function changeAtRandom(copying: Copying, random: SeededRandom): void {
  const i = random.below(ITEMS + 500);
  const member = `${i}`.padEnd(60);
  const rare: Words[] = [
    ["LTRIM", "list", "100", "-100"],
    ["ZREMRANGEBYRANK", "zset", "50", "200"],
    ["XTRIM", "stream", "MAXLEN", "1500"],
    ["PEXPIREAT", random.pick(Object.keys(ADDING)), `${10_000_000 + i}`],
    ["COPY", "list", "other", "REPLACE"],
    ["RENAME", "other", "list"],
    ["SUNIONSTORE", "set", "set"],
  ];
  const words = random.pick<Words>([
    ...Object.values(ADDING).map((adding) => adding(i, random.below(ITEMS))),
    ["HDEL", "hash", `field ${i}`.padEnd(60)],
    ["LPOP", "list"],
    ["LSET", "list", `${i}`, "set"],
    ["LINSERT", "list", "BEFORE", member, "inserted"],
    ["SREM", "set", member],
    ["ZREM", "zset", member],
    ["XREADGROUP", "GROUP", "group", `consumer ${i % 3}`, "COUNT", "2", "STREAMS", "stream", ">"],
    random.chance(0.1) ? random.pick(rare) : ["LPUSH", "list", "first"],
  ]);
  copying.write(copying.source, ...words);
}

function assertSameCollections(copying: Copying, message: string): void {
  for (const key of copying.source.view.storedKeys(undefined)) {
    const [was, is] = [copying.source, copying.targetOf(key)].map((machine) => {
      const entry = machine.view.peek(key)!;
      assert(isCollection(entry.type));
      const { bytes, start, end } = partAt(entry.type, entry, machine.view.pages, 0, 1e9).leaf;
      // A sorted set has its scores in a second tree, too.
      const { spec, args } = readOf(
        "ZMSCORE",
        key,
        ...Array.from({ length: ITEMS }, (_, i) => `${i}`.padEnd(60)),
      );
      const scores = entry.type === "zset" ? plain(machine.read(spec, args, 0)) : undefined;
      return [entry.version, entry.expiresAtMs, bytes.latin1Slice(start, end), scores];
    });
    assert(isDeepStrictEqual(is, was), `${message}: ${key} differs`);
  }
}

test("while clients wait for the new partitions, only what has changed in large collections is sent", async () => {
  const copying = await withEachType();
  await copying.copy();
  for (const adding of Object.values(ADDING)) copying.write(copying.source, ...adding(ITEMS, 7));
  copying.putBytes.splice(0, copying.putBytes.length, []);
  copying.isTakenOver = true;
  await copying.copy();
  const sentBytes = copying.putBytes.flat().reduce((sum, bytes) => sum + bytes);
  assert(sentBytes < 3_000, `${sentBytes} bytes for five new items`);
  assertSameCollections(copying, "in the end");
});

test("collections of each type arrive as they are, however they change, and whichever step fails", async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const random = new SeededRandom(seed);
    const copying = await withEachType();
    let steps = 0;
    copying.beforeStep = (name) => {
      steps += 1;
      for (let left = random.pick([1, 10, 100]); left > 0; left -= 1) changeAtRandom(copying, random);
      if (random.chance(0.03)) copying.term = term(copying.term + 1);
      if (steps > 30) copying.isTakenOver = true;
      if (name === "SPLIT.EDIT" && random.chance(0.1)) throw new MinikeyError("NOT_READY", "no leader");
    };
    while (copying.targets.some(({ split }) => split.target !== undefined)) {
      await copying.copy();
      copying.beforeStep("the next look");
    }
    assertSameCollections(copying, `seed ${seed}`);
  }
});

test("a collection that a leader has left half edited is replaced by the next one", async () => {
  const copying = await withEachType();
  await copying.copy();
  for (let i = 0; i < 900; i += 1) copying.write(copying.source, ...ADDING.hash(2 * i, -1));
  copying.beforeStep = (name) => {
    if (name === "SPLIT.EDIT") copying.term = term(2);
  };
  await copying.copy();
  assert.throws(() => assertSameCollections(copying, "after one part"));
  copying.isTakenOver = true;
  await copying.copy();
  assertSameCollections(copying, "in the end");
});

test("each page of a large sorted set is written about once in the new partition, also under two leaders", async () => {
  const copying = await Copying.start();
  const members = Array.from({ length: 10 * ITEMS }, (_, i) => [`${i}`, `${i}`.padEnd(60)]);
  copying.writeAll(copying.source, [["ZADD", "zset", ...members.flat()]]);
  copying.beforeStep = () => {
    if (copying.putBytes[0].length === 8) copying.term = term(2);
  };
  await copying.copy();
  await copying.copy();
  assertSameCollections(copying, "in the end");
  const { made } = copying.targetOf("zset").view.pages;
  assert(made < 4_000, `${made} pages for 2.8 MB`);
});

test("a step that fails in one new partition does not bring a deleted key back to another", async () => {
  const copying = await Copying.start();
  await copying.copy();
  const [failing, slow] = keysApart(3, 2);
  const [long, deleted] = [`{${slow}}long`, `{${slow}}deleted`];
  pushToAll(copying, [failing, long, long, long, long, long, deleted]);
  let failure: MinikeyError | undefined = new MinikeyError("NOT_READY", "no leader");
  // Each log takes its steps in the order in which they were sent.
  let queue = Promise.resolve();
  copying.travel = async (group) => {
    const machine = copying.machines.get(group);
    if (machine === copying.targetOf(failing) && failure !== undefined) {
      const error = failure;
      failure = undefined;
      copying.write(copying.source, "DEL", deleted);
      throw error;
    }
    if (machine !== copying.targetOf(slow)) return;
    queue = queue.then(async () => await new Promise(setImmediate));
    await queue;
  };
  await copying.copy();
  for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
  copying.isTakenOver = true;
  await copying.copy();
  assert.deepEqual(
    everything(copying.targets).map(({ key }) => key),
    [failing, long],
  );
});

test("a new partition that has to open in the middle of a sorted set finds each member that it lists", async () => {
  for (const parts of [1, 4]) {
    const copying = await Copying.start();
    const members = Array.from({ length: 5 * ITEMS }, (_, i) => [`${i}`, `${i}`.padEnd(60)]);
    copying.writeAll(copying.source, [["ZADD", "zset", ...members.flat()]]);
    copying.beforeStep = () => {
      if (copying.putBytes[0].length === parts - 1 && copying.source.split.source) copying.term = term(2);
    };
    await copying.copy();
    const target = copying.targetOf("zset");
    copying.write(target, "SPLIT.OPEN");
    const read = (...words: string[]) => {
      const { spec, args } = readOf(...words);
      return plain(target.read(spec, args, 0));
    };
    const listed = read("ZRANGE", "zset", "0", "-1") as string[];
    assert(listed.length > 0);
    const scores = read("ZMSCORE", "zset", ...listed) as unknown[];
    assert.equal(scores.filter((score) => score === null).length, 0, `without scores after ${parts} parts`);
    assert.deepEqual(copying.write(target, "ZADD", "zset", "-1", listed[0]).replies, [0]);
  }
});
