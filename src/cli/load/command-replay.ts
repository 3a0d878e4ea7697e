/**
 * Commands of an append-only file, carried out again: those about one key side by side, those about the same key one
 * after the other, and those about several or all alone.
 *
 * Commands that there are not here, and those about types that there are not, are counted by name.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { FailoverChannel } from "../../client/failover-channel.js";
import { requestOf } from "../../client/request.js";
import { COMMANDS } from "../../commands/table.js";
import type { CommandSpec } from "../../commands/types.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { ExitError } from "../failure.js";
import type { LoggedCommand } from "./aof-transactions.js";
import { openIfThere, RETRY_AFTER_MS } from "./command-channel.js";
import type { DeferredExpiries } from "./deferred-expiries.js";
import type { BadLine } from "./formats/records.js";
import { withoutIdleLimit } from "./logged-trim.js";
import type { TargetOptions } from "./target.js";

const AT_ONCE_MAX = 512;

export interface ReplayOptions extends TargetOptions {
  /** Name or number; undefined for the keyspaces by number. */
  readonly keyspace: string | undefined;
  readonly expiries: DeferredExpiries;
  readonly onBad: (bad: BadLine) => void;
}

export class CommandReplay {
  readonly #options: ReplayOptions;
  /** By database. */
  readonly #channels = new Map<number, FailoverChannel | undefined>();
  readonly #keysUnderWay = new Set<Key>();
  #underWay: Promise<void>[] = [];
  #database = 0;
  #count = 0;
  #isNew = true;
  #failure: ExitError | undefined;

  constructor(options: ReplayOptions) {
    this.#options = options;
  }

  /** Nothing has been run yet. */
  get isNew(): boolean {
    return this.#isNew;
  }

  /** Which command may not have been carried out, and why. */
  get failure(): string | undefined {
    return this.#failure?.message;
  }

  /** Commands that were carried out. */
  get count(): number {
    return this.#count;
  }

  /** Rejects with `ExitError` when the rest makes no sense without a command that could not be carried out. */
  async run(command: LoggedCommand): Promise<void> {
    const { name, words, database, line } = command;
    this.#isNew = false;
    if (database !== this.#database) await this.idle();
    this.#database = database;
    if (isFlush(name)) throw flushError(command, this.#options.keyspace);
    const spec = replayedSpecOf(name);
    if (spec === undefined) {
      this.#options.onBad({ line, column: 0, reason: "", leftOut: name });
      return;
    }
    const key = onlyKeyOf(spec, words);
    const isAlone = key === undefined;
    const mustWait = isAlone || this.#underWay.length >= AT_ONCE_MAX || this.#keysUnderWay.has(key);
    if (mustWait) await this.idle();
    const channel = await this.#channelToKeyspace();
    if (channel === undefined) {
      this.#options.onBad({ line, column: 0, reason: "", leftOut: `commands of database ${this.#database}` });
      return;
    }
    if (!isAlone) this.#keysUnderWay.add(key);
    const sent = this.#options.expiries.deferCommand(name, withoutIdleLimit(name, words), database);
    this.#underWay.push(this.#send(channel, sent, line, firstKeyOf(spec, words)));
    if (isAlone) await this.idle();
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await Promise.all(this.#underWay);
    this.#underWay = [];
    this.#keysUnderWay.clear();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async close(): Promise<void> {
    const open = [...this.#channels.values()].filter((channel) => channel !== undefined);
    await Promise.all(open.map((channel) => channel.close()));
  }

  /** Undefined when there is no keyspace of the database's number. */
  async #channelToKeyspace(): Promise<FailoverChannel | undefined> {
    const { endpoints, timeoutMs, keyspace = String(this.#database) } = this.#options;
    if (this.#channels.has(this.#database)) return this.#channels.get(this.#database);
    const channel = await openIfThere(endpoints, { timeoutMs, keyspace });
    this.#channels.set(this.#database, channel);
    return channel;
  }

  /** Never rejects. */
  async #send(
    channel: FailoverChannel,
    words: readonly Bytes[],
    line: number,
    key: Bytes | undefined,
  ): Promise<void> {
    const deadlineMs = performance.now() + this.#options.timeoutMs;
    for (;;) {
      try {
        await requestOf(channel, words);
        this.#count += 1;
        return;
      } catch (error) {
        if (!(error instanceof MinikeyError)) throw error;
        if (error.outcome === "unknown" || (error.retryable && performance.now() >= deadlineMs)) {
          this.#failure ??= new ExitError(`stopped at command ${line}: ${error.message}`);
          return;
        }
        if (!error.retryable) {
          this.#options.onBad({ line, column: 0, reason: error.message, key });
          return;
        }
      }
      await sleep(RETRY_AFTER_MS);
    }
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

/** Undefined for a command without keys, or whose keys have no fixed place. */
function firstKeyOf({ keys: { first, behind } }: CommandSpec, words: readonly Bytes[]): Bytes | undefined {
  return first > 0 && behind === undefined ? words.at(first) : undefined;
}

/** Undefined for a command about several keys, or about all. */
function onlyKeyOf({ keys: { first, last, step } }: CommandSpec, words: readonly Bytes[]): Key | undefined {
  const end = last < 0 ? words.length + last : last;
  return first > 0 && first + step > end ? words[first]?.latin1Slice() : undefined;
}
