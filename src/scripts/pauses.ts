/**
 * When the script that runs pauses, and when it is stopped (docs/adr/0044). It pauses between two instructions, by Lua's hook, or
 * between two steps of a command (paused-call.ts). Only one of its threads may: its own, or that of its innermost `pcall`
 * (protected-calls.ts).
 */
import { TooLongForTurn } from "../commands/script-runner.js";
import { assert } from "../core/assert.js";
import { type CallSteps, PausedCall } from "./paused-call.js";
import type { LuaStack } from "./state.js";
import { mayYield } from "./thread.js";
import { addFunction } from "./wasm.js";

export const NEVER = Number.POSITIVE_INFINITY;
/** Of Lua's instructions, between two looks at the clock. Few, since one of them may go through megabytes. */
const INSTRUCTIONS_A_LOOK = 200;
/** Long strings are copied when they are made, as by `..`, `upper` or `concat`. So much is worth a look of its own. */
const COPIED_BYTES_A_LOOK = 512 * 1024;
const MASK_COUNT = 8;
const NO_THREAD = 0;

export class ScriptStopped extends Error {}

/** What is kept of a script from one step to the next. */
export interface Pausing {
  looks: number;
  call: PausedCall | undefined;
}

export class Pauses {
  /** From then on it pauses as soon as it can. */
  pauseAtMs = NEVER;
  /** The thread that may pause has yielded, and not by the script's own `coroutine.yield`. */
  hasPaused = false;
  readonly #stack: LuaStack;
  readonly #nowMs: () => number;
  readonly #script: () => Pausing;
  /** Pointers to `#onHook` and `#goOnWithCall`. */
  readonly #hook: number;
  readonly #callFunction: number;
  #isAtOnce = false;
  #untilMs = NEVER;
  #pausable = NO_THREAD;
  #copiedBytes = 0;

  /** `script`: the one that runs. */
  constructor(stack: LuaStack, nowMs: () => number, script: () => Pausing) {
    this.#stack = stack;
    this.#nowMs = nowMs;
    this.#script = script;
    this.#hook = addFunction(stack.lua, (state) => this.#onHook(state), 2, 0);
    this.#callFunction = stack.pointerTo(() => this.#goOnWithCall());
  }

  /** A step begins, or a run at once, which pauses `NEVER`. It is stopped at `untilMs`. */
  begin(pauseAtMs: number, untilMs: number): void {
    this.#isAtOnce = pauseAtMs === NEVER;
    this.pauseAtMs = pauseAtMs;
    this.#untilMs = untilMs;
    this.#copiedBytes = 0;
  }

  get untilMs(): number {
    return this.#untilMs;
  }

  /** Ends the script when its time is over. Returns the time. */
  readonly look = (): number => {
    const nowMs = this.#nowMs();
    if (nowMs <= this.#untilMs) return nowMs;
    throw this.#isAtOnce ? new TooLongForTurn() : new ScriptStopped();
  };

  /** As `look`. */
  get isStepOver(): boolean {
    return this.look() >= this.pauseAtMs;
  }

  // --- Threads ---

  /** Whether the script runs in steps, and could pause in the function that runs. */
  get isPausable(): boolean {
    return this.pauseAtMs !== NEVER && this.#mayPause(this.#stack.state);
  }

  #mayPause(state: number): boolean {
    return state === this.#pausable && mayYield(this.#stack, state);
  }

  /** From now on this thread may pause. Returns whether the one before it has. */
  passTo(state: number): boolean {
    const { hasPaused } = this;
    this.hasPaused = false;
    this.#pausable = state;
    return hasPaused;
  }

  /** Before the thread is resumed. Returns how many values it is to get, which are put on top. */
  enter(state: number): number {
    this.passTo(state);
    const script = this.#script();
    const call = script.call?.caller === state ? script.call : undefined;
    assert(call === undefined || call.status !== undefined, "a call ends before its caller goes on");
    // Nothing is raised by a resume: the hook does that, before the next instruction, whose line the error then names.
    this.lookAfter(state, call?.hasResult === false ? 1 : INSTRUCTIONS_A_LOOK);
    if (call?.hasResult !== true) return 0;
    script.call = undefined;
    call.moveTo(this.#stack.state);
    return 1;
  }

  // --- Between instructions ---

  /** The coroutines that the thread makes take that over. */
  lookAfter(state: number, instructions = INSTRUCTIONS_A_LOOK): void {
    this.#stack.lua.lua_sethook(state, this.#hook, MASK_COUNT, instructions);
  }

  /** Right behind the function that runs, if it is time: a few commands, or what `pcall` calls, may take long. */
  pauseBehind(): void {
    const { state } = this.#stack;
    if (this.isStepOver && this.#mayPause(state)) this.lookAfter(state, 1);
  }

  onCopy(state: number, sizeBytes: number): void {
    this.#copiedBytes += sizeBytes;
    if (this.#copiedBytes < COPIED_BYTES_A_LOOK) return;
    this.#copiedBytes = 0;
    this.lookAfter(state, 1);
  }

  #onHook(state: number): undefined {
    const script = this.#script();
    script.looks += 1;
    this.lookAfter(state, instructionsAfter(script.looks));
    if (script.call?.caller === state) this.#raiseErrorOf(script.call);
    else if (this.isStepOver && this.#mayPause(state)) this.#yield(state);
  }

  #yield(state: number): number {
    this.hasPaused = true;
    return this.#stack.lua.lua_yield(state, 0);
  }

  // --- Between the steps of a command ---

  /** In a function that Lua has called. Returns what that is to return. */
  finishCall(steps: CallSteps): number {
    const stack = this.#stack;
    const mayPause = this.isPausable;
    try {
      do {
        if (steps.next().done === true) return 1;
      } while (!this.isStepOver || !mayPause);
      this.#script().call = new PausedCall(stack, steps);
    } catch (error) {
      // They may hold a table that is half made.
      steps.return();
      throw error;
    }
    return this.#yield(stack.state);
  }

  /** For the time of a step. */
  advance(call: PausedCall): void {
    if (call.status === undefined) call.advance(this.#callFunction);
  }

  #goOnWithCall(): number {
    const { call } = this.#script();
    assert(call !== undefined, "a call has paused");
    while (call.steps.next().done !== true) if (this.isStepOver) return 0;
    return 1;
  }

  #raiseErrorOf(call: PausedCall): void {
    this.#script().call = undefined;
    call.moveTo(call.caller);
    this.#stack.lua.lua_error(call.caller);
  }
}

/** Up to 31 fewer, in no period: else each look at a loop could fall on the same place, where it cannot pause. */
const instructionsAfter = (looks: number): number =>
  INSTRUCTIONS_A_LOOK - (Math.imul(looks, 0x9e3779b1) >>> 27);
