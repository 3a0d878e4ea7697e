/** The bytes that a JSON string stands for, a slice a step. */
import { allocUnsafeBytes, asBytes, type Bytes } from "../../../core/bytes.js";
import type { Work } from "../../../core/work.js";

/** A multiple of 4, as base64 needs it. */
const SLICE_BYTES = 131_072;
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
/** Of `\u0041`. */
const ESCAPE_BYTES = 6;

/** `text`: checked, without its quotes. Undefined when it has half of a surrogate pair, which has no UTF-8. */
export function* unescaping(text: Bytes, sliceBytes = SLICE_BYTES): Work<Bytes | undefined> {
  const bytes = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let start = 0; start < text.length; ) {
    if (start > 0) yield;
    const end = start + sliceBytes >= text.length ? text.length : cutFrom(text, start, start + sliceBytes);
    const slice = JSON.parse(`"${text.utf8Slice(start, end)}"`) as string;
    if (/\p{Surrogate}/u.test(slice)) return undefined;
    length += bytes.write(slice, length);
    start = end;
  }
  return asBytes(bytes.subarray(0, length));
}

/** `at`, or a few bytes on: not within an escape, a character, or a pair of escapes. At `start` none of these is under way. */
function cutFrom(text: Bytes, start: number, at: number): number {
  let end = Math.max(at, endOfEscapeBefore(text, start, at));
  while ((text[end] & 0xc0) === 0x80) end += 1;
  const next = text.latin1Slice(end, Math.min(end + ESCAPE_BYTES, text.length));
  return /^\\ud[c-f]/i.test(next) ? end + ESCAPE_BYTES : end;
}

function endOfEscapeBefore(text: Bytes, start: number, at: number): number {
  const last = start + text.subarray(start, at).lastIndexOf(BACKSLASH);
  let first = last + 1;
  while (first > start && text[first - 1] === BACKSLASH) first -= 1;
  // Backslashes in a row escape each other in pairs.
  if ((last + 1 - first) % 2 === 0) return last + 1;
  return last + (text[last + 1] === LETTER_U ? ESCAPE_BYTES : 2);
}

/** Undefined unless `text` is base64 as RFC 4648 §4 has it, with padding. */
export function* unpacking(text: Bytes, sliceBytes = SLICE_BYTES): Work<Bytes | undefined> {
  const bytes = allocUnsafeBytes(3 * Math.ceil(text.length / 4));
  let length = 0;
  for (let start = 0; start < text.length; start += sliceBytes) {
    if (start > 0) yield;
    // Only the last slice may be padded.
    if (length % 3 !== 0) return undefined;
    const slice = text.latin1Slice(start, Math.min(start + sliceBytes, text.length));
    const part = Buffer.from(slice, "base64");
    if (part.toString("base64") !== slice) return undefined;
    length += part.copy(bytes, length);
  }
  return bytes.subarray(0, length);
}
