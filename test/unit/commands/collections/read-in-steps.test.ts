/** What a read answers in steps is what it answers at once, to the byte. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { spanOf } from "../../../../src/collections/node.js";
import { Walk } from "../../../../src/collections/tree.js";
import { inParts } from "../../../../src/commands/collections/list-parts.js";
import { LongList, type Reply, type Slice } from "../../../../src/commands/reply.js";
import { COMMANDS } from "../../../../src/commands/table.js";
import { type Bytes, copyBytes } from "../../../../src/core/bytes.js";
import { listOf } from "../../../../src/core/lists.js";
import { atOnce } from "../../../../src/core/work.js";
import { copyReply } from "../../../../src/server/execute.js";
import { type Protocol, RespWriter } from "../../../../src/server/resp/replies/resp-writer.js";
import { apply, newMachine, readOf, type Words } from "../../node/partition/partition-fixture.js";

/** Two parts and a half. */
const SIZE = 2_560;
const LARGE = "x".repeat(100_000);

const machine = await newMachine();
const numbered = (i: number) => `${i}`.padStart(5, "0");
const all = (item: (i: number) => string[]) => listOf(SIZE, item).flat();
const FILLING: readonly Words[] = [
  ["HSET", "hash", ...all((i) => [`field ${i}`, `value ${i}`])],
  ["HSET", "pages", ...listOf(10, (i) => [`${i}`, LARGE]).flat()],
  ["HSET", "beside", "small", "s", "large", "l".repeat(900)],
  ["SADD", "set", ...all((i) => [`member ${i}`])],
  ["RPUSH", "list", ...all((i) => [i % 500 === 0 ? LARGE : `${i}`])],
  ["RPUSH", "same", ...all(() => ["x"])],
  ["ZADD", "board", ...all((i) => [`${i / 4}`, numbered(i)])],
  ["ZADD", "names", ...all((i) => ["0", numbered(i)])],
  ...listOf(SIZE, (i) => ["XADD", "log", `${i + 1}-0`, "a", `${i}`, "b", i % 999 === 0 ? LARGE : ""]),
  ["XADD", "short", "1-0", "a", "1"],
  ["SET", "text", "v"],
];
apply(machine, { session: 5, sequence: 1, commands: FILLING });

const READS = [
  "HGETALL hash",
  "HKEYS hash",
  "HVALS pages",
  "HGETALL none",
  "HMGET pages 9 none 0 1 2 3 3 4",
  "HMGET none a b",
  "SMEMBERS set",
  "LRANGE list 0 -1",
  "LRANGE list 7 2054",
  "LRANGE list 9 3",
  "LPOS list 2559",
  "LPOS list 1 RANK -1",
  "LPOS none 1",
  "LPOS same x COUNT 0",
  "ZRANGE board 0 -1 WITHSCORES",
  "ZRANGE board (500 3 BYSCORE REV LIMIT 5 1500",
  "ZRANGE none 0 -1",
  "ZREVRANGE board 3 -4",
  "ZRANGEBYSCORE board 2 +inf WITHSCORES LIMIT 10 -1",
  "ZREVRANGEBYSCORE board 600 (1",
  "ZRANGEBYLEX names (00010 [02400",
  "ZRANGEBYLEX board [00010 (02400",
  "ZREVRANGEBYLEX board [02400 -",
  "XRANGE log - +",
  "XRANGE log (5 2500 COUNT 2048",
  "XRANGE log 9 3",
  "XRANGE log - + COUNT 0",
  "XRANGE none - +",
  "XREVRANGE log 2500 (5",
  "XREVRANGE log + - COUNT 1025",
  "XREAD STREAMS short none log 0 0 3",
  "XREAD COUNT 1500 STREAMS log short 0 1",
  "XREAD STREAMS log $",
  ...["hash", "pages", "list", "board", "log", "short", "text", "none"].map((key) => `KV.GET ${key}`),
];

function stepsOf(line: string) {
  const { spec, args } = readOf(...line.split(" "));
  assert.ok(spec.readInSteps !== undefined);
  return spec.readInSteps(machine.view, args);
}

/** The memory of a page is used for something else after the step in which it was read. */
function readWithBriefPages(t: TestContext, line: string): Reply {
  const { pages } = machine.view;
  const read = pages.read.bind(pages);
  const lent: Bytes[] = [];
  const { mock } = t.mock.method(pages, "read", (page: number) => {
    const { bytes, start, end } = read(page);
    const copy = copyBytes(bytes, start, end);
    lent.push(copy);
    return spanOf(copy);
  });
  const spoil = () => {
    for (const bytes of lent.splice(0)) bytes.fill(0xff);
  };
  const reply = atOnce(stepsOf(line), spoil);
  spoil();
  mock.restore();
  return reply;
}

