/**
 * A command's arguments as the slow log shows them: kept when the command is read, as nothing of them is there when it is
 * answered, and taken apart only if it was slow. Long ones are cut as Redis cuts them; secrets are never kept.
 */

import type { Args, CommandSpec } from "../../commands/types.js";
import { allocOwnBytes, copyInto, writeKey } from "../../core/bytes.js";

const ARGUMENTS_MAX = 32;
const ARGUMENT_BYTES_MAX = 128;

/** How many words are shown of commands that may have passwords, tokens or other secrets behind them. */
const SHOWN_OF_SECRETS: ReadonlyMap<string, number> = new Map([
  ["AUTH", 1],
  ["HELLO", 2],
  ["ACL", 2],
  ["CLUSTER", 2],
  ["CONFIG", 3],
  // It has another command inside.
  ["ONCE", 4],
]);

const REDACTED = "(redacted)";

/**
 * One character a byte: each word's length, and the word. One string is much cheaper to make, and to collect, than a buffer
 * or a string for each.
 */
export type KeptArguments = string;

/** A word that is cut, with what says so, has fewer than 256 bytes. */
const scratch = allocOwnBytes(256 * ARGUMENTS_MAX);

export function keepArguments({ name }: CommandSpec, args: Args): KeptArguments {
  const shown = SHOWN_OF_SECRETS.get(name) ?? args.count;
  const count = args.count > ARGUMENTS_MAX ? ARGUMENTS_MAX - 1 : args.count;
  let end = 0;
  for (let i = 0; i < count; i += 1) end = i < shown ? putArgument(end, args, i) : putWord(end, 0, REDACTED);
  if (count < args.count) end = putWord(end, 0, `... (${args.count - count} more arguments)`);
  return scratch.latin1Slice(0, end);
}

export function wordsOf(kept: KeptArguments): string[] {
  const words: string[] = [];
  for (let at = 0; at < kept.length; at += 1 + kept.charCodeAt(at)) {
    words.push(kept.slice(at + 1, at + 1 + kept.charCodeAt(at)));
  }
  return words;
}

/** As `putWord`. */
function putArgument(at: number, args: Args, i: number): number {
  const shownBytes = Math.min(args.lengthBytes(i), ARGUMENT_BYTES_MAX);
  const cutBytes = args.lengthBytes(i) - shownBytes;
  copyInto(scratch, at + 1, args.bytes, args.start(i), args.start(i) + shownBytes);
  return putWord(at, shownBytes, cutBytes === 0 ? "" : `... (${cutBytes} more bytes)`);
}

/** Of which so many bytes are there already, and `rest` follows. Returns where it ends. */
function putWord(at: number, sizeBytes: number, rest: string): number {
  scratch[at] = sizeBytes + rest.length;
  writeKey(scratch, at + 1 + sizeBytes, rest);
  return at + 1 + scratch[at];
}
