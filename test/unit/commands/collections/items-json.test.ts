/** Collections are read from JSON in steps, and little of them is on the heap between two. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { itemsOf } from "../../../../src/collections/items.js";
import { spanOf } from "../../../../src/collections/node.js";
import { itemsFromJson, readingItems } from "../../../../src/commands/collections/items-json.js";
import { utf8ToBytes } from "../../../../src/core/bytes.js";

const jsonOf = (text: string) => spanOf(utf8ToBytes(text));

test("a step parses only a slice of a long array", (t) => {
  const pairs = Array.from({ length: 20_000 }, (_, i) => [`member ${i}`, i]);
  const json = jsonOf(JSON.stringify(pairs));
  const parses = t.mock.method(JSON, "parse").mock;
  readingItems("zset", json, false).next();
  const parsedBytes = parses.calls.reduce((sum, call) => sum + call.arguments[0].length, 0);
  assert.ok(parsedBytes < json.end / 4, `${parsedBytes} of ${json.end} bytes are parsed`);
});

test("slices end between elements, whatever these hold and however they are spaced", () => {
  const texts = Array.from({ length: 5_000 }, (_, i) => `"],[é\\${i}`.padEnd(i % 1_000 === 999 ? 20_000 : 0));
  for (const space of ["", " \t"]) {
    const elements = texts.map((text) => space + JSON.stringify(text) + space);
    const leaf = itemsFromJson("list", jsonOf(`${space}[${elements.join(",")}]${space}`), false);
    const read = Array.from(itemsOf("list", spanOf(leaf)), ({ value }) =>
      value.bytes.utf8Slice(value.start, value.end),
    );
    assert.deepEqual(read, texts);
    assert.throws(() => itemsFromJson("list", jsonOf(`[${space}]`), false), /without items/);
  }
});

test("a large value of the wrong shape is refused without being parsed", (t) => {
  const object = JSON.stringify(Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`é${i}`, i])));
  const shown = `${object.slice(0, 60)}…`;
  const pairs = 'an array of pairs, as ["member",1.5]';
  const parses = t.mock.method(JSON, "parse").mock;
  for (const [type, text, message] of [
    ["zset", object, `expected ${pairs}, got ${shown}`],
    ["zset", `[["a",1],${object}]`, `expected ${pairs}, got ${shown}`],
    ["hash", `[${object}]`, `expected an object of texts, got [${object.slice(0, 59)}…`],
    ["hash", `{"a":"b","c":${object}}`, `expected a text, got ${shown}`],
    ["list", `["a", [${object}]]`, `expected a text, got [${object.slice(0, 59)}…`],
    ["set", '["a",{"b":1},"c"]', 'expected a text, got {"b":1}'],
  ] as const) {
    assert.throws(() => itemsFromJson(type, jsonOf(text), false), { code: "BAD_REQUEST", message });
  }
  assert.ok(parses.calls.every((call) => call.arguments[0].length < 100));
});
