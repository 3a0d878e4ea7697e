/**
 * What those who run a Redis ask of it: ROLE, SAVE and its kin, FLUSHALL, LOLWUT.
 * Source: Redis 7.0, `replication.c`, `rdb.c`, `aof.c`, `db.c`, `lolwut.c`.
 */
import { syntaxError } from "../../../commands/errors.js";
import { checkFlush } from "../../../commands/listing/scan.js";
import { OK, type Reply, Status, VerbatimReply } from "../../../commands/reply.js";
import { integerArg, isWord } from "../../../commands/spec.js";
import { hostAndPort } from "../../../core/address.js";
import { MinikeyError } from "../../../core/errors.js";
import { notJoined } from "../../../node/protocol/refusal.js";
import { inOrderOf } from "../../../node/protocol/same-order.js";
import type { Session } from "../session.js";
import { presentPeers } from "../topology.js";
import { ask } from "./ask.js";
import { behindEarlier, type LocalHandler, type LocalServices } from "./services.js";

/** Every node is a master, and the others copy what it leads. */
const role: LocalHandler = (services) => {
  const addresses = presentPeers(services.database.status()).map((peer) => hostAndPort(peer.respAddress));
  return ["master", 0, addresses.map(([host, port]) => [host, `${port}`, "0"])];
};

// --- Every write is on disk before it is answered: what these ask for has been done ---

const SAVING = new Status("Background saving started");
const REWRITING = new Status("Background append only file rewriting started");

const backgroundSave: LocalHandler = (_services, _client, args) => {
  if (args.count > 2 || (args.count === 2 && !isWord(args, 1, "SCHEDULE"))) throw syntaxError();
  return SAVING;
};

const lastSave: LocalHandler = ({ clock }) => Math.floor(clock.wallMs() / 1000);

// --- FLUSHALL ---

/** `FLUSHALL [ASYNC|SYNC]`: one keyspace after the other, behind the connection's earlier commands, which may make one. */
const flushAll = behindEarlier(async (services, client, args) => {
  checkFlush(args);
  return await flushEach(services, client.session);
});

async function flushEach(services: LocalServices, session: Session): Promise<Reply> {
  const { context } = session;
  const { keyspaces } = services.database.status();
  if (keyspaces.length === 0) return notJoined();
  let isAnyFlushed = false;
  for (const { id: keyspace, consistency } of keyspaces) {
    const reply = await ask(services, inOrderOf(context, { ...context, keyspace }), "FLUSHDB");
    const writeLevel = reply instanceof MinikeyError ? "default" : context.writeLevel;
    if (consistency === "strong") session.noteWritten({ keyspace, writeLevel });
    if (reply instanceof MinikeyError) {
      if (!isAnyFlushed) return reply;
      return new MinikeyError("OUTCOME_UNKNOWN", `not every keyspace was flushed: ${reply.message}`);
    }
    isAnyFlushed = true;
  }
  return OK;
}

// --- LOLWUT ---

/** `LOLWUT [VERSION version …]` */
const lolwut: LocalHandler = ({ database }, _client, args) => {
  if (args.count > 2 && isWord(args, 1, "VERSION"))
    for (let i = 2; i < args.count; i += 1) integerArg(args, i);
  return new VerbatimReply(`MinikeyDB ver. ${database.status().version}\n`);
};

export const SERVER_HANDLERS = {
  ROLE: role,
  SAVE: () => OK,
  BGSAVE: backgroundSave,
  BGREWRITEAOF: () => REWRITING,
  LASTSAVE: lastSave,
  FLUSHALL: flushAll,
  LOLWUT: lolwut,
} as const satisfies Record<string, LocalHandler>;
