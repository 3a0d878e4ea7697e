/** The walk knows the pages that the installed LMDB writes. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import * as fc from "fast-check";
import { listOf } from "../../../../src/core/lists.js";
import { COMPLETE_KEYS, loadLmdb } from "../../../../src/platform/lmdb/binding.js";
import { TreeWalk } from "../../../../src/platform/lmdb/preload/tree-walk.js";
import { makeTempDir } from "../../../support/temp-dir.js";

const PAGE_BYTES = 4_096;
const ALL = Number.POSITIVE_INFINITY;
/** Some begin with others. */
const KEYS = listOf(3_000, (i) => `\xe9${i}`).sort();
const isLarge = (key: string) => key.endsWith("00");
const valueOf = (key: string) => Buffer.from(`<${key}>`.padEnd(isLarge(key) ? 10 * PAGE_BYTES : 600, "."));

const path = makeTempDir({ after });
const lmdb = await loadLmdb();
const store = lmdb.open({
  path,
  noSubdir: false,
  encoding: "binary",
  keyEncoder: COMPLETE_KEYS,
  overlappingSync: false,
  pageSize: PAGE_BYTES,
});
after(() => store.close());

/** Returns the file. */
function commit(keys: readonly string[]): Buffer {
  store.transactionSync(() => {
    for (const key of keys) store.put(key, valueOf(key));
  });
  return readFileSync(join(path, "data.mdb"));
}

const FILE = commit(KEYS);

function walkOver(file: () => Buffer) {
  const reads: Buffer[] = [];
  const walk = new TreeWalk({
    read(target, at) {
      const read = file().subarray(at, at + target.length);
      reads.push(read);
      target.set(read);
    },
  });
  const hasRead = (key: string) => reads.some((read) => read.includes(valueOf(key)));
  const pages = () => Math.floor(reads.reduce((sum, { length }) => sum + length, 0) / PAGE_BYTES);
  return { walk, reads, hasRead, pages };
}

test("for a key it reads a page of each level, and a large value in one piece", () => {
  for (const key of KEYS) {
    const { walk, hasRead, pages } = walkOver(() => FILE);
    walk.readKey(key);
    assert.deepEqual([hasRead(key), pages()], [true, isLarge(key) ? 14 : 3], key);
  }
});

test("it reads no value for a missing key, and no more of one than is wanted", () => {
  const { walk, pages } = walkOver(() => FILE);
  walk.readKey("\xe9100!");
  assert.equal(pages(), 3);
  walk.readKey("\xe9100", 1);
  assert.equal(pages(), 4);
});

test("ranges follow each other without a gap, and neighbouring leaves are read at once", () => {
  for (const leaves of [2, 16]) {
    let runs = 0;
    for (let done = ""; done !== KEYS.at(-1); ) {
      const { walk, hasRead, reads } = walkOver(() => FILE);
      const from = done;
      const last = walk.readRange(`${from}\0`, leaves, ALL) ?? "";
      assert(last > from);
      assert(KEYS.filter((key) => key > from && key <= last).every(hasRead));
      runs += Number(reads.some(({ length }) => length === leaves * PAGE_BYTES));
      done = last;
    }
    assert(runs > 0);
  }
});

test("a range of keys leaves large values where they are", () => {
  const { walk, hasRead } = walkOver(() => FILE);
  walk.readRange("\xe91500", 2, 0);
  assert.deepEqual(["\xe91500", "\xe91501"].map(hasRead), [false, true]);
});

test("after a refresh it goes by the newer of the two meta pages", () => {
  let file = FILE;
  const { walk, hasRead } = walkOver(() => file);
  for (const key of ["a", "b", "c", "d"]) {
    file = commit([key]);
    walk.refresh();
    walk.readKey(key);
    assert(hasRead(key), key);
  }
});

test("it ends soon, whatever the pages have become meanwhile", () => {
  const damages = fc.array(
    fc.tuple(fc.oneof(fc.integer({ min: 18, max: 40 }), fc.nat(PAGE_BYTES - 1)), fc.nat(255)),
    { size: "large" },
  );
  fc.assert(
    fc.property(damages, fc.constantFrom(...KEYS), (damage, key) => {
      const file = Buffer.from(FILE);
      for (let page = 2 * PAGE_BYTES; page < file.length; page += PAGE_BYTES)
        for (const [at, byte] of damage) file[page + at] = byte;
      const { walk, reads } = walkOver(() => file);
      walk.readKey(key);
      walk.readRange(key, 16, ALL);
      assert(reads.length < 400);
    }),
  );
});
