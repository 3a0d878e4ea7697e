/** Timeouts as arguments of commands. */
import { MinikeyError } from "../core/errors.js";
import { parseInt64 } from "../core/int64.js";
import type { Args } from "./types.js";

const TIMEOUT_MS_MAX = 2 ** 63;

/** Argument i in milliseconds. Throws with Redis's texts (7.2, `timeout.c`, `getTimeoutFromObjectOrReply`). */
export function timeoutArg(args: Args, i: number): number {
  const timeoutMs = parseInt64(args.bytes, args.start(i), args.end(i));
  if (timeoutMs === undefined) {
    throw new MinikeyError("NOT_AN_INTEGER", "timeout is not an integer or out of range");
  }
  return checkTimeout(Number(timeoutMs));
}

/** Returns what it is given. */
export function checkTimeout(timeoutMs: number): number {
  if (timeoutMs < 0) throw new MinikeyError("OUT_OF_RANGE", "timeout is negative");
  if (timeoutMs >= TIMEOUT_MS_MAX) throw new MinikeyError("OUT_OF_RANGE", "timeout is out of range");
  return timeoutMs;
}
