/**
 * Where a command's keys lie, and the command cut into one share a partition. `partitionOf` maps a slot to its
 * partition in the keyspace concerned.
 */
import { assert } from "../core/assert.js";
import type { Key } from "../core/bytes.js";
import type { PathList } from "../document/path-list.js";
import { slotOfBytes } from "../sharding/slots.js";
import { firstKeyArgument, keyArguments, lastKeyArgument, nextKeyArgument } from "./key-positions.js";
import { Args, type CommandSpec, type QueryPlan } from "./types.js";

export type PartitionOf = (slot: number) => number;

/** The slot of argument i, read as a key. */
export function slotOfArg(args: Args, i: number): number {
  return slotOfBytes(args.bytes, args.start(i), args.end(i));
}

/** The arguments that hold keys, in order. */
export const keyIndexes = (spec: CommandSpec, args: Args): number[] => keyArguments(spec.keys, args);

/** In their order, each as often as it is named. */
export function namedKeys({ keys }: Pick<CommandSpec, "keys">, args: Args): Key[] {
  if (keys.first === 0) return [];
  const first = firstKeyArgument(keys, args);
  const last = lastKeyArgument(keys, args);
  if (first > last) return [];
  const named = [args.key(first)];
  for (let i = nextKeyArgument(keys, first); i <= last; i = nextKeyArgument(keys, i)) named.push(args.key(i));
  return named;
}

/** Those that it names, and those inside its arguments. */
export function allKeysOf(
  spec: Pick<CommandSpec, "keys"> & Partial<Pick<CommandSpec, "keysInside">>,
  args: Args,
): Key[] {
  const keys = namedKeys(spec, args);
  const inside = spec.keysInside?.(args) ?? [];
  for (let i = 0; i < inside.length; i += 2) keys.push(args.bytes.latin1Slice(inside[i], inside[i + 1]));
  return keys;
}

/** The partition that holds all of the command's keys, or −1 when they lie in several. The command has keys. */
export function commonPartition(spec: CommandSpec, args: Args, partitionOf: PartitionOf): number {
  const { keys } = spec;
  const first = firstKeyArgument(keys, args);
  const partition = partitionOf(slotOfArg(args, first));
  const last = lastKeyArgument(keys, args);
  for (let i = nextKeyArgument(keys, first); i <= last; i = nextKeyArgument(keys, i)) {
    if (partitionOf(slotOfArg(args, i)) !== partition) return -1;
  }
  return partition;
}

/** One partition's share of a command. */
export interface Share {
  readonly partition: number;
  /** The command with this partition's keys alone; refers to the bytes of the whole command. */
  readonly args: Args;
  /** Of each key in `args`, which of the whole command's keys it is, from 0: where its reply belongs. */
  readonly positions: number[];
}

/**
 * A command of routing `sum` or `gather`, or one that is carried out key by key, cut by partition, in the order of each
 * partition's first key.
 */
export function splitByPartition(spec: CommandSpec, args: Args, partitionOf: PartitionOf): Share[] {
  assert(
    spec.routing === "sum" || spec.routing === "gather" || spec.eventual === "each key",
    "% is not split by partition",
    spec.name,
  );
  const { first, step } = spec.keys;
  const last = lastKeyArgument(spec.keys, args);
  const shares = new Map<number, Share>();
  for (let i = first; i <= last; i += step) {
    const partition = partitionOf(slotOfArg(args, i));
    let share = shares.get(partition);
    if (share === undefined) {
      share = { partition, args: new Args(args.bytes), positions: [] };
      share.args.pushRange(args, 0, first);
      shares.set(partition, share);
    }
    share.args.pushRange(args, i, Math.min(i + step, args.count));
    share.positions.push((i - first) / step);
  }
  const result = [...shares.values()];
  for (const share of result) share.args.pushRange(args, last + step, args.count);
  return result;
}

/** Adds the paths of a command of routing `query`. When it throws, some may have been added. */
export function planQuery(spec: CommandSpec, args: Args, paths: PathList): QueryPlan {
  const query = spec.query;
  assert(query !== undefined, "% has no lookups", spec.name);
  return query(args, paths);
}
