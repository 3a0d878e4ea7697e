/**
 * Runs Redis's scripts in Lua 5.1: at once, or in steps, between which others run (docs/adr/0044).
 * Source: Redis 7.2, `script.c`, `script_lua.c`, `eval.c`.
 *
 * What a command throws goes through the script, whatever that catches, to whoever runs it. The script's thread is then left as
 * it is, and another takes its place. The same holds for what our own functions throw, which ends the script alone.
 */

import type { Span } from "../collections/node.js";
import type { Reply } from "../commands/reply.js";
import { TooLongForTurn } from "../commands/script-runner.js";
import type { Args } from "../commands/types.js";
import { assert } from "../core/assert.js";
import { latin1ToBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { Work } from "../core/work.js";
import { ArgumentLists, type KeptLists } from "./argument-lists.js";
import { JsonState } from "./cjson-instances.js";
import { CHUNK, CompiledScripts } from "./compiled-scripts.js";
import { Compiler } from "./compiler.js";
import { Garbage, ScriptMemory } from "./garbage.js";
import { type Callee, type Caller, Host, SteppedCommand } from "./host.js";
import { poppingReply } from "./long-replies.js";
import { boundPatterns } from "./patterns.js";
import type { PausedCall } from "./paused-call.js";
import { NEVER, Pauses, type Pausing, ScriptStopped } from "./pauses.js";
import { boundPositions } from "./positions.js";
import { PRELUDE } from "./prelude.js";
import { Lrand48 } from "./random.js";
import { type Protocol, popReply } from "./replies.js";
import { GLOBALS, LuaStack, type Made, REGISTRY, TYPES } from "./state.js";
import { boundTableLoops } from "./table-loops.js";
import { LuaThread, STATUS } from "./thread.js";
import { boundUnpack } from "./unpack.js";
import { addFunction, type CopyWatcher, isTrap, LuaEnded, loadLua } from "./wasm.js";

/** A script in steps pauses after so long, as soon as it can. */
const STEP_MS = 1;
/** Where it cannot, the event loop stands still: peers take a node for dead after some seconds. */
const STEP_MS_MAX = 1_000;
/** One that would leave others no memory tries to pause again after so long. */
const PAUSE_AGAIN_MS = 100;

export interface RunOptions extends Callee {
  /** The script's SHA-1, in hexadecimal. */
  readonly name: string;
  readonly keys: readonly Span[];
  readonly args: readonly Span[];
  /** What the script's random numbers follow from. */
  readonly seed: number;
}

/** One try of a script, from its start to its end. */
export class RunningScript implements Caller, Pausing {
  readonly callee: RunOptions;
  readonly random = new Lrand48();
  readonly json = new JsonState();
  readonly made: Made = { values: 0, sizeBytes: 0 };
  readonly memory = new ScriptMemory();
  protocol: Protocol = 2;
  looks = 0;
  /** Undefined before its start, and after its end. */
  thread: LuaThread | undefined = undefined;
  call: PausedCall | undefined = undefined;
  /** It has returned, and its reply is taken out of Lua. */
  ending: Work<Reply> | undefined = undefined;
  /** While it pauses. */
  lists: KeptLists | undefined = undefined;

  constructor(options: RunOptions) {
    this.callee = options;
    this.random.seed(options.seed);
  }
}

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
  readonly #lists: ArgumentLists;
  readonly #garbage: Garbage;
  readonly #pauses: Pauses;
  #running: RunningScript | undefined;

  /** `nowMs`: a clock that does not go back. */
  static async load(nowMs: () => number): Promise<LuaEngine> {
    const watcher: CopyWatcher = {};
    const lua = await loadLua(watcher);
    const engine = new LuaEngine(new LuaStack(lua, lua.luaL_newstate()), nowMs);
    watcher.onCopy = (state, sizeBytes) => {
      if (engine.#running !== undefined) engine.#pauses.onCopy(state, sizeBytes);
    };
    return engine;
  }

  private constructor(stack: LuaStack, nowMs: () => number) {
    const { lua } = stack;
    const compiler = new Compiler(stack, nowMs);
    this.#garbage = new Garbage(stack);
    this.compiled = new CompiledScripts(stack, compiler, this.#garbage);
    this.#stack = stack;
    this.#nowMs = nowMs;
    this.#main = stack.state;
    this.#pauses = new Pauses(stack, nowMs, () => this.#caller);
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
    boundPositions(stack, (sizeBytes) => this.#pauses.onCopy(stack.state, sizeBytes));
    boundUnpack(stack);
    boundTableLoops(stack, () => this.#pauses.pauseBehind());
    stack.pushFunction(() => compiler.loadString(this.#pauses.untilMs));
    stack.setField(GLOBALS, "loadstring");
    new Host(stack, this.#pauses, {
      caller: () => this.#caller,
      carryOut: (args) => this.#carryOut(args),
    }).push();
    stack.setField(GLOBALS, "host");
    this.compiled.compile(latin1ToBytes(PRELUDE), "=prelude");
    if (lua.lua_pcall(stack.state, 0, 2, 0) !== 0) throw new MinikeyError("INTERNAL", stack.latin1At(-1));
    this.#locateError = stack.keep();
    this.#lists = new ArgumentLists(stack, stack.keep());
    stack.onWork = this.#pauses.look;
  }

  /**
   * At once. The script's errors are replies. Throws `TooLongForTurn` when it has not ended by `untilMs`, and `MinikeyError` when it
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
    this.#letGo(script);
    this.#collectBehind(script);
  }

  #letGo(script: RunningScript): void {
    script.thread?.giveUp();
    script.call?.giveUp();
    if (script.lists !== undefined) this.#lists.letGo(script.lists);
    script.thread = undefined;
    script.call = undefined;
    script.lists = undefined;
  }

  #advance(script: RunningScript, pauseAtMs: number, untilMs: number): Reply | undefined {
    const stack = this.#stack;
    const before = stack.lua.stackSave();
    const { usedBytes } = stack;
    this.#running = script;
    this.#pauses.begin(pauseAtMs, untilMs);
    stack.made = script.made;
    try {
      return this.#resume(script);
    } catch (error) {
      stack.lua.stackRestore(before);
      stack.state = this.#main;
      this.#letGo(script);
      throw reasonOf(error);
    } finally {
      this.#running = undefined;
      stack.state = this.#main;
      script.memory.grownBytes += Math.max(0, stack.usedBytes - usedBytes);
      this.#collectBehind(script);
    }
  }

  #collectBehind(script: RunningScript): void {
    if (script.thread === undefined) this.#garbage.onEnd(script.memory);
    if (!this.#garbage.isDue) return;
    this.#lists.clear();
    this.#garbage.collect();
  }

  #resume(script: RunningScript): Reply | undefined {
    const stack = this.#stack;
    const thread = script.thread ?? this.#start(script);
    if (script.lists !== undefined) this.#lists.restore(script.lists);
    script.lists = undefined;
    if (script.call !== undefined && !this.#advanceCall(script, script.call)) return this.#pause(script);
    stack.state = thread.state;
    if (script.ending !== undefined) return this.#takeReply(script, script.ending);
    const status = stack.lua.lua_resume(thread.state, this.#pauses.enter(thread.state));
    if (status === STATUS.yielded && this.#pauses.hasPaused) return this.#pause(script);
    // It is stopped, as when its time is over: where that happens is no decision of the script's.
    if (status === STATUS.outOfMemory) throw new Thrown(this.#failure(script));
    if (status !== STATUS.done) this.#takeError(script, thread, status);
    stack.top = 1;
    if (status !== STATUS.done) return this.#end(script, this.#failure(script));
    if (this.#pauses.pauseAtMs === NEVER) return this.#end(script, popReply(stack, script.protocol));
    script.ending = poppingReply(stack, script.protocol);
    return this.#takeReply(script, script.ending);
  }

  /** Whether it has come to its end. A lack of memory stops the script, unless a `pcall` catches it. */
  #advanceCall(script: RunningScript, call: PausedCall): boolean {
    this.#pauses.advance(call);
    const isStopped = call.status === STATUS.outOfMemory && call.caller === script.thread?.state;
    if (!isStopped) return call.status !== undefined;
    script.call = undefined;
    call.moveTo(this.#stack.state);
    const failure = this.#failure(script);
    this.#stack.pop();
    throw new Thrown(failure);
  }

  #takeReply(script: RunningScript, ending: Work<Reply>): Reply | undefined {
    for (;;) {
      const step = ending.next();
      if (step.done === true) return this.#end(script, step.value);
      if (this.#pauses.isStepOver) return this.#pause(script);
    }
  }

  #end(script: RunningScript, reply: Reply): Reply {
    this.#stack.top = 0;
    this.#spare?.giveUp();
    this.#spare = script.thread;
    script.thread = undefined;
    return reply;
  }

  #pause(script: RunningScript): Reply | undefined {
    // The stack of a paused thread must not be touched.
    this.#stack.state = this.#main;
    if (!this.#garbage.makeRoomForOthers()) {
      this.#pauses.pauseAtMs = this.#nowMs() + PAUSE_AGAIN_MS;
      return this.#resume(script);
    }
    script.lists = this.#lists.keep();
    return undefined;
  }

  /** Gives the script a thread, with its function on top. */
  #start(script: RunningScript): LuaThread {
    const { name, keys, args } = script.callee;
    this.#garbage.onStart(script.memory);
    const thread = this.#enterThread(script);
    this.#lists.set(keys, args);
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
    this.#pauses.pauseAtMs = NEVER;
    this.#pauses.lookAfter(stack.state);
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

  #carryOut(args: Args): Reply | SteppedCommand {
    this.#pauses.pauseBehind();
    try {
      const outcome = this.#caller.callee.call(args, this.#pauses.look);
      return outcome instanceof SteppedCommand ? new SteppedCommand(throwingThrough(outcome.steps)) : outcome;
    } catch (error) {
      throw fromCommand(error);
    }
  }
}

/** Unless it is too deep within the script, or too late, and no fault of the command. */
const fromCommand = (error: unknown): unknown =>
  error instanceof RangeError || error instanceof ScriptStopped ? error : new Thrown(error);

function* throwingThrough(steps: Work<Reply>): Work<Reply> {
  try {
    return yield* steps;
  } catch (error) {
    throw fromCommand(error);
  }
}

/** What whoever runs a script is told of what has gone through it. */
function reasonOf(error: unknown): unknown {
  if (error instanceof Thrown) return error.cause;
  if (error instanceof LuaEnded || isTrap(error)) return error;
  if (error instanceof TooLongForTurn || error instanceof MinikeyError) return error;
  const what =
    error instanceof ScriptStopped
      ? `stopped: it ran for longer than ${STEP_MS_MAX} ms without a pause`
      : `ended: ${String(error instanceof Error ? error.message : error)}`;
  return new MinikeyError("SCRIPT_ERROR", `ERR the script was ${what}`);
}
