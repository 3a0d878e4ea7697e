/** What the other nodes say, and who it is for. Nothing is taken from those that do not belong to the cluster. */

import type { Message } from "../codec/raft-types.js";
import type { Bytes } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import { type GroupId, memberNumberOf, type NodeId } from "../core/ids.js";
import type { Logger } from "../ports/logger.js";
import type { Greeting, TransportEvents } from "../ports/transport.js";
import type { Backups } from "./backup/backups.js";
import { parseNote } from "./cluster/cluster-view.js";
import type { Congestion } from "./cluster/congestion.js";
import { Bootstrap } from "./cluster/formation/bootstrap.js";
import { Readmission } from "./cluster/formation/readmission.js";
import { isRemoved } from "./cluster/map/members.js";
import { MapReconciler } from "./cluster/map-reconciler.js";
import type { Membership } from "./cluster/membership.js";
import type { OutdatedData } from "./cluster/outdated-data.js";
import { PeerRegistry } from "./cluster/peer-registry.js";
import { EventualNode } from "./eventual/eventual-node.js";
import type { Latches } from "./latches/latches.js";
import type { LoadedScripts } from "./loaded-scripts.js";
import { decodeFrame } from "./protocol/peer-frames.js";
import type { PubSub } from "./pubsub/pubsub.js";
import { Checkpoints } from "./replication/checkpoints.js";
import { Groups } from "./replication/groups.js";
import { Reports } from "./reports.js";
import { Requests } from "./requests/requests.js";
import type { ShipmentServer } from "./requests/shipping/shipment-server.js";
import type { AbandonedTransactions } from "./requests/transactions/abandoned-transactions.js";
import type { Waits } from "./waiting/waits.js";

/** The parts of the node that peers speak to. */
export interface PeerMessagesParts {
  readonly logger: Logger;
  readonly bootstrap: Bootstrap;
  readonly peers: PeerRegistry;
  readonly reconciler: MapReconciler;
  readonly readmission: Readmission;
  readonly outdated: OutdatedData;
  readonly groups: Groups;
  readonly requests: Requests;
  readonly eventual: EventualNode;
  readonly backups: Pick<Backups, "onFrame" | "onDown">;
  readonly pubsub: Pick<PubSub, "onFrame" | "onReport" | "onUp" | "onDown">;
  readonly waits: Pick<Waits, "onFrame" | "onUp" | "onDown">;
  readonly latches: Pick<Latches, "onFrame" | "onDown">;
  readonly shipments: Pick<ShipmentServer, "onFrame" | "onDown">;
  readonly loadedScripts: Pick<LoadedScripts, "onFrame" | "onReport" | "onDown">;
  readonly reports: Reports;
  readonly congestion: Pick<Congestion, "onTold">;
  readonly checkpoints: Checkpoints;
  readonly abandoned: Pick<AbandonedTransactions, "onDown" | "onHeard">;
  readonly membership: Pick<Membership, "isGivenUp" | "onQuestion">;
  /** Nothing that is said is heard any more. */
  readonly isStopped: () => boolean;
}

export class PeerMessages implements TransportEvents {
  readonly #parts: PeerMessagesParts;

  constructor(parts: PeerMessagesParts) {
    this.#parts = parts;
  }

  onFrame(from: NodeId, bytes: Bytes): void {
    const { peers, eventual, requests, logger, membership, outdated, isStopped } = this.#parts;
    if (isStopped() || outdated.isProven || membership.isGivenUp(from)) return;
    this.#parts.abandoned.onHeard(from);
    try {
      const frame = decodeFrame(bytes);
      if (frame.type === "note") this.#onNote(from, frame.text);
      else if (!peers.isOwn(from)) return;
      else if (frame.type === "raft") this.#onMessage(from, frame.group, frame.message);
      else if (frame.type === "heartbeats") this.#onHeartbeats(from, frame.body);
      else if (frame.type === "request" || frame.type === "sync") eventual.onFrame(from, frame);
      else if (frame.type === "backup") this.#parts.backups.onFrame(from, frame.body);
      else if (frame.type === "pubsub") this.#parts.pubsub.onFrame(from, frame.body);
      else if (frame.type === "waiting") this.#parts.waits.onFrame(from, frame.body);
      else if (frame.type === "latch") this.#parts.latches.onFrame(from, frame.body);
      else if (frame.type === "shipment") this.#parts.shipments.onFrame(from, frame.body);
      else if (frame.type === "script") this.#parts.loadedScripts.onFrame(from, frame.body);
      else requests.frames.onFrame(from, frame);
      if (frame.type === "write") this.#parts.groups.reserve.onAsked(from);
    } catch (error) {
      if (!(error instanceof MinikeyError)) throw error;
      logger.warn("a peer sent what cannot be understood", { from, error: error.message });
    }
  }

