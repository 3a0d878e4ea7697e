/** What a command costs hardly grows with its collection: counted in pages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EditableTree } from "../../../../src/collections/editable-tree.js";
import { listOf } from "../../../../src/core/lists.js";
import { systemClock } from "../../../../src/platform/clock.js";
import { argsOf } from "../../../support/commands.js";
import { MemoryDatabase } from "../../../support/memory-database.js";
import { MemoryPages } from "../../../support/memory-pages.js";

const SIZE = 50_000;
/** Of hundreds. A new score takes three ways of up to three pages, each as it was and as it is. */
const PAGES_MAX = 18;

const KINDS: Record<string, { readonly item: (i: number) => string; readonly commands: readonly string[] }> =
  {
    HSET: { item: (i) => `f${i} v`, commands: ["HSET k new v", "HGET k f7", "HLEN k"] },
    SADD: { item: (i) => `m${i}`, commands: ["SADD k new", "SISMEMBER k m7", "SREM k m7"] },
    ZADD: {
      item: (i) => `${i} m${i}`,
      commands: ["ZADD k 9 m25000", "ZRANK k m40000", "ZRANGE k 30000 30009"],
    },
    RPUSH: { item: (i) => `element${i}`, commands: ["LPUSH k new", "LPOP k", "LINDEX k -3"] },
    XADD: { item: (i) => `${i + 1} f v`, commands: ["XADD k * f v", "XRANGE k 25000 + COUNT 10"] },
  };

for (const [adding, { item, commands }] of Object.entries(KINDS)) {
  test(`${commands.join(", ")} touch a few pages of ${SIZE} items`, (t) => {
    const database = new MemoryDatabase({ clock: systemClock() });
    const run = (line: string) => database.execute(argsOf(...line.split(" ")));
    const count = adding === "XADD" ? 1 : 1_000;
    for (let from = 0; from < SIZE; from += count) {
      run(`${adding} k ${listOf(count, (i) => item(from + i)).join(" ")}`);
    }
    const mocks = (["read", "peek", "write"] as const).map(
      (name) => t.mock.method(MemoryPages.prototype, name).mock,
    );
    for (const line of commands) {
      for (const mock of mocks) mock.resetCalls();
      assert.ok(!(run(line) instanceof Error), line);
      const pages = new Set(mocks.flatMap(({ calls }) => calls.map(({ arguments: [page] }) => page)));
      assert.ok(pages.size <= PAGES_MAX, `${line}: ${pages.size} pages`);
    }
  });
}

const LARGE = "x".repeat(100_000);
const ABSENT = listOf(200, (i) => `absent${i}`);

for (const [removing, absent, ...additions] of [
  ["XDEL", listOf(200, (i) => `${i % 2 === 0 ? 2 : 6}-${i}`), `XADD k 1 f ${LARGE}`, `XADD k 5 f ${LARGE}`],
  ["SREM", ABSENT, `SADD k a${LARGE} b${LARGE} c${LARGE}`],
  ["HDEL", ABSENT, `HSET k a ${LARGE} b ${LARGE} c ${LARGE}`],
  ["ZREM", ABSENT, `ZADD k 1 a${LARGE} 2 b${LARGE} 3 c${LARGE}`],
] as const) {
  test(`${removing} of many that are absent reads no large item again and again`, (t) => {
    const database = new MemoryDatabase({ clock: systemClock() });
    for (const line of additions) database.execute(argsOf(...line.split(" ")));
    const reads = t.mock.method(MemoryPages.prototype, "read").mock;
    assert.equal(database.execute(argsOf(removing, "k", ...absent)), 0);
    const large = reads.calls.filter(({ result }) => result!.end > LARGE.length);
    assert.ok(large.length <= 4, `${large.length} reads of large pages`);
  });
}

test("a collection of one large item is not built anew by a write", (t) => {
  const database = new MemoryDatabase({ clock: systemClock() });
  const run = (line: string) => database.execute(argsOf(...line.split(" ")));
  for (const line of ["SADD s", "HSET h f", "ZADD z 1", "RPUSH l"]) run(`${line} ${LARGE}`);
  const builds = t.mock.method(EditableTree.prototype, "appending").mock;
  for (const line of ["SREM s q", "HDEL h q", "ZREM z q", "LREM l 1 q"]) assert.equal(run(line), 0, line);
  assert.equal(builds.callCount(), 0);
});
