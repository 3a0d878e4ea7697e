/**
 * Writes whose time is over while a leader may have proposed them, and whose sinks wait for the real reply
 * (`ReplySink.onOverdue`). Their writer sends the batch until its fate is known (partition-writer.ts).
 *
 * Invariant: a batch is not dropped, and gets no other number, before its overdue writes are answered.
 */
import type { Reply } from "../../../commands/reply.js";
import { MinikeyError } from "../../../core/errors.js";
import { answer } from "../../protocol/pending.js";
import { type Batch, type Command, NONE_OVERDUE } from "./write-batch.js";

export function unconfirmed(): MinikeyError {
  return new MinikeyError(
    "OUTCOME_UNKNOWN",
    "no majority has confirmed the write in time: it may or may not be applied",
  );
}

/** Answers the `commands` of `batch` with `error`, but for those that wait on. Their contexts wait for none of them. */
export function markOverdue(batch: Batch, commands: readonly Command[], error: MinikeyError): void {
  batch.overdue = commands.flatMap(({ sink }, index) =>
    sink.onOverdue === undefined ? [] : { sink, index },
  );
  for (const { sink, context } of commands) {
    if (sink.onOverdue === undefined) answer(sink, context, "write", error);
    else {
      sink.onOverdue(error);
      context?.order?.finish("write");
    }
  }
}

/** `replies`: to the first commands of the batch. The others get `error`. */
export function answerOverdue(batch: Batch, error: MinikeyError, replies: readonly Reply[] = []): void {
  const { overdue } = batch;
  batch.overdue = NONE_OVERDUE;
  for (const { sink, index } of overdue) sink.onReply(index < replies.length ? replies[index] : error);
}
