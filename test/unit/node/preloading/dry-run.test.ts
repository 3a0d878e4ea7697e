/** The pages of collections are loaded before they are read, and hardly any others (docs/adr/0053). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { readBackupRecords } from "../../../../src/codec/backup-records.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { isLeaf } from "../../../../src/collections/node.js";
import { ITEM_BYTES_MAX } from "../../../../src/commands/read-size.js";
import { encodeReply } from "../../../../src/commands/reply-encoding.js";
import { asBytes } from "../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../src/core/errors.js";
import { listOf } from "../../../../src/core/lists.js";
import { PartitionCapture } from "../../../../src/node/backup/partition-capture.js";
import type { PartitionMachine } from "../../../../src/node/partition/partition-machine.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { encodeWords, newMachine, type Words } from "../partition/partition-fixture.js";
import { coldReplica, ITEMS, item, run, wordsOf } from "./cold-replica.js";

function encoded(machine: PartitionMachine, words: Words) {
  const writer = new ByteWriter();
  encodeReply(writer, run(machine, [words])[0]);
  return writer.toBytes();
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
  test(`the pages of ${String(words[0])} are found, and nothing changes`, async () => {
    const { store, machine, preload, loaded, missed } = await coldReplica();
    const state = () => [machine.capture(), machine.writtenBytes, store.count("meta")];
    const before = state();
    const rounds = preload([words]);
    assert.deepEqual(state(), before);
    assert(!(run(machine, [words])[0] instanceof MinikeyError));
    assert.equal(missed.size, 0);
    assert(loaded.length <= pagesMax && rounds <= roundsMax, `${loaded.length} pages in ${rounds} rounds`);
  });
}

test("the commands of an entry share their rounds, also beside one that fails", async () => {
  const { preload, loaded } = await coldReplica();
  assert.equal(preload(["LPOP hash", ...SCATTERED.map((field) => `HSET hash ${field} w`)].map(wordsOf)), 3);
  assert(loaded.length > 25);
});

test("a search through all items is given up, and a heavy command is not begun", async () => {
  const { preload } = await coldReplica();
  assert(preload([wordsOf("LPOS list none")]) <= 25);
  assert.equal(preload([wordsOf("SRANDMEMBER.SEED set -100000 1")]), 1);
});

test("a range is loaded to its end while writes replace the pages that lead to it", async () => {
  const { machine, preload, missed } = await coldReplica();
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

test("it ends when the replica goes, or the key holds something else", async () => {
  const { machine, replica, preload } = await coldReplica();
  assert.equal(
    preload([wordsOf("HGETALL hash")], (round) => round === 3 && run(machine, [wordsOf("SET hash v")])),
    3,
  );
  const close = (round: number): void => {
    if (round === 2) replica.readable = undefined;
  };
  assert.equal(preload(["SMEMBERS set", "ZRANK zset #7"].map(wordsOf), close), 2);
});

test("a backup loads each page before it reads it, and has all items", async () => {
  const { store, machine, preloader, missed } = await coldReplica();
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

test("a scan of large values is loaded as far as it will go", async () => {
  const values = listOf(600, (i) => ["HSET", "large", String(i), "v".repeat(20_000)]);
  const { preload, loaded } = await coldReplica(values);
  preload([wordsOf("HSCAN large 0 COUNT 10000")]);
  assert(loaded.length > 200 && loaded.length < 250, `${loaded.length} pages`);
});

test("it ends when its entry is applied", async () => {
  const { machine, preload } = await coldReplica();
  assert.equal(
    preload([wordsOf("HGETALL hash")], () => run(machine, [wordsOf("SET other v")])),
    2,
  );
});

test("items that are in memory hide none behind them", async () => {
  const { machine, preload, missed } = await coldReplica();
  const [some, more] = [40, 200].map((count) => [["HMGET", "hash", ...listOf(count, item)]]);
  preload(some);
  preload(more);
  run(machine, more);
  assert.equal(missed.size, 0);
});

test("when samples of the items lack nothing, the others have no runs", async (t) => {
  const { preload, preloader } = await coldReplica();
  preload([wordsOf("HGETALL hash")]);
  const looks = t.mock.method(preloader, "lacks").mock;
  preload([["HMGET", "hash", ...listOf(1_000, item)]]);
  assert(looks.callCount() < 100);
});

test("a range is loaded no further than a reply may go", async (t) => {
  const { machine, preload, loaded } = await coldReplica();
  const { pages } = machine.view;
  const glance = pages.glance.bind(pages);
  t.mock.method(pages, "glance", (page: number) => {
    const node = glance(page);
    return node && isLeaf(node) ? { ...node, end: node.start + ITEM_BYTES_MAX / 100 } : node;
  });
  preload([wordsOf("HGETALL hash")]);
  assert(loaded.length > 100 && loaded.length < 200, `${loaded.length} pages`);
});
