/**
 * Lines that were written before the answer to a `SELECT` was seen count on it. When it is refused, they must not be carried
 * out in the keyspace before it. psql treats a script's failed `\connect` so; redis-cli goes on in the old database.
 */
import { MinikeyError } from "../../core/errors.js";
import type { ShellResult } from "./result.js";
import type { Shell } from "./shell.js";
import { splitName, splitWords } from "./words.js";

/** `USE` is no command, but whoever writes it means another keyspace. */
const SELECTING: ReadonlySet<string> = new Set(["SELECT", "RESET", "USE"]);

/** They touch no keys. A script may make the missing keyspace with them, or log in, and select again. */
const WITHOUT_KEYSPACE: ReadonlySet<string> = new Set([
  ..."EXIT QUIT HELP ? AUTH HELLO PING ECHO KEYSPACE ACL CONFIG CONSISTENCY INFO".split(" "),
  // A block that is not begun would be carried out from a SELECT in it on.
  ..."MULTI EXEC DISCARD".split(" "),
  "",
]);

/** In upper case and without its quotes; empty for an empty line. */
function commandOf(line: string): string {
  const split = splitWords(line);
  if (split.kind === "unbalanced") return splitName(line).name;
  return split.words.at(0)?.toString().toUpperCase() ?? "";
}

export const isSelect = (line: string): boolean => SELECTING.has(commandOf(line));

export const needsKeyspace = (line: string): boolean =>
  !isSelect(line) && !WITHOUT_KEYSPACE.has(commandOf(line));

export function isRefusedSelect(line: string, result: ShellResult): boolean {
  return result.kind === "reply" && result.reply instanceof MinikeyError && isSelect(line);
}

/** Carries out the lines of a script: behind a refused `SELECT`, none that needs a keyspace until one is selected. */
export class SelectGuard {
  readonly #shell: Shell;
  #lines = 0;
  /** The number of the line that has left the script without a keyspace, from 1. */
  #refusedLine: number | undefined;

  constructor(shell: Shell) {
    this.#shell = shell;
  }

  async execute(line: string): Promise<ShellResult> {
    this.#lines += 1;
    if (this.#refusedLine !== undefined) {
      if (needsKeyspace(line)) return withoutKeyspace(`line ${this.#refusedLine}`);
      if (isSelect(line)) this.#refusedLine = undefined;
    }
    const result = await this.#shell.execute(line);
    if (isRefusedSelect(line, result)) this.#refusedLine = this.#lines;
    return result;
  }
}

export function withoutKeyspace(refusedLine: string): ShellResult {
  const message = `not carried out: ${refusedLine} failed to select a keyspace; a SELECT that succeeds ends that`;
  return { kind: "reply", reply: new MinikeyError("BAD_REQUEST", message) };
}
