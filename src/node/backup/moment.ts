/**
 * One moment over all partitions (docs/adr/0026):
 *
 * 1. Each leader has its partitions' writes wait, and answers when nothing is under way in them.
 * 2. When all have answered, everything stands still: that is the moment. Each leader makes sure that it still leads,
 *    captures its partitions, and lets their writes go on.
 *
 * Whoever was answered a write before the moment finds it in the backup, and nothing that was begun after it. No clock is
 * trusted: a leader whose writes went on too early says so, and all is tried again.
 *
 * The metadata group is one of the groups, so the keyspaces and the users are those of the moment, too.
 */
import { MinikeyError } from "../../core/errors.js";
import { type GroupId, groupOf, META_GROUP, type NodeId, partitionId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { Random } from "../../ports/random.js";
import type { ClusterMap, Keyspace } from "../cluster/map/cluster-map.js";
import { isPublic } from "../cluster/map/split-map.js";
import type { TransactionId } from "../partition/transactions.js";
import type { Calls } from "./calls.js";
import { openEventual, requireSettled } from "./eventual-moment.js";
import type { Captured, CapturedGroup } from "./questions.js";

export interface MomentHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Pick<Random, "below" | "id48">;
  readonly calls: Pick<Calls, "ask">;
  /** As this node follows it. */
  map(): ClusterMap;
  leaderOf(group: GroupId): NodeId | undefined;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
}

export interface Moment {
  /** Names what the nodes have captured. */
  readonly backup: string;
  readonly takenAtMs: number;
  readonly map: ClusterMap;
  readonly users: string | undefined;
  /** The document of `notify-keyspace-events`. */
  readonly notifications: string | undefined;
  /** Those that are in the backup, as of the moment. */
  readonly keyspaces: readonly Keyspace[];
  /** Of each strong partition: who has captured it, and the latest version in it. */
  readonly captured: ReadonlyMap<GroupId, { readonly node: NodeId; readonly revision: number }>;
  /** Of each eventual partition: who has kept a replica of it. */
  readonly eventual: ReadonlyMap<GroupId, readonly NodeId[]>;
}

/** Writes wait for so long at most, and longer with each try: a slow node needs more. */
const PAUSE_MS = 100;
const PAUSE_MS_MAX = 2_000;
/** For an answer beside what the work takes. */
const ANSWER_MS = 2_000;
/** To save what was written before the moment. */
const READY_MS = 120_000;
const GIVE_UP_MS = 30_000;
const REST_MS = 50;
const REST_MS_MAX = 2_000;

/** `name`: of the one keyspace that is wanted; all when undefined. Rejects with `MinikeyError`. */
export async function takeMoment(host: MomentHost, name: string | undefined): Promise<Moment> {
  const { clock, logger, random } = host;
  const giveUpMs = clock.monotonicMs() + GIVE_UP_MS;
  for (let tries = 0; ; tries += 1) {
    try {
      return await tryMoment(host, name, Math.min(PAUSE_MS_MAX, PAUSE_MS * 2 ** tries));
    } catch (error) {
      const isWorthAnother = error instanceof MinikeyError && error.retryable;
      if (!isWorthAnother || clock.monotonicMs() > giveUpMs) throw error;
      logger.debug("a backup has to try again", { error: error.message });
    }
    const restMs = Math.min(REST_MS_MAX, REST_MS * 2 ** tries);
    await new Promise<void>((resolve) => {
      clock.after(restMs / 2 + random.below(restMs), resolve);
    });
  }
}

