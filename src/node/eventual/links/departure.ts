/**
 * How a replica leaves its partition: it goes on until all is there without it, hands on the last of what it has, and
 * lets go.
 *
 *   serving ──all that stay have what it had a moment ago──▶ paused ──they have all──▶ let go ──the map──▶ deleted
 *      ▲◀──────────────────── not in time ──────────────────────┘◀── who takes part changes ──┘
 *
 * It lets go when
 * - every replica that is to hold the partition is complete, and so is a majority of those that go on counting;
 * - each of these has told, in the present view (eventual/membership.ts), a vector with all that is here: whatever was
 *   answered, at `one`, too, and every deletion;
 * - nothing of replicas that are gone for good can be here alone: it has compared with all that are to stay since.
 *
 * Paused it takes nothing, so there is an end to what has to be handed on; commands wait for that moment. From then on
 * it says of itself that it is incomplete, so that nobody counts it. That it has let go is on its disk before anybody
 * hears of it: the map may do without it at any time after, also when it has been started again meanwhile. So is the map
 * that it has let go in: any other view that has this replica is a later one, in which it is needed again.
 */

import type { ReplicaId } from "../../../core/ids.js";
import { type Membership, majorityOf } from "../../../eventual/membership.js";
import type { Standing } from "../../../eventual/sync-message.js";
import type { VersionVector } from "../../../eventual/version-vector.js";
import type { LinkedReplica } from "./partition-parts.js";

/** What the others are to have is noted anew. */
const NOTE_MS = 500;
/** They are asked again how they stand: what third ones have written is on their disks a moment after their answer. */
const ASK_MS = 20;
/** To hand on the last writes takes a message there and back, and a disk. */
const PAUSE_MAX_MS = 500;
/** After that was not enough. */
const AGAIN_MS = 2_000;

/** What leaving needs of the links to the other replicas. */
export interface DepartureLinks {
  readonly replica: LinkedReplica;
  readonly membership: Membership;
  readonly openRetired: readonly ReplicaId[];
  readonly comparisons: { has(other: ReplicaId): boolean };
  readonly trees: { readonly isBusy: boolean; close(): void };
  /** Batches handed to the replica, and how many of them are merged. */
  readonly taken: number;
  readonly merged: number;
  isUp(replica: ReplicaId): boolean;
  standing(): Standing;
  standingOf(replica: ReplicaId): Standing | undefined;
  tellAll(wantsAnswer: boolean): void;
  /** Calls `run` once the map that this node follows is on its disk. */
  whenMapIsRecorded(run: () => void): void;
}

export class Departure {
  readonly #links: DepartureLinks;
  /** What was here when the others were asked last. */
  #noted: VersionVector | undefined;
  #notedMs = 0;
  #askedMs = 0;
  #pausedMs = 0;
  /** Before that it is not tried again. */
  #nextMs = 0;
  #isLettingGo = false;

  constructor(links: DepartureLinks) {
    this.#links = links;
  }

  /** Others have all that is here, and it will not answer any more: the map may do without this replica. */
  get isOver(): boolean {
    const { replica, membership } = this.#links;
    const { state, self } = replica;
    // One that has not been complete has answered nothing.
    const isSilent = state.letGoIn === membership.mark || !state.isComplete;
    return isSilent && membership.isLeaving(self) && this.#haveAll(state.vector);
  }

  /** The partition has other replicas. */
  onMembers(): void {
    this.#noted = undefined;
    if (this.#links.replica.isPaused) this.#resume(0);
  }

  /** From time to time, and when another replica has told how it stands. */
  advance(nowMs: number): void {
    const { replica, membership, trees } = this.#links;
    const { state, self } = replica;
    if (state.letGoIn !== undefined) {
      const isNeeded = state.letGoIn !== membership.mark && membership.members.includes(self);
      if (isNeeded && nowMs >= this.#nextMs) this.#resume(nowMs + AGAIN_MS);
    } else if (replica.isPaused) {
      if (this.#isQuiet && this.#haveAll(state.vector)) this.#letGo(membership.mark);
      else if (nowMs - this.#pausedMs > PAUSE_MAX_MS) this.#resume(nowMs + AGAIN_MS);
      else this.#ask(nowMs);
    } else if (membership.isLeaving(self) && replica.isComplete && nowMs >= this.#nextMs && this.#canBegin) {
      if (this.#noted === undefined || !this.#haveAll(this.#noted)) {
        this.#note(nowMs);
        this.#ask(nowMs);
        return;
      }
      trees.close();
      replica.pause();
      this.#pausedMs = nowMs;
      this.#askedMs = nowMs;
      this.#links.tellAll(true);
    }
  }

  #note(nowMs: number): void {
    if (this.#noted !== undefined && nowMs - this.#notedMs < NOTE_MS) return;
    this.#noted = this.#links.replica.state.vector.copy();
    this.#notedMs = nowMs;
  }

  #ask(nowMs: number): void {
    if (nowMs - this.#askedMs < ASK_MS) return;
    this.#askedMs = nowMs;
    this.#links.tellAll(true);
  }

  #letGo(view: number): void {
    if (this.#isLettingGo) return;
    this.#isLettingGo = true;
    this.#links.whenMapIsRecorded(() => this.#links.replica.letGo(view));
  }

  #resume(nextMs: number): void {
    // What is on its way to the disk is found there, and taken back.
    if (this.#isLettingGo && this.#links.replica.state.letGoIn === undefined) return;
    this.#isLettingGo = false;
    this.#noted = undefined;
    this.#nextMs = nextMs;
    this.#links.replica.resume();
    this.#links.tellAll(false);
  }

  /** All that was taken and written is on this disk. */
  get #isQuiet(): boolean {
    const { replica, taken, merged } = this.#links;
    return taken === merged && replica.given === replica.state.vector.get(replica.self);
  }

  /** Pausing makes sense: those that are to go on are there, and whatever others have left behind is everywhere. */
  get #canBegin(): boolean {
    const { membership, openRetired, comparisons, trees } = this.#links;
    const isThere = (other: ReplicaId) => this.#links.isUp(other) && this.#isReady(other);
    return (
      this.#links.standing().members === membership.mark &&
      (openRetired.length === 0 || membership.wanted.every((other) => comparisons.has(other))) &&
      !trees.isBusy &&
      membership.wanted.every(isThere)
    );
  }

  /** The other is complete in the present view. */
  #isReady(other: ReplicaId): boolean {
    const standing = this.#links.standingOf(other);
    return standing?.isComplete === true && standing.members === this.#links.membership.mark;
  }

  /** Those that are to hold the partition, and a majority of those that go on counting, have all that `vector` says. */
  #haveAll(vector: VersionVector): boolean {
    const { membership, replica } = this.#links;
    const has = (other: ReplicaId) => {
      const standing = this.#links.standingOf(other);
      return standing?.members === membership.mark && standing.vector.covers(vector);
    };
    const rest = membership.counted.filter((member) => member !== replica.self);
    return (
      membership.wanted.every((other) => this.#isReady(other) && has(other)) &&
      rest.filter(has).length >= majorityOf(rest.length)
    );
  }
}
