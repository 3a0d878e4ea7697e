import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../../../src/codec/byte-writer.js";
import {
  DoubleReply,
  LongList,
  OwnSlice,
  PairsReply,
  type Reply,
  Slice,
} from "../../../../../src/commands/reply.js";
import { encodeReply, valueBytesOf } from "../../../../../src/commands/reply-encoding.js";
import { allocBytes, type Bytes, concatBytes, latin1ToBytes } from "../../../../../src/core/bytes.js";
import { MinikeyError } from "../../../../../src/core/errors.js";
import { listOf } from "../../../../../src/core/lists.js";
import { PieceReader, PieceWriter } from "../../../../../src/node/requests/long-replies/pieces.js";

const slice = (text: string): Slice => new Slice(latin1ToBytes(`<${text}>`), 1, text.length + 1);
const ownSlice = (text: string): Slice => new OwnSlice(latin1ToBytes(`<${text}>`), 1, text.length + 1);
const names = (length: number, form?: LongList["form"]): LongList =>
  new LongList(length, 4 * length, (i) => slice(`${1_000 + i}`), form);
const entries = (length: number): LongList =>
  new LongList(length, 2 * length, (i) => [`${i}-0`, [slice("f"), slice("\xff")]], "list", 4 * length);

const REPLIES: Readonly<Record<string, Reply>> = {
  "a list": names(300),
  "a set": names(300, "set"),
  "a map": names(300, "map"),
  "members and scores": new LongList(
    300,
    150,
    (i) => (i % 2 === 0 ? slice("m") : new DoubleReply(i / 7)),
    "pairs",
  ),
  "a list of one": names(1),
  "an empty list": names(0),
  "the streams of an XREAD": new PairsReply([
    [slice("a"), entries(100)],
    [slice("b"), entries(2).whole()],
    [slice("c"), entries(90)],
  ]),
  "the replies to a batch": [1, [null, new PairsReply([[slice("a"), entries(70)]])], [slice("k"), names(80)]],
  "an entry with its value": ["hash", 7, 0, ownSlice("v".repeat(5_000))],
  "an empty value": ["string", 7, 0, ownSlice("")],
  nil: null,
  "an error": new MinikeyError("WRONG_TYPE", "it has become a string"),
};

function piecesOf(reply: Reply, pieceBytes: number): Bytes[] {
  const writer = new PieceWriter(reply, pieceBytes);
  const pieces: Bytes[] = [];
  while (!writer.isDone) pieces.push(writer.next());
  return pieces;
}

function encoded(reply: Reply): Bytes {
  const writer = new ByteWriter();
  encodeReply(writer, reply);
  return writer.toBytes();
}

for (const [what, reply] of Object.entries(REPLIES)) {
  test(`${what} is the same after its last piece, however large these are`, () => {
    for (const pieceBytes of [1, 100, 1_000, 1_000_000]) {
      const reader = new PieceReader();
      const results = piecesOf(reply, pieceBytes).map((piece) => reader.add(piece));
      const last = results.pop();
      assert.ok(last !== undefined && results.every((result) => result === undefined));
      assert.deepEqual(encoded(last), encoded(reply));
      assert.equal(valueBytesOf(last, 4), valueBytesOf(reply, 4));
    }
  });
}

test("a piece is bounded by its items as well as by its bytes", () => {
  const empty = new LongList(10_000, 0, () => slice(""));
  assert.ok(piecesOf(empty, 3_200).length >= 100);
  const lengths = piecesOf(ownSlice("v".repeat(100_000)), 1_000).map(({ length }) => length);
  assert.ok(Math.max(...lengths) < 1_010);
});

test("what is not a bulk is copied at once", () => {
  const value = slice("now");
  const writer = new PieceWriter([value], 1_000);
  value.bytes.fill(0);
  assert.deepEqual(encoded(new PieceReader().add(writer.next()) ?? null), encoded([slice("now")]));
});

test("a reply whose outline would not fit into a frame is refused", () => {
  const value = new Slice(allocBytes(1024 * 1024), 0, 1024 * 1024);
  assert.throws(() => new PieceWriter([listOf(200, () => value)], 1_000), { code: "VALUE_TOO_LARGE" });
});

test("a piece that is cut short, or has more than was announced, gives no reply", () => {
  const [piece] = piecesOf([names(3), ownSlice("value")], 1_000);
  for (let length = 0; length < piece.length; length += 1) {
    try {
      assert.equal(new PieceReader().add(piece.subarray(0, length)), undefined);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
    }
  }
  assert.throws(() => new PieceReader().add(concatBytes([piece, allocBytes(1)])), MinikeyError);
});
