/**
 * Fetches the long replies to this node's batches, which their leaders offer in place of a result. They wait for no reads: later
 * writes wait for them. A replica here may apply the batch first. When a fetch fails, the batch is sent again, and offered anew.
 */
import type { Reply } from "../../../commands/reply.js";
import type { NodeId } from "../../../core/ids.js";
import type { PartitionWriter } from "../writes/partition-writer.js";
import { type Batch, NEVER_SENT } from "../writes/write-batch.js";
import type { Offer } from "./frames.js";
import { LongReplyFetcher, type LongReplyFetcherHost } from "./long-reply-fetcher.js";

type Writer = Pick<PartitionWriter, "find" | "requestClock" | "onResult">;

/** Further fetches of a batch do not restart its timeout. */
const FETCHES_MAX = 4;

export class OfferedResults {
  readonly fetcher: LongReplyFetcher;
  /** Of those that are being fetched. */
  readonly #sources = new WeakMap<Batch, NodeId>();
  readonly #fetches = new WeakMap<Batch, number>();

  constructor(host: LongReplyFetcherHost) {
    this.fetcher = new LongReplyFetcher(host);
  }

  onOffer(from: NodeId, { subject, status }: Offer, writer: Writer): void {
    const { session, sequence } = subject;
    const batch = writer.find(session, sequence);
    if (batch === undefined || this.#sources.get(batch) === from) return;
    this.#sources.set(batch, from);
    batch.isFetching = true;
    const fetches = 1 + (this.#fetches.get(batch) ?? 0);
    this.#fetches.set(batch, fetches);
    this.fetcher.add(from, {
      subject,
      isWanted: () => writer.find(session, sequence) === batch && this.#sources.get(batch) === from,
      onProgress: () => keepWaiting(batch, writer, fetches),
      onEnd: (replies) => {
        this.#sources.delete(batch);
        batch.isFetching = false;
        if (Array.isArray(replies))
          writer.onResult({ session, sequence, status, replies: replies as readonly Reply[] });
        else batch.sentEpoch = NEVER_SENT;
      },
    });
  }
}

/** It is applied, and what it has taken would be lost with its reply. */
function keepWaiting(batch: Batch, { requestClock }: Writer, fetches: number): void {
  requestClock.noteBusy();
  batch.sentMs = requestClock.nowMs();
  if (fetches <= FETCHES_MAX) batch.deadlineMs = requestClock.newDeadlineMs();
}
