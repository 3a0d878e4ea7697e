/** A command that is given word by word, as HTTP and a program with a node inside have it. */
import { allocUnsafeBytes, type Bytes, EMPTY_BYTES, utf8Length, writeText } from "../core/bytes.js";
import { Args } from "./types.js";

/** A string stands for its UTF-8 bytes. */
export type Word = string | Uint8Array;

/** The arguments one after the other in one buffer. */
export function toArgs(command: readonly Word[]): Args {
  let sizeBytes = 0;
  for (const word of command) sizeBytes += typeof word === "string" ? utf8Length(word) : word.length;
  return layOut(command, allocUnsafeBytes(sizeBytes), 0);
}

const BLOCK_BYTES = 4_000;
/** Of UTF-8, for a unit of UTF-16. */
const UNIT_BYTES_MAX = 3;

/** For who has many short commands: they share blocks of memory, and need not be measured first. No block is used again. */
export class ArgsBlocks {
  #block = EMPTY_BYTES;
  #length = 0;

  /** `command` has a word at least. */
  toArgs(command: readonly Word[]): Args {
    let bytesMax = 0;
    for (const word of command) bytesMax += UNIT_BYTES_MAX * word.length;
    if (bytesMax > BLOCK_BYTES / 4) return toArgs(command);
    if (this.#length + bytesMax > this.#block.length) {
      this.#block = allocUnsafeBytes(BLOCK_BYTES);
      this.#length = 0;
    }
    const args = layOut(command, this.#block, this.#length);
    this.#length = args.end(args.count - 1);
    return args;
  }
}

function layOut(command: readonly Word[], bytes: Bytes, from: number): Args {
  // Room for three words: a list that grows from empty takes three times as much.
  const args = new Args(bytes, [0, 0, 0, 0, 0, 0]);
  let at = from;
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