async function tryMoment(host: MomentHost, name: string | undefined, pauseMs: number): Promise<Moment> {
  const { calls, clock, logger } = host;
  const map = host.map();
  const backup = `${host.self}.${host.random.id48().toString(36)}`;
  const byNode = groupsByNode(host, keyspacesIn(map, name));
  const nodes = [...byNode.keys()];
  const askAll = async <T>(question: (node: NodeId) => unknown, limitMs: number): Promise<T[]> =>
    await Promise.all(nodes.map(async (node) => (await calls.ask<T>(node, question(node), limitMs)).value));
  try {
    const startedMs = clock.monotonicMs();
    const pause = (node: NodeId) => ({ do: "pause", backup, groups: byNode.get(node), forMs: pauseMs });
    await askAll(pause, pauseMs + ANSWER_MS);
    const takenAtMs = host.nowMs();
    const answers = await askAll<Captured>(() => ({ do: "capture", backup }), pauseMs + ANSWER_MS);
    const pausedMs = Math.round(clock.monotonicMs() - startedMs);
    const metadata = answers.find((answer) => answer.metadata !== undefined)?.metadata;
    if (metadata === undefined) throw new MinikeyError("CONFLICT", "the cluster map was not captured");
    const mapThen = JSON.parse(metadata.map) as ClusterMap;
    requireSame(keyspacesIn(map, name), keyspacesIn(mapThen, name));
    const captured = new Map<GroupId, { node: NodeId; revision: number }>();
    answers.forEach(({ groups }, i) => {
      for (const { group, revision } of groups) captured.set(group, { node: nodes[i], revision });
    });
    const committed = await committedIn(
      answers.flatMap(({ groups }) => groups),
      async (group, id) => {
        const node = captured.get(group)?.node;
        if (node === undefined)
          throw new MinikeyError("CONFLICT", "a transaction has a partition that is gone");
        return (await calls.ask<boolean>(node, { do: "vote", backup, group, id }, ANSWER_MS)).value;
      },
    );
    await askAll(() => ({ do: "decide", backup, committed }), READY_MS);
    const keyspaces = keyspacesIn(mapThen, name);
    const eventual = await openEventual(calls, backup, mapThen, keyspaces);
    for (const keyspace of keyspaces)
      if (keyspace.consistency === "eventual") requireSettled(host.map(), keyspace);
    logger.info("a backup has its moment", { backup, pausedMs, partitions: captured.size });
    const { users, notifications } = metadata;
    return { backup, takenAtMs, map: mapThen, users, notifications, keyspaces, captured, eventual };
  } catch (error) {
    endBackup(host, backup, new Set([...nodes, ...map.members.map(({ id }) => id)]));
    throw error;
  }
}

/** Nobody waits for the answers: nodes let go by themselves of what nobody asks for. */
export function endBackup(
  { calls }: Pick<MomentHost, "calls">,
  backup: string,
  nodes: Iterable<NodeId>,
): void {
  for (const node of nodes) calls.ask(node, { do: "end", backup }, ANSWER_MS).catch(() => undefined);
}

function keyspacesIn({ keyspaces }: ClusterMap, name: string | undefined): Keyspace[] {
  const wanted = keyspaces.filter(
    (keyspace) => isPublic(keyspace) && (name ?? keyspace.name) === keyspace.name,
  );
  if (wanted.length > 0) return wanted;
  throw new MinikeyError("KEYSPACE_NOT_FOUND", `no keyspace is named '${name}'`);
}

/** The groups that are to stand still, by the node that leads them. */
function groupsByNode(host: MomentHost, keyspaces: readonly Keyspace[]): ReadonlyMap<NodeId, GroupId[]> {
  const byNode = new Map<NodeId, GroupId[]>();
  const add = (group: GroupId) => {
    const leader = host.leaderOf(group);
    if (leader === undefined)
      throw new MinikeyError("NO_QUORUM", "a partition has no leader, and cannot be backed up");
    const groups = byNode.get(leader);
    if (groups === undefined) byNode.set(leader, [group]);
    else groups.push(group);
  };
  add(META_GROUP);
  for (const { id, consistency, partitions } of keyspaces) {
    if (consistency === "eventual") continue;
    for (let i = 0; i < partitions; i += 1) add(groupOf(id, partitionId(i)));
  }
  return byNode;
}

function requireSame(planned: readonly Keyspace[], found: readonly Keyspace[]): void {
  const isSame =
    planned.length === found.length &&
    planned.every(({ id, partitions }, i) => id === found[i].id && partitions === found[i].partitions);
  if (!isSame) throw new MinikeyError("CONFLICT", "the keyspaces have just changed");
}

/**
 * Transactions that some partition had voted for, and that were committed at the moment: all had voted yes. Of one that has
 * neither the vote nor the commit any more, the vote is yet to come, or was no.
 */
async function committedIn(
  groups: readonly CapturedGroup[],
  isCommittedIn: (group: GroupId, id: TransactionId) => Promise<boolean>,
): Promise<TransactionId[]> {
  const holders = new Map<TransactionId, Set<GroupId>>();
  const participantsOf = new Map<TransactionId, readonly GroupId[]>();
  for (const { group, prepared } of groups) {
    for (const { id, participants } of prepared) {
      participantsOf.set(id, participants);
      const known = holders.get(id) ?? new Set();
      holders.set(id, known.add(group));
    }
  }
  const decisions = await Promise.all(
    Array.from(participantsOf, async ([id, participants]) => {
      const other = participants.find((group) => holders.get(id)?.has(group) !== true);
      return other === undefined || (await isCommittedIn(other, id)) ? [id] : [];
    }),
  );
  return decisions.flat();
}
