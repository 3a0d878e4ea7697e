/** Requests that no command of the table answers. Source: Redis 7.0, `server.c` (`processCommand`). */
import type { Args } from "../../commands/types.js";
import { MinikeyError } from "../../core/errors.js";
import type { ConnectionHost } from "./connection-host.js";
import { unsupportedCommand } from "./unsupported-commands.js";

/** Redis names the command up to here, and as much of its arguments. */
const SHOWN_MAX = 128;

/** A client is disconnected for its replies: `isSlow`, as it does not read them. */
export function logDropped(
  { logger, limits }: Pick<ConnectionHost, "logger" | "limits">,
  client: string,
  unsentBytes: number,
  isSlow: boolean,
): void {
  const problem = isSlow
    ? "disconnected a client that does not read its replies"
    : "disconnected a client that asked for more at once than may wait to be sent";
  logger.warn(problem, { client, unsentBytes, unsentBytesMax: limits.outputBytesMax });
}

export function logEvicted(
  { logger, outputBudget }: Pick<ConnectionHost, "logger" | "outputBudget">,
  client: string,
  unsentBytes: number,
): void {
  const problem = "disconnected the client with most unread, as all together have too much";
  logger.warn(problem, { client, unsentBytes, allUnsentBytesMax: outputBudget.bytesMax });
}

export function logFailed({ logger }: Pick<ConnectionHost, "logger">, client: string, error: Error): void {
  logger.debug("client connection failed", { client, error: error.message });
}

export function logCrossProtocol({ logger }: Pick<ConnectionHost, "logger">, client: string): void {
  logger.warn("a web browser may be attacking: closed the connection", { client });
}

/** Says why there is no such command, or names what was sent, like Redis. */
export function unknownCommand(args: Args): MinikeyError {
  const refusal = unsupportedCommand(args);
  if (refusal !== undefined) return refusal;
  let shown = "";
  for (let i = 1; i < args.count && shown.length < SHOWN_MAX; i += 1) {
    shown += `'${shownArg(args, i, SHOWN_MAX - shown.length)}' `;
  }
  const name = shownArg(args, 0, SHOWN_MAX);
  return new MinikeyError("UNKNOWN_COMMAND", `unknown command '${name}', with args beginning with: ${shown}`);
}

/** Up to the first zero byte, as C prints it. */
function shownArg(args: Args, i: number, lengthMax: number): string {
  const start = args.start(i);
  const text = args.bytes.utf8Slice(start, Math.min(args.end(i), start + lengthMax));
  const zero = text.indexOf("\0");
  return zero === -1 ? text : text.slice(0, zero);
}

export const tooMuchAtOnce = (): MinikeyError =>
  new MinikeyError("OVERLOADED", "more was asked for at once than may wait to be taken");

/**
 * A web page can make a browser send an HTTP request here, with commands in its body. Its first words are no
 * commands, and the connection is closed before it comes to the others.
 */
export function isCrossProtocolRequest(args: Args): boolean {
  const length = args.lengthBytes(0);
  if (length !== 4 && length !== 5) return false;
  const word = args.key(0).toLowerCase();
  return word === "post" || word === "host:";
}
