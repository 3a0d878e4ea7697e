/**
 * The forms in which a text or a document can be seen and changed. Values made of items have tables: `collections/`.
 */
import { encode } from "../parts/bytes.js";
import { compact, layOut, problemOf } from "./json-text.js";
import type { Stored } from "./store.js";

export interface ValueKind {
  readonly name: string;
  readonly storedAs: Stored["type"];
  /** Whether a value can be shown so. */
  readonly fits: (value: Pick<Stored, "type" | "bytes">) => boolean;
  readonly toText: (bytes: Uint8Array) => string;
  readonly toBytes: (text: string) => Uint8Array<ArrayBuffer>;
  /** Why the text is no such value; undefined when it is. */
  readonly problem: (text: string) => string | undefined;
  /** Whether `toBytes` leaves nothing of the text out. */
  readonly isWhole: (text: string) => boolean;
}

const isJson = (text: string): boolean => problemOf(text) === undefined;
const always = (): boolean => true;

const read = (bytes: Uint8Array): string => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);

/** A text area would change them. */
const UNSEEN = /[^\P{Cc}\t\n]/u;

/** Whether a text area leaves the text as it is. */
export const isSeen = (text: string): boolean => !UNSEEN.test(text);

function isPlainText(bytes: Uint8Array): boolean {
  try {
    return isSeen(new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes));
  } catch {
    return false;
  }
}

const DOCUMENT: ValueKind = {
  name: "JSON",
  storedAs: "json",
  fits: ({ type }) => type === "json",
  // What is no JSON yet stays as it is typed.
  toText: (bytes) => {
    const text = read(bytes);
    return isJson(text) ? layOut(text) : text;
  },
  toBytes: (text) => encode(isJson(text) ? compact(text) : text),
  problem: problemOf,
  isWhole: always,
};

export const TEXT: ValueKind = {
  name: "Text",
  storedAs: "string",
  fits: ({ type, bytes }) => type === "string" && isPlainText(bytes),
  toText: read,
  toBytes: encode,
  problem: () => undefined,
  isWhole: always,
};

const HEX_COLUMNS = 16;
const DIGITS = "0123456789abcdef";

/** Two digits a byte, with a space or the end of a line between. */
function toHex(bytes: Uint8Array): string {
  const text = new Uint8Array(3 * bytes.length);
  for (let at = 0; at < bytes.length; at += 1) {
    text[3 * at] = DIGITS.charCodeAt(bytes[at] >> 4);
    text[3 * at + 1] = DIGITS.charCodeAt(bytes[at] & 15);
    text[3 * at + 2] = (at + 1) % HEX_COLUMNS === 0 ? 0x0a : 0x20;
  }
  return read(text.subarray(0, Math.max(0, text.length - 1)));
}

/** The value of a digit; −1 for whitespace, NaN for anything else. */
function digitOf(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const letter = (code | 0x20) - 0x61;
  if (letter >= 0 && letter < 6) return letter + 10;
  return code === 0x20 || (code >= 0x09 && code <= 0x0d) ? -1 : Number.NaN;
}

/**
 * Undefined for a text that is no pairs of digits. One character after the other: values have millions of bytes, for which
 * expressions take many seconds.
 */
function parseHex(text: string): Uint8Array<ArrayBuffer> | undefined {
  const bytes = new Uint8Array(text.length >> 1);
  let count = 0;
  let first = -1;
  for (let at = 0; at < text.length; at += 1) {
    const digit = digitOf(text.charCodeAt(at));
    if (Number.isNaN(digit) || (digit === -1 && first !== -1)) return undefined;
    if (first !== -1) {
      bytes[count] = 16 * first + digit;
      count += 1;
      first = -1;
    } else first = digit;
  }
  return first === -1 ? bytes.slice(0, count) : undefined;
}

const isHex = (text: string): boolean => parseHex(text) !== undefined;

const BYTES: ValueKind = {
  name: "Bytes",
  storedAs: "string",
  fits: () => true,
  toText: toHex,
  toBytes: (text) => parseHex(text) ?? new Uint8Array(),
  problem: (text) => (isHex(text) ? undefined : "Bytes are pairs of the digits 0 to 9 and a to f."),
  isWhole: isHex,
};

export const VALUE_KINDS: readonly ValueKind[] = [DOCUMENT, TEXT, BYTES];

export const kindOf = (value: Pick<Stored, "type" | "bytes">): ValueKind =>
  VALUE_KINDS.find((kind) => kind.fits(value)) ?? BYTES;
