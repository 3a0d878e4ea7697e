/**
 * `WAIT replicas timeout`: how many replicas beside the first certainly have every write of the connection. A majority has what
 * was answered; whoever asks for more waits for all, also while one is away.
 *
 * `WAITAOF local replicas timeout` counts the same, since a replica has a write when it is on its disk. The first is the local one,
 * on whichever node it is. Source: Redis 7.2, `replication.c`.
 */
import type { Reply } from "../../../commands/reply.js";
import { integerArg } from "../../../commands/spec.js";
import { timeoutArg } from "../../../commands/timeout-arg.js";
import type { Args } from "../../../commands/types.js";
import { MinikeyError } from "../../../core/errors.js";
import type { KeyspaceId } from "../../../core/ids.js";
import { parseInt64 } from "../../../core/int64.js";
import {
  type ClusterStatus,
  DEFAULT_LEVELS,
  type KeyspaceInfo,
  type RequestContext,
} from "../../../node/protocol/database.js";
import { presentId } from "../../public-keyspaces.js";
import { goesByItself } from "../leaving.js";
import type { Session, Written } from "../session.js";
import { ReplicaWait, type Tried } from "./replica-wait.js";
import type { Client, LocalHandler, LocalServices } from "./services.js";

/** Of the connection's writes to one keyspace at one level, beside the first. */
interface Copies {
  readonly keyspace: KeyspaceId;
  readonly certain: number;
  /** What it may come to while the client waits. */
  readonly possible: number;
  /** No replica is on a node that is known to be away: else to ask them would be in vain. */
  readonly areAllThere: boolean;
}

/** What a client asks for. */
interface Demand {
  readonly wanted: number;
  /** 0: no limit. */
  readonly timeoutMs: number;
}

const parseWait = (args: Args): Demand => ({
  wanted: Number(integerArg(args, 1)),
  timeoutMs: timeoutArg(args, 2),
});

function parseWaitAof(args: Args): Demand {
  const local = integerArg(args, 1);
  if (local < 0 || local > 1) {
    throw new MinikeyError("OUT_OF_RANGE", "value is out of range, value must between 0 and 1");
  }
  const wanted = parseInt64(args.bytes, args.start(2), args.end(2)) ?? -1;
  if (wanted < 0) throw new MinikeyError("OUT_OF_RANGE", "value is out of range, must be positive");
  return { wanted: Number(wanted), timeoutMs: timeoutArg(args, 3) };
}

interface WaitHandlers {
  readonly alone: LocalHandler;
  /** Inside `MULTI`. Its answer leaves behind those of the writes. */
  readonly atOnce: LocalHandler;
}

function handlersOf(parse: (args: Args) => Demand, replyOf: (count: number) => Reply): WaitHandlers {
  return {
    alone(services, client, args) {
      const count = awaitCopies(services, client, parse(args));
      return typeof count === "number" ? replyOf(count) : count.then(replyOf);
    },
    atOnce(services, { session }, args) {
      parse(args);
      return replyOf(countCopies(services, session, 0));
    },
  };
}

export const WAIT_HANDLERS: ReadonlyMap<string, WaitHandlers> = new Map([
  ["WAIT", handlersOf(parseWait, (count) => count)],
  ["WAITAOF", handlersOf(parseWaitAof, (count) => [1, count])],
]);

/** A program over HTTP, or one whose library replaces its connection unnoticed, may have written before this session. */
const outlastsSession = (session: Session): boolean => session.isUnconnected || goesByItself(session);

function awaitCopies(services: LocalServices, client: Client, demand: Demand): number | Promise<number> {
  const { session } = client;
  if (session.written.length === 0 && outlastsSession(session)) assumeWritten(services, session);
  const mustWait =
    session.written.some((one) => dependsOnAnswer(services, one)) ||
    lacksCopies(services, session, demand.wanted);
  return mustWait
    ? awaitConfirmations(services, client, demand)
    : countCopies(services, session, demand.wanted);
}

/** In an eventual keyspace nothing would confirm it, and it would lower all later counts. */
function assumeWritten({ database }: LocalServices, session: Session): void {
  if (findKeyspace(database.status(), session.context)?.consistency !== "strong") return;
  session.noteWritten({ ...session.context, writeLevel: "default" });
}

/** Such a write has yet to make its keyspace, or may fall short of a level that is above the keyspace's own. */
function dependsOnAnswer({ database }: LocalServices, written: Written): boolean {
  const { writeLevel, unusedNumber, areAnswered } = written;
  if (areAnswered === true) return false;
  if (unusedNumber !== undefined || writeLevel === "all") return true;
  return writeLevel === "quorum" && findKeyspace(database.status(), written)?.consistency === "eventual";
}

