/** One try of a script on a view, and the commands that it asks for. Source: Redis 7.2, `script.c`. */

import { type Span, spanOf } from "../collections/node.js";
import { type AdmissionRules, hasArity } from "../commands/check.js";
import { spanArg } from "../commands/collections/open.js";
import type { Derivation } from "../commands/derived/derivation.js";
import { deriverOf } from "../commands/derived/table.js";
import { SubcommandArityError, wrongArity as wrongArityOf } from "../commands/errors.js";
import { OK, PONG, type Reply, Slice } from "../commands/reply.js";
import { runInSteps } from "../commands/run.js";
import type { Publication, ScriptRun } from "../commands/script-runner.js";
import { numberArg } from "../commands/spec.js";
import { weightOfArguments } from "../commands/stepwise.js";
import { COMMANDS, specOf } from "../commands/table.js";
import { admitted, askedBy } from "../commands/transactions/admitted.js";
import type { BundledCommand } from "../commands/transactions/bundle.js";
import { isLongRead, readLong } from "../commands/transactions/long-reads.js";
import { GivenUp } from "../commands/transactions/staged-view.js";
import { outsideTransactions, runInTransaction } from "../commands/transactions/transact.js";
import type { Args, CommandSpec, KeyValueView } from "../commands/types.js";
import { BATCH_WEIGHT_MAX } from "../commands/weight.js";
import { type Bytes, copyBytes, EMPTY_BYTES } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { listOf } from "../core/lists.js";
import { atOnce } from "../core/work.js";
import type { RunOptions } from "./engine.js";
import { SteppedCommand } from "./host.js";
import { HELD_BYTES_MAX, type HeldPublications } from "./publications.js";
import type { LogLevel, ScriptLog } from "./script-log.js";
import type { ScriptFlags } from "./shebang.js";

/** A script from when it is begun until it is answered. */
export interface Run {
  readonly asked: ScriptRun;
  /** Kept here, since the node may forget the script before it runs. */
  readonly source: Bytes;
  readonly isReadOnly: boolean;
  /** Undefined without a shebang. */
  readonly flags: ScriptFlags | undefined;
  /** The same each time that it is carried out. */
  readonly seed: number;
  /** Of its last try. */
  readonly publications: HeldPublications;
  readonly log: ScriptLog | undefined;
}

const FIRST_KEY = 3;
/** The largest seed, and a prime that goes through all of them. */
export const SEEDS = 2 ** 31 - 1;
/** A factor that does, and not that of the scripts' seeds: a script does not draw what the next one will. */
const NEXT_DRAW = 16_807;

const PUBLISHING: ReadonlyMap<string, Publication["kind"]> = new Map([
  ["PUBLISH", "channel"],
  ["SPUBLISH", "shard"],
]);

export class ScriptTry implements RunOptions {
  readonly name: string;
  readonly keys: readonly Span[];
  readonly args: readonly Span[];
  readonly seed: number;
  readonly #run: Run;
  readonly #view: KeyValueView;
  readonly #rules: AdmissionRules;
  #hasWritten = false;

  /** `args`: of `SCRIPT.RUN`. */
  constructor(run: Run, view: KeyValueView, args: Args) {
    const keyCount = numberArg(args, 2);
    this.name = run.asked.name;
    this.keys = withEmptyKeys(spansOf(args, FIRST_KEY, FIRST_KEY + keyCount), run.asked.emptyKeys);
    this.args = spansOf(args, FIRST_KEY + keyCount, args.count);
    this.seed = run.seed;
    this.#run = run;
    this.#view = view;
    this.#rules = rulesOf(view, run.seed);
  }

  /** Errors are replies. */
  call(args: Args, onStep: () => void): Reply | SteppedCommand {
    try {
      return this.#carryOut(args, onStep);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      if (error instanceof SubcommandArityError) return wrongArity();
      return error.code === "UNKNOWN_COMMAND" ? unknownCommand() : error;
    }
  }

  mayCall(args: Args): boolean | string {
    const spec = specOf(args);
    if (spec === undefined || spec.internal) return "Invalid command passed to redis.acl_check_cmd()";
    if (!hasArity(spec, args.count)) return "Wrong number of args for redis.acl_check_cmd()";
    return this.#run.asked.refusal(spec, args) === undefined;
  }

  log(level: LogLevel, text: string): void {
    this.#run.log?.write(level, this.name, text);
  }

