/** `cjson`, as Redis's scripts have it: JSON of bytes, whatever their encoding. Source: lua-cjson 2.1. */

import { ByteWriter } from "../codec/byte-writer.js";
import type { Span } from "../collections/node.js";
import { parseDouble } from "../commands/numbers/double-text.js";
import { allocUnsafeBytes, type Bytes, latin1ToBytes } from "../core/bytes.js";
import { INTEGER_MAX, type JsonSettings } from "./cjson-settings.js";
import { formatNumber } from "./format-number.js";
import { type LuaStack, TYPES } from "./state.js";

/** Whatever a script sets: each level takes of the node's own stack. */
const DEPTH_MAX = 1000;
/** Room for what is encoded, before it grows. */
const FIRST_BYTES = 256;

// --- Encoding ---

const ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "/": "\\/",
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
};
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

function escapeOf(byte: number): string | undefined {
  const isControl = byte < 0x20 || byte === 0x7f;
  return (
    ESCAPES[String.fromCharCode(byte)] ??
    (isControl ? `\\u00${byte.toString(16).padStart(2, "0")}` : undefined)
  );
}

/** By the byte; undefined for one that stays as it is. */
const ESCAPED = Array.from({ length: 256 }, (_, byte) => escapeOf(byte));

function encodeString(stack: LuaStack, output: ByteWriter, position: number): void {
  const { bytes, start, end } = stack.stringAt(position);
  stack.countBytes(end - start);
  output.u8(QUOTE);
  let from = start;
  for (let at = start; at < end; at += 1) {
    const escaped = ESCAPED[bytes[at]];
    if (escaped === undefined) continue;
    stack.countBytes(escaped.length - 1);
    output.raw(bytes, from, at);
    output.rawLatin1(escaped);
    from = at + 1;
  }
  output.raw(bytes, from, end);
  output.u8(QUOTE);
}

function numberText(stack: LuaStack, value: number, settings: JsonSettings): string {
  if (Number.isFinite(value) || settings.encodesInvalidNumbers === true) {
    return formatNumber(value, settings.precision);
  }
  if (settings.encodesInvalidNumbers === "null") return "null";
  return stack.fail("Cannot serialise number: must not be NaN or Inf");
}

function encode(stack: LuaStack, settings: JsonSettings, output: ByteWriter, depth: number): void {
  stack.count();
  switch (stack.typeAt(-1)) {
    case TYPES.string:
      encodeString(stack, output, -1);
      return;
    case TYPES.number:
      output.rawLatin1(numberText(stack, stack.numberAt(-1), settings));
      return;
    case TYPES.boolean:
      output.rawLatin1(stack.booleanAt(-1) ? "true" : "false");
      return;
    case TYPES.nil:
    case TYPES.lightUserdata:
      output.rawLatin1("null");
      return;
    case TYPES.table:
      encodeTable(stack, settings, output, depth + 1);
      return;
    default:
      stack.fail("Cannot serialise function: type not supported");
  }
}

function encodeTable(stack: LuaStack, settings: JsonSettings, output: ByteWriter, depth: number): void {
  if (depth > Math.min(settings.encodeDepthMax, DEPTH_MAX)) {
    stack.fail(`Cannot serialise, excessive nesting (${depth})`);
  }
  if (stack.lua.lua_checkstack(stack.state, 3) === 0) stack.fail("stack overflow");
  const length = arrayLength(stack, settings);
  if (length > 0) encodeArray(stack, settings, output, length, depth);
  else encodeObject(stack, settings, output, depth);
}

/** The largest position; 0 for what is no array. An array with holes is written with `null` in them. */
function arrayLength(stack: LuaStack, { convertsSparse, sparseRatio, sparseSafe }: JsonSettings): number {
  let last = 0;
  let count = 0;
  stack.pushNil();
  while (stack.lua.lua_next(stack.state, -2) !== 0) {
    stack.countWork();
    const key = stack.typeAt(-2) === TYPES.number ? stack.numberAt(-2) : 0;
    if (key < 1 || key > INTEGER_MAX || !Number.isInteger(key)) {
      stack.pop(2);
      return 0;
    }
    last = Math.max(last, key);
    count += 1;
    stack.pop();
  }
  if (sparseRatio === 0 || last <= count * sparseRatio || last <= sparseSafe) return last;
  return convertsSparse ? 0 : stack.fail("Cannot serialise table: excessively sparse array");
}

function encodeArray(
  stack: LuaStack,
  settings: JsonSettings,
  output: ByteWriter,
  length: number,
  depth: number,
): void {
  for (let i = 1; i <= length; i += 1) {
    output.rawLatin1(i === 1 ? "[" : ",");
    stack.lua.lua_rawgeti(stack.state, -1, i);
    encode(stack, settings, output, depth);
    stack.pop();
  }
  output.rawLatin1("]");
}

