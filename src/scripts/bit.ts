/** `bit`: numbers as 32 bits. Source: Lua BitOp 1.0.2. */
import type { LuaFunction, LuaStack } from "./state.js";

/** A sum with it has the other number in its low bits: rounded to the next integer, halves to the next even one. */
const ROUNDING = 1.5 * 2 ** 52;
const SUM = new DataView(new ArrayBuffer(8));

/**
 * Argument i, wrapped around to 32 bits.
 *
 * From 2^51 on, the low bits of the sum are not those of the number. Redis takes them all the same, and hashes such as FNV
 * depend on it.
 */
function bitsAt(stack: LuaStack, i: number): number {
  SUM.setFloat64(0, stack.checkNumber(i) + ROUNDING, true);
  return SUM.getInt32(0, true);
}

const one =
  (run: (value: number) => number): LuaFunction =>
  (stack) => {
    stack.pushNumber(run(bitsAt(stack, 1)) | 0);
    return 1;
  };

const all =
  (run: (a: number, b: number) => number): LuaFunction =>
  (stack) => {
    let value = bitsAt(stack, 1);
    for (let i = stack.top; i > 1; i -= 1) value = run(value, bitsAt(stack, i));
    stack.pushNumber(value | 0);
    return 1;
  };

const shift =
  (run: (value: number, by: number) => number): LuaFunction =>
  (stack) => {
    stack.pushNumber(run(bitsAt(stack, 1), bitsAt(stack, 2) & 31) | 0);
    return 1;
  };

const DIGITS = 8;

/** `bit.tohex(value, digits)`: capital letters for a negative number of digits. */
function toHex(stack: LuaStack): number {
  const wanted = stack.top > 1 ? bitsAt(stack, 2) : DIGITS;
  const digits = Math.min(Math.abs(wanted), DIGITS);
  const text = (bitsAt(stack, 1) >>> 0)
    .toString(16)
    .padStart(DIGITS, "0")
    .slice(DIGITS - digits);
  stack.pushLatin1(wanted < 0 ? text.toUpperCase() : text);
  return 1;
}

const swapBytes = (value: number): number =>
  (value >>> 24) | ((value >>> 8) & 0xff00) | ((value << 8) & 0xff0000) | (value << 24);

export const BIT: Readonly<Record<string, LuaFunction>> = {
  tobit: one((value) => value),
  bnot: one((value) => ~value),
  bswap: one(swapBytes),
  band: all((a, b) => a & b),
  bor: all((a, b) => a | b),
  bxor: all((a, b) => a ^ b),
  lshift: shift((value, by) => value << by),
  rshift: shift((value, by) => value >>> by),
  arshift: shift((value, by) => value >> by),
  rol: shift((value, by) => (value << by) | (value >>> ((32 - by) & 31))),
  ror: shift((value, by) => (value >>> by) | (value << ((32 - by) & 31))),
  tohex: toHex,
};
