/**
 * What a start makes of its data directory, before anything in it is opened: who it belongs to, and whether it is
 * gone on with, emptied, or rebuilt.
 *
 *   identity.json          without --rebuild        with --rebuild
 *   ──────────────────     ──────────────────       ──────────────────────────────────────────────────
 *   missing, no data       a new node; with --join  the same: there is nothing to rebuild
 *                          it enters a cluster
 *   missing, with data     refused                  as damaged: it was written before any data was
 *   missing, with nodes    refused: the user means the data of those, in directories within this one
 *   fresh, forming         goes on; no data yet     the same
 *   formed                 goes on                  rebuilt, once the cluster can do without it
 *   formed, rebuilt        goes on, as formed       goes on: it was done, and the option was only left there
 *   formed, outdated       refused                  rebuilt, as formed
 *   damaged                refused                  rebuilt, once a cluster knows this node, whose name is given
 *
 * A formed identity has a log, which is made first: a member without one has forgotten its votes and what it acknowledged.
 *
 * A rebuild is: the cluster's consent (node/cluster/formation/rebuild.ts), then a fresh identity of that cluster, then the data
 * removed. Killed anywhere after the consent, the next start finds a fresh directory that goes back to its cluster,
 * with the option or without.
 */
import { existsSync } from "node:fs";
import { join as joinPath } from "node:path";
import { MinikeyError } from "../core/errors.js";
import { type NodeId, nodeId } from "../core/ids.js";
import { shorten } from "../core/text.js";
import { isFoundedBy } from "../node/cluster/formation/bootstrap-steps.js";
import { askForMembers, joinCluster } from "../node/cluster/formation/join.js";
import { Rebuild } from "../node/cluster/formation/rebuild.js";
import { type Identity, readIdentity, writeIdentity } from "../node/cluster/identity.js";
import {
  foundersOf,
  type KnownMember,
  type KnownMembers,
  readKnownMembers,
  writeKnownMembers,
} from "../node/cluster/known-members.js";
import { isMarkedOutdated, outdatedError, removeOutdatedMark } from "../node/cluster/outdated-data.js";
import { openDisk } from "../platform/disk.js";
import type { Clock } from "../ports/clock.js";
import type { Disk } from "../ports/disk.js";
import type { Logger } from "../ports/logger.js";
import type { Random } from "../ports/random.js";
import type { Transport } from "../ports/transport.js";
import { onDisk } from "../storage/log/failures.js";
import {
  findDataFiles,
  removeDataFiles,
  requireLinkTargets,
  requireRemovable,
  syncFoundNames,
} from "./data-files.js";
import { CLUSTER_FILE, IDENTITY_FILE } from "./directory-files.js";

/** What the directory holds, beside its lock and the identity. */
export { DISK_DIRECTORY, LOG_DIRECTORY, MEMORY_DIRECTORY } from "./data-files.js";

/** Characters of a list of names that an error shows. */
const SHOWN_LENGTH_MAX = 100;

export interface DirectorySettings {
  /** As the user says; undefined when he does not: the directory knows it, or the cluster gives one. */
  readonly id: NodeId | undefined;
  readonly dataDir: string;
  /** As `--cluster` names them; undefined without it. */
  readonly founders: readonly Founder[] | undefined;
  /** `host:port` of members of a running cluster; none without `--join`. */
  readonly join: readonly string[];
  /** Where others reach this node. */
  readonly address: string;
  readonly rebuild: boolean;
  readonly disk: Disk;
  readonly random: Random;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transportOf: (identity: Identity) => Transport;
  /** Rejects with `WRONG_CLUSTER` when a member's peers are of another cluster: nothing has been changed then. */
  readonly meetCluster: (member: Identity, known: KnownMembers) => Promise<void>;
  /** Makes an empty log. */
  readonly beginLog: () => Promise<void>;
}

type Founder = Omit<KnownMember, "number">;

/** What a node starts with. */
export interface PreparedDirectory {
  readonly identity: Identity;
  readonly known: KnownMembers;
}

/** Of a node that nobody has named. */
const FIRST_ID: NodeId = nodeId("n1");

