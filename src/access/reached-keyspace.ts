/** Which keyspace a command reaches: what users are limited to is checked for exactly that one. */
import { NOT_A_KEY } from "../commands/pubsub.js";
import type { Args, CommandSpec } from "../commands/types.js";
import type { KeyspaceId } from "../core/ids.js";
import { parseInt64 } from "../core/int64.js";
import type { SelectedKeyspace } from "./access-control.js";
import type { Asked, KeyspaceNames } from "./selector.js";

export interface KeyspaceLookup {
  keyspaceById(id: KeyspaceId): KeyspaceNames | undefined;
  keyspaceByNumber(number: number): KeyspaceNames | undefined;
  keyspaceByName(name: string): KeyspaceNames | undefined;
}

/** Subcommands without keys in their arguments that answer from the selected keyspace. */
const OF_SLOTS: ReadonlySet<string> = new Set(["CLUSTER|GETKEYSINSLOT", "CLUSTER|COUNTKEYSINSLOT"]);

/** Subcommands count as commands of their own. */
export function reachedKeyspace(
  spec: CommandSpec,
  args: Args,
  selected: SelectedKeyspace,
  keyspaces: KeyspaceLookup,
): Asked["keyspace"] {
  switch (spec.name) {
    case "FLUSHALL":
    case "KEYSPACE|CREATE":
    case "BACKUP|RESTORE":
    case "BACKUP|SCHEDULE":
      return "all";
    case "BACKUP|START":
      return args.count < 4 ? "all" : (keyspaces.keyspaceByName(args.text(3)) ?? "none");
    case "KEYSPACE|ALTER":
    case "KEYSPACE|DROP":
    case "KEYSPACE|SPLIT":
      return keyspaces.keyspaceByName(args.text(2)) ?? "none";
    case "SELECT": {
      const number = parseInt64(args.bytes, args.start(1), args.end(1));
      return number === undefined ? "none" : ofNumber(Number(number), keyspaces);
    }
  }
  const hasKeys = spec.keys.first !== 0 && spec.keyAccess[0] !== NOT_A_KEY;
  if (spec.routing === "local" && !hasKeys && !OF_SLOTS.has(spec.name)) return "none";
  const { keyspace, number } = selected;
  return number === undefined
    ? (keyspaces.keyspaceById(keyspace) ?? { number: keyspace, name: undefined })
    : ofNumber(number, keyspaces);
}

const ofNumber = (number: number, keyspaces: KeyspaceLookup): KeyspaceNames =>
  keyspaces.keyspaceByNumber(number) ?? { number, name: undefined };
