/**
 * Client connections as `CLIENT LIST` describes them, and which of them a command means.
 * Source: Redis 7.0, `networking.c` (`catClientInfoString`, `clientCommand`).
 */
import { DEFAULT_USER } from "../../../access/users-document.js";
import { syntaxError } from "../../../commands/errors.js";
import { OK, VerbatimReply } from "../../../commands/reply.js";
import { isWord } from "../../../commands/spec.js";
import type { Args } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import { parseInt64 } from "../../../core/int64.js";
import { selectedNumber } from "../../../node/protocol/select-number.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";

export type ClientFilter = (client: Client) => boolean;

const userOf = ({ session }: Client): string => session.principal?.user ?? DEFAULT_USER;

const isSubscriber = ({ session }: Client): boolean => session.subscriptions?.isEmpty === false;

/** One client as a line of `name=value` words, those of Redis. */
export function describeClient(services: LocalServices, client: Client): string {
  const session = client.session;
  const nowMs = services.clock.monotonicMs();
  const seconds = (sinceMs: number): number => Math.floor((nowMs - sinceMs) / 1000);
  const { subscriptions, transaction } = session;
  const listens = isSubscriber(client) ? "P" : "";
  const queues = transaction.isOpen ? "x" : "";
  const waits = session.blocked?.isWaiting === true ? "b" : "";
  const flags = `${listens}${queues}${waits}${session.noEvict ? "e" : ""}${session.noTouch ? "T" : ""}`;
  return [
    `id=${session.id}`,
    `addr=${session.remoteAddress}`,
    `laddr=${session.localAddress}`,
    "fd=0",
    `name=${session.name}`,
    `age=${seconds(session.connectedAtMs)}`,
    `idle=${seconds(session.lastActiveMs)}`,
    `flags=${flags === "" ? "N" : flags}`,
    `db=${selectedNumber(services.database, session.context)}`,
    `sub=${subscriptions?.count("channel") ?? 0}`,
    `psub=${subscriptions?.count("pattern") ?? 0}`,
    `ssub=${subscriptions?.count("shard") ?? 0} multi=${transaction.queuedCount}`,
    `qbuf=${client.inputBytes}`,
    "qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0",
    `obl=${client.outputBytes}`,
    "oll=0",
    `omem=${client.outputBytes}`,
    "tot-mem=0 events=r",
    `cmd=${session.lastCommand?.name.toLowerCase() ?? "NULL"}`,
    `user=${userOf(client)} redir=-1`,
    `resp=${session.protocol}`,
    `lib-name=${session.libraryName}`,
    `lib-ver=${session.libraryVersion}`,
  ].join(" ");
}

/** `CLIENT LIST [TYPE type|ID id …]` */
export const listClients: LocalHandler = (services, _client, args) => {
  const lines = chosen(services, args).map((client) => `${describeClient(services, client)}\n`);
  return new VerbatimReply(lines.join(""));
};

function chosen(services: LocalServices, args: Args): Client[] {
  const { clients } = services;
  if (args.count === 2) return [...clients.values()];
  if (isWord(args, 2, "TYPE") && args.count === 4)
    return [...clients.values()].filter(isOfType(args.text(3)));
  if (!isWord(args, 2, "ID") || args.count === 3) throw syntaxError();
  const ids = new Set(Array.from({ length: args.count - 3 }, (_, i) => idArg(args, 3 + i)));
  return [...ids].flatMap((id) => clients.get(id) ?? []);
}

function idArg(args: Args, i: number): number {
  const id = parseInt64(args.bytes, args.start(i), args.end(i));
  if (id === undefined) throw new MinikeyError("BAD_REQUEST", "Invalid client ID");
  return Number(id);
}

const TYPES = new Set(["normal", "master", "replica", "slave", "pubsub"]);

/** All that listen to nothing are of the type `normal`: there are no others here. */
function isOfType(type: string): ClientFilter {
  if (!TYPES.has(type.toLowerCase())) {
    throw new MinikeyError("SYNTAX", `Unknown client type '${type}'`);
  }
  return (client) => type.toLowerCase() === (isSubscriber(client) ? "pubsub" : "normal");
}

// --- KILL ---

/** `CLIENT KILL address`, or `CLIENT KILL filter value …`, which answers how many it was. */
export const killClients: LocalHandler = (services, caller, args) => {
  if (args.count === 3) return killByAddress(services, caller, args.text(2));
  const { matches, skipCaller } = parseKillFilters(services, args);
  let killed = 0;
  for (const client of services.clients.values()) {
    if (!matches(client) || (client === caller && skipCaller)) continue;
    closeClient(client, caller);
    killed += 1;
  }
  return killed;
};

const killByAddress = (
  services: LocalServices,
  caller: Client,
  address: string,
): ReturnType<LocalHandler> => {
  for (const client of services.clients.values()) {
    if (client.session.remoteAddress !== address) continue;
    closeClient(client, caller);
    return OK;
  }
  throw new MinikeyError("BAD_REQUEST", "No such client");
};

/** The caller gets its reply first. */
function closeClient(client: Client, caller: Client): void {
  if (client === caller) client.finish();
  else client.close();
}

interface KillFilters {
  readonly matches: ClientFilter;
  readonly skipCaller: boolean;
}

/** Of a filter that comes twice the last one counts. */
function parseKillFilters(services: LocalServices, args: Args): KillFilters {
  const filters = new Map<string, ClientFilter>();
  let skipCaller = true;
  for (let i = 2; i < args.count; i += 2) {
    if (i + 1 === args.count) throw syntaxError();
    const value = args.text(i + 1);
    const word = args.text(i).toUpperCase();
    if (word === "SKIPME" && isWord(args, i + 1, "YES")) skipCaller = true;
    else if (word === "SKIPME" && isWord(args, i + 1, "NO")) skipCaller = false;
    else filters.set(word, killFilter(services, word, value, args, i + 1));
  }
  const all = [...filters.values()];
  return { matches: (client) => all.every((matches) => matches(client)), skipCaller };
}

function killFilter(
  { access }: LocalServices,
  word: string,
  value: string,
  args: Args,
  i: number,
): ClientFilter {
  switch (word) {
    case "ID": {
      const id = parseInt64(args.bytes, args.start(i), args.end(i)) ?? 0;
      if (id < 1) throw new MinikeyError("NOT_AN_INTEGER", "client-id should be greater than 0");
      return ({ session }) => session.id === Number(id);
    }
    case "TYPE":
      return isOfType(value);
    case "ADDR":
      return ({ session }) => session.remoteAddress === value;
    case "LADDR":
      return ({ session }) => session.localAddress === value;
    case "USER":
      if (access.accountOf(value) === undefined) {
        throw new MinikeyError("BAD_REQUEST", `No such user '${value}'`);
      }
      return (client) => userOf(client) === value;
    default:
      throw syntaxError();
  }
}
