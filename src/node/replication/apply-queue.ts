/**
 * The entries of a group that are committed and not applied yet. They are applied in order for as long as the turn has time,
 * and a heavy one is precomputed over as many turns as that takes (docs/adr/0041). One whose keys are not in memory
 * waits for them (docs/adr/0053). Consensus goes on meanwhile. A compressed one is expanded in a step of its own, when it is the first.
 */

import type { Entry } from "../../codec/raft-types.js";
import type { Run } from "../../commands/types.js";
import {
  type Expander,
  expandedBatch,
  expandedBytesOf,
  isCompressedEntry,
} from "../partition/compressed-batch.js";
import type { Precomputation } from "../partition/precomputation.js";
import { type PreloadWindow } from "../preloading/preload-window.js";

export interface ApplyHost {
  readonly preloads?: Pick<PreloadWindow<Entry>, "mustWait"> | undefined;
  readonly expander: Expander;
  monotonicMs(): number;
  precompute(entry: Entry): Precomputation | undefined;
  apply(entry: Entry, precomputed: Run | undefined): void;
}

/**
 * Of the entries behind the first. Beyond it nothing waits for a later turn: a follower that applies more slowly than its leader
 * commits would else take entries until its memory is full.
 */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
const HELD_UP_STEPS = 100;
/** Applied entries are dropped from the list by so many at a time. */
const APPLIED_KEPT_MAX = 1024;

export class ApplyQueue {
  readonly #host: ApplyHost;
  /** Those before `#head` are applied. */
  #entries: (Entry | undefined)[] = [];
  #head = 0;
  /** As if all were expanded. */
  #sizeBytes = 0;
  /** Of the first entry. */
  #precomputation: Precomputation | undefined;
  #steps = 0;
  #backlogMs = 0;
  #backlogSinceMs: number | undefined;

  constructor(host: ApplyHost) {
    this.#host = host;
  }

  /** The last `work` has left something. */
  get hasBacklog(): boolean {
    return this.#backlogSinceMs !== undefined;
  }

  /** For how long that has been so, all times together. */
  get backlogMs(): number {
    const sinceMs = this.#backlogSinceMs;
    return this.#backlogMs + (sinceMs === undefined ? 0 : this.#host.monotonicMs() - sinceMs);
  }

  /** It is at one entry that has taken many steps already. */
  get isHeldUp(): boolean {
    return this.#steps >= HELD_UP_STEPS;
  }

  /** There is no work until more is preloaded, or added. */
  get awaitsDisk(): boolean {
    return this.#mayPause && this.#host.preloads?.mustWait(this.#entries, this.#head) === true;
  }

  add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#sizeBytes += expandedBytesOf(entry);
    }
  }

  /** One step at least unless it awaits the disk, and more until `endMs`. When that is infinite, nothing is left. */
  work(endMs: number): void {
    let next = this.#entries.at(this.#head);
    while (next !== undefined && !(Number.isFinite(endMs) && this.awaitsDisk)) {
      if (isCompressedEntry(next)) this.#expand(next);
      else this.#step(next);
      next = this.#entries.at(this.#head);
      if (next !== undefined && this.#mayPause && this.#host.monotonicMs() >= endMs) break;
    }
    if (next === undefined || this.#head >= APPLIED_KEPT_MAX) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
    this.#backlogMs = this.backlogMs;
    this.#backlogSinceMs = next === undefined ? undefined : this.#host.monotonicMs();
  }

  get #mayPause(): boolean {
    const first = this.#entries.at(this.#head);
    return this.#sizeBytes - (first === undefined ? 0 : expandedBytesOf(first)) <= WAITING_BYTES_MAX;
  }

  #expand(entry: Entry): void {
    const data = expandedBatch(entry.data, this.#host.expander, "DATA_CORRUPT");
    this.#entries[this.#head] = { ...entry, data };
  }

  #step(entry: Entry): void {
    this.#precomputation ??= this.#host.precompute(entry);
    const step = this.#precomputation?.next();
    this.#steps = step?.done === false ? this.#steps + 1 : 0;
    if (step?.done === false) return;
    this.#precomputation = undefined;
    this.#entries[this.#head] = undefined;
    this.#head += 1;
    this.#sizeBytes -= entry.data.length;
    this.#host.apply(entry, step?.value);
  }
}
