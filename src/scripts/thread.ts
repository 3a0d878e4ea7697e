/** A thread of Lua that a script runs in, as a coroutine: it can be paused, and be left as it is. */
import { type LuaStack, REGISTRY } from "./state.js";

/** What `lua_resume` returns; any other is an error. */
export const STATUS = { done: 0, yielded: 1, outOfMemory: 4 } as const;

/** Where `nCcalls` and `baseCcalls` lie in a `lua_State` with pointers of 32 bits (Lua 5.1.5, `lstate.h`). */
const C_CALLS_AT = 52;
const BASE_C_CALLS_AT = 54;

/** As `lua_isyieldable` of later versions: not inside Lua's `pcall`, a metamethod, or a function that C has called. */
export const mayYield = ({ heap }: LuaStack, state: number): boolean =>
  heap.readUIntLE(state + C_CALLS_AT, 2) <= heap.readUIntLE(state + BASE_C_CALLS_AT, 2);

export class LuaThread {
  /** A pointer. */
  readonly state: number;
  readonly #stack: LuaStack;
  /** In the registry, which keeps it from the collector. */
  readonly #place: number;

  constructor(stack: LuaStack) {
    this.#stack = stack;
    this.state = stack.lua.lua_newthread(stack.state);
    this.#place = stack.keep();
  }

  /** Puts it on top of the stack of the thread that runs. */
  push(): void {
    this.#stack.lua.lua_rawgeti(this.#stack.state, REGISTRY, this.#place);
  }

  giveUp(): void {
    this.#stack.letGo(this.#place);
  }
}
