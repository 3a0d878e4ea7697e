/** Long lists on their way into Lua and out of it, in steps. As replies.ts has them otherwise. */
import { SHORT_ITEMS_MAX } from "../commands/collections/item-replies.js";
import { LongList, type Reply } from "../commands/reply.js";
import { replyBytesOf, valueBytesOf } from "../commands/reply-encoding.js";
import { LIGHT_ITEMS_A_STEP, type Work } from "../core/work.js";
import { GatheredItems } from "./gathered-items.js";
import { isList, type Protocol, popReply, pushReply } from "./replies.js";
import { type LuaStack, REGISTRY, TYPES } from "./state.js";

/** Of the lists inside a script's reply, such as `{cursor, items}`, those so deep take steps of their own. */
const STEPPED_DEPTH_MAX = 2;
/** Few: while Lua's collector lags, it frees hundreds of strings for each one that is made. */
const PUSHED_A_STEP = 64;

/** Whether a script sees it as a plain table that takes steps to make. */
export const isLongTable = (reply: Reply, protocol: Protocol): reply is LongList =>
  reply instanceof LongList && (reply.form === "list" || protocol === 2);

/** Each step may be taken in another thread. The last leaves the table on top. */
export function* pushingList(stack: LuaStack, list: LongList, protocol: Protocol): Work {
  const itemsAStep = Math.ceil((PUSHED_A_STEP * list.length) / (list.length + list.innerItems));
  stack.pushTable(list.length);
  const place = stack.keep();
  try {
    for (let from = 0; from < list.length; from += itemsAStep) {
      stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
      fill(stack, list, protocol, from, Math.min(from + itemsAStep, list.length));
      stack.pop();
      yield;
    }
    stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
  } finally {
    stack.letGo(place);
  }
}

function fill(stack: LuaStack, list: LongList, protocol: Protocol, from: number, to: number): void {
  for (let i = from; i < to; i += 1) {
    pushReply(stack, list.itemAt(i), protocol);
    stack.setItem(-2, i + 1);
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
