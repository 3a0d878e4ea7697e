/** The pages of collections are loaded before they are read, and hardly any others (docs/adr/0053). */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { readBackupRecords } from "../../../../src/codec/backup-records.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { encodeReply } from "../../../../src/commands/reply-encoding.js";
import { asBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { listOf } from "../../../../src/core/lists.js";
import { PartitionCapture } from "../../../../src/node/backup/partition-capture.js";
import type { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { roundsOfEntry } from "../../../../src/node/preloading/entry-keys.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { NOTHING_TO_PRELOAD, type Preloader } from "../../../../src/ports/preloader.js";
import {
  apply,
  batchOf,
  commandEntry,
  encodeWords,
  GROUP,
  machineOn,
  newMachine,
  newStore,
  type Words,
} from "../partition/partition-fixture.js";

const ITEMS = 2_000;
const item = (i: number): string => String(i).padEnd(100, ".");
/** `#7` stands for item 7. */
const wordsOf = (text: string): string[] =>
  text.split(" ").map((word) => (word.startsWith("#") ? item(Number(word.slice(1))) : word));
const run = (machine: PartitionMachine, commands: readonly Words[]) =>
  apply(machine, { session: machine.appliedIndex + 1, sequence: 1, commands }).replies;

function encoded(machine: PartitionMachine, words: Words) {
  const writer = new ByteWriter();
  encodeReply(writer, run(machine, [words])[0]);
  return writer.toBytes();
}

/** With a collection of three levels of each type. */
async function coldReplica(t: TestContext, more: readonly Words[] = []) {
  const store = await newStore();
  const machine = machineOn(store);
  for (const text of [
    "HSET hash #N v",
    "SADD set #N",
    "ZADD zset N #N",
    "RPUSH list #N",
    "XADD stream N-1 f #N",
  ]) {
    run(
      machine,
      listOf(ITEMS, (i) => wordsOf(text.replaceAll("N", String(i)))),
    );
  }
  run(machine, [wordsOf("XGROUP CREATE stream g 500"), ...more]);
  machine.restore(machine.capture());
  const onDisk = new Set(Array.from(store.range("meta"), ([key]) => key));
  const loaded: string[] = [];
  const missed = new Set<string>();
  const preloader: Preloader = {
    isCold: true,
    holds: () => true,
    lacks: ({ key }) => onDisk.has(key),
    preload(keys) {
      for (const { key } of keys) if (onDisk.delete(key)) loaded.push(key);
      return NOTHING_TO_PRELOAD;
    },
  };
  for (const name of ["get", "peek"] as const) {
    const read = store[name].bind(store);
    t.mock.method(store, name, ((table, key) => {
      if (onDisk.has(key)) missed.add(key);
      return read(table, key);
    }) satisfies typeof read);
  }
  const replica = { id: GROUP, machine, readable: machine as PartitionMachine | undefined };
  /** Returns how many rounds had keys. */
  const preload = (commands: readonly Words[], afterRound?: (round: number) => void): number => {
    // One entry may come before it.
    const index = machine.appliedIndex + 2;
    let rounds = 0;
    for (const keys of roundsOfEntry(
      commandEntry(index, batchOf({ session: 1, sequence: 1, commands })),
      replica,
      preloader,
    )) {
      if (keys.length === 0) continue;
      preloader.preload(keys, GROUP, () => undefined);
      rounds += 1;
      afterRound?.(rounds);
    }
    return rounds;
  };
  return { store, machine, replica, preloader, preload, loaded, missed };
}

const SCATTERED = listOf(30, (i) => `#${i * 61}`);
const NONE_WATCHED = Buffer.of(0);
const bundle = asBytes(
  Buffer.concat([NONE_WATCHED, encodeWords(["HSET hash #1 w", "SREM set #2"].map(wordsOf))]),
);

const CASES: readonly (readonly [command: string | Words, pagesMax: number, roundsMax: number])[] = [
  ["HGET hash #7", 2, 3],
  ["HSET hash #7 w", 2, 3],
  [`HMGET hash ${SCATTERED.join(" ")}`, 45, 3],
  [["SMISMEMBER", "set", ...listOf(100, item)], 110, 9],
  ["HGETALL hash", 400, 25],
  ["HSCAN hash 99999999999999 COUNT 300", 70, 10],
  ["ZSCAN zset 99999999999999 COUNT 300", 70, 10],
  ["ZINCRBY zset 1000 #7", 10, 11],
  [`ZADD zset NX CH ${listOf(30, (i) => `${i * 61} new${i}`).join(" ")}`, 90, 7],
  ["ZRANGE zset 100 400 REV", 45, 8],
  ["LRANGE list 1000 1300", 45, 6],
  ["LMOVE list list LEFT RIGHT", 8, 9],
  ["XREVRANGE stream 1500 - COUNT 300", 55, 15],
  ["XREADGROUP GROUP g c COUNT 50 STREAMS stream >", 20, 15],
  [["TRANSACT", bundle, "hash", "set"], 8, 7],
  ["HLEN hash", 0, 1],
];

for (const [command, pagesMax, roundsMax] of CASES) {
  const words = typeof command === "string" ? wordsOf(command) : command;
  test(`the pages of ${String(words[0])} are found, and nothing changes`, async (t) => {
    const { store, machine, preload, loaded, missed } = await coldReplica(t);
    const state = () => [machine.capture(), machine.writtenBytes, store.count("meta")];
    const before = state();
    const rounds = preload([words]);
    assert.deepEqual(state(), before);
    assert(!(run(machine, [words])[0] instanceof MinikeyError));
    assert.equal(missed.size, 0);
    assert(loaded.length <= pagesMax && rounds <= roundsMax, `${loaded.length} pages in ${rounds} rounds`);
  });
}

test("the commands of an entry share their rounds, also beside one that fails", async (t) => {
  const { preload, loaded } = await coldReplica(t);
  assert.equal(preload(["LPOP hash", ...SCATTERED.map((field) => `HSET hash ${field} w`)].map(wordsOf)), 3);
  assert(loaded.length > 25);
});

test("a search through all items is given up, and a heavy command is not begun", async (t) => {
  const { preload } = await coldReplica(t);
  assert(preload([wordsOf("LPOS list none")]) <= 25);
  assert.equal(preload([wordsOf("SRANDMEMBER.SEED set -100000 1")]), 1);
});

test("a range is loaded to its end while writes replace the pages that lead to it", async (t) => {
  const { machine, preload, missed } = await coldReplica(t);
  preload([wordsOf("LRANGE list 0 -1")], (round) => {
    if (round === 2)
      run(
        machine,
        listOf(40, (i) => wordsOf(`LSET list ${50 * i} #0`)),
      );
  });
  missed.clear();
  run(machine, [wordsOf("LRANGE list 0 -1")]);
  assert.equal(missed.size, 0);
});

test("it ends when the replica goes, or the key holds something else", async (t) => {
  const { machine, replica, preload } = await coldReplica(t);
  assert.equal(
    preload([wordsOf("HGETALL hash")], (round) => round === 3 && run(machine, [wordsOf("SET hash v")])),
    3,
  );
  const close = (round: number): void => {
    if (round === 2) replica.readable = undefined;
  };
  assert.equal(preload(["SMEMBERS set", "ZRANK zset #7"].map(wordsOf), close), 2);
});

test("a backup loads each page before it reads it, and has all items", async (t) => {
  const { store, machine, preloader, missed } = await coldReplica(t);
  store.onCheckpoint(() => machine.capture());
  const capture = new PartitionCapture({ machine, store }, systemClock(), 1, preloader);
  const target = await newMachine();
  let keys = 0;
  for (let number = 0, isLast = false; !isLast; number += 1) {
    const piece = await capture.read(number);
    for (const record of readBackupRecords(piece.records)) target.view.putCopy(record.key, record);
    keys += piece.count;
    isLast = piece.isLast;
  }
  assert.deepEqual([keys, missed.size], [5, 0]);
  const all = listOf(ITEMS, item).join(" ");
  const reads = [
    `HMGET hash ${all}`,
    `SMISMEMBER set ${all}`,
    `ZMSCORE zset ${all}`,
    "LRANGE list 0 -1",
    "XRANGE stream - +",
  ];
  for (const words of reads.map(wordsOf)) assert.deepEqual(encoded(target, words), encoded(machine, words));
});

test("a scan of large values is loaded as far as it will go", async (t) => {
  const values = listOf(600, (i) => ["HSET", "large", String(i), "v".repeat(20_000)]);
  const { preload, loaded } = await coldReplica(t, values);
  preload([wordsOf("HSCAN large 0 COUNT 10000")]);
  assert(loaded.length > 200 && loaded.length < 250, `${loaded.length} pages`);
});

test("it ends when its entry is applied", async (t) => {
  const { machine, preload } = await coldReplica(t);
  assert.equal(
    preload([wordsOf("HGETALL hash")], () => run(machine, [wordsOf("SET other v")])),
    2,
  );
});

test("items that are in memory hide none behind them", async (t) => {
  const { machine, preload, missed } = await coldReplica(t);
  const [some, more] = [40, 200].map((count) => [["HMGET", "hash", ...listOf(count, item)]]);
  preload(some);
  preload(more);
  run(machine, more);
  assert.equal(missed.size, 0);
});

test("when samples of the items lack nothing, the others have no runs", async (t) => {
  const { preload, preloader } = await coldReplica(t);
  preload([wordsOf("HGETALL hash")]);
  const looks = t.mock.method(preloader, "lacks").mock;
  preload([["HMGET", "hash", ...listOf(1_000, item)]]);
  assert(looks.callCount() < 100);
});
