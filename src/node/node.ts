/**
 * A running node: everything that decides, wired to the ports that it was given. The same code runs in a
 * server, in a user's program and in the simulator. This file has its life, its turns, and what servers ask of it; node-core.ts
 * and node-services.ts say what it is made of.
 */

import type { BundledCommand } from "../commands/transactions/bundle.js";
import type { Args } from "../commands/types.js";
import type { MinikeyError } from "../core/errors.js";
import { type KeyspaceId, type LogIndex, META_GROUP } from "../core/ids.js";
import { pauseUntil } from "../core/pause.js";
import { within } from "../core/within.js";
import { Backups } from "./backup/backups.js";
import { FollowedDocument } from "./cluster/followed-document.js";
import type { Identity } from "./cluster/identity.js";
import { keyspaceInfo } from "./cluster/keyspaces.js";
import type { ClusterMap } from "./cluster/map/cluster-map.js";
import { requireSecret } from "./cluster/member-keys.js";
import { Membership } from "./cluster/membership.js";
import { LoadedScripts } from "./loaded-scripts.js";
import { NodeCore } from "./node-core.js";
import type { NodeOptions, NodeParts } from "./node-options.js";
import { ClientServices, ClusterServices, peerMessagesFor } from "./node-services.js";
import { NotificationSetting } from "./notifications/notification-setting.js";
import { openMetadata } from "./open-metadata.js";
import type { AppliedBatch } from "./partition/partition-machine.js";
import type { PeerMessages } from "./peer-messages.js";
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
import type { GroupReplica } from "./replication/group-replica.js";
import { HAND_OVER_MS } from "./replication/last-hand-over.js";
import { awaitAllReplicas } from "./requests/replication-barrier.js";
import { expiryInfo, mapInfos, measure, sampleStored } from "./status.js";
import { Ticker } from "./ticker.js";
import { Waits } from "./waiting/waits.js";

export class MinikeyNode implements Database {
  readonly users: FollowedDocument;
  readonly members: Database["members"];
  readonly recovery: Membership["recovery"];
  readonly backups: Backups;
  readonly pubsub: PubSub;
  readonly notifications: NotificationSetting;
  readonly scripts: Database["scripts"];
  readonly loadedScripts: LoadedScripts;
  readonly waits: Waits;

  readonly #options: NodeOptions;
  readonly #parts: NodeParts;
  readonly #core: NodeCore;
  readonly #cluster: ClusterServices;
  readonly #clients: ClientServices;
  readonly #messages: PeerMessages;
  readonly #ticker: Ticker;
  readonly #readiness = new Readiness();
  readonly #startedMs: number;
  /** The groups are open: there is something to make durable at the end. */
  #isOpen = false;
  #isTurnScheduled = false;
  #starting: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;
  #state: "starting" | "running" | "stopping" | "stopped" = "starting";

