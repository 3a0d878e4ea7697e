/**
 * A running node: everything that decides, wired to the ports that it was given. The same code runs in a
 * server, in a user's program and in the simulator.
 */

import type { Args } from "../commands/types.js";
import {
  type GroupId,
  type KeyspaceId,
  keyspaceOf,
  type LogIndex,
  META_GROUP,
  memberNumberOf,
  type NodeId,
  type ReplicaId,
} from "../core/ids.js";
import { pauseUntil } from "../core/pause.js";
import { within } from "../core/within.js";
import { Backups } from "./backup/backups.js";
import { USERS_KEY } from "./backup/captures.js";
import { ClusterView } from "./cluster/cluster-view.js";
import { FollowedDocument } from "./cluster/followed-document.js";
import { Bootstrap } from "./cluster/formation/bootstrap.js";
import { newClusterId } from "./cluster/formation/bootstrap-steps.js";
import { Readmission } from "./cluster/formation/readmission.js";
import type { Identity } from "./cluster/identity.js";
import { Keyspaces, keyspaceInfo } from "./cluster/keyspaces.js";
import { type ClusterMap, foundersIn } from "./cluster/map/cluster-map.js";
import { hasLostDisks } from "./cluster/map/members.js";
import { MapReconciler } from "./cluster/map-reconciler.js";
import { MemberKeys, requireSecret } from "./cluster/member-keys.js";
import { Membership } from "./cluster/membership.js";
import { MetadataDocument } from "./cluster/metadata-document.js";
import { ReplicaMoves } from "./cluster/moves/replica-moves.js";
import { PeerRegistry } from "./cluster/peer-registry.js";
import { Router } from "./cluster/router.js";
import { EventualNode } from "./eventual/eventual-node.js";
import { Latches } from "./latches/latches.js";
import { LoadedScripts } from "./loaded-scripts.js";
import { loggedCommand } from "./logged-commands.js";
import { foundingMapOf, type NodeOptions, type NodeParts } from "./node-options.js";
import { EventPublisher } from "./notifications/event-publisher.js";
import { NotificationSetting } from "./notifications/notification-setting.js";
import { openMetadata } from "./open-metadata.js";
import { readSpecOf } from "./partition/field-command.js";
import type { AppliedBatch } from "./partition/partition-machine.js";
import { PeerMessages } from "./peer-messages.js";
import type {
  ClusterStatus,
  Database,
  ReplySink,
  RequestContext,
  SecretStatus,
} from "./protocol/database.js";
import { nodeStopping } from "./protocol/refusal.js";
import { PubSub } from "./pubsub/pubsub.js";
import { hasCaughtUp, Readiness, type ReadinessSource } from "./readiness.js";
import { Checkpoints } from "./replication/checkpoints.js";
import { ClusterTime } from "./replication/cluster-time.js";
import { ConfigurationChanges } from "./replication/configuration-changes.js";
import { FirstElections } from "./replication/first-elections.js";
import type { GroupReplica } from "./replication/group-replica.js";
import { Groups } from "./replication/groups.js";
import { Homes } from "./replication/homes.js";
import { HAND_OVER_MS, LastHandOver } from "./replication/last-hand-over.js";
import { trimLogs } from "./replication/log-trimming.js";
import { LogVersions } from "./replication/log-versions.js";
import { Reports } from "./reports.js";
import { Coordinator } from "./requests/coordinator.js";
import { admissionRules } from "./requests/dispatch/admission.js";
import { CommandDispatch } from "./requests/dispatch/command-dispatch.js";
import { Expiry } from "./requests/expiry.js";
import { awaitAllReplicas } from "./requests/replication-barrier.js";
import { Requests } from "./requests/requests.js";
import { AbandonedTransactions } from "./requests/transactions/abandoned-transactions.js";
import { expiryInfo, mapInfos, measure, sampleStored } from "./status.js";
import { Ticker } from "./ticker.js";
import { groupForWaiting } from "./waiting/group-for-waiting.js";
import { Waits } from "./waiting/waits.js";

