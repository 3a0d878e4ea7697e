/** A command that is given word by word, as HTTP and a program with a node inside have it. */
import { allocUnsafeBytes, utf8Length, writeText } from "../core/bytes.js";
import { Args } from "./types.js";

/** A string stands for its UTF-8 bytes. */
export type Word = string | Uint8Array;

/** The arguments one after the other in one buffer. */
export function toArgs(command: readonly Word[]): Args {
  let sizeBytes = 0;
  for (const word of command) sizeBytes += typeof word === "string" ? utf8Length(word) : word.length;
  const bytes = allocUnsafeBytes(sizeBytes);
  const args = new Args(bytes);
  let at = 0;
  for (const word of command) {
    const start = at;
    if (typeof word === "string") at += writeText(bytes, at, word);
    else {
      bytes.set(word, at);
      at += word.length;
    }
    args.push(start, at);
  }
  return args;
}
