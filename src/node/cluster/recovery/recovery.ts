/**
 * `minikey node recover`: the cluster goes on without members with whom it has lost a majority of something for good.
 *
 *   whoever is asked            every node that is left              the one with the newest map
 *        ├─ how far are your replicas? whom do you hear? ─▶│                   │
 *        ├─ hear the lost ones no more ───────────────────▶│ (durably)         │
 *        ├─ lead the cluster map alone, if it has lost its majority ──────────▶│
 *        ├─ the map without them ─────────────────────────────────────────────▶│
 *        │                    its leader, until all are served: for each partition without a majority,
 *        │                    the node with the newest replica of it is to lead it alone
 *
 * - Nothing is given up that any node hears or that answers a question, and nothing that was not named.
 * - Each step finds what was done before, so that the command can be given again after a crash. What the map says
 *   already, its leader finishes by itself.
 * - The choice is the same whoever makes it: without a leader no log grows.
 */
import { MinikeyError, mayPass } from "../../../core/errors.js";
import { groupOf, keyspaceOf, META_GROUP, type NodeId, partitionId, partitionOf } from "../../../core/ids.js";
import { shorten } from "../../../core/text.js";
import type { Clock } from "../../../ports/clock.js";
import type { RecoveryControl, RecoveryPlan } from "../../protocol/database.js";
import { notJoined } from "../../protocol/refusal.js";
import {
  type ClusterMap,
  type Keyspace,
  type Member,
  memberReplica,
  partitionReplica,
} from "../map/cluster-map.js";
import { memberNamed } from "../map/members.js";
import { holdersIn } from "../map/moved-partitions.js";
import type { MapReconciler } from "../map-reconciler.js";
import type { PeerRegistry } from "../peer-registry.js";
import {
  hasLostMajority,
  lossOf,
  newestOf,
  type ReplicaLog,
  replicasLeft,
  withHolders,
  withoutLost,
} from "./lost-majority.js";
import { RecoveryOrders, type RecoveryOrdersParts } from "./recovery-orders.js";
import { type Comeback, type LogsByNode, RecoveryPeers, type RecoveryPeersParts } from "./recovery-peers.js";

export interface RecoveryParts extends RecoveryOrdersParts, Omit<RecoveryPeersParts, "orders"> {
  readonly clock: Clock;
  readonly reconciler: Pick<MapReconciler, "map" | "editor">;
  readonly peers: Pick<PeerRegistry, "own" | "addressOf">;
}

/** Whoever is there has been heard by then. */
const HEARD_AFTER_MS = 5_000;
/** For the map to be served again, and then for the partitions. */
const DONE_WITHIN_MS = 12_000;
const LOOK_AGAIN_MS = 100;
const CONTINUE_MS = 300;
const TELL_EVERY_MS = 10_000;
/** Of a name that an error repeats. */
const NAME_LENGTH_MAX = 64;

