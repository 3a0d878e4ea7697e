/**
 * How each type of collection is written as JSON, the same for HTTP and for the lines of `minikey export`:
 *
 *     hash          {"field":"value", …}
 *     list, set     ["element", …]
 *     sorted set    [["member",1.5], …]        scores are numbers, or "inf" and "-inf"
 *     stream        [["1-1","field","value", …], …]
 *
 * A stream has more than its entries: its groups, and what they have yet to acknowledge. Such an item is `["", name, value]`,
 * both base64, as collections/stream-layout.ts has them.
 *
 * Where a text is not UTF-8, every text of the value is base64 instead, and whoever shows the value says so.
 */
import { JsonTextScanner, skipJsonSpace } from "../../codec/json-text.js";
import type { Item, NewItem } from "../../collections/items.js";
import { type Span, spanOf } from "../../collections/node.js";
import { ID_BYTES, idText, parseId } from "../../collections/stream-id.js";
import { entryKey, fieldsIn, fieldsValue, isEntry } from "../../collections/stream-layout.js";
import { assert } from "../../core/assert.js";
import { base64ToBytes, utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { shorten } from "../../core/text.js";

type ToText = (span: Span) => string;
type FromText = (text: unknown) => Span;

export interface JsonForm {
  readonly brackets: readonly [open: string, close: string];
  /** An item between the brackets. */
  readonly write: (item: Item, toText: ToText) => string;
  /** The items in a value's JSON text. */
  readonly read: (json: Span, fromText: FromText) => Iterator<NewItem>;
  /** Those that are written as they are, unless all are base64; undefined for name and value. */
  readonly textsOf?: (item: Item) => readonly Span[];
  /** For people. */
  readonly what: string;
}

export const SET_FORM: JsonForm = {
  brackets: ["[", "]"],
  write: ({ name }, toText) => toText(name),
  *read(json, fromText) {
    for (const text of listIn(json, SET_FORM.what, requireNoContainer)) yield { name: fromText(text) };
  },
  what: "an array of texts",
};

export const HASH_FORM: JsonForm = {
  brackets: ["{", "}"],
  write: ({ name, value }, toText) => `${toText(name)}:${toText(value)}`,
  *read(json, fromText) {
    for (const [field, text] of membersIn(json, HASH_FORM.what)) {
      yield { name: fromText(field), value: fromText(text) };
    }
  },
  what: "an object of texts",
};

export const LIST_FORM: JsonForm = {
  ...SET_FORM,
  write: ({ value }, toText) => toText(value),
  *read(json, fromText) {
    for (const text of listIn(json, SET_FORM.what, requireNoContainer)) yield { value: fromText(text) };
  },
};

export const SORTED_SET_FORM: JsonForm = {
  brackets: ["[", "]"],
  write: ({ name, score }, toText) => `[${toText(name)},${scoreText(score)}]`,
  *read(json, fromText) {
    const { what } = SORTED_SET_FORM;
    for (const pair of listIn(json, what, (span) => requireNoObject(span, what))) {
      if (!Array.isArray(pair) || pair.length !== 2) throw unexpected(what, pair);
      yield { name: fromText(pair[0]), score: scoreIn(pair[1]) };
    }
  },
  what: 'an array of pairs, as ["member",1.5]',
};

export const STREAM_FORM: JsonForm = {
  brackets: ["[", "]"],
  write({ name, value }, toText) {
    if (!isEntry(name)) return `["",${packedText(name)},${packedText(value)}]`;
    const id = idText(name.bytes, name.end - ID_BYTES);
    return `["${id}",${fieldsIn(value).map(toText).join(",")}]`;
  },
  *read(json, fromText) {
    const { what } = STREAM_FORM;
    for (const item of listIn(json, what, (span) => requireNoObject(span, what))) {
      if (!Array.isArray(item) || item.length < 3 || item.length % 2 === 0) throw unexpected(what, item);
      const [id, ...texts] = item as readonly unknown[];
      if (id === "" && texts.length === 2) yield { name: fromPacked(texts[0]), value: fromPacked(texts[1]) };
      else {
        const parsed = parseId(fromPlain(id));
        if (parsed === undefined) throw unexpected("an ID such as 1-1", id);
        yield { name: entryKey(parsed), value: fieldsValue(texts.map(fromText)) };
      }
    }
  },
  textsOf: ({ name, value }) => (isEntry(name) ? fieldsIn(value) : []),
  what: 'an array of entries, as ["1-1","field","value"]',
};

// --- Writing ---

export const plainText: ToText = ({ bytes, start, end }) => JSON.stringify(bytes.utf8Slice(start, end));
export const packedText: ToText = ({ bytes, start, end }) => `"${bytes.base64Slice(start, end)}"`;

const scoreText = (score: number): string =>
  Number.isFinite(score) ? String(score) : score > 0 ? '"inf"' : '"-inf"';

// --- Reading ---

const parse = ({ bytes, start, end }: Span): unknown => JSON.parse(bytes.utf8Slice(start, end));

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;

/** A parsed array takes several times its text on the heap, and a node reads many bodies side by side. */
const PARSED_SLICE_BYTES = 16 * 1024;

/** Refuses JSON text by its first byte. It is not parsed: megabytes of small objects would take seconds. */
type ShapeCheck = (json: Span) => void;

function requireNoContainer(json: Span): void {
  const first = json.bytes[json.start];
  if (first === OPEN_BRACE || first === OPEN_BRACKET) throw unexpectedText("a text", json);
}

function requireNoObject(json: Span, what: string): void {
  if (json.bytes[json.start] === OPEN_BRACE) throw unexpectedText(what, json);
}

/** The elements of an array, which is parsed a slice at a time. */
function* listIn(json: Span, what: string, check: ShapeCheck): IterableIterator<unknown> {
  const { bytes, end } = json;
  let at = skipJsonSpace(bytes, json.start, end);
  if (bytes[at] !== OPEN_BRACKET) throw unexpectedText(what, json);
  if (bytes[skipJsonSpace(bytes, at + 1, end)] === CLOSE_BRACKET) return;
  const scanner = new JsonTextScanner();
  do {
    const start = at + 1;
    at = sliceEnd(scanner, { bytes, start, end }, check);
    yield* JSON.parse(`[${bytes.utf8Slice(start, at)}]`) as readonly unknown[];
  } while (bytes[at] === COMMA);
}

/** Where the comma or bracket is that ends the first slice of these elements. */
function sliceEnd(scanner: JsonTextScanner, { bytes, start, end }: Span, check: ShapeCheck): number {
  for (let at = start; ; at += 1) {
    const elementStart = skipJsonSpace(bytes, at, end);
    const elementEnd = scanner.value(bytes, elementStart, end);
    assert(elementEnd >= 0, "the JSON text has been checked");
    check({ bytes, start: elementStart, end: elementEnd });
    at = skipJsonSpace(bytes, elementEnd, end);
    if (bytes[at] !== COMMA || at - start >= PARSED_SLICE_BYTES) return at;
  }
}

/** In their order, which an object of JavaScript would not keep. */
function* membersIn(json: Span, what: string): IterableIterator<readonly [name: unknown, value: unknown]> {
  const { bytes, end } = json;
  let at = skipJsonSpace(bytes, json.start, end);
  if (bytes[at] !== OPEN_BRACE) throw unexpectedText(what, json);
  const scanner = new JsonTextScanner();
  do {
    const start = skipJsonSpace(bytes, at + 1, end);
    if (bytes[start] !== QUOTE) return;
    const nameEnd = scanner.string(bytes, start, end);
    const valueStart = skipJsonSpace(bytes, skipJsonSpace(bytes, nameEnd, end) + 1, end);
    const value = { bytes, start: valueStart, end: scanner.value(bytes, valueStart, end) };
    requireNoContainer(value);
    yield [parse({ bytes, start, end: nameEnd }), parse(value)];
    at = skipJsonSpace(bytes, value.end, end);
  } while (bytes[at] === COMMA);
}

export const fromPlain: FromText = (text) => {
  if (typeof text !== "string") throw unexpected("a text", text);
  if (/\p{Surrogate}/u.test(text)) {
    throw new MinikeyError("BAD_REQUEST", "a text holds half of a surrogate pair, which UTF-8 cannot");
  }
  return spanOf(utf8ToBytes(text));
};

export const fromPacked: FromText = (text) => {
  if (typeof text !== "string") throw unexpected("a text", text);
  const bytes = base64ToBytes(text);
  if (bytes.base64Slice() !== text) throw unexpected("base64", text);
  return spanOf(bytes);
};

function scoreIn(score: unknown): number {
  if (typeof score === "number" && Number.isFinite(score)) return score;
  if (score === "inf") return Number.POSITIVE_INFINITY;
  if (score === "-inf") return Number.NEGATIVE_INFINITY;
  throw unexpected('a number, "inf" or "-inf"', score);
}

const SHOWN_LENGTH_MAX = 60;

const unexpected = (what: string, got: unknown): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `expected ${what}, got ${shorten(JSON.stringify(got), SHOWN_LENGTH_MAX)}`);

/** Of JSON text, in which a character has up to four bytes. */
function unexpectedText(what: string, { bytes, start, end }: Span): MinikeyError {
  const begin = bytes.utf8Slice(start, Math.min(end, start + 4 * (SHOWN_LENGTH_MAX + 1)));
  return new MinikeyError("BAD_REQUEST", `expected ${what}, got ${shorten(begin, SHOWN_LENGTH_MAX)}`);
}
