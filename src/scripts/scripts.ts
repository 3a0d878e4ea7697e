/** The scripts of a node, and the commands that they ask for. Source: Redis 7.2, `eval.c`, `script.c`. */

import { type Span, spanOf } from "../collections/node.js";
import { type AdmissionRules, checkCommand, hasArity } from "../commands/check.js";
import { spanArg } from "../commands/collections/open.js";
import { PONG, type Reply, Slice } from "../commands/reply.js";
import type { Publication, ScriptRun, Scripts } from "../commands/script-runner.js";
import { numberArg } from "../commands/spec.js";
import { StagedView } from "../commands/staged-view.js";
import { COMMANDS } from "../commands/table.js";
import { outsideTransactions, runInTransaction } from "../commands/transact.js";
import type { Args, CommandSpec, KeyValueView } from "../commands/types.js";
import { type Bytes, copyBytes, EMPTY_BYTES } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { listOf } from "../core/lists.js";
import { LuaEngine } from "./engine.js";
import { LuaEnded } from "./wasm.js";

interface Run extends ScriptRun {
  /** The same each time that it is carried out. */
  readonly seed: number;
  /** The seed that its last command was given. */
  drawn: number;
  publications: Publication[];
}

const FIRST_KEY = 3;
/** The largest seed, and a prime that goes through all of them. */
const SEEDS = 2 ** 31 - 1;
const NEXT_SEED = 48_271;
/** Another factor that does: a script does not draw what the next one will. */
const NEXT_DRAW = 16_807;

export class LuaScripts implements Scripts {
  #engine: LuaEngine | undefined;
  #loading: Promise<LuaEngine> | undefined;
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

