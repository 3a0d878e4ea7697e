/** Doubles as Redis reads and writes them. Source: Redis 7.2, `object.c` (`getDoubleFromObject`), `util.c` (`d2string`). */
import type { Bytes } from "../../core/bytes.js";
import { parseLongDouble } from "./long-double.js";

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;
const LEADING_SPACE = /^[ \t-\r]+/;
const HAS_DIGIT = /^[^eE]*[1-9]/;

const ZERO = 0x30;
const NINE = 0x39;
const POINT = 0x2e;
const MINUS = 0x2d;
/** The largest power of ten that is a double. */
const SCALE_MAX = 1e22;

/**
 * Most scores are counts, times or prices. Where the digits and their scale are both exact, their quotient is rounded rightly
 * (Clinger, "How to Read Floating Point Numbers Accurately", 1990). Undefined for all other texts.
 */
function parseShortDecimal(bytes: Bytes, start: number, end: number): number | undefined {
  const first = bytes[start] === MINUS ? start + 1 : start;
  let digits = 0;
  let scale = 1;
  let isFraction = false;
  for (let i = first; i < end; i += 1) {
    const byte = bytes[i];
    if (byte >= ZERO && byte <= NINE) {
      digits = digits * 10 + (byte - ZERO);
      if (isFraction) scale *= 10;
    } else if (byte === POINT && !isFraction && i > first) isFraction = true;
    else return undefined;
  }
  if (first >= end || digits > Number.MAX_SAFE_INTEGER || scale > SCALE_MAX) return undefined;
  const value = digits / scale;
  return first > start ? -value : value;
}

/** Undefined for what is no number, and for what is too large or too small for one. */
export function parseDouble(bytes: Bytes, start: number, end: number): number | undefined {
  const short = parseShortDecimal(bytes, start, end);
  if (short !== undefined) return short;
  const text = bytes.latin1Slice(start, end);
  const infinite = INFINITE.exec(text);
  if (infinite !== null) return infinite[1] === "-" ? -Infinity : Infinity;
  if (!DECIMAL.test(text)) return parseHexadecimal(bytes, start, end);
  const value = Number(text);
  const isLost = !Number.isFinite(value) || (value === 0 && HAS_DIGIT.test(text));
  return isLost ? undefined : value;
}

/**
 * A bound of a range of scores. Redis reads it with a bare `strtod` (`t_zset.c`, `zslParseRange`): nothing is 0, space may come
 * first, and a decimal number that is too large or too small is rounded.
 */
export function parseScoreBound(bytes: Bytes, start: number, end: number): number | undefined {
  if (start === end) return 0;
  const strict = parseDouble(bytes, start, end);
  if (strict !== undefined) return strict;
  const text = bytes.latin1Slice(start, end).replace(LEADING_SPACE, "");
  return DECIMAL.test(text) ? Number(text) : parseDouble(bytes, end - text.length, end);
}

function parseHexadecimal(bytes: Bytes, start: number, end: number): number | undefined {
  const parsed = parseLongDouble(bytes, start, end);
  if (parsed === undefined) return undefined;
  const value = Number(parsed.significand) * 2 ** parsed.exponent;
  const isLost = !Number.isFinite(value) || (value === 0 && parsed.significand !== 0n);
  if (isLost) return undefined;
  return parsed.negative ? -value : value;
}

/** Numbers of more digits before the point are written with an exponent. */
const ZEROS_MAX = 7;
const DIGITS_MAX = 18;

/** Whole numbers up to here are written with all their digits. */
const WHOLE_MAX = 2 ** 62;

/** Fractions of a size in between have no exponent, nor have larger ones with few decimals: JavaScript writes them alike. */
const [PLAIN_MIN, PLAIN_MAX] = [1e-3, 1e4];

/** A whole number in full; of others the shortest text that reads as the same number. */
export function formatDouble(value: number): string {
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value < 0 ? "-inf" : "inf";
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? "-0" : String(value);
  if (Number.isInteger(value) && Math.abs(value) <= WHOLE_MAX) return String(BigInt(value));
  if (Math.abs(value) >= PLAIN_MIN && !Number.isInteger(value)) {
    const text = String(value);
    if (Math.abs(value) < PLAIN_MAX || text.length - text.indexOf(".") <= ZEROS_MAX) return text;
  }
  const [mantissa, power] = Math.abs(value).toExponential().split("e");
  const sign = value < 0 ? "-" : "";
  return sign + layOut(mantissa.replace(".", ""), Number(power));
}

/** `digits`, of which one lies before the point, times ten to `power`: as `fpconv_dtoa` writes it. */
function layOut(digits: string, power: number): string {
  const zeros = power - digits.length + 1;
  const size = Math.abs(power);
  if (zeros >= 0 && size < digits.length + ZEROS_MAX) return digits + "0".repeat(zeros);
  if (zeros < 0 && (zeros > -ZEROS_MAX || size < 4)) {
    const whole = digits.length + zeros;
    return whole > 0
      ? `${digits.slice(0, whole)}.${digits.slice(whole)}`
      : `0.${"0".repeat(-whole)}${digits}`;
  }
  const rest = digits.slice(1, DIGITS_MAX);
  return `${digits[0]}${rest === "" ? "" : `.${rest}`}e${power < 0 ? "-" : "+"}${size}`;
}
