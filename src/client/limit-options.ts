/**
 * Checks the options that are limits of time or number. Whatever is compared with NaN is within the limit: a call with such
 * a timeout would wait for ever.
 *
 * `Infinity` is no limit. Digits as text count as their number: programs pass variables of the environment as they are.
 */
import { inspect } from "node:util";
import { MinikeyError } from "../core/errors.js";

/** NaN for what is no number, also where `Number` makes one of it: `""`, `true`, `[]`. */
function toNumber(given: unknown): number {
  if (typeof given === "number") return given;
  const isNumeric = typeof given === "bigint" || (typeof given === "string" && given.trim() !== "");
  return isNumeric ? Number(given) : Number.NaN;
}

const badLimit = (name: string, expected: string, given: unknown): MinikeyError =>
  new MinikeyError("BAD_REQUEST", `${name}: expected ${expected}, got ${inspect(given)}`);

/** An option of `connect` as a number. Throws `BAD_REQUEST`. */
export function checkLimit(name: string, given: unknown, least = 0): number {
  const limit = toNumber(given);
  if (limit >= least) return limit;
  throw badLimit(name, `a number from ${least} to Infinity`, given);
}

/** The timeout of one call, or why it is none. It may be negative: what is left of a deadline that has passed. */
export function readTimeoutMs(given: unknown): number | MinikeyError {
  const timeoutMs = toNumber(given);
  return Number.isNaN(timeoutMs) ? badLimit("timeoutMs", "a number", given) : timeoutMs;
}
