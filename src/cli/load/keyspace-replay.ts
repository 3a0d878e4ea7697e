/**
 * Commands of an append-only file on their way into one keyspace. Those that gather while a batch is under way are the
 * next batch. It goes in waves (command-waves.ts) when these are few, and otherwise in scripts (command-scripts.ts).
 */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import type { FailoverChannel } from "../../client/failover-channel.js";
import { requestOf } from "../../client/request.js";
import type { Bytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { ExitError } from "../failure.js";
import { RETRY_AFTER_MS } from "./command-channel.js";
import { CommandScripts, firstScriptOf } from "./command-scripts.js";
import { type DueCommand, sizeBytesOf, wavesOf } from "./command-waves.js";
import type { BadLine } from "./formats/records.js";

const BATCH_COMMANDS_MAX = 1_024;
const BATCH_BYTES_MAX = 16 * 1024 * 1024;
/** So few take no longer than a script, for which a node may have to fetch every key. */
const WAVES_MAX = 8;
/** Of a batch. Where commands keep failing, more scripts would be sent in vain. */
const SHORT_SCRIPTS_MAX = 4;
/** After a script that did nothing. It may have written too much: each `APPEND` counts its whole string. */
const SHORTER_BY = 4;
/** For tidying up after a failure: the cluster has been waited for already. */
const LAST_TRY_MS = 1_000;

export interface KeyspaceReplayOptions {
  readonly timeoutMs: number;
  readonly onBad: (bad: BadLine) => void;
  /** After a failure, for each command that may not have been carried out. */
  readonly onUnconfirmed: (command: DueCommand) => void;
}

export class KeyspaceReplay {
  readonly #channel: FailoverChannel;
  readonly #options: KeyspaceReplayOptions;
  readonly #scripts: CommandScripts;
  #waiting: DueCommand[] = [];
  #waitingBytes = 0;
  #draining: Promise<void> | undefined;
  #count = 0;
  #failure: ExitError | undefined;

  constructor(channel: FailoverChannel, options: KeyspaceReplayOptions) {
    this.#channel = channel;
    this.#options = options;
    this.#scripts = new CommandScripts(channel, options.timeoutMs);
  }

  /** Commands that were carried out. */
  get count(): number {
    return this.#count;
  }

  /** Which command may not have been carried out, and why. Nothing is sent from then on. */
  get failure(): ExitError | undefined {
    return this.#failure;
  }

  get hasRoom(): boolean {
    return this.#waiting.length < BATCH_COMMANDS_MAX && this.#waitingBytes < BATCH_BYTES_MAX;
  }

  add(command: DueCommand): void {
    this.#waiting.push(command);
    this.#waitingBytes += sizeBytesOf(command);
    this.#draining ??= this.#drain();
  }

  /** Resolves when nothing waits or is under way. */
  async idle(): Promise<void> {
    await this.#draining;
  }

  async close(): Promise<void> {
    await this.#scripts.close(this.#failure === undefined ? this.#options.timeoutMs : LAST_TRY_MS);
    await this.#channel.close();
  }

  async #drain(): Promise<void> {
    // The reader hands on what it has first.
    await nextTurn();
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      this.#waitingBytes = 0;
      await this.#sendInWaves(await this.#sendInScripts(batch));
      if (this.#failure !== undefined) for (const command of batch) this.#options.onUnconfirmed(command);
    }
    this.#draining = undefined;
  }

  /** Resolves with the commands that are left for waves. */
  async #sendInScripts(batch: readonly DueCommand[]): Promise<readonly DueCommand[]> {
    let rest = batch;
    let shortScripts = 0;
    let commandsMax = batch.length;
    while (
      this.#failure === undefined &&
      shortScripts < SHORT_SCRIPTS_MAX &&
      wavesOf(rest).length > WAVES_MAX
    ) {
      const commands = firstScriptOf(rest.slice(0, commandsMax));
      const done = commands.length === 0 ? 0 : await this.#sendScript(commands);
      rest = rest.slice(done);
      if (done > 0 && done === commands.length) continue;
      if (done < commands.length) shortScripts += 1;
      if (done === 0 && commands.length > 0)
        commandsMax = Math.max(WAVES_MAX, Math.ceil(commands.length / SHORTER_BY));
      // It has failed in the script, or is too large for one.
      await this.#sendInWaves(rest.slice(0, 1));
      rest = rest.slice(1);
    }
    return rest;
  }

  /** Resolves with how many of the first commands were carried out. */
  async #sendScript(commands: readonly DueCommand[]): Promise<number> {
    try {
      const done = await this.#scripts.run(commands);
      this.#count += done;
      return done;
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      this.#stopAt(commands[0], error);
      return 0;
    }
  }

  async #sendInWaves(commands: readonly DueCommand[]): Promise<void> {
    for (const wave of wavesOf(commands)) {
      if (this.#failure !== undefined) return;
      await Promise.all(wave.map((command) => this.#send(command)));
    }
  }

  async #send(command: DueCommand): Promise<void> {
    const deadlineMs = performance.now() + this.#options.timeoutMs;
    for (;;) {
      try {
        await requestOf(this.#channel, command.words);
        this.#count += 1;
        return;
      } catch (error) {
        if (!(error instanceof MinikeyError)) throw error;
        if (error.outcome === "unknown" || (error.retryable && performance.now() >= deadlineMs)) {
          this.#stopAt(command, error);
          return;
        }
        if (!error.retryable) {
          this.#options.onBad({
            line: command.line,
            column: 0,
            reason: error.message,
            key: firstKeyOf(command),
          });
          return;
        }
      }
      await sleep(RETRY_AFTER_MS);
    }
  }

  #stopAt({ line }: DueCommand, { message }: MinikeyError): void {
    this.#failure ??= new ExitError(`stopped at command ${line}: ${message}`);
  }
}

/** Undefined for a command without keys, or whose keys have no fixed place. */
function firstKeyOf({ spec, words }: DueCommand): Bytes | undefined {
  const { first, behind } = spec.keys;
  return first > 0 && behind === undefined ? words.at(first) : undefined;
}
