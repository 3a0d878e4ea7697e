/**
 * A node's replicas, the map that says where the others are, and the way of a request to any of them, wired to each other.
 * node-services.ts builds on it.
 */

import {
  type GroupId,
  keyspaceOf,
  META_GROUP,
  memberNumberOf,
  type NodeId,
  type ReplicaId,
} from "../core/ids.js";
import { ClusterView } from "./cluster/cluster-view.js";
import { Congestion } from "./cluster/congestion.js";
import { Bootstrap } from "./cluster/formation/bootstrap.js";
import { newClusterId } from "./cluster/formation/bootstrap-steps.js";
import type { Identity } from "./cluster/identity.js";
import { type ClusterMap, foundersIn } from "./cluster/map/cluster-map.js";
import { hasLostDisks } from "./cluster/map/members.js";
import { isRebalanceFast } from "./cluster/map/rebalance-pace.js";
import { MapReconciler } from "./cluster/map-reconciler.js";
import { MemoryLimit } from "./cluster/memory-limit.js";
import { PeerRegistry } from "./cluster/peer-registry.js";
import { Router } from "./cluster/router.js";
import { EventualNode } from "./eventual/eventual-node.js";
import { loggedCommand } from "./logged-commands.js";
import { foundingMapOf, type NodeOptions, type NodeParts } from "./node-options.js";
import { EventPublisher } from "./notifications/event-publisher.js";
import { BackgroundWork } from "./pacing/background-work.js";
import { readSpecOf } from "./partition/field-command.js";
import { PubSub } from "./pubsub/pubsub.js";
import { Checkpoints, type StorageLag } from "./replication/checkpoints.js";
import { ClusterTime } from "./replication/cluster-time.js";
import { type GroupEvents, Groups } from "./replication/groups.js";
import { LogTrimming } from "./replication/log-trimming.js";
import { LogVersions } from "./replication/log-versions.js";
import { Requests } from "./requests/requests.js";
import { BatchCompression } from "./requests/writes/batch-compression.js";

/** What the core tells the rest of its node, and asks of it. */
export type CoreEvents = Pick<
  GroupEvents,
  "onApplied" | "onRoleChange" | "onInstalled" | "scheduleTurn" | "nodeOfMember"
>;

/** What any part of a node may be given. Each says in the type of its host which of it it needs. */
export type NodeContext = NodeOptions & NodeParts & Omit<NodeCore, "context">;

export class NodeCore {
  readonly self: NodeId;
  readonly router = new Router();
  readonly pubsub: PubSub;
  readonly publisher: EventPublisher;
  readonly bootstrap: Bootstrap;
  readonly peers: PeerRegistry;
  readonly view: ClusterView;
  readonly memoryLimit: MemoryLimit;
  readonly versions: LogVersions;
  readonly time: ClusterTime;
  readonly background: BackgroundWork;
  readonly congestion: Congestion;
  readonly groups: Groups;
  readonly logTrimming: LogTrimming;
  readonly eventual: EventualNode;
  readonly requests: Requests;
  readonly reconciler: MapReconciler;
  readonly checkpoints: Checkpoints;
  readonly #options: NodeOptions;
  readonly #parts: NodeParts;
  readonly #events: CoreEvents;

  constructor(identity: Identity, options: NodeOptions, parts: NodeParts, events: CoreEvents) {
    this.#options = options;
    this.#parts = parts;
    this.#events = events;
    this.self = identity.nodeId;
    const { self, map } = this;
    const { clock, logger, transport } = parts;
    this.pubsub = new PubSub(parts);
    this.publisher = new EventPublisher(this.pubsub, this.router);
    this.bootstrap = this.#makeBootstrap(identity);
    this.peers = new PeerRegistry({ clock, logger, identity: this.identity, onFatal: parts.onFatal });
    this.view = new ClusterView(clock, options);
    this.memoryLimit = new MemoryLimit({ ...options, ...parts, self, view: this.view });
    this.versions = new LogVersions({ self, clock, transport, map, founders: () => foundersIn(map()) });
    this.time = new ClusterTime({ self, clock, logger, versions: this.versions, nodes: () => map().members });
    this.background = new BackgroundWork(clock, options.turnMs);
    this.congestion = this.#makeCongestion();
    this.groups = this.#makeGroups();
    const { groups, view, nodeOf } = this;
    this.logTrimming = new LogTrimming({ ...options, self, groups, view, nodeOf });
    this.eventual = this.#makeEventual();
    this.requests = this.#makeRequests();
    this.reconciler = this.#makeReconciler();
    this.checkpoints = new Checkpoints(
      {
        ...parts,
        router: this.router,
        groups: this.groups,
        versions: this.versions,
        eventual: this.eventual.replicas,
        onFailure: parts.onFatal,
      },
      options.unsavedBytesMax,
      options.memoryBytesMax,
    );
  }

