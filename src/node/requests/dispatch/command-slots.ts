/**
 * Which slots a command is about, for the order of its context: one over several partitions has no place among what is
 * written to them, so what concerns the same slots waits for it (protocol/context-order.ts).
 */

import { firstKeyArgument, lastKeyArgument } from "../../../commands/key-positions.js";
import { keyIndexes, planQuery, slotOfArg } from "../../../commands/plan.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { listOf } from "../../../core/lists.js";
import { PathList } from "../../../document/path-list.js";
import { GrowingKey, SLOT_COUNT } from "../../../sharding/slots.js";
import type { Claim, SlotsKind } from "../../protocol/context-order.js";
import { ANY_SLOT, type Slots } from "../../protocol/taken-slots.js";

/** What the command may have to wait for. */
export function slotsOf(spec: CommandSpec, args: Args): Slots {
  if (spec.routing === "query") return slotsOfPaths(pathsOf(spec, args));
  const { first, last } = spec.keys;
  if (first === 0 || (spec.keysInside?.(args).length ?? 0) > 0) return ANY_SLOT;
  return first === last ? slotOfArg(args, first) : slotsOfKeys(spec, args);
}

/** Of more keys than there are slots, all: to hash each takes long, and whoever waits in vain loses only time. */
function slotsOfKeys(spec: CommandSpec, args: Args): ReadonlySet<number> {
  const { keys } = spec;
  const count = (lastKeyArgument(keys, args) - firstKeyArgument(keys, args)) / keys.step;
  if (count > SLOT_COUNT) return new Set(listOf(SLOT_COUNT, (slot) => slot));
  return new Set(keyIndexes(spec, args).map((i) => slotOfArg(args, i)));
}

/** A `QUERY` counts as a read of one key, in however many it has to look for its value (docs/adr/0046). */
export function claimOf(spec: CommandSpec, args: Args, kind: SlotsKind): Claim {
  const paths = spec.routing === "query" ? pathsOf(spec, args) : undefined;
  const slots = paths === undefined ? slotsOfKeys(spec, args) : slotsOfPaths(paths);
  return { kind, slots, holdsWrites: kind === "slots-write" || (slots.size > 1 && paths?.count !== 1) };
}

export function pathsOf(spec: CommandSpec, args: Args): PathList {
  const paths = new PathList();
  try {
    planQuery(spec, args, paths);
    return paths;
  } catch {
    // Whoever carries it out says what is wrong with it, and looks at nothing.
    return new PathList();
  }
}

/** Of all keys that they may mean. */
function slotsOfPaths(paths: PathList): ReadonlySet<number> {
  const slots = new Set<number>();
  const growing = new GrowingKey();
  for (let path = 0; path < paths.count; path += 1) {
    growing.reset(paths.bytes, paths.startOf(path));
    const end = paths.firstKeyOf(path + 1);
    for (let key = paths.firstKeyOf(path); key < end; key += 1)
      slots.add(growing.slotTo(paths.endOfKey(key)));
  }
  return slots;
}
