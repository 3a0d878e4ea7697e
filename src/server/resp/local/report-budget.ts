/**
 * Bounds what the node's own commands answer in one `EXEC`: a few bytes of request may bring megabytes, and all are made in one turn.
 * The data's commands have taken effect by then. So only reports are left out, which change nothing.
 */
import type { Reply } from "../../../commands/reply.js";
import { replyBytesOf } from "../../../commands/reply-encoding.js";
import { MinikeyError } from "../../../core/errors.js";
import type { QueuedCommand } from "../transaction.js";

const REPORT_BYTES_MAX = 64 * 1024 * 1024;
/** Of each item in a list, beside its value: as in the data's replies. */
const ITEM_BYTES = 64;

/** Commands that only report, with all of their subcommands. */
const REPORTS: ReadonlySet<string> = new Set("COMMAND LOLWUT MEMORY MODULE OBJECT PUBSUB ROLE".split(" "));
/** The subcommands that only report, where others change something. */
const REPORTING_SUBCOMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["CLIENT", ["HELP", "INFO", "LIST"]],
  ["CONFIG", ["GET", "HELP"]],
  ["LATENCY", ["DOCTOR", "GRAPH", "HELP", "HISTOGRAM", "HISTORY", "LATEST"]],
  ["SLOWLOG", ["GET", "HELP"]],
]);

const LEFT_OUT = new MinikeyError(
  "VALUE_TOO_LARGE",
  `the node has reported more than ${REPORT_BYTES_MAX / 1024 / 1024} MiB in this transaction already`,
);

const isReport = ({ spec, args }: QueuedCommand): boolean =>
  REPORTS.has(spec.name) ||
  REPORTING_SUBCOMMANDS.get(spec.name)?.includes(args.text(1).toUpperCase()) === true;

export class ReportBudget {
  #spentBytes = 0;

  /** What `run` answers to the command; an error in the place of a report once the budget is spent. */
  answer(queued: QueuedCommand, run: () => Reply): Reply {
    if (!isReport(queued)) return run();
    if (this.#spentBytes > REPORT_BYTES_MAX) return LEFT_OUT;
    const reply = run();
    this.#spentBytes += replyBytesOf(reply, ITEM_BYTES);
    return reply;
  }
}
