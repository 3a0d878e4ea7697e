/** Long lists on their way into Lua and out of it, in steps. As replies.ts has them otherwise. */
import { SHORT_ITEMS_MAX } from "../commands/collections/item-replies.js";
import { LongList, MapReply, ProtocolReply, type Reply, Slice } from "../commands/reply.js";
import { replyBytesOf, valueBytesOf } from "../commands/reply-encoding.js";
import { joined } from "../core/lists.js";
import { LIGHT_ITEMS_A_STEP, type Work } from "../core/work.js";
import { GatheredItems } from "./gathered-items.js";
import { isList, type Protocol, popReply, pushReply } from "./replies.js";
import { type LuaStack, REGISTRY, TYPES } from "./state.js";

/** Of the lists inside a script's reply, such as `{cursor, items}`, those so deep take steps of their own. */
const STEPPED_DEPTH_MAX = 2;
/** Few: while Lua's collector lags, it frees hundreds of strings for each one that is made. */
const PUSHED_A_STEP = 64;

/** Of a reply that a script sees as a plain table. */
function plainItemsOf(reply: Reply, protocol: Protocol): LongList | readonly Reply[] | undefined {
  if (typeof reply !== "object" || reply instanceof Slice) return undefined;
  if (Array.isArray(reply)) return reply as readonly Reply[];
  if (reply instanceof LongList) return reply.form === "list" || protocol === 2 ? reply : undefined;
  if (reply instanceof ProtocolReply)
    return plainItemsOf(protocol === 3 ? reply.resp3 : reply.resp2, protocol);
  return reply instanceof MapReply && protocol === 2 ? joined(reply.entries, (entry) => entry) : undefined;
}

/** Whether it takes steps to make: it is a long table, or has one inside, as the reply to `XREAD` may. */
export function hasLongTable(reply: Reply, protocol: Protocol): boolean {
  const items = plainItemsOf(reply, protocol);
  return items instanceof LongList || items?.some((item) => hasLongTable(item, protocol)) === true;
}

/** As `pushReply`. Each step may be taken in another thread. The last leaves the value on top. */
export function* pushingReply(stack: LuaStack, reply: Reply, protocol: Protocol): Work {
  const items = hasLongTable(reply, protocol) ? plainItemsOf(reply, protocol) : undefined;
  if (items === undefined) {
    pushReply(stack, reply, protocol);
    return;
  }
  stack.pushTable(items.length);
  const place = stack.keep();
  try {
    if (items instanceof LongList) yield* fillingLong(stack, place, items, protocol);
    else yield* fillingOuter(stack, place, items, protocol);
    stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
  } finally {
    stack.letGo(place);
  }
}

/** `place`: of the table, in the registry. */
function* fillingLong(stack: LuaStack, place: number, list: LongList, protocol: Protocol): Work {
  const itemsAStep = Math.ceil((PUSHED_A_STEP * list.length) / (list.length + list.innerItems));
  for (let from = 0; from < list.length; from += itemsAStep) {
    stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
    fill(stack, list, protocol, from, Math.min(from + itemsAStep, list.length));
    stack.pop();
    yield;
  }
}

function fill(stack: LuaStack, list: LongList, protocol: Protocol, from: number, to: number): void {
  for (let i = from; i < to; i += 1) {
    pushReply(stack, list.itemAt(i), protocol);
    stack.setItem(-2, i + 1);
  }
}

/** The same of a table that has long ones inside. */
function* fillingOuter(stack: LuaStack, place: number, items: readonly Reply[], protocol: Protocol): Work {
  for (const [i, item] of items.entries()) {
    yield* pushingReply(stack, item, protocol);
    stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
    stack.lua.lua_insert(stack.state, -2);
    stack.setItem(-2, i + 1);
    stack.pop();
    yield;
  }
}

/** As `popReply`. All steps are taken in one thread, in which nothing else runs. */
export function* poppingReply(stack: LuaStack, protocol: Protocol, depth = 0): Work<Reply> {
  if (!isStepped(stack, depth)) return popReply(stack, protocol, depth);
  stack.count();
  const items = new GatheredItems();
  let [innerItems, hasTexts] = [0, false];
  for (let stepEnd = LIGHT_ITEMS_A_STEP; pushNext(stack, items.length); ) {
    if (stack.typeAt(-1) === TYPES.table) {
      const item = yield* poppingReply(stack, protocol, depth + 1);
      const sizeBytes = valueBytesOf(item);
      items.push(item);
      innerItems += valueBytesOf(item, 1) - sizeBytes;
      hasTexts ||= replyBytesOf(item) > sizeBytes;
    } else if (!tryPack(stack, items)) items.push(popReply(stack, protocol, depth + 1));
    if (items.length + innerItems < stepEnd) continue;
    stepEnd = items.length + innerItems + LIGHT_ITEMS_A_STEP;
    yield;
  }
  stack.pop(2);
  const list = new LongList(items.length, items.valueBytes, (i) => items.at(i), "list", innerItems);
  // Texts in a long list would not count towards the limit of a transaction's replies.
  return items.length <= SHORT_ITEMS_MAX || hasTexts ? list.toArray() : list;
}

/** The value on top, which then goes. */
function tryPack(stack: LuaStack, items: GatheredItems): boolean {
  if (!items.isLong || stack.typeAt(-1) !== TYPES.string) return false;
  const string = stack.stringAt(-1);
  if (!items.tryPack(string)) return false;
  stack.count();
  stack.count(string.end - string.start);
  stack.pop();
  return true;
}

const isStepped = (stack: LuaStack, depth: number): boolean =>
  depth < STEPPED_DEPTH_MAX && stack.typeAt(-1) === TYPES.table && isList(stack);

/** Of the table on top, the item behind so many. False when that is nil. */
function pushNext(stack: LuaStack, count: number): boolean {
  stack.lua.lua_rawgeti(stack.state, -1, count + 1);
  return stack.typeAt(-1) !== TYPES.nil;
}
