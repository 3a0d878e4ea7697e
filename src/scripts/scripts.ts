/** The scripts of a node, and their runs that are under way. Source: Redis 7.2, `eval.c`. */

import type { Reply } from "../commands/reply.js";
import type { Publication, ScriptRun, Scripts } from "../commands/script-runner.js";
import { StagedView } from "../commands/staged-view.js";
import type { Args, KeyValueView } from "../commands/types.js";
import type { Bytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { LuaEngine } from "./engine.js";
import { type Run, ScriptTry, SEEDS } from "./script-try.js";
import { Sources } from "./sources.js";
import { LuaEnded } from "./wasm.js";

const NEXT_SEED = 48_271;
const NO_PUBLICATIONS: readonly Publication[] = [];

export class LuaScripts implements Scripts {
  #engine: LuaEngine | undefined;
  #loading: Promise<LuaEngine> | undefined;
  readonly #sources = new Sources();
  readonly #runs = new Map<number, Run>();
  #latest = 0;
  #seed: number;

  /** `seed`: from 1 on. */
  constructor(seed: number) {
    this.#seed = seed;
  }

  get isReady(): boolean {
    return this.#engine !== undefined;
  }

  async prepare(): Promise<void> {
    this.#loading ??= LuaEngine.load();
    this.#engine = await this.#loading;
  }

  get #lua(): LuaEngine {
    if (this.#engine === undefined) throw new MinikeyError("NOT_READY", "scripts cannot be run yet");
    return this.#engine;
  }

  /** What the caller is told of what the engine has thrown. */
  #failureOf(error: unknown): unknown {
    if (!(error instanceof LuaEnded)) return error;
    // The next script gets another one.
    this.#engine = undefined;
    this.#loading = undefined;
    return new MinikeyError("OVERLOADED", "scripts have no memory left");
  }

  #use<T>(run: (lua: LuaEngine) => T): T {
    try {
      return run(this.#lua);
    } catch (error) {
      throw this.#failureOf(error);
    }
  }

  load(source: Bytes): string {
    const name = this.#use((lua) => lua.load(source));
    this.#sources.add(name, source);
    return name;
  }

  keep(name: string, source: Bytes): void {
    this.#sources.add(name, source);
  }

  has(name: string): boolean {
    return this.#sources.has(name);
  }

  flush(): void {
    this.#sources.clear();
    this.#use((lua) => lua.flush());
  }

  /** The engine, which may have forgotten the script since it was loaded. */
  #luaWith(name: string, source: Bytes): LuaEngine {
    if (!this.#lua.has(name)) this.#use((lua) => lua.load(source));
    return this.#lua;
  }

  begin(asked: ScriptRun): number {
    const source = this.#sources.get(asked.name);
    if (source === undefined) throw new MinikeyError("NO_SCRIPT", "No matching script. Please use EVAL.");
    const mayWrite = this.#luaWith(asked.name, source).mayWrite(asked.name);
    if (asked.isReadOnly && mayWrite === true) {
      throw new MinikeyError("BAD_REQUEST", "Can not execute a script with write flag using *_ro command.");
    }
    const isReadOnly = asked.isReadOnly || mayWrite === false;
    this.#latest += 1;
    this.#seed = (this.#seed * NEXT_SEED) % SEEDS;
    this.#runs.set(this.#latest, { asked, source, isReadOnly, seed: this.#seed, publications: undefined });
    return this.#latest;
  }

  end(run: number): readonly Publication[] {
    const publications = this.#runs.get(run)?.publications;
    this.#runs.delete(run);
    return publications ?? NO_PUBLICATIONS;
  }

  carryOut(number: number, view: KeyValueView, args: Args): Reply {
    const run = this.#runs.get(number);
    if (run === undefined)
      return giveUp(view, new MinikeyError("BAD_REQUEST", "the script's client has gone"));
    run.publications = undefined;
    try {
      return this.#luaWith(run.asked.name, run.source).run(new ScriptTry(run, view, args));
    } catch (error) {
      // A script that was stopped has said and written nothing, and neither has the transaction that it stands in.
      run.publications = undefined;
      return giveUp(view, this.#failureOf(error));
    }
  }
}

function giveUp(view: KeyValueView, error: unknown): never {
  if (error instanceof MinikeyError && view instanceof StagedView) view.giveUp(error);
  throw error;
}
