/** PING, ECHO, HELLO, AUTH, SELECT, QUIT, RESET, TIME. Source: Redis 7.0, `networking.c`, `acl.c`, `db.c`. */
import { DEFAULT_USER } from "../../../access/users-document.js";
import { syntaxError, wrongArity } from "../../../commands/errors.js";
import { MapReply, OK, PONG, type Reply, Slice, Status } from "../../../commands/reply.js";
import { integerArg, isWord } from "../../../commands/spec.js";
import type { Args } from "../../../commands/types.js";
import { hostAndPort } from "../../../core/address.js";
import { type Bytes, copyBytes } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { parseInt64 } from "../../../core/int64.js";
import { KEYSPACES_MAX } from "../../../node/cluster/map/keyspace-room.js";
import { selectedKeyspace, selectNumber } from "../../../node/protocol/select-number.js";
import type { Session } from "../session.js";
import { isInSubscribedMode } from "../subscribed-mode.js";
import { describeClient } from "./client-list.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";

/** An argument sent back. */
function argReply(args: Args, i: number): Slice {
  return new Slice(args.bytes, args.start(i), args.end(i));
}

const ping: LocalHandler = (_services, client, args) => {
  if (args.count > 2) throw wrongArity("ping");
  if (isInSubscribedMode(client.session)) return ["pong", args.count === 1 ? "" : argReply(args, 1)];
  return args.count === 1 ? PONG : argReply(args, 1);
};

const echo: LocalHandler = (_services, _client, args) => argReply(args, 1);

// --- HELLO, AUTH ---

const wrongPassword = (): MinikeyError =>
  new MinikeyError("WRONG_PASSWORD", "invalid username-password pair or user is disabled.");

/** Why the client may not become the user `default`: from other machines nobody does without a password. */
const refusalOfDefault = (
  { remoteClients }: LocalServices,
  { remoteAddress }: Session,
): MinikeyError | undefined => remoteClients?.refusalOf(hostAndPort(remoteAddress)[0], true);

/** Rejects when the password is wrong; the connection is then who it was before. */
async function logIn(
  services: LocalServices,
  client: Client,
  { user, password, by }: { readonly user: string; readonly password: Bytes; readonly by: "AUTH" | "HELLO" },
): Promise<void> {
  const { access } = services;
  const { session } = client;
  const [machine] = hostAndPort(session.remoteAddress);
  const principal = await access.authenticate(user, password, machine);
  if (principal === undefined) {
    access.denials.add({
      reason: "auth",
      context: "toplevel",
      object: by,
      user,
      client: describeClient(services, client),
    });
    throw wrongPassword();
  }
  const refusal = user === DEFAULT_USER ? refusalOfDefault(services, session) : undefined;
  if (refusal !== undefined) throw refusal;
  session.principal = principal;
}

/** `AUTH [user] password` */
const auth: LocalHandler = (services, client, args) => {
  if (args.count > 3) throw syntaxError();
  const isOpen = services.access.accountOf(DEFAULT_USER)?.user.needsNoPassword === true;
  if (args.count === 2 && isOpen) {
    throw new MinikeyError(
      "BAD_REQUEST",
      "AUTH <password> called without any password configured for the default user. " +
        "Are you sure your configuration is correct?",
    );
  }
  const user = args.count === 2 ? DEFAULT_USER : args.text(1);
  const password = copyBytes(args.bytes, args.start(args.count - 1), args.end(args.count - 1));
  return logIn(services, client, { user, password, by: "AUTH" }).then(() => OK);
};

/** `HELLO [version [AUTH user password] [SETNAME name]]` */
const hello: LocalHandler = (services, client, args) => {
  const session = client.session;
  const version = args.count > 1 ? parseProtocol(args) : session.protocol;
  let credentials: { readonly user: string; readonly password: Bytes } | undefined;
  let name: string | undefined;
  for (let i = 2; i < args.count; i += 1) {
    if (isWord(args, i, "AUTH") && i + 2 < args.count) {
      const password = copyBytes(args.bytes, args.start(i + 2), args.end(i + 2));
      credentials = { user: args.text(i + 1), password };
      i += 2;
    } else if (isWord(args, i, "SETNAME") && i + 1 < args.count) {
      name = checkedName(args.text(i + 1));
      i += 1;
    } else throw new MinikeyError("SYNTAX", `Syntax error in HELLO option '${args.text(i)}'`);
  }
  const greet = (): Reply => {
    if ((session.principal ?? services.access.anonymous()) === undefined) throw helloWithoutLogin();
    session.name = name ?? session.name;
    session.protocol = version;
    return helloReply(services, session);
  };
  return credentials === undefined
    ? greet()
    : logIn(services, client, { ...credentials, by: "HELLO" }).then(greet);
};

