/** Long lists and deferred values, also inside other replies, as in that of `XREAD` or `EXEC`. */
import { DeferredSlice, LongList, MapReply, PairsReply, type Reply, Slice } from "./reply.js";

export function isSentInParts(reply: Reply): boolean {
  if (typeof reply !== "object" || reply === null) return false;
  if (reply instanceof Slice) return reply instanceof DeferredSlice;
  if (reply instanceof LongList) return true;
  if (reply instanceof PairsReply) return isSentInParts(reply.pairs);
  const items = reply instanceof MapReply ? reply.entries : reply;
  return Array.isArray(items) && (items as readonly Reply[]).some(isSentInParts);
}
