/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH where there are no transactions, for want of a connection that lasts: in an
 * HTTP request, and in the shell, which connects anew by itself.
 *
 * A refused MULTI begins a block all the same, in which every command is refused up to EXEC or DISCARD: else part of the
 * block, or all of it, would be carried out, and once more by a program that tries again.
 * Source of the replies: Redis 7.0, `multi.c` and `processCommand` in `server.c`.
 */

import { MinikeyError } from "../../core/errors.js";
import { wrongArity } from "../errors.js";
import { OK, type Reply } from "../reply.js";
import type { Args } from "../types.js";

/** Whose commands they are. */
export interface Sender {
  /** A MULTI was refused, and neither EXEC nor DISCARD has come: nothing is carried out. */
  isInRefusedBlock: boolean;
}

/** The longest name that means something here. */
const NAME_BYTES_MAX = "DISCARD".length;

/** The command's name in upper case; empty for one that is none of those here. */
const nameOf = (args: Args): string =>
  args.lengthBytes(0) > NAME_BYTES_MAX ? "" : args.text(0).toUpperCase();

const refused = (message: string): MinikeyError => new MinikeyError("UNSUPPORTED", message);

/** Outside a block: undefined for a command that has nothing to do with transactions. */
export function answerTransactionCommand(session: Sender, args: Args): Reply | undefined {
  const name = nameOf(args);
  switch (name) {
    case "MULTI":
      if (args.count !== 1) return wrongArity("multi");
      session.isInRefusedBlock = true;
      return refused("MULTI is not supported: no command up to EXEC or DISCARD is carried out");
    case "EXEC":
    case "DISCARD":
      return args.count === 1 ? refused(`${name} without MULTI`) : wrongArity(name.toLowerCase());
    case "WATCH":
      return args.count > 1 ? refused("WATCH is not supported, as MULTI is not") : wrongArity("watch");
    case "UNWATCH":
      return args.count === 1 ? OK : wrongArity("unwatch");
    default:
      return undefined;
  }
}

/** Inside a block: undefined for what is carried out all the same, and ends it. */
export function answerInRefusedBlock(session: Sender, args: Args): Reply | undefined {
  switch (nameOf(args)) {
    case "EXEC":
      if (args.count !== 1) return wrongArity("exec");
      session.isInRefusedBlock = false;
      return new MinikeyError("TRANSACTION_ABORTED", "Transaction discarded because of previous errors.");
    case "DISCARD":
      if (args.count !== 1) return wrongArity("discard");
      session.isInRefusedBlock = false;
      return OK;
    case "RESET":
    case "QUIT":
      return args.count === 1 ? undefined : wrongArity(nameOf(args).toLowerCase());
    case "MULTI":
      return refused("MULTI calls can not be nested");
    case "WATCH":
      return refused("WATCH inside MULTI is not allowed");
    default:
      return refused(
        "not carried out: it follows a MULTI, which is not supported; EXEC or DISCARD ends that",
      );
  }
}