  onGreeting(greeting: Greeting): void {
    const { peers, bootstrap } = this.#parts;
    if (peers.onGreeting(greeting)) bootstrap.onGreeting(greeting);
    else bootstrap.onDown(greeting.nodeId);
  }

  onUp(peer: NodeId): void {
    const { reports, requests, eventual } = this.#parts;
    reports.onUp(peer);
    requests.onPeerUp(peer);
    eventual.onUp(peer);
    this.#parts.pubsub.onUp(peer);
    this.#parts.waits.onUp(peer);
  }

  onDown(peer: NodeId): void {
    this.#onLost(peer);
    this.#parts.abandoned.onDown(peer);
    this.#parts.backups.onDown(peer);
    this.#parts.pubsub.onDown(peer);
    this.#parts.waits.onDown(peer);
    this.#parts.latches.onDown(peer);
    this.#parts.shipments.onDown(peer);
    this.#parts.loadedScripts.onDown(peer);
  }

  #onLost(peer: NodeId): void {
    const { reports, peers, eventual, bootstrap, reconciler, groups } = this.#parts;
    reports.onDown(peer);
    peers.onDown(peer);
    eventual.onDown(peer);
    bootstrap.onDown(peer);
    const member = reconciler.map.members.find(({ id }) => id === peer);
    if (member === undefined) return;
    for (const group of groups.all()) group.reportUnreachable(member.number);
  }

  async onQuestion(from: Greeting, question: string): Promise<string> {
    return await this.#parts.membership.onQuestion(from, question);
  }

  #onHeartbeats(from: NodeId, body: Bytes): void {
    this.#parts.groups.heartbeats.onFrame(from, body, (group, heartbeat) => {
      this.#onMessage(from, group, heartbeat);
    });
  }

  #onMessage(from: NodeId, id: GroupId, message: Message): void {
    const { groups, outdated, reconciler, readmission, peers } = this.#parts;
    const group = groups.get(id);
    // A message to an earlier replica of this node is not for this one.
    if (group === undefined || message.to !== group.replica) return;
    const number = memberNumberOf(message.from);
    if (reconciler.member(number) === undefined) {
      reconciler.onUnknownMember(from, number, peers.addressOf(from));
    }
    const sender = reconciler.member(number);
    // Nobody speaks for others.
    if (sender?.id !== from) return;
    if (peers.incarnationOf(from) < sender.incarnation) readmission.onReplaced(sender);
    else if (!this.#mustDrop(message)) {
      if (message.type === "read-index") groups.reserve.onAsked(from);
      else groups.reserve.onMessage(group, message);
      if (message.type === "heartbeat") outdated.onHeartbeat(from, id, message.commit, group.core.lastIndex);
      group.step(message);
    }
  }

  /**
   * What would only make the node fall further behind is lost on it, as on a node that is away. The leader's questions
   * what it lacks are, too: an answer would make the leader send all of that again.
   */
  #mustDrop(message: Message): boolean {
    return message.type === "append" && this.#parts.checkpoints.lag === "far";
  }

  #onNote(from: NodeId, text: string): void {
    const { peers, bootstrap, readmission, reconciler, reports } = this.#parts;
    const note = parseNote(text);
    if (note === undefined) return;
    if (note.kind === "rejoined") bootstrap.onRejoined(from, note);
    else if (note.kind === "rejoin-refused") bootstrap.onRefused(from, note);
    else if (note.kind === "rejoin") {
      if (peers.isReturning(from)) readmission.onRejoin(from, note);
    } else if (!peers.isOwn(from)) return;
    else if (note.kind === "replaced") reconciler.onReplaced(note.incarnation);
    else if (note.kind === "congested") this.#parts.congestion.onTold(from, note);
    // Members that were given up may come back together, and lead what others lead now.
    else if (!isRemoved(reconciler.map, from)) {
      reports.onReport(from, note);
      this.#parts.pubsub.onReport(from, note.knowsPubSub === true);
      this.#parts.loadedScripts.onReport(from, note.logVersion, note.logVersionKnown);
    }
  }
}
