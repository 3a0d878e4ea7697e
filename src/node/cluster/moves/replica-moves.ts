/**
 * What this node adds to the cluster map while replicas move (docs/adr/0019):
 *
 * - as the leader of a group, that the group does without the nodes that were leaving;
 * - of its own replicas, that they are deleted, and of those of eventual partitions, that they have come or may go;
 * - as the leader of the metadata group, what partitions weigh, and which move next.
 *
 * All of it is written by what the newest map says, and only while that is the one that this node follows: whatever was
 * found to be so is so as of that map.
 */
import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  META_GROUP,
  type NodeId,
  partitionId,
} from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { MovesInfo } from "../../protocol/database.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { Groups } from "../../replication/groups.js";
import { type LogVersions, MOVES } from "../../replication/log-versions.js";
import type { WantedMembers } from "../../replication/next-configuration.js";
import { Absences } from "../absences.js";
import type { ClusterView } from "../cluster-view.js";
import type { ClusterMap, Keyspace } from "../map/cluster-map.js";
import { holdersIn, withArrived, withDeleted, withLeft } from "../map/moved-partitions.js";
import { isPinned } from "../map/split-map.js";
import { metadataMembersIn, partitionMembers, untilThird } from "../map/wanted-members.js";
import type { MapReconciler } from "../map-reconciler.js";
import { MoveWatch } from "./move-watch.js";
import { Places, type PlannerView, planMoves } from "./placement-planner.js";
import { type WeighingRules, Weights } from "./weights.js";

export interface ReplicaMovesHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly groups: Groups;
  readonly view: ClusterView;
  readonly versions: LogVersions;
  readonly reconciler: MapReconciler;
  /** Not heard for so long, a member's replicas are made anew elsewhere; left out: 10 minutes. */
  readonly replaceAfterMs?: number | undefined;
  readonly weighing?: WeighingRules | undefined;
  /** While nobody can tell, eventual partitions stay where they are. */
  readonly eventual?: EventualMoves;
}

/** What a node says of its own replicas of eventual partitions, which have no leader to say it. */
export interface EventualMoves {
  /** The replica, which is `coming`, has been filled. */
  hasArrived(group: GroupId): boolean;
  /** The others have all that the replica has, which is `leaving`, and it answers nothing any more. */
  mayLeave(group: GroupId): boolean;
}

/** A partition on its way, as the map has it. */
interface Move {
  readonly keyspace: Keyspace;
  readonly partition: number;
  readonly group: GroupId;
  readonly coming: readonly NodeId[];
  readonly leaving: readonly NodeId[];
  readonly left: readonly NodeId[];
}

interface Departure {
  readonly keyspace: KeyspaceId;
  readonly partition: number;
  readonly nodes: readonly NodeId[];
}

/** What the map does not say yet. */
interface News {
  /** By this node. */
  readonly deleted: readonly Move[];
  /** On this node. */
  readonly arrived: readonly Move[];
  readonly departures: readonly Departure[];
  readonly isPlanNew: boolean;
}

const REPLACE_AFTER_MS = 600_000;
const PLAN_MS = 200;
/** For a node that has joined to be heard, and given copies. */
const JOINING_MS = 5_000;

