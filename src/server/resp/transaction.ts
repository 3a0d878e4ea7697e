/**
 * What a connection keeps between MULTI and EXEC: the commands that wait, the keys that are watched, and whether something
 * was refused on the way, so that EXEC does nothing. Source: Redis 7.0, `multi.c` and `processCommand` in `server.c`.
 */

import { inflatedBytesOf } from "../../codec/redis-dump.js";
import { hasArity } from "../../commands/check.js";
import { DERIVED_COMMANDS } from "../../commands/derived/table.js";
import { unknownSubcommand, unsupported, wrongArity } from "../../commands/errors.js";
import { type Reply, Status } from "../../commands/reply.js";
import { isWord } from "../../commands/spec.js";
import type { KeyVersion } from "../../commands/transactions/bundle.js";
import { outsideTransactions } from "../../commands/transactions/transact.js";
import { type Args, type CommandSpec, copyArgs } from "../../commands/types.js";
import { copyBytes, type Key, pooledCopy } from "../../core/bytes.js";
import { ERROR_CLASSES, MinikeyError } from "../../core/errors.js";
import type { KeyspaceId } from "../../core/ids.js";
import { isSelected, type Selected } from "../../node/protocol/select-number.js";
import { setsInCluster } from "./local/config-command.js";
import { isEvaluation } from "./local/script-commands.js";

export interface QueuedCommand {
  readonly spec: CommandSpec;
  readonly args: Args;
}

/** What EXEC carries out. */
export interface Transaction {
  readonly commands: readonly QueuedCommand[];
  readonly watched: ReadonlyMap<Key, KeyVersion>;
  /** Selected when the keys were watched. */
  readonly watchedNumber: number;
  /** Where they may have been read: versions mean nothing in a keyspace that has come in the place of one of these. */
  readonly watchedIn: ReadonlySet<KeyspaceId>;
}

/** Their replies are written in one turn of the event loop. */
const COMMANDS_MAX = 262_144;
/** Their arguments together: as much as one command may bring. */
const BYTES_MAX = 64 * 1024 * 1024;
/** Of commands and subcommands that may take milliseconds each on the node that is asked, however short their replies are. */
const DEAR_COMMANDS = [
  { names: ["INFO", "SCRIPT"], countMax: 1_024 },
  { names: ["LCS"], countMax: 64 },
  { names: ["CLIENT KILL", "CLIENT LIST"], countMax: 1_024 },
  { names: ["COMMAND DOCS", "COMMAND LIST"], countMax: 1_024 },
  { names: ["CONFIG"], countMax: 1_024 },
  { names: ["PUBSUB CHANNELS", "PUBSUB SHARDCHANNELS"], countMax: 256 },
];
const WATCHED_MAX = 65_536;
/** A pooled copy keeps some kilobytes of others alive, for as long as the client takes to send EXEC. */
const POOLED_COMMANDS_MAX = 16;

const QUEUED = new Status("QUEUED");

/** Carried out at once, also after MULTI. */
const AT_ONCE: ReadonlySet<string> = new Set(["MULTI", "EXEC", "DISCARD", "WATCH", "QUIT", "RESET"]);

/** Commands of the node or the connection that can be answered when EXEC is. */
const ANSWERED_IN_EXEC: ReadonlySet<string> = new Set(
  `ASKING BGREWRITEAOF BGSAVE CLIENT COMMAND CONFIG ECHO INFO LASTSAVE LATENCY LOLWUT MEMORY MODULE OBJECT PING PUBLISH
  PUBSUB READONLY READWRITE ROLE SLOWLOG SPUBLISH TIME UNWATCH WAIT WAITAOF`.split(/\s+/),
);

/** By the name of the command that has them. */
export type Subcommands = ReadonlyMap<string, readonly CommandSpec[]>;

export class ClientTransaction {
  readonly #subcommands: Subcommands;
  /** Undefined outside MULTI. */
  #commands: QueuedCommand[] | undefined;
  #queuedBytes = 0;
  /** By their place in `DEAR_COMMANDS`. */
  readonly #dearCounts = DEAR_COMMANDS.map(() => 0);
  /** A command was refused: nothing will be carried out. */
  #isSpoilt = false;
  #watched = new Map<Key, KeyVersion>();
  #watchedNumber = 0;
  #watchedIn = new Set<KeyspaceId>();
  /** In Redis it never does, so programs do not look at its reply. */
  #hasWatchFailed = false;

