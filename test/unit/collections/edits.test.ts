/** Whatever commands do to a collection, the edits that are found make a copy of the earlier version into the later one. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../sim/world/random.js";
import { applyEdits, findEdits } from "../../../src/collections/edits.js";
import { Cursor, copyOfSpan, LEVEL_BYTES, type NodeBytes } from "../../../src/collections/node.js";
import { buildRecord, itemsOfWhole, rootsOf, SHAPES, wholeOf } from "../../../src/collections/record.js";
import { readScore, SCORE_BYTES, SortedSet } from "../../../src/collections/sorted-set.js";
import type { PageReader } from "../../../src/collections/tree.js";
import type { CollectionType } from "../../../src/core/value-types.js";
import { apply, newMachine, type Words } from "../node/partition/partition-fixture.js";

const SEEDS = 2;
const ROUNDS = 40;
const NAMES = 600;
const SCORES = ["0", "-0", "inf", "-inf", "1", "-1", "1e-320", "2.5"];

/** Some have a page of their own. */
const nameOf = (i: number): string => `${i}`.padEnd(i % 53 === 0 ? 1_500 : i % 60);

type Changes = (key: string, random: SeededRandom, name: () => string) => { add: Words; others: Words[] };

const CHANGES: Readonly<Record<CollectionType, Changes>> = {
  hash: (key, _, name) => ({ add: ["HSET", key, name(), name()], others: [["HDEL", key, name(), name()]] }),
  set: (key, _, name) => ({ add: ["SADD", key, name()], others: [["SREM", key, name(), name()]] }),
  list: (key, random, name) => ({
    add: [random.pick(["LPUSH", "RPUSH"]), key, name()],
    others: [
      ["LINSERT", key, "AFTER", name(), name()],
      ["LREM", key, "0", name()],
      ["LSET", key, `${random.below(NAMES)}`, name()],
      ["LMOVE", key, key, "LEFT", "RIGHT"],
      ["LTRIM", key, `${random.below(30)}`, `${-1 - random.below(30)}`],
    ],
  }),
  zset: (key, random, name) => ({
    add: ["ZADD", key, random.chance(0.3) ? random.pick(SCORES) : `${random.below(99) - 50}`, name()],
    others: [
      ["ZREM", key, name()],
      ["ZINCRBY", key, `${random.below(21) - 10}`, name()],
      ["ZREMRANGEBYRANK", key, `${random.below(NAMES)}`, `${random.below(NAMES)}`],
    ],
  }),
  stream: (key, random, name) => ({
    add: ["XADD", key, "*", "field", name()],
    others: [
      ["XGROUP", "CREATE", key, `g${random.below(2)}`, "0"],
      ["XGROUP", "DELCONSUMER", key, "g0", "c0"],
      ["XGROUP", "DESTROY", key, "g1"],
      [
        "XREADGROUP",
        "GROUP",
        `g${random.below(2)}`,
        `c${random.below(3)}`,
        "COUNT",
        "9",
        "STREAMS",
        key,
        ">",
      ],
      ["XAUTOCLAIM", key, "g0", "c1", "0", "0", "COUNT", "5"],
      ["XTRIM", key, "MAXLEN", `${random.below(NAMES)}`],
    ],
  }),
};

function pickCommand(type: CollectionType, random: SeededRandom): Words {
  const key = random.chance(0.8) ? "key" : "other";
  const { add, others } = CHANGES[type](key, random, () => nameOf(random.below(NAMES)));
  if (random.chance(0.998)) return random.chance(0.9) ? add : random.pick(others);
  return random.pick<Words>([
    ["RENAME", "other", "key"],
    ["RENAME", "key", "other"],
    ["COPY", "other", "key", "REPLACE"],
    ["COPY", "key", "other", "REPLACE"],
    ["DEL", "key"],
  ]);
}

/** In an order that does not depend on the pages. Each member of a sorted set must be in its second tree, and no other. */
function itemsOf(type: CollectionType, record: NodeBytes, pages: PageReader): string[] {
  const { bytes, start, end } = copyOfSpan(wholeOf(type, record, pages));
  const set = type === "zset" ? SortedSet.read(rootsOf(record), pages) : undefined;
  const items: string[] = [];
  const cursor = new Cursor();
  for (let at = start + LEVEL_BYTES; at < end; at = cursor.next) {
    cursor.readItem(bytes, at, SHAPES[type]);
    items.push(bytes.latin1Slice(at, cursor.next));
    const member = { bytes, start: cursor.keyStart + SCORE_BYTES, end: cursor.keyEnd };
    if (set !== undefined) assert.equal(set.scoreOf(member), readScore(bytes, cursor.keyStart));
  }
  assert.equal(set?.index?.size ?? items.length, items.length);
  return SHAPES[type].isHashed ? items.sort() : items;
}

async function followChanges(type: CollectionType, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const source = await newMachine();
  const { pages } = source.view;
  const copyPages = (await newMachine()).view.pages;
  pages.keep();
  let last: { record: NodeBytes; pagesMade: number; copy: NodeBytes } | undefined;
  for (let round = 1; round <= ROUNDS; round += 1) {
    const commands = Array.from({ length: random.pick([1, 5, 30, 300]) }, () => pickCommand(type, random));
    apply(source, { session: round, sequence: 1, timeMs: round, commands });
    const entry = source.view.peek("key");
    if (entry === undefined) continue;
    const record = copyOfSpan(entry);
    let copy = last?.copy ?? buildRecord(type, itemsOfWhole(wholeOf(type, record, pages)), copyPages);
    const edits =
      last === undefined ? [] : [...findEdits(type, last, record, pages)].flatMap((edit) => edit ?? []);
    while (edits.length > 0) copy = applyEdits(type, copy, edits.splice(0, 1 + random.below(50)), copyPages);
    assert.deepEqual(
      itemsOf(type, copy, copyPages),
      itemsOf(type, record, pages),
      `seed ${seed}, round ${round}`,
    );
    last = { record, pagesMade: pages.made, copy };
  }
}

for (const type of ["hash", "list", "set", "zset", "stream"] as const) {
  test(`edits, in parts of any size, make a copy of a ${type} follow it`, async () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) await followChanges(type, seed);
  });
}
