/** Replies of several partitions, put together into the reply of one command. */

import { malformedAnswer } from "../../commands/errors.js";
import type { Share } from "../../commands/plan.js";
import type { Reply } from "../../commands/reply.js";
import type { CommandSpec } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import { listOf } from "../../core/lists.js";

export type Done = (reply: Reply) => void;

/** Calls `then` once `count` replies are there. */
export function gatherAll(
  count: number,
  then: (replies: Reply[]) => void,
): (i: number, reply: Reply) => void {
  const replies: Reply[] = listOf(count, () => null);
  let open = count;
  if (open === 0) then(replies);
  return (i, reply) => {
    replies[i] = reply;
    open -= 1;
    if (open === 0) then(replies);
  };
}

/**
 * An error of one part is the whole command's. Of a write whose other parts are done, or may be, nobody can say
 * that it is not applied.
 */
export function sumOf(replies: readonly Reply[], access: CommandSpec["access"]): Reply {
  let sum = 0;
  let error: MinikeyError | undefined;
  for (const reply of replies) {
    if (!(reply instanceof MinikeyError)) sum += Number(reply);
    else if (error === undefined || reply.outcome === "unknown") error = reply;
  }
  if (error === undefined) return sum;
  if (sum === 0 || access !== "write" || error.outcome === "unknown") return error;
  return new MinikeyError("OUTCOME_UNKNOWN", `not all keys could be reached: ${error.message}`);
}

/** Replies of routing `gather` put back into the order of the keys; an error of one part is the whole command's. */
export function inOrder(shares: readonly Share[], replies: readonly Reply[]): Reply {
  const result: Reply[] = [];
  for (let i = 0; i < shares.length; i += 1) {
    const reply = replies[i];
    if (reply instanceof MinikeyError) return reply;
    const { positions } = shares[i];
    if (!Array.isArray(reply) || reply.length !== positions.length) return malformedAnswer();
    positions.forEach((position, at) => {
      result[position] = (reply as readonly Reply[])[at];
    });
  }
  return result;
}
