/** A key as messages name it: in quotes, on one line, and only the beginning of a long one. */

const KEY_BYTES_SHOWN = 100;

export function quoteKey(key: Uint8Array): string {
  const shown = Buffer.from(key.subarray(0, KEY_BYTES_SHOWN)).toString();
  return `${JSON.stringify(shown)}${key.length > KEY_BYTES_SHOWN ? "…" : ""}`;
}
