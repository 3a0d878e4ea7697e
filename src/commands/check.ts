/**
 * What can be checked of a command before it goes anywhere: its number of arguments, the sizes of keys and
 * values, and its own rules. Done once, by the node that received it; nothing refused here is replicated.
 */
import { KEY_BYTES_MAX } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { valueTooLarge, wrongArity } from "./errors.js";
import { firstKeyArgument, lastKeyArgument, nextKeyArgument } from "./key-positions.js";
import type { Args, CommandSpec } from "./types.js";

export const DEFAULT_VALUE_BYTES_MAX = 8 * 1024 * 1024;
/** No node has a lower limit for values: the least that `--max-value-size` takes. */
export const VALUE_LIMIT_BYTES_MIN = 1024;
/** That one command names. All are opened in one turn of the event loop. */
const COLLECTIONS_MAX = 65_536;

export interface Limits {
  /** The longest value, and the longest argument that a client may send. */
  readonly valueBytesMax: number;
}

export interface AdmissionRules extends Limits {
  /**
   * The cluster's time, in milliseconds since 1970: what a time to live counts from that travels as a moment. Absent for
   * a command that is in its form already.
   */
  readonly nowMs?: () => number;
  /** For what is chosen at random: from 1 to 2^32 − 1, another one each time. Absent as `nowMs` is. */
  readonly seed?: () => number;
}

/**
 * The command as it is carried out: the same `args`, unless the command has another form for that. Throws
 * `MinikeyError`, with Redis's text where Redis has one.
 */
export function checkCommand(spec: CommandSpec, args: Args, rules: AdmissionRules): Args {
  if (!hasArity(spec, args.count)) throw wrongArity(spec.name.toLowerCase());
  checkKeys(spec, args);
  // What a node puts together itself may be longer than each of its parts, which it has checked.
  const valueBytesMax = spec.internal || spec.checksSizes ? Number.POSITIVE_INFINITY : rules.valueBytesMax;
  for (let i = 1; i < args.count; i += 1) {
    const sizeBytes = args.lengthBytes(i);
    if (sizeBytes > valueBytesMax) throw valueTooLarge(sizeBytes, valueBytesMax);
  }
  if (spec.prepare !== undefined) return spec.prepare(args, rules);
  spec.check?.(args);
  return args;
}

/** As {@link checkCommand}, of a command that another node has checked: it has its form, and any size. */
export function checkPassedOn(spec: CommandSpec, args: Args): void {
  if (checkCommand(spec, args, NO_LIMITS) === args) return;
  throw new MinikeyError(
    "PROTOCOL",
    `${spec.name} was passed on, but not in the form in which it is carried out`,
  );
}

/** The rule for values is for the node that a client asked. */
const NO_LIMITS: AdmissionRules = { valueBytesMax: Number.POSITIVE_INFINITY };

/** `count` includes the name. */
export function hasArity(spec: Pick<CommandSpec, "arity">, count: number): boolean {
  return spec.arity >= 0 ? count === spec.arity : count >= -spec.arity;
}

function checkKeys({ keys, needs }: CommandSpec, args: Args): void {
  if (keys.first === 0) return;
  const last = lastKeyArgument(keys, args);
  let count = 0;
  for (let i = firstKeyArgument(keys, args); i <= last; i = nextKeyArgument(keys, i)) {
    count += 1;
    checkKeySize(args.lengthBytes(i));
  }
  if (count > COLLECTIONS_MAX && needs === "collections") {
    throw new MinikeyError("BAD_REQUEST", `this command takes at most ${COLLECTIONS_MAX} keys`);
  }
}

/** Throws `KEY_EMPTY` or `KEY_TOO_LARGE`. */
export function checkKeySize(sizeBytes: number): void {
  if (sizeBytes === 0) throw new MinikeyError("KEY_EMPTY", "key is empty: keys have 1 to 1,024 bytes");
  if (sizeBytes > KEY_BYTES_MAX) throw keyTooLarge(sizeBytes);
}

function keyTooLarge(sizeBytes: number): MinikeyError {
  return new MinikeyError(
    "KEY_TOO_LARGE",
    `key of ${sizeBytes} bytes is larger than the limit of 1024 bytes`,
  );
}
