/** The batches of a partition's writer that are cut and have no number yet, in their order (partition-writer.ts). */
import type { Batch } from "./write-batch.js";

export class WaitingBatches {
  #batches: Batch[] = [];
  #sizeBytes = 0;

  get all(): readonly Batch[] {
    return this.#batches;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  add(batch: Batch): void {
    this.#batches.push(batch);
    this.#sizeBytes += batch.data.length;
  }

  /** They go before all others. */
  putBack(batches: readonly Batch[]): void {
    this.#keep([...batches, ...this.#batches]);
  }

  /** The first, unless it is still being compressed: none passes it. */
  takeNext(): Batch | undefined {
    const batch = this.#batches.at(0);
    if (batch === undefined || batch.isCompressing) return undefined;
    this.#batches.shift();
    this.#sizeBytes -= batch.data.length;
    return batch;
  }

  takeAll(): readonly Batch[] {
    const batches = this.#batches;
    this.#keep([]);
    return batches;
  }

  /** Nobody waits for them, and they have no number that would have to be used. */
  dropAnswered(): void {
    if (!this.isEmpty) this.#keep(this.#batches.filter(({ commands }) => commands.length > 0));
  }

  #keep(batches: Batch[]): void {
    this.#batches = batches;
    this.#sizeBytes = batches.reduce((sum, { data }) => sum + data.length, 0);
  }
}
