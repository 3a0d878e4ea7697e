/** `KEYS` and `ARGV`, which are the same two globals for all scripts. One that pauses keeps its own aside. */
import type { Span } from "../collections/node.js";
import { type LuaStack, REGISTRY } from "./state.js";

const NAMES = ["KEYS", "ARGV"] as const;

/** Their places in the registry. */
export type KeptLists = readonly number[];

export class ArgumentLists {
  readonly #stack: LuaStack;
  readonly #shown: number;

  /** `shown`: where the registry has the table of what scripts see. */
  constructor(stack: LuaStack, shown: number) {
    this.#stack = stack;
    this.#shown = shown;
  }

  set(keys: readonly Span[], args: readonly Span[]): void {
    this.#pushKept(this.#shown);
    this.#setList("KEYS", keys);
    this.#setList("ARGV", args);
    this.#stack.pop();
  }

  /** A script may have put anything into them, which would not be collected. */
  clear(): void {
    const stack = this.#stack;
    this.#pushKept(this.#shown);
    for (const name of NAMES) {
      stack.pushBoolean(false);
      stack.setField(-2, name);
    }
    stack.pop();
  }

  keep(): KeptLists {
    const stack = this.#stack;
    this.#pushKept(this.#shown);
    const kept = NAMES.map((name) => {
      stack.getField(-1, name);
      return stack.keep();
    });
    stack.pop();
    return kept;
  }

  /** They are no longer kept then. */
  restore(kept: KeptLists): void {
    this.#pushKept(this.#shown);
    for (const [i, place] of kept.entries()) {
      this.#pushKept(place);
      this.#stack.setField(-2, NAMES[i]);
    }
    this.#stack.pop();
    this.letGo(kept);
  }

  letGo(kept: KeptLists): void {
    for (const place of kept) this.#stack.letGo(place);
  }

  #setList(name: string, items: readonly Span[]): void {
    const stack = this.#stack;
    stack.pushTable(items.length);
    for (let i = 0; i < items.length; i += 1) {
      stack.pushBytes(items[i]);
      stack.setItem(-2, i + 1);
    }
    stack.setField(-2, name);
  }

  #pushKept(place: number): void {
    this.#stack.lua.lua_rawgeti(this.#stack.state, REGISTRY, place);
  }
}
