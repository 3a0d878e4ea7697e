/** A partition is copied into others while it is used: in the end they have what it had, and answer as it did. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../../../../sim/cluster/client.js";
import { SeededRandom } from "../../../../../sim/world/random.js";
import { spanOf } from "../../../../../src/collections/node.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { keyspaceId, term } from "../../../../../src/core/ids.js";
import { SentCollections } from "../../../../../src/node/cluster/splits/sent-collections.js";
import { checkState } from "../../../../../src/node/partition/partition-machine.js";
import {
  apply,
  CONFIGURATION,
  encodePreparePart,
  machineOn,
  newMachine,
  newStore,
  readOf,
} from "../../partition/partition-fixture.js";
import { keysApart } from "../../scenario.js";
import { Copying, everything, pushToAll, SOURCE, split } from "./copying.js";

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

/** Of 35 MB: too much to be copied whole while clients wait. It changes during each step, and then `onChange` is called. */
async function withBusyList(onChange: (copying: Copying, count: number) => void): Promise<Copying> {
  const copying = await withList(350);
  const change = () => void copying.write(copying.source, "RPUSH", "list", "more");
  await copying.copy();
  assert.equal(stageOf(copying), "READY");
  change();
  assert.equal(stageOf(copying), "COPYING");
  let count = 0;
  copying.beforeStep = (name) => {
    if (name !== "SPLIT.COPIED" || copying.isTakenOver) return;
    change();
    count += 1;
    onChange(copying, count);
  };
  return copying;
}

test("a very large collection that keeps changing is followed by edits, and the new partitions take over", async () => {
  const copying = await withBusyList((one, count) => {
    if (count > 1) assert.equal(stageOf(one), "READY");
    one.isTakenOver = count === 10;
  });
  const stepsBefore = copying.putBytes.length;
  await copying.copy();
  assert.equal(copying.givenUpFor, undefined);
  const sentBytes = copying.putBytes
    .slice(stepsBefore - 1)
    .flat()
    .reduce((sum, bytes) => sum + bytes);
  assert(sentBytes < 3 * ITEM_BYTES, `${sentBytes} bytes`);
  const { spec, args } = readOf("LLEN", "list");
  assert.equal(copying.targetOf("list").read(spec, args, 0), 361);
});

for (const [when, disturb] of [
  ["after a step has failed", (copying: Copying) => failOnce(copying)],
  ["by a new leader", (copying: Copying) => (copying.term = term(2))],
] as const) {
  test(`clients do not wait while it is sent whole again, ${when}`, async () => {
    const stages = new Set<unknown>();
    const copying = await withBusyList((one, count) => {
      if (count === 3) disturb(one);
      one.isTakenOver = count === 6;
    });
    const { beforeStep } = copying;
    copying.beforeStep = (name) => {
      if (name === "SPLIT.PUT" || name === "SPLIT.TREE") stages.add(stageOf(copying));
      beforeStep(name);
    };
    while (!copying.isTakenOver) await copying.copy();
    assert.deepEqual(stages, new Set(["COPYING"]));
  });
}

test("very large collections that change in turns do not keep the new partitions from taking over", async () => {
  const copying = await withList(350);
  for (let i = 0; i < 350; i += 1) copying.write(copying.source, "RPUSH", "other", `${i}`.padEnd(ITEM_BYTES));
  await copying.copy();
  let count = 0;
  const change = () => copying.write(copying.source, "RPUSH", count % 2 === 0 ? "list" : "other", "more");
  const stages: unknown[] = [];
  copying.onTurn = () => void stages.push(stageOf(copying));
  copying.beforeStep = (name) => {
    if (name !== "SPLIT.COPIED" || count === 4) return;
    count += 1;
    change();
  };
  change();
  await copying.copy();
  assert.deepEqual(stages, ["COPYING", "COPYING", "READY", "READY", "READY"]);
});

test("a collection that is deleted no longer counts as one that is sent as edits", async () => {
  const copying = await withList(20);
  await copying.copy();
  copying.write(copying.source, "RPUSH", "list", "more");
  await copying.copy();
  assert.deepEqual(copying.source.split.source?.edited, new Set(["list"]));
  copying.write(copying.source, "DEL", "list");
  await copying.copy();
  assert.deepEqual(copying.source.split.source?.edited, new Set());
});