  constructor(subcommands: Subcommands) {
    this.#subcommands = subcommands;
  }

  get isOpen(): boolean {
    return this.#commands !== undefined;
  }

  /** From WATCH or MULTI until EXEC, DISCARD or UNWATCH. */
  get isUnderWay(): boolean {
    return this.isOpen || this.#watched.size > 0 || this.#hasWatchFailed;
  }

  /** As `CLIENT LIST` shows it: −1 outside MULTI. */
  get queuedCount(): number {
    return this.#commands?.length ?? -1;
  }

  begin(): void {
    if (this.isOpen) throw new MinikeyError("BAD_REQUEST", "MULTI calls can not be nested");
    this.#commands = [];
  }

  /** Whether the command has to wait for EXEC. */
  holds(spec: CommandSpec): boolean {
    return this.#commands !== undefined && !AT_ONCE.has(spec.name);
  }

  /** The answer to a command that waits. `selected`: as `SELECT` has left the connection. */
  queue(spec: CommandSpec, args: Args, selected: Selected): Reply {
    const refusal = this.#refusalOf(spec, args, selected);
    if (refusal !== undefined) return this.refuse(refusal);
    const copyOf = this.queuedCount < POOLED_COMMANDS_MAX ? pooledCopy : copyBytes;
    this.#commands?.push({ spec, args: copyArgs(args, copyOf) });
    return QUEUED;
  }

