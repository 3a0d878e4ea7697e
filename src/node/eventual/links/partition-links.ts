/**
 * What one replica says to the other replicas of its partition, and takes from them: its own writes as they are made,
 * what those that were away lack, its vector, and (partition-trees.ts) comparisons. And when its tombstones may go.
 *
 * Invariants:
 * - What is sent of this replica, and what its vector says, is on its disk.
 * - A range of another's writes is taken only if it is the next one (`judgeRange`), or goes on from there; of its
 *   records those are left out in which nothing is new to the vector.
 * - Of who is no replica of the partition any more nothing is taken, from the moment on at which this node knows.
 * - A replica is counted for a write when it has said so in the present view (eventual/membership.ts).
 */

import type { Bytes } from "../../../core/bytes.js";
import { memberNumberOf, type ReplicaId } from "../../../core/ids.js";
import { Comparisons } from "../../../eventual/comparisons.js";
import { type Membership, NO_MEMBERS } from "../../../eventual/membership.js";
import { judgeRange, PeerProgress } from "../../../eventual/peer-progress.js";
import { type OwnRange, RecentWrites } from "../../../eventual/recent-writes.js";
import type { Standing, SyncMessage } from "../../../eventual/sync-message.js";
import { LAST_NUMBER } from "../../../eventual/version-vector.js";
import type { Step } from "../../pacing/background-work.js";
import { StepReads } from "../../preloading/step-reads.js";
import type { EventualLevel } from "../../protocol/levels.js";
import { type CopiesDone, WriteCopies } from "../copies.js";
import { Departure } from "./departure.js";
import type { LinkedReplica, LinkHost, Peers } from "./partition-parts.js";
import { PartitionTrees } from "./partition-trees.js";
import { adoptionBatch, hintedRange, rangeOf } from "./sync-batches.js";
import { TombstoneRounds } from "./tombstone-rounds.js";

/** The vector is told when it has changed, or something is behind; and in any case. */
const TELL_CHANGED_MS = 2_000;
const TELL_MS = 10_000;
/** A gap is not complained of again so soon. */
const COMPLAIN_MS = 500;
/** Under way to one node: of all partitions, and what each may have beyond that. */
const NODE_WRITES_MAX = 32_768;
const PARTITION_WRITES_MIN = 256;

interface Peer {
  readonly id: ReplicaId;
  readonly progress: PeerProgress;
  readonly hintReads: StepReads;
  /** What it said last of itself. */
  standing: Standing | undefined;
  /** Of its writes, up to here was taken, though perhaps not merged yet. */
  taken: number;
  isVectorDue: boolean;
  wantsAnswer: boolean;
  resend: boolean;
  /** The flush when a range was sent to it last. */
  sentAt: number;
  /** When, and about which number, a gap was complained of. */
  complainedMs: number;
  complainedOf: number;
  toldMs: number;
  told: Standing | undefined;
}

export interface PeerLag {
  readonly replica: ReplicaId;
  /** Writes of this replica that the other is not known to have; undefined until it has been heard. */
  readonly lag: number | undefined;
  /** As it said last; undefined until it has been heard. */
  readonly isComplete: boolean | undefined;
}

export class PartitionLinks implements Peers {
  readonly replica: LinkedReplica;
  readonly trees: PartitionTrees;
  readonly comparisons = new Comparisons();
  readonly departure: Departure;
  /** Set while the node has this partition in its list of those with something to send. */
  isAwake = false;
  #isClosed = false;
  readonly #host: LinkHost;
  readonly #copies = new WriteCopies();
  readonly #recent = new RecentWrites();
  readonly #rounds: TombstoneRounds;
  readonly #peers = new Map<ReplicaId, Peer>();
  /** As the map says that this node follows. */
  membership: Membership = NO_MEMBERS;
  /** What was taken from replicas that are gone is merged. */
  #isSettled = false;
  #isSettling = false;
  /** Batches handed to the replica, and how many of them are merged. */
  taken = 0;
  merged = 0;

  constructor(replica: LinkedReplica, host: LinkHost) {
    this.replica = replica;
    this.#host = host;
    this.trees = new PartitionTrees(this, host);
    this.departure = new Departure(this);
    this.#rounds = new TombstoneRounds(this);
  }

