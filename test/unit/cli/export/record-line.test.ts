/** What `minikey export` writes is what `minikey load` reads. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { Entry } from "../../../../src/cli/export/keyspace-reader.js";
import { recordLine } from "../../../../src/cli/export/record-line.js";
import { LineReader } from "../../../../src/cli/load/formats/line-reader.js";
import { RECORD_JSON } from "../../../../src/codec/record-batch.js";
import { LeafWriter, type NewItem } from "../../../../src/collections/items.js";
import { type Span, spanOf } from "../../../../src/collections/node.js";
import { makeId } from "../../../../src/collections/stream-id.js";
import { entryKey, fieldsValue } from "../../../../src/collections/stream-layout.js";
import { asBytes, utf8ToBytes } from "../../../../src/core/bytes.js";
import { type CollectionType, isCollection, VALUE_TYPES } from "../../../../src/core/value-types.js";
import { readInput } from "../load/read-input.js";

/** The entry that a line comes to, or why it is no record. */
function readBack(line: string): Entry | string {
  const reader = new LineReader("jsonl");
  reader.push(Buffer.from(line));
  reader.finish();
  assert.ok(reader.next());
  if (reader.read() !== "record") return reader.bad.reason;
  const { key, keyStart, keyEnd, value, valueStart, valueEnd, type, expiresAtMs, collection } = reader.record;
  return {
    key: key.subarray(keyStart, keyEnd),
    type: collection?.type ?? (type === RECORD_JSON ? "json" : "string"),
    ...(collection === undefined || collection.after === 0 ? {} : { after: collection.after }),
    value: value.subarray(valueStart, valueEnd),
    expiresAtMs,
  };
}

const anyBytes = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 40 }).map(asBytes),
  fc.string({ unit: "binary", minLength: 1, maxLength: 10 }).map(utf8ToBytes),
);
const anyDocument = fc.json().map((text) => utf8ToBytes(JSON.stringify(JSON.parse(text))));

const COLLECTION_TYPES = VALUE_TYPES.filter(isCollection);

const entryOf = (i: number, { name, value }: Record<"name" | "value", Span>): NewItem => ({
  name: entryKey(makeId(i, 1)),
  value: fieldsValue([name, value]),
});

const anyCollection = (type: CollectionType) =>
  fc.record({
    type: fc.constant(type),
    after: fc.integer({ min: 1, max: 10 }),
    value: fc
      .array(fc.tuple(anyBytes, anyBytes, fc.double({ noNaN: true })), { minLength: 1, maxLength: 5 })
      .map((items) => {
        const leaf = new LeafWriter(type);
        for (const [i, [name, value, score]] of items.entries()) {
          const item = { name: spanOf(name), value: spanOf(value), score };
          leaf.add(type === "stream" ? entryOf(i, item) : item);
        }
        return leaf.take();
      }),
  });

test("every entry comes back from its line as it was", () => {
  const anyEntry = fc.record({
    key: anyBytes,
    content: fc.oneof(
      fc.record({ type: fc.constant("string" as const), value: anyBytes }),
      fc.record({ type: fc.constant("json" as const), value: anyDocument }),
      ...COLLECTION_TYPES.map((type) => anyCollection(type)),
    ),
    expiresAtMs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER })),
  });
  fc.assert(
    fc.property(anyEntry, ({ key, content, expiresAtMs }) => {
      const entry = { key, ...content, expiresAtMs };
      const line = recordLine(entry);
      assert.equal(line.indexOf("\n"), line.length - 1);
      assert.deepEqual(readBack(line), entry);
    }),
  );
});

test("a large value is written in base64 where escapes would make its line longer", () => {
  const lineOf = (type: "string" | "list", sizeBytes: number, text: string): string => {
    const bytes = asBytes(Buffer.alloc(sizeBytes, text));
    const leaf = new LeafWriter("list");
    leaf.add({ value: spanOf(bytes) });
    return recordLine({
      key: utf8ToBytes("k"),
      type,
      value: type === "list" ? leaf.take() : bytes,
      expiresAtMs: 0,
    });
  };
  const large = 9_000_000;
  for (const type of ["string", "list"] as const) {
    for (const text of ["\0abcde", '"a']) assert.ok(lineOf(type, large, text).length < (large * 4) / 3 + 100);
    assert.ok(lineOf(type, large, "text\n").includes('"value":'));
    assert.ok(lineOf(type, 100, "\0").includes('"value":'));
  }
});

test("a line of more than 64 MiB, as a large entry of a stream takes in base64, is read", () => {
  const padding = " ".repeat(65 * 1024 * 1024);
  assert.equal(typeof readBack(`{"key":"k","value":"v"}${padding}\n`), "object");
});

test("numbers of documents keep their digits", () => {
  const value = utf8ToBytes('{"n":12345678901234567890.10,"e":1E400}');
  const line = recordLine({ key: utf8ToBytes("k"), type: "json", value, expiresAtMs: 0 });
  assert.equal(line, '{"key":"k","value":{"n":12345678901234567890.10,"e":1E400}}\n');
});

test("fields that say nothing sensible are named", () => {
  const reasons = {
    '{"key":"k","value":1,"expiresAtMs":1.5}': '"expiresAtMs" is no moment: whole milliseconds since 1970',
    '{"key":"k","value":1,"expiresAtMs":"1"}': '"expiresAtMs" is no moment: whole milliseconds since 1970',
    '{"key":"k","value":1,"type":"bloom"}':
      '"type" is none of "string", "json", "hash", "list", "set", "zset", "stream"',
    '{"key":"k","value":1,"type":"list"}': "expected an array of texts, got 1",
    '{"type":"hash","key":"k","value":"a"}': 'expected an object of texts, got "a"',
    '{"key":"k","valueBase64":["?"],"type":"set"}': 'expected base64, got "?"',
    '{"key":"k","value":["a"],"after":3}': '"after" is for hashes, lists and sets',
    '{"key":"k","type":"list","value":["a"],"after":-1}': '"after" is no number of items',
    '{"key":"k","value":1,"type":"string"}': '"type" says string, and the value is none',
    '{"key":"k","valueBase64":"AA"}': '"valueBase64" is not base64',
    '{"keyBase64":"A?==","value":1}': '"keyBase64" is not base64',
    '{"key":"k","valueBase64":1}': '"valueBase64" is no string',
    '{"keyBase64":"","value":1}': "the key is empty",
    '{"key":"k","value":1,"ttl":5}': 'unknown field "ttl"',
  };
  for (const [line, reason] of Object.entries(reasons)) assert.equal(readBack(line), reason, line);
});

test("a file is recognized by its first line, also when that is the only one", async () => {
  for (const line of [
    '{"keyBase64":"/wA=","valueBase64":"AA=="}',
    '{"key":"k","value":"v","expiresAtMs":5}',
  ]) {
    for (const text of [line, `${line}\n${line}\n`]) {
      const { format, records, bad } = await readInput(text);
      assert.deepEqual([format, records.length > 0, bad], ["jsonl", true, []], text);
    }
  }
});
