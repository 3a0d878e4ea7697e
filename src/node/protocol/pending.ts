/** Commands under way: who is told, and in whose order they count. */
import type { Reply } from "../../commands/reply.js";
import type { CommandKind } from "./context-order.js";
import type { ReplySink, RequestContext } from "./database.js";

/** Answers a command, which counts as `kind` in its context, and lets the next of that start. */
export function answer(
  sink: ReplySink,
  context: RequestContext | undefined,
  kind: CommandKind,
  reply: Reply,
): void {
  sink.onReply(reply);
  context?.order?.finish(kind);
}

/** Passes on to `sink`. `release` is called once, when the command is answered or overdue: what waits behind it may go on. */
export function releasing(sink: ReplySink, release: () => void): ReplySink {
  const { onOverdue } = sink;
  let isOverdue = false;
  return {
    onReply(reply) {
      sink.onReply(reply);
      if (!isOverdue) release();
    },
    onOverdue:
      onOverdue &&
      ((error) => {
        isOverdue = true;
        onOverdue(error);
        release();
      }),
  };
}