export class MinikeyNode implements Database {
  readonly #options: NodeOptions;
  readonly #parts: NodeParts;
  readonly #self: NodeId;
  readonly #bootstrap: Bootstrap;
  readonly #peerRegistry: PeerRegistry;
  readonly #view: ClusterView;
  readonly #time: ClusterTime;
  readonly #reports: Reports;
  readonly #messages: PeerMessages;
  readonly #groups: Groups;
  readonly #eventual: EventualNode;
  readonly #requests: Requests;
  readonly #coordinator: Coordinator;
  readonly #dispatch: CommandDispatch;
  readonly #router = new Router();
  readonly #reconciler: MapReconciler;
  readonly #memberKeys: MemberKeys | undefined;
  readonly #membership: Membership;
  readonly #keyspaces: Keyspaces;
  readonly users: FollowedDocument;
  readonly members: Database["members"];
  readonly recovery: Membership["recovery"];
  readonly backups: Backups;
  readonly pubsub: PubSub;
  readonly notifications: NotificationSetting;
  readonly scripts: Database["scripts"];
  readonly loadedScripts: LoadedScripts;
  readonly waits: Waits;
  readonly #readiness = new Readiness();
  readonly #checkpoints: Checkpoints;
  readonly #expiry: Expiry;
  readonly #firstElections: FirstElections;
  readonly #lastHandOver: LastHandOver;
  readonly #moves: ReplicaMoves;
  readonly #configurations: ConfigurationChanges;
  readonly #abandoned: AbandonedTransactions;
  readonly #startedMs: number;
  readonly #ticker: Ticker;
  /** The groups are open: there is something to make durable at the end. */
  #isOpen = false;
  #isTurnScheduled = false;
  #starting: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;
  #state: "starting" | "running" | "stopping" | "stopped" = "starting";