function encodeObject(stack: LuaStack, settings: JsonSettings, output: ByteWriter, depth: number): void {
  let separator = "{";
  stack.pushNil();
  while (stack.lua.lua_next(stack.state, -2) !== 0) {
    const type = stack.typeAt(-2);
    output.rawLatin1(separator);
    // Reading a number as a string would change the key.
    if (type === TYPES.number) output.rawLatin1(`"${numberText(stack, stack.numberAt(-2), settings)}"`);
    else if (type === TYPES.string) encodeString(stack, output, -2);
    else stack.fail("Cannot serialise table: table key must be a number or string");
    output.rawLatin1(":");
    encode(stack, settings, output, depth);
    stack.pop();
    separator = ",";
  }
  output.rawLatin1(separator === "{" ? "{}" : "}");
}

export function encodeJson(stack: LuaStack, settings: JsonSettings): number {
  if (stack.top !== 1) stack.fail("bad argument #1 to 'encode' (expected 1 argument)");
  const output = new ByteWriter(FIRST_BYTES, allocUnsafeBytes);
  encode(stack, settings, output, 0);
  stack.pushBytes({ bytes: output.bytes, start: 0, end: output.length });
  return 1;
}

// --- Decoding ---

const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d;
const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;
/** What follows a number in an array or an object. */
const isBehindValue = (byte: number): boolean => byte === 0x2c || byte === 0x5d || byte === 0x7d;
/** A double holds every integer of so many. */
const EXACT_DIGITS_MAX = 15;
const LITERALS = Object.entries({ true: true, false: false, null: null });
/** As C's `strtod` reads them, but not with the point first. Groups: the sign, hexadecimal, infinite. */
const NUMBER =
  /(?!\.)([+-]?)(?:(0x(?:[\da-f]+\.?[\da-f]*|\.[\da-f]+)(?:p[+-]?\d+)?)|(inf(?:inity)?)|nan(?:\(\w*\))?|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)/iy;
/** How the numbers begin that `decode_invalid_numbers` is about. */
const INVALID_NUMBER = /\+|-?(?:0[x\d]|inf|nan)/iy;
const UNESCAPED: Readonly<Record<string, number>> = {
  '"': 0x22,
  "\\": 0x5c,
  "/": 0x2f,
  b: 0x08,
  t: 0x09,
  n: 0x0a,
  f: 0x0c,
  r: 0x0d,
};

/** Of a match of `NUMBER`. Undefined for a hexadecimal one that no double holds. */
function numberOf([text, sign, hexadecimal, infinite]: RegExpExecArray): number | undefined {
  if (hexadecimal !== undefined) return parseDouble(latin1ToBytes(text), 0, text.length);
  if (infinite !== undefined) return sign === "-" ? -Infinity : Infinity;
  return Number(text);
}

/** Pushes what a text means. One character a byte. */
class Decoder {
  readonly #text: string;
  readonly #stack: LuaStack;
  readonly #settings: JsonSettings;
  /** Holds the last string that was read. */
  readonly #bytes: Bytes;
  #at = 0;

  constructor(stack: LuaStack, settings: JsonSettings, text: string) {
    this.#stack = stack;
    this.#settings = settings;
    this.#text = text;
    this.#bytes = allocUnsafeBytes(text.length);
  }

  run(): void {
    this.#stack.countWork(this.#text.length);
    this.#value(0);
    if (this.#peek() !== "") this.#expected("the end");
  }

  /** The next character that is no space; "" at the end. */
  #peek(): string {
    while (this.#at < this.#text.length && isSpace(this.#text.charCodeAt(this.#at))) this.#at += 1;
    return this.#text.charAt(this.#at);
  }

  #expected(what: string, token = "invalid token"): never {
    const found = this.#at >= this.#text.length ? "T_END" : token;
    return this.#stack.fail(`Expected ${what} but found ${found} at character ${this.#at + 1}`);
  }

  #value(depth: number): void {
    this.#stack.countWork();
    const next = this.#peek();
    if (next === "{") this.#object(depth + 1);
    else if (next === "[") this.#array(depth + 1);
    else if (next === '"') this.#stack.pushBytes(this.#string());
    else if (isDigit(next.charCodeAt(0))) this.#stack.pushNumber(this.#shortInteger() ?? this.#number());
    else if (!this.#literal()) this.#stack.pushNumber(this.#number());
  }

  #enter(depth: number): void {
    if (depth > Math.min(this.#settings.decodeDepthMax, DEPTH_MAX)) {
      this.#stack.fail(`Found too many nested data structures (${depth}) at character ${this.#at + 1}`);
    }
    this.#stack.pushTable();
    this.#at += 1;
  }

