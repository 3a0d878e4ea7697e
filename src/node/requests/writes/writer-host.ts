/** What a partition's writer needs of its node. */
import type { Bytes } from "../../../core/bytes.js";
import type { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import type { Sending } from "../../protocol/refusal.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { RequestClockHost } from "../request-clock.js";
import type { BatchCompression } from "./batch-compression.js";

export interface WriterHost<Writer> extends RequestClockHost {
  readonly laggingReplicas: { noteWrittenElsewhere(group: GroupId): void };
  readonly compression: Pick<BatchCompression, "begin">;
  /** Undefined while some node may not know batches with a budget. */
  readonly batchBudgetBytes: number | undefined;
  wallMs(): number;
  newSession(): number;
  /** Hands a batch to the leader, here or over the network. */
  sendBatch(group: GroupId, batch: Bytes): Sending;
  /** True while this node knows that the group has no leader, and for longer than a fail-over takes. */
  isLost(group: GroupId): boolean;
  /** Whether a majority of the group's nodes is heard. */
  hearsMajority(group: GroupId): boolean;
  /** Whether this node applies what the partition's log holds. */
  hasReplica(group: GroupId): boolean;
  /** That which requests are carried out by. */
  replica(group: GroupId): Pick<GroupReplica, "readable"> | undefined;
  /** Whether the batch's first command would meet a transaction's lock, as far as the replica here knows. */
  isHeld(group: GroupId, batch: Bytes): boolean;
  wakeWriter(writer: Writer): void;
  /** `writer.flush()` again in a moment. */
  wakeWriterAfter(writer: Writer, delayMs: number): void;
  sessionOpened(session: number, writer: Writer): void;
  sessionClosed(session: number): void;
  /** As `ReaderHost` has it. */
  refusalOf(group: GroupId): MinikeyError;
}