export class ReplicaMoves {
  readonly #host: ReplicaMovesHost;
  readonly #absences: Absences;
  #moves: { readonly map: ClusterMap | undefined; readonly list: readonly Move[] } = {
    map: undefined,
    list: [],
  };
  readonly #places = new Places();
  readonly #weights: Weights;
  readonly #watch: MoveWatch;
  #plannedMs = Number.NEGATIVE_INFINITY;
  #isWriting = false;

  constructor(host: ReplicaMovesHost) {
    this.#host = host;
    this.#absences = new Absences(host.clock);
    const { clock, logger, view } = host;
    const sizeOf = (group: GroupId) => this.#sizeOf(group);
    this.#weights = new Weights(clock, sizeOf, host.weighing);
    this.#watch = new MoveWatch({
      clock,
      logger,
      sizeOf,
      sizes: view.sizes,
      planner: this.#planner,
      places: this.#places,
    });
  }

  /** As `Database.moves`. */
  info(): MovesInfo | undefined {
    const { reconciler, versions } = this.#host;
    return versions.mayClientsUse(MOVES) ? this.#watch.info(reconciler.map) : undefined;
  }

  /** Who is to be in a group that this node leads; undefined when the map does not know it. */
  wantedMembers(group: GroupReplica): WantedMembers | undefined {
    const { reconciler, versions } = this.#host;
    const { map } = reconciler;
    if (group.id !== META_GROUP) {
      const place = reconciler.placeOf(group.id);
      if (place === undefined) return undefined;
      const wanted = partitionMembers(map, place.keyspace, place.partition);
      return this.#isThirdExpected(map, place) ? untilThird(wanted, group.core.configuration.voters) : wanted;
    }
    if (map.epoch === 0) return undefined;
    return metadataMembersIn(versions, map, group.core.configuration.voters, this.#planner);
  }

  /** Another node has just joined, and may be given a copy as soon as it is heard. */
  #isThirdExpected(
    { members }: ClusterMap,
    { keyspace, partition }: Pick<Move, "keyspace" | "partition">,
  ): boolean {
    const nodes = keyspace.placement[partition];
    if (nodes.length !== 2 || keyspace.replicas < 3) return false;
    const isNew = (node: NodeId) => !nodes.includes(node) && this.#absences.knownMs(node) < JOINING_MS;
    return members.some(({ id, isDraining }) => isDraining !== true && isNew(id));
  }

  /** From time to time. */
  run(): void {
    const { clock, logger, reconciler, versions } = this.#host;
    const { map } = reconciler;
    this.#absences.look(
      map.members.map(({ id }) => id),
      (node) => this.#isActive(node),
    );
    if (this.#isWriting || map.epoch === 0 || !versions.canAllApply(MOVES)) return;
    this.#watch.run(map, this.#leadsMap);
    if (!this.#leadsMap) this.#weights.forget();
    const moves = this.#movesIn(map);
    const deleted = reconciler.hasFollowed ? moves.filter(({ left }) => left.includes(this.#host.self)) : [];
    const arrived = moves.filter(
      ({ group, coming }) =>
        coming.includes(this.#host.self) && this.#host.eventual?.hasArrived(group) === true,
    );
    const departures = moves.flatMap((move) => this.#departureFrom(move) ?? []);
    const isPlanDue = this.#leadsMap && clock.monotonicMs() - this.#plannedMs >= PLAN_MS;
    if (isPlanDue) this.#plannedMs = clock.monotonicMs();
    const isPlanNew = isPlanDue && this.#plan(map) !== map;
    if (deleted.length + arrived.length + departures.length === 0 && !isPlanNew) return;
    this.#isWriting = true;
    this.#write(map, { deleted, arrived, departures, isPlanNew })
      .catch((error: unknown) => {
        logger.debug("the map does not say yet how replicas have moved", { error: String(error) });
      })
      .finally(() => {
        this.#isWriting = false;
      });
  }

  async #write(map: ClusterMap, { deleted, arrived, departures, isPlanNew }: News): Promise<void> {
    const { self, reconciler } = this.#host;
    const confirmed = await this.#confirm(departures);
    await reconciler.editor.update((newest) => {
      if (newest.epoch !== map.epoch || reconciler.map !== map) return newest;
      let next = newest;
      for (const { keyspace, partition } of deleted) next = withDeleted(next, keyspace.id, partition, self);
      for (const { keyspace, partition } of arrived) next = withArrived(next, keyspace.id, partition, self);
      for (const { keyspace, partition, nodes } of confirmed)
        next = withLeft(next, keyspace, partition, nodes);
      return isPlanNew ? this.#plan(next) : next;
    });
  }

  #plan(map: ClusterMap): ClusterMap {
    return planMoves(this.#weights.weigh(map), this.#planner, this.#places);
  }

  /**
   * Those departures that hold now. A leader may have been deposed without knowing, and another may have taken back in
   * who has left: so it asks a majority whether it still leads, after it has read the map by which it goes.
   */
  async #confirm(departures: readonly Departure[]): Promise<readonly Departure[]> {
    const { groups } = this.#host;
    const areConfirmed = await Promise.all(
      departures.map(async ({ keyspace, partition }) => {
        const group = groups.get(groupOf(keyspace, partitionId(partition)));
        if (group === undefined) return true;
        return await new Promise<boolean>((resolve) => {
          group.awaitReadable(resolve);
        });
      }),
    );
    return departures.filter(({ keyspace, partition }, i) => {
      const group = groupOf(keyspace, partitionId(partition));
      const move = this.#movesIn(this.#host.reconciler.map).find((one) => one.group === group);
      return areConfirmed[i] && move !== undefined && this.#departureFrom(move) !== undefined;
    });
  }

  /** The nodes that a group does without now, as far as this node can say so. */
  #departureFrom({ keyspace, partition, group: id, leaving }: Move): Departure | undefined {
    const { self, groups, eventual } = this.#host;
    if (leaving.length === 0) return undefined;
    if (keyspace.consistency === "eventual") {
      const mayLeave = leaving.includes(self) && eventual?.mayLeave(id) === true;
      return mayLeave ? { keyspace: keyspace.id, partition, nodes: [self] } : undefined;
    }
    const group = groups.get(id);
    if (group?.isLeader !== true || !group.core.canServe) return undefined;
    const { voters } = partitionMembers(this.#host.reconciler.map, keyspace, partition);
    // Committed, and not about to change.
    const isSettled = [group.machine.configuration, group.core.configuration].every(
      (now) =>
        now.votersOutgoing.length + now.learners.length === 0 &&
        now.voters.length === voters.length &&
        voters.every((voter) => now.voters.includes(voter)),
    );
    return isSettled ? { keyspace: keyspace.id, partition, nodes: leaving } : undefined;
  }

  /** Made once for each map. */
  #movesIn(map: ClusterMap): readonly Move[] {
    if (this.#moves.map !== map) this.#moves = { map, list: listMoves(map) };
    return this.#moves.list;
  }

  get #leadsMap(): boolean {
    const meta = this.#host.groups.get(META_GROUP);
    return meta?.isLeader === true && meta.core.canServe;
  }

  #isActive(node: NodeId): boolean {
    return node === this.#host.self || this.#host.view.stateOf(node) === "active";
  }

  readonly #planner: PlannerView = {
    isActive: (node) => this.#isActive(node),
    isGone: (node) => this.#absences.silentMs(node) > (this.#host.replaceAfterMs ?? REPLACE_AFTER_MS),
    canMove: (keyspace) =>
      keyspace.consistency === "strong" ||
      (this.#host.eventual !== undefined && !isPinned(this.#host.reconciler.map, keyspace)),
    leaderOf: (group) => this.#host.view.presentLeaderOf(group),
    comingTo: (group) => this.#comingTo(group),
    hasRoom: (node, group) => this.#host.view.sizes.hasRoom(node, this.#sizeOf(group) ?? 0),
    hasMostOf: (node, group) =>
      2 * (this.#host.view.sizes.of(group, [node]) ?? 0) >= (this.#sizeOf(group) ?? 0),
  };

  #sizeOf(group: GroupId): number | undefined {
    const place = this.#host.reconciler.placeOf(group);
    return place && this.#host.view.sizes.of(group, holdersIn(place.keyspace, place.partition));
  }

  #comingTo(group: GroupId): readonly NodeId[] | undefined {
    const { reconciler, view } = this.#host;
    const place = reconciler.placeOf(group);
    if (place === undefined) return undefined;
    const { keyspace, partition } = place;
    if (keyspace.consistency === "eventual") return keyspace.moved?.[partition]?.coming ?? [];
    const led = view.presentLeaderOf(group) === undefined ? undefined : view.led(group);
    const isVoter = (node: NodeId) =>
      led?.voters.some((voter) => voter === reconciler.replicaOn(node, group));
    return led && keyspace.placement[partition].filter((node) => isVoter(node) !== true);
  }
}

function listMoves(map: ClusterMap): Move[] {
  return map.keyspaces.flatMap((keyspace) =>
    Object.entries(keyspace.moved ?? {}).flatMap(([name, { coming = [], leaving, left }]) => {
      if (coming.length + leaving.length + left.length === 0) return [];
      const partition = Number(name);
      const group = groupOf(keyspace.id, partitionId(partition));
      return [{ keyspace, partition, group, coming, leaving, left }];
    }),
  );
}
