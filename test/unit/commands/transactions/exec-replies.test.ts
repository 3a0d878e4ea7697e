/** Of a transaction with many ranges or values, the later replies are packed. Nothing tells that but the time they take. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NOTHING_WATCHED, transactionWords } from "../../../../sim/workloads/transfers.js";
import { ByteWriter } from "../../../../src/codec/byte-writer.js";
import { packed } from "../../../../src/commands/packed-list.js";
import { inForm, LongList, ProtocolReply, type Reply, Slice } from "../../../../src/commands/reply.js";
import { encodeReply, replyBytesOf, valueBytesOf } from "../../../../src/commands/reply-encoding.js";
import { runCommand } from "../../../../src/commands/run.js";
import { isSentInParts } from "../../../../src/commands/sent-in-parts.js";
import { specOf } from "../../../../src/commands/table.js";
import { makeArgs } from "../../../../src/commands/types.js";
import { weightOn } from "../../../../src/commands/weight.js";
import { latin1ToBytes } from "../../../../src/core/bytes.js";
import { listOf } from "../../../../src/core/lists.js";
import { retainReply } from "../../../../src/node/partition/retain-reply.js";
import { LongReply } from "../../../../src/server/resp/replies/long-reply.js";
import { estimateReplyBytes } from "../../../../src/server/resp/replies/reply-size.js";
import { type Protocol, RespWriter } from "../../../../src/server/resp/replies/resp-writer.js";
import { MemoryView } from "../../../support/memory-view.js";

const SIZE = 300;
const view = new MemoryView();

function commandOf(words: readonly string[]) {
  const args = makeArgs(words);
  return { spec: specOf(args) ?? assert.fail(), args };
}

function run(words: readonly string[]): Reply {
  const { spec, args } = commandOf(words);
  return runCommand(spec, view, args);
}

const multi = (lines: readonly string[]) =>
  transactionWords(
    lines.map((line) => line.split(" ")),
    NOTHING_WATCHED,
  );

function weightOf(line: string): number {
  const { spec, args } = commandOf(multi([line]));
  return weightOn(view, spec, args) - line.split(" ").length;
}

const ITEMS = listOf(SIZE, (i) => `item${i}`);
run(["RPUSH", "list", ...ITEMS]);
run(["SADD", "set", ...ITEMS]);
run(["HSET", "hash", ...ITEMS.flatMap((item) => [item, "value"])]);
run(["ZADD", "board", ...ITEMS.flatMap((item, i) => [`${i / 4}`, item])]);
for (const [i, item] of ITEMS.entries()) run(["XADD", "stream", `${i + 1}-0`, "field", item]);

/** Each with its items; an entry of a stream counts twice. */
const RANGES = {
  "LRANGE list 0 -1": 300,
  "LRANGE list 10 49": 40,
  "SMEMBERS set": 300,
  "HGETALL hash": 300,
  "ZRANGE board 0 -1 WITHSCORES": 300,
  "ZRANGEBYSCORE board (10 20": 40,
  "ZREVRANGEBYSCORE board +inf -inf LIMIT 290 50": 10,
  "SSCAN set 0 COUNT 1000": 300,
  "HSCAN hash 0 MATCH item* COUNT 20": 20,
  "ZSCAN board 0": 10,
  "XRANGE stream - +": 600,
  "XREVRANGE stream 100 (80": 40,
  "XRANGE stream 7 + COUNT 10": 20,
  "XREAD COUNT 60 STREAMS stream stream 0 290": 140,
};

function encoded(reply: Reply): string {
  const writer = new ByteWriter();
  encodeReply(writer, reply);
  return writer.toBytes().latin1Slice();
}

function sent(reply: Reply, protocol: Protocol): { text: string; parts: number } {
  const [writer, long] = [new RespWriter(64), LongReply.of(reply, protocol)];
  let parts = 1;
  if (long === undefined) writer.write(reply, protocol);
  else while (!long.writePart(writer)) parts += 1;
  return { text: writer.written.latin1Slice(), parts };
}