  #refusalOf(spec: CommandSpec, args: Args, selected: Selected): MinikeyError | undefined {
    if (!hasArity(spec, args.count)) return wrongArity(spec.name.toLowerCase());
    const mistake = mistakeInSubcommand(spec, args, this.#subcommands);
    if (mistake !== undefined) return mistake;
    if (spec.flags.includes("no_multi")) {
      return new MinikeyError("BAD_REQUEST", "Command not allowed inside a transaction");
    }
    const why = whyOutside(spec, args, selected);
    if (why !== undefined) return unsupported(`${spec.name} inside MULTI`, why);
    if ((this.#commands?.length ?? 0) >= COMMANDS_MAX) return tooMuch(`${COMMANDS_MAX} commands`);
    const queuedBytes = this.#queuedBytes + bytesInExec(spec, args);
    if (queuedBytes > BYTES_MAX) return tooMuch(`${BYTES_MAX / 1024 / 1024} MiB`);
    this.#queuedBytes = queuedBytes;
    return spec.routing === "local" ? this.#countIfDear(spec, args) : undefined;
  }

  /** The refusal of one too many. */
  #countIfDear({ name }: CommandSpec, args: Args): MinikeyError | undefined {
    const hasSubcommand = args.count > 1 && this.#subcommands.has(name);
    const fullName = hasSubcommand ? `${name} ${args.text(1).toUpperCase()}` : name;
    const at = DEAR_COMMANDS.findIndex(({ names }) => names.includes(name) || names.includes(fullName));
    if (at === -1) return undefined;
    const { names, countMax } = DEAR_COMMANDS[at];
    this.#dearCounts[at] += 1;
    return this.#dearCounts[at] > countMax ? tooMuch(`${countMax} of ${names.join(" and ")}`) : undefined;
  }

  /** A command was refused: how that is answered. Inside MULTI nothing will be carried out, and a refused EXEC ends it. */
  refuse(refusal: MinikeyError, spec?: CommandSpec): MinikeyError {
    if (!this.isOpen) return spec?.name === "WATCH" && refusal.retryable ? this.failWatch(refusal) : refusal;
    this.#isSpoilt = true;
    if (spec?.name !== "EXEC") return refusal;
    this.reset();
    const word = ERROR_CLASSES[refusal.code].resp;
    return aborted(word === "ERR" ? `: ${refusal.message}` : `: ${word} ${refusal.message}`);
  }

  /** For EXEC: all is over with it, whatever it comes to. Throws `MinikeyError` when there is nothing to carry out. */
  end(): Transaction {
    const commands = this.#commands;
    if (commands === undefined) throw new MinikeyError("BAD_REQUEST", "EXEC without MULTI");
    const [isSpoilt, hasWatchFailed] = [this.#isSpoilt, this.#hasWatchFailed];
    const watching = {
      watched: this.#watched,
      watchedNumber: this.#watchedNumber,
      watchedIn: this.#watchedIn,
    };
    this.reset();
    if (isSpoilt) throw aborted(" previous errors.");
    if (hasWatchFailed) throw aborted(" a WATCH that has failed.");
    return { commands, ...watching };
  }

  discard(): void {
    if (!this.isOpen) throw new MinikeyError("BAD_REQUEST", "DISCARD without MULTI");
    this.reset();
  }

  reset(): void {
    this.#commands = undefined;
    this.#queuedBytes = 0;
    this.#dearCounts.fill(0);
    this.#isSpoilt = false;
    this.unwatch();
  }

  // --- Watched keys ---

  /** `number`: of the keyspace that is selected. Throws `MinikeyError` when the keys cannot be watched, too. */
  checkWatch(keys: readonly Key[], number: number): void {
    if (this.isOpen) throw new MinikeyError("BAD_REQUEST", "WATCH inside MULTI is not allowed");
    if (this.#watched.size > 0 && this.#watchedNumber !== number) throw this.failWatch(ofOneKeyspace());
    if (this.#watched.size + keys.length > WATCHED_MAX) {
      const problem = `more than ${WATCHED_MAX} keys cannot be watched at once`;
      throw this.failWatch(new MinikeyError("VALUE_TOO_LARGE", problem));
    }
  }

  /** Keys that were to be watched are not: the next EXEC does nothing. Returns the `reason`. */
  failWatch<T>(reason: T): T {
    this.#hasWatchFailed = true;
    return reason;
  }

  /** A key that is watched already stays as it was then. */
  watch(key: Key, version: KeyVersion, number: number): void {
    this.#watchedNumber = number;
    if (!this.#watched.has(key)) this.#watched.set(key, version);
  }

  /** The watched keys, if any, may have been read in that keyspace. */
  noteKeyspace(keyspace: KeyspaceId | undefined): void {
    if (keyspace !== undefined && this.#watched.size > 0) this.#watchedIn.add(keyspace);
  }

  unwatch(): void {
    this.#watched = new Map();
    this.#watchedIn = new Set();
    this.#hasWatchFailed = false;
  }
}

/** EXEC inflates the payloads of all `RESTORE`s at once. */
function bytesInExec({ name, routing }: CommandSpec, args: Args): number {
  if (routing !== "local" || !name.startsWith("RESTORE")) return args.bytesUsed;
  const dump = args.bytes.subarray(args.start(3), args.end(3));
  return args.bytesUsed + Math.max(0, inflatedBytesOf(dump) - dump.length);
}

function mistakeInSubcommand({ name }: CommandSpec, args: Args, all: Subcommands): MinikeyError | undefined {
  const subcommands = all.get(name);
  if (subcommands === undefined || args.count < 2) return undefined;
  const wanted = `${name}|${args.text(1).toUpperCase()}`;
  const subcommand = subcommands.find((one) => one.name === wanted);
  if (subcommand === undefined) return unknownSubcommand(name, args.text(1));
  return hasArity(subcommand, args.count) ? undefined : wrongArity(wanted.toLowerCase());
}

function whyOutside(spec: CommandSpec, args: Args, selected: Selected): string | undefined {
  if (spec.routing !== "local") return outsideTransactions(spec);
  if (spec.name === "SELECT")
    return isSelected(args.key(1), selected) ? undefined : "EXEC is about one keyspace";
  if (spec.name === "SCRIPT") return isWord(args, 1, "FLUSH") ? "its scripts run at one moment" : undefined;
  if (spec.name === "CONFIG" && setsInCluster(args)) return "that setting is the whole cluster's";
  if (ANSWERED_IN_EXEC.has(spec.name) || DERIVED_COMMANDS.has(spec.name) || isEvaluation(spec))
    return undefined;
  return "it is carried out by steps of its own, or changes the connection";
}

const aborted = (why: string): MinikeyError =>
  new MinikeyError("TRANSACTION_ABORTED", `Transaction discarded because of${why}`);

export const ofOneKeyspace = (): MinikeyError =>
  new MinikeyError("UNSUPPORTED", "WATCH and EXEC are about one keyspace: another was selected in between");

const tooMuch = (limit: string): MinikeyError =>
  new MinikeyError("VALUE_TOO_LARGE", `more than ${limit} cannot wait for EXEC`);
