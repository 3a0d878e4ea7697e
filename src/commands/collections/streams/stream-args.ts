/** Ids and ranges as commands on streams take them. Source: Redis 7.2, `t_stream.c`. */

import {
  ID_MAX,
  ID_MIN,
  msOf,
  nextId,
  parseId,
  previousId,
  SEQUENCE_MAX,
  type StreamId,
} from "../../../collections/stream-id.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Int64 } from "../../../core/int64.js";
import { listOf } from "../../../core/lists.js";
import { isWord } from "../../spec.js";
import type { Args } from "../../types.js";
import { spanArg } from "../open.js";

const invalidId = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", "Invalid stream ID specified as stream command argument");

/** Argument i as an id; without a sequence it is the first of its millisecond. */
export function idArg(args: Args, i: number): StreamId {
  const id = parseId(spanArg(args, i));
  if (id === undefined) throw invalidId();
  return id;
}

/** Arguments from i on as ids. */
export const idArgs = (args: Args, i: number): StreamId[] =>
  listOf(args.count - i, (at) => idArg(args, i + at));

/** What XADD asks for: any id, any in that millisecond, or this one. */
export type WantedId = "any" | { readonly ms: Int64 } | { readonly id: StreamId };

const DASH = 0x2d;
const STAR = 0x2a;

export function wantedIdArg(args: Args, i: number): WantedId {
  if (isWord(args, i, "*")) return "any";
  const { bytes, start, end } = spanArg(args, i);
  const dash = end - 2;
  if (dash <= start || bytes[dash] !== DASH || bytes[dash + 1] !== STAR) return { id: idArg(args, i) };
  const first = parseId({ bytes, start, end: dash });
  if (first === undefined || bytes.subarray(start, dash).includes(DASH)) throw invalidId();
  return { ms: msOf(first) };
}

const OPEN = 0x28;

/** Argument i as one end of a range: `-` and `+` are the ends of all ids, and `(` leaves the id itself out. */
export function boundArg(args: Args, i: number, end: "start" | "end"): StreamId {
  if (isWord(args, i, "-")) return ID_MIN;
  if (isWord(args, i, "+")) return ID_MAX;
  const text = spanArg(args, i);
  const isOpen = text.end - text.start > 1 && text.bytes[text.start] === OPEN;
  const span = isOpen ? { ...text, start: text.start + 1 } : text;
  const id = parseId(span, end === "start" ? 0 : SEQUENCE_MAX);
  if (id === undefined) throw invalidId();
  if (!isOpen) return id;
  const inside = end === "start" ? nextId(id) : previousId(id);
  if (inside === undefined) throw new MinikeyError("OUT_OF_RANGE", `invalid ${end} ID for the interval`);
  return inside;
}

/** Argument i as Redis shows it in an error: up to the first zero byte. */
export function shownArg(args: Args, i: number): string {
  const text = args.text(i);
  const zero = text.indexOf("\0");
  return zero === -1 ? text : text.slice(0, zero);
}

/** A name is stored in each stream that a command names, and shown with each pending entry. */
const NAME_BYTES_MAX = 1_024;

/** Argument i names a group or a consumer that may be new. Throws `VALUE_TOO_LARGE`. */
export function checkName(args: Args, i: number): void {
  if (args.end(i) - args.start(i) <= NAME_BYTES_MAX) return;
  throw new MinikeyError(
    "VALUE_TOO_LARGE",
    `the name of a group or a consumer has at most ${NAME_BYTES_MAX} bytes`,
  );
}
