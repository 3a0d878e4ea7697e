/**
 * The shell at a terminal: prompt, history, Tab. Ctrl-C drops all that was typed and not yet begun, and stops waiting
 * for an answer; Ctrl-D leaves.
 */
import { createInterface, type Interface } from "node:readline/promises";
import type { Readable, Writable } from "node:stream";
import { MinikeyError } from "../../core/errors.js";
import { complete } from "./complete.js";
import { type History, isSecret } from "./history.js";
import { writeOutput } from "./output.js";
import { isRefusedSelect, isSelect, needsKeyspace, withoutKeyspace } from "./refused-select.js";
import { print, type ShellResult } from "./result.js";
import type { Shell } from "./shell.js";

export interface InteractiveOptions {
  readonly input: Readable;
  readonly output: Writable;
  readonly json: boolean;
  readonly history: History;
}

/** Returns when the user leaves. */
export async function runInteractive(shell: Shell, options: InteractiveOptions): Promise<void> {
  const past = await options.history.load();
  const terminal = createInterface({
    input: options.input,
    output: options.output,
    terminal: true,
    history: past.toReversed(),
    historySize: 1_000,
    removeHistoryDuplicates: true,
    completer: (line: string) => completeOrNothing(shell, line),
  });
  // It is told of each line that is kept, and may take it out again.
  terminal.on("history", (lines) => {
    if (isSecret(lines[0] ?? "")) lines.shift();
  });
  await new LineLoop(shell, terminal, options).run();
}

/** A completion that fails (no node answers) completes nothing: Tab is no place for errors. */
async function completeOrNothing(shell: Shell, line: string): Promise<[string[], string]> {
  try {
    return await complete(shell, line);
  } catch (error) {
    if (error instanceof MinikeyError) return [[], line];
    throw error;
  }
}

class LineLoop {
  readonly #shell: Shell;
  readonly #terminal: Interface;
  readonly #options: InteractiveOptions;
  /** Lines that were pasted or typed while a command was on its way. */
  readonly #waiting: string[] = [];
  /** Lines were dropped behind a refused `SELECT`. The rest of a long paste comes later, and looks like typing. */
  #isWithoutKeyspace = false;
  #isBusy = false;
  #isClosed = false;
  #interrupt: (() => void) | undefined;
  #finish: () => void = () => {};
  #fail: (error: unknown) => void = () => {};

  constructor(shell: Shell, terminal: Interface, options: InteractiveOptions) {
    this.#shell = shell;
    this.#terminal = terminal;
    this.#options = options;
  }

  run(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#finish = resolve;
      this.#fail = reject;
      this.#terminal.on("line", (line) => {
        this.#waiting.push(line);
        this.#next();
      });
      this.#terminal.on("SIGINT", () => this.#onInterrupt());
      this.#terminal.on("close", () => {
        this.#isClosed = true;
        this.#next();
      });
      this.#prompt();
    });
  }

  /** Starts the next waiting line, or ends when there is none and the input has ended. */
  #next(): void {
    if (this.#isBusy) return;
    const line = this.#waiting.shift();
    if (line !== undefined) {
      this.#isBusy = true;
      this.#runLine(line).then(() => this.#onLineDone(), this.#fail);
    } else if (this.#isClosed) {
      this.#finish();
    } else {
      this.#prompt();
    }
  }

  #onLineDone(): void {
    this.#isBusy = false;
    this.#next();
  }

  async #runLine(line: string): Promise<void> {
    const interrupted = new Promise<"interrupted">((resolve) => {
      this.#interrupt = (): void => resolve("interrupted");
    });
    const done = Promise.all([this.#execute(line), this.#options.history.add(line)]);
    const result = await Promise.race([done.then(([answer]) => answer), interrupted]);
    this.#interrupt = undefined;
    if (result === "interrupted") {
      this.#shell.giveUp();
      this.#print("(no longer waiting: the command may or may not have been carried out)");
    } else {
      await this.#show(result);
      if (isRefusedSelect(line, result)) this.#dropWaiting();
      else if (isSelect(line)) this.#isWithoutKeyspace = false;
    }
  }

  async #execute(line: string): Promise<ShellResult> {
    if (this.#isWithoutKeyspace && needsKeyspace(line)) return withoutKeyspace("a pasted line");
    return await this.#shell.execute(line);
  }

  #dropWaiting(): void {
    if (this.#waiting.length === 0) return;
    this.#waiting.length = 0;
    this.#isWithoutKeyspace = true;
    this.#print("(the lines behind it are dropped: they were meant for another keyspace)");
  }

  async #show(result: ShellResult): Promise<void> {
    const { out } = print(result, { to: "terminal", json: this.#options.json });
    if (out !== undefined) await writeOutput(this.#options.output, out);
    if (result.kind !== "exit") return;
    this.#waiting.length = 0;
    this.#isClosed = true;
    this.#terminal.close();
  }

  #onInterrupt(): void {
    // They may count on the command before them.
    this.#waiting.length = 0;
    this.#terminal.write(null, { ctrl: true, name: "e" });
    this.#print("^C");
    if (this.#terminal.line !== "") this.#terminal.write(null, { ctrl: true, name: "u" });
    if (this.#isBusy) this.#interrupt?.();
    else this.#prompt();
  }

  #prompt(): void {
    const keyspace = this.#shell.keyspace;
    this.#terminal.setPrompt(keyspace === undefined ? "> " : `${keyspace}> `);
    this.#terminal.prompt();
  }

  #print(text: string): void {
    this.#options.output.write(`${text}\n`);
  }
}
