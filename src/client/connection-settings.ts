/**
 * What a node keeps for a connection, and the commands by which a caller changes it. A client outlives its connections, so
 * it keeps the settings too, and gives them to each new one.
 */
import { textOf } from "./command-kinds.js";
import type { Password } from "./login.js";
import { type Argument, READ_LEVELS, type ReadLevel, WRITE_LEVELS, type WriteLevel } from "./wire.js";

export interface ConnectionSettings {
  readonly username?: string | undefined;
  /** Bytes where a caller's own `AUTH` gave them. */
  readonly password?: Password | Uint8Array | undefined;
  /** A keyspace's number or name; absent for the default. */
  readonly keyspace?: string | number | undefined;
  readonly protocol: 2 | 3;
  /** Of calls that name no level; absent for the keyspace's default. */
  readonly readLevel?: ReadLevel | undefined;
  readonly writeLevel?: WriteLevel | undefined;
}

export const changesConnection = (args: readonly Argument[]): boolean =>
  /^(?:select|auth|hello|consistency|reset|quit)$/i.test(String(args[0]));

export const endsConnection = (args: readonly Argument[]): boolean => /^quit$/i.test(String(args[0]));

/** With arguments it is the node's to refuse. */
export const isReset = (args: readonly Argument[]): boolean =>
  args.length === 1 && /^reset$/i.test(String(args[0]));

/** Whether the command may give the login, the keyspace or the protocol that a new connection begins with. */
export const setsHandshake = (args: readonly Argument[]): boolean =>
  args.length > 1 && /^(?:select|auth|hello)$/i.test(String(args[0]));

export const setsLevel = (args: readonly Argument[]): boolean =>
  args.length === 3 && wordAt(args, 0) === "consistency";

export const asksForResp2 = (args: readonly Argument[]): boolean =>
  /^hello$/i.test(String(args[0])) && wordAt(args, 1) === "2";

/** The settings once the node has accepted `args`. */
export function settingsAfter(args: readonly Argument[], before: ConnectionSettings): ConnectionSettings {
  switch (wordAt(args, 0)) {
    case "select":
      return { ...before, keyspace: textOf(args[1]) };
    case "auth":
      return { ...before, ...loginOf(args.length === 2 ? "default" : args[1], args[args.length - 1]) };
    case "hello":
      return afterHello(args, before);
    case "consistency":
      return setsLevel(args) ? withLevel(before, wordAt(args, 1), wordAt(args, 2)) : before;
    default:
      return before;
  }
}

/** `HELLO [version [AUTH user password] [SETNAME name]]` */
function afterHello(args: readonly Argument[], before: ConnectionSettings): ConnectionSettings {
  if (args.length === 1) return before;
  let login: Pick<ConnectionSettings, "username" | "password"> = {};
  for (let i = 2; i < args.length; i += 2) {
    if (wordAt(args, i) !== "auth" || i + 2 >= args.length) continue;
    login = loginOf(args[i + 1], args[i + 2]);
    i += 1;
  }
  return { ...before, ...login, protocol: asksForResp2(args) ? 2 : 3 };
}

function withLevel(before: ConnectionSettings, direction: string, word: string): ConnectionSettings {
  return direction === "read"
    ? { ...before, readLevel: READ_LEVELS.find((level) => level === word) }
    : { ...before, writeLevel: WRITE_LEVELS.find((level) => level === word) };
}

const loginOf = (user: Argument, password: Argument) => ({
  username: textOf(user),
  password: typeof password === "object" ? password : String(password),
});

const wordAt = (args: readonly Argument[], i: number): string => textOf(args[i] ?? "").toLowerCase();
