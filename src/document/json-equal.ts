/**
 * Values of documents as they are compared: numbers as doubles, objects whatever the order of their names.
 *
 * Reading a value takes one pass over its text. After that, a comparison costs no more than the smaller of the two is
 * long, so that one large value can be compared with many small ones.
 */
import type { Bytes } from "../core/bytes.js";
import { decodeString } from "./field-name.js";
import { COMMA, kindAt, OPEN_BRACE, OPEN_BRACKET, parseStored, QUOTE, skipString } from "./json-bytes.js";

export type Value = string | number | boolean | null | Container;

/** The canonical text `bytes[start, end)` as a value. */
export function readValue(bytes: Bytes, start: number, end: number): Value {
  switch (kindAt(bytes, start)) {
    case "text":
      return decodeString(bytes, start, end);
    case "number":
      return Number(bytes.latin1Slice(start, end));
    case "boolean":
      return end - start === "true".length;
    case "null":
      return null;
    case "object":
    case "array":
      return new Container(bytes, start, end);
  }
}

export const isEqual = (left: Value, right: Value): boolean =>
  left instanceof Container && right instanceof Container ? left.equals(right) : left === right;

/** What comparing with it may cost. */
export function sizeOf(value: Value): number {
  if (typeof value === "string") return value.length;
  return value instanceof Container ? value.sizeBytes : 0;
}

/** An object or a list. It is parsed when it first meets one with as many parts, and only then. */
class Container {
  readonly #bytes: Bytes;
  readonly #start: number;
  readonly #end: number;
  readonly #parts: number;
  #parsed: unknown;

  constructor(bytes: Bytes, start: number, end: number) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    this.#parts = countParts(bytes, start, end);
  }

  get sizeBytes(): number {
    return this.#end - this.#start;
  }

  equals(other: Container): boolean {
    return this.#parts === other.#parts && isEqualJson(this.#parse(), other.#parse());
  }

  #parse(): unknown {
    this.#parsed ??= parseStored(this.#bytes, this.#start, this.#end);
    return this.#parsed;
  }
}

/** Objects, lists and commas at any depth: equal values have as many, however they are spelled. */
function countParts(bytes: Bytes, start: number, end: number): number {
  let parts = 0;
  let at = start;
  while (at < end) {
    const byte = bytes[at];
    if (byte === COMMA || byte === OPEN_BRACE || byte === OPEN_BRACKET) parts += 1;
    at = byte === QUOTE ? skipString(bytes, at, end) : at + 1;
  }
  return parts;
}

function isEqualJson(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (typeof left !== "object" || typeof right !== "object" || left === null || right === null) return false;
  if (Array.isArray(left) || Array.isArray(right)) {
    if (!Array.isArray(left) || !Array.isArray(right) || left.length !== right.length) return false;
    return left.every((item, i) => isEqualJson(item, right[i]));
  }
  const names = Object.keys(left);
  if (names.length !== Object.keys(right).length) return false;
  const others = right as Readonly<Record<string, unknown>>;
  return names.every(
    (name) =>
      Object.hasOwn(right, name) &&
      isEqualJson((left as Readonly<Record<string, unknown>>)[name], others[name]),
  );
}
