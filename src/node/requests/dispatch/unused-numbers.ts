/**
 * Numbers that can be selected though no keyspace has them, as Redis has 16 databases from the start: they read as
 * empty, and the first command that writes something has a keyspace made.
 *
 * The commands of a number wait in one line. The node first makes sure that it knows the newest map: a keyspace that was
 * made elsewhere before a command came is one for it, too. As soon as a map has the number, the whole line is handed on,
 * in order, before any other command can go by that map.
 */
import type { AdmissionRules } from "../../../commands/check.js";
import type { Reply } from "../../../commands/reply.js";
import { runOnNothing } from "../../../commands/run-on-nothing.js";
import type { Scripts } from "../../../commands/script-runner.js";
import { COMMANDS } from "../../../commands/table.js";
import type { Args, CommandSpec } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { Clock } from "../../../ports/clock.js";
import type { Keyspace } from "../../cluster/map/cluster-map.js";
import { innerArgs, ONCE } from "../../partition/node-commands.js";
import { asReply } from "../../protocol/refusal.js";

/** A command that has been checked, and has come to its place in the order of its context. */
export interface CommandWithoutKeyspace {
  readonly spec: CommandSpec;
  /** Its own: they stay as they are. */
  readonly args: Args;
  /** An old answer will do. */
  readonly isStale: boolean;
  answer(reply: Reply): void;
  /** There is a keyspace now: it is carried out there. */
  start(keyspace: Keyspace): void;
}

export interface UnusedNumbersParts {
  readonly clock: Clock;
  readonly rules: Required<AdmissionRules>;
  readonly scripts?: Scripts | undefined;
  keyspaceByNumber(number: number): Keyspace | undefined;
  /** Resolves once this node follows the newest map. */
  catchUp(): Promise<void>;
  /** Resolves once this node follows a map with a keyspace of the number. */
  create(number: number): Promise<void>;
}

export class UnusedNumbers {
  readonly #parts: UnusedNumbersParts;
  readonly #lines = new Map<number, CommandWithoutKeyspace[]>();

  constructor(parts: UnusedNumbersParts) {
    this.#parts = parts;
  }

  submit(number: number, command: CommandWithoutKeyspace): void {
    const reply = command.isStale && !command.spec.isStaged ? this.#answerOf(command) : undefined;
    const line = this.#lines.get(number);
    if (reply !== undefined) command.answer(reply);
    else if (line !== undefined) line.push(command);
    else {
      const started = [command];
      this.#lines.set(number, started);
      this.#serve(number, started).catch((error: unknown) => this.#stop(error));
    }
  }

  /** The node follows another map. */
  onMap(): void {
    for (const [number, line] of this.#lines) {
      const keyspace = this.#parts.keyspaceByNumber(number);
      if (keyspace === undefined) continue;
      this.#lines.delete(number);
      for (const command of line) command.start(keyspace);
    }
  }

  /** Until the line is empty, or has been handed on. */
  async #serve(number: number, line: CommandWithoutKeyspace[]): Promise<void> {
    while (this.#lines.get(number) === line) {
      if (line.length === 0) this.#lines.delete(number);
      else await this.#serveRound(number, line);
    }
  }

  /** A broken invariant ends the process; what else fails has been answered to those in the line. */
  #stop(error: unknown): void {
    this.#parts.clock.after(0, () => {
      throw error;
    });
  }

  async #serveRound(number: number, line: CommandWithoutKeyspace[]): Promise<void> {
    // Those that come while the map is read are for the next round.
    const count = line.length;
    try {
      await this.#parts.catchUp();
      if (this.#lines.get(number) !== line) return;
      if (this.#answer(line, count)) return;
      await this.#parts.create(number);
    } catch (error) {
      if (this.#lines.get(number) !== line) return;
      const refusal = notMade(asReply(error));
      for (const command of line.splice(0, count)) command.answer(refusal);
    }
  }

  /** Answers up to `count` commands; false when it has come to one that writes. */
  #answer(line: CommandWithoutKeyspace[], count: number): boolean {
    for (let left = count; left > 0; left -= 1) {
      const reply = this.#answerOf(line[0]);
      if (reply === undefined) return false;
      const { spec } = line[0];
      line.shift()?.answer(reply);
      // A script may have taken long: the others are for the next round.
      if (spec.isStaged) break;
    }
    return true;
  }

  #answerOf({ spec, args }: CommandWithoutKeyspace): Reply | undefined {
    const { rules, scripts } = this.#parts;
    if (spec.opcode !== ONCE.opcode) return runOnNothing(spec, args, rules.nowMs(), rules, scripts);
    const inner = innerArgs(args);
    const innerSpec = COMMANDS.lookup(inner.bytes, inner.start(0), inner.end(0));
    return innerSpec && runOnNothing(innerSpec, inner, rules.nowMs(), rules);
  }
}

/** Whatever became of the keyspace, the command that waited for it was not carried out. */
function notMade(error: MinikeyError): MinikeyError {
  if (error.outcome !== "unknown") return error;
  return new MinikeyError("NO_QUORUM", `the keyspace was not made in time: ${error.message}`);
}
