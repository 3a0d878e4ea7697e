/** What waits until the reads are carried out that its context has asked one partition for so far. */
import type { RequestContext } from "../../protocol/database.js";
import type { ReadBatch } from "./read-batch.js";

interface Follower {
  readonly context: RequestContext;
  /** By batch, how many reads that had when the follower came. */
  readonly counts: ReadonlyMap<ReadBatch, number>;
  open: number;
  readonly run: () => void;
}

export class ReadFollowers {
  #followers: Follower[] = [];

  /** Calls `run` once the reads of the context in these batches are answered. */
  add(batches: readonly ReadBatch[], context: RequestContext, run: () => void): void {
    const counts = new Map<ReadBatch, number>();
    let open = 0;
    for (const batch of batches) {
      counts.set(batch, batch.sinks.length);
      for (let i = 0; i < batch.sinks.length; i += 1)
        if (batch.sinks[i] !== undefined && batch.contexts[i] === context) open += 1;
    }
    if (open === 0) run();
    else this.#followers.push({ context, counts, open, run });
  }

  onAnswered(batch: ReadBatch, i: number): void {
    if (this.#followers.length === 0) return;
    const context = batch.contexts[i];
    for (const follower of this.#followers) {
      if (follower.context === context && i < (follower.counts.get(batch) ?? 0)) follower.open -= 1;
    }
    const ready = this.#followers.filter(({ open }) => open === 0);
    if (ready.length === 0) return;
    this.#followers = this.#followers.filter(({ open }) => open > 0);
    for (const { run } of ready) run();
  }

  /** All go on: their reads were answered elsewhere. */
  end(): void {
    const followers = this.#followers;
    this.#followers = [];
    for (const { run } of followers) run();
  }
}
