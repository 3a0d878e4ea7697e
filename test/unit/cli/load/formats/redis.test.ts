import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { decompressLzf } from "../../../../../src/codec/lzf.js";
import { latin1ToBytes } from "../../../../../src/core/bytes.js";
import { readInput } from "../read-input.js";
import { SNAPSHOT } from "../redis-snapshot.js";

/** `SNAPSHOT` without the long text, with a sorted set, two kinds of sets, and a stream that a group has read of. */
const MORE_TYPES = gunzipSync(
  Buffer.from(
    "H4sIAH6GKmsCAwtydfEMNjAwNPjFWZSaklmsW5ZaxGauZ6BnaPqLCyKSlFlSfMDhF2tySWZu6qG6Nq3sXxylxakpurmpuYccJMQZfnEk5qfp" +
      "JiUWpx5g+Mfwm5ORianYiJExUZCxip+fgYGBiaExkanZUM+U5b8QS05mcQkjEy8vTLwxien/H4Ybh3V2MwOFWHNSgcYwVggzAVUJMDAwLpon" +
      "G/2QAQpkZYEEFwMjIxAxAvUyMDIBmQyMQDNYGP8zNsLVNyLpBCpNR/CBetEM9Y6RnbeIEawuGc5GV8TAlleam5RadPD4eQGWjMTiDJgH0pga" +
      "y5j+czMW8zCBBUB6gSRLSWpFCVvG4ZU5Ofn/mH8DzWPNL8lILWLJzFMw/v+86ZlBqNJTSQBhu+ekfQEAAA==",
    "base64",
  ),
);
const RECORDS = [
  "string number = -12345",
  `string long = ${"abcabcabc".repeat(12)}`,
  "string text = héllo",
  "string lease = x, until 4102444800000",
  "string other = in 3, database 3",
  'hash hash = {"f":"v"}',
  'list list = ["a","b"]',
];

