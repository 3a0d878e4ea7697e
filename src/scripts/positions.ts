/**
 * Positions in a string from 2^31 on, as in `string.sub(text, 2, 9999999999)`.
 *
 * Redis reads them with 64 bits. C has 32 here, and would take them for the least of all. No string is that long, so the largest
 * position of 32 bits means the same.
 */
import { GLOBALS, type LuaStack } from "./state.js";

const POSITION_MAX = 2 ** 31 - 1;
/** From here on a position is the least of all in Redis, too. */
const BEYOND_64_BITS = 2 ** 63;

/** The argument `i` of the function that runs. */
export function clampPosition(stack: LuaStack, i: number): void {
  // 0 for what is missing, or no number.
  const position = stack.numberAt(i);
  if (!(position > POSITION_MAX && position < BEYOND_64_BITS)) return;
  stack.pushNumber(POSITION_MAX);
  stack.lua.lua_replace(stack.state, i);
}

/** The argument `i` of the function that runs: a count, of which Redis keeps the low 32 bits. */
export function wrapCount(stack: LuaStack, i: number): void {
  const count = stack.numberAt(i);
  if (!(Math.abs(count) > POSITION_MAX && Math.abs(count) < BEYOND_64_BITS)) return;
  stack.pushNumber(count | 0);
  stack.lua.lua_replace(stack.state, i);
}

/** Replaces `string.sub` and `string.byte`. `onCut` is told the length of each part: Lua hashes it, also where it copies nothing. */
export function boundPositions(stack: LuaStack, onCut: (sizeBytes: number) => void): void {
  stack.getField(GLOBALS, "string");
  for (const name of ["sub", "byte"]) {
    const own = stack.cFunctionIn(name);
    stack.pushFunction(() => {
      clampPosition(stack, 2);
      clampPosition(stack, 3);
      const results = own(stack.state);
      if (name === "sub") onCut(stack.lua.lua_objlen(stack.state, -1));
      return results;
    });
    stack.setField(-2, name);
  }
  stack.pop();
}