/**
 * Resolves with what to start with. Rejects with `MinikeyError`: `WRONG_CLUSTER`, `DATA_CORRUPT`, `DATA_NEWER`,
 * `BAD_CONFIG`, `DISK_FAILED`. With `rebuild` or `join` it may wait for the cluster for as long as it takes; a rebuild
 * changes nothing meanwhile.
 */
export async function prepareDirectory(settings: DirectorySettings): Promise<PreparedDirectory> {
  const { disk, logger, rebuild } = settings;
  await requireLinkTargets(disk);
  const stored = await readOwnIdentity(settings);
  if (stored !== undefined) await syncFoundNames(disk);
  const newcomer = newcomerOf(settings, stored);
  if (newcomer !== undefined) return await enterCluster(settings, newcomer);
  // A `--join` that came to nothing has left it without a name.
  const found = stored !== "damaged" && stored?.nodeId === "" ? undefined : stored;
  const known = await knownMembers(settings, found);
  if (rebuild) requirePeers(known);
  const prepared = (identity: Identity): PreparedDirectory => ({ identity, known });
  if (found === "damaged") {
    requireName(settings);
    return prepared(await rebuildDirectory(settings, known, undefined));
  }
  if (found === undefined) return prepared(await emptyDirectory(settings, newIdentity(settings, "")));
  const isOutdated = await isMarkedOutdated(disk, found);
  if (isOutdated && !rebuild) throw outdatedError();
  if (rebuild && found.stage === "formed" && (found.rebuilt !== true || isOutdated)) {
    return prepared(await rebuildDirectory(settings, known, found));
  }
  if (found.stage === "formed") await settings.meetCluster(found, known);
  const identity = rebuild ? found : withoutMark(found);
  if (identity !== found) await writeIdentity(disk, identity);
  if (rebuild && found.rebuilt === true) {
    logger.warn("the data here was rebuilt already, and is gone on with: --rebuild can be left out now");
  }
  // Until it is a member a node has no data; what lies here is of an earlier life.
  if (identity.stage !== "formed") await removeData(disk);
  return prepared(identity);
}

/** The data turned out to be damaged, although `--rebuild` had no reason to do anything. */
export async function rebuildAgain(
  settings: DirectorySettings,
  { identity, known }: PreparedDirectory,
): Promise<PreparedDirectory> {
  return { identity: await rebuildDirectory(settings, known, identity), known };
}

/** Who is to enter a running cluster: a node that has not been in one, and founds none. The same disk after any crash. */
function newcomerOf(
  settings: DirectorySettings,
  found: Identity | "damaged" | undefined,
): Identity | undefined {
  const { id, founders = [], join } = settings;
  if (join.length === 0 || found === "damaged" || founders.some((founder) => founder.id === id))
    return undefined;
  const identity = found ?? newIdentity(settings, "");
  const isNew = identity.stage === "fresh" && identity.clusterId === "";
  return isNew ? { ...identity, nodeId: id ?? nodeId("") } : undefined;
}

async function enterCluster(settings: DirectorySettings, fresh: Identity): Promise<PreparedDirectory> {
  const { address, clock, disk, join, logger, transportOf } = settings;
  const { nodeId: id } = fresh;
  await emptyDirectory(settings, fresh);
  const greeting = { ...fresh, nodeId: id === "" ? nodeId(`new-${fresh.disk}`) : id };
  const joined = await joinCluster(
    { addresses: join, id, disk: fresh.disk, address },
    { clock, logger, transport: transportOf(greeting) },
  );
  const { clusterId, memberNumber, incarnation, known } = joined;
  await writeKnownMembers(disk, clusterId, known);
  await settings.beginLog();
  const identity: Identity = {
    ...fresh,
    nodeId: nodeId(joined.id),
    clusterId,
    memberNumber,
    incarnation,
    stage: "formed",
  };
  await writeIdentity(disk, identity);
  logger.info("entered the cluster", { node: joined.id, cluster: clusterId, member: memberNumber });
  return { identity, known };
}

