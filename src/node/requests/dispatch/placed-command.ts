/** A client's command that has been admitted, and where it goes by the map of that moment. */
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { pooledCopy } from "../../../core/bytes.js";
import type { Route } from "../../cluster/router.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import type { CommandKind } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";

export interface PlacedCommand {
  readonly spec: CommandSpec;
  /** Valid during the call that the command comes with, unless it was kept. */
  readonly args: Args;
  /** That of all its keys, −1 when there are several or none. */
  readonly partition: number;
  /** How it counts in the order of its context. */
  readonly kind: CommandKind;
  readonly route: Route;
  readonly context: RequestContext;
  readonly sink: ReplySink;
}

/** The same command with arguments of its own, for later. */
export function keepCommand({
  spec,
  args,
  partition,
  kind,
  route,
  context,
  sink,
}: PlacedCommand): PlacedCommand {
  // Not spread: that is slower, and gives it another shape.
  return { spec, args: copyArgs(args, pooledCopy), partition, kind, route, context, sink };
}

export const isNumbered = ({ spec }: PlacedCommand): boolean => spec.opcode === ONCE.opcode;

/** The write inside a `ONCE`; any other command itself. */
export function withoutNumber(command: PlacedCommand): Pick<PlacedCommand, "spec" | "args"> {
  if (!isNumbered(command)) return command;
  const { spec, args } = unwrapped(command.args);
  assert(spec !== undefined, "what is inside a ONCE was admitted with it");
  return { spec, args };
}
