/** What every route works with. */

import type { IncomingMessage } from "node:http";
import type { FastifyInstance } from "fastify";
import type { SelectedKeyspace } from "../../access/access-control.js";
import { DeniedError } from "../../access/denied.js";
import type { Reply } from "../../commands/reply.js";
import { COMMANDS } from "../../commands/table.js";
import type { Args, CommandSpec } from "../../commands/types.js";
import { toArgs, type Word } from "../../commands/words.js";
import { assert } from "../../core/assert.js";
import { MinikeyError } from "../../core/errors.js";
import { keyspaceId } from "../../core/ids.js";
import type { Database, KeyspaceInfo, RequestContext } from "../../node/protocol/database.js";
import type { Clock } from "../../ports/clock.js";
import type { ClusterAccess } from "../access/cluster-access.js";
import { executeArgs, type ReplyTerms } from "../execute.js";
import type { RequestMeter } from "../metrics/request-meter.js";
import { toStamp } from "../metrics/request-meter.js";
import type { HeldBytes } from "./bodies/body.js";
import type { BrowserGuard } from "./browser-guard.js";
import type { Logins } from "./login.js";
import { parseQuery, pathAfterSlash, percentDecode } from "./text.js";

export interface HttpLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  /** Bodies and values of unfinished requests, all connections together. */
  readonly heldBytesMax: number;
  /** Commands that the node has not answered at which no more are given to it. */
  readonly pendingRequestsMax: number;
}

export interface HttpServices {
  readonly database: Database;
  readonly limits: HttpLimits;
  readonly held: HeldBytes;
  readonly guard: BrowserGuard;
  readonly access: ClusterAccess;
  readonly logins: Logins;
  readonly requests: RequestMeter;
  readonly clock: Clock;
}

/** The routes are declared on this; which server is below does not matter to them. */
export type App = FastifyInstance;

/** The request's URL with one character a byte, as it arrived (an absolute one without its origin). */
export const urlOf = (request: IncomingMessage): string => request.url ?? "/";

export const queryOf = (request: IncomingMessage, known: readonly string[]): ReadonlyMap<string, string> =>
  parseQuery(urlOf(request), known);

/** One command to the database, within its sender's rights; `OVERLOADED` when it has too many under way. */
export function ask(
  services: HttpServices,
  request: IncomingMessage,
  context: RequestContext,
  command: readonly Word[],
): Promise<Reply> {
  return askArgs(services, request, context, toArgs(command));
}

/** As {@link ask}, of a command in its arguments, and with terms for its reply. */
export function askArgs(
  services: HttpServices,
  request: IncomingMessage,
  context: RequestContext,
  args: Args,
  terms?: ReplyTerms,
): Promise<Reply> {
  const spec = demand(services, request, args, context);
  demandRoom(services, spec, context);
  const onAnswer = countCommand(services, spec, args, context);
  return executeArgs(services.database, context, args, onAnswer, terms);
}

/** For one more request to the data; throws `OVERLOADED`. */
export function demandRoom(
  { database, limits, requests }: HttpServices,
  spec: CommandSpec,
  { keyspace }: RequestContext,
): void {
  if (database.pendingRequests < limits.pendingRequestsMax) return;
  const refusal = new MinikeyError("OVERLOADED", "the node has too many requests under way; try again");
  requests.onRefused(requests.of(spec, keyspace), refusal);
  throw refusal;
}

/** A command begins now; what is returned is to be told its reply, errors included. */
export function countCommand(
  { requests, clock }: HttpServices,
  spec: CommandSpec,
  args: Args,
  context: RequestContext,
): (reply: Reply) => void {
  const measure = requests.of(spec, context.keyspace);
  requests.hotKeys.note(spec, args, context);
  const arrivedUs = toStamp(clock.monotonicMs());
  return (reply) => {
    requests.endTurn();
    requests.onAnswer(measure, arrivedUs, reply);
    // No answer over RESP shares this reading of the clock.
    requests.endTurn();
  };
}

/** What no command to the database does is held against the right to do it on RESP: `KEYSPACE DROP name`. */
export function demandRight(
  services: HttpServices,
  request: IncomingMessage,
  command: readonly Word[],
): void {
  demand(services, request, toArgs(command), { keyspace: keyspaceId(0) });
}

/** Returns the command; throws `NO_AUTH` or `NO_PERMISSION`. */
export function demand(
  { access, logins, requests }: HttpServices,
  request: IncomingMessage,
  args: Args,
  selected: SelectedKeyspace,
): CommandSpec {
  const spec = COMMANDS.lookup(args.bytes, args.start(0), args.end(0));
  assert(spec !== undefined, "% is in the table", args.text(0));
  const principal = logins.principalOf(request);
  const refusal = access.refusal(principal, spec, args, selected);
  if (refusal === undefined) return spec;
  requests.onRefused(requests.of(spec, selected.keyspace), refusal);
  if (refusal instanceof DeniedError) {
    access.denials.addDenied(refusal, "toplevel", principal, `addr=${request.socket.remoteAddress}`);
  }
  throw refusal;
}

const DEFAULT_NUMBER = 0;

/** The keyspace that the path names: `/keyspaces/{name}/…`, else `default`. */
export function keyspaceOf(
  { database }: HttpServices,
  request: IncomingMessage,
  named: boolean,
): KeyspaceInfo {
  if (named) return keyspaceNamed(database, pathAfterSlash(urlOf(request), 2).split("/")[0]);
  const keyspace = database.keyspaceByNumber(DEFAULT_NUMBER);
  if (keyspace === undefined) throw new MinikeyError("NOT_READY", "the node does not know the cluster yet");
  return keyspace;
}

function keyspaceNamed(database: Database, encodedName: string): KeyspaceInfo {
  const name = percentDecode(encodedName, "the keyspace's name").utf8Slice();
  const keyspace = database.keyspaceByName(name);
  if (keyspace === undefined) {
    throw new MinikeyError("KEYSPACE_NOT_FOUND", `there is no keyspace ${JSON.stringify(name)}`);
  }
  return keyspace;
}
