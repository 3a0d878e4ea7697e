/** Long lists inside other replies, as in that of `XREAD` or `EXEC`. */
import { LongList, MapReply, PairsReply, type Reply, Slice } from "./reply.js";

/** Of more items only the last is looked at. */
const SEARCHED_ITEMS_MAX = 32;

/** No wrong yes. A wrong no costs time: the list is then made whole, in one turn. */
export function hasLongList(reply: Reply): boolean {
  if (typeof reply !== "object" || reply === null || reply instanceof Slice) return false;
  if (reply instanceof LongList) return true;
  if (reply instanceof PairsReply) return hasLongList(reply.pairs);
  const items = reply instanceof MapReply ? reply.entries : reply;
  if (!Array.isArray(items)) return false;
  const all: readonly Reply[] = items;
  return all.length > SEARCHED_ITEMS_MAX ? hasLongList(all[all.length - 1]) : all.some(hasLongList);
}
