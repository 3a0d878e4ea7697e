/** A key as messages name it: as the shell shows and reads it, and only the beginning of a long one. */
import { quoteBytes } from "../quote.js";

const KEY_BYTES_SHOWN = 100;
/** Of one character in UTF-8. */
const CONTINUATION_BYTES_MAX = 3;

export function quoteKey(key: Uint8Array): string {
  if (key.length <= KEY_BYTES_SHOWN) return quoteBytes(Buffer.from(key));
  // With half a character at its end, all of a text would be shown as bytes.
  let end = KEY_BYTES_SHOWN;
  while (end > KEY_BYTES_SHOWN - CONTINUATION_BYTES_MAX && (key[end] & 0xc0) === 0x80) end -= 1;
  return `${quoteBytes(Buffer.from(key.subarray(0, end)))}…`;
}