  #use<T>(run: (lua: LuaEngine) => T): T {
    if (this.#engine === undefined) throw new MinikeyError("NOT_READY", "scripts cannot be run yet");
    try {
      return run(this.#engine);
    } catch (error) {
      if (!(error instanceof LuaEnded)) throw error;
      // The next script gets another one.
      this.#engine = undefined;
      this.#loading = undefined;
      throw new MinikeyError("OVERLOADED", "scripts have no memory left");
    }
  }

  load(source: Bytes): string {
    return this.#use((lua) => lua.load(source));
  }

  has(name: string): boolean {
    return this.#use((lua) => lua.has(name));
  }

  flush(): void {
    this.#use((lua) => lua.flush());
  }

  begin(run: ScriptRun): number {
    const { name, emptyKeys, refusal } = run;
    if (!this.has(name)) throw new MinikeyError("NO_SCRIPT", "No matching script. Please use EVAL.");
    const mayWrite = this.#use((lua) => lua.mayWrite(name));
    if (run.isReadOnly && mayWrite === true) {
      throw new MinikeyError("BAD_REQUEST", "Can not execute a script with write flag using *_ro command.");
    }
    const isReadOnly = run.isReadOnly || mayWrite === false;
    this.#latest += 1;
    const seed = (this.#seed * NEXT_SEED) % SEEDS;
    this.#seed = seed;
    this.#runs.set(this.#latest, { name, emptyKeys, refusal, isReadOnly, seed, drawn: 0, publications: [] });
    return this.#latest;
  }

  end(run: number): readonly Publication[] {
    const { publications = [] } = this.#runs.get(run) ?? {};
    this.#runs.delete(run);
    return publications;
  }

  carryOut(number: number, view: KeyValueView, args: Args): Reply {
    const run = this.#runs.get(number);
    if (run === undefined)
      return giveUp(view, new MinikeyError("BAD_REQUEST", "the script's client has gone"));
    run.publications = [];
    run.drawn = run.seed;
    const keyCount = numberArg(args, 2);
    const spans = (first: number, count: number) => listOf(count, (i) => spanArg(args, first + i));
    const { valueBytesMax, nowMs } = view;
    const rules: AdmissionRules = { valueBytesMax, nowMs: () => nowMs, seed: () => draw(run) };
    return withoutTraces(run, view, () =>
      this.#use((lua) =>
        lua.run({
          name: run.name,
          keys: withEmptyKeys(spans(FIRST_KEY, keyCount), run.emptyKeys),
          args: spans(FIRST_KEY + keyCount, args.count - FIRST_KEY - keyCount),
          seed: run.seed,
          call: (asked) => callCommand(run, view, rules, asked),
          mayCall: (asked) => isWithinRights(run, asked),
        }),
      ),
    );
  }
}

function withEmptyKeys(keys: readonly Span[], places: readonly number[]): readonly Span[] {
  if (places.length === 0) return keys;
  let [taken, empty] = [0, 0];
  return Array.from({ length: keys.length + places.length }, (_, place) => {
    if (places[empty] !== place) return keys[taken++];
    empty += 1;
    return spanOf(EMPTY_BYTES);
  });
}

/** Another one for each command that chooses at random. */
function draw(run: Run): number {
  run.drawn = (run.drawn * NEXT_DRAW) % SEEDS;
  return run.drawn;
}

/** A script that was stopped has said and written nothing, and neither has the transaction that it stands in. */
function withoutTraces(run: Run, view: KeyValueView, carryOut: () => Reply): Reply {
  try {
    return carryOut();
  } catch (error) {
    run.publications = [];
    return giveUp(view, error);
  }
}

function giveUp(view: KeyValueView, error: unknown): never {
  if (error instanceof MinikeyError && view instanceof StagedView) view.giveUp(error);
  throw error;
}

/** As a script asks for it. Errors are replies. */
function callCommand(run: Run, view: KeyValueView, rules: AdmissionRules, args: Args): Reply {
  try {
    const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
    if (spec === undefined || spec.internal) {
      return new MinikeyError("UNKNOWN_COMMAND", "Unknown Redis command called from script");
    }
    if (!hasArity(spec, args.count)) return wrongArity();
    const denied = run.refusal(spec, args);
    if (denied !== undefined) return denied;
    if (spec.routing === "local") return answerLocally(run, view, spec, args);
    if (!mayCall(spec)) return notAllowed();
    if (run.isReadOnly && spec.access === "write") {
      return new MinikeyError("BAD_REQUEST", "Write commands are not allowed from read-only scripts.");
    }
    const admitted = checkCommand(spec, args, rules);
    if (admitted === args) return runInTransaction(spec, view, args);
    const form = COMMANDS.lookup(admitted.bytes, admitted.start(0), admitted.end(0)) ?? spec;
    return runInTransaction(form, view, admitted);
  } catch (error) {
    if (!(error instanceof MinikeyError)) throw error;
    return error.code === "WRONG_ARITY" ? wrongArity() : error;
  }
}

function isWithinRights(run: Run, args: Args): boolean | string {
  const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
  if (spec === undefined || spec.internal) return "Invalid command passed to redis.acl_check_cmd()";
  if (!hasArity(spec, args.count)) return "Wrong number of args for redis.acl_check_cmd()";
  return run.refusal(spec, args) === undefined;
}

const wrongArity = (): MinikeyError =>
  new MinikeyError("WRONG_ARITY", "Wrong number of args calling Redis command from script");

const mayCall = (spec: CommandSpec): boolean =>
  !spec.flags.includes("noscript") && outsideTransactions(spec) === undefined;

const notAllowed = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", "This Redis command is not allowed from script");

const PUBLISHING: ReadonlyMap<string, Publication["kind"]> = new Map([
  ["PUBLISH", "channel"],
  ["SPUBLISH", "shard"],
]);

function answerLocally(run: Run, { nowMs }: KeyValueView, { name, check }: CommandSpec, args: Args): Reply {
  const kind = PUBLISHING.get(name);
  if (kind !== undefined) {
    check?.(args);
    run.publications.push({ kind, channel: copyOf(args, 1), message: copyOf(args, 2) });
    // Who will get it is known when it is sent.
    return 0;
  }
  if (name === "TIME") return [String(Math.floor(nowMs / 1000)), String(Math.floor(nowMs % 1000) * 1000)];
  if (name === "PING") return args.count === 1 ? PONG : sliceOf(args, 1);
  if (name === "ECHO") return sliceOf(args, 1);
  return notAllowed();
}

const copyOf = (args: Args, i: number): Bytes => copyBytes(args.bytes, args.start(i), args.end(i));
const sliceOf = (args: Args, i: number): Slice => new Slice(args.bytes, args.start(i), args.end(i));
