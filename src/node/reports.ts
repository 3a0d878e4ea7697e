/**
 * What nodes tell each other of themselves from time to time, and the balance of leaders that rests on it. No promise
 * to a client rests on it.
 */

import { type GroupId, memberNumberOf, type NodeId, type ReplicaId } from "../core/ids.js";
import type { CancelTimer, Clock } from "../ports/clock.js";
import type { Logger } from "../ports/logger.js";
import type { StorageEngine } from "../ports/storage-engine.js";
import type { Transport } from "../ports/transport.js";
import { ClusterView, type Report } from "./cluster/cluster-view.js";
import { fillNews, type OwnReplicas } from "./cluster/map/filled-replicas.js";
import { MapReconciler } from "./cluster/map-reconciler.js";
import type { MemoryLimit } from "./cluster/memory-limit.js";
import { OwnSizes } from "./cluster/own-sizes.js";
import type { NotificationSetting } from "./notifications/notification-setting.js";
import { encodeNoteFrame } from "./protocol/peer-frames.js";
import { ClusterTime } from "./replication/cluster-time.js";
import { Groups } from "./replication/groups.js";
import type { Homes } from "./replication/homes.js";
import { balanceLeadership, leaveLeadership } from "./replication/leadership.js";
import type { LogVersions } from "./replication/log-versions.js";
import { TICK_MS } from "./replication/raft-options.js";
import { SlowWatch } from "./replication/slow-watch.js";
import { Requests } from "./requests/requests.js";

/** How often each node tells the others. */
const REPORT_MS = 500;
/** Whoever has no replica of a group with a new leader, and whoever has just started, waits to hear of it. */
const REPORT_SOON_MS = 10;
const BALANCE_MS = 1_000;
/** Leaders are not moved so soon after a node came up. */
const SETTLED_AFTER_MS = 2_000;

export interface ReportsParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transport: Transport;
  readonly view: ClusterView;
  readonly time: ClusterTime;
  readonly versions: LogVersions;
  readonly groups: Groups;
  readonly homes: Homes;
  readonly eventual: OwnReplicas;
  readonly diskEngine: Pick<StorageEngine, "sizes">;
  readonly memoryEngine: Pick<StorageEngine, "sizes">;
  readonly memoryLimit: Pick<MemoryLimit, "tick" | "isFull">;
  readonly reconciler: MapReconciler;
  readonly requests: Requests;
  readonly notifications: Pick<NotificationSetting, "version" | "follow" | "onTold">;
  readonly leaderOf: (group: GroupId) => NodeId | undefined;
}

export class Reports {
  readonly #parts: ReportsParts;
  readonly #watch: SlowWatch;
  readonly #sizes: OwnSizes;
  readonly #upSinceMs = new Map<NodeId, number>();
  #reportedMs = Number.NEGATIVE_INFINITY;
  #balancedMs = Number.NEGATIVE_INFINITY;
  /** Of the report that is due soon. */
  #cancelReport: CancelTimer | undefined;
  #isStopped = false;
  #isLeaving = false;

  constructor(parts: ReportsParts) {
    this.#parts = parts;
    this.#watch = new SlowWatch(parts);
    this.#sizes = new OwnSizes(parts);
    parts.notifications.follow(() => this.reportSoon());
  }

