/**
 * Commands about keys and the server that Redis has and MinikeyDB has not, with the reason that clients are told.
 * docs/redis-compatibility.md lists them. Those of other kinds (bits, geo …) are unknown commands.
 */
import { unsupported, wrongArity } from "../../commands/errors.js";
import type { Args } from "../../commands/types.js";
import type { MinikeyError } from "../../core/errors.js";

/** By name: the arity that Redis checks first, and why there is no such command. */
const COMMANDS: Readonly<Record<string, readonly [arity: number, why: string]>> = {
  DEBUG: [-2, "it is for tests of Redis itself"],
  FAILOVER: [-1, "a cluster chooses its leaders by itself"],
  MIGRATE: [-6, "no node writes to other servers; a Redis can migrate to this one"],
  MONITOR: [1, "no node sees every command"],
  MOVE: [3, "a key stays in its keyspace"],
  PSYNC: [-3, "nodes copy their data to each other only"],
  REPLCONF: [-1, "nodes copy their data to each other only"],
  REPLICAOF: [3, "a node belongs to the cluster that it is started with"],
  SHUTDOWN: [-1, "a node is stopped by SIGTERM or Ctrl-C"],
  SLAVEOF: [3, "a node belongs to the cluster that it is started with"],
  SORT: [-2, "whoever reads a list or set sorts it"],
  SORT_RO: [-2, "whoever reads a list or set sorts it"],
  SWAPDB: [3, "a keyspace keeps its number"],
  SYNC: [1, "nodes copy their data to each other only"],
};

const NAME_BYTES_MAX = Math.max(...Object.keys(COMMANDS).map((name) => name.length));

/** Undefined for a command that is simply not known. */
export function unsupportedCommand(args: Args): MinikeyError | undefined {
  if (args.lengthBytes(0) > NAME_BYTES_MAX) return undefined;
  const name = args.text(0).toUpperCase();
  if (!Object.hasOwn(COMMANDS, name)) return undefined;
  const [arity, why] = COMMANDS[name];
  const fits = arity >= 0 ? args.count === arity : args.count >= -arity;
  return fits ? unsupported(name, why) : wrongArity(name.toLowerCase());
}