  whenMapIsRecorded(run: () => void): void {
    this.#host.whenMapIsRecorded(run);
  }

  inBackground(step: Step): void {
    this.#host.inBackground(this, step);
  }

  // --- Who takes part ---

  /**
   * This replica is one of the members. One that has gone is not heard any more; that this one knows is told once all
   * is merged that was taken from it.
   */
  follow(membership: Membership): void {
    const isFirst = this.membership === NO_MEMBERS;
    const isSameView = !isFirst && membership.mark === this.membership.mark;
    this.membership = membership;
    if (isSameView) return;
    const { others } = this;
    for (const id of [...this.#peers.keys()]) if (!others.includes(id)) this.#peers.delete(id);
    for (const id of others) if (!this.#peers.has(id)) this.#addPeer(id);
    this.trees.close();
    this.#rounds.end();
    this.comparisons.begin(membership, this.replica.self);
    this.#isSettled = false;
    this.#isSettling = false;
    // Nothing was taken before.
    if (isFirst) this.#settle(membership);
    else this.#settleSoon();
    this.departure.onMembers();
    this.#updateCopies();
  }

  /** All is merged that was taken from those that are gone. */
  #settle({ mark }: Membership): void {
    if (this.membership.mark !== mark) return;
    this.#isSettled = true;
    this.tellAll(false);
    // A lone replica has nobody to compare with, and nothing to wait for.
    if (this.others.length === 0) this.onCompared();
  }

  #settleSoon(): void {
    if (this.#isSettled || this.#isSettling || this.membership === NO_MEMBERS) return;
    const { membership } = this;
    this.#isSettling = this.take(adoptionBatch([]), () => this.#settle(membership));
  }

  get others(): readonly ReplicaId[] {
    return this.membership.members.filter((member) => member !== this.replica.self);
  }

  /** That are gone, and of which this replica does not know to have everything that is left. */
  get openRetired(): readonly ReplicaId[] {
    const { vector } = this.replica.state;
    return this.membership.retired.filter((origin) => vector.get(origin) < LAST_NUMBER);
  }

  /** It comes new, and has what it needs to count: the map may say so. */
  get isFilled(): boolean {
    const { counted } = this.membership;
    return !counted.includes(this.replica.self) && this.comparisons.isEnough;
  }

  isUp(replica: ReplicaId): boolean {
    return this.#host.isUp(replica);
  }

  isSpare(replica: ReplicaId): boolean {
    const { counted, wanted, retired } = this.membership;
    const isAnyLost = counted.length < wanted.length && retired.length > 0;
    const isWell = (member: ReplicaId): boolean =>
      member === this.replica.self
        ? this.replica.isComplete
        : this.isUp(member) && this.standingOf(member)?.isComplete !== false;
    return !counted.includes(replica) && !isAnyLost && counted.every(isWell);
  }

  standingOf(replica: ReplicaId): Standing | undefined {
    return this.#peers.get(replica)?.standing;
  }

  needsTrees(replica: ReplicaId): boolean {
    return this.#peers.get(replica)?.progress.needsTrees(this.replica.state.hints.from) === true;
  }

  onUp(id: ReplicaId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.progress.onUp();
    this.#tell(peer, true);
  }

  onDown(id: ReplicaId): void {
    this.#peers.get(id)?.progress.onDown();
    this.trees.onDown(id);
  }

  /** The replica is closed: its store is not to be asked any more. */
  close(): void {
    this.#isClosed = true;
    this.trees.close();
    this.#updateCopies();
    this.#copies.close();
  }

  // --- For commands ---

  /** Replicas that count and can be reached, this one among them. */
  get reachable(): number {
    let count = this.replica.isComplete ? 1 : 0;
    for (const peer of this.#peers.values()) if (this.#counts(peer) && this.#host.isUp(peer.id)) count += 1;
    return count;
  }

  awaitCopies(number: number, level: EventualLevel, deadlineMs: number, done: CopiesDone): void {
    this.#copies.update(this.#acked, this.#countedReplicas);
    this.#copies.await(number, level, deadlineMs, done);
    if (!this.#copies.isIdle) this.wake();
  }

  // --- What this replica has written and taken ---

  /** The own writes after `after` up to `upTo` are on disk: `batch` goes out as it is. */
  onWritten(batch: Bytes, after: number, upTo: number): void {
    const nowMs = this.#host.clock.monotonicMs();
    this.#host.flushTimer.onWritten(upTo - after);
    const isHasty = this.#isHasty;
    let isLeft = false;
    for (const peer of this.#peers.values()) {
      const isSent =
        (isHasty || this.#isDue(peer)) &&
        peer.progress.streams(after) &&
        this.#host.isLineFree(peer.id) &&
        this.#sendRange(peer, batch, upTo, nowMs);
      if (!isSent) isLeft = true;
    }
    if (isLeft) {
      this.#recent.add({ after, upTo, batch });
      this.#host.flushTimer.await(this.replica.group);
    }
    this.#updateCopies();
  }

  /** Whether ranges leave at once: the node writes little, or somebody waits for copies. */
  get #isHasty(): boolean {
    return this.#host.flushTimer.isCalm || !this.#copies.isIdle;
  }

  /** After a range, the next one waits for the next flush. */
  #isDue(peer: Peer): boolean {
    return peer.sentAt !== this.#host.flushTimer.count;
  }

  #sendRange(peer: Peer, batch: Bytes, upTo: number, nowMs: number): boolean {
    const sizeBytes = this.send(peer.id, { type: "records", batch });
    if (sizeBytes === 0) return false;
    peer.progress.onSent(upTo, sizeBytes, nowMs);
    peer.sentAt = this.#host.flushTimer.onSent();
    return true;
  }

  /** For messages of trees, too. */
  send(to: ReplicaId, message: SyncMessage): number {
    const { group, self } = this.replica;
    return this.#host.send(group, self, to, message);
  }

  /** As `replica.take`, counted. */
  take(batch: Bytes, onMerged: () => void): boolean {
    const isTaken = this.replica.take(batch, () => {
      this.merged += 1;
      onMerged();
    });
    if (isTaken) this.taken += 1;
    return isTaken;
  }

  // --- What others say ---

  /** Throws `MinikeyError` for a batch that no replica would send. */
  onMessage(from: ReplicaId, message: SyncMessage, sizeBytes: number): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    if (message.type === "records") this.#onRecords(peer, message.batch);
    else if (message.type === "vector") {
      if (message.wantsAnswer) this.#tell(peer, false);
      this.#onStanding(peer, message.standing, message.resend);
    } else {
      if (message.type === "begin" || message.type === "ready")
        this.#onStanding(peer, message.standing, false);
      this.trees.onMessage(from, message, sizeBytes);
    }
  }

  #onRecords(peer: Peer, batch: Bytes): void {
    const { after, upTo } = rangeOf(batch, peer.id);
    const received = Math.max(peer.taken, this.replica.state.vector.get(peer.id));
    const verdict = judgeRange(received, after, upTo);
    if (verdict === "gap") this.#complain(peer, received);
    else if (verdict === "known") this.#tell(peer, false);
    else if (this.take(batch, () => this.#tell(peer, false))) peer.taken = upTo;
  }

  #complain(peer: Peer, received: number): void {
    const nowMs = this.#host.clock.monotonicMs();
    if (peer.complainedOf === received && nowMs - peer.complainedMs < COMPLAIN_MS) return;
    peer.complainedOf = received;
    peer.complainedMs = nowMs;
    peer.resend = true;
    // What is on its way to the disk is acknowledged first: the vector says where the other is to go back to.
    if (received === this.replica.state.vector.get(peer.id)) this.#tell(peer, false);
  }

  #onStanding(peer: Peer, standing: Standing, resend: boolean): void {
    const { state } = this.replica;
    const counted = this.#counts(peer);
    state.raiseFloor(standing.floor);
    this.#rounds.onStanding(peer.id, standing);
    // One that comes late, after a later one, says nothing new.
    if (peer.standing === undefined || standing.vector.covers(peer.standing.vector)) peer.standing = standing;
    const nowMs = this.#host.clock.monotonicMs();
    const isNews = peer.progress.onVector(standing.vector.get(this.replica.self), resend, nowMs);
    if (isNews || counted !== this.#counts(peer)) this.#updateCopies();
    if (this.replica.isPaused) this.departure.advance(nowMs);
    if (peer.progress.behind(state.vector.get(this.replica.self)) !== undefined) this.wake();
  }

  // --- At the end of a turn ---

  wake(): void {
    this.#host.wake(this.replica.group);
  }

  /** Sends what is due: one range, and one vector, a peer. */
  flush(): void {
    if (this.#isClosed) return;
    for (const peer of this.#peers.values()) if (peer.isVectorDue) this.#sendVector(peer);
    this.#sendRanges((after) => this.#recent.take(this.replica.self, after));
  }

  /** What was not written lately is made from the hints, as its keys are now. That has to look each of them up. */
  readonly #handOff = (): void => {
    const { replica } = this;
    this.#sendRanges(
      (after, peer) => this.#recent.take(replica.self, after) ?? hintedRange(replica, after, peer.hintReads),
    );
  };

  /** One to each peer for which it is due. What is left is handed off in the background. */
  #sendRanges(rangeAfter: (after: number, peer: Peer) => OwnRange | undefined): void {
    const { state, self } = this.replica;
    const own = state.vector.get(self);
    const isHasty = this.#isHasty;
    // The others mostly lack the same.
    let range: OwnRange | undefined;
    for (const peer of this.#peers.values()) {
      const after = peer.progress.behind(own);
      if (after === undefined || after < state.hints.from || this.#hasEnough(peer)) continue;
      if (!isHasty && !this.#isDue(peer)) this.#host.flushTimer.await(this.replica.group);
      else if (!this.#host.isLineFree(peer.id)) this.#host.whenLineIsFree(this, peer.id, this.#handOff);
      else {
        if (range?.after !== after) range = rangeAfter(after, peer);
        if (range !== undefined) this.#sendPart(peer, range, own);
        else if (!peer.hintReads.isLoading) this.inBackground(this.#handOff);
      }
    }
  }

  /** Until it has merged some: what else it is sent waits behind them. */
  #hasEnough({ id, progress }: Peer): boolean {
    return (
      progress.writesUnderWay >= PARTITION_WRITES_MIN && this.#host.writesUnderWay(id) >= NODE_WRITES_MAX
    );
  }

  writesUnderWayTo(member: number): number {
    for (const { id, progress } of this.#peers.values())
      if (memberNumberOf(id) === member) return progress.writesUnderWay;
    return 0;
  }

  #sendPart(peer: Peer, { batch, upTo }: OwnRange, own: number): void {
    if (!this.#sendRange(peer, batch, upTo, this.#host.clock.monotonicMs()) || upTo === own) return;
    // There is more: it does not wait for writes to join it.
    peer.sentAt = -1;
    this.inBackground(this.#handOff);
  }

  tellAll(wantsAnswer: boolean): void {
    for (const peer of this.#peers.values()) this.#tell(peer, wantsAnswer);
  }

  #tell(peer: Peer, wantsAnswer: boolean): void {
    peer.isVectorDue = true;
    if (wantsAnswer) peer.wantsAnswer = true;
    this.wake();
  }

  standing(): Standing {
    const { state, isComplete, given } = this.replica;
    return { vector: state.vector.copy(), isComplete, members: this.#settledMark, floor: state.floor, given };
  }

  /** 0 while what was taken from replicas that are gone is not merged yet. */
  get #settledMark(): number {
    return this.#isSettled ? this.membership.mark : 0;
  }

  #sendVector(peer: Peer): void {
    const { wantsAnswer, resend } = peer;
    peer.isVectorDue = false;
    peer.wantsAnswer = false;
    peer.resend = false;
    const standing = this.standing();
    if (this.send(peer.id, { type: "vector", standing, wantsAnswer, resend }) === 0) return;
    peer.told = standing;
    peer.toldMs = this.#host.clock.monotonicMs();
  }

  // --- From time to time ---

  /** `graceMs`: answers of the others are waited for so much longer. */
  sweep(graceMs: number): void {
    const nowMs = this.#host.clock.monotonicMs();
    const { state, self } = this.replica;
    this.#updateCopies();
    this.#copies.expire(nowMs - graceMs);
    this.#settleSoon();
    let everywhere = state.vector.get(self);
    for (const peer of this.#peers.values()) {
      everywhere = Math.min(everywhere, peer.progress.acked);
      peer.progress.tick(nowMs - graceMs);
      if (this.#host.isUp(peer.id) && this.#isTellingDue(peer, nowMs)) this.#tell(peer, false);
      if (peer.progress.behind(state.vector.get(self)) !== undefined) this.wake();
    }
    if (everywhere > state.hints.from) state.hints.forget(everywhere);
    this.trees.sweep(nowMs, graceMs);
    this.#rounds.sweep(nowMs);
    this.departure.advance(nowMs);
  }

  #isTellingDue(peer: Peer, nowMs: number): boolean {
    const { told } = peer;
    // Others count on whoever is complete, and wait for it before they drop what is deleted.
    if (told === undefined || told.isComplete !== this.replica.isComplete) return true;
    const silentMs = nowMs - peer.toldMs;
    if (silentMs < TELL_CHANGED_MS) return false;
    if (silentMs >= TELL_MS) return true;
    const { vector, floor } = this.replica.state;
    const isChanged =
      !vector.equals(told.vector) || told.members !== this.#settledMark || told.floor !== floor;
    return isChanged || peer.standing === undefined || !vector.equals(peer.standing.vector);
  }

  /** Everything that could be compared has been, or enough of it. */
  onCompared(): void {
    const { counted, wanted } = this.membership;
    const { self, state } = this.replica;
    const mayCount = counted.includes(self) && wanted.includes(self);
    if (mayCount && !state.isComplete && this.comparisons.isEnough) this.replica.becomeComplete();
    const retired = this.openRetired;
    if (retired.length === 0 || !this.comparisons.isExhaustive) return;
    this.take(adoptionBatch(retired.map((origin) => [origin, LAST_NUMBER])), () => this.tellAll(false));
  }

  // --- For status ---

  get lags(): readonly PeerLag[] {
    const own = this.replica.state.vector.get(this.replica.self);
    return [...this.#peers.values()].map(({ id, progress, standing }) => ({
      replica: id,
      lag: standing === undefined ? undefined : own - progress.acked,
      isComplete: standing?.isComplete,
    }));
  }

  #updateCopies(): void {
    if (!this.#copies.isIdle) this.#copies.update(this.#acked, this.#countedReplicas);
  }

  /** One that has let go counts no more: what it has written is for the others to have. */
  get #countedReplicas(): number {
    const { counted } = this.membership;
    const { self, state } = this.replica;
    return counted.length - (state.letGoIn !== undefined && counted.includes(self) ? 1 : 0);
  }

  /** Complete, as it has said in the present view. */
  #counts({ id, standing }: Peer): boolean {
    const { counted, mark } = this.membership;
    return standing?.isComplete === true && standing.members === mark && counted.includes(id);
  }

  /** Up to which number each replica that counts has the writes of this one. */
  get #acked(): number[] {
    const { state, self, isComplete } = this.replica;
    const acked = isComplete ? [state.vector.get(self)] : [];
    for (const peer of this.#peers.values()) if (this.#counts(peer)) acked.push(peer.progress.acked);
    return acked;
  }

  #addPeer(id: ReplicaId): void {
    const progress = new PeerProgress();
    if (this.#host.isUp(id)) progress.onUp();
    this.#peers.set(id, {
      id,
      progress,
      hintReads: new StepReads(this.replica, "hints", () => this.inBackground(this.#handOff)),
      standing: undefined,
      taken: 0,
      isVectorDue: false,
      wantsAnswer: false,
      resend: false,
      sentAt: -1,
      complainedMs: 0,
      complainedOf: -1,
      toldMs: 0,
      told: undefined,
    });
    const peer = this.#peers.get(id);
    if (peer !== undefined) this.#tell(peer, true);
  }
}
