/**
 * `TXN.WITHDRAW session number`: the transaction that carries the reply to this numbered write is never to be committed, unless it
 * is already (docs/adr/0059). From version 12 of the log on.
 *
 * | reply | means |
 * | --- | --- |
 * | nil | it is withdrawn: the number is taken |
 * | `UNDECIDED` | this partition has voted for it, or is closed by a split: to be asked again |
 * | any other | as to a repeat: the reply that was committed, or why that cannot be told |
 */
import type { Reply } from "../../commands/reply.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeCommandSpec } from "./node-commands.js";
import { earlierReply, rememberCommitted } from "./numbered-write.js";

export const UNDECIDED = "UNDECIDED";

export const TXN_WITHDRAW: NodeCommandSpec = {
  name: "TXN.WITHDRAW",
  opcode: 209,
  arity: 3,
  keys: { first: 0, last: 0, step: 0 },
  ignoresLocks: true,
  apply({ transactions, sessions, timeMs }, args): Reply {
    if (!/^[0-9]{1,15}$/.test(args.key(2))) throw new MinikeyError("SYNTAX", "the number is none");
    const write = { session: args.key(1), sequence: Number(args.key(2)), replacesEarlier: true };
    const earlier = earlierReply(sessions, write, timeMs);
    if (earlier !== undefined) return earlier;
    const isPrepared = transactions
      .allPrepared()
      .some(({ writes }) =>
        writes.numbered.some(
          ({ session, sequence }) => session === write.session && sequence === write.sequence,
        ),
      );
    if (isPrepared || transactions.isClosed) return UNDECIDED;
    rememberCommitted(sessions, write, null);
    return null;
  },
};
