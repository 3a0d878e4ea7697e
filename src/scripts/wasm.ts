/**
 * Lua 5.1 as WebAssembly, driven through its C API: the file that the package `wasmoon-lua5.1` brings, without that
 * package's own bridge, which takes strings for text.
 *
 * Lua's errors are C's `longjmp`, which Emscripten makes an exception of JavaScript: `invoke_vii` catches it where Lua has
 * a `setjmp`. Any other exception goes through all of Lua, and no `pcall` of a script sees it.
 */
import { readFile } from "node:fs/promises";
import { assert } from "../core/assert.js";
import { MinikeyError } from "../core/errors.js";

// Node.js has it, and its types do not.
interface WasmMemory {
  readonly buffer: ArrayBuffer;
  grow(pages: number): number;
}
interface WasmTable {
  get(index: number): unknown;
  set(index: number, value: unknown): void;
  grow(by: number): number;
}
type WasmImports = Record<string, Record<string, unknown>>;
interface WasmInstance {
  readonly exports: Record<string, unknown>;
}
declare const WebAssembly: {
  instantiate(source: Uint8Array, imports: WasmImports): Promise<{ readonly instance: WasmInstance }>;
  readonly RuntimeError: new () => Error;
  readonly Module: new (source: Uint8Array) => object;
  readonly Instance: new (module: object, imports: WasmImports) => WasmInstance;
};

/** The build puts it here (tools/lib/bundle.mjs). */
const MODULE = new URL("./liblua5.1.wasm", import.meta.url);
const PAGE_BYTES = 65_536;
/** All that scripts of a node can ever take. */
export const MEMORY_BYTES_MAX = 256 * 1024 * 1024;

/** A function of the C API: pointers, integers and doubles. */
type Call = (...args: number[]) => number;

/** What is used of the module's exports. */
export interface LuaExports extends Record<LuaFunction, Call> {
  readonly memory: WasmMemory;
  readonly __indirect_function_table: WasmTable;
}

type LuaFunction =
  | "__wasm_call_ctors"
  | "emscripten_stack_init"
  | "stackSave"
  | "stackRestore"
  | "setThrew"
  | "malloc"
  | "free"
  | "luaL_newstate"
  | "luaL_argerror"
  | "luaL_checklstring"
  | "luaL_checknumber"
  | "luaL_ref"
  | "luaL_unref"
  | "luaL_where"
  | "luaopen_base"
  | "luaopen_debug"
  | "luaopen_math"
  | "luaopen_string"
  | "luaopen_table"
  | "lua_call"
  | "lua_checkstack"
  | "lua_concat"
  | "lua_createtable"
  | "lua_error"
  | "lua_gc"
  | "lua_getfield"
  | "lua_gettop"
  | "lua_insert"
  | "lua_iscfunction"
  | "lua_isnumber"
  | "lua_lessthan"
  | "lua_load"
  | "lua_newthread"
  | "lua_next"
  | "lua_objlen"
  | "lua_pcall"
  | "lua_pushboolean"
  | "lua_pushcclosure"
  | "lua_pushlightuserdata"
  | "lua_pushlstring"
  | "lua_pushnil"
  | "lua_pushnumber"
  | "lua_pushvalue"
  | "lua_rawget"
  | "lua_rawgeti"
  | "lua_rawset"
  | "lua_rawseti"
  | "lua_replace"
  | "lua_resume"
  | "lua_setfield"
  | "lua_sethook"
  | "lua_settop"
  | "lua_toboolean"
  | "lua_tocfunction"
  | "lua_tointeger"
  | "lua_tolstring"
  | "lua_tonumber"
  | "lua_topointer"
  | "lua_touserdata"
  | "lua_type"
  | "lua_xmove"
  | "lua_yield";

/** What C's `longjmp` throws. */
const LONG_JUMP = Symbol("longjmp");

/** It has had no memory where it cannot do without: nothing runs in it any more. */
export class LuaEnded extends Error {}

/** Whether it is a fault of Lua's own code, after which its memory may hold anything. */
export const isTrap = (error: unknown): error is Error => error instanceof WebAssembly.RuntimeError;

/** A script has no files, no clock and no system: what asks for one is told so. */
const NOT_THERE = -52;
const refuse = (): number => NOT_THERE;

export interface CopyWatcher {
  /** Lua has copied so much in the thread `state`. It is amid its work: only its hook may be set. */
  onCopy?: (state: number, sizeBytes: number) => void;
}

const NO_THREAD = 0;

