/**
 * Lua's compiler, within a time. It takes time in the square of the length of one `a or a or …`, and nothing interrupts it. So it is
 * given a text in pieces, and no further one when its time is over.
 */
import { type LuaStack, TYPES } from "./state.js";
import { addFunction } from "./wasm.js";

const COMPILING_MS_MAX = 2_000;
/** An ordinary script is one piece: it compiles, whatever holds the node up meanwhile. */
const FIRST_PIECE_BYTES = 64 * 1024;
const PIECE_BYTES = 4 * 1024;

export class Compiler {
  readonly #stack: LuaStack;
  readonly #nowMs: () => number;
  /** A pointer to `#nextPiece`. */
  readonly #reader: number;
  /** What is left of the text. */
  #at = 0;
  #end = 0;
  /** Undefined before the first piece of a long text. */
  #untilMs: number | undefined;
  /** Of the script that has asked. */
  #scriptUntilMs = Number.POSITIVE_INFINITY;
  #isLate = false;

  constructor(stack: LuaStack, nowMs: () => number) {
    this.#stack = stack;
    this.#nowMs = nowMs;
    this.#reader = addFunction(stack.lua, (_state, _data, sizeAt) => this.#nextPiece(sizeAt), 3, 1);
  }

  /** The text and its name lie in Lua's memory. Puts the function on top; or, and returns false, why there is none. */
  compile(start: number, end: number, name: number, scriptUntilMs = Number.POSITIVE_INFINITY): boolean {
    const stack = this.#stack;
    this.#begin(start, end, scriptUntilMs);
    const status = stack.lua.lua_load(stack.state, this.#reader, 0, name);
    if (!this.#isLate) return status === 0;
    stack.pop();
    stack.pushLatin1(`it takes more than ${COMPILING_MS_MAX} ms to compile`);
    return false;
  }

  /** `loadstring(text, name)` of a script that is stopped at `untilMs`. */
  loadString(untilMs: number): number {
    const stack = this.#stack;
    const { start, end } = stack.checkString(1);
    // What is missing has a type below that of nil.
    const name = stack.typeAt(2) > TYPES.nil ? stack.checkString(2).start : start;
    const isCompiled = this.compile(start, end, name, untilMs);
    if (end - start > PIECE_BYTES) stack.onWork();
    if (isCompiled) return 1;
    stack.pushNil();
    stack.lua.lua_insert(stack.state, -2);
    return 2;
  }

  #begin(start: number, end: number, scriptUntilMs: number): void {
    this.#scriptUntilMs = scriptUntilMs;
    this.#at = start;
    this.#end = end;
    this.#untilMs = undefined;
    this.#isLate = false;
  }

  #nextPiece(sizeAt: number): number {
    const at = this.#at;
    const leftBytes = this.#end - at;
    const sizeBytes = Math.min(leftBytes, this.#untilMs === undefined ? FIRST_PIECE_BYTES : PIECE_BYTES);
    if (sizeBytes < leftBytes) {
      const nowMs = this.#nowMs();
      this.#untilMs ??= Math.min(nowMs + COMPILING_MS_MAX, this.#scriptUntilMs);
      this.#isLate = nowMs > this.#untilMs;
    }
    if (sizeBytes === 0 || this.#isLate) return 0;
    this.#at += sizeBytes;
    this.#stack.heap.writeUInt32LE(sizeBytes, sizeAt);
    return at;
  }
}