  constructor(identity: Identity, options: NodeOptions, parts: NodeParts) {
    this.#options = options;
    this.#parts = parts;
    this.#self = identity.nodeId;
    const { clock, random, disk, logger, transport } = parts;
    this.scripts = parts.scripts;
    this.loadedScripts = new LoadedScripts(parts);
    this.pubsub = new PubSub(parts);
    const publisher = new EventPublisher(this.pubsub, this.#router);
    this.#startedMs = clock.monotonicMs();
    const { known } = options;
    const names = known.members.map(({ id }) => id);
    this.#bootstrap = new Bootstrap(
      {
        identity,
        known,
        address: options.peerAddress,
        lookAroundMs: options.lookAroundMs ?? 0,
        freshClusterId: newClusterId(random, names),
      },
      { clock, disk, transport, logger },
    );
    this.#peerRegistry = new PeerRegistry({
      clock,
      logger,
      identity: () => this.#bootstrap.identity,
      onFatal: parts.onFatal,
    });
    this.#view = new ClusterView(clock, options);
    const nodes = () => this.#reconciler.map.members;
    const map = () => this.#reconciler.map;
    const founders = () => foundersIn(map());
    const versions = new LogVersions({ self: this.#self, clock, transport, map, founders });
    this.#time = new ClusterTime({ clock, logger, versions, nodes });
    this.#groups = new Groups({ ...parts, ...options, notifications: publisher }, this.#time, {
      onApplied: (group, batch, index) => this.#onApplied(group, batch, index),
      placesIn: (group) => this.#requests.placesIn(group),
      onProgress: (group) => this.#requests.onProgress(group),
      onRoleChange: (group) => this.#onRoleChange(group),
      onInstalled: (group) => this.#onInstalled(group),
      onDiskFailure: (error) => parts.onFatal(error),
      scheduleTurn: () => this.#scheduleTurn(),
      nodeOfMember: (number) => this.#membership.listenerOf(number),
      replicasOf: (group) => this.#reconciler.wantedOn(group).length,
      hasLostReplicas: () => hasLostDisks(this.#reconciler.map),
    });
    this.#eventual = new EventualNode({
      ...parts,
      self: this.#self,
      requestTimeoutMs: options.requestTimeoutMs,
      notifications: publisher,
      hintsMax: options.hintsMax,
      calmWritesMax: options.calmWritesMax,
      time: this.#time,
      map: () => this.#reconciler.map,
      nodeOf: (replica) => this.#reconciler.nodeOfMember(memberNumberOf(replica)),
      router: this.#router,
      whenMapIsRecorded: (run) => this.#groups.get(META_GROUP)?.whenCommitIsRecorded(run),
      storageLag: () => this.#checkpoints.lag,
      scheduleTurn: () => this.#scheduleTurn(),
    });
    this.#requests = new Requests({
      self: this.#self,
      clock,
      time: this.#time,
      random,
      transport,
      requestTimeoutMs: options.requestTimeoutMs,
      ...{ valueBytesMax: options.valueBytesMax, scripts: parts.scripts, versions, map, view: this.#view },
      replica: (group) => this.#groups.serving(group),
      applyingReplica: (group) => this.#groups.applying(group),
      replicas: () => this.#groups.all(),
      leaderOf: (group) => this.#leaderOf(group),
      holdersOf: (group) => this.#reconciler.holdersOf(group),
      nodeOf: (replica) => this.#reconciler.nodeOfMember(memberNumberOf(replica)),
      exists: (group) => group === META_GROUP || this.#router.keyspaceById(keyspaceOf(group)) !== undefined,
      isReplaced: (group) => this.#router.isReplaced(keyspaceOf(group)),
      currentRoute: (route) => this.#router.current(route),
      writeSpecOf: loggedCommand,
      storageLag: () => this.#checkpoints.lag,
      specOf: readSpecOf,
      scheduleTurn: () => this.#scheduleTurn(),
    });
    this.#reconciler = new MapReconciler({
      ...parts,
      self: this.#self,
      peerAddress: options.peerAddress,
      founding: foundingMapOf(options),
      known: known.members,
      peers: this.#peerRegistry,
      groups: this.#groups,
      requests: this.#requests,
      router: this.#router,
      listener: {
        onRemoved: (group) => this.#view.forget(group),
        onRetired: (group) => this.#requests.onReplicaRetired(group),
      },
    });
    this.#memberKeys =
      parts.trust &&
      new MemberKeys({
        self: this.#self,
        clock,
        logger,
        trust: parts.trust,
        reconciler: this.#reconciler,
        incarnation: () => this.#bootstrap.identity.incarnation,
      });
    this.#membership = new Membership({
      ...{ ...parts, self: this.#self, known, versions, view: this.#view, groups: this.#groups },
      ...{ peers: this.#peerRegistry, reconciler: this.#reconciler, zone: options.zone },
      identity: () => this.#bootstrap.identity,
      leaderOf: (group) => this.#leaderOf(group),
      startRequestsAnew: () => this.#requests.startAnew(),
    });
    this.members = this.#membership.changes;
    this.recovery = this.#membership.recovery;
    const awayNodes = () => this.#view.away(this.#reconciler.map.members);
    this.#keyspaces = new Keyspaces({
      ...{ ...options, ...parts, self: this.#self, awayNodes },
      groups: this.#groups,
      requests: this.#requests,
      storageLag: () => this.#checkpoints.lag,
      splitRoom: this.#membership.splitRoom,
      reconciler: this.#reconciler,
      router: this.#router,
      versions,
      splitReplicas: this.#eventual.splits,
      isOpen: (group) =>
        this.#groups.get(group) !== undefined || this.#eventual.replicas.get(group) !== undefined,
    });
    const users = new MetadataDocument(USERS_KEY, this.#groups, this.#requests);
    this.users = new FollowedDocument(users, clock, options.requestTimeoutMs);
    this.notifications = new NotificationSetting({
      ...{ ...parts, ...options, self: this.#self, versions, map, publisher },
      ...{ groups: this.#groups, requests: this.#requests },
    });
    const base = { self: this.#self, clock, random, logger, transport, versions };
    const latches = new Latches({ ...base, keeper: () => this.#leaderOf(META_GROUP) });
    this.#coordinator = new Coordinator({
      ...base,
      requests: this.#requests,
      latches,
      notifications: publisher,
      turnMs: options.turnMs,
    });
    const homes = new Homes(this.#self, options.homeRules, this.#startedMs);
    this.#dispatch = new CommandDispatch({
      ...{ ...parts, self: this.#self, versions, homes },
      rules: admissionRules(options.valueBytesMax, this.nowMs, random),
      keyspaces: this.#keyspaces,
      router: this.#router,
      reconciler: this.#reconciler,
      requests: this.#requests,
      coordinator: this.#coordinator,
      eventual: this.#eventual.commands,
      isStopping: () => this.#isStopping,
    });
    this.#checkpoints = new Checkpoints(
      { ...parts, groups: this.#groups, eventual: this.#eventual.replicas, onFailure: parts.onFatal },
      options.unsavedBytesMax,
    );
    this.#reports = new Reports({
      ...{ ...parts, self: this.#self, versions, view: this.#view, time: this.#time, groups: this.#groups },
      ...{ reconciler: this.#reconciler, requests: this.#requests, notifications: this.notifications },
      eventual: this.#eventual.replicas,
      homes,
      leaderOf: (group) => this.#leaderOf(group),
    });
    this.#abandoned = new AbandonedTransactions({
      ...{ clock, logger, groups: this.#groups, commits: this.#coordinator.transactions.commits },
      ...{ self: this.#self, transport },
    });
    this.backups = new Backups({
      ...{ ...parts, ...options, self: this.#self, versions, groups: this.#groups, requests: this.#requests },
      ...{ eventual: this.#eventual.replicas, reconciler: this.#reconciler, bootstrap: this.#bootstrap },
      ...{ checkpoints: this.#checkpoints, dispatch: this.#dispatch, nowMs: this.nowMs, awayNodes },
      leaderOf: (group) => this.#leaderOf(group),
    });
    this.waits = new Waits({
      ...{ ...base, nowMs: this.nowMs, view: this.#view },
      epoch: () => this.#reconciler.map.epoch,
      groupOf: (context, key) => groupForWaiting(this.#router, versions, context, key),
      leaderOf: (group) => this.#leaderOf(group),
      groups: this.#groups,
    });
    this.#messages = new PeerMessages({
      ...{ logger, bootstrap: this.#bootstrap, peerRegistry: this.#peerRegistry },
      ...{ pubsub: this.pubsub, waits: this.waits, latches, reconciler: this.#reconciler },
      readmission: new Readmission(this.#reconciler, this.#view, transport, logger),
      ...{ groups: this.#groups, requests: this.#requests, eventual: this.#eventual },
      ...{ backups: this.backups, reports: this.#reports, checkpoints: this.#checkpoints },
      ...{ abandoned: this.#abandoned, membership: this.#membership, loadedScripts: this.loadedScripts },
      isStopped: () => this.#state === "stopped",
    });
    const isBusy = () => this.pendingRequests > 0;
    this.#ticker = new Ticker({ clock, isBusy, tick: () => this.#tick(), runUpkeep: () => this.#sweep() });
    this.#expiry = new Expiry(this.#groups, this.#requests, this.#time);
    this.#firstElections = new FirstElections(this.#groups, clock, this.#isUp);
    this.#lastHandOver = new LastHandOver(this.#groups, clock, this.#isUp, () => this.#reports.leave());
    this.#moves = new ReplicaMoves({
      ...{ ...options, self: this.#self, clock, logger, versions, view: this.#view },
      ...{ groups: this.#groups, reconciler: this.#reconciler, eventual: this.#eventual },
    });
    this.#configurations = new ConfigurationChanges({
      groups: this.#groups,
      clock,
      logger,
      wanted: (group) => this.#moves.wantedMembers(group),
      catchUpWithMap: this.catchUpWithMap,
    });
  }

  // --- Life ---

  /** Resolves once the node is a member of its cluster and its groups are open; not yet that they have leaders. */
  async start(): Promise<void> {
    this.#starting = this.#startUp();
    await this.#starting;
  }

  async #startUp(): Promise<void> {
    const { transport } = this.#parts;
    await this.recovery.orders.load();
    await transport.start(this.#messages);
    const peers = this.#options.known.members.filter(({ id }) => id !== this.#self);
    transport.setPeers(new Map(peers.map((peer) => [peer.id, peer.address])));
    const identity = await this.#bootstrap.run();
    await this.#openGroups(identity);
    if (this.#isStopping) throw nodeStopping();
    this.#ticker.start();
    this.#reports.reportSoon();
    this.#state = "running";
  }

  /** Where clients reach this node; told to the cluster. */
  announce(respAddress: string, httpAddress: string): void {
    this.#reconciler.announce(respAddress, httpAddress);
  }

  /** Before `stop`, while clients are still answered: others lead what they can, and this node is ready no more. */
  readonly handOver = async (): Promise<void> => void (await this.#lastHandOver.run());
  /** Hands leadership over, answers what is under way, makes everything durable, closes. */
  async stop(): Promise<void> {
    this.#stopped ??= this.#shutDown();
    await this.#stopped;
  }

  async #shutDown(): Promise<void> {
    this.#state = "stopping";
    this.#reports.stop();
    this.#bootstrap.stop();
    // Whoever started the node is told why that failed.
    await this.#starting?.catch(() => undefined);
    const { clock, logger, transport, log, diskEngine, memoryEngine } = this.#parts;
    const isIdle = () =>
      this.#requests.isIdle && this.#coordinator.isIdle && this.#eventual.commands.pending === 0;
    logger.info("stopping", await this.#lastHandOver.run(isIdle));
    this.#ticker.stop();
    this.#groups.reserve.stop();
    this.#dispatch.close();
    this.backups.close();
    this.#requests.close();
    this.#eventual.stop();
    // Nothing that they ask for is taken any more: they end with their next step.
    await pauseUntil(clock, () => this.#coordinator.isIdle && this.#eventual.isIdle, 1, HAND_OVER_MS);
    // Removing what was dropped writes to the log, which is closed below.
    await within(clock, HAND_OVER_MS, Promise.all([this.#reconciler.stop(), this.#membership.settled]));
    if (this.#isOpen) await this.#checkpoints.now();
    this.#state = "stopped";
    await transport.stop();
    await log.close();
    for (const group of this.#groups.all()) await group.close();
    await this.#eventual.close();
    await diskEngine.close();
    await memoryEngine.close();
  }

  get #isStopping(): boolean {
    return this.#state === "stopping" || this.#state === "stopped";
  }

  async #openGroups(identity: Identity): Promise<void> {
    const groupManager = await openMetadata(
      identity,
      this.#options,
      this.#parts,
      this.#groups,
      this.#eventual,
    );
    this.#isOpen = true;
    await this.#reconciler.start(groupManager, identity.incarnation);
    this.#followDocuments();
  }

  // --- The turn ---

  #scheduleTurn(): void {
    if (this.#isTurnScheduled) return;
    this.#isTurnScheduled = true;
    this.#ticker.wake();
    this.#parts.clock.atTurnEnd(() => this.#turn());
  }

  #turn(): void {
    this.#isTurnScheduled = false;
    if (this.#state === "stopped") return;
    this.#requests.flush();
    this.#eventual.flush();
    this.#groups.advance();
    this.#parts.transport.flush();
  }

  /** All that is done from time to time shares one timer, and one write to each peer. */
  #tick(): void {
    this.#groups.tick();
    this.#reports.tick();
    this.#expiry.run();
    this.#eventual.sweep();
  }

  #sweep(): void {
    this.#requests.sweep();
    this.#checkpoints.run();
    this.#abandoned.run();
    this.#firstElections.run();
    for (const group of this.#groups.all()) group.sweep();
    trimLogs(this.#groups, this.#options.logBytesKept);
    if (this.#state !== "running") return;
    this.#readiness.isReady(this.#statusSource());
    this.#configurations.run();
    this.#moves.run();
    this.#keyspaces.run();
    this.backups.run();
    this.#reconciler.run();
    this.#memberKeys?.run();
    this.#membership.run();
    this.waits.run();
  }

  // --- Commands ---

  get pendingRequests(): number {
    return this.#requests.pending + this.#dispatch.pending + this.#eventual.commands.pending;
  }

  get expiredKeys(): number {
    return this.#requests.expiredKeys;
  }

  readonly nowMs = (): number => this.#time.nowMs();

  submit(args: Args, context: RequestContext, sink: ReplySink): void {
    this.#dispatch.submit(args, context, sink);
  }

  // --- Keyspaces and status ---

  /** As this node follows it. */
  get clusterMap(): ClusterMap {
    return this.#reconciler.map;
  }

  /** Writes what `make` makes of the newest map. Rejects with `MinikeyError`. */
  async changeMap(make: (map: ClusterMap) => ClusterMap): Promise<void> {
    await this.#reconciler.editor.update(make);
  }

  /** Everything of this node works at this moment; stricter than `status().ready`, which rides out a fail-over. */
  get hasCaughtUp(): boolean {
    return this.#isTakingPart && hasCaughtUp(this.#statusSource());
  }

  /** The node is a member, and the others can say where it is. */
  get #isTakingPart(): boolean {
    return this.#state === "running" && !this.#lastHandOver.hasBegun && this.#reconciler.isAnnounced;
  }

  status(): ClusterStatus {
    return {
      clusterId: this.#bootstrap.identity.clusterId,
      nodeId: this.#self,
      epoch: this.#reconciler.map.epoch,
      version: this.#options.version,
      uptimeSeconds: Math.floor((this.#parts.clock.monotonicMs() - this.#startedMs) / 1000),
      ready: this.#isTakingPart && this.#readiness.isReady(this.#statusSource()),
      loading: this.#state === "starting" || this.#reconciler.map.epoch === 0,
      formats: this.#membership.changes.formats,
      ...mapInfos(this.#statusSource()),
    };
  }

  readonly keyspaceByName = (name: string) => keyspaceInfo(this.#router.keyspaceByName(name));
  readonly keyspaceByNumber = (number: number) => keyspaceInfo(this.#router.keyspaceByNumber(number));
  readonly keyspaceById = (id: KeyspaceId) => keyspaceInfo(this.#router.publicKeyspace(id));
  readonly catchUpWithMap = async () => await this.#reconciler.editor.catchUp();
  readonly createKeyspace: Database["createKeyspace"] = async (to) => await this.#keyspaces.create(to);
  readonly awaitAllReplicas = (id: number) => awaitAllReplicas(this.#requests, this.#router.keyspaceById(id));
  readonly expiryInfo: Database["expiryInfo"] = (of) => expiryInfo(this.#statusSource(), of, this.nowMs());
  readonly sampleKeys: Database["sampleKeys"] = (keyspace) =>
    sampleStored(this.#statusSource(), keyspace, this.#parts.random);
  readonly measures: Database["measures"] = () => measure(this.#groups, this.#eventual.replicas);
  readonly moves: Database["moves"] = () => this.#moves.info();
  readonly dropKeyspace: Database["dropKeyspace"] = async (name) => await this.#keyspaces.drop(name);
  readonly splitKeyspace: Database["splitKeyspace"] = async (...to) => await this.#keyspaces.split(...to);
  readonly cancelSplit: Database["cancelSplit"] = async (...to) => await this.#keyspaces.cancelSplit(...to);
  readonly alterKeyspace: Database["alterKeyspace"] = async (...to) => await this.#keyspaces.alter(...to);

  secretStatus(): SecretStatus | undefined {
    return this.#memberKeys?.status();
  }

  readonly changeSecret = async (sealed: string): Promise<void> =>
    await requireSecret(this.#memberKeys).change(sealed);

  #statusSource(): ReadinessSource {
    return {
      self: this.#self,
      map: this.#reconciler.map,
      view: this.#view,
      groups: this.#groups,
      eventual: this.#eventual,
      leaderOf: (group) => this.#leaderOf(group),
      isCutOff: this.#requests.isLost(META_GROUP),
    };
  }

  // --- Where things are ---

  #leaderOf(group: GroupId): NodeId | undefined {
    const core = this.#groups.serving(group)?.core;
    // A replica that is new, or on its way out, may not be told of a new leader.
    if (core === undefined) return this.#view.leaderOf(group);
    return core.leader === 0 ? undefined : this.#reconciler.nodeOfMember(memberNumberOf(core.leader));
  }

  readonly #isUp = (replica: ReplicaId): boolean => {
    const node = this.#reconciler.nodeOfMember(memberNumberOf(replica));
    return node !== undefined && this.#parts.transport.isUp(node) && !this.#view.isLeaving(node);
  };

  // --- What groups report ---

  #onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void {
    this.#requests.onApplied(group, batch, index);
    if (group.id === META_GROUP) this.#onMetadata();
  }

  #followDocuments(): void {
    for (const document of [this.users, this.backups.schedule, this.notifications]) document.onApplied();
  }

  #onMetadata(): void {
    this.#followDocuments();
    this.#reconciler.onApplied();
    this.#keyspaces.run();
  }

  #onRoleChange(group: GroupReplica): void {
    if (group.core.leader !== 0) this.#requests.onLeaderFound(group.id);
    if (group.isLeader) this.#reports.reportSoon();
    this.waits.runSoon();
  }

  #onInstalled(group: GroupReplica): void {
    this.#requests.onInstalled(group);
    this.waits.onInstalled(group.id);
    if (group.id === META_GROUP) this.#onMetadata();
  }
}
