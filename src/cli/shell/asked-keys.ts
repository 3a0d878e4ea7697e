/** What a command of the shell is about, and whether it writes: from the command table and the path of a QUERY. */
import type { Argument } from "../../client/wire.js";
import { parseCompute } from "../../commands/compute/compute-words.js";
import { keyArguments } from "../../commands/key-positions.js";
import { COMMANDS } from "../../commands/table.js";
import { Args, type CommandSpec } from "../../commands/types.js";
import { asBytes, type Bytes, concatBytes, type Key, utf8ToBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { candidates, parseKeyPath } from "../../document/key-path.js";
import type { AskedKeys } from "./server-watch.js";

export interface Asked {
  readonly access: "read" | "write" | "none";
  /** Every key that decides about the answer. */
  readonly keys: AskedKeys;
}

const NOTHING: Asked = { access: "none", keys: [] };

/** @param words with the command's name first */
export function askedBy(words: readonly Argument[]): Asked {
  const spec = COMMANDS.byName(String(words[0]));
  // A script may touch keys that it has not declared.
  if (spec?.script !== undefined) return { access: spec.script.access, keys: "all" };
  const access = spec && accessOf(spec);
  if (spec === undefined || access === undefined) return NOTHING;
  if (spec.keys.first > 0) return { access, keys: keysAt(spec, words) };
  return { access, keys: "all" };
}

/** Some commands that the node answers by itself are about data all the same: FLUSHALL, RESTORE, DUMP. */
function accessOf({ access, flags, keys }: CommandSpec): "read" | "write" | undefined {
  if (access !== "none") return access;
  if (flags.includes("write")) return "write";
  return keys.first > 0 ? "read" : undefined;
}

/** Of a path: each key that it may mean. A path that is none is about nothing: the server refuses it. */
export const askedByPath = (path: string): Asked => readOf(() => keysOfPath(path));

/** Of every path that a COMPUTE binds. @param words without the command's name */
export const askedByCompute = (words: readonly string[]): Asked =>
  readOf(() => parseCompute(words).bindings.flatMap(({ path }) => keysOfPath(path)));

const keysOfPath = (path: string): Key[] => candidates(parseKeyPath(path)).map((candidate) => candidate.key);

function readOf(keys: () => readonly Key[]): Asked {
  try {
    return { access: "read", keys: keys() };
  } catch (error) {
    if (error instanceof MinikeyError) return NOTHING;
    throw error;
  }
}

function keysAt(spec: CommandSpec, words: readonly Argument[]): Key[] {
  const encoded = words.map(bytesOf);
  const args = new Args(concatBytes(encoded));
  let end = 0;
  for (const { length } of encoded) {
    args.push(end, end + length);
    end += length;
  }
  return keyArguments(spec.keys, args).map((i) => args.key(i));
}

const bytesOf = (word: Argument): Bytes =>
  word instanceof Uint8Array ? asBytes(word) : utf8ToBytes(String(word));
