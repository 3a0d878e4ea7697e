/** The arguments of `redis.call`, taken from Lua's stack. */
import { formatDouble } from "../commands/numbers/double-text.js";
import { Args } from "../commands/types.js";
import { allocOwnBytes, type Bytes, copyInto, EMPTY_BYTES, writeKey } from "../core/bytes.js";
import { type LuaStack, TYPES } from "./state.js";

/** The arguments of many calls lie in one block, which is never written over: what a command writes refers to them. */
const BLOCK_BYTES = 16 * 1024;

/** Empty for NaN, which Lua makes a string of: JavaScript does not see its sign. */
function digitsOf(value: number): string {
  // Adding 0 makes 0 of -0, which no command takes for an integer.
  return Number.isNaN(value) ? "" : formatDouble(value + 0);
}

export class CallArguments {
  readonly #stack: LuaStack;
  /** Where the strings lie in Lua's memory. Of a number only the length says anything. */
  readonly #found = new Args(EMPTY_BYTES);
  /** By position, the digits of numbers; empty for a string. */
  readonly #digits: string[] = [];
  #block: Bytes = EMPTY_BYTES;
  #used = 0;
  /** Of the last call in a block, which was mostly about the same key. */
  #last = this.#found;

  constructor(stack: LuaStack) {
    this.#stack = stack;
  }

  /** All that lies on the stack, or what is wrong with it. */
  take(): Args | string {
    const { top } = this.#stack;
    if (top === 0) return "Please specify at least one argument for this redis lib call";
    if (!this.#find(top)) return "Lua redis lib command arguments must be strings or integers";
    const sizeBytes = this.#found.bytesUsed;
    this.#stack.count(sizeBytes);
    if (sizeBytes > BLOCK_BYTES / 2) return this.#layOut(allocOwnBytes(sizeBytes), 0);
    if (this.#used + sizeBytes > this.#block.length) {
      this.#block = allocOwnBytes(BLOCK_BYTES);
      this.#used = 0;
    }
    this.#used += sizeBytes;
    const args = this.#layOut(this.#block, this.#used - sizeBytes);
    args.lastKey = this.#last.lastKey;
    this.#last = args;
    return args;
  }

  /** False when one is neither a string nor a number. */
  #find(count: number): boolean {
    const stack = this.#stack;
    const found = this.#found;
    found.reset(EMPTY_BYTES);
    for (let i = 0; i < count; i += 1) {
      const type = stack.typeAt(i + 1);
      if (type !== TYPES.string && type !== TYPES.number) return false;
      const digits = type === TYPES.number ? digitsOf(stack.numberAt(i + 1)) : "";
      this.#digits[i] = digits;
      if (digits === "") {
        const { start, end } = stack.stringAt(i + 1);
        found.push(start, end);
      } else found.push(0, digits.length);
    }
    return true;
  }

  #layOut(target: Bytes, from: number): Args {
    const { heap } = this.#stack;
    const found = this.#found;
    const args = new Args(target, found.offsets.slice(0, 2 * found.count));
    let at = from;
    for (let i = 0; i < found.count; i += 1) {
      const digits = this.#digits[i];
      if (digits === "") copyInto(target, at, heap, found.start(i), found.end(i));
      else writeKey(target, at, digits);
      args.push(at, at + found.lengthBytes(i));
      at += found.lengthBytes(i);
    }
    return args;
  }
}
