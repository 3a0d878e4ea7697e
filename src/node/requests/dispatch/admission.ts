/** What a node finds out about a command before it sends it anywhere. */
import { type AdmissionRules, checkCommand } from "../../../commands/check.js";
import { eventualRefusal } from "../../../commands/eventual.js";
import { commonPartition, keyIndexes, type PartitionOf } from "../../../commands/plan.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Random } from "../../../ports/random.js";
import { slotOfBytes } from "../../../sharding/slots.js";
import type { Route } from "../../cluster/router.js";
import { ONCE, onceOf, unwrapped } from "../../partition/node-commands.js";

/** What a node goes by. `nowMs`: the cluster's time. */
export const admissionRules = (
  valueBytesMax: number,
  nowMs: () => number,
  random: Pick<Random, "below">,
): Required<AdmissionRules> => ({ valueBytesMax, nowMs, seed: () => 1 + random.below(2 ** 32 - 1) });

/** The partition that carries the command out, or −1 when several do, or the node from what they say. */
export function partitionFor(spec: CommandSpec, args: Args, route: Route): number {
  if (spec.keys.first === 0 || spec.routing === "query" || spec.isStaged) return -1;
  // Any number of values, also of a single partition, may take several turns to read.
  const isHere = route.eventual === undefined && route.guarantee === "stale";
  if (spec.routing === "gather" && !isHere) return -1;
  return commonPartition(spec, args, route.partitionOf);
}

/**
 * The command as it is carried out, which may be `args` themselves. Throws `MinikeyError` for what can be told to be
 * wrong without the data.
 */
export function admit(spec: CommandSpec, args: Args, rules: AdmissionRules, partitionOf: PartitionOf): Args {
  const admitted = checkCommand(spec, args, rules);
  if (spec.opcode === ONCE.opcode) return admitOnce(admitted, rules, partitionOf);
  checkKeysInside(spec, admitted, partitionOf);
  return admitted;
}

/** The command that `admitted`, as {@link admit} gave it, is carried out as: `spec`, unless that has become another. */
export function carriedOutAs(spec: CommandSpec, args: Args, admitted: Args): CommandSpec {
  if (admitted === args) return spec;
  return COMMANDS.lookup(admitted.bytes, admitted.start(0), admitted.end(0)) ?? spec;
}

/** What names one partition writes to no other, also not within a `ONCE`: nobody would find it there. */
export function checkKeysInside(spec: CommandSpec, args: Args, partitionOf: PartitionOf): void {
  const { keysInside } = spec.opcode === ONCE.opcode ? ONCE : spec;
  if (keysInside === undefined) return;
  const partition = commonPartition(spec, args, partitionOf);
  const positions = keysInside(args);
  for (let i = 0; i < positions.length; i += 2) {
    if (partitionOf(slotOfBytes(args.bytes, positions[i], positions[i + 1])) !== partition) {
      throw new MinikeyError("BAD_REQUEST", "the records lie in several partitions");
    }
  }
}

/** Why a command that was admitted cannot be kept in the route's keyspace, which is eventual. */
export function refusedEventually(spec: CommandSpec, args: Args, route: Route): MinikeyError | undefined {
  const { name } = route.keyspace;
  if (spec.opcode !== ONCE.opcode) return eventualRefusal(spec, args, name);
  const inner = unwrapped(args);
  return inner.spec && eventualRefusal(inner.spec, inner.args, name);
}

/** `ONCE session number command …`: the command is checked as if it came alone. */
function admitOnce(args: Args, rules: AdmissionRules, partitionOf: PartitionOf): Args {
  const { spec, args: inner } = unwrapped(args);
  const isNumber = /^[0-9]{1,15}$/.test(args.text(2));
  const isUsable = spec?.access === "write" && spec.opcode !== ONCE.opcode;
  const [firstKey, ...otherKeys] = isUsable ? keyIndexes(spec, inner) : [];
  if (!isNumber || !isUsable || firstKey !== 1 || otherKeys.length > 0) {
    throw new MinikeyError("SYNTAX", "ONCE takes a session, a number and a write on one key, named first");
  }
  const admitted = checkCommand(spec, inner, rules);
  checkKeysInside(spec, admitted, partitionOf);
  return admitted === inner ? args : onceOf(args, admitted);
}
