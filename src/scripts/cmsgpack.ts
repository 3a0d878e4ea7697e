/** `cmsgpack`: MessagePack. Source: its specification (2013), and lua-cmsgpack 0.4 for what Lua's values become. */

import { ByteWriter } from "../codec/byte-writer.js";
import { allocUnsafeBytes, type Bytes } from "../core/bytes.js";
import { type LuaStack, TYPES } from "./state.js";

/** Tables in tables; what is deeper is nil. */
const DEPTH_MAX = 16;
/** Room for what is encoded, before it grows. */
const FIRST_BYTES = 256;

/** A float on its way, and its bytes. */
const FLOAT = new DataView(new ArrayBuffer(8));

class Writer extends ByteWriter {
  /** A kind, and an integer of `sizeBytes`. */
  head(kind: number, value = 0, sizeBytes = 0): void {
    const at = this.reserve(1 + sizeBytes);
    this.bytes[at] = kind;
    const high = sizeBytes > 4 ? Math.floor(value / 2 ** 32) : 0;
    // A shift takes the lowest 32 bits of any integer, and counts its places modulo 32.
    for (let i = 0; i < sizeBytes; i += 1) this.bytes[at + sizeBytes - i] = (i < 4 ? value : high) >> (8 * i);
  }

  /** In four bytes where that is enough. */
  float(value: number): void {
    const isShort = Math.fround(value) === value;
    if (isShort) FLOAT.setFloat32(0, value);
    else FLOAT.setFloat64(0, value);
    this.u8(isShort ? 0xca : 0xcb);
    for (let i = 0; i < (isShort ? 4 : 8); i += 1) this.u8(FLOAT.getUint8(i));
  }
}

const isInt64 = (value: number): boolean => Number.isInteger(value) && value >= -(2 ** 63) && value < 2 ** 63;

function packNumber(writer: Writer, value: number): void {
  if (!isInt64(value)) writer.float(value);
  else if (value >= 0) packUnsigned(writer, value);
  else if (value >= -32) writer.head(value & 0xff);
  else if (value >= -(2 ** 7)) writer.head(0xd0, value, 1);
  else if (value >= -(2 ** 15)) writer.head(0xd1, value, 2);
  else if (value >= -(2 ** 31)) writer.head(0xd2, value, 4);
  else writer.head(0xd3, value, 8);
}

function packUnsigned(writer: Writer, value: number): void {
  if (value < 2 ** 7) writer.head(value);
  else if (value < 2 ** 8) writer.head(0xcc, value, 1);
  else if (value < 2 ** 16) writer.head(0xcd, value, 2);
  else if (value < 2 ** 32) writer.head(0xce, value, 4);
  else writer.head(0xcf, value, 8);
}

function packString(writer: Writer, stack: LuaStack): void {
  const { bytes, start, end } = stack.stringAt(-1);
  const length = end - start;
  stack.countBytes(length);
  if (length < 32) writer.head(0xa0 | length);
  else if (length < 2 ** 8) writer.head(0xd9, length, 1);
  else if (length < 2 ** 16) writer.head(0xda, length, 2);
  else writer.head(0xdb, length, 4);
  writer.raw(bytes, start, end);
}

function packValue(writer: Writer, stack: LuaStack, depth: number): void {
  stack.count();
  const type = stack.typeAt(-1);
  if (type === TYPES.string) packString(writer, stack);
  else if (type === TYPES.number) packNumber(writer, stack.numberAt(-1));
  else if (type === TYPES.boolean) writer.head(stack.booleanAt(-1) ? 0xc3 : 0xc2);
  else if (type === TYPES.table && depth < DEPTH_MAX) packTable(writer, stack, depth + 1);
  else writer.head(0xc0);
}

