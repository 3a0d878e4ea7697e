/** Commands of one connection that a replica carries out one after the other, each on what those before it have written. */
import { namedKeys } from "../../../commands/plan.js";
import type { Reply } from "../../../commands/reply.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import { retainReply } from "../../partition/retain-reply.js";
import type { CommandReplica } from "../parts.js";

/** Of the values that the commands find: their replies are made in one turn, and may go into one frame. */
export const RUN_VALUE_BYTES_MAX = 1024 * 1024;

/** About keys of one partition. It begins with one. */
export interface KeyCommand {
  readonly spec: CommandSpec;
  readonly args: Args;
}

/** The first ones, as many as it takes now: perhaps none. `done` gets their replies once all that these show is on disk. */
export function runOnReplica(
  replica: CommandReplica,
  commands: readonly KeyCommand[],
  done: (replies: readonly Reply[]) => void,
): void {
  const replies: Reply[] = [];
  let sizeBytes = 0;
  let isRefused = false;
  let isAtOnce = true;
  let open = 1;
  const onReply = (i: number, reply: Reply): void => {
    isRefused = isAtOnce && reply instanceof MinikeyError && reply.retryable;
    if (!isRefused) replies[i] = isAtOnce ? retainReply(reply) : reply;
    open -= 1;
    if (open === 0) done(replies);
  };
  for (let i = 0; i < commands.length && !isRefused; i += 1) {
    const { spec, args } = commands[i];
    for (const key of namedKeys(spec, args)) sizeBytes += replica.writtenBytes(key);
    if (sizeBytes > RUN_VALUE_BYTES_MAX) break;
    open += 1;
    if (spec.access === "read") replica.readWritten(spec, args, (reply) => onReply(i, reply));
    else replica.write(spec, args, (reply) => onReply(i, reply));
  }
  isAtOnce = false;
  open -= 1;
  if (open === 0) done(replies);
}