for (const [line, items] of Object.entries(RANGES)) {
  test(`${line} weighs by its range`, () => {
    assert.equal(weightOf(line), items / 8);
  });

  test(`packed, its reply is stored, counted and sent alike: ${line}`, () => {
    const reply = run(line.split(" "));
    const factsOf = (form: Reply) => [
      encoded(form),
      [0, 64].flatMap((itemBytes) => [valueBytesOf(form, itemBytes), replyBytesOf(form, itemBytes)]),
      [sent(form, 2).text, sent(form, 3).text],
    ];
    assert.ok(isSentInParts(packed(reply)));
    assert.deepEqual(factsOf(packed(reply)), factsOf(reply));
  });
}

test("a range weighs nothing that is empty or refused", () => {
  const lines = [
    "LRANGE list 9 2",
    "LRANGE none 0 -1",
    "LRANGE hash 0 -1",
    "XRANGE stream 9 2",
    "ZRANGE board 9 2",
  ];
  for (const line of lines) assert.equal(weightOf(line), 0, line);
});

test("a packed list has memory of its own, and gives its items in any order", () => {
  const bytes = latin1ToBytes("abcde");
  const list = packed(listOf(5, (i) => new Slice(bytes, i, i + 1)));
  bytes.fill(0);
  assert.ok(list instanceof LongList);
  const texts = [3, 3, 0, 4, 1].map((i) => sent(list.itemAt(i), 2).text);
  assert.deepEqual(
    texts,
    ["d", "d", "a", "e", "b"].map((text) => `$1\r\n${text}\r\n`),
  );
});

test("its items may be as deep as a script makes them", () => {
  const deep = listOf(100, String).reduce<Reply>((inner) => [inner], 1);
  const reply = listOf(4, () => deep);
  assert.equal(sent(packed(reply), 2).text, sent(reply, 2).text);
});

test("texts count alike in pairs, which have two forms, and towards what a connection has unsent", () => {
  const texts = listOf(4, () => "x".repeat(1_000));
  const pairs = inForm(texts, "pairs");
  assert.equal(replyBytesOf(packed(pairs), 64), replyBytesOf(pairs, 64));
  assert.equal(estimateReplyBytes(packed(texts)), estimateReplyBytes(texts));
});

test("two forms of a reply that differ in more than pairs stay as they are", () => {
  const reply = new ProtocolReply(
    [1, 2, 3, 4],
    [
      [1, 2],
      [3, 5],
    ],
  );
  assert.equal(packed(reply), reply);
});

test("the replies to a few ranges are sent at once", () => {
  assert.equal(isSentInParts(run(multi(Object.keys(RANGES)))), false);
});

for (const protocol of [2, 3] as const) {
  test(`those to many are sent in a few parts in RESP${protocol}, though the last is a number`, () => {
    const lines = [...listOf(20, () => Object.keys(RANGES)).flat(), "LLEN list"];
    const each = lines.map((line) => run(line.split(" ")));
    const { text, parts } = sent(run(multi(lines)), protocol);
    assert.ok(text === sent(each, protocol).text);
    assert.ok(parts >= 7 && parts <= 14, `${parts} parts`);
  });
}

const VALUES = listOf(40, (i) => `${i}:`.padEnd(i % 2 === 0 ? 100_000 : 10, "v"));
for (const [i, value] of VALUES.entries()) run(["SET", `value${i}`, value]);
run(["JSON.SET", "document", "$", JSON.stringify(VALUES[0])]);

for (const [what, lineAt] of Object.entries({
  GETs: (i: number) => `GET value${i}`,
  "short MGETs": (i: number) => `MGET value${i} none`,
  "long MGETs": (i: number) => `MGET none none value${i} none`,
  "JSON.GETs": (i: number) => (i % 2 === 0 ? "JSON.GET document" : "TYPE document"),
})) {
  test(`the values of ${what} are sent in parts, also when the reply is kept first`, () => {
    const lines = VALUES.map((_, i) => lineAt(i));
    const each = lines.map((line) => run(line.split(" ")));
    const { text, parts } = sent(retainReply(run(multi(lines))), 2);
    assert.ok(text === sent(each, 2).text);
    assert.equal(parts, 4);
  });
}

test("a deferred value has memory of its own, and is not copied again to be kept", () => {
  const bytes = latin1ToBytes("v".repeat(1_000));
  const value = packed(new Slice(bytes, 0, 300));
  bytes.fill(0);
  assert.equal(sent(value, 2).text, `$300\r\n${"v".repeat(300)}\r\n`);
  assert.equal(retainReply(value), value);
  assert.equal((retainReply([value, new Slice(bytes, 0, 1)]) as Reply[])[0], value);
});
