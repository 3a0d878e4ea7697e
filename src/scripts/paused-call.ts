/**
 * A `redis.call` that takes more than a step. Its function has yielded, and the script is resumed with what the steps end with.
 * They are taken in a thread of their own, under `lua_pcall`: they make Lua's values, and may raise its errors.
 */
import type { Work } from "../core/work.js";
import type { LuaStack } from "./state.js";
import { LuaThread, STATUS } from "./thread.js";

/** The last step leaves the result on top of the stack of the thread that runs. No other leaves anything. */
export type CallSteps = Work;

const ALL_RESULTS = -1;

export class PausedCall {
  /** The thread that has yielded. */
  readonly caller: number;
  readonly steps: CallSteps;
  /** Of `lua_pcall`, once the steps have ended. */
  status: number | undefined = undefined;
  readonly #stack: LuaStack;
  readonly #thread: LuaThread;

  /** In the thread that is about to yield. */
  constructor(stack: LuaStack, steps: CallSteps) {
    this.caller = stack.state;
    this.steps = steps;
    this.#stack = stack;
    this.#thread = new LuaThread(stack);
  }

  /** `takeSteps`: points to a function that takes some, and returns the result when there is one. */
  advance(takeSteps: number): void {
    const { lua } = this.#stack;
    const { state } = this.#thread;
    lua.lua_pushcclosure(state, takeSteps, 0);
    const status = lua.lua_pcall(state, 0, ALL_RESULTS, 0);
    if (lua.lua_gettop(state) > 0) this.status = status;
  }

  get hasResult(): boolean {
    return this.status === STATUS.done;
  }

  /** Puts its result or its error on top of the stack of that thread, and is over. */
  moveTo(state: number): void {
    this.#stack.lua.lua_xmove(this.#thread.state, state, 1);
    this.giveUp();
  }

  giveUp(): void {
    this.steps.return();
    this.#thread.giveUp();
  }
}
