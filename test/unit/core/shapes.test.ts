/**
 * V8 compiles code for the shapes of objects, and one floating-point number in a field of small ones changes a shape for
 * good. That would come with a node's first election or move, and make it slow just then.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInThisContext } from "node:vm";
import { decodeMessage, encodeMessage } from "../../../src/codec/raft-message.js";
import type { Message } from "../../../src/codec/raft-types.js";
import type { Args } from "../../../src/commands/types.js";
import { allocBytes, concatBytes, latin1ToBytes, readU48 } from "../../../src/core/bytes.js";
import { logIndex, replicaId, term } from "../../../src/core/ids.js";
import { systemClock } from "../../../src/platform/clock.js";
import { ByteBudget } from "../../../src/server/resp/parsing/byte-budget.js";
import { RequestParser } from "../../../src/server/resp/parsing/parser.js";

setFlagsFromString("--allow-natives-syntax");
const isSmall = runInThisContext("(value) => %IsSmi(value)") as (value: number) => boolean;
const hasSmallOnes = runInThisContext("(list) => %HasSmiElements(list)") as (list: number[]) => boolean;
const haveOneShape = runInThisContext("(a, b) => %HaveSameMap(a, b)") as (a: object, b: object) => boolean;

test("six bytes are read exactly, and a small number as a small one", () => {
  const bytes = allocBytes(8);
  for (const value of [
    0,
    1,
    65_537,
    2 ** 24,
    2 ** 30 - 1,
    2 ** 31 - 1,
    2 ** 31,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 40 + 7,
    2 ** 48 - 1,
  ]) {
    bytes.fill(0xff);
    bytes.writeUIntLE(value, 1, 6);
    assert.equal(readU48(bytes, 1), value);
    if (value < 2 ** 30) assert(isSmall(readU48(bytes, 1)), String(value));
  }
});

test("six bytes that are not all there are not read", () => {
  for (const at of [-1, 3]) assert.throws(() => readU48(allocBytes(8), at), RangeError);
});

test("a message that was decoded has the shape of one that is written out", () => {
  const [from, to, now, index] = [replicaId(65_537), replicaId(131_073), term(3), logIndex(9)];
  const made: Message[] = [
    { type: "append", from, to, term: now, prevIndex: index, prevTerm: now, entries: [], commit: index },
    { type: "vote-response", from, to, term: now, pre: false, reject: false },
    { type: "snapshot-response", from, to, term: now, index, offsetBytes: 0, reject: false },
    { type: "heartbeat", from, to, term: now, commit: index, readRound: 2 },
    { type: "heartbeat-response", from, to, term: now, readRound: 2 },
    { type: "append-response", from, to, term: now, index, reject: false, hintIndex: index, hintTerm: now },
    { type: "read-index", from, to, term: now, context: 5 },
    { type: "read-index-response", from, to, term: now, context: 5, index },
  ];
  for (const message of made) {
    assert(haveOneShape(decodeMessage(concatBytes(encodeMessage(message))), message), message.type);
  }
});

test("timers are set to whole milliseconds", (t) => {
  const set = t.mock.method(globalThis, "setTimeout");
  systemClock().after(12.75, () => undefined)();
  assert.equal(set.mock.calls[0]?.arguments[1], 12);
});

test("the arguments of a command that comes in pieces lie at small numbers", () => {
  const offsets: number[] = [];
  const handler = {
    isKnown: true,
    onCommand({ offsets: own }: Args) {
      offsets.push(...own);
      assert(hasSmallOnes(own));
    },
    onRefused: assert.fail,
    onProtocolError: assert.fail,
  };
  const limits = { valueBytesMax: 1024, commandBytesMax: 1024, inputBudget: new ByteBudget(1024) };
  const parser = new RequestParser(handler, limits);
  for (const piece of ["*2\r\n$3\r\nGET\r\n$3\r\nk", "e", "y\r\n"])
    parser.feed(latin1ToBytes(piece), 0, piece.length);
  assert.deepEqual(offsets, [8, 11, 17, 20]);
});
