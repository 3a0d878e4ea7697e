/**
 * What the commands of one batch may answer and write in all, however little they say themselves (`LPOP`, `SETRANGE`). A batch is
 * applied in one turn, and every replica keeps its replies until they are acknowledged (docs/adr/0049).
 *
 * A batch with a budget *stops* once it has spent that, and its origin sends the rest again. Of a batch without one, the commands
 * beyond fixed limits are refused. All replicas decide alike, by nothing but the batch and the data: these rules never change.
 */
import type { CommandSpec } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import { LEFT_OUT, type LeavingOut, LOGGED_READ } from "./logged-read.js";
import { type NodeCommandSpec, ONCE } from "./node-commands.js";

const REPLY_BYTES_MAX = 16 * 1024 * 1024;
const WRITTEN_BYTES_MAX = 64 * 1024 * 1024;

/** A node's own steps must be taken. */
const isClientWrite = (spec: CommandSpec | NodeCommandSpec): boolean => !("apply" in spec) || spec === ONCE;

/** `spentBytes`: answered and written by the commands before this one. So a batch never stops at its first. */
export const stopsAt = (
  spec: CommandSpec | NodeCommandSpec,
  spentBytes: number,
  budgetBytes: number | undefined,
): boolean => budgetBytes !== undefined && spentBytes > budgetBytes && isClientWrite(spec);

/** Of a command whose batch has answered and written so much. */
export function refusalOf(
  spec: CommandSpec | NodeCommandSpec,
  replyBytes: number,
  writtenBytes: number,
  leavingOut: LeavingOut,
): MinikeyError | undefined {
  if (spec === LOGGED_READ) return leavingOut.mayRead(replyBytes) ? undefined : LEFT_OUT;
  if (replyBytes <= REPLY_BYTES_MAX && writtenBytes <= WRITTEN_BYTES_MAX) return undefined;
  return isClientWrite(spec) ? tooMuchAtOnce() : undefined;
}

const tooMuchAtOnce = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    "the commands before this one, sent at the same time, have answered or written too much: send it again",
  );
