/** The scripts that Lua has compiled, by their SHA-1. The one that has not been used for longest is forgotten first. */
import type { Bytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { SizedCache } from "../core/sized-cache.js";
import type { Compiler } from "./compiler.js";
import type { Garbage } from "./garbage.js";
import { sha1Hex } from "./host.js";
import { readShebang, type ScriptFlags } from "./shebang.js";
import { type LuaStack, REGISTRY } from "./state.js";

/** A script's name in errors. */
export const CHUNK = "@user_script";
/** Of their texts: compiled, they take about ten times as much. */
const SOURCE_BYTES_MAX = 4 * 1024 * 1024;
/** What any script takes beside its text. */
const SCRIPT_BYTES = 256;
/** Compiled code begins so. It could be anything. */
const COMPILED = 27;

interface Compiled {
  /** In the registry. */
  readonly place: number;
  readonly sizeBytes: number;
  readonly flags: ScriptFlags | undefined;
}

export class CompiledScripts {
  readonly #stack: LuaStack;
  readonly #compiler: Compiler;
  readonly #garbage: Garbage;
  readonly #byName = new SizedCache<string, Compiled>({
    sizeBytesMax: SOURCE_BYTES_MAX,
    sizeOf: ({ sizeBytes }) => sizeBytes,
    onForgotten: ({ place }) => this.#stack.letGo(place),
  });

  constructor(stack: LuaStack, compiler: Compiler, garbage: Garbage) {
    this.#stack = stack;
    this.#compiler = compiler;
    this.#garbage = garbage;
  }

  /** Returns its SHA-1. Throws `SYNTAX` for what is no script. */
  load(source: Bytes): string {
    const name = sha1Hex(source);
    if (this.#byName.has(name)) return name;
    const { source: code, flags } = readShebang(source);
    this.compile(code, CHUNK);
    this.#byName.add(name, { place: this.#stack.keep(), sizeBytes: source.length + SCRIPT_BYTES, flags });
    if (this.#garbage.isDue) this.#garbage.collect();
    return name;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** As its first line says; undefined when that says nothing. */
  flagsOf(name: string): ScriptFlags | undefined {
    return this.#byName.use(name)?.flags;
  }

  /** Puts its function on top. Throws `NO_SCRIPT`. */
  push(name: string): void {
    const script = this.#byName.use(name);
    if (script === undefined) throw unknownScript();
    this.#stack.lua.lua_rawgeti(this.#stack.state, REGISTRY, script.place);
  }

  flush(): void {
    this.#byName.clear();
  }

  /** Puts the function on top, and does not keep it. Throws `MinikeyError`. */
  compile(source: Bytes, chunk: string): void {
    const stack = this.#stack;
    if (source[0] === COMPILED) throw noScript("user_script:1: unexpected symbol near 'char(27)'");
    const at = stack.lua.malloc(source.length + 1);
    if (at === 0) throw noMemoryLeft();
    source.copy(stack.heap, at, 0, source.length);
    const isCompiled = this.#compiler.compile(at, at + source.length, stack.nameOf(chunk));
    stack.lua.free(at);
    if (isCompiled) return;
    const problem = stack.latin1At(-1);
    stack.pop();
    throw noScript(problem);
  }
}

export const unknownScript = (): MinikeyError =>
  new MinikeyError("NO_SCRIPT", "No matching script. Please use EVAL.");

export const noMemoryLeft = (): MinikeyError => new MinikeyError("OVERLOADED", "scripts have no memory left");

const noScript = (problem: string): MinikeyError =>
  new MinikeyError("SYNTAX", `Error compiling script (new function): ${problem}`);
