/**
 * `table.insert`, `remove`, `sort` and `foreachi`, within a script's time. Source: Lua 5.1.5, `ltablib.c`.
 *
 * Lua's own go up to a table's border without a look at the clock. Thirty values at the powers of two make a border of half a
 * billion, and each nil that is moved may make Lua hash the whole table anew. `concat` and a plain `sort` end at the first nil,
 * `maxn` and `foreach` visit only what is there, and a function of a script looks at the clock by itself. A plain `sort` compares
 * strings byte by byte, and a table may hold one long string many times.
 *
 * The checks are no functions of Lua, since errors would then name their line and not the script's.
 */
import { FIRST_UPVALUE, GLOBALS, type LuaStack, TYPES } from "./state.js";

/** Of moves that may each hash the table anew, between two looks at the clock. */
const MOVES_PER_CHECK = 16;
/** The clock is looked at before more moves than these within a table's array part. */
const ARRAY_MOVES_PER_CHECK = 4_096;
/** A plain `sort` of strings with more bytes than these together looks at the clock for each comparison. */
const UNCHECKED_SORT_BYTES_MAX = 8 * 1024 * 1024;
/** Of each string, not counted: to compare so many takes less time than the look would. */
const SHORT_STRING_BYTES = 64;
/** Of strings whose lengths are added up, between two looks at the clock. */
const LENGTHS_PER_CHECK = 4_096;
/** A script may pause behind a sort of more items. */
const SORTED_ITEMS_PER_CHECK = 1_024;
/** Where `sizearray` lies in a `Table` with pointers of 32 bits (Lua 5.1.5, `lobject.h`). */
const ARRAY_SIZE_AT = 28;

/**
 * Replaces these functions of the table `table`. For `insert` the prelude calls `table.make_insert(readonly)`: the keys of
 * `readonly` are the tables that no script may change.
 */
export function boundTableLoops(stack: LuaStack, pauseBehind: () => void): void {
  stack.getField(GLOBALS, "table");
  const [insert, remove] = [stack.cFunctionIn("insert"), stack.cFunctionIn("remove")];
  const checkedInsert = stack.pointerTo(() => {
    refuseReadonly(stack);
    return insertInSteps(stack) ? 0 : insert(stack.state);
  });
  stack.pushFunction(() => {
    stack.lua.lua_pushcclosure(stack.state, checkedInsert, 1);
    return 1;
  });
  stack.setField(-2, "make_insert");
  stack.pushFunction(() => (removeInSteps(stack) ? 1 : remove(stack.state)));
  stack.setField(-2, "remove");
  const watched = stack.pointerTo(callWithDeadlineCheck);
  const comparator = stack.pointerTo(compareWithDeadlineCheck);
  const [sort, foreachi] = [stack.cFunctionIn("sort"), stack.cFunctionIn("foreachi")];
  stack.pushFunction(() => {
    if (isSlowPlainSort(stack)) {
      stack.top = 1;
      stack.lua.lua_pushcclosure(stack.state, comparator, 0);
    } else {
      watchCallback(stack, watched);
    }
    sort(stack.state);
    if (stack.lua.lua_objlen(stack.state, 1) > SORTED_ITEMS_PER_CHECK) pauseBehind();
    return 0;
  });
  stack.setField(-2, "sort");
  stack.pushFunction(() => {
    watchCallback(stack, watched);
    return foreachi(stack.state);
  });
  stack.setField(-2, "foreachi");
  stack.pop();
}

/** Fails when the first argument is a key of the running closure's table. */
function refuseReadonly(stack: LuaStack): void {
  stack.lua.lua_pushvalue(stack.state, 1);
  stack.lua.lua_rawget(stack.state, FIRST_UPVALUE);
  if (stack.booleanAt(-1)) stack.fail("Attempt to modify a readonly table");
  stack.pop();
}

