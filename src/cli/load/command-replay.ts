/**
 * Commands of an append-only file, carried out again, each in the keyspace of its database (keyspace-replay.ts). No command
 * here is about two keyspaces, so these go on side by side.
 *
 * Commands that there are not here, and those about types that there are not, are counted by name.
 */
import { COMMANDS } from "../../commands/table.js";
import type { CommandSpec } from "../../commands/types.js";
import { ExitError } from "../failure.js";
import type { LoggedCommand } from "./aof-transactions.js";
import { openIfThere } from "./command-channel.js";
import type { DeferredExpiries } from "./deferred-expiries.js";
import type { BadLine } from "./formats/records.js";
import { KeyspaceReplay } from "./keyspace-replay.js";
import { withoutIdleLimit } from "./logged-trim.js";
import type { TargetOptions } from "./target.js";

export interface ReplayOptions extends TargetOptions {
  /** Name or number; undefined for the keyspaces by number. */
  readonly keyspace: string | undefined;
  readonly expiries: DeferredExpiries;
  readonly onBad: (bad: BadLine) => void;
}

export class CommandReplay {
  readonly #options: ReplayOptions;
  /** By database. */
  readonly #keyspaces = new Map<number, KeyspaceReplay>();
  /** Databases whose number no keyspace has. */
  readonly #missing = new Set<number>();
  #isNew = true;

  constructor(options: ReplayOptions) {
    this.#options = options;
  }

  /** Nothing has been run yet. */
  get isNew(): boolean {
    return this.#isNew;
  }

  /** Which command may not have been carried out, and why. */
  get failure(): ExitError | undefined {
    for (const { failure } of this.#keyspaces.values()) if (failure !== undefined) return failure;
    return undefined;
  }

  /** Commands that were carried out. */
  get count(): number {
    return [...this.#keyspaces.values()].reduce((sum, { count }) => sum + count, 0);
  }

  /** Rejects with `ExitError` when the rest makes no sense without a command that could not be carried out. */
  async run(command: LoggedCommand): Promise<void> {
    const { name, words, database, line } = command;
    const { expiries, onBad } = this.#options;
    this.#isNew = false;
    if (isFlush(name)) {
      await this.idle();
      throw flushError(command, this.#options.keyspace);
    }
    const spec = replayedSpecOf(name);
    if (spec === undefined) {
      onBad({ line, column: 0, reason: "", leftOut: name });
      return;
    }
    const keyspace = this.#keyspaces.get(database) ?? (await this.#open(database));
    if (keyspace === undefined) {
      onBad({ line, column: 0, reason: "", leftOut: `commands of database ${database}` });
      return;
    }
    keyspace.add({ spec, words: expiries.deferCommand(name, withoutIdleLimit(name, words), database), line });
    if (!keyspace.hasRoom || this.failure !== undefined) await this.idle();
  }

  /** Resolves when nothing is under way; rejects with the failure. */
  async idle(): Promise<void> {
    await Promise.all([...this.#keyspaces.values()].map((keyspace) => keyspace.idle()));
    const { failure } = this;
    if (failure !== undefined) throw failure;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#keyspaces.values()].map((keyspace) => keyspace.close()));
  }

  /** Undefined when there is no keyspace of the database's number. */
  async #open(database: number): Promise<KeyspaceReplay | undefined> {
    if (this.#missing.has(database)) return undefined;
    const { endpoints, timeoutMs, expiries, onBad, keyspace = String(database) } = this.#options;
    const channel = await openIfThere(endpoints, { timeoutMs, keyspace });
    if (channel === undefined) {
      this.#missing.add(database);
      return undefined;
    }
    const replay = new KeyspaceReplay(channel, {
      timeoutMs,
      onBad,
      onUnconfirmed: ({ spec, words }) => expiries.noteUnconfirmed(spec.name, words, database),
    });
    this.#keyspaces.set(database, replay);
    return replay;
  }
}

const isFlush = (name: string): boolean => name === "FLUSHALL" || name === "FLUSHDB";

/** Undefined for a command that is not carried out; `name` is in upper case. */
export function replayedSpecOf(name: string): CommandSpec | undefined {
  const spec = isFlush(name) ? undefined : COMMANDS.byName(name);
  // The flags of `XGROUP` are those of its subcommands.
  const isWrite = spec?.access === "write" || spec?.flags.includes("write") === true;
  return isWrite && !spec.internal ? spec : undefined;
}

function flushError({ name, database, line }: LoggedCommand, named: string | undefined): ExitError {
  const byNumber = name === "FLUSHALL" ? "the keyspaces" : `the keyspace ${database}`;
  const flushed = named === undefined ? byNumber : `the keyspace ${named}`;
  return new ExitError(
    `${name} at ${line} would remove whatever else is there. Empty ${flushed}, where nothing before it counts, ` +
      `and go on with --from-line ${line + 1}`,
  );
}