  /**
   * Once a tick of the node, so that what is told leaves with the heartbeats. By the clock: a node that is short of
   * processor time ticks seldom.
   */
  tick(): void {
    if (this.#isStopped) return;
    this.#watch.tick();
    if (this.#parts.memoryLimit.tick()) this.reportSoon();
    const nowMs = this.#parts.clock.monotonicMs() + TICK_MS / 2;
    if (nowMs - this.#reportedMs >= REPORT_MS) this.#report();
    if (nowMs - this.#balancedMs < BALANCE_MS) return;
    this.#balancedMs = nowMs;
    this.#parts.homes.judge(nowMs);
    this.#balance();
  }

  /** This node is about to stop: the others are told to leave it no leaders. */
  leave(): void {
    this.#isLeaving = true;
    this.reportSoon();
  }

  /** Nothing is told any more, and no leader is moved. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelReport?.();
  }

  onUp(peer: NodeId): void {
    this.#upSinceMs.set(peer, this.#parts.clock.monotonicMs());
    this.#parts.view.onHeard(peer);
    this.#parts.time.onUp(peer);
    this.#sizes.tellAll();
    this.reportSoon();
  }

  onDown(peer: NodeId): void {
    this.#upSinceMs.delete(peer);
    this.#parts.view.onLost(peer);
    this.#parts.time.onDown(peer);
    this.#parts.homes.onDown(peer);
    this.#parts.groups.heartbeats.forget(peer);
  }

  reportSoon(): void {
    if (this.#isStopped) return;
    this.#cancelReport ??= this.#parts.clock.after(REPORT_SOON_MS, () => {
      this.#cancelReport = undefined;
      this.#report();
    });
  }

  onReport(from: NodeId, report: Report): void {
    const { self, view, time, versions, groups, requests } = this.#parts;
    if (from !== self) {
      versions.onTold(from, report.logVersion, report.logVersionKnown, report.mapEpoch);
      this.#parts.notifications.onTold(from, report.notifyVersion ?? 0);
      time.onTold(from, report.wallMs, report.clocks);
      groups.heartbeats.onTold(from, report.sharesHeartbeats === true);
    }
    versions.onNews(report);
    this.#parts.homes.onTold(from, report);
    for (const group of view.onReport(from, report)) {
      // A replica here would have heard of it from its group.
      if (groups.serving(group) === undefined) requests.onLeaderFound(group);
    }
  }

  #report(): void {
    const { self, clock, view, time, versions, groups, reconciler, transport, homes } = this.#parts;
    // Without a map it reaches nobody.
    if (reconciler.map.epoch > 0) this.#reportedMs = clock.monotonicMs();
    const state = {
      isSlow: this.#watch.isSlow,
      isLeaving: this.#isLeaving,
      logVersion: versions.own,
      mapEpoch: reconciler.map.epoch,
    };
    const filled = fillNews(reconciler.map, self, this.#parts.eventual);
    const news = { ...this.#sizes.news(), ...filled, ...homes.news(), ...time.news(), ...versions.news() };
    const full = this.#parts.memoryLimit.isFull ? { memoryFull: true } : {};
    const report = {
      ...view.report(groups, state),
      ...news,
      ...full,
      ...this.#parts.requests.leaders.news(),
    };
    this.onReport(self, report);
    const notifyVersion = this.#parts.notifications.version;
    const frame = encodeNoteFrame(
      JSON.stringify(notifyVersion === 0 ? report : { ...report, notifyVersion }),
    );
    for (const member of reconciler.map.members) if (member.id !== self) transport.send(member.id, frame);
  }

  #balance(): void {
    const { self, clock, groups, reconciler, leaderOf, view, homes, versions } = this.#parts;
    const nowMs = clock.monotonicMs();
    const settled = [...this.#upSinceMs].filter(([, upMs]) => nowMs - upMs > SETTLED_AFTER_MS);
    const { members, keyspaces } = reconciler.map;
    const slow = view.tooSlow(members.map(({ id }) => id));
    const available = new Set([self, ...settled.map(([node]) => node)].filter((node) => !slow.has(node)));
    if (slow.has(self)) {
      const isAvailable = (replica: ReplicaId) => {
        const node = reconciler.nodeOfMember(memberNumberOf(replica));
        return node !== undefined && available.has(node);
      };
      leaveLeadership(groups, isAvailable);
      return;
    }
    const draining = new Set(members.filter(({ isDraining }) => isDraining === true).map(({ id }) => id));
    // One that is down does not count: nodes that were started since know nothing of it, and all must go by one rule.
    const hasEarlierNodes = versions.earlier.some((node) => this.#upSinceMs.has(node));
    for (const { id, consistency, placement: nodes } of keyspaces) {
      if (consistency === "eventual") continue;
      // Nobody hands over to a member that is being emptied.
      const placement =
        draining.size === 0 ? nodes : nodes.map((each) => each.filter((node) => !draining.has(node)));
      const keyspace = { id, placement };
      const replicaOn = (node: NodeId, group: GroupId) => reconciler.replicaOn(node, group);
      const home = homes.homeOf(id, available);
      balanceLeadership({ self, groups, keyspace, leaderOf, available, home, hasEarlierNodes, replicaOn });
    }
  }
}
