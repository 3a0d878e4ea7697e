/**
 * How much of what other replicas have sent goes into one write of the log. All of it is merged in the turn in which that write
 * is durable, and a node that was away is sent megabytes for each partition. The rest waits before the log, where the node's own
 * writes pass it (docs/adr/0050).
 */
import type { Bytes } from "../../../core/bytes.js";
import { BatchReader } from "../../../eventual/batch.js";
import type { BackgroundWork } from "../../pacing/background-work.js";
import type { TurnShare } from "../../pacing/turn-share.js";

/** A record weighs 1, and so do so many bytes. */
const BYTES_A_WEIGHT = 2 * 1024;
/** What a weight is taken to cost before anything is measured; and at least, as the next keys may lie on disk. */
const FIRST_COST_MS = 0.02;
const COST_MS_MIN = 0.002;
/** The cost is the mean of so much; it rises by a factor at most, as the process may have been paused. */
const MEASURED_WEIGHT = 512;
const COST_RISE_MAX = 4;
/** Of the foreground's time: several other nodes may each write as much as this one. */
const SHARE_TIMES = 2;

/** A replica with batches that wait. */
export interface Intake {
  /** Not while the oldest waits for its keys to be preloaded: it is enqueued again then. */
  readonly hasTaken: boolean;
  /** Its oldest batch goes into the next write of the log. Returns its weight. */
  admitTaken(): number;
}

export function mergeWeight(batch: Bytes): number {
  const reader = new BatchReader(batch);
  let weight = Math.ceil(batch.length / BYTES_A_WEIGHT);
  while (reader.next()) weight += 1;
  return weight;
}

export class MergePace {
  readonly #background: BackgroundWork;
  /** They take turns, a batch each. */
  readonly #line = new Set<Intake>();
  readonly #share: TurnShare;
  #costMs = FIRST_COST_MS;
  #measuredWeight = 0;
  #measuredMs = 0;

  constructor(background: BackgroundWork) {
    this.#background = background;
    this.#share = background.newShare(SHARE_TIMES);
  }

  enqueue(intake: Intake): void {
    if (this.#line.size === 0) this.#share.beginWait();
    this.#line.add(intake);
  }

  /** Before each write of the log. One batch at least is admitted, so there will be a next time. */
  admit(): void {
    if (this.#line.size === 0) return;
    let leftMs = this.#share.takeMs();
    this.#share.beginWait();
    for (const intake of this.#line) {
      this.#line.delete(intake);
      if (!intake.hasTaken) continue;
      leftMs -= intake.admitTaken() * this.#costMs;
      if (intake.hasTaken) this.#line.add(intake);
      if (leftMs <= 0) return;
    }
  }

  /** Runs `merge`, of a batch that was admitted, and learns from its time. */
  measure(weight: number, merge: () => void): void {
    this.#measuredMs += this.#background.spend(merge);
    this.#measuredWeight += weight;
    if (this.#measuredWeight < MEASURED_WEIGHT) return;
    const meanMs = Math.max(this.#measuredMs / this.#measuredWeight, COST_MS_MIN);
    this.#costMs = Math.min(meanMs, COST_RISE_MAX * this.#costMs);
    this.#measuredMs = 0;
    this.#measuredWeight = 0;
  }
}
