/**
 * Reads of one key whose moment has come, and that wait for a lock to go or for their key to be purged.
 *
 * Later commands of their connections do not wait for them. So such a read is carried out before anybody writes its key again:
 * it would else show a newer state of the partition than those commands have met. It does show the transaction that has the
 * lock, and writes that the leader took before the key was due (docs/adr/0046).
 */
import type { Args } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import type { ReadBatch } from "./read-batch.js";

export class StalledReads {
  /** By batch and read, the key. */
  readonly #batches = new Map<ReadBatch, Map<number, Key>>();
  /** The partition's, when the reads were last looked at. */
  #releases = 0;
  #timeMs: number | undefined;

  get isEmpty(): boolean {
    return this.#batches.size === 0;
  }

  /** Read i, which is in `args`. One of several keys is left out: its connection waits for it. */
  add(batch: ReadBatch, i: number, args: Args): void {
    const { first, last } = batch.reads[i].spec.keys;
    if (first === 0 || first !== last) return;
    const keys = this.#batches.get(batch) ?? new Map<number, Key>();
    if (!keys.has(i)) this.#batches.set(batch, keys.set(i, args.key(first)));
    this.#timeMs = undefined;
  }

  forget(batch: ReadBatch): void {
    this.#batches.delete(batch);
  }

  clear(): void {
    this.#batches.clear();
  }

  /** Before a command is applied: those that can be read at the partition's time. `nowMs`: the cluster's. */
  takeReady(machine: PartitionMachine, nowMs: number): [ReadBatch, number][] {
    const { timeMs, transactions } = machine;
    const hasReleased = transactions.releases !== this.#releases;
    if (!hasReleased && timeMs === this.#timeMs) return [];
    this.#releases = transactions.releases;
    this.#timeMs = timeMs;
    const ready: [ReadBatch, number][] = [];
    for (const [batch, keys] of this.#batches) {
      if (!hasReleased && batch.purging === undefined && batch.open > 0) continue;
      for (const [i, key] of keys) {
        if (batch.reads[i].sink !== undefined && !isReadable(key, machine, nowMs)) continue;
        keys.delete(i);
        ready.push([batch, i]);
      }
      if (keys.size === 0) this.#batches.delete(batch);
    }
    return ready;
  }
}

/** A key that is due by the partition's time needs no purge. One that is due by the cluster's alone is not to be shown. */
function isReadable(key: Key, machine: PartitionMachine, nowMs: number): boolean {
  if (machine.transactions.holderOf(key) !== undefined) return false;
  return !machine.viewAt(nowMs).isOverdue(key) || machine.viewAt(0).isOverdue(key);
}
