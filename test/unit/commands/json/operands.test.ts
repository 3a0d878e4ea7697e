/** What depends on an operand alone is done once a command, not once for each place. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { argsOf, type Plain, plain } from "../../../support/commands.js";
import { HandClock } from "../../../support/hand-clock.js";
import { MemoryDatabase } from "../../../support/memory-database.js";

const COUNT = 500;
const list = (item: string): string => `[${Array(COUNT).fill(item).join(",")}]`;
const object = (value: string): string =>
  `{${Array.from({ length: COUNT }, (_, i) => `"f${i}":${value}`).join(",")}}`;

type Meter = readonly [
  owner: object,
  name: PropertyKey,
  cost: (argument: unknown, result: unknown) => number,
];

const lengthOf = (value: unknown): number => (value as { length?: number } | undefined)?.length ?? 0;

/** Characters that are decoded or parsed, names that are listed, and loops that are begun. */
const METERS: readonly Meter[] = [
  [Buffer.prototype, "latin1Slice", (_, text) => lengthOf(text)],
  [JSON, "parse", lengthOf],
  [globalThis, "Number", lengthOf],
  [Object, "keys", (_, names) => lengthOf(names)],
  [Array.prototype, Symbol.iterator, () => 1],
];

function metered(run: () => Plain): { reply: Plain; work: number } {
  let work = 0;
  const restores = METERS.map(([owner, name, cost]) => {
    const original = Reflect.get(owner, name);
    const apply = (target: () => unknown, self: unknown, args: unknown[]): unknown => {
      const result = Reflect.apply(target, self, args);
      work += cost(args[0], result);
      return result;
    };
    Reflect.set(owner, name, new Proxy(original, { apply }));
    return () => Reflect.set(owner, name, original);
  });
  try {
    return { reply: run(), work };
  } finally {
    for (const restore of restores) restore();
  }
}

/** The reply to a command on `document`, whose work must be in proportion to the two. */
function replyInOnePass(document: string, name: string, ...words: string[]): Plain {
  const database = new MemoryDatabase({ clock: new HandClock() });
  assert.equal(plain(database.execute(argsOf("JSON.SET", "k", "$", document))), "+OK");
  const args = argsOf(name, "k", ...words);
  const { reply, work } = metered(() => plain(database.execute(args)));
  const sizeBytes = document.length + words.join("").length;
  assert.ok(work < 10 * sizeBytes, `${name} does ${work} units of work for ${sizeBytes} bytes`);
  return reply;
}

test("a patch is read once for all places", () => {
  assert.equal(replyInOnePass(list('{"a":1}'), "JSON.MERGE", "$[*]", object("null")), "+OK");
  assert.equal(replyInOnePass(list("1"), "JSON.MERGE", "$[*]", `{"a":${object("null")}}`), "+OK");
});

test("a filter compares small objects with a large one without going through that", () => {
  assert.equal(replyInOnePass(`{"l":${list("{}")},"big":${object("1")}}`, "JSON.DEL", "$.l[?(@==$.big)]"), 0);
});

test("JSON.ARRINDEX compares small objects with a large one without going through that", () => {
  assert.deepEqual(replyInOnePass(list("{}"), "JSON.ARRINDEX", "$", object("1")), [-1]);
});

test("objects are equal however they are spelled", () => {
  const document = '[{"a":[1],"b":"x"},{"a":[1],"b":",{"}]';
  const value = '{ "b": [0, 0], "\\u0061": [1.0], "b": "\\u002c\\u007b" }';
  assert.deepEqual(replyInOnePass(document, "JSON.ARRINDEX", "$", value), [1]);
});

test("a filter does not go through many values to compare them with none", () => {
  assert.equal(replyInOnePass(list("1"), "JSON.DEL", "$[?($[*]==@.x)]"), 0);
});

test("a number is parsed once for all places", () => {
  const one = `1.${"0".repeat(10_000)}`;
  assert.equal(replyInOnePass(list("3"), "JSON.NUMINCRBY", "$[*]", one), list("4.0"));
  assert.equal(replyInOnePass(list("3"), "JSON.NUMMULTBY", "$[*]", one), list("3.0"));
});

test("a name that is too long to be the one asked for is not decoded", () => {
  assert.equal(replyInOnePass(`{"\\n${"x".repeat(10_000)}":1}`, "JSON.DEL", `$..${list('"a"')}`), 0);
  assert.equal(replyInOnePass('{"\\ud83d\\ude00\\u0061":1}', "JSON.GET", '$["😀a"]'), "[1]");
});
