/** Redis's error texts, each in one place. Source: Redis 7.0, `server.c` (`createSharedObjects`) and the commands. */
import { MinikeyError } from "../core/errors.js";

export const syntaxError = (): MinikeyError => new MinikeyError("SYNTAX", "syntax error");

export const notAnInteger = (): MinikeyError =>
  new MinikeyError("NOT_AN_INTEGER", "value is not an integer or out of range");

export const notAFloat = (): MinikeyError => new MinikeyError("NOT_A_FLOAT", "value is not a valid float");

export const wrongType = (): MinikeyError =>
  new MinikeyError("WRONG_TYPE", "Operation against a key holding the wrong kind of value");

export const noSuchKey = (): MinikeyError => new MinikeyError("NOT_FOUND", "no such key");

/** `fullName` in lower case, a subcommand as `client|setname`. */
export const wrongArity = (fullName: string): MinikeyError =>
  new MinikeyError("WRONG_ARITY", `wrong number of arguments for '${fullName}' command`);

/** Of a subcommand whose arguments are not as many as its arity says. A script is told that in other words. */
export class SubcommandArityError extends MinikeyError {
  constructor(container: string, word: string) {
    super("WRONG_ARITY", wrongArity(`${container}|${word}`.toLowerCase()).message);
  }
}

/** Redis names a subcommand up to here. */
const SHOWN_MAX = 128;

/** The subcommand `word` of `container` does not exist. */
export function unknownSubcommand(container: string, word: string): MinikeyError {
  const shown = word.slice(0, SHOWN_MAX);
  return new MinikeyError("UNKNOWN_COMMAND", `unknown subcommand '${shown}'. Try ${container} HELP.`);
}

export function tooManyArguments(container: string, word: string): MinikeyError {
  const shown = word.slice(0, SHOWN_MAX);
  const problem = `unknown subcommand or wrong number of arguments for '${shown}'`;
  return new MinikeyError("WRONG_ARITY", `${problem}. Try ${container} HELP.`);
}

export const invalidExpireTime = (commandName: string): MinikeyError =>
  new MinikeyError("OUT_OF_RANGE", `invalid expire time in '${commandName.toLowerCase()}' command`);

export const valueTooLarge = (sizeBytes: number, limitBytes: number): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    `value of ${sizeBytes} bytes is larger than the limit of ${limitBytes} bytes`,
  );

/** What another node has answered for a partition is no answer to what it was asked. */
export const malformedAnswer = (): MinikeyError =>
  new MinikeyError("PROTOCOL", "another node's answer cannot be read");

/** What Redis has and MinikeyDB has not: refused with the reason, which docs/redis-compatibility.md lists too. */
export const unsupported = (what: string, why: string): MinikeyError =>
  new MinikeyError("UNSUPPORTED", `${what} is not supported: ${why}`);
