/** Long lists inside other replies, as in that of `XREAD` or `EXEC`. */
import { LongList, MapReply, PairsReply, type Reply, Slice } from "./reply.js";

export function hasLongList(reply: Reply): boolean {
  if (typeof reply !== "object" || reply === null || reply instanceof Slice) return false;
  if (reply instanceof LongList) return true;
  if (reply instanceof PairsReply) return hasLongList(reply.pairs);
  const items = reply instanceof MapReply ? reply.entries : reply;
  return Array.isArray(items) && (items as readonly Reply[]).some(hasLongList);
}
