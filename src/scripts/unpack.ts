/**
 * `unpack`, with a range of any length refused.
 *
 * Lua's own counts its results in 32 bits. When the count overflows, it writes them beyond its stack, and no script runs any more.
 * The check is no function of Lua, since errors would then name its line and not the script's.
 */
import { GLOBALS, type LuaStack, TYPES } from "./state.js";

const RESULTS_MAX = 2 ** 31 - 1;

/** Replaces the global function. */
export function boundUnpack(stack: LuaStack): void {
  const { lua } = stack;
  stack.getField(GLOBALS, "unpack");
  const pointer = lua.lua_tocfunction(stack.state, -1);
  const unpack = lua.__indirect_function_table.get(pointer) as (state: number) => number;
  stack.pop();
  stack.pushFunction(() => {
    if (isGiven(stack, 2) && resultCount(stack) > RESULTS_MAX) stack.fail("too many results to unpack");
    return unpack(stack.state);
  });
  stack.setField(GLOBALS, "unpack");
}

const isGiven = (stack: LuaStack, i: number): boolean => stack.top >= i && stack.typeAt(i) !== TYPES.nil;

/** Of the bounds as C reads them. 0 without a table, which Lua refuses itself. */
function resultCount(stack: LuaStack): number {
  const { lua, state } = stack;
  if (stack.typeAt(1) !== TYPES.table) return 0;
  const last = isGiven(stack, 3) ? lua.lua_tointeger(state, 3) : lua.lua_objlen(state, 1);
  return last - lua.lua_tointeger(state, 2) + 1;
}
