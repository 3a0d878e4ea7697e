/**
 * `EXISTS` and `TOUCH` of one key are carried out as `TYPE`. That has its place among the commands of its connection, where a
 * read that may name several keys waits for all writes before it, and the next command on its slot for it.
 */
import { type Reply, Status } from "../../../commands/reply.js";
import { COMMANDS } from "../../../commands/table.js";
import { type Args, type CommandSpec, makeArgs } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { ReplySink } from "../../protocol/database.js";

const TYPE = COMMANDS.byName("TYPE");

export const countsOneKey = ({ routing, access }: CommandSpec, args: Args): boolean =>
  routing === "sum" && access === "read" && args.count === 2;

/** What is asked in the place of such a command, and who makes its count of the reply. */
export function askedAsType(args: Args, sink: ReplySink): { spec: CommandSpec; args: Args; sink: ReplySink } {
  assert(TYPE !== undefined, "TYPE is in the table");
  const onReply = (reply: Reply) =>
    sink.onReply(reply instanceof Status ? Number(reply.text !== "none") : reply);
  return { spec: TYPE, args: makeArgs([TYPE.name, args.key(1)]), sink: { onReply } };
}
