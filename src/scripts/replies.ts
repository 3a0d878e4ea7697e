/** Replies as Lua's values, and back. Source: Redis 7.2, `script_lua.c`. */

import { isUtf8 } from "node:buffer";
import { formatDouble } from "../commands/numbers/double-text.js";
import {
  DoubleReply,
  LongList,
  MapReply,
  NO_LIST,
  ProtocolReply,
  type Reply,
  SetReply,
  Slice,
  Status,
  VerbatimReply,
} from "../commands/reply.js";
import { latin1ToBytes, pooledCopy } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { joined } from "../core/lists.js";
import { type LuaStack, TYPES } from "./state.js";

/** What `redis.setresp` chooses: in which form scripts see replies. */
export type Protocol = 2 | 3;

/** Of a list, between two looks at the clock. */
const ITEMS_A_LOOK = 1_024;

function pushField(stack: LuaStack, name: string, push: () => void): void {
  stack.pushTable(0, 1);
  push();
  stack.setField(-2, name);
}

export function pushError(stack: LuaStack, text: string): void {
  pushField(stack, "err", () => stack.pushText(text));
}

export function pushReply(stack: LuaStack, reply: Reply, protocol: Protocol): void {
  if (typeof reply === "number") stack.pushNumber(reply);
  else if (reply instanceof Slice) stack.pushBytes(reply);
  else if (typeof reply === "string") stack.pushText(reply);
  else if (reply === null || reply === NO_LIST) pushNothing(stack, protocol);
  else if (typeof reply === "bigint") stack.pushNumber(Number(reply));
  else if (typeof reply === "boolean") {
    if (protocol === 3) stack.pushBoolean(reply);
    else stack.pushNumber(reply ? 1 : 0);
  } else if (Array.isArray(reply)) pushArray(stack, reply as readonly Reply[], protocol);
  else pushOther(stack, reply, protocol);
}

function pushNothing(stack: LuaStack, protocol: Protocol): void {
  if (protocol === 3) stack.pushNil();
  else stack.pushBoolean(false);
}

function pushArray(stack: LuaStack, items: readonly Reply[], protocol: Protocol): void {
  stack.pushTable(items.length);
  items.forEach((item, i) => {
    pushReply(stack, item, protocol);
    stack.setItem(-2, i + 1);
    if (i % ITEMS_A_LOOK === ITEMS_A_LOOK - 1) stack.onWork();
  });
}

function pushOther(stack: LuaStack, reply: Reply, protocol: Protocol): void {
  if (reply instanceof Status) pushField(stack, "ok", () => stack.pushText(reply.text));
  else if (reply instanceof MinikeyError) pushError(stack, reply.toRespText());
  else if (reply instanceof ProtocolReply) {
    pushReply(stack, protocol === 3 ? reply.resp3 : reply.resp2, protocol);
  } else if (reply instanceof LongList) pushReply(stack, reply.whole(), protocol);
  else if (protocol === 2) pushFlat(stack, reply);
  else if (reply instanceof MapReply) pushField(stack, "map", () => pushEntries(stack, reply.entries));
  else if (reply instanceof SetReply) {
    pushField(stack, "set", () =>
      pushEntries(
        stack,
        reply.items.map((item) => [item, true]),
      ),
    );
  } else if (reply instanceof DoubleReply) pushField(stack, "double", () => stack.pushNumber(reply.value));
  else if (reply instanceof VerbatimReply) {
    pushField(stack, "verbatim_string", () => {
      stack.pushTable(0, 2);
      stack.pushText(reply.text);
      stack.setField(-2, "string");
      stack.pushLatin1("txt");
      stack.setField(-2, "format");
    });
  }
}

/** What RESP2 has no form for. */
function pushFlat(stack: LuaStack, reply: Reply): void {
  if (reply instanceof MapReply)
    pushArray(
      stack,
      joined(reply.entries, (entry) => entry),
      2,
    );
  else if (reply instanceof SetReply) pushArray(stack, reply.items, 2);
  else if (reply instanceof DoubleReply) stack.pushLatin1(formatDouble(reply.value));
  else if (reply instanceof VerbatimReply) stack.pushText(reply.text);
}

function pushEntries(stack: LuaStack, entries: readonly (readonly [Reply, Reply])[]): void {
  stack.pushTable(0, entries.length);
  for (const [key, value] of entries) {
    pushReply(stack, key, 3);
    pushReply(stack, value, 3);
    stack.lua.lua_rawset(stack.state, -3);
  }
}

// --- Back ---

/** What lies on top, in memory of its own; it goes. */
export function popReply(stack: LuaStack, protocol: Protocol, depth = 0): Reply {
  const reply = replyOnTop(stack, protocol, depth);
  stack.pop();
  return reply;
}

const DEPTH_MAX = 1000;

function replyOnTop(stack: LuaStack, protocol: Protocol, depth: number): Reply {
  stack.count();
  switch (stack.typeAt(-1)) {
    case TYPES.string:
      return copiedSlice(stack);
    case TYPES.number:
      return integerOf(stack.numberAt(-1));
    case TYPES.boolean:
      if (protocol === 3) return stack.booleanAt(-1);
      return stack.booleanAt(-1) ? 1 : null;
    case TYPES.table:
      if (depth === DEPTH_MAX || stack.lua.lua_checkstack(stack.state, 5) === 0) {
        return new MinikeyError("BAD_REQUEST", "reached lua stack limit");
      }
      return tableReply(stack, protocol, depth + 1);
    default:
      return null;
  }
}