  #carryOut(args: Args, onStep: () => void): Reply | SteppedCommand {
    const spec = specOf(args);
    if (spec === undefined || spec.internal) return unknownCommand();
    if (!hasArity(spec, args.count)) return wrongArity();
    const denied = this.#run.asked.refusal(spec, args);
    if (denied !== undefined) {
      this.#run.asked.onRefused(denied);
      return denied;
    }
    if (spec.routing === "local") return this.#answerLocally(spec, args, onStep);
    if (!FOR_SCRIPTS.has(spec)) return notAllowed();
    if (spec.access === "write") this.#admitWrite(spec, args);
    return this.#runOnView(admitted(spec, args, this.#rules));
  }

  /**
   * Throws `MinikeyError`. A full keyspace stops no script halfway: one with a shebang is refused at its start, any other only until
   * its first write command, whatever that has changed.
   */
  #admitWrite(spec: CommandSpec, args: Args): void {
    const { asked, flags, isReadOnly } = this.#run;
    if (isReadOnly) throw notReadOnly();
    if (this.#hasWritten || flags !== undefined) return;
    const refusal = asked.memoryRefusal?.({ spec, args });
    if (refusal !== undefined) throw asked.isQueued === true ? new GivenUp(refusal) : refusal;
    this.#hasWritten = true;
  }

  #runOnView({ spec, args }: BundledCommand): Reply | SteppedCommand {
    const view = this.#view;
    if (mayBeHeavy(spec, args)) return new SteppedCommand(runInSteps(spec, view, args));
    if (isLongRead(view, spec, args)) return new SteppedCommand(readLong(spec, view, args));
    return runInTransaction(spec, view, args);
  }

  #answerFrom(derivation: Derivation, onStep: () => void): Reply {
    const replies = askedBy(derivation, this.#rules).map((command) => {
      const outcome = this.#runOnView(command);
      return outcome instanceof SteppedCommand ? atOnce(outcome.steps, onStep) : outcome;
    });
    // What it makes of them may take milliseconds.
    onStep();
    return derivation.answer(replies);
  }

  #answerLocally(spec: CommandSpec, args: Args, onStep: () => void): Reply {
    const { name, check, flags } = spec;
    const derive = deriverOf(spec, args);
    if (derive !== undefined) {
      if (flags.includes("write")) this.#admitWrite(spec, args);
      return this.#answerFrom(derive(args, this.#rules), onStep);
    }
    const kind = PUBLISHING.get(name);
    if (kind !== undefined) {
      if (this.#run.isReadOnly) return notReadOnly();
      check?.(args);
      const isHeld = this.#run.publications.add({ kind, channel: copyOf(args, 1), message: copyOf(args, 2) });
      if (!isHeld) throw new GivenUp(tooMuchPublished());
      return this.#run.asked.receiverCount(kind, args.key(1));
    }
    const { nowMs } = this.#view;
    if (name === "TIME") return [String(Math.floor(nowMs / 1000)), String(Math.floor(nowMs % 1000) * 1000)];
    if (name === "PING" && args.count > 2) return wrongArityOf("ping");
    if (name === "PING") return args.count === 1 ? PONG : sliceOf(args, 1);
    if (name === "ECHO") return sliceOf(args, 1);
    if (name === "SELECT" && this.#run.asked.hasSelected(args.key(1))) return OK;
    return notAllowed();
  }
}

const mayBeHeavy = (spec: CommandSpec, args: Args): boolean =>
  spec.weigh !== undefined || (spec.steps !== undefined && weightOfArguments(spec, args) > BATCH_WEIGHT_MAX);

/** The same time and the same seeds in each try. */
function rulesOf({ valueBytesMax, nowMs }: KeyValueView, seed: number): AdmissionRules {
  let drawn = seed;
  return { valueBytesMax, nowMs: () => nowMs, seed: () => (drawn = (drawn * NEXT_DRAW) % SEEDS) };
}

const FOR_SCRIPTS: ReadonlySet<CommandSpec> = new Set(
  COMMANDS.specs.filter(
    (spec) => !spec.flags.includes("noscript") && outsideTransactions(spec) === undefined,
  ),
);

const spansOf = (args: Args, from: number, to: number): Span[] =>
  listOf(to - from, (i) => spanArg(args, from + i));

function withEmptyKeys(keys: readonly Span[], places: readonly number[]): readonly Span[] {
  if (places.length === 0) return keys;
  let [taken, empty] = [0, 0];
  return Array.from({ length: keys.length + places.length }, (_, place) => {
    if (places[empty] !== place) return keys[taken++];
    empty += 1;
    return spanOf(EMPTY_BYTES);
  });
}

const unknownCommand = (): MinikeyError =>
  new MinikeyError("UNKNOWN_COMMAND", "Unknown Redis command called from script");

const wrongArity = (): MinikeyError =>
  new MinikeyError("WRONG_ARITY", "Wrong number of args calling Redis command from script");

const notAllowed = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", "This Redis command is not allowed from script");

const notReadOnly = (): MinikeyError =>
  new MinikeyError("BAD_REQUEST", "Write commands are not allowed from read-only scripts.");

const tooMuchPublished = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `nothing is carried out: the scripts under way would publish more than ${HELD_BYTES_MAX / 1024 / 1024} MiB`,
  );

const copyOf = (args: Args, i: number): Bytes => copyBytes(args.bytes, args.start(i), args.end(i));
const sliceOf = (args: Args, i: number): Slice => new Slice(args.bytes, args.start(i), args.end(i));
