/** When all of Lua's garbage is collected at once. Lua's own collector works step by step, and may not keep up. */
import type { LuaStack } from "./state.js";
import { MEMORY_BYTES_MAX } from "./wasm.js";

/** Lua does not look for memory to free when it has none left: so it never comes near that. */
const GARBAGE_BYTES_MAX = 32 * 1024 * 1024;
/** While Lua has more in use, no script pauses: the others would find no memory. */
const PAUSED_BYTES_MAX = MEMORY_BYTES_MAX / 2;

/** What one script has to do with it. */
export class ScriptMemory {
  /** How often all garbage had been collected at its start. Undefined before that, and after its end. */
  collections: number | undefined = undefined;
  /** By how much its steps have made Lua grow. */
  grownBytes = 0;
}

export class Garbage {
  readonly #stack: LuaStack;
  /** What the last collection has left, and is taken to last. */
  #lastingBytes = 0;
  #collections = 0;

  constructor(stack: LuaStack) {
    this.#stack = stack;
  }

  get isDue(): boolean {
    return this.#stack.usedBytes >= this.#lastingBytes + GARBAGE_BYTES_MAX;
  }

  collect(): void {
    this.#stack.collectAll();
    this.#lastingBytes = this.#stack.usedBytes;
    this.#collections += 1;
  }

  /** Whether other scripts would find memory while one pauses. */
  makeRoomForOthers(): boolean {
    if (this.#stack.usedBytes > PAUSED_BYTES_MAX) this.collect();
    return this.#stack.usedBytes <= PAUSED_BYTES_MAX;
  }

  onStart(script: ScriptMemory): void {
    script.collections = this.#collections;
  }

  /** A collection during its life has counted its values as lasting. Now they are garbage, and no other might ever be due. */
  onEnd(script: ScriptMemory): void {
    if (script.collections !== undefined && script.collections !== this.#collections) {
      this.#lastingBytes = Math.min(PAUSED_BYTES_MAX, Math.max(0, this.#lastingBytes - script.grownBytes));
    }
    script.collections = undefined;
  }
}