/** An array when its keys are 1 to n, else a map. */
function packTable(writer: Writer, stack: LuaStack, depth: number): void {
  if (stack.lua.lua_checkstack(stack.state, 4) === 0) stack.fail("stack overflow");
  let count = 0;
  let last = 0;
  let isArray = true;
  stack.pushNil();
  while (stack.lua.lua_next(stack.state, -2) !== 0) {
    stack.countWork();
    const key: number = isArray && stack.typeAt(-2) === TYPES.number ? stack.numberAt(-2) : 0;
    isArray &&= key > 0 && Number.isInteger(key);
    last = Math.max(last, key);
    count += 1;
    stack.pop();
  }
  if (isArray && last === count) {
    packCount(writer, count, 0x90, 0xdc);
    for (let i = 1; i <= count; i += 1) {
      stack.lua.lua_rawgeti(stack.state, -1, i);
      packValue(writer, stack, depth);
      stack.pop();
    }
    return;
  }
  packCount(writer, count, 0x80, 0xde);
  stack.pushNil();
  while (stack.lua.lua_next(stack.state, -2) !== 0) {
    stack.lua.lua_pushvalue(stack.state, -2);
    packValue(writer, stack, depth);
    stack.pop();
    packValue(writer, stack, depth);
    stack.pop();
  }
}

function packCount(writer: Writer, count: number, few: number, many: number): void {
  if (count < 16) writer.head(few | count);
  else if (count < 2 ** 16) writer.head(many, count, 2);
  else writer.head(many + 1, count, 4);
}

/** `cmsgpack.pack(value, …)`: one behind another. */
export function pack(stack: LuaStack): number {
  const { top } = stack;
  if (top === 0) stack.fail("bad argument #0 to 'pack' (MessagePack pack needs input.)");
  const writer = new Writer(FIRST_BYTES, allocUnsafeBytes);
  for (let i = 1; i <= top; i += 1) {
    stack.lua.lua_pushvalue(stack.state, i);
    packValue(writer, stack, 0);
    stack.pop();
  }
  stack.pushBytes({ bytes: writer.bytes, start: 0, end: writer.length });
  return 1;
}

// --- Unpacking ---

/** Reads a string where it lies in Lua's memory, so that a step through a long one costs only what it reads. */
class Unpacker {
  readonly #stack: LuaStack;
  readonly #end: number;
  at: number;

  /** `start`, `end`: addresses within a string that stays on the stack. */
  constructor(stack: LuaStack, start: number, end: number) {
    this.#stack = stack;
    this.at = start;
    this.#end = end;
  }

  get #bytes(): Bytes {
    return this.#stack.heap;
  }

  get isAtEnd(): boolean {
    return this.at >= this.#end;
  }

  #take(sizeBytes: number): number {
    const at = this.at;
    if (at + sizeBytes > this.#end) this.#stack.fail("Missing bytes in input.");
    this.at += sizeBytes;
    return at;
  }

  /** Of 4 bytes at most. */
  #unsigned(sizeBytes: number): number {
    const at = this.#take(sizeBytes);
    let value = 0;
    for (let i = 0; i < sizeBytes; i += 1) value = value * 256 + this.#bytes[at + i];
    return value;
  }

  /** One of 8 bytes is read in two halves, which are exact: so it is rounded only once. */
  #integer(sizeBytes: number, isSigned: boolean): number {
    if (sizeBytes === 8) return this.#integer(4, isSigned) * 2 ** 32 + this.#unsigned(4);
    const value = this.#unsigned(sizeBytes);
    const spareBits = 32 - 8 * sizeBytes;
    return isSigned ? (value << spareBits) >> spareBits : value;
  }

  #float(sizeBytes: 4 | 8): number {
    const at = this.#take(sizeBytes);
    for (let i = 0; i < sizeBytes; i += 1) FLOAT.setUint8(i, this.#bytes[at + i]);
    return sizeBytes === 4 ? FLOAT.getFloat32(0) : FLOAT.getFloat64(0);
  }

  #string(length: number): void {
    this.#stack.lua.lua_pushlstring(this.#stack.state, this.#take(length), length);
  }

  #array(count: number): void {
    this.#stack.pushTable();
    for (let i = 1; i <= count; i += 1) {
      this.value();
      this.#stack.setItem(-2, i);
    }
  }

  #map(count: number): void {
    this.#stack.pushTable();
    for (let i = 0; i < count; i += 1) {
      this.value();
      if (this.#stack.typeAt(-1) === TYPES.nil) this.#stack.fail("Bad data format in input.");
      this.value();
      this.#stack.lua.lua_rawset(this.#stack.state, -3);
    }
  }

  value(): void {
    const stack = this.#stack;
    stack.countWork();
    const kind = this.#unsigned(1);
    if (kind < 0x80) return stack.pushNumber(kind);
    if (kind >= 0xe0) return stack.pushNumber(kind - 256);
    if (kind < 0x90) return this.#map(kind & 0x0f);
    if (kind < 0xa0) return this.#array(kind & 0x0f);
    if (kind < 0xc0) return this.#string(kind & 0x1f);
    return this.#other(kind);
  }

  #other(kind: number): void {
    const stack = this.#stack;
    const sizeBytes = 1 << (kind & 3);
    if (kind === 0xc0) return stack.pushNil();
    if (kind === 0xc2 || kind === 0xc3) return stack.pushBoolean(kind === 0xc3);
    if (kind >= 0xc4 && kind <= 0xc6) return this.#string(this.#unsigned(sizeBytes));
    if (kind === 0xca || kind === 0xcb) return stack.pushNumber(this.#float(kind === 0xca ? 4 : 8));
    if (kind >= 0xcc && kind <= 0xd3) return stack.pushNumber(this.#integer(sizeBytes, kind >= 0xd0));
    if (kind >= 0xd9 && kind <= 0xdb) return this.#string(this.#unsigned(2 ** (kind - 0xd9)));
    if (kind === 0xdc || kind === 0xdd) return this.#array(this.#unsigned(kind === 0xdc ? 2 : 4));
    if (kind === 0xde || kind === 0xdf) return this.#map(this.#unsigned(kind === 0xde ? 2 : 4));
    return stack.fail("Bad data format in input.");
  }
}

