/** The scripts of a node, and their runs that are under way. Source: Redis 7.2, `eval.c`. */

import type { Reply } from "../commands/reply.js";
import {
  type PortableRun,
  type Publication,
  type ScriptRun,
  type Scripts,
  TooLongForTurn,
} from "../commands/script-runner.js";
import { StagedView } from "../commands/transactions/staged-view.js";
import type { Args, KeyValueView } from "../commands/types.js";
import { type Bytes, copyBytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { SizedCache } from "../core/sized-cache.js";
import type { Work } from "../core/work.js";
import { YoungMap } from "../core/young-map.js";
import type { Logger } from "../ports/logger.js";
import { noMemoryLeft, unknownScript } from "./compiled-scripts.js";
import { LuaEngine, RunningScript } from "./engine.js";
import { HeldPublications } from "./publications.js";
import { ScriptLog } from "./script-log.js";
import { type Run, ScriptTry, SEEDS } from "./script-try.js";
import { isTrap, LuaEnded } from "./wasm.js";

/**
 * Of the texts that are kept. Far more than are kept compiled: inside `MULTI` no client sends a script again when it is told
 * `NOSCRIPT`, and the other commands are carried out without it.
 */
export const SOURCES_BYTES_MAX = 64 * 1024 * 1024;
/** What any script takes beside its text. */
const ENTRY_BYTES = 512;
/** What the scripts on one view may take at once, unless it says otherwise. */
const AT_ONCE_MS = 15;
const NEXT_SEED = 48_271;

export interface LuaScriptsParts {
  /** From 1 on. */
  readonly seed: number;
  /** A clock that does not go back. */
  readonly nowMs: () => number;
  /** Of what scripts say. */
  readonly logger?: Logger;
}

interface OpenRun extends Run {
  /** It has taken too long to run at once. */
  isSlow: boolean;
  /** Its last try has come to its end, and may be committed any moment. */
  hasEnded: boolean;
  isKilled: boolean;
  /** Another run of its script was killed while it waited. Clients send a script again that does not end. */
  isKilledIfSlow: boolean;
  /** Its last try in steps. */
  stepped: { readonly lua: LuaEngine; readonly script: RunningScript } | undefined;
}

export class LuaScripts implements Scripts {
  readonly #nowMs: () => number;
  readonly #log: ScriptLog | undefined;
  #engine: LuaEngine | undefined;
  #loading: Promise<LuaEngine> | undefined;
  readonly #sources = new SizedCache<string, Bytes>({
    sizeBytesMax: SOURCES_BYTES_MAX,
    sizeOf: ({ length }) => length + ENTRY_BYTES,
  });
  readonly #runs = new YoungMap<number, OpenRun>();
  readonly #published = { sizeBytes: 0 };
  #latest = 0;
  #isStopping = false;
  #seed: number;
  /** That a script has last run on at once, and until when those on it may. */
  #view: KeyValueView | undefined;
  #untilMs = 0;

  constructor({ seed, nowMs, logger }: LuaScriptsParts) {
    this.#seed = seed;
    this.#nowMs = nowMs;
    this.#log = logger && new ScriptLog(logger, nowMs);
  }

  get isReady(): boolean {
    return this.#engine !== undefined;
  }

  async prepare(): Promise<void> {
    this.#loading ??= LuaEngine.load(this.#nowMs);
    this.#engine = await this.#loading;
  }

  get #lua(): LuaEngine {
    if (this.#engine === undefined) throw new MinikeyError("NOT_READY", "scripts cannot be run yet");
    return this.#engine;
  }

  /** What the caller is told of what the engine has thrown. */
  #failureOf(error: unknown): unknown {
    if (!(error instanceof LuaEnded || isTrap(error))) return error;
    // The next script gets another one.
    this.#engine = undefined;
    this.#loading = undefined;
    if (error instanceof LuaEnded) return noMemoryLeft();
    return new MinikeyError("SCRIPT_ERROR", `ERR the script was ended: ${error.message}`);
  }

  // --- Texts ---

  load(source: Bytes): string {
    const name = this.#compile(source);
    this.keep(name, source);
    return name;
  }

  #compile(source: Bytes): string {
    try {
      return this.#lua.compiled.load(source);
    } catch (error) {
      throw this.#failureOf(error);
    }
  }

  keep(name: string, source: Bytes): void {
    if (this.#sources.use(name) === undefined) this.#sources.add(name, copyBytes(source));
  }

  has(name: string): boolean {
    return this.#sources.has(name);
  }

  flush(): void {
    this.#sources.clear();
    this.#engine?.compiled.flush();
  }

  /** The engine, which may have forgotten the script since it was loaded. */
  #luaWith(name: string, source: Bytes): LuaEngine {
    if (!this.#lua.compiled.has(name)) this.#compile(source);
    return this.#lua;
  }

  // --- Runs ---

  begin(asked: ScriptRun): number {
    const source = this.#sources.use(asked.name);
    if (source === undefined) throw unknownScript();
    const flags = this.#luaWith(asked.name, source).compiled.flagsOf(asked.name);
    if (asked.isReadOnly && flags?.mayWrite === true) {
      throw new MinikeyError("BAD_REQUEST", "Can not execute a script with write flag using *_ro command.");
    }
    this.#latest += 1;
    this.#seed = (this.#seed * NEXT_SEED) % SEEDS;
    this.#runs.set(this.#latest, {
      asked,
      source,
      isReadOnly: asked.isReadOnly || flags?.mayWrite === false,
      flags,
      seed: asked.seed ?? this.#seed,
      publications: new HeldPublications(this.#published),
      log: this.#log,
      isSlow: false,
      hasEnded: false,
      isKilled: false,
      isKilledIfSlow: false,
      stepped: undefined,
    });
    return this.#latest;
  }

  end(number: number): readonly Publication[] {
    const run = this.#runs.get(number);
    this.#runs.delete(number);
    this.#view = undefined;
    if (run === undefined) return [];
    this.#giveUpSteps(run);
    return run.publications.take();
  }

  describe(number: number): PortableRun | undefined {
    const run = this.#runs.get(number);
    if (run === undefined || run.isSlow) return undefined;
    const { asked, source, seed } = run;
    if (asked.isUnrestricted !== true || asked.memoryRefusal?.() !== undefined) return undefined;
    return { name: asked.name, isReadOnly: asked.isReadOnly, emptyKeys: asked.emptyKeys, source, seed };
  }

  adopt(number: number, publications: readonly Publication[]): void {
    this.#runs.get(number)?.publications.replace(publications);
  }

  kill(): boolean {
    const slow = this.#runs.values().filter(({ isSlow, hasEnded }) => isSlow && !hasEnded);
    for (const run of slow) run.isKilled = true;
    const names = new Set(slow.map(({ asked }) => asked.name));
    for (const run of this.#runs.values()) run.isKilledIfSlow ||= names.has(run.asked.name);
    return slow.length > 0;
  }

  stopSlowRuns(): void {
    this.#isStopping = true;
  }

  carryOut(number: number, view: KeyValueView, args: Args): Reply {
    const run = this.#beginTry(number, view);
    try {
      if (run.isSlow || !this.#hasTimeOn(view)) throw new TooLongForTurn();
      const reply = this.#luaWith(run.asked.name, run.source).run(
        new ScriptTry(run, view, args),
        this.#untilMs,
      );
      run.hasEnded = true;
      return reply;
    } catch (error) {
      run.isSlow ||= error instanceof TooLongForTurn;
      return this.#fail(run, view, error);
    }
  }

  #hasTimeOn(view: KeyValueView): boolean {
    const nowMs = this.#nowMs();
    if (view !== this.#view) this.#untilMs = nowMs + (view.scriptsMs ?? AT_ONCE_MS);
    this.#view = view;
    return nowMs <= this.#untilMs;
  }

  *steps(number: number, view: KeyValueView, args: Args): Work<Reply> {
    const run = this.#beginTry(number, view);
    run.isSlow = true;
    try {
      const lua = this.#luaWith(run.asked.name, run.source);
      const script = new RunningScript(new ScriptTry(run, view, args));
      run.stepped = { lua, script };
      for (;;) {
        if (run.isKilled) throw killed();
        if (run.stepped?.script !== script) throw clientGone();
        if (this.#engine !== lua) throw noMemoryLeft();
        const reply = lua.step(script);
        run.hasEnded = reply !== undefined;
        if (reply !== undefined) return reply;
        // Not before the step: a quick script counts as slow when others have used up the time of its round.
        if (this.#isStopping) throw stoppedWithNode();
        run.isKilled ||= run.isKilledIfSlow;
        yield;
      }
    } catch (error) {
      return this.#fail(run, view, error);
    }
  }

  /** Nothing is left of the try before. */
  #beginTry(number: number, view: KeyValueView): OpenRun {
    const run = this.#runs.get(number) ?? giveUp(view, clientGone());
    this.#giveUpSteps(run);
    run.publications.take();
    run.asked.onTry();
    run.hasEnded = false;
    const refusal = run.flags?.allowsOom === false ? run.asked.memoryRefusal?.() : undefined;
    return refusal === undefined ? run : giveUp(view, refusal);
  }

  /** A script that was stopped has said and written nothing, and neither has the transaction that it stands in. */
  #fail(run: OpenRun, view: KeyValueView, error: unknown): never {
    const failure = this.#failureOf(error);
    this.#giveUpSteps(run);
    run.publications.take();
    return giveUp(view, failure);
  }

  #giveUpSteps(run: OpenRun): void {
    if (run.stepped !== undefined && run.stepped.lua === this.#engine)
      this.#engine.giveUp(run.stepped.script);
    run.stepped = undefined;
  }
}

function giveUp(view: KeyValueView, error: unknown): never {
  if (error instanceof MinikeyError && view instanceof StagedView) view.giveUp(error);
  throw error;
}

const clientGone = (): MinikeyError => new MinikeyError("BAD_REQUEST", "the script's client has gone");

const killed = (): MinikeyError =>
  new MinikeyError("SCRIPT_ERROR", "ERR Script killed by user with SCRIPT KILL...");

/** Not `STOPPING`: the library would send the script again, behind later commands that have been carried out. */
const stoppedWithNode = (): MinikeyError =>
  new MinikeyError("SCRIPT_ERROR", "ERR the node is stopping: the script was stopped, and has done nothing");
