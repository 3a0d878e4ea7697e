/**
 * The scripts of a simulated node: the product's own Lua. Loading it takes real time, in which no life may go on, so one
 * engine is loaded before the first life and serves all nodes. A script leaves nothing behind in it.
 *
 * Each node still has its own loaded scripts and its own numbers for runs. Only a script's random numbers depend on earlier
 * lives: workloads ask for none.
 */
import type { Reply } from "../../src/commands/reply.js";
import type { PortableRun, Publication, ScriptRun, Scripts } from "../../src/commands/script-runner.js";
import type { Args, KeyValueView } from "../../src/commands/types.js";
import type { Bytes } from "../../src/core/bytes.js";
import { MinikeyError } from "../../src/core/errors.js";
import type { Work } from "../../src/core/work.js";
import { LuaScripts } from "../../src/scripts/scripts.js";
import type { SimProcess } from "../world/world.js";

/** Its time goes by what scripts do, a little with each look at it: the same on every machine. */
export const SCRIPT_CLOCK = { timeMs: 0, nowMs: (): number => (SCRIPT_CLOCK.timeMs += 1 / 64) };

const LUA = new LuaScripts({ seed: 1, nowMs: () => SCRIPT_CLOCK.nowMs() });
/** No run of the engine has it. */
const NO_RUN = 0;

/** To be awaited before a life in which scripts run. */
export const loadLua = (): Promise<void> => LUA.prepare();

export class NodeScripts implements Scripts {
  readonly #names = new Set<string>();
  /** The engine's numbers, by the node's. */
  readonly #runs = new Map<number, number>();
  #latest = 0;

  constructor(process: SimProcess) {
    process.whenEnded(() => {
      for (const run of this.#runs.keys()) this.end(run);
    });
  }

  get isReady(): boolean {
    return LUA.isReady;
  }

  prepare(): Promise<void> {
    return loadLua();
  }

  load(source: Bytes): string {
    const name = LUA.load(source);
    this.#names.add(name);
    return name;
  }

  keep(name: string, source: Bytes): void {
    LUA.keep(name, source);
    this.#names.add(name);
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  flush(): void {
    this.#names.clear();
  }

  begin(run: ScriptRun): number {
    if (!this.has(run.name)) throw new MinikeyError("NO_SCRIPT", "No matching script. Please use EVAL.");
    this.#latest += 1;
    this.#runs.set(this.#latest, LUA.begin(run));
    return this.#latest;
  }

  carryOut(run: number, view: KeyValueView, args: Args): Reply {
    return LUA.carryOut(this.#runs.get(run) ?? NO_RUN, view, args);
  }

  steps(run: number, view: KeyValueView, args: Args): Work<Reply> {
    return LUA.steps(this.#runs.get(run) ?? NO_RUN, view, args);
  }

  /** With a seed that does not depend on earlier lives: it is sent. */
  describe(run: number): PortableRun | undefined {
    const described = LUA.describe(this.#runs.get(run) ?? NO_RUN);
    return described && { ...described, seed: run };
  }

  adopt(run: number, publications: readonly Publication[]): void {
    LUA.adopt(this.#runs.get(run) ?? NO_RUN, publications);
  }

  /** Those of all nodes. */
  kill(): boolean {
    return LUA.kill();
  }

  stopSlowRuns(): void {
    // The engine serves all nodes and later lives, so it must not stop.
  }

  end(run: number): readonly Publication[] {
    const publications = LUA.end(this.#runs.get(run) ?? NO_RUN);
    this.#runs.delete(run);
    return publications;
  }
}
