/**
 * A short write, as `APPEND` or `EXPIRE`, makes a record of its key's whole value, for the log and for the other replicas. A few
 * kilobytes of such commands would make hundreds of megabytes in one turn. So their connection counts them
 * (protocol/context-order.ts), and so does a run (partition-turns.ts).
 */
import { rewrites } from "../../../commands/weight.js";
import type { GroupId } from "../../../core/ids.js";
import { ONCE, unwrapped } from "../../partition/node-commands.js";
import type { EventualHost } from "../parts.js";
import type { KeyCommand } from "./run-on-replica.js";

/** Of a write to that partition that starts now. 0 without a replica here, which would know the value's size. */
export function rewrittenBytes(
  host: Pick<EventualHost, "replica">,
  command: KeyCommand,
  group: GroupId,
): number {
  const { spec, args } = command.spec.opcode === ONCE.opcode ? unwrapped(command.args) : command;
  const replica = spec !== undefined && rewrites(spec, args) ? host.replica(group) : undefined;
  return replica?.isComplete === true ? replica.writtenBytes(args.key(1)) : 0;
}