/** False when it is left to Lua, which also appends, and refuses wrong arguments. */
function insertInSteps(stack: LuaStack): boolean {
  const { lua, state } = stack;
  if (stack.top !== 3 || stack.typeAt(1) !== TYPES.table) return false;
  const given = stack.checkNumber(2);
  // C has 32 bits for the position.
  if (!(given > -(2 ** 16) && given < 2 ** 31)) stack.failArgument(2, "position out of bounds");
  const position = lua.lua_tointeger(state, 2);
  const end = lua.lua_objlen(state, 1) + 1;
  if (isQuick(stack, position, end)) return false;
  moveItems(stack, end, position, -1);
  stack.setItem(1, position);
  return true;
}

/** False when it is left to Lua. Else what is removed lies on top. */
function removeInSteps(stack: LuaStack): boolean {
  const { lua, state } = stack;
  // 0 for what is missing, or no number.
  const position = lua.lua_tointeger(state, 2);
  if (position < 1 || stack.typeAt(1) !== TYPES.table) return false;
  const end = lua.lua_objlen(state, 1);
  if (isQuick(stack, position, end)) return false;
  lua.lua_rawgeti(state, 1, position);
  moveItems(stack, position, end, 1);
  stack.pushNil();
  stack.setItem(1, end);
  return true;
}

/** Whether the items between two places are few, or lie in the array part, whose size memory bounds. */
function isQuick(stack: LuaStack, first: number, last: number): boolean {
  if (last - first <= MOVES_PER_CHECK) return true;
  if (last - first > ARRAY_MOVES_PER_CHECK) stack.onWork();
  const arraySize = stack.heap.readUInt32LE(stack.lua.lua_topointer(stack.state, 1) + ARRAY_SIZE_AT);
  return first >= 1 && last <= arraySize + MOVES_PER_CHECK;
}

/** `t[i] = t[i + step]`, for i from `from` to before `to`. */
function moveItems(stack: LuaStack, from: number, to: number, step: 1 | -1): void {
  const { lua, state } = stack;
  for (let i = from; i !== to; i += step) {
    if (i % MOVES_PER_CHECK === 0) stack.onWork();
    lua.lua_rawgeti(state, 1, i + step);
    lua.lua_rawseti(state, 1, i);
  }
}

/** Where the second argument is a function of C, a closure of `watched` with that function takes its place. */
function watchCallback({ lua, state }: LuaStack, watched: number): void {
  if (lua.lua_tocfunction(state, 2) === 0) return;
  lua.lua_pushvalue(state, 2);
  lua.lua_pushcclosure(state, watched, 1);
  lua.lua_replace(state, 2);
}

function callWithDeadlineCheck(stack: LuaStack): number {
  const { lua, state, top } = stack;
  stack.onWork();
  lua.lua_pushvalue(state, FIRST_UPVALUE);
  lua.lua_insert(state, 1);
  lua.lua_call(state, top, 1);
  return 1;
}

/** Whether `sort` has no comparator, and strings that may take long to compare. */
function isSlowPlainSort(stack: LuaStack): boolean {
  const { lua, state } = stack;
  // What is missing has a type below that of nil.
  if (stack.typeAt(1) !== TYPES.table || stack.typeAt(2) > TYPES.nil) return false;
  const count = lua.lua_objlen(state, 1);
  let sizeBytes = 0;
  for (let i = 1; i <= count && sizeBytes <= UNCHECKED_SORT_BYTES_MAX; i += 1) {
    if (i % LENGTHS_PER_CHECK === 0) stack.onWork();
    lua.lua_rawgeti(state, 1, i);
    const isString = stack.typeAt(-1) === TYPES.string;
    if (isString) sizeBytes += Math.max(0, lua.lua_objlen(state, -1) - SHORT_STRING_BYTES);
    stack.pop();
    // As the first item it keeps any strings from being sorted. Further on it fails the sort only when it is reached.
    if (!isString) return i > 1;
  }
  // Many sorts below the bound take long, too.
  if (sizeBytes > 0) stack.onWork();
  return sizeBytes > UNCHECKED_SORT_BYTES_MAX;
}

function compareWithDeadlineCheck(stack: LuaStack): number {
  stack.onWork();
  stack.pushBoolean(stack.lua.lua_lessthan(stack.state, 1, 2) !== 0);
  return 1;
}