const helloWithoutLogin = (): MinikeyError =>
  new MinikeyError(
    "NO_AUTH",
    "HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option " +
      "can be used to authenticate the client and select the RESP protocol version at the same time",
  );

function parseProtocol(args: Args): 2 | 3 {
  const version = parseInt64(args.bytes, args.start(1), args.end(1));
  if (version === undefined) {
    throw new MinikeyError("NOT_AN_INTEGER", "Protocol version is not an integer or out of range");
  }
  if (version === 2 || version === 3) return version;
  throw new MinikeyError("NO_PROTOCOL", "unsupported protocol version");
}

function helloReply(services: LocalServices, session: Session): Reply {
  return new MapReply([
    ["server", "minikeydb"],
    ["version", services.database.status().version],
    ["proto", session.protocol],
    ["id", session.id],
    ["mode", "cluster"],
    ["role", "master"],
    ["modules", []],
  ]);
}

/** Of what a client says of itself: `CLIENT LIST` has that of all clients in one text. */
const NAME_BYTES_MAX = 1_024;

/** Throws unless `name` can be shown in `CLIENT LIST`; an empty one takes the name away. */
export function checkedName(name: string, what = "Client names"): string {
  if (name.length > NAME_BYTES_MAX) {
    throw new MinikeyError("BAD_REQUEST", `${what} cannot be longer than ${NAME_BYTES_MAX} bytes.`);
  }
  if (!/^[!-~]*$/.test(name)) {
    throw new MinikeyError("BAD_REQUEST", `${what} cannot contain spaces, newlines or special characters.`);
  }
  return name;
}

// --- SELECT, QUIT, RESET, TIME ---

const INT32_MIN = -(2 ** 31);
const INT32_MAX = 2 ** 31 - 1;

const select: LocalHandler = (services, client, args) => {
  const number = Number(integerArg(args, 1));
  if (number < INT32_MIN || number > INT32_MAX) {
    throw new MinikeyError(
      "OUT_OF_RANGE",
      `value is out of range, value must between ${INT32_MIN} and ${INT32_MAX}`,
    );
  }
  const { context, transaction } = client.session;
  // A number may have got its keyspace since WATCH.
  transaction.noteKeyspace(selectedKeyspace(services.database, context));
  if (selectNumber(services.database, context, number)) return OK;
  if (number < 0 || number >= KEYSPACES_MAX) throw noSuchDatabase();
  return selectNew(services, client, number);
};

/** It may have just been made through another node. Clients go on in the old keyspace when they are refused. */
async function selectNew({ database }: LocalServices, client: Client, number: number): Promise<Reply> {
  try {
    await database.catchUpWithMap();
  } catch (error) {
    client.finish();
    throw error;
  }
  if (selectNumber(database, client.session.context, number)) return OK;
  throw noSuchDatabase();
}

const noSuchDatabase = (): MinikeyError => new MinikeyError("KEYSPACE_NOT_FOUND", "DB index is out of range");

/** The reply goes out before the connection ends. */
const quit: LocalHandler = (_services, client) => {
  client.finish();
  return OK;
};

const RESET = new Status("RESET");

const reset: LocalHandler = (services, client) => {
  client.session.reset();
  const refusal = refusalOfDefault(services, client.session);
  if (refusal === undefined) return RESET;
  client.finish();
  return refusal;
};

const time: LocalHandler = (services) => {
  const nowMs = services.database.nowMs();
  const seconds = Math.floor(nowMs / 1000);
  return [`${seconds}`, `${Math.floor((nowMs - seconds * 1000) * 1000)}`];
};

/** READONLY, READWRITE, ASKING: how clients of a Redis cluster ask a node for what it would send them elsewhere for. */
const accept: LocalHandler = () => OK;

export const CONNECTION_HANDLERS = {
  PING: ping,
  ECHO: echo,
  HELLO: hello,
  AUTH: auth,
  SELECT: select,
  QUIT: quit,
  RESET: reset,
  TIME: time,
  READONLY: accept,
  READWRITE: accept,
  ASKING: accept,
} as const satisfies Record<string, LocalHandler>;
