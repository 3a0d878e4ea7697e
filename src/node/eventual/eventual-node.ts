/** What a node does for eventual keyspaces: its replicas, and what runs between them. */

import { ScanCursors } from "../../commands/listing/scan-cursor.js";
import {
  type GroupId,
  groupOf,
  keyspaceOf,
  type NodeId,
  partitionId,
  partitionOf,
  type ReplicaId,
} from "../../core/ids.js";
import type { Logger } from "../../ports/logger.js";
import { overlappingPartitions } from "../../sharding/partitions.js";
import type { WriteAheadLog } from "../../storage/log/types.js";
import type { ClusterMap } from "../cluster/map/cluster-map.js";
import { copyingIn } from "../cluster/map/eventual-splits.js";
import { countedIn } from "../cluster/map/moved-partitions.js";
import { isRebalanceFast } from "../cluster/map/rebalance-pace.js";
import { splitsIn } from "../cluster/map/split-map.js";
import { groupIn, type Route, type Router } from "../cluster/router.js";
import type { BackgroundWork } from "../pacing/background-work.js";
import type { EventSink } from "../protocol/event-sink.js";
import type { PeerFrame } from "../protocol/peer-frames.js";
import type { StorageLag } from "../replication/checkpoints.js";
import type { ClusterTime } from "../replication/cluster-time.js";
import { EventualCoordinator } from "./commands/coordinator.js";
import { EventualLinks, LINK_LIMITS } from "./links/links.js";
import { Memberships } from "./memberships.js";
import type { EventualHost } from "./parts.js";
import type { EventualReplica } from "./replicas/replica.js";
import { ReplicaSplits } from "./replicas/replica-splits.js";
import { EventualReplicas } from "./replicas/replicas.js";

const HINTS_MAX = 100_000;

export interface EventualNodeParts
  extends Pick<
    EventualHost,
    "self" | "clock" | "random" | "transport" | "congestion" | "requestTimeoutMs" | "preloader"
  > {
  readonly logger: Logger;
  readonly time: Pick<ClusterTime, "nowMs" | "isSure">;
  readonly background: BackgroundWork;
  readonly log: WriteAheadLog;
  readonly notifications: EventSink;
  /** Own writes that a replica remembers for those that are away; `HINTS_MAX` unless said. */
  readonly hintsMax: number | undefined;
  /** As `LinkLimits` has it, unless said. */
  readonly calmWritesMax: number | undefined;
  /** As `NodeOptions` has it. */
  readonly bulkRoundBytes: number | undefined;
  /** That this node follows, and where it sends commands. */
  map(): ClusterMap;
  readonly router: Pick<Router, "eventualRouteOf" | "current" | "isReplaced">;
  /** The node of a member, whatever disk it has. */
  nodeOf(replica: ReplicaId): NodeId | undefined;
  /** How far this node's disk is behind the writes. */
  storageLag(): StorageLag;
  /** Something is to be done at the end of this turn. */
  scheduleTurn(): void;
  /** Calls `run` once the map that this node follows is on its disk. */
  whenMapIsRecorded(run: () => void): void;
}

export class EventualNode {
  readonly replicas: EventualReplicas;
  readonly links: EventualLinks;
  readonly commands: EventualCoordinator;
  readonly splits: ReplicaSplits;
  readonly #parts: EventualNodeParts;