async function awaitConfirmations(services: LocalServices, client: Client, demand: Demand): Promise<number> {
  const { session } = client;
  const { wanted, timeoutMs } = demand;
  const wait = new ReplicaWait(services, session);
  // Such a program has one connection for everything, or none whose end is noticed, and so gets one try.
  if (outlastsSession(session)) wait.leave();
  await client.awaitEarlier();
  const error = await wait.repeat(timeoutMs, async () => {
    const written = await Promise.all(session.written.map((one) => confirmed(services, one, wanted)));
    // Behind the wait there may be further writes.
    if (wait.isWaiting) session.replaceWritten(written.flat());
    return outcomeOfTry(services, [...session.written], wanted);
  });
  // What stands behind it may rest on these copies, and its client may be dead.
  if (session.context.hasClientLeft === true && lacksCopies(services, session, wanted)) client.finish();
  if (error !== undefined) throw error;
  return countCopies(services, session, wanted);
}

/** Each lacks a replica that is away. */
const isInVain = (lacking: readonly Copies[]): boolean =>
  lacking.length > 0 && lacking.every(({ areAllThere }) => !areAllThere);

function outcomeOfTry({ database }: LocalServices, written: readonly Written[], wanted: number): Tried {
  const lacking = (): Copies[] =>
    copiesOf(database.status(), written).filter((one) => fallsShort(one, wanted));
  const now = lacking();
  if (!isInVain(now)) return now.length === 0 ? "done" : "not-yet";
  return { name: JSON.stringify([written, wanted]), isGone: () => !isInVain(lacking()) };
}

/** The same writes, which are answered: as of level `all` once all replicas have confirmed them, none without their keyspace. */
async function confirmed({ database }: LocalServices, written: Written, wanted: number): Promise<Written[]> {
  const copies = copiesIn(database.status(), written);
  if (copies === undefined) return [];
  const { keyspace, areAllThere } = copies;
  const isToAsk = fallsShort(copies, wanted) && areAllThere;
  const isEverywhere = isToAsk && (await database.awaitAllReplicas?.(keyspace)) === true;
  return [{ keyspace, writeLevel: isEverywhere ? "all" : written.writeLevel, areAnswered: true }];
}

const fallsShort = ({ certain, possible }: Copies, wanted: number): boolean =>
  certain < Math.min(wanted, possible);

const lacksCopies = ({ database }: LocalServices, { written }: Session, wanted: number): boolean =>
  copiesOf(database.status(), written).some((one) => fallsShort(one, wanted));

/** Where it has written; else where it would, and there nothing is to be confirmed. */
function countCopies({ database }: LocalServices, { context, written }: Session, wanted: number): number {
  const status = database.status();
  const copies = copiesOf(status, written);
  if (copies.length > 0) return Math.min(...copies.map(({ certain }) => certain));
  const unwritten = copiesIn(status, context);
  if (unwritten === undefined) return 0;
  return fallsShort(unwritten, wanted) && unwritten.areAllThere ? unwritten.possible : unwritten.certain;
}

const copiesOf = (status: ClusterStatus, written: readonly Written[]): Copies[] =>
  written.flatMap((one) => copiesIn(status, one) ?? []);

/** The most that `WAIT` can answer where the connection would write. */
export function countOtherReplicas(status: ClusterStatus, context: RequestContext): number {
  const found = findKeyspace(status, context);
  return found === undefined ? 0 : fewestReplicas(status, found.id) - 1;
}

function findKeyspace(status: ClusterStatus, { keyspace, unusedNumber }: Written): KeyspaceInfo | undefined {
  const present = presentId(status, keyspace);
  return status.keyspaces.find(({ id, number }) => id === present || number === unusedNumber);
}

/** Undefined when there is no such keyspace. */
function copiesIn(status: ClusterStatus, written: Written): Copies | undefined {
  const found = findKeyspace(status, written);
  if (found === undefined) return undefined;
  const { id, consistency } = found;
  const { writeLevel } = written;
  const level = writeLevel === "default" ? DEFAULT_LEVELS[consistency].write : writeLevel;
  const replicas = fewestReplicas(status, id);
  const atLevel = consistency === "eventual" && level === "one" ? 0 : Math.floor(replicas / 2);
  const certain = level === "all" ? replicas - 1 : atLevel;
  const possible = consistency === "strong" ? replicas - 1 : certain;
  return { keyspace: id, certain, possible, areAllThere: !hasAbsentReplica(status, id) };
}

function hasAbsentReplica({ members, partitions }: ClusterStatus, keyspace: KeyspaceId): boolean {
  const absent = new Set(members.filter(({ state }) => state !== "active").map(({ id }) => id));
  return partitions.some(
    (one) =>
      one.keyspace === keyspace &&
      one.replicas.some(({ node, role }) => role !== "learner" && absent.has(node)),
  );
}

/** Of any partition of the keyspace; 1 when there are none. */
function fewestReplicas({ partitions }: ClusterStatus, keyspace: KeyspaceId): number {
  const counts = partitions
    .filter((partition) => partition.keyspace === keyspace)
    .map(({ replicas }) => replicas.filter((replica) => replica.role !== "learner").length);
  return counts.length === 0 ? 1 : Math.max(Math.min(...counts), 1);
}