  constructor(identity: Identity, options: NodeOptions, parts: NodeParts) {
    this.#options = options;
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
    this.#core = new NodeCore(identity, options, parts, {
      onApplied: (group, batch, index) => this.#onApplied(group, batch, index),
      onRoleChange: (group) => this.#onRoleChange(group),
      onInstalled: (group) => this.#onInstalled(group),
      scheduleTurn: () => this.#scheduleTurn(),
      nodeOfMember: (number) => this.#cluster.membership.listenerOf(number),
    });
    const { context } = this.#core;
    this.#cluster = new ClusterServices(context);
    this.#clients = new ClientServices(context, this.#cluster, () => this.#isStopping);
    this.#messages = peerMessagesFor(context, this.#cluster, this.#clients, () => this.#state === "stopped");
    this.#ticker = new Ticker({
      clock: parts.clock,
      isBusy: () => this.pendingRequests > 0,
      tick: () => this.#tick(),
      runUpkeep: () => this.#sweep(),
    });
    this.users = this.#cluster.users;
    this.members = this.#cluster.membership.changes;
    this.recovery = this.#cluster.membership.recovery;
    this.notifications = this.#cluster.notifications;
    this.pubsub = this.#core.pubsub;
    this.scripts = parts.scripts;
    this.loadedScripts = this.#clients.loadedScripts;
    this.backups = this.#clients.backups;
    this.waits = this.#clients.waits;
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
    const peers = this.#options.known.members.filter(({ id }) => id !== this.#core.self);
    transport.setPeers(new Map(peers.map((peer) => [peer.id, peer.address])));
    const identity = await this.#core.bootstrap.run();
    await this.#openGroups(identity);
    if (this.#isStopping) throw nodeStopping();
    this.#ticker.start();
    this.#cluster.reports.reportSoon();
    this.#state = "running";
  }

  /** Where clients reach this node; told to the cluster. */
  announce(respAddress: string, httpAddress: string): void {
    this.#core.reconciler.announce(respAddress, httpAddress);
  }

  /**
   * Before `stop`, while clients are still answered: others lead what they can, and this node is ready no more. Messages that
   * wait leave now, as its own subscribers are gone by `stop`.
   */
  async handOver(): Promise<void> {
    await this.#cluster.lastHandOver.run(() => this.pubsub.isIdle);
    this.pubsub.sendBacklog();
  }

  /** Hands leadership over, answers what is under way, makes everything durable, closes. */
  async stop(): Promise<void> {
    this.#stopped ??= this.#shutDown();
    await this.#stopped;
  }

  async #shutDown(): Promise<void> {
    const { bootstrap, groups, requests, eventual, reconciler, checkpoints, background } = this.#core;
    const { reports, lastHandOver, membership } = this.#cluster;
    const { coordinator, dispatch, backups, shipmentCalls } = this.#clients;
    const { clock, logger, transport, log, diskEngine, memoryEngine } = this.#parts;
    this.#state = "stopping";
    reports.stop();
    bootstrap.stop();
    // Whoever started the node is told why that failed.
    await this.#starting?.catch(() => undefined);
    const isIdle = () =>
      dispatch.isIdle && requests.isIdle && coordinator.isIdle && eventual.commands.pending === 0;
    logger.info("stopping", await lastHandOver.run(() => isIdle() && this.pubsub.isIdle));
    this.pubsub.sendBacklog();
    this.#ticker.stop();
    groups.reserve.stop();
    dispatch.close();
    backups.close();
    requests.close();
    shipmentCalls.close();
    eventual.stop();
    // Nothing that they ask for is taken any more: they end with their next step. Messages for other nodes would go with the transport.
    const isDone = () => coordinator.isIdle && eventual.isIdle && !this.pubsub.isPeerBehind;
    await pauseUntil(clock, isDone, 1, HAND_OVER_MS);
    // Removing what was dropped writes to the log, which is closed below.
    await within(clock, HAND_OVER_MS, Promise.all([reconciler.stop(), membership.settled]));
    if (this.#isOpen) await checkpoints.now();
    this.#state = "stopped";
    background.close();
    this.waits.stop();
    await transport.stop();
    await log.close();
    for (const group of groups.all()) await group.close();
    await eventual.close();
    await diskEngine.close();
    await memoryEngine.close();
  }

  get #isStopping(): boolean {
    return this.#state === "stopping" || this.#state === "stopped";
  }

  async #openGroups(identity: Identity): Promise<void> {
    const { groups, eventual, reconciler } = this.#core;
    const groupManager = await openMetadata(identity, this.#options, this.#parts, groups, eventual);
    this.#isOpen = true;
    await reconciler.start(groupManager, identity.incarnation);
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
    this.#core.requests.flush();
    this.#core.eventual.flush();
    this.#core.groups.advance();
    this.#parts.transport.flush();
  }

  /** All that is done from time to time shares one timer, and one write to each peer. */
  #tick(): void {
    this.#core.congestion.tick();
    this.#core.groups.tick();
    this.#cluster.reports.tick();
    this.#clients.expiry.run();
    this.#core.eventual.sweep();
  }

  #sweep(): void {
    const { requests, checkpoints, groups, reconciler } = this.#core;
    const { firstElections, configurations, moves, keyspaces, memberKeys, membership } = this.#cluster;
    const { abandoned, backups, waits } = this.#clients;
    requests.sweep();
    checkpoints.run();
    abandoned.run();
    firstElections.run();
    for (const group of groups.all()) group.sweep();
    this.#core.logTrimming.run();
    if (this.#state !== "running") return;
    this.#readiness.isReady(this.#statusSource());
    configurations.run();
    moves.run();
    keyspaces.run();
    backups.run();
    reconciler.run();
    memberKeys?.run();
    membership.run();
    waits.run();
  }

  // --- Commands ---

  get pendingRequests(): number {
    const { requests, eventual } = this.#core;
    return requests.pending + this.#clients.dispatch.pending + eventual.commands.pending;
  }

  get compressionSavedBytes(): number {
    return this.#core.requests.compression.savedBytes;
  }

  get shippedTransactions(): number {
    return this.#clients.shipper.deliveredCount;
  }

  get expiredKeys(): number {
    return this.#core.requests.expiredKeys + this.#core.eventual.replicas.expiredKeys;
  }

  readonly nowMs = (): number => this.#core.time.nowMs();

  submit(args: Args, context: RequestContext, sink: ReplySink): void {
    this.#clients.dispatch.submit(args, context, sink);
  }

  memoryRefusal(keyspace: number, command?: BundledCommand): MinikeyError | undefined {
    const selected = this.#core.router.publicKeyspace(keyspace);
    if (command === undefined) return selected && this.#core.memoryLimit.refusalIn(selected);
    return selected && this.#core.memoryLimit.refusalOf(command.spec, command.args, selected);
  }

  // --- Keyspaces and status ---

  /** As this node follows it. */
  get clusterMap(): ClusterMap {
    return this.#core.reconciler.map;
  }

  /** Writes what `make` makes of the newest map. Rejects with `MinikeyError`. */
  async changeMap(make: (map: ClusterMap) => ClusterMap): Promise<void> {
    await this.#core.reconciler.editor.update(make);
  }

  /** Everything of this node works at this moment; stricter than `status().ready`, which rides out a fail-over. */
  get hasCaughtUp(): boolean {
    return this.#isTakingPart && hasCaughtUp(this.#statusSource());
  }

  /** The node is a member, and the others can say where it is. */
  get #isTakingPart(): boolean {
    return (
      this.#state === "running" && !this.#cluster.lastHandOver.hasBegun && this.#core.reconciler.isAnnounced
    );
  }

  status(): ClusterStatus {
    return {
      clusterId: this.#core.bootstrap.identity.clusterId,
      nodeId: this.#core.self,
      epoch: this.#core.reconciler.map.epoch,
      version: this.#options.version,
      uptimeSeconds: Math.floor((this.#parts.clock.monotonicMs() - this.#startedMs) / 1000),
      ready: this.#isTakingPart && this.#readiness.isReady(this.#statusSource()),
      loading: this.#state === "starting" || this.#core.reconciler.map.epoch === 0,
      formats: this.#cluster.membership.changes.formats,
      ...mapInfos(this.#statusSource()),
    };
  }

  readonly keyspaceByName = (name: string) => keyspaceInfo(this.#core.router.keyspaceByName(name));
  readonly keyspaceByNumber = (number: number) => keyspaceInfo(this.#core.router.keyspaceByNumber(number));
  readonly keyspaceById = (id: KeyspaceId) => keyspaceInfo(this.#core.router.publicKeyspace(id));
  readonly catchUpWithMap = async () => await this.#core.reconciler.editor.catchUp();
  readonly createKeyspace: Database["createKeyspace"] = async (to) =>
    await this.#cluster.keyspaces.create(to);
  readonly awaitAllReplicas = (id: number) =>
    awaitAllReplicas(this.#core.requests, this.#core.router.keyspaceById(id));
  readonly expiryInfo: Database["expiryInfo"] = (of) => expiryInfo(this.#statusSource(), of, this.nowMs());
  readonly sampleKeys: Database["sampleKeys"] = (keyspace) =>
    sampleStored(this.#statusSource(), keyspace, this.#parts.random);
  readonly measures: Database["measures"] = () => measure(this.#core.groups, this.#core.eventual.replicas);
  readonly moves: Database["moves"] = () => this.#cluster.moves.info();
  readonly dropKeyspace: Database["dropKeyspace"] = async (name) => await this.#cluster.keyspaces.drop(name);
  readonly splitKeyspace: Database["splitKeyspace"] = async (...to) =>
    await this.#cluster.keyspaces.split(...to);
  readonly cancelSplit: Database["cancelSplit"] = async (...to) =>
    await this.#cluster.keyspaces.cancelSplit(...to);
  readonly alterKeyspace: Database["alterKeyspace"] = async (...to) =>
    await this.#cluster.keyspaces.alter(...to);

  secretStatus(): SecretStatus | undefined {
    return this.#cluster.memberKeys?.status();
  }

  readonly changeSecret = async (sealed: string): Promise<void> =>
    await requireSecret(this.#cluster.memberKeys).change(sealed);

  #statusSource(): ReadinessSource {
    const { self, map, view, groups, eventual, leaderOf, requests } = this.#core;
    return { self, map: map(), view, groups, eventual, leaderOf, isCutOff: requests.isLost(META_GROUP) };
  }

  // --- What groups report ---

  #onApplied(group: GroupReplica, batch: AppliedBatch, index: LogIndex): void {
    this.#core.requests.onApplied(group, batch, index);
    if (group.id === META_GROUP) this.#onMetadata();
  }

  #followDocuments(): void {
    for (const document of [this.users, this.backups.schedule, this.notifications]) document.onApplied();
  }

  #onMetadata(): void {
    this.#followDocuments();
    this.#core.reconciler.onApplied();
    this.#cluster.keyspaces.run();
  }

  #onRoleChange(group: GroupReplica): void {
    if (group.core.leader !== 0) this.#core.requests.onLeaderFound(group.id);
    if (group.isLeader) this.#cluster.reports.reportSoon();
    this.waits.runSoon();
  }

  #onInstalled(group: GroupReplica): void {
    this.#core.requests.onInstalled(group);
    this.waits.onInstalled(group.id);
    if (group.id === META_GROUP) this.#onMetadata();
  }
}
