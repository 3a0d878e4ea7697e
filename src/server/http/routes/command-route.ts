/**
 * `POST /command` and `/keyspaces/{name}/command`: any command, or several in their order, as on a connection of their own.
 * For programs that have nothing but HTTP, and for the console of the dashboard.
 */

import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import { hasArity } from "../../../commands/check.js";
import { wrongArity } from "../../../commands/errors.js";
import type { Reply } from "../../../commands/reply.js";
import { COMMANDS } from "../../../commands/table.js";
import {
  answerInRefusedBlock,
  answerTransactionCommand,
  type Sender,
} from "../../../commands/transactions/refused-transaction.js";
import { toArgs } from "../../../commands/words.js";
import { MinikeyError } from "../../../core/errors.js";
import type { KeyspaceInfo, RequestContext } from "../../../node/protocol/database.js";
import { inOrderOf } from "../../../node/protocol/same-order.js";
import { copyReply, replyTooLong } from "../../execute.js";
import { familyOf } from "../../metrics/family.js";
import { unknownCommand } from "../../resp/bad-requests.js";
import type { Connections } from "../../resp/connections.js";
import { estimateReplyBytes } from "../../resp/replies/reply-size.js";
import { readJsonRequest } from "../bodies/body-values.js";
import { nextTurn } from "../bodies/next-turn.js";
import { replyJson } from "../bodies/reply-json.js";
import { slicedBody } from "../bodies/sliced-body.js";
import { type Exchange, throughRouter } from "../exchange.js";
import { JSON_TYPE } from "../replies.js";
import { commandSchema } from "../schemas/schemas.js";
import {
  type App,
  askArgs,
  countCommand,
  demand,
  demandRoom,
  type HttpServices,
  keyspaceOf,
  queryOf,
} from "../services.js";
import { readCommands, type Words } from "./command-words.js";
import { checkLevel, readContext, writeContext } from "./levels.js";

/** Longer values go by `/kv`. */
const REQUEST_BYTES_MAX = 1024 * 1024;
/** Of all replies to a request. Only that of a write may go beyond it, and nothing is carried out behind that. */
const REPLY_BYTES_MAX = 2 * 1024 * 1024;
/** Commands that are answered from memory follow each other for so long; then other clients have their turn. */
const TURN_MS = 5;
/** Without them, the commands behind them would be carried out in another keyspace, as another user, or at another level. */
const SETTINGS: ReadonlySet<string> = new Set(["AUTH", "CONSISTENCY", "HELLO", "RESET", "SELECT"]);
/** They are about a connection, and a request has none that lasts. */
const ABOUT_CONNECTIONS: ReadonlySet<string> = new Set([
  ...SETTINGS,
  "QUIT",
  ...["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"],
]);

export function registerCommandRoute(app: App, services: HttpServices, connections: Connections): void {
  for (const named of [false, true]) {
    const path = named ? "/keyspaces/:keyspace/command" : "/command";
    const handle = (exchange: Exchange) => answer({ services, connections }, named, exchange);
    app.post(path, { schema: commandSchema(named) }, throughRouter(handle));
  }
}

interface Parts {
  readonly services: HttpServices;
  readonly connections: Connections;
}

