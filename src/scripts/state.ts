/** Lua's stack, with bytes for strings. */
import type { Span } from "../collections/node.js";
import { asBytes, type Bytes, copyInto, keyFromText, writeKey } from "../core/bytes.js";
import { addFunction, LuaEnded, type LuaExports } from "./wasm.js";

export const GLOBALS = -10_002;
export const REGISTRY = -10_000;
/** The value that the running closure was made with. */
export const FIRST_UPVALUE = -10_003;

/** As `lua_type` says it. */
export const TYPES = {
  nil: 0,
  boolean: 1,
  lightUserdata: 2,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const;

/** A function that Lua calls: its arguments lie on the stack, and so do as many results as it returns. */
export type LuaFunction = (stack: LuaStack) => number;

/** Longer strings get memory of their own on the way in. */
const SCRATCH_BYTES = 64 * 1024;

/** What may be made of Lua's values for one script, in JavaScript's memory: a table may hold itself, and many times. */
const MADE_BYTES_MAX = 256 * 1024 * 1024;
/** Of a value, beside its text. */
const VALUE_BYTES = 128;
const VALUES_A_LOOK = 1024;
/** So much text is as much work as a value. */
const BYTES_A_VALUE = 1024;

/** What `lua_gc` is asked for. */
const GC = { collect: 2, kilobytes: 3 } as const;

/** What has been made of Lua's values for one script. */
export interface Made {
  /** Since the last look at the clock; long texts count as several. */
  values: number;
  sizeBytes: number;
}

/** For a function whose results are all in Lua: what it makes in JavaScript counts only while it runs. */
export const keepingNothing =
  (run: LuaFunction): LuaFunction =>
  (stack) => {
    const { made } = stack;
    const { sizeBytes } = made;
    try {
      return run(stack);
    } finally {
      made.sizeBytes = sizeBytes;
    }
  };

/** Ends a script. */
export class MadeTooMuch extends Error {}

/** Positions are Lua's: from 1 on, or from −1 down from the top. */
export class LuaStack {
  readonly lua: LuaExports;
  /** The thread that runs: a pointer. */
  state: number;
  readonly #names = new Map<string, number>();
  readonly #scratch: number;
  readonly #sizeAt: number;
  #heap: Bytes;
  /** Of the script that runs. */
  made: Made = { values: 0, sizeBytes: 0 };
  /** Looks at the clock. */
  onWork: () => void = () => undefined;

  constructor(lua: LuaExports, state: number) {
    this.lua = lua;
    this.state = state;
    this.#scratch = this.nameOf(" ".repeat(SCRATCH_BYTES));
    this.#sizeAt = this.nameOf("size");
    this.#heap = asBytes(new Uint8Array(lua.memory.buffer));
  }

  /** Memory, which moves when it grows: nothing is left in the old place. */
  get heap(): Bytes {
    if (this.#heap.length === 0) this.#heap = asBytes(new Uint8Array(this.lua.memory.buffer));
    return this.#heap;
  }

  /** A text of the program's own as C has it: kept for good. */
  nameOf(text: string): number {
    const known = this.#names.get(text);
    if (known !== undefined) return known;
    const at = this.lua.malloc(text.length + 1);
    if (at === 0) throw new LuaEnded("Lua has no memory for a name");
    const bytes = new Uint8Array(this.lua.memory.buffer);
    for (let i = 0; i < text.length; i += 1) bytes[at + i] = text.charCodeAt(i);
    bytes[at + text.length] = 0;
    this.#names.set(text, at);
    return at;
  }

  get top(): number {
    return this.lua.lua_gettop(this.state);
  }

  set top(count: number) {
    this.lua.lua_settop(this.state, count);
  }

  pop(count = 1): void {
    this.lua.lua_settop(this.state, -count - 1);
  }

  typeAt(i: number): number {
    return this.lua.lua_type(this.state, i);
  }

  /** What is on top goes into the registry. Returns its place there. */
  keep(): number {
    return this.lua.luaL_ref(this.state, REGISTRY);
  }

  letGo(place: number): void {
    this.lua.luaL_unref(this.state, REGISTRY, place);
  }

  /** Garbage included. */
  get usedBytes(): number {
    return 1024 * this.lua.lua_gc(this.state, GC.kilobytes, 0);
  }

  collectAll(): void {
    this.lua.lua_gc(this.state, GC.collect, 0);
  }

  /** A value is made in JavaScript. Throws when a script has made too much. */
  count(textBytes = 0): void {
    this.countBytes(VALUE_BYTES + textBytes);
  }

  /** Text is made in JavaScript. Throws as `count` and `countWork` do. */
  countBytes(sizeBytes: number): void {
    this.made.sizeBytes += sizeBytes;
    if (this.made.sizeBytes > MADE_BYTES_MAX) {
      throw new MadeTooMuch(`it made replies or texts of more than ${MADE_BYTES_MAX / 1024 / 1024} MiB`);
    }
    this.countWork(sizeBytes);
  }

  /** A value is looked at, or made in Lua. Throws when the script's time is over. */
  countWork(textBytes = 0): void {
    this.made.values += 1 + Math.floor(textBytes / BYTES_A_VALUE);
    if (this.made.values < VALUES_A_LOOK) return;
    this.made.values = 0;
    this.onWork();
  }

  // --- Reading ---

  numberAt(i: number): number {
    return this.lua.lua_tonumber(this.state, i);
  }

  /** An argument that has to be a number, or a text that says one. */
  checkNumber(i: number): number {
    return this.lua.luaL_checknumber(this.state, i);
  }

  /** An argument that has to be a string or a number; as `stringAt`. */
  checkString(i: number): Span {
    this.lua.luaL_checklstring(this.state, i, 0);
    return this.stringAt(i);
  }

  booleanAt(i: number): boolean {
    return this.lua.lua_toboolean(this.state, i) !== 0;
  }

  /** A string, where it lies: until anything else is done with Lua. A number becomes one. */
  stringAt(i: number): Span {
    const start = this.lua.lua_tolstring(this.state, i, this.#sizeAt);
    const bytes = this.heap;
    return { bytes, start, end: (start + bytes.readUInt32LE(this.#sizeAt)) | 0 };
  }

  /** One character a byte. */
  latin1At(i: number): string {
    const { bytes, start, end } = this.stringAt(i);
    return bytes.latin1Slice(start, end);
  }

  utf8At(i: number): string {
    const { bytes, start, end } = this.stringAt(i);
    return bytes.utf8Slice(start, end);
  }

  // --- Writing ---

  pushNil(): void {
    this.lua.lua_pushnil(this.state);
  }

  pushNumber(value: number): void {
    this.lua.lua_pushnumber(this.state, value);
  }

  pushBoolean(value: boolean): void {
    this.lua.lua_pushboolean(this.state, value ? 1 : 0);
  }

  pushBytes({ bytes, start, end }: Span): void {
    const length = end - start;
    const isLong = length > SCRATCH_BYTES;
    const at = isLong ? this.lua.malloc(length) : this.#scratch;
    if (at === 0) this.fail("not enough memory");
    copyInto(this.heap, at, bytes, start, end);
    this.#pushFrom(at, length);
  }

  /** One byte a character. */
  pushLatin1(text: string): void {
    const isLong = text.length > SCRATCH_BYTES;
    const at = isLong ? this.lua.malloc(text.length) : this.#scratch;
    if (at === 0) this.fail("not enough memory");
    writeKey(this.heap, at, text);
    this.#pushFrom(at, text.length);
  }

  /** As UTF-8. */
  pushText(text: string): void {
    this.pushLatin1(keyFromText(text));
  }

  /** A text of the program's own. */
  pushName(name: string): void {
    this.lua.lua_pushlstring(this.state, this.nameOf(name), name.length);
  }

  /** What has memory of its own gives that back, also when there is none for the string. */
  #pushFrom(at: number, length: number): void {
    try {
      this.lua.lua_pushlstring(this.state, at, length);
    } finally {
      if (at !== this.#scratch) this.lua.free(at);
    }
    if (at !== this.#scratch) this.onWork();
  }

  pushTable(items = 0, fields = 0): void {
    // Deep values need more of the stack than a function has.
    if (this.lua.lua_checkstack(this.state, 4) === 0) this.fail("stack overflow");
    this.lua.lua_createtable(this.state, items, fields);
  }

  pushFunction(run: LuaFunction): void {
    this.lua.lua_pushcclosure(this.state, this.pointerTo(run), 0);
  }

  /** The function as C has it: kept for good. */
  pointerTo(run: LuaFunction): number {
    const call = (state: number): number => {
      const before = this.state;
      this.state = state;
      try {
        return run(this);
      } finally {
        this.state = before;
      }
    };
    return addFunction(this.lua, call, 1, 1);
  }

  /** The function of C that the table on top has under that name. */
  cFunctionIn(name: string): (state: number) => number {
    this.getField(-1, name);
    const pointer = this.lua.lua_tocfunction(this.state, -1);
    this.pop();
    return this.lua.__indirect_function_table.get(pointer) as (state: number) => number;
  }

  /** `table[i] = ` what is on top, which goes. */
  setItem(table: number, i: number): void {
    this.lua.lua_rawseti(this.state, table, i);
  }

  /** `table.name = ` what is on top, which goes. */
  setField(table: number, name: string): void {
    this.lua.lua_setfield(this.state, table, this.nameOf(name));
  }

  /** Puts `table.name` on top. */
  getField(table: number, name: string): void {
    this.lua.lua_getfield(this.state, table, this.nameOf(name));
  }

  /** An error of Lua, as `error` raises it, with the script's line: what a script can catch. */
  fail(message: string): never {
    this.lua.luaL_where(this.state, 1);
    this.pushLatin1(message);
    this.lua.lua_concat(this.state, 2);
    this.lua.lua_error(this.state);
    throw new Error("lua_error does not return");
  }

  /** As `fail`: `bad argument #i to 'name' (problem)`. */
  failArgument(i: number, problem: string): never {
    this.pushLatin1(problem);
    this.lua.luaL_argerror(this.state, i, this.stringAt(-1).start);
    throw new Error("luaL_argerror does not return");
  }
}
