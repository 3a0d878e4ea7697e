/**
 * The shell without its terminal: one line in, what to print out.
 *
 * What a user sets on the connection (keyspace, consistency) is the shell's, not the socket's, so it survives
 * the node that the shell was connected to.
 */

import type { ConnectOptions } from "../../client/connect.js";
import { requestOf } from "../../client/request.js";
import { expectArray, expectText } from "../../client/values.js";
import {
  type Argument,
  type Channel,
  READ_LEVELS,
  type ReadLevel,
  type WireReply,
  WRITE_LEVELS,
  type WriteLevel,
} from "../../client/wire.js";
import { wrongArity } from "../../commands/errors.js";
import { OK, Status } from "../../commands/reply.js";
import {
  answerInRefusedBlock,
  answerTransactionCommand,
  type Sender,
} from "../../commands/transactions/refused-transaction.js";
import { makeArgs } from "../../commands/types.js";
import { asBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { Endpoints, Login } from "../endpoints.js";
import { allKeys } from "./all-keys.js";
import { type Asked, askedBy } from "./asked-keys.js";
import { type GuardedReply, guardedRequest, replyOf } from "./guarded-requests.js";
import { helpText } from "./help.js";
import { runCompute, runGet, runQuery } from "./lookups.js";
import { ReplicaReport, type ReplicaState } from "./replica-report.js";
import type { Answer, ReplicaAnswers, ShellResult } from "./result.js";
import { ServerWatch } from "./server-watch.js";
import { singleKeyOf } from "./single-key.js";
import { splitName, splitWords } from "./words.js";

export interface ShellOptions {
  readonly endpoints: Endpoints;
  /** One line a replica for commands with one key. */
  readonly verbose: boolean;
  readonly timeoutMs: number;
  /** Watch the servers, and say when answers are in doubt; `k` undefined for what the keyspace can lose. */
  readonly watch?: { readonly k: number | undefined };
}

const COMPLETION_TIMEOUT_MS = 1_000;
const RESET = new Status("RESET");
const NOTHING: ShellResult = { kind: "nothing" };
/** Of lines that ask no node. */
const OWN_NAMES: ReadonlySet<string> = new Set(["", "EXIT", "QUIT", "HELP", "?"]);

/** From here on a node may also be silent for so long: what it is asked for takes its time. */
const LONG_TIMEOUT_MS = 10_000;

const connectionOf = (timeoutMs: number, keyspace: string | undefined): ConnectOptions => ({
  timeoutMs,
  ...(timeoutMs < LONG_TIMEOUT_MS ? {} : { stallMs: timeoutMs }),
  ...(keyspace === undefined ? {} : { keyspace }),
});

/** For the prompt: none for the default. */
const nameOf = (keyspace: string | undefined): string | undefined =>
  keyspace === "0" || keyspace === "default" ? undefined : keyspace;

/** Of `AUTH [user] password` and `HELLO 3 AUTH user password`; undefined when there is none, or it is not whole. */
function loginIn([name, ...args]: readonly string[]): Login | undefined {
  if (name.toUpperCase() === "HELLO") {
    const at = args.findIndex((word, i) => i > 0 && word.toUpperCase() === "AUTH");
    return at < 0 || at + 2 >= args.length ? undefined : { username: args[at + 1], password: args[at + 2] };
  }
  if (args.length === 0 || args.length > 2) return undefined;
  const [username, password] = args.length === 1 ? ["default", args[0]] : args;
  return { username, password };
}

/** The answer stands also when nobody can say what the replicas have. */
async function withReplicas(
  access: ReplicaAnswers["access"],
  answering: Promise<Answer>,
  asked: Promise<readonly ReplicaState[]>,
): Promise<ShellResult> {
  const [answer, replicas] = await Promise.all([answering, asked.catch(toMinikeyError)]);
  if (!(replicas instanceof MinikeyError)) {
    return replicas.length === 0 ? answer : { kind: "replicas", answer, access, replicas };
  }
  const warning = `minikey: cannot ask the replicas: ${replicas.message}`;
  return { ...answer, warning: answer.warning === undefined ? warning : `${answer.warning}\n${warning}` };
}

function toMinikeyError(error: unknown): MinikeyError {
  if (error instanceof MinikeyError) return error;
  throw error;
}

export class Shell {
  readonly #options: ShellOptions;
  readonly #sender: Sender = { isInRefusedBlock: false };
  /** With the login of the last `AUTH`. */
  #endpoints: Endpoints;
  #channel: Channel;
  #keyspace: string | undefined;
  #readLevel: ReadLevel | undefined;
  #writeLevel: WriteLevel | undefined;
  #replicas: ReplicaReport;
  #watch: ServerWatch | undefined;
  /** Commands that nobody waited for. */
  #givenUp = 0;

  private constructor(options: ShellOptions, channel: Channel) {
    this.#options = options;
    this.#endpoints = options.endpoints;
    this.#channel = channel;
    this.#keyspace = nameOf(options.endpoints.keyspace);
    this.#replicas = new ReplicaReport(this.#endpoints, this.#keyspace);
  }

  /** Fails with one line when no node answers. */
  static async open(options: ShellOptions): Promise<Shell> {
    const { endpoints, timeoutMs } = options;
    const channel = await endpoints.openReady(connectionOf(timeoutMs, endpoints.keyspace));
    const shell = new Shell(options, channel);
    try {
      shell.#watch = await shell.#openWatch(endpoints, endpoints.keyspace);
      return shell;
    } catch (error) {
      await shell.close();
      throw error;
    }
  }

  /** The servers that are watched; undefined when none are. */
  get watch(): ServerWatch | undefined {
    return this.#watch;
  }

  /** How it reaches the cluster now. */
  get endpoints(): Endpoints {
    return this.#endpoints;
  }

  /** The keyspace selected, for the prompt; undefined for the default. */
  get keyspace(): string | undefined {
    return this.#keyspace;
  }

  /** Carries one line out. Errors of commands are replies; nothing is thrown for what a user may type. */
  async execute(line: string): Promise<ShellResult> {
    try {
      const { name, rest } = splitName(line);
      const refusal = this.#answerAboutTransaction(name, line);
      if (refusal !== undefined) return { kind: "reply", reply: refusal };
      if (name === "QUERY") return await runQuery(this.#ask, rest);
      if (name === "COMPUTE") return await runCompute(this.#ask, rest);
      return await this.#executeWords(line);
    } catch (error) {
      if (error instanceof MinikeyError) return { kind: "reply", reply: error };
      throw error;
    }
  }

  /** Nobody waits for the command under way any more: it asks for nothing else, and changes no keyspace or login. */
  giveUp(): void {
    this.#givenUp += 1;
  }

  /** Up to `limit` key names with this prefix, in order. */
  async keysWithPrefix(prefix: string, limit: number): Promise<string[]> {
    const args = ["KV.LIST", prefix, "", limit];
    const [keys] = expectArray(await requestOf(this.#channel, args, { timeoutMs: COMPLETION_TIMEOUT_MS }));
    return expectArray(keys).map((key) => expectText(key));
  }

  /** JSON text of what is at a path of QUERY; undefined when nothing is, or no document. */
  async documentAt(path: string): Promise<string | undefined> {
    const words = ["KV.QUERY", path];
    const reply = await replyOf(this.#channel, words, { timeoutMs: COMPLETION_TIMEOUT_MS });
    if (reply instanceof MinikeyError) return undefined;
    const [, , type, value] = expectArray(reply);
    return expectText(type) === "json" ? expectText(value) : undefined;
  }

  async close(): Promise<void> {
    await Promise.all([this.#channel.close(), this.#replicas.close(), this.#watch?.close()]);
  }

  readonly #ask = (words: readonly Argument[], asked: Asked): Promise<GuardedReply> =>
    guardedRequest(this.#channel, this.#watch, words, asked, {
      readLevel: this.#readLevel,
      writeLevel: this.#writeLevel,
      timeoutMs: this.#options.timeoutMs,
    });

  /** Undefined for a line that is carried out. */
  #answerAboutTransaction(name: string, line: string): WireReply | undefined {
    if (OWN_NAMES.has(name)) return undefined;
    const split = splitWords(line);
    const args = makeArgs(split.kind === "unbalanced" ? [name] : split.words.map(asBytes));
    const answer = this.#sender.isInRefusedBlock ? answerInRefusedBlock : answerTransactionCommand;
    const reply = answer(this.#sender, args);
    return reply === undefined || reply instanceof MinikeyError ? reply : OK;
  }

  async #executeWords(line: string): Promise<ShellResult> {
    const split = splitWords(line);
    if (split.kind === "unbalanced") {
      throw new MinikeyError("SYNTAX", `unbalanced quotes in the word at column ${split.column}`);
    }
    const { words } = split;
    if (words.length === 0) return NOTHING;
    // Without its quotes, as a node reads it.
    const name = words[0].toString().toUpperCase();
    switch (name) {
      case "EXIT":
      case "QUIT":
        return { kind: "exit" };
      case "HELP":
      case "?":
        return { kind: "text", text: helpText(words[1]?.toString()) };
      case "SELECT":
        return { kind: "reply", reply: await this.#select(words) };
      case "RESET":
        return { kind: "reply", reply: await this.#reset(words) };
      case "AUTH":
      case "HELLO":
        return await this.#greet(name, words);
      default:
        return await this.#send(name, words);
    }
  }

  async #send(name: string, words: readonly Buffer[]): Promise<ShellResult> {
    const key = this.#options.verbose ? singleKeyOf(words) : undefined;
    if (key?.access === "read") {
      return await withReplicas(
        "read",
        this.#answer(name, words),
        this.#replicas.ofRead(this.#channel, key.key, words),
      );
    }
    const answer = await this.#answer(name, words);
    if (key === undefined || (answer.kind === "reply" && answer.reply instanceof MinikeyError)) return answer;
    const states = this.#replicas.afterWrite(this.#channel, key.key);
    const isDelete = name === "DEL" || name === "DELETE" || name === "UNLINK";
    return await withReplicas(isDelete ? "delete" : "write", Promise.resolve(answer), states);
  }

  async #answer(name: string, words: readonly Buffer[]): Promise<Answer> {
    if (name === "GET" && words.length === 2) return await runGet(this.#ask, words[1]);
    const { reply, warning } = await this.#answerTo(name, words);
    if (reply instanceof MinikeyError) return { kind: "reply", reply, warning };
    if (name === "CONSISTENCY") this.#noteLevel(words);
    return { kind: "reply", reply, warning };
  }

  async #answerTo(name: string, words: readonly Buffer[]): Promise<GuardedReply> {
    const asked = askedBy(words);
    if (name !== "KEYS" || words.length !== 2) return await this.#ask(words, asked);
    const command = this.#givenUp;
    return await allKeys(
      (page) => this.#ask(page, asked),
      words[1],
      () => command !== this.#givenUp,
    );
  }

  /** `CONSISTENCY READ stale` was accepted: it holds from now on, on whatever node. */
  #noteLevel(words: readonly Buffer[]): void {
    const [, direction, level] = words.map((word) => word.toString().toLowerCase());
    if (level === undefined) return;
    if (direction === "read") {
      this.#readLevel = READ_LEVELS.find((one) => one === level);
    } else if (direction === "write") {
      this.#writeLevel = WRITE_LEVELS.find((one) => one === level);
    }
  }

  async #select(words: readonly Buffer[]): Promise<WireReply> {
    if (words.length !== 2) throw wrongArity("select");
    await this.#switchTo(words[1].toString());
    return OK;
  }

  /** The login holds from now on, on whatever node; when it is refused, everything stays as it was. */
  async #greet(name: string, words: readonly Buffer[]): Promise<ShellResult> {
    const login = loginIn(words.map(String));
    if (login !== undefined) await this.#switchTo(this.#keyspace, this.#endpoints.withLogin(login));
    if (login !== undefined && name === "AUTH") return { kind: "reply", reply: OK };
    return await this.#send(name, words);
  }

  async #reset(words: readonly Buffer[]): Promise<WireReply> {
    if (words.length !== 1) throw wrongArity("reset");
    await this.#switchTo(undefined, this.#options.endpoints);
    this.#sender.isInRefusedBlock = false;
    this.#readLevel = undefined;
    this.#writeLevel = undefined;
    return RESET;
  }

  /**
   * Moves to a channel of the keyspace. Throws and stays where it is when there is none, when the login is refused, or
   * when the command is given up meanwhile: the prompt has named the old keyspace by then.
   */
  async #switchTo(keyspace: string | undefined, endpoints = this.#endpoints): Promise<void> {
    const command = this.#givenUp;
    const channel = endpoints.open(connectionOf(this.#options.timeoutMs, keyspace));
    let watch: ServerWatch | undefined;
    try {
      await channel.ready();
      watch = await this.#openWatch(endpoints, keyspace);
      if (command !== this.#givenUp) throw new MinikeyError("STOPPING", "the command was given up");
    } catch (error) {
      await Promise.all([channel.close(), watch?.close()]);
      throw error;
    }
    // Nothing is waited for between the check and the move.
    const closed = this.close();
    this.#channel = channel;
    this.#endpoints = endpoints;
    this.#replicas = new ReplicaReport(endpoints, keyspace);
    this.#watch = watch;
    this.#keyspace = nameOf(keyspace);
    await closed;
  }

  async #openWatch(endpoints: Endpoints, keyspace: string | undefined): Promise<ServerWatch | undefined> {
    const { watch } = this.#options;
    return watch === undefined ? undefined : await ServerWatch.open({ endpoints, keyspace, k: watch.k });
  }
}
