/** `struct`: values as C lays them out. Source: Roberto Ierusalimschy's library, 0.2, as Redis has it. */
import { allocBytes, type Bytes, concatBytes, copyBytes } from "../core/bytes.js";
import { type LuaStack, TYPES } from "./state.js";

/** Of C's types, on the machines that Redis runs on. */
const SIZES: Readonly<Record<string, number>> = {
  ...{ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, i: 4, I: 4, f: 4, d: 8, x: 1 },
};
const INTEGER_BYTES_MAX = 32;
const ALIGN_DEFAULT = 8;
/** What C makes an integer of that is none. */
const NO_INTEGER = -(2n ** 63n);
/** Each option makes objects, and a script cannot pause between them. */
const FORMAT_LENGTH_MAX = 65_536;
const SHORT_FORMAT_MAX = 256;

interface Option {
  readonly kind: string;
  readonly size: number;
  readonly isLittle: boolean;
  /** Bytes before it. */
  readonly padding: number;
}

/**
 * Goes through a format. `sizeOf`: of what has no size of its own (`s`, `c0`), once it is known. `from`: the offset in the data,
 * from whose start alignment counts.
 */
function* optionsOf(
  stack: LuaStack,
  format: string,
  sizeOf: (kind: string) => number,
  from = 0,
): IterableIterator<Option> {
  if (format.length > FORMAT_LENGTH_MAX) stack.fail(`a format has at most ${FORMAT_LENGTH_MAX} characters`);
  if (format.length > SHORT_FORMAT_MAX) stack.onWork();
  let isLittle = true;
  let align = 1;
  let total = from;
  for (const [, kind, digits] of format.matchAll(/([^\d])(\d*)/gs)) {
    const number = digits === "" ? undefined : Number(digits);
    if (kind === ">" || kind === "<" || kind === "=") isLittle = kind !== ">";
    else if (kind === "!") align = alignArg(stack, number ?? ALIGN_DEFAULT);
    else if (kind !== " ") {
      const size = sizeIn(stack, kind, number) ?? sizeOf(kind);
      const unit = Math.min(size, align);
      const isAligned = unit > 1 && !"scx".includes(kind);
      const padding = isAligned ? (unit - (total & (unit - 1))) & (unit - 1) : 0;
      total += padding + size;
      yield { kind, size, isLittle, padding };
    }
  }
}

/** An argument that has to be a string or a number, one character a byte. */
function textArg(stack: LuaStack, i: number): string {
  const { bytes, start, end } = stack.checkString(i);
  return bytes.latin1Slice(start, end);
}

function alignArg(stack: LuaStack, align: number): number {
  if (align <= 0 || (align & (align - 1)) !== 0) stack.fail("alignment is not a power of 2");
  return align;
}

/** Undefined where the data says it. */
function sizeIn(stack: LuaStack, kind: string, number: number | undefined): number | undefined {
  if (kind === "s") return undefined;
  if (kind === "c") return number === 0 ? undefined : (number ?? 1);
  const size = SIZES[kind];
  if (size === undefined) return stack.fail(`invalid format option '${kind}'`);
  if (number === undefined || !"iI".includes(kind)) return size;
  if (number > INTEGER_BYTES_MAX) {
    stack.fail(`integral size ${number} is larger than limit of ${INTEGER_BYTES_MAX}`);
  }
  return number;
}

const inOrder = (bytes: Bytes, isLittle: boolean): Bytes => {
  if (!isLittle) bytes.reverse();
  return bytes;
};

function packNumber(kind: string, size: number, value: number): Bytes {
  const bytes = allocBytes(size);
  if (kind === "d") bytes.writeDoubleLE(value, 0);
  else if (kind === "f") new DataView(bytes.buffer, bytes.byteOffset).setFloat32(0, value, true);
  else {
    let rest = Number.isFinite(value) ? BigInt(Math.trunc(value)) : NO_INTEGER;
    for (let i = 0; i < size; i += 1, rest >>= 8n) bytes[i] = Number(rest & 0xffn);
  }
  return bytes;
}