function copiedSlice(stack: LuaStack): Slice {
  const { bytes, start, end } = stack.stringAt(-1);
  stack.count(end - start);
  return new Slice(pooledCopy(bytes, start, end), 0, end - start);
}

/** Cut to a 64-bit integer, as C does it. */
function integerOf(value: number): Reply {
  const whole = Math.trunc(value);
  if (Number.isSafeInteger(whole)) return whole === 0 ? 0 : whole;
  const isInRange = whole >= -(2 ** 63) && whole < 2 ** 63;
  return isInRange ? BigInt(whole) : -(2n ** 63n);
}

/** Puts the field on top when it has that type. */
function hasField(stack: LuaStack, name: string, type: number): boolean {
  stack.lua.lua_pushvalue(stack.state, -1);
  stack.pushName(name);
  stack.lua.lua_rawget(stack.state, -2);
  if (stack.typeAt(-1) === type) return true;
  stack.pop(2);
  return false;
}

function takeText(stack: LuaStack): string {
  const text = stack.utf8At(-1);
  stack.count(text.length);
  stack.pop(2);
  return text;
}

function tableReply(stack: LuaStack, protocol: Protocol, depth: number): Reply {
  if (isShortList(stack)) return takeItems(stack, protocol, depth);
  if (hasField(stack, "err", TYPES.string)) return new MinikeyError("SCRIPT_ERROR", oneLine(takeText(stack)));
  if (hasField(stack, "ok", TYPES.string)) return new Status(oneLine(takeText(stack)));
  if (hasField(stack, "double", TYPES.number)) {
    const value = stack.numberAt(-1);
    stack.pop(2);
    return new DoubleReply(value);
  }
  if (hasField(stack, "big_number", TYPES.string)) return takeBigNumber(stack);
  const verbatim = hasField(stack, "verbatim_string", TYPES.table) ? takeVerbatim(stack) : undefined;
  if (verbatim !== undefined) return verbatim;
  if (hasField(stack, "map", TYPES.table)) return new MapReply(takeEntries(stack, protocol, depth));
  if (hasField(stack, "set", TYPES.table))
    return new SetReply(takeEntries(stack, protocol, depth).map(([item]) => item));
  return takeItems(stack, protocol, depth);
}

/** Whether the table on top has none of the fields that make it another reply than a list. */
export function isList(stack: LuaStack): boolean {
  for (const [name, type] of REPLY_FIELDS) {
    if (!hasField(stack, name, type)) continue;
    stack.pop(2);
    return false;
  }
  return true;
}

const REPLY_FIELDS = [
  ["err", TYPES.string],
  ["ok", TYPES.string],
  ["double", TYPES.number],
  ["big_number", TYPES.string],
  ["verbatim_string", TYPES.table],
  ["map", TYPES.table],
  ["set", TYPES.table],
] as const;

/** To go through so many is quicker than to look for each field that a reply may have. */
const SHORT_LIST_ITEMS = 8;

function isShortList(stack: LuaStack): boolean {
  stack.pushNil();
  for (let count = 0; stack.lua.lua_next(stack.state, -2) !== 0; count += 1) {
    if (count === SHORT_LIST_ITEMS || stack.typeAt(-2) !== TYPES.number) {
      stack.pop(2);
      return false;
    }
    stack.pop();
  }
  return true;
}

function takeItems(stack: LuaStack, protocol: Protocol, depth: number): Reply[] {
  const items: Reply[] = [];
  for (let i = 1; ; i += 1) {
    stack.lua.lua_rawgeti(stack.state, -1, i);
    if (stack.typeAt(-1) === TYPES.nil) break;
    items.push(popReply(stack, protocol, depth));
  }
  stack.pop();
  return items;
}

/** A reply has no form for RESP3's big number: it is a bulk string, as in RESP2. */
function takeBigNumber(stack: LuaStack): Slice {
  const bytes = latin1ToBytes(oneLine(stack.latin1At(-1)));
  stack.count(bytes.length);
  stack.pop(2);
  return new Slice(bytes, 0, bytes.length);
}

/** A verbatim reply holds UTF-8 of the format `txt`: anything else is a bulk string. Undefined when a field is missing. */
function takeVerbatim(stack: LuaStack): Reply | undefined {
  const format = hasField(stack, "format", TYPES.string) ? takeText(stack) : undefined;
  if (format === undefined || !hasField(stack, "string", TYPES.string)) {
    stack.pop(2);
    return undefined;
  }
  const slice = copiedSlice(stack);
  stack.pop(4);
  return format.startsWith("txt") && isUtf8(slice.bytes) ? new VerbatimReply(slice.bytes.utf8Slice()) : slice;
}

function takeEntries(stack: LuaStack, protocol: Protocol, depth: number): (readonly [Reply, Reply])[] {
  const entries: (readonly [Reply, Reply])[] = [];
  stack.pushNil();
  while (stack.lua.lua_next(stack.state, -2) !== 0) {
    const value = popReply(stack, protocol, depth);
    // The key stays, to go on from: a copy of it is read.
    stack.lua.lua_pushvalue(stack.state, -1);
    entries.push([popReply(stack, protocol, depth), value]);
  }
  stack.pop(2);
  return entries;
}

/** What would end the line of a reply. */
const oneLine = (text: string): string => text.replaceAll(/[\r\n]/g, " ");
