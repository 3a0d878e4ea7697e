/**
 * One command to a `Database`, as a promise: for callers that are not on a protocol's hot path (HTTP, the
 * embedded client). RESP submits directly and pays no promise per command.
 */

import {
  LongList,
  MapReply,
  NO_LIST,
  OwnSlice,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
} from "../commands/reply.js";
import type { Args } from "../commands/types.js";
import { toArgs, type Word } from "../commands/words.js";
import { type Bytes, EMPTY_BYTES, pooledCopy } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { Database, RequestContext } from "../node/protocol/database.js";
import { estimateReplyBytes } from "./resp/replies/reply-size.js";

/**
 * Carries out one command and resolves with a reply that the caller may keep: `Slice`s are copied before the
 * database's call ends. Rejects with the `MinikeyError` when that is the reply.
 */
export function execute(
  database: Database,
  context: RequestContext,
  command: readonly Word[],
): Promise<Reply> {
  return executeArgs(database, context, toArgs(command));
}

export interface ReplyTerms {
  /** A longer reply is rejected with `VALUE_TOO_LARGE`. */
  readonly bytesMax?: number | undefined;
  /** The caller takes a `LongList` as it is: to make it whole may take seconds. */
  readonly keepsLongLists?: boolean;
}

/** As {@link execute}, of a command in its arguments. `onAnswer` is told of the reply, errors included. */
export function executeArgs(
  database: Database,
  context: RequestContext,
  args: Args,
  onAnswer?: (reply: Reply) => void,
  { bytesMax, keepsLongLists = false }: ReplyTerms = {},
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    database.submit(args, context, {
      onReply: (reply) => {
        onAnswer?.(reply);
        if (reply instanceof MinikeyError) reject(reply);
        else if (bytesMax !== undefined && estimateReplyBytes(reply) > bytesMax) reject(replyTooLong());
        else resolve(copyReply(reply, keepsLongLists));
      },
    });
  });
}

export const replyTooLong = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    "the reply is too long: ask for less at a time, as with SCAN or GETRANGE",
  );

/** The bytes of a `Slice`, no copy. */
export const sliceBytes = (slice: Slice): Bytes => slice.bytes.subarray(slice.start, slice.end);

/** The same reply with its bytes in memory of its own. */
export function copyReply(reply: Reply, keepsLongLists: boolean): Reply {
  if (reply === null || typeof reply !== "object") return reply;
  if (reply instanceof Slice) return copySlice(reply);
  const copy = (inner: Reply): Reply => copyReply(inner, keepsLongLists);
  if (Array.isArray(reply)) return (reply as readonly Reply[]).map(copy);
  if (reply instanceof LongList) return keepsLongLists ? reply : reply.whole();
  if (reply instanceof MapReply) {
    return new MapReply(reply.entries.map(([key, value]) => [copy(key), copy(value)] as const));
  }
  if (reply instanceof SetReply) return new SetReply(reply.items.map(copy));
  if (reply instanceof ProtocolReply && reply !== NO_LIST) {
    return new ProtocolReply(copy(reply.resp2), copy(reply.resp3));
  }
  return reply;
}

function copySlice(slice: Slice): Slice {
  if (slice instanceof OwnSlice) return slice;
  const sizeBytes = slice.end - slice.start;
  if (sizeBytes === 0) return new Slice(EMPTY_BYTES, 0, 0);
  return new Slice(pooledCopy(slice.bytes, slice.start, slice.end), 0, sizeBytes);
}