function encoded(reply: Reply, protocol: Protocol): string {
  const writer = new RespWriter(64);
  writer.write(reply, protocol);
  return writer.written.latin1Slice();
}

for (const line of READS) {
  test(line, (t) => {
    const { spec, args } = readOf(...line.split(" "));
    const [inSteps, inOne] = [readWithBriefPages(t, line), machine.read(spec, args, 0)];
    for (const protocol of [2, 3] as const)
      assert.ok(encoded(inSteps, protocol) === encoded(inOne, protocol), `RESP${protocol}`);
  });
}

test("LPOS goes on where it has paused, in both directions", () => {
  let pauses = 0;
  const positions = (options: string) =>
    atOnce(stepsOf(`LPOS same x COUNT 0 ${options}`), () => (pauses += 1));
  assert.deepEqual(
    positions("RANK 3 MAXLEN 2500"),
    listOf(2_498, (i) => 2 + i),
  );
  assert.deepEqual(
    positions("RANK -1"),
    listOf(SIZE, (i) => SIZE - 1 - i),
  );
  assert.equal(pauses, 4);
});

test("these are all commands that can be read in steps", () => {
  const names = COMMANDS.specs.filter((spec) => spec.readInSteps !== undefined).map(({ name }) => name);
  assert.deepEqual(new Set(names), new Set(READS.map((line) => line.split(" ")[0])));
});

test("a step ends after a thousand items, or a quarter of a megabyte, shown or not", (t) => {
  const { mock } = t.mock.method(Walk.prototype, "advance");
  const mostInAStep = (line: string): number => {
    const counts: number[] = [];
    atOnce(stepsOf(line), () => {
      counts.push(mock.callCount());
      mock.resetCalls();
    });
    mock.resetCalls();
    return Math.max(...counts);
  };
  for (const line of ["SMEMBERS set", "ZRANGE board 0 -1", "XRANGE log - +", "XREAD STREAMS log 0"])
    assert.ok(Math.abs(mostInAStep(line) - 1_024) < 8, line);
  assert.equal(mostInAStep("HKEYS pages"), 3);
  assert.equal(
    [...stepsOf("KV.GET pages")].length,
    2 * 5,
    "each part is read, and then joined to the others",
  );
});

test("the items of parts can be had in any order", () => {
  const parts = [[0, 1], [2], [3, 4, 5], []].map((items) => new LongList(items.length, 0, (i) => items[i]));
  const list = atOnce(inParts(() => parts.shift()!));
  assert.deepEqual([5, 0, 3, 2, 2, 1, 4].map(list.itemAt), [5, 0, 3, 2, 2, 1, 4]);
});

test("parts of more than 1 GiB together are refused", () => {
  let count = 0;
  const nextPart = () => new LongList((count += 1) > 9 ? 0 : 1, 512 * 1024 * 1024, () => null);
  assert.throws(() => atOnce(inParts(nextPart)), { code: "VALUE_TOO_LARGE" });
  assert.equal(count, 3);
});

test("whoever keeps a value copies a stored one, but no collection that steps have put together", () => {
  const isCopied = (key: string): boolean => {
    const [, , , value] = atOnce(stepsOf(`KV.GET ${key}`)) as Reply[];
    return copyReply(value, false) !== value;
  };
  assert.deepEqual(["text", "hash"].map(isCopied), [true, false]);
});

test("HMGET reads a quarter of a megabyte a step, and each large page once, also where it finds nothing", (t) => {
  assert.equal([...stepsOf("HMGET pages 0 1 2 3 4 5 6 7 8")].length, 3);
  const reads = t.mock.method(machine.view.pages, "read").mock;
  const steps = [...stepsOf(`HMGET pages ${listOf(1_000, (i) => `none${i}`).join(" ")}`)].length;
  assert.ok(steps >= 3 && reads.callCount() <= 10, `${reads.callCount()} pages in ${steps} steps`);
});

test("HMGET in steps keeps no page alive for a small part of it", () => {
  const found = atOnce(stepsOf("HMGET beside small")) as LongList;
  assert.equal((found.itemAt(0) as Slice).bytes.length, 1);
});

test("HMGET in steps is refused at the limit of a reply", () => {
  const line = `HMGET pages${" 0".repeat(2_700)}`;
  assert.throws(() => atOnce(stepsOf(line)), /more than 256 MiB/);
});
