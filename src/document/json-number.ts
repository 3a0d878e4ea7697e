/**
 * Arithmetic on numbers as JSON text has them: integers within 64 bits exactly, all else as doubles. A double that is
 * whole keeps its point (`2.0`), so that a number does not change its kind.
 */
import type { Bytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { INT64_MAX, INT64_MIN } from "../core/int64.js";

/** As JSON writes numbers. */
export const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/;
const INTEGER = /^-?\d+$/;
const UINT64_MAX = 2n ** 64n - 1n;
/** Characters of the longest of them, with its sign. */
const LENGTH_MAX = String(INT64_MIN).length;
/** A double holds every integer of so many digits. */
const EXACT_DIGITS = 15;

export type NumberKind = "integer" | "number";

/** RedisJSON's word for the number: those written as integers within 64 bits, with a sign or without, are integers. */
export function numberKind(bytes: Bytes, start: number, end: number): NumberKind {
  return wholeNumber(bytes.latin1Slice(start, end), UINT64_MAX) === undefined ? "number" : "integer";
}

export type Arithmetic = "add" | "multiply";

/**
 * What adds `operand` to a number, or multiplies by it; both are JSON numbers, and the operand is read once. That
 * throws `OUT_OF_RANGE`, with RedisJSON's text, for a result that is neither.
 */
export function calculator(by: Arithmetic, operand: string): (number: string) => string {
  const integer = integerOf(operand);
  const double = Number(operand);
  return (number) => {
    const result = by === "add" ? Number(number) + double : Number(number) * double;
    if (integer === undefined) return doubleText(result);
    if (isShortInteger(number) && isShortInteger(operand) && Number.isSafeInteger(result))
      return String(result);
    const other = integerOf(number);
    if (other === undefined) return doubleText(result);
    return integerText(by === "add" ? other + integer : other * integer);
  };
}

/** Whether the text is an integer so short that a double holds it exactly. */
export const isShortInteger = (text: string): boolean => text.length <= EXACT_DIGITS && INTEGER.test(text);

/** The integer within 64 bits, with a sign, that the text is. */
export const integerOf = (text: string): bigint | undefined => wholeNumber(text, INT64_MAX);

/** The whole number that the text is, from −2^63 to `max`. */
function wholeNumber(text: string, max: bigint): bigint | undefined {
  if (!INTEGER.test(text) || text.length > LENGTH_MAX) return undefined;
  const value = BigInt(text);
  return value >= INT64_MIN && value <= max ? value : undefined;
}

function integerText(value: bigint): string {
  if (value < INT64_MIN || value > INT64_MAX) throw new MinikeyError("OUT_OF_RANGE", "numeric overflow");
  return value.toString();
}

function doubleText(value: number): string {
  if (!Number.isFinite(value)) throw new MinikeyError("OUT_OF_RANGE", "result is not a number");
  if (Object.is(value, -0)) return "-0.0";
  const text = String(value);
  return INTEGER.test(text) ? `${text}.0` : text;
}
