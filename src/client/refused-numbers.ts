/**
 * Names the option behind a refused number. A node sees only the arguments of a command, and answers `syntax error`.
 *
 * The node stays the judge, and its code stays: programs match on codes, and pass what is no whole number but is taken, such
 * as digits in a text.
 */
import { inspect } from "node:util";
import { isUint8Array } from "node:util/types";
import { MinikeyError } from "../core/errors.js";

/** An option whose value went into the command. */
export interface NumberOption {
  readonly name: string;
  readonly given: unknown;
}

/** As Redis reads one: no plus, no leading zero, no exponent. */
const WHOLE_NUMBER = /^(?:0|-?[1-9]\d*)$/;

/** `error` in the words of the first option that explains it; itself when none does. */
export function nameRefusedNumber(error: unknown, options: readonly NumberOption[]): unknown {
  if (!(error instanceof MinikeyError)) return error;
  for (const option of options) {
    const problem = problemOf(error, option);
    if (problem === undefined) continue;
    return new MinikeyError(error.code, `${option.name}: ${problem}`, {
      outcome: error.outcome,
      cause: error,
    });
  }
  return error;
}

function problemOf({ code, message }: MinikeyError, { name, given }: NumberOption): string | undefined {
  const shown = inspect(given);
  // Its code differs between a connection and a node in this thread.
  if (name === "ttlMs" && message.startsWith("invalid expire time")) return `${shown} is out of range`;
  const notWhole = `expected a whole number, got ${shown}`;
  if (!isSendable(given)) return code === "BAD_REQUEST" || code === "NOT_AN_INTEGER" ? notWhole : undefined;
  if (name === "pageSize" && code === "SYNTAX" && Number(given) < 1)
    return `expected more than 0, got ${shown}`;
  if (code !== "NOT_AN_INTEGER") return undefined;
  if (Math.abs(Number(given)) > Number.MAX_SAFE_INTEGER && Number.isFinite(Number(given))) {
    return `${shown} is out of range`;
  }
  return WHOLE_NUMBER.test(String(given)) ? undefined : notWhole;
}

const isSendable = (given: unknown): given is number | bigint | string | Uint8Array =>
  typeof given === "number" || typeof given === "bigint" || typeof given === "string" || isUint8Array(given);
