/** The long replies to a batch of this node, which its leader has offered in place of the result. */
import type { Reply } from "../../../commands/reply.js";
import type { PartitionWriter } from "../writes/partition-writer.js";
import type { Offer } from "./frames.js";
import type { WantedReply } from "./long-reply-fetcher.js";

type Writer = Pick<PartitionWriter, "awaitsResult" | "requestClock" | "onResult" | "onLeaderFound">;

/** A replica here may apply the batch first. When the fetch fails, the batch is sent again, and its repeat offered anew. */
export function offeredResult({ subject, status }: Offer, writer: Writer): WantedReply {
  const { session, sequence } = subject;
  return {
    subject,
    isWanted: () => writer.awaitsResult(session, sequence),
    onProgress: () => writer.requestClock.noteBusy(),
    onEnd(replies) {
      if (Array.isArray(replies))
        writer.onResult({ session, sequence, status, replies: replies as readonly Reply[] });
      else writer.onLeaderFound();
    },
  };
}
