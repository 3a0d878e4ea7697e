/** What other nodes ask of this node's partitions, and what they answer to its requests: who each frame is for. */
import type { Bytes } from "../../core/bytes.js";
import type { NodeId } from "../../core/ids.js";
import { isStillLocked, type PeerFrame } from "../protocol/peer-frames.js";
import { decodeFetchMessage, isQuestion } from "./long-replies/frames.js";
import type { LongReplyFetcher } from "./long-replies/long-reply-fetcher.js";
import type { OfferedResults } from "./long-replies/offered-results.js";
import type { Lulls } from "./lulls.js";
import type { OpenPartitions } from "./open-partitions.js";
import type { PeerRequestServer } from "./peer-request-server.js";
import type { AskedRequests } from "./reads/asked-requests.js";
import type { PartitionReader } from "./reads/partition-reader.js";
import type { PartitionWriter } from "./writes/partition-writer.js";

type RequestFrame = Extract<
  PeerFrame,
  { type: "write" | "write-result" | "read" | "read-result" | "long-reply" | "busy" | "lull" }
>;

export interface RequestFramesParts {
  readonly served: PeerRequestServer;
  readonly readers: OpenPartitions["readers"];
  readonly asked: AskedRequests<PartitionReader>;
  readonly writerOfSession: ReadonlyMap<number, PartitionWriter>;
  readonly longReplies: LongReplyFetcher;
  readonly offered: OfferedResults;
  readonly lulls: Lulls;
}

export class RequestFrames {
  readonly #parts: RequestFramesParts;

  constructor(parts: RequestFramesParts) {
    this.#parts = parts;
  }

  /** Throws `MinikeyError` for what cannot be understood. */
  onFrame(from: NodeId, frame: RequestFrame): void {
    const { served, readers, asked, lulls } = this.#parts;
    switch (frame.type) {
      case "write":
        served.onWrite(from, frame.group, frame.batch);
        break;
      case "write-result":
        this.#onWriteResult(frame);
        break;
      case "read":
        served.onRead(from, frame);
        break;
      case "read-result":
        if (isStillLocked(frame.replies)) readers.get(frame.group)?.onStillLocked(frame.request);
        else asked.take(frame.request)?.onRemoteResult(from, frame.request, frame.replies);
        break;
      case "long-reply":
        this.#onLongReply(from, frame.body);
        break;
      case "busy":
        readers.get(frame.group)?.clock.noteBusy();
        break;
      case "lull":
        lulls.begin(frame.keyspace, frame.lengthMs);
        break;
    }
  }

  #onWriteResult({ session, sequence, status, replies }: Extract<PeerFrame, { type: "write-result" }>): void {
    const writer = this.#parts.writerOfSession.get(session);
    if (writer === undefined) return;
    if (status === "overloaded") writer.onRefused(session, sequence, status);
    else if (status === "not-leader") writer.onRefused(session, sequence, "unreachable");
    else writer.onResult({ session, sequence, status, replies });
  }

  #onLongReply(from: NodeId, body: Bytes): void {
    const { served, writerOfSession, longReplies, offered } = this.#parts;
    const message = decodeFetchMessage(body);
    if (isQuestion(message)) served.longReplies.onQuestion(from, message);
    else if (message.kind === "offer") {
      const writer = writerOfSession.get(message.subject.session);
      if (writer !== undefined) offered.onOffer(from, message, writer);
    } else for (const fetcher of [longReplies, offered.fetcher]) fetcher.onAnswer(from, message);
  }
}
