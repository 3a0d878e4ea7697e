/** What the consumers of one group were told, and what must hold of it. Entries are known by their ids. */
import assert from "node:assert/strict";

export class StreamGroup {
  readonly name: string;
  readonly #expect: (isTrue: boolean, message: string) => void;
  /** Delivered as new. */
  readonly #delivered = new Set<string>();
  readonly #batches: (readonly string[])[] = [];
  /** Delivered or claimed, and no `XACK` was sent since. */
  readonly unacknowledged: string[] = [];
  /** An `XACK` was sent, and not refused. */
  readonly #acknowledging = new Map<string, number>();
  /** When an `XACK` was first answered. */
  readonly #acknowledgedMs = new Map<string, number>();
  /** An `XACK` has answered 1. */
  readonly #removed = new Set<string>();

  constructor(name: string, expect: (isTrue: boolean, message: string) => void) {
    this.name = name;
    this.#expect = (isTrue, message) => expect(isTrue, `group ${name}: ${message}`);
  }

  /** By `XREADGROUP … >`. */
  onDelivered(ids: readonly string[]): void {
    for (const id of ids) {
      this.#expect(!this.#delivered.has(id), `${id} was delivered twice`);
      this.#delivered.add(id);
    }
    this.#batches.push(ids);
    this.unacknowledged.push(...ids);
  }

  /** By `XAUTOCLAIM`, or from a consumer's own pending entries. */
  onDeliveredAgain(ids: readonly string[], invokedMs: number): void {
    for (const id of ids) {
      const isOver = (this.#acknowledgedMs.get(id) ?? invokedMs) < invokedMs;
      this.#expect(!isOver, `${id} was delivered again after its XACK`);
    }
    this.unacknowledged.push(...ids);
  }

  /** `by`: 1 when an `XACK` is sent, -1 when it is refused. */
  countAcknowledging(id: string, by: 1 | -1): void {
    this.#acknowledging.set(id, (this.#acknowledging.get(id) ?? 0) + by);
  }

  /** `mayBeDeleted`: claiming drops what is not in the stream any more. */
  onAcknowledged(id: string, count: number, nowMs: number, mayBeDeleted: boolean): void {
    const isOnly = this.#acknowledging.get(id) === 1 && !mayBeDeleted;
    this.#expect(count === 1 || !isOnly, `${id} was delivered, and its only XACK found it not pending`);
    this.#expect(count === 0 || !this.#removed.has(id), `${id} was acknowledged twice`);
    if (count === 1) this.#removed.add(id);
    if (!this.#acknowledgedMs.has(id)) this.#acknowledgedMs.set(id, nowMs);
  }

  /**
   * At the end, when all entries were delivered.
   * @param kept the stream's ids in their order, without those that somebody tried to delete
   */
  check(kept: readonly string[], pending: ReadonlySet<string>): void {
    const places = new Map(kept.map((id, place) => [id, place]));
    for (const batch of this.#batches) {
      const found = batch.flatMap((id) => places.get(id) ?? []);
      const isRun = found.every((place, i) => place === found[0] + i);
      assert(isRun, `group ${this.name}: ${batch.join(" ")} were delivered together, and are not in a row`);
    }
    for (const id of kept) {
      const isAccounted = pending.has(id) || (this.#acknowledging.get(id) ?? 0) > 0;
      assert(isAccounted, `group ${this.name}: ${id} is neither pending nor acknowledged`);
    }
    for (const id of pending) {
      assert(!this.#acknowledgedMs.has(id), `group ${this.name}: ${id} is pending after its XACK`);
    }
  }
}