test("one that is rewritten all the time ends the split, and clients do not wait for it", async () => {
  const stages = new Set<unknown>();
  const copying = await withBusyList((one, count) => {
    assert(count < 10, "the split goes on");
    if (count < 2) return;
    for (let i = 0; i < 350; i += 1)
      one.write(one.source, "LSET", "list", `${i}`, `${count}`.padEnd(ITEM_BYTES));
  });
  const { beforeStep } = copying;
  copying.beforeStep = (name) => {
    if (name === "SPLIT.PUT") stages.add(stageOf(copying));
    beforeStep(name);
  };
  await copying.copy();
  assert.deepEqual([copying.givenUpFor, stages], ["list", new Set(["COPYING"])]);
});

test("a new leader does not count on the edits of the last one", async () => {
  const copying = await withBusyList((one, count) => {
    if (count === 3) one.term = term(2);
  });
  await copying.copy();
  assert.equal(stageOf(copying), "READY");
  copying.write(copying.source, "SPLIT.COPY", `${split.target.id}`, "2");
  assert.equal(stageOf(copying), "COPYING");
});

/** In each of five steps a small queue changes, and a very large collection that the leader has not sent yet. */
async function changeUnsentLists(copying: Copying): Promise<void> {
  await copying.copy();
  let count = 0;
  const change = () => {
    copying.write(copying.source, "RPUSH", "queue", "more");
    copying.write(copying.source, "RENAME", count === 0 ? "list" : `{list}${count - 1}`, `{list}${count}`);
    count += 1;
  };
  copying.beforeStep = (name) => {
    if (name === "SPLIT.COPIED" && count <= 4) change();
  };
  change();
  await copying.copy();
}

test("very large collections that are sent for the first time do not end the split", async () => {
  const copying = await withList(350);
  await changeUnsentLists(copying);
  assert.equal(copying.givenUpFor, undefined);
  assert.equal(stageOf(copying), "READY");
});

test("they do when there are more collections than the leader can remember", async (t) => {
  const copying = await withList(350);
  t.mock.getter(SentCollections.prototype, "isFull", () => true);
  await changeUnsentLists(copying);
  assert.equal(copying.givenUpFor, "{list}3");
});

/** The next step that is sent to a new partition. */
function failOnce(copying: Copying): void {
  const { travel } = copying;
  copying.travel = async (group) => {
    if (group === SOURCE) return;
    copying.travel = travel;
    await Promise.reject(new MinikeyError("NO_QUORUM", "no leader"));
  };
}

test("one that has to be sent whole again and again ends the split", async () => {
  const copying = await withBusyList((one) => failOnce(one));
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

for (const [how, command] of [
  ["whole", "SPLIT.PUT"],
  ["as edits", "SPLIT.EDIT"],
] as const) {
  test(`a replica that moves away while a collection is sent ${how} reads no more pages`, async (t) => {
    const copying = await withList(30);
    if (command === "SPLIT.EDIT") {
      await copying.copy();
      for (let i = 0; i < 10; i += 1)
        copying.write(copying.source, "LSET", "list", `${i}`, "".padEnd(ITEM_BYTES));
      copying.isTakenOver = true;
    }
    const { pages } = copying.source.view;
    const found = t.mock.method(pages, "find").mock;
    copying.beforeStep = (name) => {
      if (name !== command) return;
      copying.term = term(2);
      pages.close();
      found.resetCalls();
    };
    await copying.copy();
    assert.deepEqual([copying.term, found.callCount()], [2, 0]);
  });
}

test("nor does one that moves away at the end of a step look at what has changed meanwhile", async (t) => {
  const copying = await withList(10);
  const peeks = t.mock.method(copying.source.view, "peek").mock;
  copying.beforeStep = (name) => {
    if (name !== "SPLIT.COPIED") return;
    copying.write(copying.source, "RPUSH", "list", "more");
    copying.term = term(2);
    peeks.resetCalls();
  };
  await copying.copy();
  assert.deepEqual([copying.term, peeks.callCount()], [2, 0]);
});
