/**
 * Commands whose keys lie in several partitions, as those of `MSET`, `DEL` and `MGET`: each key is by itself in an eventual
 * keyspace, so they are cut into one command a partition.
 *
 * Where this node's replicas carry out all parts as they come, each has its place among the commands of its connection. Then the
 * command waits for none before it, nor those behind it for the command.
 */
import { keyIndexes, namedKeys, type Share, slotOfArg, splitByPartition } from "../../../commands/plan.js";
import { LongList, OK, type Reply } from "../../../commands/reply.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { groupIn, type Route } from "../../cluster/router.js";
import { newReadRetainer, retainReply } from "../../partition/retain-reply.js";
import type { PlacedCommand } from "../../requests/dispatch/placed-command.js";
import { type Done, gatherAll, inOrder, sumOf } from "../../requests/gather.js";
import { groupOfKey } from "../../requests/reads/local-reads.js";
import type { EventualHost } from "../parts.js";
import { isAtOne } from "./command-parts.js";

/** A read with places takes one turn. Larger ones wait, and are spread over turns (values-read.ts). */
const PLACED_KEYS_MAX = 256;
const PLACED_BYTES_MAX = 1024 * 1024;

export const goesKeyByKey = ({ keys, routing, eventual }: CommandSpec): boolean =>
  keys.first > 0 && (routing === "sum" || routing === "gather" || eventual === "each key");

/** Whether all parts would have their places now. `isDirect`: whether that in a partition would. */
export function hasPlaces(
  host: Pick<EventualHost, "replica">,
  { spec, args, route }: Pick<PlacedCommand, "spec" | "args" | "route">,
  isDirect: (group: GroupId) => boolean,
): boolean {
  if (!goesKeyByKey(spec) || (spec.access === "read" && args.count > PLACED_KEYS_MAX + 1)) return false;
  const indexes = keyIndexes(spec, args);
  const partitions = new Set<number>();
  for (const i of indexes) partitions.add(route.partitionOf(slotOfArg(args, i)));
  for (const partition of partitions) if (!isDirect(groupIn(route.keyspace, partition))) return false;
  if (spec.routing !== "gather") return true;
  const keys = indexes.map((i) => args.key(i));
  // Writes that wait before it are not measured. The pause of their connection bounds them, unless a key is read many times.
  if (new Set(keys).size < keys.length) return false;
  return valueBytesHere(host, keys, route) <= PLACED_BYTES_MAX;
}

/** Of what this node's replicas have under these keys. */
export function valueBytesHere(
  host: Pick<EventualHost, "replica">,
  keys: readonly Key[],
  route: Route,
): number {
  return keys.reduce((sum, key) => sum + (host.replica(groupOfKey(key, route))?.writtenBytes(key) ?? 0), 0);
}

/** In a run. Not what this node would else carry out by itself, over several turns. */
export function mayGoInParts(host: Pick<EventualHost, "replica">, command: PlacedCommand): boolean {
  const { spec, args, kind, route } = command;
  if (!goesKeyByKey(spec) || args.count > 1 + PLACED_KEYS_MAX * spec.keys.step) return false;
  if (kind === "read" || kind === "write" || !isAtOne(command)) return true;
  return namedKeys(spec, args).some((key) => host.replica(groupOfKey(key, route))?.isComplete !== true);
}

/** The parts count one by one in the order of the context, in place of the command. `start` carries one out. */
export function startInPlaces(command: PlacedCommand, start: (part: PlacedCommand) => void): void {
  const { spec, args, kind, route, context, sink } = command;
  const shares = splitByPartition(spec, args, route.partitionOf);
  const finish = gatherParts(spec, shares, (reply) => sink.onReply(reply));
  context.order?.startParts(kind, shares.length);
  shares.forEach(({ args: part, partition }, i) => {
    start({ spec, args: part, partition, kind, route, context, sink: { onReply: (it) => finish(i, it) } });
  });
}

/** Without places. `ask` carries a part out. */
export function askByPartition(
  { spec, args, route }: Pick<PlacedCommand, "spec" | "args" | "route">,
  ask: (part: Args, group: GroupId, done: Done) => void,
  done: Done,
): void {
  const shares = splitByPartition(spec, args, route.partitionOf);
  const finish = gatherParts(spec, shares, done);
  shares.forEach(({ args: part, partition }, i) => {
    ask(part, groupIn(route.keyspace, partition), (reply) => finish(i, reply));
  });
}

/** Returns what is to be told the reply of each share. */
function gatherParts(
  spec: CommandSpec,
  shares: readonly Share[],
  done: Done,
): (i: number, reply: Reply) => void {
  const finish = gatherAll(shares.length, (replies) => {
    done(spec.routing === "gather" ? inOrder(shares, replies) : replyOfParts(spec, replies));
  });
  const retain = spec.access === "read" ? newReadRetainer() : retainReply;
  // A part of an `MGET` with large values may come as a long list (values-read.ts).
  return (i, reply) => {
    const kept = retain(reply);
    finish(i, kept instanceof LongList ? kept.toArray() : kept);
  };
}

/** Of a command that was carried out in parts, and answers a count or `OK`. */
export function replyOfParts({ routing, access }: CommandSpec, replies: readonly Reply[]): Reply {
  if (routing === "sum") return sumOf(replies, access);
  const errors = replies.filter((reply) => reply instanceof MinikeyError);
  if (errors.length === 0) return replies.find((reply) => reply !== OK) ?? OK;
  const [error] = errors;
  const isUnknown = errors.some(({ outcome }) => outcome === "unknown");
  if (errors.length === replies.length && !isUnknown) return error;
  return new MinikeyError("OUTCOME_UNKNOWN", `not all keys could be written: ${error.message}`);
}
