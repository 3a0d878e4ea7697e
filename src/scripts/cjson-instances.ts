/**
 * The table `cjson`, and those that `cjson.new` makes: the same functions, each table with settings of its own.
 *
 * Settings last for one run. A script may run again, and on any node, so nothing that an earlier run has set may count.
 */
import { decodeJson, encodeJson } from "./cjson.js";
import { DEFAULT_SETTINGS, type JsonFunction, type JsonSettings, SETTERS } from "./cjson-settings.js";
import { FIRST_UPVALUE, keepingNothing, type LuaStack } from "./state.js";

/** The number of `cjson` itself. */
const GLOBAL_INSTANCE = 0;

/** The instances of one run. */
export class JsonState {
  /** By the instance's number, from its first use on. */
  #settings: Map<number, JsonSettings> | undefined;
  #latest = GLOBAL_INSTANCE;

  newInstance(): number {
    this.#latest += 1;
    return this.#latest;
  }

  settingsOf(instance: number): JsonSettings {
    const settings = this.#settings?.get(instance) ?? { ...DEFAULT_SETTINGS };
    (this.#settings ??= new Map()).set(instance, settings);
    return settings;
  }
}

export class JsonInstances {
  readonly #stack: LuaStack;
  /** By name. Made once, since a pointer is never freed: a closure holds the number of its instance. */
  readonly #pointers = new Map<string, number>();

  /** `state`: of the script that runs. */
  constructor(stack: LuaStack, state: () => JsonState) {
    this.#stack = stack;
    const functions: Record<string, JsonFunction> = { encode: encodeJson, decode: decodeJson, ...SETTERS };
    for (const [name, run] of Object.entries(functions)) {
      const pointer = stack.pointerTo(
        keepingNothing(() => run(stack, state().settingsOf(stack.numberAt(FIRST_UPVALUE)))),
      );
      this.#pointers.set(name, pointer);
    }
    const makeAnother = stack.pointerTo(() => {
      this.push(state().newInstance());
      return 1;
    });
    this.#pointers.set("new", makeAnother);
  }

  /** Puts the instance's table on top. */
  push(instance = GLOBAL_INSTANCE): void {
    const stack = this.#stack;
    stack.count();
    stack.pushTable();
    for (const [name, pointer] of this.#pointers) {
      stack.pushNumber(instance);
      stack.lua.lua_pushcclosure(stack.state, pointer, 1);
      stack.setField(-2, name);
    }
    stack.lua.lua_pushlightuserdata(stack.state, 0);
    stack.setField(-2, "null");
    stack.pushLatin1("cjson");
    stack.setField(-2, "_NAME");
    stack.pushLatin1("2.1.0");
    stack.setField(-2, "_VERSION");
  }
}
