/**
 * When a replica's tombstones go: after a round among all that have the partition (drop-round.ts), those included that
 * come new or leave, when all is merged that was taken before the round was settled, and no trees are being compared.
 */

import type { ReplicaId } from "../../../core/ids.js";
import { DropRound } from "../../../eventual/drop-round.js";
import type { Standing } from "../../../eventual/sync-message.js";
import type { Step } from "../../pacing/background-work.js";
import { StepReads } from "../../preloading/step-reads.js";
import type { LinkedReplica } from "./partition-parts.js";

/** After a round that left as many tombstones as there were: they wait for their time, or for a replica's word. */
const FRUITLESS_ROUND_MS = 2_000;
/** Tombstones of one partition that go in one step. */
const DROPS_AT_ONCE = 128;

/** What a round needs of the links to the other replicas. */
export interface RoundLinks {
  readonly replica: LinkedReplica;
  /** All that have the partition beside this one. */
  readonly others: readonly ReplicaId[];
  readonly trees: { readonly isBusy: boolean };
  /** Batches handed to the replica, and how many of them are merged. */
  readonly taken: number;
  readonly merged: number;
  inBackground(step: Step): void;
  standing(): Standing;
  tellAll(wantsAnswer: boolean): void;
}

export class TombstoneRounds {
  readonly #links: RoundLinks;
  readonly #round = new DropRound();
  readonly #reads: StepReads;
  #mark = 0;
  #tombstonesBefore = 0;
  #sweptMs = 0;
  #nextRoundMs = 0;
  /** What was taken before this many takes is to be merged before tombstones go; undefined before it is settled. */
  #dropAfterTakes: number | undefined;

  constructor(links: RoundLinks) {
    this.#links = links;
    this.#reads = new StepReads(links.replica, "tombstones", () => links.inBackground(this.#dropSome));
  }

  onStanding(from: ReplicaId, standing: Standing): void {
    this.#round.onStanding(from, standing);
  }

  /** Done, or broken off: the partition has other replicas. */
  end(): void {
    this.#round.end();
    this.#dropAfterTakes = undefined;
  }

  /** From time to time: begins a round, or does what its end allows. */
  sweep(nowMs: number): void {
    this.#sweptMs = nowMs;
    const { replica, taken } = this.#links;
    const { state } = replica;
    if (this.#round.noted === undefined) {
      if (state.tombstones > 0 && nowMs >= this.#nextRoundMs && replica.isComplete) this.#begin();
      return;
    }
    if (this.#dropAfterTakes === undefined) {
      if (!this.#round.isSettled(state.vector)) return;
      this.#dropAfterTakes = taken;
    }
    this.#links.inBackground(this.#dropSome);
  }

  readonly #dropSome = (): void => {
    const { replica, trees, merged } = this.#links;
    const { noted } = this.#round;
    if (noted === undefined || this.#dropAfterTakes === undefined) return;
    if (merged < this.#dropAfterTakes || trees.isBusy || !replica.mayDropTombstones) return;
    const countMax = this.#reads.admit(DROPS_AT_ONCE, (count) =>
      replica.state.nextTombstones(count).map(({ key }) => key),
    );
    if (countMax === 0) return;
    if (replica.dropTombstones(this.#mark, noted, countMax)) {
      this.#links.inBackground(this.#dropSome);
      return;
    }
    if (replica.state.tombstones >= this.#tombstonesBefore)
      this.#nextRoundMs = this.#sweptMs + FRUITLESS_ROUND_MS;
    this.end();
  };

  #begin(): void {
    const { replica, others } = this.#links;
    const { state, self, given } = replica;
    const { members } = this.#links.standing();
    // Who takes part is not settled yet.
    if (members === 0) return;
    this.#mark = state.markTombstones();
    this.#tombstonesBefore = state.tombstones;
    this.#round.begin(state.vector, { origin: self, number: given }, members, others);
    // What they said before does not count. An expiry changes no vector, and its drop would raise the floor beyond what one
    // that is cut off has written since.
    this.#links.tellAll(true);
  }
}