export function packStruct(stack: LuaStack): number {
  const parts: Bytes[] = [];
  let argument = 1;
  const sizeOf = (kind: string): number => {
    const { start, end } = stack.checkString(argument + 1);
    return end - start + (kind === "s" ? 1 : 0);
  };
  for (const { kind, size, isLittle, padding } of optionsOf(stack, textArg(stack, 1), sizeOf)) {
    parts.push(allocBytes(padding));
    if (kind === "x") {
      parts.push(allocBytes(1));
      continue;
    }
    argument += 1;
    if (argument > stack.top) stack.fail(`bad argument #${argument} to 'pack' (no value)`);
    if (kind !== "s" && kind !== "c") {
      parts.push(inOrder(packNumber(kind, size, stack.checkNumber(argument)), isLittle));
      continue;
    }
    const { bytes, start, end } = stack.checkString(argument);
    if (kind === "c" && end - start < size)
      stack.fail(`bad argument #${argument} to 'pack' (string too short)`);
    const length = kind === "c" ? size : end - start;
    stack.count(length);
    parts.push(copyBytes(bytes, start, start + length));
    if (kind === "s") parts.push(allocBytes(1));
  }
  const packed = concatBytes(parts);
  stack.pushBytes({ bytes: packed, start: 0, end: packed.length });
  return 1;
}

function unpackNumber(kind: string, bytes: Bytes): number {
  if (kind === "d") return bytes.readDoubleLE(0);
  if (kind === "f") return new DataView(bytes.buffer, bytes.byteOffset).getFloat32(0, true);
  let value = 0n;
  for (let i = bytes.length - 1; i >= 0; i -= 1) value = (value << 8n) | BigInt(bytes[i]);
  const isSigned = "bhli".includes(kind);
  return Number(isSigned ? BigInt.asIntN(8 * bytes.length, value) : value);
}

/** Of `c0`: the value before it, which may be digits, and is no result. Results lie above `bottom`. */
function popSize(stack: LuaStack, bottom: number): number {
  if (stack.top === bottom || stack.lua.lua_isnumber(stack.state, -1) === 0)
    stack.fail("format 'c0' needs a previous size");
  const size = stack.numberAt(-1);
  stack.pop();
  return size >= 0 ? Math.trunc(size) : Number.POSITIVE_INFINITY;
}

/** `struct.unpack(format, text, position)`; behind the values, where the next would be. */
export function unpackStruct(stack: LuaStack): number {
  const format = textArg(stack, 1);
  // Where it lies: scripts go through a long text a few bytes at a time.
  const { start, end } = stack.checkString(2);
  // What is missing has a type below that of nil.
  let at = stack.typeAt(3) > TYPES.nil ? Math.trunc(stack.checkNumber(3)) - 1 : 0;
  if (!(at >= 0)) stack.fail("bad argument #3 to 'unpack' (offset must be 1 or greater)");
  const before = stack.top;
  const sizeOf = (kind: string): number => {
    if (kind === "c") return popSize(stack, before);
    // Lua keeps a zero behind each string.
    const zeroAt = start + at < end ? stack.heap.indexOf(0, start + at) : end;
    return zeroAt === end ? stack.fail("unfinished string in data") : zeroAt - start - at + 1;
  };
  for (const { kind, size, isLittle, padding } of optionsOf(stack, format, sizeOf, at)) {
    at += padding;
    if (start + at + size > end) stack.fail("bad argument #2 to 'unpack' (data string too short)");
    const bytes = copyBytes(stack.heap, start + at, start + at + size);
    at += size;
    if (stack.lua.lua_checkstack(stack.state, 2) === 0) stack.fail("too many results");
    if (kind === "x") continue;
    if (kind === "s") stack.pushBytes({ bytes, start: 0, end: size - 1 });
    else if (kind === "c") stack.pushBytes({ bytes, start: 0, end: size });
    else stack.pushNumber(unpackNumber(kind, inOrder(bytes, isLittle)));
  }
  stack.pushNumber(at + 1);
  return stack.top - before;
}

export function sizeOfStruct(stack: LuaStack): number {
  let total = 0;
  const sizeOf = (): number => stack.fail("variable-size format for 'size'");
  for (const { size, padding } of optionsOf(stack, textArg(stack, 1), sizeOf)) total += padding + size;
  stack.pushNumber(total);
  return 1;
}
