/**
 * A command's arguments as the slow log shows them: kept when the command is read, as nothing of them is there when it is
 * answered, and taken apart only if it was slow. Long ones are cut as Redis cuts them; secrets are never kept.
 */
import type { Args, CommandSpec } from "../../commands/types.js";

const ARGUMENTS_MAX = 32;
const ARGUMENT_BYTES_MAX = 128;

/** How many words are shown of commands that may have passwords, tokens or other secrets behind them. */
const SHOWN_OF_SECRETS: ReadonlyMap<string, number> = new Map([
  ["AUTH", 1],
  ["HELLO", 2],
  ["ACL", 2],
  ["CLUSTER", 2],
  ["CONFIG", 3],
  // It has another command inside.
  ["ONCE", 4],
]);

const REDACTED = "(redacted)";

/** One character a byte: a string is much cheaper to make, and to collect, than a buffer. */
export type KeptArguments = readonly string[];

export function keepArguments({ name }: CommandSpec, args: Args): KeptArguments {
  const shown = SHOWN_OF_SECRETS.get(name) ?? args.count;
  const kept: string[] = [];
  const count = args.count > ARGUMENTS_MAX ? ARGUMENTS_MAX - 1 : args.count;
  for (let i = 0; i < count; i += 1) kept.push(i < shown ? cut(args, i) : REDACTED);
  if (count < args.count) kept.push(`... (${args.count - count} more arguments)`);
  return kept;
}

function cut(args: Args, i: number): string {
  const start = args.start(i);
  const end = args.end(i);
  if (end - start <= ARGUMENT_BYTES_MAX) return args.key(i);
  const more = `... (${end - start - ARGUMENT_BYTES_MAX} more bytes)`;
  return args.bytes.latin1Slice(start, start + ARGUMENT_BYTES_MAX) + more;
}
