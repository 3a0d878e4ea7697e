/**
 * Reads the options that are limits of time or number. Whatever is compared with NaN is within the limit: a call with such
 * a timeout would wait for ever. It is not refused, since programs that pass `Number` of a variable that is not set must
 * go on working; it counts as not given.
 *
 * `Infinity` is no limit. Digits as text count as their number: programs pass variables of the environment as they are.
 */
import { inspect } from "node:util";

/** Undefined for what is no number, also where `Number` makes one of it: `""`, `true`, `[]`. */
export function toLimit(given: unknown): number | undefined {
  const isNumeric = typeof given === "number" || (typeof given === "string" && given.trim() !== "");
  const limit = isNumeric ? Number(given) : Number.NaN;
  return Number.isNaN(limit) ? undefined : limit;
}

/** An option of `connect`. One that is given and of no use is named in a warning of the process. */
export function readLimit(name: string, given: unknown, byDefault: number): number {
  const limit = toLimit(given ?? byDefault);
  if (limit !== undefined) return limit;
  process.emitWarning(`minikeydb: ${name} is ${inspect(given)}, which is no number: ${byDefault} holds`);
  return byDefault;
}
