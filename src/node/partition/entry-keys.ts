/** The keys that applying an entry of the log will look up, as far as its commands tell. */
import type { Entry } from "../../codec/raft-types.js";
import { decodeCommandFrom } from "../../commands/encoding.js";
import { allKeysOf } from "../../commands/plan.js";
import { Args, type CommandSpec } from "../../commands/types.js";
import { EMPTY_BYTES, type Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { BATCH_HEADER_BYTES, commandsOf } from "./batch.js";
import { checkedKeysOf, type NodeCommandSpec, TXN_APPLY, TXN_PREPARE } from "./node-commands.js";

/** Finds a command by the number it has in the log. */
export type OpcodeLookup = (opcode: number) => CommandSpec | NodeCommandSpec | undefined;

export function keysOfEntry({ kind, data }: Entry, lookup: OpcodeLookup): Key[] {
  if (kind !== "command" || data.length <= BATCH_HEADER_BYTES) return [];
  const args = new Args(EMPTY_BYTES);
  const keys: Key[][] = [];
  for (const reader = commandsOf(data); reader.remaining > 0; ) {
    const spec = lookup(decodeCommandFrom(reader, args));
    if (spec !== undefined) keys.push(keysOfCommand(spec, args));
  }
  return keys.flat();
}

function keysOfCommand(spec: CommandSpec | NodeCommandSpec, args: Args): Key[] {
  try {
    return spec === TXN_PREPARE || spec === TXN_APPLY ? checkedKeysOf(args) : allKeysOf(spec, args);
  } catch (error) {
    // That is its reply when it is applied.
    if (error instanceof MinikeyError) return [];
    throw error;
  }
}