async function answer(
  parts: Parts,
  named: boolean,
  exchange: Exchange,
): Promise<string | Readable | undefined> {
  const { services } = parts;
  const { request, response } = exchange;
  const level = queryOf(request, ["consistency"]).get("consistency");
  const keyspace = keyspaceOf(services, request, named);
  const body = await readJsonRequest(exchange, services, ["command", "commands"], REQUEST_BYTES_MAX);
  const { isOne, commands } = readCommands(body);
  if (!isOne) checkLevel(level);
  for (const words of commands.slice(0, -1)) refuseSetting(words);
  const replies: Reply[] = [];
  const sender: Terms["sender"] = { isInRefusedBlock: false };
  const held = services.held.open(response);
  let leftBytes = REPLY_BYTES_MAX;
  let turnEndMs = services.clock.monotonicMs() + TURN_MS;
  for (const words of commands) {
    if (services.clock.monotonicMs() >= turnEndMs) {
      await nextTurn();
      turnEndMs = services.clock.monotonicMs() + TURN_MS;
    }
    try {
      const reply = await carryOut(parts, request, { keyspace, level, sender, bytesMax: leftBytes }, words);
      const sizeBytes = estimateReplyBytes(reply);
      leftBytes -= sizeBytes;
      held.count(sizeBytes);
      replies.push(reply);
    } catch (error) {
      // Of several, each has its own reply.
      if (isOne || !(error instanceof MinikeyError)) throw error;
      replies.push(error);
    }
  }
  exchange.headers = { "content-type": JSON_TYPE, "cache-control": "no-store" };
  return await slicedBody(exchange, held, () =>
    isOne ? replyJson("reply", replies[0]) : replyJson("replies", replies),
  );
}

/** What holds for all commands of a request. */
interface Terms {
  readonly keyspace: KeyspaceInfo;
  readonly level: string | undefined;
  readonly sender: Sender & Pick<RequestContext, "order">;
  /** What the reply may take; nothing more is carried out when there is no room. */
  readonly bytesMax: number;
}

async function carryOut(
  { services, connections }: Parts,
  request: IncomingMessage,
  { keyspace, level, sender, bytesMax }: Terms,
  words: Words,
): Promise<Reply> {
  const args = toArgs(words);
  if (bytesMax <= 0) throw noRoom();
  const refusal = (sender.isInRefusedBlock ? answerInRefusedBlock : answerTransactionCommand)(sender, args);
  if (refusal instanceof MinikeyError) throw refusal;
  if (refusal !== undefined) return refusal;
  const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
  if (spec === undefined || spec.internal) throw unknownCommand(args);
  if (ABOUT_CONNECTIONS.has(spec.name)) throw needsConnection(spec.name);
  const family = familyOf(spec);
  // `FLUSHALL` is of no keyspace, and writes all the same.
  const writes = family === "write" || spec.flags.includes("write");
  const context = inOrderOf(sender, (writes ? writeContext : readContext)(keyspace, level));
  // A write is done by the time that it is answered: its reply is told, however long it is.
  const boundBytes = family === "write" || family === "other" ? undefined : bytesMax;
  if (spec.routing !== "local")
    return await askArgs(services, request, context, args, { bytesMax: boundBytes, keepsLongLists: true });
  demand(services, request, args, context);
  if (family !== "other") demandRoom(services, spec, context);
  if (!hasArity(spec, args.count)) throw wrongArity(spec.name.toLowerCase());
  const principal = services.logins.principalOf(request);
  const client = { from: request.socket.remoteAddress ?? "", principal, context };
  const onAnswer = countCommand(services, spec, args, context);
  const reply = (await connections.answerWithout(client, spec, args)) ?? null;
  onAnswer(reply);
  if (reply instanceof MinikeyError) throw reply;
  if (boundBytes !== undefined && estimateReplyBytes(reply) > boundBytes) throw replyTooLong();
  // What the data has answered is in memory of its own already.
  return family === "other" ? copyReply(reply, true) : reply;
}

function refuseSetting(words: Words): void {
  const args = toArgs(words.slice(0, 1));
  const name = COMMANDS.lookup(args.bytes, args.start(0), args.end(0))?.name;
  if (name !== undefined && SETTINGS.has(name)) throw needsConnection(name);
}

const noRoom = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    "not carried out: the replies to the commands before it take all the room; send it by itself",
  );

const needsConnection = (name: string): MinikeyError =>
  new MinikeyError(
    "UNSUPPORTED",
    `${name} is about a connection, and a request has none: its address names the keyspace and the level, its headers ` +
      "who asks",
  );
