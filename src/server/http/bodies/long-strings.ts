/** The bytes that a JSON string stands for, a slice a step. */
import { allocUnsafeBytes, asBytes, type Bytes } from "../../../core/bytes.js";
import type { Work } from "../../../core/work.js";

/** A multiple of 4, as base64 needs it. */
const SLICE_BYTES = 131_072;
const BACKSLASH = 0x5c;
/** What follows the backslash of `\u0041`. */
const ESCAPE_TAIL_BYTES = 5;

/** `text`: checked, without its quotes. Undefined when it has half of a surrogate pair, which has no UTF-8. */
export function* unescaping(text: Bytes, sliceBytes = SLICE_BYTES): Work<Bytes | undefined> {
  const bytes = Buffer.allocUnsafe(text.length);
  let length = 0;
  for (let start = 0; start < text.length; ) {
    if (start > 0) yield;
    let end = Math.min(start + sliceBytes, text.length);
    while (end < text.length && !mayBeCut(text, end)) end += 1;
    const slice = JSON.parse(`"${text.utf8Slice(start, end)}"`) as string;
    if (/\p{Surrogate}/u.test(slice)) return undefined;
    length += bytes.write(slice, length);
    start = end;
  }
  return asBytes(bytes.subarray(0, length));
}

/** Not within a character, an escape, or a pair of escapes. */
function mayBeCut(text: Bytes, at: number): boolean {
  if (text[at] === BACKSLASH) {
    return (
      text[at - 1] !== BACKSLASH && !/^ud[c-f]/i.test(text.latin1Slice(at + 1, Math.min(at + 4, text.length)))
    );
  }
  const isInCharacter = (text[at] & 0xc0) === 0x80;
  return !isInCharacter && !text.subarray(Math.max(0, at - ESCAPE_TAIL_BYTES), at).includes(BACKSLASH);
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
