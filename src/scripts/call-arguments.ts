/** The arguments of `redis.call`, taken from Lua's stack. */
import { type Span } from "../collections/node.js";
import { formatDouble } from "../commands/double-text.js";
import { Args } from "../commands/types.js";
import { allocOwnBytes, type Bytes, copyInto, EMPTY_BYTES, writeKey } from "../core/bytes.js";
import { type LuaStack, TYPES } from "./state.js";

/** The arguments of many calls lie in one block, which is never written over: what a command writes refers to them. */
const BLOCK_BYTES = 16 * 1024;

/** A string where it lies in Lua's memory, or the digits of a number. */
type Text = Span | string;

export class CallArguments {
  readonly #stack: LuaStack;
  #block: Bytes = EMPTY_BYTES;
  #used = 0;

  constructor(stack: LuaStack) {
    this.#stack = stack;
  }

  /** All that lies on the stack, or what is wrong with it. */
  take(): Args | string {
    const { top } = this.#stack;
    if (top === 0) return "Please specify at least one argument for this redis lib call";
    const texts = this.#textsOf(top);
    if (texts === undefined) return "Lua redis lib command arguments must be strings or integers";
    let sizeBytes = 0;
    for (const text of texts) sizeBytes += lengthOf(text);
    this.#stack.count(sizeBytes);
    if (sizeBytes > BLOCK_BYTES / 2) return layOut(texts, allocOwnBytes(sizeBytes), 0);
    if (this.#used + sizeBytes > this.#block.length) {
      this.#block = allocOwnBytes(BLOCK_BYTES);
      this.#used = 0;
    }
    this.#used += sizeBytes;
    return layOut(texts, this.#block, this.#used - sizeBytes);
  }

  /** Undefined when one is neither a string nor a number. */
  #textsOf(count: number): Text[] | undefined {
    const stack = this.#stack;
    const texts: Text[] = [];
    for (let i = 1; i <= count; i += 1) {
      const type = stack.typeAt(i);
      if (type === TYPES.string) texts.push(stack.stringAt(i));
      else if (type === TYPES.number) texts.push(formatDouble(stack.numberAt(i)));
      else return undefined;
    }
    return texts;
  }
}

const lengthOf = (text: Text): number => (typeof text === "string" ? text.length : text.end - text.start);

function layOut(texts: readonly Text[], target: Bytes, from: number): Args {
  const args = new Args(target);
  let at = from;
  for (const text of texts) {
    if (typeof text === "string") writeKey(target, at, text);
    else copyInto(target, at, text.bytes, text.start, text.end);
    args.push(at, at + lengthOf(text));
    at += lengthOf(text);
  }
  return args;
}