/** Pushes up to `limit` values of the first argument, from `offset` on. Returns the next offset; −1 at the end. */
function pushValues(stack: LuaStack, limit: number, offset: number): number {
  const { start, end } = stack.checkString(1);
  const length = end - start;
  // Redis names the length as the limit.
  if (offset < 0 || limit < 0) {
    stack.fail(`Invalid request to unpack with offset of ${offset} and limit of ${length}.`);
  }
  if (offset > length) stack.fail(`Start offset ${offset} greater than input length ${length}.`);
  const unpacker = new Unpacker(stack, start + offset, end);
  for (let count = 0; count < limit && !unpacker.isAtEnd; count += 1) {
    if (stack.lua.lua_checkstack(stack.state, 2) === 0) stack.fail("too many values in input");
    unpacker.value();
  }
  return unpacker.isAtEnd ? -1 : unpacker.at - start;
}

/** The next offset, then the values. */
function unpackSome(stack: LuaStack, limit: number, offset: number): number {
  stack.top = 2;
  stack.pushNumber(pushValues(stack, limit, offset));
  stack.lua.lua_replace(stack.state, 2);
  return stack.top - 1;
}

const integerArg = (stack: LuaStack, i: number): number => Math.trunc(stack.checkNumber(i)) || 0;

const offsetArg = (stack: LuaStack, i: number): number =>
  i > stack.top || stack.typeAt(i) === TYPES.nil ? 0 : integerArg(stack, i);

/** `cmsgpack.unpack(text)`: all values in it. */
export function unpack(stack: LuaStack): number {
  const before = stack.top;
  pushValues(stack, Infinity, 0);
  return stack.top - before;
}

/** `cmsgpack.unpack_one(text, offset)`: the next offset, and one value. */
export function unpackOne(stack: LuaStack): number {
  const offset = offsetArg(stack, 2);
  stack.checkString(1);
  return unpackSome(stack, 1, offset);
}

/** `cmsgpack.unpack_limit(text, limit, offset)`: the next offset, and the values. With two zeros it is `unpack`. */
export function unpackLimit(stack: LuaStack): number {
  const limit = integerArg(stack, 2);
  const offset = offsetArg(stack, 3);
  return limit === 0 && offset === 0 ? unpack(stack) : unpackSome(stack, limit, offset);
}
