/**
 * `WAIT replicas timeout`: how many replicas beside the first certainly have every write of the connection. A majority has what
 * was answered; whoever asks for more waits for all. Source: Redis 7.0, `replication.c`.
 */
import { integerArg } from "../../../commands/spec.js";
import { timeoutArg } from "../../../commands/timeout-arg.js";
import type { KeyspaceId } from "../../../core/ids.js";
import { type ClusterStatus, DEFAULT_LEVELS } from "../../../node/protocol/database.js";
import { within } from "../../../node/requests/within.js";
import { presentId } from "../../public-keyspaces.js";
import type { Session, Written } from "../session.js";
import type { LocalHandler, LocalServices } from "./services.js";

/** Beyond a request's time: the answer does not take so long. */
const WAIT_MS_MAX = 60_000;

/** Of the connection's writes to one keyspace at one level, beside the first. */
interface Copies {
  readonly keyspace: KeyspaceId;
  readonly certain: number;
  /** What it may come to while the client waits. */
  readonly possible: number;
}

/** Inside `MULTI`. Its answer leaves behind those of the writes. */
export const waitAtOnce = ((services, { session }, args) => {
  integerArg(args, 1);
  timeoutArg(args, 2);
  return fewest(copiesOf(services, session).map(({ certain }) => certain));
}) satisfies LocalHandler;

export const waitCommand: LocalHandler = (services, client, args) => {
  const { session } = client;
  const wanted = Number(integerArg(args, 1));
  const timeoutMs = Math.min(timeoutArg(args, 2) || WAIT_MS_MAX, WAIT_MS_MAX);
  const copies = copiesOf(services, session);
  if (!copies.some((one) => fallsShort(one, wanted))) return fewest(copies.map(({ certain }) => certain));
  if (session.written.length === 0) return fewest(copies.map(({ possible }) => possible));
  return client.awaitEarlier().then(async () => {
    const confirming = Promise.all(session.written.map((one) => confirmed(services, one, wanted)));
    const written = await within(services.clock, timeoutMs, confirming);
    if (written !== undefined) session.replaceWritten(written);
    return fewest(copiesOf(services, session).map(({ certain }) => certain));
  });
};

/** The same writes: as of level `all`, once all replicas have confirmed them. */
async function confirmed({ database }: LocalServices, written: Written, wanted: number): Promise<Written> {
  const copies = copiesIn(database.status(), written);
  if (copies === undefined || !fallsShort(copies, wanted)) return written;
  const isEverywhere = await database.awaitAllReplicas?.(copies.keyspace);
  return isEverywhere === true ? { ...written, writeLevel: "all" } : written;
}

const fallsShort = ({ certain, possible }: Copies, wanted: number): boolean =>
  certain < Math.min(wanted, possible);

const fewest = (counts: readonly number[]): number => (counts.length === 0 ? 0 : Math.min(...counts));

/** Where it has written; else where it would. */
function copiesOf({ database }: LocalServices, { context, written }: Session): Copies[] {
  const status = database.status();
  const find = (all: readonly Written[]) => all.flatMap((one) => copiesIn(status, one) ?? []);
  const copies = find(written);
  return copies.length > 0 ? copies : find([context]);
}

/** Undefined when there is no such keyspace. */
function copiesIn(
  status: ClusterStatus,
  { keyspace, unusedNumber, writeLevel }: Written,
): Copies | undefined {
  const present = presentId(status, keyspace);
  const found = status.keyspaces.find(({ id, number }) => id === present || number === unusedNumber);
  if (found === undefined) return undefined;
  const { id, consistency } = found;
  const level = writeLevel === "default" ? DEFAULT_LEVELS[consistency].write : writeLevel;
  const replicas = fewestReplicas(status, id);
  const atLevel = consistency === "eventual" && level === "one" ? 0 : Math.floor(replicas / 2);
  const certain = level === "all" ? replicas - 1 : atLevel;
  const mayBeAll = consistency === "strong" && !hasAbsentReplica(status, id);
  return { keyspace: id, certain, possible: mayBeAll ? replicas - 1 : certain };
}

/** To wait for it would be in vain. */
function hasAbsentReplica({ members, partitions }: ClusterStatus, keyspace: KeyspaceId): boolean {
  const absent = new Set(members.filter(({ state }) => state !== "active").map(({ id }) => id));
  return partitions.some(
    (one) => one.keyspace === keyspace && one.replicas.some(({ node }) => absent.has(node)),
  );
}

/** Of any partition of the keyspace; 1 when there are none. */
function fewestReplicas({ partitions }: ClusterStatus, keyspace: KeyspaceId): number {
  const counts = partitions
    .filter((partition) => partition.keyspace === keyspace)
    .map(({ replicas }) => replicas.filter((replica) => replica.role !== "learner").length);
  return counts.length === 0 ? 1 : Math.max(Math.min(...counts), 1);
}