  constructor(parts: EventualNodeParts) {
    this.#parts = parts;
    const { clock, time } = parts;
    const epoch = () => parts.map().epoch;
    const memberships = new Memberships(() => parts.map());
    this.links = new EventualLinks({
      ...parts,
      epoch,
      membersOf: (group) => memberships.of(group),
      isRebalanceFast: () => isRebalanceFast(parts.map()),
      limits: { ...LINK_LIMITS, calmWritesMax: parts.calmWritesMax ?? LINK_LIMITS.calmWritesMax },
      replica: (group) => {
        const replica = this.#current(group);
        return replica?.isFilling === true ? undefined : replica;
      },
      replicas: () => this.replicas.all(),
    });
    this.replicas = new EventualReplicas({
      clock,
      background: parts.background,
      log: parts.log,
      preloader: parts.preloader,
      notifications: parts.notifications,
      hintsMax: parts.hintsMax ?? HINTS_MAX,
      events: {
        onWritten: (replica, batch, after, upTo) => this.links.onWritten(replica, batch, after, upTo),
      },
      nowMs: () => time.nowMs(),
      isTimeSure: () => time.isSure,
      isCurrent: (group, replica) => memberships.of(group)?.members.includes(replica) === true,
      isCopied: (group) => splitsIn(parts.map()).some(({ source }) => source.id === keyspaceOf(group)),
      isSplitOff: (group) => splitsIn(parts.map()).some(({ target }) => target.id === keyspaceOf(group)),
      storageLag: () => parts.storageLag(),
      isCalm: () => this.links.flushTimer.isCalm,
      scheduleTurn: () => parts.scheduleTurn(),
    });
    const { self, random, transport, congestion, requestTimeoutMs, router } = parts;
    const routeOf = (group: GroupId) => router.eventualRouteOf(group);
    const movedOf = (group: GroupId) => routeOf(group)?.keyspace.moved?.[partitionOf(group)];
    this.commands = new EventualCoordinator(
      {
        self,
        clock,
        random,
        transport,
        congestion,
        preloader: parts.preloader,
        requestTimeoutMs,
        epoch,
        holdersOf: (group) => {
          const route = routeOf(group);
          return route === undefined ? [] : countedIn(route.keyspace, partitionOf(group));
        },
        viewOf: (group) => (movedOf(group) === undefined ? 0 : (memberships.of(group)?.mark ?? 0)),
        isMoving: (group) => (movedOf(group)?.leaving.length ?? 0) > 0 || this.#isTakingOver(group),
        successorsOf: (group) => successorsOf(group, routeOf(group)),
        predecessorsOf: (group) => predecessorsOf(group, routeOf(group)),
        currentRoute: (route) => router.current(route),
        routeOf,
        copies: this.links,
        replica: (group) => this.#current(group),
        nowMs: () => time.nowMs(),
      },
      new ScanCursors(),
    );
    this.splits = new ReplicaSplits({
      self,
      clock,
      logger: parts.logger,
      replica: (group) => this.replicas.get(group),
      recordMap: async () =>
        await new Promise((resolve) => {
          parts.whenMapIsRecorded(resolve);
        }),
    });
  }

  /** Some node that can be reached has yet to take over what its replica of the partition before has. */
  #isTakingOver(group: GroupId): boolean {
    const { self, transport } = this.#parts;
    const map = this.#parts.map();
    const split = splitsIn(map).find(({ target }) => target.id === keyspaceOf(group));
    if (split?.isTakenOver !== true) return false;
    return copyingIn(map, split.source).some((node) => node === self || transport.isUp(node));
  }

  /** From the moment on at which others have taken over, as this node knows, an old replica takes and answers nothing. */
  #current(group: GroupId): EventualReplica | undefined {
    return this.#parts.router.isReplaced(keyspaceOf(group)) ? undefined : this.replicas.get(group);
  }

  /** This node's replica of the group is new and has been filled: the map may say that it counts. */
  hasArrived(group: GroupId): boolean {
    return this.links.known(group)?.isFilled === true;
  }

  /** The others have all that this node's replica of the group has, which answers no more: the map may do without it. */
  mayLeave(group: GroupId): boolean {
    return this.links.known(group)?.departure.isOver === true;
  }

  /** No command waits, and nothing is on its way to the disk. */
  get isIdle(): boolean {
    return this.commands.pending === 0 && this.replicas.isIdle;
  }

  /** What another node says. Throws `MinikeyError` for what it cannot mean. */
  onFrame(from: NodeId, frame: Extract<PeerFrame, { type: "request" | "sync" }>): void {
    if (frame.type === "request") this.commands.onFrame(from, frame.group, frame.body);
    else this.links.onFrame(from, frame.group, frame.body);
  }

  onUp(peer: NodeId): void {
    this.commands.onPeerUp(peer);
    this.links.onUp(peer);
  }

  onDown(peer: NodeId): void {
    this.commands.onPeerDown(peer);
    this.links.onDown(peer);
  }

  /** At the end of a turn: what is due leaves. What was written goes into the log when that asks for it. */
  flush(): void {
    this.links.flush();
  }

  /** From time to time. */
  sweep(): void {
    this.commands.sweep();
    this.replicas.sweep();
    this.links.sweep();
  }

  /** The node stops: nothing is asked of others any more. */
  stop(): void {
    this.replicas.stop();
    this.splits.close();
    this.commands.close();
  }

  async close(): Promise<void> {
    this.links.close();
    await this.replicas.close();
  }
}

/** `route`: where commands for the group go now. */
function successorsOf(group: GroupId, route: Route | undefined): readonly GroupId[] {
  if (route === undefined || route.keyspace.id === keyspaceOf(group)) return [];
  const { keyspace } = route;
  const before = keyspace.former?.find(({ id }) => id === keyspaceOf(group));
  if (before === undefined) return [];
  const partitions = overlappingPartitions(partitionOf(group), before.partitions, keyspace.partitions);
  return partitions.map((partition) => groupIn(keyspace, partition));
}

function predecessorsOf(group: GroupId, route: Route | undefined): readonly GroupId[] {
  const { former = [], partitions = 1 } = route?.keyspace ?? {};
  return former.map((before) => {
    const partition = Math.floor((partitionOf(group) * before.partitions) / partitions);
    return groupOf(before.id, partitionId(partition));
  });
}