/** Whom the node looks for, and with how many members its cluster began. */
async function knownMembers(
  settings: DirectorySettings,
  found: Identity | "damaged" | undefined,
): Promise<KnownMembers> {
  const { address, disk, founders, join } = settings;
  const id = settings.id ?? (found === "damaged" ? undefined : found?.nodeId) ?? FIRST_ID;
  const named = foundersOf(founders ?? [{ id, address }]);
  if (found === undefined || (found !== "damaged" && found.clusterId === "")) {
    if (named.members.some((member) => member.id === id)) return named;
    throw new MinikeyError("BAD_CONFIG", `--cluster does not name this node, ${id}`);
  }
  const clusterId = found === "damaged" ? undefined : found.clusterId;
  const kept = await readKept(settings, clusterId);
  if (kept !== undefined) {
    warnOfStrangers(settings, kept);
    return withAddresses(kept, founders ?? []);
  }
  if (founders === undefined && join.length > 0) return await askCluster(settings, found);
  if (clusterId === undefined) return named;
  // Release 0.1.0 has left it to the command line.
  requireFounders(settings, clusterId, named);
  await writeKnownMembers(disk, clusterId, named);
  return named;
}

/** What was written down. What is damaged is not missed where the command line leads to the others as well. */
async function readKept(
  { disk, founders, join, logger }: DirectorySettings,
  clusterId: string | undefined,
): Promise<KnownMembers | undefined> {
  try {
    return await readKnownMembers(disk, clusterId);
  } catch (error) {
    const isDamaged = error instanceof MinikeyError && error.code === "DATA_CORRUPT";
    if (!isDamaged || (founders === undefined && join.length === 0)) throw error;
    logger.warn("what is known of the other nodes is read anew", { reason: error.message });
    return undefined;
  }
}

async function askCluster(settings: DirectorySettings, found: Identity | "damaged"): Promise<KnownMembers> {
  const { clock, disk, join, logger, transportOf } = settings;
  const identity = found === "damaged" ? newIdentity(settings, "") : found;
  const { clusterId } = identity;
  const known = await askForMembers(
    { addresses: join, clusterId, disk: identity.disk },
    { clock, logger, transport: transportOf(identity) },
  );
  if (clusterId !== "") await writeKnownMembers(disk, clusterId, known);
  return known;
}

function warnOfStrangers({ founders = [], logger }: DirectorySettings, { members }: KnownMembers): void {
  const strangers = founders.filter((one) => members.every((member) => member.id !== one.id));
  if (strangers.length === 0) return;
  const unknown = strangers.map(({ id }) => id).join(", ");
  logger.warn("--cluster has no effect on a node that has its cluster: others enter it with --join", {
    unknown,
  });
}

/** How many members the node in that directory knows of, this one included; 0 when there is none. */
export async function countMembers(dataDir: string): Promise<number> {
  if (!existsSync(joinPath(dataDir, IDENTITY_FILE))) return 0;
  // What is wrong with the files is said when the directory is prepared.
  const known = await readKnownMembers(await openDisk(dataDir), undefined).catch(() => undefined);
  return known?.members.length ?? 1;
}

/** What the user says of where they are is newer than what was written down. */
function withAddresses({ founders, members }: KnownMembers, told: readonly Founder[]): KnownMembers {
  const addressOf = (member: KnownMember) => told.find(({ id }) => id === member.id)?.address;
  return {
    founders,
    members: members.map((member) => ({ ...member, address: addressOf(member) ?? member.address })),
  };
}

async function readOwnIdentity(settings: DirectorySettings): Promise<Identity | "damaged" | undefined> {
  const { dataDir, disk, id, rebuild } = settings;
  let found: Identity | undefined;
  try {
    found = await readIdentity(disk);
    if (found === undefined) {
      await requireNoData(disk);
      await requireNoNodes(dataDir, disk);
    }
  } catch (error) {
    if (rebuild && error instanceof MinikeyError && error.code === "DATA_CORRUPT") return "damaged";
    throw error;
  }
  if (found === undefined || id === undefined || found.nodeId === id) return found;
  // Who was refused for his name tries another one.
  const mayRename = settings.join.length > 0 && found.stage === "fresh" && found.clusterId === "";
  if (found.nodeId !== "" && !mayRename) {
    throw new MinikeyError(
      "WRONG_CLUSTER",
      `the data directory ${dataDir} belongs to node ${found.nodeId}, not to ${id}`,
    );
  }
  return found;
}

/** What has no identity any more may be all that there is of a cluster: it is not taken for a new node's. */
async function requireNoData(disk: Disk): Promise<void> {
  const directory = await findDataFiles(disk);
  if (directory === undefined) return;
  throw new MinikeyError("DATA_CORRUPT", `identity.json is missing, but there is data in ${directory}`);
}

