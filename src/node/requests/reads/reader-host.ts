/** What a partition's reader needs of its node. */

import type { Reply } from "../../../commands/reply.js";
import type { Bytes, Key } from "../../../core/bytes.js";
import type { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { type Preloader } from "../../../ports/preloader.js";
import type { RequestContext } from "../../protocol/database.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import type { Sending } from "../../protocol/refusal.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { LongReplyFetcher } from "../long-replies/long-reply-fetcher.js";
import type { RequestClockHost } from "../request-clock.js";
import type { ReplyBudget } from "./reply-budget.js";
import type { SteppedReads } from "./stepped-reads.js";

export interface ReaderHost<Reader> extends RequestClockHost {
  readonly replyBudget: ReplyBudget;
  readonly steppedReads: SteppedReads;
  readonly longReplies: Pick<LongReplyFetcher, "add">;
  /** While the store is cold any read may take long: those of other nodes are not preloaded. */
  readonly preloader?: Preloader | undefined;
  readonly laggingReplicas: { has(group: GroupId): boolean };
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
  replica(group: GroupId): GroupReplica | undefined;
  /** That which applies what this node writes to the group. */
  applyingReplica(group: GroupId): GroupReplica | undefined;
  /** It has gathered one more. */
  onRead(reader: Reader, context: RequestContext | undefined): void;
  wakeReaderAfter(reader: Reader, delayMs: number): void;
  /** Asks another node to read. */
  sendReads(group: GroupId, request: number, guarantee: ReadGuarantee, commands: Bytes): Sending;
  /** True while this node knows that the group has no leader, and for longer than a fail-over takes. */
  isLost(group: GroupId): boolean;
  /** Why the partition takes no more: `MOVED` only while others have taken over from it. */
  refusalOf(group: GroupId): MinikeyError;
  newRequest(reader: Reader): number;
  /** Has the leader purge a key if its time has come by its clock, then calls `done`. */
  purgeKey(group: GroupId, key: Key, done: (reply: Reply) => void): void;
}
