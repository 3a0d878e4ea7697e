/**
 * A read that may name several keys, and names one, is carried out as a read of one key: `EXISTS` and `TOUCH` as `TYPE`, `MGET` as
 * `GET`. That has its place among the commands of its connection. The other would wait for all writes before it, and the next
 * command on its slot for it (docs/adr/0048).
 */
import { type Reply, Status } from "../../../commands/reply.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, makeArgs } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { allocUnsafeBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { ReplySink } from "../../protocol/database.js";
import type { PlacedCommand } from "./placed-command.js";

export const hasOneKeyForm = ({ routing, access }: CommandSpec, args: Args): boolean =>
  args.count === 2 && access === "read" && (routing === "sum" || routing === "gather");

/** What is asked in the place of such a command, and who makes the reply that its client expects. */
export function oneKeyForm(
  { routing }: CommandSpec,
  args: Args,
  sink: ReplySink,
): Pick<PlacedCommand, "spec" | "args" | "sink"> {
  const spec = COMMANDS.byName(routing === "sum" ? "TYPE" : "GET");
  assert(spec !== undefined, "TYPE and GET are in the table");
  const convert = routing === "sum" ? countOfType : listOfValue;
  return {
    spec,
    args: makeArgs([spec.name, args.key(1)], allocUnsafeBytes),
    sink: { onReply: (reply) => sink.onReply(convert(reply)) },
  };
}

const countOfType = (reply: Reply): Reply =>
  reply instanceof Status ? Number(reply.text !== "none") : reply;

/** To `MGET` a collection is no error, and no value. */
function listOfValue(reply: Reply): Reply {
  if (!(reply instanceof MinikeyError)) return [reply];
  return reply.code === "WRONG_TYPE" ? [null] : reply;
}
