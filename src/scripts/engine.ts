/**
 * Runs Redis's scripts in Lua 5.1: at once, or in steps, between which others run (docs/adr/0044).
 * Source: Redis 7.2, `script.c`, `script_lua.c`, `eval.c`.
 *
 * What a command throws goes through the script, whatever that catches, to whoever runs it. The script's thread is then left as
 * it is, and another takes its place. The same holds for what our own functions throw, which ends the script alone.
 */

import type { Span } from "../collections/node.js";
import type { Reply } from "../commands/reply.js";
import { SlowScript } from "../commands/script-runner.js";
import type { Args } from "../commands/types.js";
import { assert } from "../core/assert.js";
import { latin1ToBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { JsonState } from "./cjson-instances.js";
import { CHUNK, CompiledScripts, compile } from "./compiled-scripts.js";
import { type Callee, type Caller, Host } from "./host.js";
import { boundPatterns } from "./patterns.js";
import { boundPositions } from "./positions.js";
import { PRELUDE } from "./prelude.js";
import { Lrand48 } from "./random.js";
import { type Protocol, popReply } from "./replies.js";
import { GLOBALS, LuaStack, type Made, REGISTRY, TYPES } from "./state.js";
import { boundTableLoops } from "./table-loops.js";
import { LuaThread, mayYield, STATUS } from "./thread.js";
import { boundUnpack } from "./unpack.js";
import { addFunction, isTrap, LuaEnded, loadLua, MEMORY_BYTES_MAX } from "./wasm.js";

/** A script in steps pauses after so long, as soon as it can. */
const STEP_MS = 1;
/** Where it cannot, the event loop stands still: peers take a node for dead after some seconds. */
const STEP_MS_MAX = 1_000;
/** While Lua has more in use, no script pauses: the others would find no memory. */
const PAUSED_BYTES_MAX = MEMORY_BYTES_MAX / 2;
/** Then it tries again after so long. */
const PAUSE_AGAIN_MS = 100;
/** Of Lua's instructions, between two looks at the clock. Few, since one of them may go through megabytes. */
const INSTRUCTIONS_A_LOOK = 200;
const MASK_COUNT = 8;
const NEVER = Number.POSITIVE_INFINITY;
const NO_THREAD = 0;
const LISTS = ["KEYS", "ARGV"] as const;

export interface RunOptions extends Callee {
  /** The script's SHA-1, in hexadecimal. */
  readonly name: string;
  readonly keys: readonly Span[];
  readonly args: readonly Span[];
  /** What the script's random numbers follow from. */
  readonly seed: number;
}

/** One try of a script, from its start to its end. */
export class RunningScript implements Caller {
  readonly callee: RunOptions;
  readonly random = new Lrand48();
  readonly json = new JsonState();
  readonly made: Made = { values: 0, sizeBytes: 0 };
  protocol: Protocol = 2;
  looks = 0;
  /** Undefined before its start, and after its end. */
  thread: LuaThread | undefined = undefined;
  /** While it pauses: where its `LISTS` are kept. */
  lists: readonly number[] | undefined = undefined;

  constructor(options: RunOptions) {
    this.callee = options;
    this.random.seed(options.seed);
  }
}

class ScriptStopped extends Error {}

function stopScript(): never {
  throw new ScriptStopped();
}

/** What goes through to whoever runs the script. */
class Thrown {
  readonly cause: unknown;
  constructor(cause: unknown) {
    this.cause = cause;
  }
}

export class LuaEngine {
  readonly compiled: CompiledScripts;
  readonly #stack: LuaStack;
  readonly #nowMs: () => number;
  readonly #main: number;
  /** For the next script. */
  #spare: LuaThread | undefined;
  /** In the registry: the function that says where an error was raised. */
  readonly #locateError: number;
  /** In the registry: the table of what scripts see. */
  readonly #shown: number;
  /** A pointer to `#onHook`. */
  readonly #hook: number;
  #running: RunningScript | undefined;
  #isAtOnce = false;
  #pauseAtMs = NEVER;
  #untilMs = NEVER;
  /** The one thread that may pause: the script's, or that of its innermost `pcall` (protected-calls.ts). */
  #pausable = NO_THREAD;
  /** The hook has yielded that thread, and not the script. */
  #hasPaused = false;

  /** `nowMs`: a clock that does not go back. */
  static async load(nowMs: () => number): Promise<LuaEngine> {
    const lua = await loadLua();
    return new LuaEngine(new LuaStack(lua, lua.luaL_newstate()), nowMs);
  }

  private constructor(stack: LuaStack, nowMs: () => number) {
    const { lua } = stack;
    this.compiled = new CompiledScripts(stack);
    this.#stack = stack;
    this.#nowMs = nowMs;
    this.#main = stack.state;
    for (const open of [
      lua.luaopen_base,
      lua.luaopen_table,
      lua.luaopen_string,
      lua.luaopen_math,
      lua.luaopen_debug,
    ]) {
      lua.lua_pushcclosure(stack.state, addFunction(lua, open, 1, 1), 0);
      lua.lua_pcall(stack.state, 0, 0, 0);
    }
    boundPatterns(stack, stopScript);
    boundPositions(stack);
    boundUnpack(stack);
    boundTableLoops(stack);
    new Host(stack, {
      caller: () => this.#caller,
      carryOut: (args) => this.#carryOut(args),
      pauseBehind: () => this.#pauseBehind(),
      isPausable: () => this.#pauseAtMs !== NEVER && this.#isPausable(stack.state),
      passPauses: (state) => this.#passPauses(state),
    }).push();
    stack.setField(GLOBALS, "host");
    compile(stack, latin1ToBytes(PRELUDE), "=prelude");
    if (lua.lua_pcall(stack.state, 0, 2, 0) !== 0) throw new MinikeyError("INTERNAL", stack.latin1At(-1));
    this.#locateError = stack.keep();
    this.#shown = stack.keep();
    stack.onWork = this.#look;
    this.#hook = addFunction(lua, (state) => this.#onHook(state), 2, 0);
  }

  /**
   * At once. The script's errors are replies. Throws `SlowScript` when it has not ended by `untilMs`, and `MinikeyError` when it
   * is not known, or was stopped: then it has come to nothing.
   */
  run(options: RunOptions, untilMs: number): Reply {
    const reply = this.#advance(new RunningScript(options), NEVER, untilMs);
    assert(reply !== undefined, "a script that runs at once does not pause");
    return reply;
  }

  /** As `run`, for about a millisecond. Undefined when it has paused: it takes further steps then, or is given up. */
  step(script: RunningScript): Reply | undefined {
    const nowMs = this.#nowMs();
    return this.#advance(script, nowMs + STEP_MS, nowMs + STEP_MS_MAX);
  }

  /** Nothing is kept of it. */
  giveUp(script: RunningScript): void {
    script.thread?.giveUp();
    for (const place of script.lists ?? []) this.#stack.letGo(place);
    script.thread = undefined;
    script.lists = undefined;
  }

  #advance(script: RunningScript, pauseAtMs: number, untilMs: number): Reply | undefined {
    const stack = this.#stack;
    const before = stack.lua.stackSave();
    this.#running = script;
    this.#isAtOnce = pauseAtMs === NEVER;
    this.#pauseAtMs = pauseAtMs;
    this.#untilMs = untilMs;
    stack.made = script.made;
    try {
      return this.#resume(script);
    } catch (error) {
      stack.lua.stackRestore(before);
      stack.state = this.#main;
      this.giveUp(script);
      throw reasonOf(error);
    } finally {
      this.#running = undefined;
      stack.state = this.#main;
      stack.collect();
    }
  }

  #resume(script: RunningScript): Reply | undefined {
    const stack = this.#stack;
    const thread = script.thread ?? this.#start(script);
    if (script.lists !== undefined) this.#restoreLists(script, script.lists);
    stack.state = thread.state;
    this.#lookAfter(thread.state, INSTRUCTIONS_A_LOOK);
    this.#passPauses(thread.state);
    const status = stack.lua.lua_resume(thread.state, 0);
    if (status === STATUS.yielded && this.#hasPaused) return this.#pause(script);
    // It is stopped, as when its time is over: where that happens is no decision of the script's.
    if (status === STATUS.outOfMemory) throw new Thrown(this.#failure(script));
    if (status !== STATUS.done) this.#takeError(script, thread, status);
    stack.top = 1;
    const reply = status === STATUS.done ? popReply(stack, script.protocol) : this.#failure(script);
    stack.top = 0;
    this.#spare?.giveUp();
    this.#spare = script.thread;
    script.thread = undefined;
    return reply;
  }

  #pause(script: RunningScript): Reply | undefined {
    const stack = this.#stack;
    // The stack of a paused thread must not be touched.
    stack.state = this.#main;
    if (stack.usedBytes > PAUSED_BYTES_MAX) stack.collectAll();
    if (stack.usedBytes > PAUSED_BYTES_MAX) {
      this.#pauseAtMs = this.#nowMs() + PAUSE_AGAIN_MS;
      return this.#resume(script);
    }
    this.#keepLists(script);
    return undefined;
  }

  /** Gives the script a thread, with its function on top. */
  #start(script: RunningScript): LuaThread {
    const { name, keys, args } = script.callee;
    const thread = this.#enterThread(script);
    this.#setList("KEYS", keys);
    this.#setList("ARGV", args);
    this.compiled.push(name);
    return thread;
  }

  #enterThread(script: RunningScript): LuaThread {
    const stack = this.#stack;
    stack.state = this.#main;
    script.thread = this.#spare ?? new LuaThread(stack);
    this.#spare = undefined;
    stack.state = script.thread.state;
    return script.thread;
  }

  // --- KEYS and ARGV, which are the same two globals for all scripts ---

  #setList(name: string, items: readonly Span[]): void {
    const stack = this.#stack;
    stack.lua.lua_rawgeti(stack.state, REGISTRY, this.#shown);
    stack.pushTable(items.length);
    for (let i = 0; i < items.length; i += 1) {
      stack.pushBytes(items[i]);
      stack.setItem(-2, i + 1);
    }
    stack.setField(-2, name);
    stack.pop();
  }

  #keepLists(script: RunningScript): void {
    const stack = this.#stack;
    stack.lua.lua_rawgeti(stack.state, REGISTRY, this.#shown);
    script.lists = LISTS.map((name) => {
      stack.getField(-1, name);
      return stack.keep();
    });
    stack.pop();
  }

  #restoreLists(script: RunningScript, places: readonly number[]): void {
    const stack = this.#stack;
    stack.lua.lua_rawgeti(stack.state, REGISTRY, this.#shown);
    places.forEach((place, i) => {
      stack.lua.lua_rawgeti(stack.state, REGISTRY, place);
      stack.setField(-2, LISTS[i]);
      stack.letGo(place);
    });
    stack.pop();
    script.lists = undefined;
  }

  // --- Errors ---

  /** A thread that has failed runs nothing more. The script gets another, which has its error on top, with the line. */
  #takeError(script: RunningScript, failed: LuaThread, status: number): void {
    const stack = this.#stack;
    const { lua } = stack;
    this.#enterThread(script);
    lua.lua_rawgeti(stack.state, REGISTRY, this.#locateError);
    if (status === STATUS.yielded) stack.pushLatin1("attempt to yield across metamethod/C-call boundary");
    else lua.lua_xmove(failed.state, stack.state, 1);
    failed.push();
    failed.giveUp();
    // What says where it was raised runs in a `pcall` that `mayYield` does not see.
    this.#pauseAtMs = NEVER;
    this.#lookAfter(stack.state, INSTRUCTIONS_A_LOOK);
    lua.lua_pcall(stack.state, 2, 1, 0);
  }

  /** What the script's error, on top, is for the client. */
  #failure({ callee: { name } }: RunningScript): MinikeyError {
    const stack = this.#stack;
    // Without memory there is no table.
    if (stack.typeAt(-1) !== TYPES.table)
      return new MinikeyError("SCRIPT_ERROR", `ERR ${stack.latin1At(-1)}`);
    stack.getField(-1, "err");
    const text = stack.typeAt(-1) === TYPES.string ? stack.utf8At(-1) : "ERR unknown error";
    stack.pop();
    stack.getField(-1, "line");
    const line = stack.typeAt(-1) === TYPES.number ? `, on ${CHUNK}:${stack.numberAt(-1)}.` : "";
    return new MinikeyError("SCRIPT_ERROR", `${text} script: ${name}${line}`.replaceAll(/[\r\n]/g, " "));
  }

  // --- While a script runs ---

  get #caller(): RunningScript {
    assert(this.#running !== undefined, "a script runs");
    return this.#running;
  }

  #carryOut(args: Args): Reply {
    this.#pauseBehind();
    try {
      return this.#caller.callee.call(args, this.#look);
    } catch (error) {
      // Too deep within the script, or too late, and no fault of the command.
      throw error instanceof RangeError || error instanceof ScriptStopped ? error : new Thrown(error);
    }
  }

  /** Right behind the function that runs, if it is time: a few commands, or what `pcall` calls, may take long. */
  #pauseBehind(): void {
    const { state } = this.#stack;
    if (this.#isToPause(state)) this.#lookAfter(state, 1);
  }

  /** The coroutines that the thread makes take that over. */
  #lookAfter(state: number, instructions: number): void {
    this.#stack.lua.lua_sethook(state, this.#hook, MASK_COUNT, instructions);
  }

  #onHook(state: number): undefined {
    this.#caller.looks += 1;
    this.#lookAfter(state, instructionsAfter(this.#caller.looks));
    if (!this.#isToPause(state)) return;
    this.#hasPaused = true;
    this.#stack.lua.lua_yield(state, 0);
  }

  /** From now on this thread may pause. Returns whether the one before it has. */
  #passPauses(state: number): boolean {
    const hasPaused = this.#hasPaused;
    this.#hasPaused = false;
    this.#pausable = state;
    return hasPaused;
  }

  /** As `#look`. `state`: of the thread that runs, which may be a coroutine of the script's. */
  #isToPause(state: number): boolean {
    return this.#look() >= this.#pauseAtMs && this.#isPausable(state);
  }

  #isPausable(state: number): boolean {
    return state === this.#pausable && mayYield(this.#stack, state);
  }

  /** Ends the script when its time is over. Returns the time. */
  readonly #look = (): number => {
    const nowMs = this.#nowMs();
    if (nowMs <= this.#untilMs) return nowMs;
    throw this.#isAtOnce ? new SlowScript() : new ScriptStopped();
  };
}

/** Up to 31 fewer, in no period: else each look at a loop could fall on the same place, where it cannot pause. */
const instructionsAfter = (looks: number): number =>
  INSTRUCTIONS_A_LOOK - (Math.imul(looks, 0x9e3779b1) >>> 27);

/** What whoever runs a script is told of what has gone through it. */
function reasonOf(error: unknown): unknown {
  if (error instanceof Thrown) return error.cause;
  if (error instanceof LuaEnded || isTrap(error)) return error;
  if (error instanceof SlowScript || error instanceof MinikeyError) return error;
  const what =
    error instanceof ScriptStopped
      ? `stopped: it ran for longer than ${STEP_MS_MAX} ms without a pause`
      : `ended: ${String(error instanceof Error ? error.message : error)}`;
  return new MinikeyError("SCRIPT_ERROR", `ERR the script was ${what}`);
}
