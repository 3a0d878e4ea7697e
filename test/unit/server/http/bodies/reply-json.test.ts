import assert from "node:assert/strict";
import { test } from "node:test";
import {
  DoubleReply,
  LongList,
  MapReply,
  NO_LIST,
  OK,
  PairsReply,
  type Reply,
  SetReply,
  VerbatimReply,
} from "../../../../../src/commands/reply.js";
import { bytesReply } from "../../../../../src/commands/spec.js";
import { asBytes, utf8ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { replyJson } from "../../../../../src/server/http/bodies/reply-json.js";

/** Returns the number of pieces. */
function expectJson(reply: Reply, value: unknown): number {
  const pieces = [...replyJson("reply", reply)];
  // Each piece is encoded by itself.
  const [sent, expected] = [
    Buffer.concat(pieces.map(utf8ToBytes)).toString(),
    JSON.stringify({ reply: value }),
  ];
  assert.ok(sent === expected, `${sent.slice(0, 200)} instead of ${expected.slice(0, 200)}`);
  assert.ok(pieces.every(({ length }) => length < 1_500_000));
  return pieces.length;
}

const text = (value: string): Reply => bytesReply(utf8ToBytes(value));
const mapOf = (...items: Reply[]): MapReply =>
  new MapReply(listOf(items.length / 2, (i) => [items[2 * i], items[2 * i + 1]] as const));

test("each kind of reply has its form", () => {
  const cases: readonly (readonly [Reply, unknown])[] = [
    [
      [null, NO_LIST, true, OK, new VerbatimReply("a\n"), text('é"'), []],
      [null, null, true, "OK", "a\n", 'é"', []],
    ],
    [new SetReply([1, 2n, 2n ** 53n]), [1, 2, "9007199254740992"]],
    [[-0, 1e21, -Infinity].map((value) => new DoubleReply(value)), [0, 1e21, "-inf"]],
    [bytesReply(asBytes(Buffer.of(255))), { base64: "/w==" }],
    [new MinikeyError("SYNTAX", 'no "x"'), { error: 'no "x"', code: "SYNTAX" }],
    [new PairsReply([["a", 1]]), { a: 1 }],
    [mapOf(), {}],
    [mapOf(null, 1), [[null, 1]]],
    [
      mapOf("a", 1, ["b"], 2),
      [
        ["a", 1],
        [["b"], 2],
      ],
    ],
    [
      mapOf("base64", 1, "base64", 2),
      [
        ["base64", 1],
        ["base64", 2],
      ],
    ],
    [mapOf("error", 1, "code", 2, "code", 3), { error: 1, code: 3 }],
  ];
  for (const [reply, value] of cases) assert.equal(expectJson(reply, value), 1);
});

test("a map has its names as an object of JavaScript has them", () => {
  const names = ["b", 10, "2", "__proto__", "4294967295", "4294967294", "01", -1, "b", 2, "0", ""];
  const pairs = names.map((name, i) => [name, i] as const);
  expectJson(new MapReply(pairs), Object.fromEntries(pairs));
  expectJson(mapOf(new DoubleReply(1.5), 1, OK, 2, text("7"), 3), { 1.5: 1, OK: 2, 7: 3 });
});

test("long lists, sets, pairs and maps take many steps", () => {
  const pairs = listOf(20_000, (i) => [i % 3 === 0 ? `n${i}` : `${(i * 7_919) % 15_013}`, i] as const);
  const items = pairs.flat();
  const forms = { list: items, set: items, pairs, map: Object.fromEntries(pairs) };
  for (const form of ["list", "set", "pairs", "map"] as const) {
    assert.ok(expectJson([new LongList(items.length, 0, (i) => items[i], form)], [forms[form]]) > 10, form);
  }
  assert.ok(expectJson(new MapReply(pairs), forms.map) > 10);
});

test("a long text is cut between its characters, wherever they lie", () => {
  for (const head of ["", "a", "ab", "abc"]) {
    const long = `${head}${"😀".repeat(300_000)}${"\u0001".repeat(400_000)}`;
    assert.ok(expectJson(long, long) > 4);
    assert.ok(expectJson(text(long), long) > 4);
    expectJson(mapOf(text(long), new MinikeyError("SYNTAX", long)), {
      [long]: { error: long, code: "SYNTAX" },
    });
  }
});

test("long bytes are base64, wherever they are not UTF-8", () => {
  for (const bytes of [
    Buffer.alloc(2_000_000, 0x80),
    Buffer.concat([Buffer.alloc(2_000_000, "a"), Buffer.of(0xc3)]),
  ]) {
    assert.ok(expectJson(bytesReply(asBytes(bytes)), { base64: bytes.toString("base64") }) > 4);
  }
});
