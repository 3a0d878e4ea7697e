/** The keys that applying an entry of the log will look up, as far as its commands tell. */

import type { Entry } from "../../codec/raft-types.js";
import { decodeCommandFrom } from "../../commands/encoding.js";
import { allKeysOf } from "../../commands/plan.js";
import { Args, type CommandSpec } from "../../commands/types.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type WantedKey } from "../../ports/preloader.js";
import { BATCH_HEADER_BYTES, commandsOf } from "./batch.js";
import { checkedKeysOf, type NodeCommandSpec, TXN_APPLY, TXN_PREPARE } from "./node-commands.js";

/** Finds a command by the number it has in the log. */
export type OpcodeLookup = (opcode: number) => CommandSpec | NodeCommandSpec | undefined;

export function keysOfEntry({ kind, data }: Entry, lookup: OpcodeLookup): WantedKey[] {
  if (kind !== "command" || data.length <= BATCH_HEADER_BYTES) return [];
  const args = new Args(EMPTY_BYTES);
  const keys: WantedKey[][] = [];
  for (const reader = commandsOf(data); reader.remaining > 0; ) {
    const spec = lookup(decodeCommandFrom(reader, args));
    if (spec !== undefined) keys.push(keysOfCommand(spec, args));
  }
  return keys.flat();
}

/** With no option but a time, `SET` is one of them (docs/adr/0005). */
const NEEDING_NO_VALUE = new Set("DEL UNLINK EXISTS TOUCH SETNX SETEX PSETEX MSET PURGE".split(" "));

/** As a strong keyspace looks them up. */
export function keysOfCommand(spec: CommandSpec | NodeCommandSpec, args: Args): WantedKey[] {
  const isHeadEnough =
    spec.name === "SET" ? args.count === 3 || args.count === 5 : NEEDING_NO_VALUE.has(spec.name);
  try {
    if (spec === TXN_PREPARE || spec === TXN_APPLY) return checkedKeysOf(args);
    return allKeysOf(spec, args).map((key) => ({ key, isHeadEnough }));
  } catch (error) {
    // That is its reply when it is applied.
    if (error instanceof MinikeyError) return [];
    throw error;
  }
}
