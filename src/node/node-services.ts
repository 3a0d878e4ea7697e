/** What a node does with its core (node-core.ts): the parts that serve its clients, and those that look after the cluster. */

import { META_GROUP, type ReplicaId } from "../core/ids.js";
import { Backups } from "./backup/backups.js";
import { USERS_KEY } from "./backup/captures.js";
import { FollowedDocument } from "./cluster/followed-document.js";
import { Readmission } from "./cluster/formation/readmission.js";
import { Keyspaces } from "./cluster/keyspaces.js";
import { MemberKeys } from "./cluster/member-keys.js";
import { Membership } from "./cluster/membership.js";
import { MetadataDocument } from "./cluster/metadata-document.js";
import { ReplicaMoves } from "./cluster/moves/replica-moves.js";
import { OutdatedData } from "./cluster/outdated-data.js";
import { Latches } from "./latches/latches.js";
import { LoadedScripts } from "./loaded-scripts.js";
import type { NodeContext } from "./node-core.js";
import { NotificationSetting } from "./notifications/notification-setting.js";
import { PeerMessages } from "./peer-messages.js";
import { ConfigurationChanges } from "./replication/configuration-changes.js";
import { FirstElections } from "./replication/first-elections.js";
import { Homes } from "./replication/homes.js";
import { LastHandOver } from "./replication/last-hand-over.js";
import { Reports } from "./reports.js";
import { Coordinator } from "./requests/coordinator.js";
import { admissionRules } from "./requests/dispatch/admission.js";
import { CommandDispatch } from "./requests/dispatch/command-dispatch.js";
import { Expiry } from "./requests/expiry.js";
import { ShipmentCalls } from "./requests/shipping/shipment-calls.js";
import { ShipmentServer } from "./requests/shipping/shipment-server.js";
import { Shipper } from "./requests/shipping/shipper.js";
import { AbandonedTransactions } from "./requests/transactions/abandoned-transactions.js";
import { CommitPace } from "./requests/transactions/commit-pace.js";
import { groupForWaiting } from "./waiting/group-for-waiting.js";
import { Waits } from "./waiting/waits.js";

/** Members, keyspaces and settings, and which replica is where. */
export class ClusterServices {
  /** Undefined where nodes have no secret. */
  readonly memberKeys: MemberKeys | undefined;
  readonly membership: Membership;
  readonly keyspaces: Keyspaces;
  readonly users: FollowedDocument;
  readonly notifications: NotificationSetting;
  readonly homes: Homes;
  readonly reports: Reports;
  readonly firstElections: FirstElections;
  readonly lastHandOver: LastHandOver;
  readonly moves: ReplicaMoves;
  readonly configurations: ConfigurationChanges;

  constructor(context: NodeContext) {
    const { clock, trust, transport, view, groups, eventual, requests, reconciler } = context;
    const incarnation = () => context.identity().incarnation;
    this.memberKeys = trust && new MemberKeys({ ...context, trust, incarnation });
    this.membership = new Membership({ ...context, startRequestsAnew: () => requests.startAnew() });
    this.keyspaces = new Keyspaces({
      ...context,
      splitRoom: this.membership.splitRoom,
      splitReplicas: eventual.splits,
      isOpen: (group) => groups.get(group) !== undefined || eventual.replicas.get(group) !== undefined,
    });
    const users = new MetadataDocument(USERS_KEY, groups, requests);
    this.users = new FollowedDocument(users, clock, context.requestTimeoutMs);
    this.notifications = new NotificationSetting(context);
    this.homes = new Homes(context.self, context.homeRules, clock.monotonicMs());
    const { homes, notifications } = this;
    this.reports = new Reports({ ...context, homes, notifications, eventual: eventual.replicas });
    const isUp = (replica: ReplicaId): boolean => {
      const node = context.nodeOf(replica);
      return node !== undefined && transport.isUp(node) && !view.isLeaving(node);
    };
    this.firstElections = new FirstElections(groups, clock, isUp);
    this.lastHandOver = new LastHandOver(groups, clock, isUp, () => this.reports.leave());
    this.moves = new ReplicaMoves(context);
    this.configurations = new ConfigurationChanges({
      ...context,
      wanted: (group) => this.moves.wantedMembers(group),
      catchUpWithMap: async () => await reconciler.editor.catchUp(),
    });
  }
}

/** Commands on their way to the partitions, and what is done for clients over a longer time. */
export class ClientServices {
  readonly loadedScripts: LoadedScripts;
  readonly latches: Latches;
  readonly coordinator: Coordinator;
  readonly shipper: Shipper;
  readonly shipmentCalls: ShipmentCalls;
  readonly shipments: ShipmentServer;
  readonly dispatch: CommandDispatch;
  readonly abandoned: AbandonedTransactions;
  readonly backups: Backups;
  readonly waits: Waits;
  readonly expiry: Expiry;

  constructor(context: NodeContext, { keyspaces, homes }: ClusterServices, isStopping: () => boolean) {
    const { eventual, router, versions } = context;
    this.loadedScripts = new LoadedScripts(context);
    this.latches = new Latches({ ...context, keeper: () => context.leaderOf(META_GROUP) });
    const calls = new ShipmentCalls(context);
    this.shipmentCalls = calls;
    const pace = new CommitPace();
    this.shipper = new Shipper({ ...context, calls, pace });
    this.coordinator = new Coordinator({
      ...context,
      shipper: this.shipper,
      pace,
      homes,
      latches: this.latches,
      notifications: context.publisher,
    });
    const { coordinator } = this;
    this.shipments = new ShipmentServer({
      ...context,
      coordinator,
      calls,
      homes,
      isStopping,
      notifications: context.publisher,
    });
    this.dispatch = new CommandDispatch({
      ...context,
      keyspaces,
      homes,
      isStopping,
      rules: admissionRules(context.valueBytesMax, context.nowMs, context.random),
      coordinator: this.coordinator,
      eventual: eventual.commands,
    });
    const { commits } = coordinator.transactions;
    this.abandoned = new AbandonedTransactions({ ...context, commits });
    this.backups = new Backups({ ...context, commits, eventual: eventual.replicas, dispatch: this.dispatch });
    this.waits = new Waits({
      ...context,
      epoch: () => context.map().epoch,
      groupOf: (request, key) => groupForWaiting(router, versions, request, key),
    });
    this.expiry = new Expiry(context);
  }
}

/** Hands each message of another node to the part that it is for. */
export function peerMessagesFor(
  context: NodeContext,
  { membership, reports }: ClusterServices,
  { latches, shipments, waits, backups, abandoned, loadedScripts }: ClientServices,
  isStopped: () => boolean,
): PeerMessages {
  const { reconciler, view, transport, logger } = context;
  return new PeerMessages({
    ...context,
    membership,
    reports,
    latches,
    shipments,
    waits,
    backups,
    abandoned,
    loadedScripts,
    isStopped,
    outdated: new OutdatedData(context),
    readmission: new Readmission(reconciler, view, transport, logger),
  });
}