export class Recovery implements RecoveryControl {
  readonly orders: RecoveryOrders;
  readonly #parts: RecoveryParts;
  readonly #peers: RecoveryPeers;
  readonly #startedMs: number;
  #isContinuing = false;
  #continuedMs = Number.NEGATIVE_INFINITY;
  #toldMs = Number.NEGATIVE_INFINITY;

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
    this.orders = new RecoveryOrders(parts);
    this.#peers = new RecoveryPeers({ ...parts, orders: this.orders });
    this.#startedMs = parts.clock.monotonicMs();
  }

  /** @param named who is to be given up, where that has been said */
  async plan(named: readonly NodeId[] = []): Promise<RecoveryPlan> {
    const { clock, reconciler } = this.#parts;
    const { map } = reconciler;
    if (map.epoch === 0) throw notJoined();
    if (clock.monotonicMs() - this.#startedMs < HEARD_AFTER_MS) {
      throw new MinikeyError("CONFLICT", "this node has just been started: ask again in a few seconds");
    }
    await this.#requireNoNewcomer(map);
    const unheard = map.members.map(({ id }) => id).filter((id) => !this.orders.isThere(id));
    const answering = await this.#peers.answering(map, unheard);
    const behind = await this.#behindOf(map, answering);
    const lost = unheard.filter((id) => !behind.includes(id));
    if (lost.length === 0) throw (await this.#stoppedByEmptyDisks(map)) ?? nobodyLost(map, named);
    const without = new Set(lost);
    const mapLogs = await this.#peers.logs(map, without, keyspaceOf(META_GROUP));
    const back = answering.find((id) => this.orders.isGivenUp(id));
    if (back !== undefined)
      throw hasComeBack(back, votesOnMap(map, back, mapLogs) ? [...mapLogs.keys()] : []);
    requireSilent(lost, mapLogs);
    const there = answering.find((id) => lost.includes(id));
    if (there !== undefined) throw notLost(there, "it answers, though the other nodes do not hear it");
    requireNewestMap(map, mapLogs);
    const isMapLost = comebackOfMap(map, without, mapLogs) !== undefined;
    const keyspaces: RecoveryPlan["keyspaces"][number][] = [];
    for (const keyspace of map.keyspaces) {
      const isStrong = keyspace.consistency === "strong";
      const logs = isStrong ? allLogs(await this.#peers.logs(map, without, keyspace.id)) : [];
      keyspaces.push(lossOf(map, keyspace, without, logs, this.#parts.view.filled));
    }
    // An eventual keyspace stops for want of all of its replicas alone.
    if (!isMapLost && keyspaces.every(({ stopped, gone }) => stopped + gone === 0)) {
      throw refusal(
        `everything has a majority without ${lost.join(", ")}: \`minikey node remove ${lost[0]} --force\` has the ` +
          "replicas made anew, and loses nothing",
      );
    }
    return { lost, survivors: [...mapLogs.keys()], isMapLost, keyspaces };
  }

  /** One that joined while this node was away would not be asked, though it may have the newest data. */
  async #requireNoNewcomer(map: ClusterMap): Promise<void> {
    const { peers } = this.#parts;
    for (const id of peers.own.filter((peer) => memberNamed(map, peer) === undefined)) {
      if ((await this.#peers.epochOf(id, peers.addressOf(id))) > map.epoch) throw hasNewerMap(id);
    }
  }

  /** Those of `answering` with an earlier map: it may not have this node, which they then do not speak to. They are left. */
  async #behindOf(map: ClusterMap, answering: readonly NodeId[]): Promise<NodeId[]> {
    const asked = new Set(answering.filter((id) => !this.orders.isGivenUp(id)));
    const others = new Set(map.members.map(({ id }) => id).filter((id) => !asked.has(id)));
    const answers = await this.#peers.logs(map, others, keyspaceOf(META_GROUP));
    return [...answers].filter(([, { epoch }]) => epoch < map.epoch).map(([id]) => id);
  }

  /** All members are there, but some with empty disks, and partitions have no majority without what was on these. */
  async #stoppedByEmptyDisks(map: ClusterMap): Promise<MinikeyError | undefined> {
    if (map.recovering !== undefined || map.members.every(({ incarnation }) => incarnation === 1))
      return undefined;
    const emptied = new Set<NodeId>();
    for (const keyspace of map.keyspaces.filter(({ consistency }) => consistency === "strong")) {
      const logs = allLogs(await this.#peers.logs(map, new Set(), keyspace.id));
      for (const { newest } of comebacksIn(map, keyspace, logs).comebacks) {
        for (const id of emptiedIn(map, keyspace, newest)) emptied.add(id);
      }
    }
    if (emptied.size === 0) return undefined;
    const names = [...emptied].join(", ");
    return refusal(
      `partitions have no majority without the data that ${names} had before: stop ${names}, and ask again in a few ` +
        "seconds; a node that was given up can join with an empty directory",
    );
  }

  async recover(ids: readonly NodeId[]): Promise<void> {
    const { logger, reconciler } = this.#parts;
    const { map } = reconciler;
    const { lost, survivors, isMapLost } = await this.plan(ids);
    requireSame(ids, lost, map);
    logger.warn("recovery: the cluster goes on without nodes that are lost for good", {
      lost: lost.join(", "),
      left: survivors.join(", "),
    });
    await this.#peers.giveUp(map, survivors, lost);
    if (isMapLost) await this.#bringBackMap(map, new Set(lost));
    await this.#within(async () => {
      await reconciler.editor.update((newest) => withoutLost(newest, lost));
      return true;
    });
    const isOver = async () => {
      const { members, recovering } = reconciler.map;
      const isWithout = !members.some(({ id }) => lost.includes(id));
      return await Promise.resolve(isWithout && recovering === undefined);
    };
    if (await this.#within(isOver)) return;
    throw new MinikeyError(
      "CONFLICT",
      `${lost.join(", ")} are given up, and the other nodes go on to bring back all partitions: \`minikey status\` shows ` +
        "which have no leader yet, and the log of the nodes what they wait for",
    );
  }

  /** From time to time. */
  run(): void {
    const { clock, groups, reconciler } = this.#parts;
    const { map } = reconciler;
    this.orders.run();
    const meta = groups.get(META_GROUP);
    const leadsMap = meta?.isLeader === true && meta.core.canServe;
    const nowMs = clock.monotonicMs();
    if (map.recovering === undefined || !leadsMap || this.#isContinuing) return;
    if (nowMs - this.#continuedMs < CONTINUE_MS) return;
    this.#continuedMs = nowMs;
    this.#isContinuing = true;
    this.#bringBackPartitions(map)
      .catch((error: unknown) => this.#tell(String(error)))
      .finally(() => {
        this.#isContinuing = false;
      });
  }

  /** Asked again: since the lost ones are not heard any more, the logs stay as they are. */
  async #bringBackMap(map: ClusterMap, lost: ReadonlySet<NodeId>): Promise<void> {
    const logs = await this.#peers.logs(map, lost, keyspaceOf(META_GROUP));
    const comeback = comebackOfMap(map, lost, logs);
    if (comeback !== undefined) await this.#peers.bringBack(map, [comeback], logs);
  }

  async #bringBackPartitions(map: ClusterMap): Promise<void> {
    const { logger, reconciler } = this.#parts;
    if (withHolders(map) !== map) {
      await reconciler.editor.update(withHolders);
      return;
    }
    for (const keyspace of map.keyspaces) {
      if (keyspace.consistency === "eventual") continue;
      const logs = await this.#peers.logs(map, new Set(), keyspace.id);
      const { comebacks, isWhole } = comebacksIn(map, keyspace, allLogs(logs));
      if (comebacks.length > 0) await this.#peers.bringBack(map, comebacks, logs);
      if (comebacks.length > 0 || !isWhole) return;
    }
    let isOver = false;
    await reconciler.editor.update((newest) => {
      isOver = newest.epoch === map.epoch;
      if (!isOver) return newest;
      const { recovering: _, ...rest } = newest;
      return rest;
    });
    if (isOver) logger.info("recovery: all partitions are served again");
  }

  /** Whether it came to that in time. What is refused for the moment is tried again. */
  async #within(isDone: () => Promise<boolean>): Promise<boolean> {
    const { clock } = this.#parts;
    const giveUpMs = clock.monotonicMs() + DONE_WITHIN_MS;
    for (;;) {
      const isLate = clock.monotonicMs() > giveUpMs;
      try {
        if (await isDone()) return true;
      } catch (error) {
        if (!mayPass(error) || isLate) throw error;
      }
      if (isLate) return false;
      await new Promise<void>((resolve) => {
        clock.after(LOOK_AGAIN_MS, resolve);
      });
    }
  }

  #tell(reason: string): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#toldMs < TELL_EVERY_MS) return;
    this.#toldMs = nowMs;
    this.#parts.logger.warn("recovery: waiting to bring back all partitions", { reason });
  }
}

const allLogs = (logs: LogsByNode): ReplicaLog[] => [...logs.values()].flatMap((answer) => answer.logs);

/** Undefined when the cluster map has a majority. */
function comebackOfMap(map: ClusterMap, lost: ReadonlySet<NodeId>, known: LogsByNode): Comeback | undefined {
  const logs = allLogs(known);
  const newest = newestOf(logs);
  const left = map.members.filter(({ id }) => !lost.has(id)).map(memberReplica);
  return newest !== undefined && hasLostMajority(newest.members, left) ? { newest, logs } : undefined;
}

/** The partitions that can have no leader any more. `isWhole`: of all others it is known that they can. */
function comebacksIn(
  map: ClusterMap,
  keyspace: Keyspace,
  logs: readonly ReplicaLog[],
): { readonly comebacks: readonly Comeback[]; readonly isWhole: boolean } {
  const known = new Map(logs.map((log) => [`${log.group} ${log.replica}`, log]));
  const comebacks: Comeback[] = [];
  let isWhole = true;
  for (let partition = 0; partition < keyspace.partitions; partition += 1) {
    const group = groupOf(keyspace.id, partitionId(partition));
    const left = replicasLeft(map, keyspace, partition);
    const here = left.flatMap((replica) => known.get(`${group} ${replica}`) ?? []);
    const newest = newestOf(here);
    // One that its node has yet to open may have more than the others.
    if (newest === undefined || here.length < left.length) isWhole = false;
    else if (hasLostMajority(newest.members, left)) comebacks.push({ newest, logs: here });
  }
  return { comebacks, isWhole };
}

/** The holders of a partition that have come back with another disk, which has no vote in it. */
function emptiedIn(map: ClusterMap, keyspace: Keyspace, { group, members }: ReplicaLog): NodeId[] {
  const partition = partitionOf(group);
  const holders = holdersIn(keyspace, partition);
  const isEmptied = (member: Member) =>
    member.incarnation > 1 && !members.voters.includes(partitionReplica(member, keyspace, partition));
  return map.members.filter((member) => holders.includes(member.id) && isEmptied(member)).map(({ id }) => id);
}

const notLost = (id: NodeId, why: string): MinikeyError =>
  new MinikeyError("CONFLICT", `${id} is not lost: ${why}`);

/** A map that has gone on without the member does not count its vote any more. */
function votesOnMap(map: ClusterMap, id: NodeId, logs: LogsByNode): boolean {
  const member = memberNamed(map, id);
  const voters = newestOf(allLogs(logs))?.members.voters ?? [];
  return member !== undefined && voters.includes(memberReplica(member));
}

/** @param deaf who can hear it again, as nothing has gone on without it */
function hasComeBack(id: NodeId, deaf: readonly NodeId[]): MinikeyError {
  const instead =
    deaf.length === 0
      ? ""
      : `; or, to keep it and lose nothing, stop ${deaf.join(", ")}, delete given-up.json from each one's data ` +
        "directory, and start again";
  return new MinikeyError(
    "CONFLICT",
    `${id} has come back before the recovery that gave it up was over: stop it, and ask again${instead}`,
  );
}

/** Cut off from this node is not lost. */
function requireSilent(lost: readonly NodeId[], logs: LogsByNode): void {
  for (const [node, { hears }] of logs) {
    const heard = lost.find((id) => hears.includes(id));
    if (heard !== undefined) {
      throw notLost(heard, `${node} hears it, or did a moment ago`);
    }
  }
}

/** Members that this node has yet to hear of would not be asked. */
function requireNewestMap({ epoch }: ClusterMap, logs: LogsByNode): void {
  for (const [node, answer] of logs) {
    if (answer.epoch > epoch) throw hasNewerMap(node);
  }
}

const hasNewerMap = (node: NodeId): MinikeyError =>
  refusal(`${node} has a newer cluster map than this node: ask it instead`);

function requireSame(ids: readonly NodeId[], lost: readonly NodeId[], map: ClusterMap): void {
  const stranger = ids.find((id) => memberNamed(map, id) === undefined);
  if (stranger !== undefined) {
    throw new MinikeyError("NOT_FOUND", `the cluster has no member ${shorten(stranger, NAME_LENGTH_MAX)}`);
  }
  const present = ids.find((id) => !lost.includes(id));
  if (present !== undefined) throw refusal(`${present} is there: only nodes that are lost are given up`);
  const other = lost.find((id) => !ids.includes(id));
  if (other !== undefined) {
    throw refusal(`${other} cannot be reached either: start it first, or name it too, and it is given up`);
  }
}

/** Says nothing of keys: an earlier recovery may have lost some. */
function nobodyLost(map: ClusterMap, named: readonly NodeId[]): MinikeyError {
  if (map.recovering !== undefined) {
    return new MinikeyError(
      "CONFLICT",
      `${map.recovering.join(", ")} were given up already, and the cluster is recovering: \`minikey status\` shows how far it is`,
    );
  }
  const strangers = named.filter((id) => memberNamed(map, id) === undefined);
  const names = shorten(strangers.join(", "), NAME_LENGTH_MAX);
  const finding =
    strangers.length === 0 ? "no member is lost" : `the cluster has no member ${names} (any more)`;
  return refusal(
    `${finding}, and nothing is left to do: all members can be reached, or could a few seconds ago`,
  );
}

const refusal = (message: string): MinikeyError => new MinikeyError("BAD_REQUEST", message);
