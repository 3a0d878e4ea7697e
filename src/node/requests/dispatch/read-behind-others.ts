/**
 * A read over several partitions starts beside the earlier reads of its connection. Those that are put off to later turns
 * (reads/reply-budget.ts) could then show more of its keys than it does. So it goes behind them.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { RequestContext } from "../../protocol/database.js";
import type { Done } from "../gather.js";
import type { ReplyBudget } from "../reads/reply-budget.js";

/** `read` is called a second time when some were put off while it was under way. `sequence`: of when it came. */
export function readBehindOthers(
  budget: Pick<ReplyBudget, "hasPutOff" | "putOff">,
  context: RequestContext,
  sequence: number,
  read: (done: Done) => void,
  done: Done,
): void {
  const before = context.order?.readsPutOff;
  const onReply: Done = (reply) => {
    if (reply instanceof MinikeyError || context.order?.readsPutOff === before) done(reply);
    else budget.putOff(context, () => read(done), { sequence });
  };
  if (budget.hasPutOff(context)) budget.putOff(context, () => read(onReply), { sequence });
  else read(onReply);
}