  #object(depth: number): void {
    this.#enter(depth);
    if (this.#peek() === "}") {
      this.#at += 1;
      return;
    }
    for (;;) {
      if (this.#peek() !== '"') this.#expected("object key string");
      this.#stack.pushBytes(this.#string());
      if (this.#peek() !== ":") this.#expected("colon");
      this.#at += 1;
      this.#value(depth);
      this.#stack.lua.lua_rawset(this.#stack.state, -3);
      const next = this.#peek();
      if (next !== "," && next !== "}") this.#expected("comma or object end");
      this.#at += 1;
      if (next === "}") return;
    }
  }

  #array(depth: number): void {
    this.#enter(depth);
    if (this.#peek() === "]") {
      this.#at += 1;
      return;
    }
    for (let i = 1; ; i += 1) {
      this.#value(depth);
      this.#stack.setItem(-2, i);
      const next = this.#peek();
      if (next !== "," && next !== "]") this.#expected("comma or array end");
      this.#at += 1;
      if (next === "]") return;
    }
  }

  #literal(): boolean {
    for (const [word, value] of LITERALS) {
      if (!this.#text.startsWith(word, this.#at)) continue;
      this.#at += word.length;
      if (value === null) this.#stack.lua.lua_pushlightuserdata(this.#stack.state, 0);
      else this.#stack.pushBoolean(value);
      return true;
    }
    return false;
  }

  /** The most frequent kind of number, without a pattern. Undefined for any other, of which nothing is read. */
  #shortInteger(): number | undefined {
    const text = this.#text;
    let value = 0;
    let at = this.#at;
    for (; isDigit(text.charCodeAt(at)); at += 1) value = 10 * value + (text.charCodeAt(at) - 0x30);
    const digits = at - this.#at;
    const hasLeadingZero = digits > 1 && text[this.#at] === "0";
    if (digits > EXACT_DIGITS_MAX || hasLeadingZero || !isBehindValue(text.charCodeAt(at))) return undefined;
    this.#at = at;
    return value;
  }

  #number(): number {
    const { decodesInvalidNumbers } = this.#settings;
    NUMBER.lastIndex = this.#at;
    INVALID_NUMBER.lastIndex = this.#at;
    const isRefused = !decodesInvalidNumbers && INVALID_NUMBER.test(this.#text);
    const found = isRefused ? null : NUMBER.exec(this.#text);
    const value = found === null ? undefined : numberOf(found);
    if (value === undefined) {
      const beginning = decodesInvalidNumbers ? /[-+\d]/ : /[-\d]/;
      return this.#expected("value", beginning.test(this.#peek()) ? "invalid number" : "invalid token");
    }
    this.#at = NUMBER.lastIndex;
    return value;
  }

  /** Valid until the next one is read. */
  #string(): Span {
    const text = this.#text;
    const bytes = this.#bytes;
    let length = 0;
    for (this.#at += 1; ; this.#at += 1) {
      const byte = this.#at < text.length ? text.charCodeAt(this.#at) : 0;
      if (byte === QUOTE) break;
      // Other control characters are taken as they are, though JSON has none.
      if (byte === 0) this.#expected("string end");
      if (byte !== BACKSLASH) {
        bytes[length] = byte;
        length += 1;
        continue;
      }
      this.#at += 1;
      this.#stack.countWork();
      const escaped = text.charAt(this.#at);
      const plain = UNESCAPED[escaped];
      if (plain !== undefined) {
        bytes[length] = plain;
        length += 1;
      } else if (escaped === "u") length += bytes.utf8Write(this.#codePoint(), length);
      else this.#expected("string end");
    }
    this.#at += 1;
    return { bytes, start: 0, end: length };
  }

  /** `\uXXXX`, or two of them that are one character. Ends at its last digit. */
  #codePoint(): string {
    const unit = this.#unit(this.#at + 1);
    this.#at += 4;
    if (unit < 0xd800 || unit > 0xdfff) return String.fromCharCode(unit);
    const hasSecond = unit < 0xdc00 && this.#text.startsWith("\\u", this.#at + 1);
    const second = hasSecond ? this.#unit(this.#at + 3) : 0;
    if (second < 0xdc00 || second > 0xdfff) this.#expected("a whole character");
    this.#at += 6;
    return String.fromCharCode(unit, second);
  }

  #unit(at: number): number {
    const digits = this.#text.slice(at, at + 4);
    if (!/^[\da-fA-F]{4}$/.test(digits)) this.#expected("four digits");
    return Number.parseInt(digits, 16);
  }
}

export function decodeJson(stack: LuaStack, settings: JsonSettings): number {
  if (stack.top !== 1) stack.fail("bad argument #1 to 'decode' (expected 1 argument)");
  const { bytes, start, end } = stack.checkString(1);
  const text = bytes.latin1Slice(start, end);
  // As a string of C, it ends at a NUL.
  const nulAt = text.indexOf("\0");
  if (text.length >= 2 && (nulAt === 0 || nulAt === 1))
    stack.fail("JSON parser does not support UTF-16 or UTF-32");
  new Decoder(stack, settings, nulAt === -1 ? text : text.slice(0, nulAt)).run();
  return 1;
}