const command = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`;

test("a snapshot's values are read with expiry and database", async () => {
  for (const chunkBytes of [Number.POSITIVE_INFINITY, 1, 10]) {
    const { format, records, bad } = await readInput(SNAPSHOT, {}, chunkBytes);
    assert.equal(format, "rdb");
    assert.deepEqual([...records].toSorted(), RECORDS.toSorted());
    assert.deepEqual(bad, []);
  }
});

test("values of every type are read", async () => {
  const { records, bad } = await readInput(MORE_TYPES, {}, 3);
  const isStream = (record: string): boolean => record.startsWith("stream ");
  // Its entry, and then its facts, its group, a consumer and a pending entry, the last two with two items each.
  assert.match(
    records.filter(isStream).join(),
    /^stream st = \[\["1797949053921-0","a","b"\](?:,\["",[^\]]+\]){6}\]$/,
  );
  assert.deepEqual(
    records.filter((record) => !isStream(record)).toSorted(),
    [
      ...RECORDS.filter((record) => !record.startsWith("string long")),
      'set s = ["1","2"]',
      'set s2 = ["a"]',
      'zset z = [["a",1.5]]',
    ].toSorted(),
  );
  assert.deepEqual(bad, []);
});

/** A snapshot with one key `k`, of a type by its number, without a checksum. */
const snapshotOf = (type: number, ...value: readonly (number | string)[]): Buffer =>
  Buffer.concat([
    Buffer.from("REDIS0009"),
    Buffer.from([type, 1, 0x6b]),
    ...value.map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : Buffer.from([part]))),
    Buffer.from([0xff, 0, 0, 0, 0, 0, 0, 0, 0]),
  ]);
const lengthened = (packed: string): string => String.fromCharCode(packed.length) + packed;

test("the layouts of older releases are read", async () => {
  // "ab", 5, -2, 300, 70000, -5000000000
  const ziplist = lengthened(
    `${"\0".repeat(10)}\0\x02ab\x04\xf6\x02\xfe\xfe\x03\xc0\x2c\x01\x04\xf0\x70\x11\x01\x05\xe0\x00\x0e\xfa\xd5\xfe\xff\xff\xff\xff`,
  );
  const pair = lengthened(`${"\0".repeat(10)}\0\x01m\x03\x031.5\xff`);
  const expected: readonly (readonly [Buffer, string])[] = [
    [snapshotOf(10, ziplist), 'list k = ["ab","5","-2","300","70000","-5000000000"]'],
    [snapshotOf(14, 1, ziplist), 'list k = ["ab","5","-2","300","70000","-5000000000"]'],
    [snapshotOf(13, pair), 'hash k = {"m":"1.5"}'],
    [snapshotOf(12, pair), 'zset k = [["m",1.5]]'],
    [snapshotOf(9, lengthened("\x02\x01a\x01\x00b\x02cd\x01\x02e\0\0\xff")), 'hash k = {"a":"b","cd":"e"}'],
    [
      snapshotOf(3, 3, 1, "a", 3, "0.5", 1, "b", 254, 1, "c", 255),
      'zset k = [["a",0.5],["b","inf"],["c","-inf"]]',
    ],
    [snapshotOf(2, 1, 1, "a"), 'set k = ["a"]'],
  ];
  for (const [snapshot, record] of expected) {
    const { records, bad } = await readInput(snapshot);
    assert.deepEqual([records, bad], [[record], []]);
  }
  for (const type of [9, 10, 11, 12, 13, 16, 17, 20]) {
    for (const cut of ["", "\x01", pair.slice(1, 13), ziplist.slice(1, -1), "\xf0".repeat(12)]) {
      const { records, bad } = await readInput(snapshotOf(type, lengthened(cut)));
      assert.deepEqual(records, [], `${type}: ${cut}`);
      assert.match(bad.join(), /it is damaged/);
    }
  }
});

/** A stream without entries, with a group `g` whose consumer `c` has the entry 0-1 pending. */
function streamSnapshot(type: 15 | 19 | 21, claimed = 1): Buffer {
  const rawId = (sequence: number): string => String.fromCharCode(sequence).padStart(16, "\0");
  const time = `\x07${"\0".repeat(7)}`;
  const [facts, read] = type === 15 ? ["", ""] : ["\0".repeat(5), `\x81${"\xff".repeat(8)}`];
  const group = [1, "g", 0, 1, read, 1, rawId(1), time, 3];
  const consumer = [1, "c", time, type === 21 ? time : "", 1, rawId(claimed)];
  return snapshotOf(type, 0, 0, 0, 1, facts, 1, ...group, 1, ...consumer);
}

test("a stream is the same in the layouts of Redis 5, 7.0 and 7.2", async () => {
  const { records, bad } = await readInput(streamSnapshot(19));
  assert.deepEqual([records.length, bad], [1, []]);
  for (const type of [15, 21] as const)
    assert.deepEqual((await readInput(streamSnapshot(type))).records, records);
});

test("a stream whose consumer or node does not fit is damaged", async () => {
  const master = lengthened("\0".repeat(16));
  const listpack = (...numbers: number[]): string =>
    lengthened(`${"\0".repeat(6)}${numbers.map((n) => `${String.fromCharCode(n)}\x01`).join("")}\xff`);
  for (const snapshot of [
    streamSnapshot(19, 2),
    snapshotOf(19, 1, lengthened("short"), listpack(0, 0, 0, 0)),
    snapshotOf(19, 1, master, listpack(1, 0, 100)),
    snapshotOf(19, 1, master, listpack(1, 0, 1, 5, 0, 2, 0, 0)),
  ]) {
    const { records, bad } = await readInput(snapshot);
    assert.deepEqual(records, []);
    assert.match(bad.join(), /it is damaged: a stream is none/);
  }
});

test("a snapshot that is damaged, cut off or of a later format says so", async () => {
  const damaged = Buffer.from(SNAPSHOT);
  damaged[SNAPSHOT.indexOf("in 3")] ^= 1;
  const later = Buffer.from(SNAPSHOT);
  later.write("0099", 5);
  for (const [content, reason] of [
    [damaged, /it is damaged: its checksum is wrong; nothing behind it was read$/],
    [SNAPSHOT.subarray(0, 150), /it is cut off; /],
    [later, /it is in a format that is not known \(0099\)/],
  ] as const) {
    assert.match((await readInput(content)).bad.at(-1) ?? "", reason);
  }
});

test("an append-only file is its commands, behind a snapshot or not", async () => {
  const commands = [
    command("SELECT", "0"),
    "#TS:1700000000\r\n",
    command("SET", "k", "é\r\n"),
    command("INCR", "n"),
  ];
  const expected = ["command SELECT 0", "command SET k é\r\n", "command INCR n"];
  for (const chunkBytes of [Number.POSITIVE_INFINITY, 1, 7]) {
    const alone = await readInput(commands.join(""), {}, chunkBytes);
    assert.deepEqual([alone.format, alone.records, alone.bad], ["aof", expected, []]);
    const both = await readInput(Buffer.concat([SNAPSHOT, Buffer.from(commands.join(""))]), {}, chunkBytes);
    assert.deepEqual(both.records.slice(RECORDS.length), expected);
  }
  const cut = await readInput(commands.join("").slice(0, -3));
  assert.deepEqual(cut.bad, ["3: the file ends inside a command; nothing behind it was read"]);
  const broken = await readInput(`${commands[0]}SET k v\r\n`);
  assert.deepEqual(broken.bad, ["2: expected a command, as *3; nothing behind it was read"]);
  const empty = await readInput(`${commands[0]}*0\r\n`);
  assert.deepEqual(empty.bad, broken.bad);
});

test("LZF copies what it has just written, and refuses what leads outside", () => {
  // "ab" as it is, then 9 bytes from 2 back.
  const text = latin1ToBytes("\x01ab\xe0\x00\x01");
  assert.equal(decompressLzf(text, 11)?.latin1Slice(), "abababababa");
  assert.equal(decompressLzf(text, 10), undefined);
  assert.equal(decompressLzf(latin1ToBytes("\x01ab\xe0\x00\x02"), 11), undefined);
  assert.equal(decompressLzf(latin1ToBytes("\x05ab"), 6), undefined);
});