/** Who starts a node where `minikey cluster` keeps its nodes looks for their data, and would find an empty database. */
export async function requireNoNodes(dataDir: string, disk: Disk): Promise<void> {
  const names = await onDisk("list", dataDir, disk.list(""));
  const nodes: string[] = [];
  for (const name of names) if (await hasIdentity(disk, name)) nodes.push(name);
  if (nodes.length === 0) return;
  const goOn = names.includes(CLUSTER_FILE)
    ? "`minikey cluster` goes on with them"
    : `each is started with its own, such as ${dataDir}/${nodes[0]}`;
  throw new MinikeyError(
    "BAD_CONFIG",
    `${dataDir} holds the data of other nodes, in ${shorten(nodes.join(", "), SHOWN_LENGTH_MAX)}: ${goOn}; ` +
      "a new database needs another data directory",
  );
}

async function hasIdentity(disk: Disk, directory: string): Promise<boolean> {
  try {
    await (await disk.open(`${directory}/${IDENTITY_FILE}`)).close();
    return true;
  } catch {
    // No directory, or none that this user may look into.
    return false;
  }
}

function requirePeers({ members }: KnownMembers): void {
  if (members.length > 1) return;
  throw new MinikeyError(
    "BAD_CONFIG",
    "--rebuild needs other replicas to fetch the data from, and there are none",
  );
}

/** Only the identity says who a node is that the cluster has named: under another's name it would take that one's place. */
function requireName({ founders, id }: DirectorySettings): void {
  if (id !== undefined || founders !== undefined) return;
  throw new MinikeyError("BAD_CONFIG", "identity.json is damaged: say with --id which node this is");
}

function requireFounders(
  { dataDir, founders }: DirectorySettings,
  clusterId: string,
  { members }: KnownMembers,
): void {
  const names = members.map(({ id }) => id);
  if (isFoundedBy(clusterId, names)) return;
  throw new MinikeyError(
    "BAD_CONFIG",
    `the cluster of ${dataDir} was founded by other nodes than ${names.join(", ")}: ` +
      (founders === undefined ? "--cluster must name them once more" : "--cluster must name the same"),
  );
}

/** @param found undefined where it is damaged */
async function rebuildDirectory(
  settings: DirectorySettings,
  known: KnownMembers,
  found: Identity | undefined,
): Promise<Identity> {
  const { clock, logger, transportOf } = settings;
  // Once the cluster has agreed, there is no way back to the data here.
  await requireRemovable(settings.disk);
  const { clusterId = "", memberNumber = 0 } = found ?? {};
  const fresh = newIdentity({ ...settings, id: found?.nodeId ?? settings.id }, clusterId);
  const { nodeId: id, disk } = fresh;
  const rebuild = new Rebuild(
    { id, clusterId, memberNumber, disk, peers: peersOf(id, known) },
    { clock, logger, transport: transportOf(fresh) },
  );
  return await emptyDirectory(settings, { ...fresh, clusterId: await rebuild.run(), rebuilt: true });
}

/** The other members' addresses. */
export function peersOf(self: NodeId, { members }: KnownMembers): ReadonlyMap<NodeId, string> {
  return new Map(members.filter(({ id }) => id !== self).map(({ id, address }) => [id, address]));
}

/** From the moment that the identity is written, what else lies there counts for nothing. */
async function emptyDirectory({ disk }: DirectorySettings, identity: Identity): Promise<Identity> {
  await writeIdentity(disk, identity);
  await removeData(disk);
  return identity;
}

async function removeData(disk: Disk): Promise<void> {
  await removeDataFiles(disk);
  await onDisk("remove", "the file outdated", removeOutdatedMark(disk));
  await onDisk("sync", "the data directory", disk.syncDirectory(""));
}

function newIdentity({ id = FIRST_ID, random }: DirectorySettings, clusterId: string): Identity {
  const disk = random.id48().toString(36);
  return { nodeId: id, clusterId, memberNumber: 0, incarnation: 0, disk, stage: "fresh" };
}

function withoutMark(identity: Identity): Identity {
  if (identity.rebuilt !== true) return identity;
  const { rebuilt: _, ...rest } = identity;
  return rest;
}
