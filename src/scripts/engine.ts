/**
 * Runs Redis's scripts: Lua 5.1, one script at a time, from its beginning to its end within one turn of the event loop.
 * Source: Redis 7.2, `script.c`, `script_lua.c`, `eval.c`.
 *
 * What a command throws goes through the script, whatever that catches, to whoever runs it. The thread that scripts run in is
 * then left as it is, and another takes its place. The same holds for what our own functions throw, which ends the script alone.
 */

import { hash } from "node:crypto";
import { type Span, spanOf } from "../collections/node.js";
import type { Reply } from "../commands/reply.js";
import type { Args } from "../commands/types.js";
import { type Bytes, copyBytes, latin1ToBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { BIT } from "./bit.js";
import { CallArguments } from "./call-arguments.js";
import { JsonInstances } from "./cjson-instances.js";
import { pack, unpack, unpackLimit, unpackOne } from "./cmsgpack.js";
import { formatInteger, parseInteger } from "./format-integer.js";
import { boundPatterns } from "./patterns.js";
import { PRELUDE } from "./prelude.js";
import { Lrand48 } from "./random.js";
import { type Protocol, popReply, pushError, pushReply } from "./replies.js";
import { readShebang } from "./shebang.js";
import { GLOBALS, type LuaFunction, LuaStack, REGISTRY, TYPES } from "./state.js";
import { packStruct, sizeOfStruct, unpackStruct } from "./struct.js";
import { addFunction, LuaEnded, loadLua } from "./wasm.js";

/** The event loop stands still for as long as a script runs: peers take a node for dead after some seconds. */
export const RUN_MS_MAX = 1_000;
/** Of Lua's instructions, between two looks at the clock. Few, since one of them may go through megabytes. */
const INSTRUCTIONS_A_LOOK = 200;
const MASK_COUNT = 8;
/** What `lua_pcall` returns. */
const STATUS = { done: 0, outOfMemory: 4 } as const;
/** What `lua_gc` is asked for. */
const GC = { collect: 2, kilobytes: 3 } as const;
/** Lua does not look for memory to free when it has none left: so it never comes near that. */
const GARBAGE_KILOBYTES_MAX = 32 * 1024;
/** Of the scripts that are kept compiled, which takes about ten times as much. */
const COMPILED_SOURCE_BYTES_MAX = 4 * 1024 * 1024;
/** What any script takes beside its source. */
const SCRIPT_BYTES = 256;
/** Compiled code begins so. It could be anything. */
const COMPILED = 27;
/** A script's name in errors. */
const CHUNK = "@user_script";
const VERSION = [7, 2, 0] as const;

const sha1Hex = (bytes: Bytes): string => hash("sha1", bytes);

/**
 * Carries out a command that a script asks for. An error is a reply, which the script may catch; what is thrown ends the
 * script, and goes through to who runs it. `onStep`: to be called between the steps of a command; it may throw.
 */
export type ScriptCall = (args: Args, onStep: () => void) => Reply;

/** Whom a script asks. */
interface Callee {
  readonly call: ScriptCall;
  /** Whether the script's user may carry that command out; or why that cannot be asked. */
  readonly mayCall: (args: Args) => boolean | string;
}

const NOBODY: Callee = { call: () => new MinikeyError("INTERNAL", "no script runs"), mayCall: () => false };

export interface RunOptions extends Callee {
  /** The script's SHA-1, in hexadecimal. */
  readonly name: string;
  readonly keys: readonly Span[];
  readonly args: readonly Span[];
  /** What the script's random numbers follow from. */
  readonly seed: number;
}

class ScriptStopped extends Error {}

function stopScript(): never {
  throw new ScriptStopped();
}

interface Kept {
  /** In the registry, compiled. */
  readonly place: number;
  readonly sizeBytes: number;
  readonly mayWrite: boolean | undefined;
}

/** What a command threw. */
class Thrown {
  readonly cause: unknown;
  constructor(cause: unknown) {
    this.cause = cause;
  }
}

export class LuaEngine {
  readonly #stack: LuaStack;
  readonly #main: number;
  /** That scripts run in: it lies on top of the main one's stack. 0 for none. */
  #thread = 0;
  readonly #json: JsonInstances;
  readonly #arguments: CallArguments;
  readonly #random = new Lrand48();
  /** In the registry: the function that errors go through. */
  readonly #handler: number;
  /** In the registry: the table of what scripts see. */
  readonly #shown: number;
  /** By SHA-1. */
  readonly #scripts = new Map<string, Kept>();
  /** The one that was put in last. */
  #newest: Kept | undefined;
  #running: Callee = NOBODY;
  #protocol: Protocol = 2;
  #untilMs = 0;
  /** When all garbage was collected last. */
  #usedKilobytes = 0;
  /** Of the scripts that are kept. */
  #sourceBytes = 0;

  static async load(): Promise<LuaEngine> {
    return new LuaEngine(new LuaStack(...(await newState())));
  }

  private constructor(stack: LuaStack) {
    const { lua } = stack;
    this.#stack = stack;
    this.#main = stack.state;
    this.#json = new JsonInstances(stack);
    this.#arguments = new CallArguments(stack);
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
    this.#pushHost();
    stack.setField(GLOBALS, "host");
    this.#compile(latin1ToBytes(PRELUDE), "=prelude");
    if (lua.lua_pcall(stack.state, 0, 2, 0) !== 0) throw new MinikeyError("INTERNAL", stack.latin1At(-1));
    this.#handler = lua.luaL_ref(stack.state, REGISTRY);
    this.#shown = lua.luaL_ref(stack.state, REGISTRY);
    stack.onWork = this.#look;
    const look = addFunction(lua, this.#look, 2, 0);
    lua.lua_sethook(stack.state, look, MASK_COUNT, INSTRUCTIONS_A_LOOK);
  }

  // --- Scripts ---

  /** Returns its SHA-1. Throws `SYNTAX` for what is no script. */
  load(source: Bytes): string {
    const name = sha1Hex(source);
    if (this.#scripts.has(name)) return name;
    const { source: code, mayWrite } = readShebang(source);
    this.#compile(code, CHUNK);
    const place = this.#stack.lua.luaL_ref(this.#stack.state, REGISTRY);
    const sizeBytes = source.length + SCRIPT_BYTES;
    this.#noteUse(name, { place, sizeBytes, mayWrite });
    this.#sourceBytes += sizeBytes;
    for (const oldest of this.#scripts.keys()) {
      if (this.#sourceBytes <= COMPILED_SOURCE_BYTES_MAX || oldest === name) break;
      this.#forget(oldest);
    }
    this.#collect();
    return name;
  }

  #forget(name: string): void {
    const script = this.#scripts.get(name);
    if (script === undefined) return;
    this.#stack.lua.luaL_unref(this.#stack.state, REGISTRY, script.place);
    this.#scripts.delete(name);
    this.#sourceBytes -= script.sizeBytes;
  }

  has(name: string): boolean {
    return this.#scripts.has(name);
  }

  /** As its first line says; undefined when that says nothing. */
  mayWrite(name: string): boolean | undefined {
    return this.#scripts.get(name)?.mayWrite;
  }

  flush(): void {
    for (const name of this.#scripts.keys()) this.#forget(name);
  }

  /** Puts the function on top. */
  #compile(source: Bytes, chunk: string): void {
    const { lua, state } = this.#stack;
    if (source[0] === COMPILED) throw noScript("user_script:1: unexpected symbol near 'char(27)'");
    const at = lua.malloc(source.length + 1);
    if (at === 0) throw new MinikeyError("OVERLOADED", "scripts have no memory left");
    source.copy(this.#stack.heap, at, 0, source.length);
    const status = lua.luaL_loadbuffer(state, at, source.length, this.#stack.nameOf(chunk));
    lua.free(at);
    if (status === 0) return;
    const problem = this.#stack.latin1At(-1);
    this.#stack.pop();
    throw noScript(problem);
  }

  // --- Running ---

  /** Its errors are replies. Throws `MinikeyError` when it is not known, or was stopped: then it has come to nothing. */
  run(options: RunOptions): Reply {
    const { name, keys, args, seed } = options;
    const stack = this.#stack;
    const { lua } = stack;
    const script = this.#scripts.get(name);
    if (script === undefined) throw new MinikeyError("NO_SCRIPT", "No matching script. Please use EVAL.");
    this.#noteUse(name, script);
    this.#running = options;
    this.#protocol = 2;
    this.#random.seed(seed);
    this.#untilMs = performance.now() + RUN_MS_MAX;
    stack.beginCounting();
    const before = lua.stackSave();
    this.#thread ||= lua.lua_newthread(this.#main);
    stack.state = this.#thread;
    try {
      this.#setList("KEYS", keys);
      this.#setList("ARGV", args);
      lua.lua_rawgeti(stack.state, REGISTRY, this.#handler);
      lua.lua_rawgeti(stack.state, REGISTRY, script.place);
      const status = lua.lua_pcall(stack.state, 0, 1, 1);
      // It is stopped, as when its time is over: where that happens is no decision of the script's.
      if (status === STATUS.outOfMemory) throw new Thrown(this.#failure(name));
      const reply = status === STATUS.done ? popReply(stack, this.#protocol) : this.#failure(name);
      stack.top = 0;
      return reply;
    } catch (error) {
      lua.stackRestore(before);
      this.#giveUpThread();
      if (error instanceof Thrown) throw error.cause;
      if (error instanceof LuaEnded) throw error;
      throw error instanceof ScriptStopped ? tooLong() : notCarriedOut(error);
    } finally {
      this.#running = NOBODY;
      this.#json.reset();
      stack.state = this.#main;
      this.#collect();
    }
  }

  #giveUpThread(): void {
    this.#thread = 0;
    this.#stack.state = this.#main;
    this.#stack.pop();
  }

  /** The one that has not been used for longest is forgotten first. */
  #noteUse(name: string, script: Kept): void {
    if (script === this.#newest) return;
    this.#scripts.delete(name);
    this.#scripts.set(name, script);
    this.#newest = script;
  }

  /** Where Lua's own collector, which works step by step, has not kept up. */
  #collect(): void {
    const { lua } = this.#stack;
    if (lua.lua_gc(this.#main, GC.kilobytes, 0) < this.#usedKilobytes + GARBAGE_KILOBYTES_MAX) return;
    lua.lua_gc(this.#main, GC.collect, 0);
    this.#usedKilobytes = lua.lua_gc(this.#main, GC.kilobytes, 0);
  }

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

  /** What the script's error, on top, is for the client. */
  #failure(name: string): MinikeyError {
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

  readonly #look = (): undefined => {
    if (performance.now() > this.#untilMs) stopScript();
    return undefined;
  };

  // --- What scripts ask for ---

  #pushHost(): void {
    const stack = this.#stack;
    const functions: Readonly<Record<string, LuaFunction>> = {
      call: () => this.#callCommand(false),
      pcall: () => this.#callCommand(true),
      sha1hex: () => this.#sha1hex(),
      error_reply: () => this.#errorReply(),
      log: () => 0,
      setresp: () => this.#setProtocol(),
      acl_check_cmd: () => this.#checkRights(),
      integer: () => {
        stack.pushLatin1(formatInteger(stack.latin1At(1), stack.latin1At(2), stack.numberAt(3)));
        return 1;
      },
      in_base: () => {
        stack.pushNumber(parseInteger(stack.latin1At(1), stack.numberAt(2)));
        return 1;
      },
      random: () => {
        stack.pushNumber(this.#random.next());
        return 1;
      },
      randomseed: () => {
        this.#random.seed(stack.numberAt(1));
        return 0;
      },
    };
    stack.pushTable();
    this.#setFunctions(functions);
    this.#json.push();
    stack.setField(-2, "cjson");
    this.#setTable("cmsgpack", { pack, unpack, unpack_one: unpackOne, unpack_limit: unpackLimit });
    this.#setTable("bit", BIT);
    this.#setTable("struct", { pack: packStruct, unpack: unpackStruct, size: sizeOfStruct });
    stack.pushLatin1(VERSION.join("."));
    stack.setField(-2, "version");
    stack.pushNumber(VERSION[0] * 2 ** 16 + VERSION[1] * 2 ** 8 + VERSION[2]);
    stack.setField(-2, "version_number");
  }

  #setFunctions(functions: Readonly<Record<string, LuaFunction>>): void {
    for (const [name, run] of Object.entries(functions)) {
      this.#stack.pushFunction(run);
      this.#stack.setField(-2, name);
    }
  }

  #setTable(name: string, functions: Readonly<Record<string, LuaFunction>>): void {
    const stack = this.#stack;
    stack.pushTable();
    this.#setFunctions(functions);
    stack.setField(-2, name);
  }

  /** `redis.call` raises an error, `redis.pcall` returns it. */
  #callCommand(isProtected: boolean): number {
    const stack = this.#stack;
    this.#look();
    const args = this.#arguments.take();
    const reply = typeof args === "string" ? new MinikeyError("BAD_REQUEST", args) : this.#carryOut(args);
    stack.top = 0;
    if (!(reply instanceof MinikeyError)) pushReply(stack, reply, this.#protocol);
    else {
      pushError(stack, reply.toRespText());
      if (!isProtected) stack.lua.lua_error(stack.state);
    }
    return 1;
  }

  #checkRights(): number {
    const stack = this.#stack;
    const args = this.#arguments.take();
    const answer = typeof args === "string" ? args : this.#running.mayCall(args);
    if (typeof answer === "boolean") stack.pushBoolean(answer);
    else {
      pushError(stack, `ERR ${answer}`);
      stack.lua.lua_error(stack.state);
    }
    return 1;
  }

  #carryOut(args: Args): Reply {
    try {
      return this.#running.call(args, this.#look);
    } catch (error) {
      // Too deep within the script, or too late, and no fault of the command.
      throw error instanceof RangeError || error instanceof ScriptStopped ? error : new Thrown(error);
    }
  }

  #copyAt(i: number): Bytes {
    const { bytes, start, end } = this.#stack.stringAt(i);
    return copyBytes(bytes, start, end);
  }

  #sha1hex(): number {
    const stack = this.#stack;
    if (stack.top !== 1) stack.fail("wrong number of arguments");
    stack.pushLatin1(sha1Hex(this.#copyAt(1)));
    return 1;
  }

  /** The first word is the error's code; where there is one word only, it has none. */
  #errorReply(): number {
    const stack = this.#stack;
    const isText = stack.top === 1 && stack.typeAt(1) === TYPES.string;
    const text = isText ? stack.latin1At(1).replace(/^-/, "") : "ERR wrong number or type of arguments";
    stack.pushTable(0, 1);
    stack.pushBytes(spanOf(latin1ToBytes(text.includes(" ") ? text : `ERR ${text}`)));
    stack.setField(-2, "err");
    return 1;
  }

  #setProtocol(): number {
    const stack = this.#stack;
    if (stack.top !== 1) stack.fail("redis.setresp() requires one argument.");
    const wanted = stack.numberAt(1);
    if (wanted !== 2 && wanted !== 3) stack.fail("RESP version must be 2 or 3.");
    this.#protocol = wanted === 3 ? 3 : 2;
    return 0;
  }
}

async function newState(): Promise<ConstructorParameters<typeof LuaStack>> {
  const lua = await loadLua();
  return [lua, lua.luaL_newstate()];
}

const noScript = (problem: string): MinikeyError =>
  new MinikeyError("SYNTAX", `Error compiling script (new function): ${problem}`);

const notCarriedOut = (error: unknown): MinikeyError =>
  new MinikeyError(
    "SCRIPT_ERROR",
    `ERR the script was ended: ${String(error instanceof Error ? error.message : error)}`,
  );

const tooLong = (): MinikeyError =>
  new MinikeyError("SCRIPT_ERROR", `ERR the script was stopped: it ran for longer than ${RUN_MS_MAX} ms`);
