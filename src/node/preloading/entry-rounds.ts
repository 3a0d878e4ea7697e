/** What applying an entry of the log will look up, as far as its commands tell. */

import type { Entry } from "../../codec/raft-types.js";
import { decodeCommandFrom } from "../../commands/encoding.js";
import { allKeysOf } from "../../commands/plan.js";
import { Args, type CommandSpec } from "../../commands/types.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { GroupId } from "../../core/ids.js";
import type { Preloader, WantedKey } from "../../ports/preloader.js";
import { BATCH_HEADER_BYTES, commandsOf, isCompressed } from "../partition/batch.js";
import { checkedKeysOf, type NodeCommandSpec, TXN_APPLY, TXN_PREPARE } from "../partition/node-commands.js";
import type { PartitionMachine } from "../partition/partition-machine.js";
import { type AnyCommand, pagesOfCommands } from "./command-pages.js";
import type { Rounds } from "./rounds.js";

interface Replica {
  readonly id: GroupId;
  readonly machine: PartitionMachine;
  readonly readable: PartitionMachine | undefined;
}

/** The keys, and then the pages of their collections. None of a compressed one: it is asked for again when it is expanded. */
export function* roundsOfEntry({ kind, data, index }: Entry, replica: Replica, preloader: Preloader): Rounds {
  if (kind !== "command" || data.length <= BATCH_HEADER_BYTES || isCompressed(data)) return;
  const { id: group, machine } = replica;
  const commands: AnyCommand[] = [];
  for (const reader = commandsOf(data); reader.remaining > 0; ) {
    const args = new Args(EMPTY_BYTES);
    commands.push({ spec: machine.lookup(decodeCommandFrom(reader, args)), args });
  }
  yield commands
    .flatMap(({ spec, args }) => (spec === undefined ? [] : keysOfCommand(spec, args)))
    .map(({ key, isHeadEnough = false }) => ({ group, key, isHeadEnough }));
  if (machine.view.pages.made === 0) return;
  const source = { preloader, groupOf: () => group, machineOf: () => replica.readable };
  for (const keys of pagesOfCommands(source, commands)) {
    // A long backlog waits for nothing.
    if (index <= machine.appliedIndex) return;
    yield keys;
  }
}

/** With no option but a time, `SET` is one of them (docs/adr/0005). */
const NEEDING_NO_VALUE = new Set(
  "DEL UNLINK EXISTS TOUCH TYPE TTL PTTL EXPIRETIME PEXPIRETIME SETNX SETEX PSETEX MSET PURGE".split(" "),
);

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
