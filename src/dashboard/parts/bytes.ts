/** Bytes as JSON carries them: as text where they are UTF-8, else as base64. */
import type { Word } from "./api.js";

export const encode = (text: string): Uint8Array<ArrayBuffer> => new TextEncoder().encode(text);

export const fromBase64 = (text: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(atob(text), (one) => one.charCodeAt(0));

/** In pieces: a call takes only so many arguments. */
export function toBase64(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8192)
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return btoa(text);
}

export function toWord(bytes: Uint8Array): Exclude<Word, number> {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return { base64: toBase64(bytes) };
  }
}