  /** It has the fields of this class, which is why the functions below are fields, too. */
  get context(): NodeContext {
    return Object.assign({ ...this.#options, ...this.#parts }, this);
  }

  readonly identity = (): Identity => this.bootstrap.identity;

  readonly map = (): ClusterMap => this.reconciler.map;

  readonly nowMs = (): number => this.time.nowMs();

  readonly storageLag = (): StorageLag => this.checkpoints.lag;

  readonly awayNodes = (): NodeId[] => this.view.away(this.reconciler.map.members);

  readonly nodeOf = (replica: ReplicaId): NodeId | undefined =>
    this.reconciler.nodeOfMember(memberNumberOf(replica));

  readonly leaderOf = (group: GroupId): NodeId | undefined => {
    const core = this.groups.serving(group)?.core;
    // A replica that is new, or on its way out, may not be told of a new leader.
    if (core === undefined) return this.view.leaderOf(group);
    return core.leader === 0 ? undefined : this.nodeOf(core.leader);
  };

  #makeBootstrap(identity: Identity): Bootstrap {
    const { known, peerAddress: address, lookAroundMs = 0 } = this.#options;
    const names = known.members.map(({ id }) => id);
    const freshClusterId = newClusterId(this.#parts.random, names);
    return new Bootstrap({ identity, known, address, lookAroundMs, freshClusterId }, this.#parts);
  }

  #makeCongestion(): Congestion {
    const members = () => this.map().members;
    const onCongested = (peer: NodeId): void => {
      const member = members().find(({ id }) => id === peer);
      if (member === undefined) return;
      this.view.onHeard(peer);
      for (const group of this.groups.all()) group.reportCongested(member.number);
    };
    return new Congestion({ ...this.#parts, self: this.self, members, onCongested });
  }

  #makeGroups(): Groups {
    const { background, publisher: notifications } = this;
    return new Groups({ ...this.#parts, ...this.#options, background, notifications }, this.time, {
      ...this.#events,
      placesIn: (group) => this.requests.placesIn(group),
      onProgress: (group) => this.requests.onProgress(group),
      onDiskFailure: (error) => this.#parts.onFatal(error),
      replicasOf: (group) => this.reconciler.wantedOn(group).length,
      isLogWantedOnDisk: (group) => this.logTrimming.isWantedOnDisk(group),
      isRebalanceFast: () => isRebalanceFast(this.reconciler.map),
      hasLostReplicas: () => hasLostDisks(this.reconciler.map),
    });
  }

  #makeEventual(): EventualNode {
    const { requestTimeoutMs, hintsMax, calmWritesMax, bulkRoundBytes } = this.#options;
    return new EventualNode({
      ...this.#parts,
      self: this.self,
      requestTimeoutMs,
      hintsMax,
      calmWritesMax,
      bulkRoundBytes,
      background: this.background,
      congestion: this.congestion,
      notifications: this.publisher,
      time: this.time,
      map: this.map,
      nodeOf: this.nodeOf,
      router: this.router,
      storageLag: this.storageLag,
      scheduleTurn: this.#events.scheduleTurn,
      whenMapIsRecorded: (run) => this.groups.get(META_GROUP)?.whenCommitIsRecorded(run),
    });
  }

  #makeRequests(): Requests {
    const { groups, router } = this;
    const { clock, random, transport, scripts, preloader } = this.#parts;
    const { requestTimeoutMs, valueBytesMax, batchBudgetBytes } = this.#options;
    return new Requests({
      self: this.self,
      clock,
      random,
      transport,
      scripts,
      preloader,
      requestTimeoutMs,
      valueBytesMax,
      batchBudgetBytes,
      shortReadBytesMax: this.#options.shortReadBytesMax,
      background: this.background,
      time: this.time,
      versions: this.versions,
      view: this.view,
      congestion: this.congestion,
      compression: new BatchCompression(this.context),
      expander: this.#parts.compressor,
      map: this.map,
      leaderOf: this.leaderOf,
      nodeOf: this.nodeOf,
      storageLag: this.storageLag,
      scheduleTurn: this.#events.scheduleTurn,
      specOf: readSpecOf,
      writeSpecOf: loggedCommand,
      replica: (group) => groups.serving(group),
      applyingReplica: (group) => groups.applying(group),
      replicas: () => groups.all(),
      holdersOf: (group) => this.reconciler.holdersOf(group),
      exists: (group) => group === META_GROUP || router.isInUse(keyspaceOf(group)),
      isReplaced: (group) => router.isReplaced(keyspaceOf(group)),
      currentRoute: (route) => router.current(route),
      isDropped: ({ keyspace }) => router.publicKeyspace(keyspace.id) === undefined,
    });
  }

  #makeReconciler(): MapReconciler {
    const { self, peers, groups, requests, router, view } = this;
    return new MapReconciler({
      ...this.#parts,
      self,
      peers,
      groups,
      requests,
      router,
      peerAddress: this.#options.peerAddress,
      founding: foundingMapOf(this.#options),
      known: this.#options.known.members,
      listener: {
        onRemoved: (group) => view.forget(group),
        onRetired: (group) => requests.onReplicaRetired(group),
      },
    });
  }
}