function importsFor(lua: () => LuaExports, watcher: CopyWatcher): WasmImports {
  /** Lua has a `setjmp` wherever it enters a thread, with that as the first argument. */
  let running = NO_THREAD;
  /** By their place in the table, which is slow to ask. */
  const functions = new Map<number, Call>();
  const env: Record<string, (...args: number[]) => number | undefined> = {
    invoke_vii(index, a, b) {
      const { stackSave, stackRestore, setThrew, __indirect_function_table: table } = lua();
      const stack = stackSave();
      if (!functions.has(index)) functions.set(index, table.get(index) as Call);
      const outer = running;
      running = a;
      try {
        functions.get(index)?.(a, b);
      } catch (error) {
        stackRestore(stack);
        if (error !== LONG_JUMP) throw error;
        setThrew(1, 0);
      } finally {
        running = outer;
      }
      return undefined;
    },
    _emscripten_throw_longjmp() {
      throw LONG_JUMP;
    },
    exit() {
      throw new LuaEnded("Lua has ended");
    },
    /** From 512 bytes on. */
    emscripten_memcpy_js(to, from, sizeBytes) {
      new Uint8Array(lua().memory.buffer).copyWithin(to, from, from + sizeBytes);
      if (running !== NO_THREAD) watcher.onCopy?.(running, sizeBytes);
      return undefined;
    },
    /** Returns 0 when there is to be no more memory: Lua then says so. */
    emscripten_resize_heap(sizeBytes) {
      const { memory } = lua();
      const wanted = sizeBytes >>> 0;
      if (wanted > MEMORY_BYTES_MAX) return 0;
      // Half as much again, so that it is seldom.
      const roomy = Math.min(MEMORY_BYTES_MAX, Math.max(wanted, 1.5 * memory.buffer.byteLength));
      memory.grow(Math.ceil((roomy - memory.buffer.byteLength) / PAGE_BYTES));
      return 1;
    },
  };
  return {
    env: new Proxy(env, { get: (known, name) => known[String(name)] ?? refuse }),
    wasi_snapshot_preview1: new Proxy({}, { get: () => refuse }),
  };
}

/** In `luaS_newlstr`: `length > (length >> 5)`, with the shift at `SHIFT_AT`. */
const HASH_STEP = Buffer.of(0x20, 0x02, 0x20, 0x02, 0x41, 0x05, 0x76, 0x22, 0x05, 0x4b);
const SHIFT_AT = 5;

/**
 * Lua hashes 32 bytes of a longer string, one in `(length >> 5) + 1`. Jobs that differ only in their ids then collide, and
 * 50,000 of them take 14 s in one call. With a shift of 31 it hashes all bytes, as Redis's Lua does since 7.0.
 */
function hashingAllBytes(module: Buffer): Buffer {
  const at = module.indexOf(HASH_STEP);
  assert(at >= 0 && at === module.lastIndexOf(HASH_STEP), "Lua's module is the one that is known");
  module[at + SHIFT_AT] = 31;
  return module;
}

export async function loadLua(watcher: CopyWatcher): Promise<LuaExports> {
  const loaded: { lua?: LuaExports } = {};
  const imports = importsFor(() => {
    if (loaded.lua === undefined) throw new MinikeyError("INTERNAL", "Lua is not loaded yet");
    return loaded.lua;
  }, watcher);
  const { instance } = await WebAssembly.instantiate(hashingAllBytes(await readFile(MODULE)), imports);
  const lua = instance.exports as unknown as LuaExports;
  loaded.lua = lua;
  lua.emscripten_stack_init();
  lua.__wasm_call_ctors();
  return lua;
}

// --- Functions of JavaScript, as C has them ---

const I32 = 0x7f;
const section = (id: number, ...content: number[]): number[] => [id, content.length, ...content];

/** A module that has one function of another as its own, which gives that a type. */
const wrapper = (parameters: number, results: number): Uint8Array =>
  Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 0x01, 0x00, 0x00, 0x00],
    ...section(
      1,
      ...[1, 0x60, parameters, ...Array.from({ length: parameters }, () => I32)],
      ...[results, ...Array.from({ length: results }, () => I32)],
    ),
    // import "e" "f", a function of type 0
    ...section(2, 1, 1, 0x65, 1, 0x66, 0, 0),
    // export "f", function 0
    ...section(7, 1, 1, 0x66, 0, 0),
  ]);

/** Returns what C takes for a pointer to the function. */
export function addFunction(
  lua: LuaExports,
  run: (...args: number[]) => number | undefined,
  parameters: number,
  results: 0 | 1,
): number {
  const module = new WebAssembly.Module(wrapper(parameters, results));
  const { f } = new WebAssembly.Instance(module, { e: { f: run } }).exports;
  const at = lua.__indirect_function_table.grow(1);
  lua.__indirect_function_table.set(at, f);
  return at;
}
