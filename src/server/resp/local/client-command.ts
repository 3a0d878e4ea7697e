/** CLIENT. Source: Redis 7.0, `networking.c` (`clientCommand`); `SETINFO` and `NO-TOUCH` are of 7.2; `NO-VERSIONS` is MinikeyDB's. */
import { syntaxError, unsupported } from "../../../commands/errors.js";
import { MapReply, OK, SetReply, VerbatimReply } from "../../../commands/reply.js";
import { integerArg, isWord } from "../../../commands/spec.js";
import { timeoutArg } from "../../../commands/timeout-arg.js";
import type { Args } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import { describeClient, killClients, listClients } from "./client-list.js";
import { checkedName } from "./connection-commands.js";
import type { LocalHandler } from "./services.js";
import { ADMIN, container, MAY_DIFFER } from "./subcommands.js";

const reply: LocalHandler = (_services, client, args) => {
  const session = client.session;
  if (isWord(args, 2, "ON")) {
    session.replies = "on";
    return OK;
  }
  if (isWord(args, 2, "OFF")) session.replies = "off";
  else if (!isWord(args, 2, "SKIP")) throw syntaxError();
  else if (session.replies !== "off") session.replies = "skip-next";
  return undefined;
};

function isOn(args: Args): boolean {
  if (isWord(args, 2, "ON")) return true;
  if (isWord(args, 2, "OFF")) return false;
  throw syntaxError();
}

const noEvict: LocalHandler = (_services, { session }, args) => {
  session.noEvict = isOn(args);
  return OK;
};

const noTouch: LocalHandler = (_services, { session }, args) => {
  session.noTouch = isOn(args);
  return OK;
};

const noVersions: LocalHandler = (_services, { session }, args) => {
  session.context.ignoresVersions = isOn(args);
  return OK;
};

/** `CLIENT SETINFO LIB-NAME name` came with Redis 7.2; client libraries send it to all. */
const setInfo: LocalHandler = (_services, client, args) => {
  const value = checkedName(args.text(3), args.text(2));
  if (isWord(args, 2, "LIB-NAME")) client.session.libraryName = value;
  else if (isWord(args, 2, "LIB-VER")) client.session.libraryVersion = value;
  else throw new MinikeyError("BAD_REQUEST", `Unrecognized option '${args.text(2)}'`);
  return OK;
};

// --- Clients that wait, and caches in clients ---

/** Of this node. */
const unblock: LocalHandler = (services, _client, args) => {
  if (args.count === 4 && !isWord(args, 3, "TIMEOUT") && !isWord(args, 3, "ERROR")) {
    throw new MinikeyError("SYNTAX", "CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const id = Number(integerArg(args, 2));
  const isError = args.count === 4 && isWord(args, 3, "ERROR");
  const blocked = services.clients.get(id)?.session.blocked;
  blocked?.unblock(isError);
  return blocked === undefined ? 0 : 1;
};

const pause: LocalHandler = (_services, _client, args) => {
  if (args.count === 4 && !isWord(args, 3, "WRITE") && !isWord(args, 3, "ALL")) {
    throw new MinikeyError("SYNTAX", "CLIENT PAUSE mode must be WRITE or ALL");
  }
  timeoutArg(args, 2);
  throw unsupported("CLIENT PAUSE", "clients go on through the other nodes");
};

const TRACKING_FLAGS = ["BCAST", "OPTIN", "OPTOUT", "NOLOOP"];

const tracking: LocalHandler = (_services, _client, args) => {
  for (let i = 3; i < args.count; i += 1) {
    if (TRACKING_FLAGS.some((word) => isWord(args, i, word))) continue;
    const takesValue = isWord(args, i, "REDIRECT") || isWord(args, i, "PREFIX");
    i += 1;
    if (!takesValue || i === args.count) throw syntaxError();
  }
  if (isOn(args)) throw unsupported("CLIENT TRACKING", "no node tells clients that a key has changed");
  return OK;
};

const NOT_TRACKING = new MapReply([
  ["flags", new SetReply(["off"])],
  ["redirect", -1],
  ["prefixes", []],
]);

const caching: LocalHandler = () => {
  throw new MinikeyError(
    "BAD_REQUEST",
    "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
  );
};

const CONNECTION = ["@slow", "@connection"];
const CONNECTION_ADMIN = { ...ADMIN, categories: ["@admin", "@slow", "@dangerous", "@connection"] };

export const clientCommand = container(
  "CLIENT",
  {
    ID: {
      arity: 2,
      help: "-- Return the ID of this connection.",
      run: (_services, client) => client.session.id,
    },
    GETNAME: {
      arity: 2,
      help: "-- Return the name of this connection.",
      run: (_services, client) => (client.session.name === "" ? null : client.session.name),
    },
    SETNAME: {
      arity: 3,
      help: "<name> -- Name this connection.",
      run: (_services, client, args) => {
        client.session.name = checkedName(args.text(2));
        return OK;
      },
    },
    SETINFO: {
      arity: 4,
      help: "LIB-NAME|LIB-VER <value> -- Say what library this client uses.",
      run: setInfo,
    },
    INFO: {
      arity: 2,
      help: "-- Describe this connection.",
      ...MAY_DIFFER,
      run: (services, client) => new VerbatimReply(`${describeClient(services, client)}\n`),
    },
    LIST: {
      arity: -2,
      help: "[TYPE <type>|ID <id> ...] -- Describe connections.",
      ...CONNECTION_ADMIN,
      ...MAY_DIFFER,
      run: listClients,
    },
    KILL: {
      arity: -3,
      help:
        "<ip:port>|[ID <id>] [TYPE <type>] [ADDR <ip:port>] [LADDR <ip:port>] [USER <name>] [SKIPME yes|no] " +
        "-- Close connections.",
      ...CONNECTION_ADMIN,
      run: killClients,
    },
    REPLY: { arity: 3, help: "ON|OFF|SKIP -- Choose whether commands are answered.", run: reply },
    "NO-EVICT": {
      arity: 3,
      help: "ON|OFF -- Accepted; connections are never evicted.",
      ...CONNECTION_ADMIN,
      run: noEvict,
    },
    "NO-TOUCH": { arity: 3, help: "ON|OFF -- Accepted; reads mark no keys as used.", run: noTouch },
    "NO-VERSIONS": {
      arity: 3,
      help: "ON|OFF -- Let KV.GET and KV.PUT answer -1 for a version, and so share commits.",
      run: noVersions,
    },
    PAUSE: {
      arity: -3,
      countMax: 4,
      help: "<timeout> [WRITE|ALL] -- Refused; clients go on through the other nodes.",
      ...CONNECTION_ADMIN,
      run: pause,
    },
    UNPAUSE: { arity: 2, help: "-- Accepted; nothing is paused.", ...CONNECTION_ADMIN, run: () => OK },
    UNBLOCK: {
      arity: -3,
      countMax: 4,
      help: "<id> [TIMEOUT|ERROR] -- End a client's wait for a key, as if its time were over.",
      ...CONNECTION_ADMIN,
      run: unblock,
    },
    TRACKING: {
      arity: -3,
      help: "ON|OFF [<option> ...] -- ON is refused; no node tells clients that a key has changed.",
      run: tracking,
    },
    TRACKINGINFO: { arity: 2, help: "-- Say that no keys are tracked.", run: () => NOT_TRACKING },
    GETREDIR: { arity: 2, help: "-- Return -1: no keys are tracked.", run: () => -1 },
    CACHING: { arity: 3, help: "YES|NO -- Refused, as no keys are tracked.", run: caching },
  },
  { flags: ["noscript", "loading", "stale"], categories: CONNECTION },
);
