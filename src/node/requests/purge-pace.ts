/**
 * How many keys of a partition are purged at once. Each may cost its replicas a read of the disk, for which all later commands
 * of the partition wait (docs/adr/0053). So batches begin small, and grow only while the store is warm, up to a turn's work.
 * On top of that each has as many keys as got a time to live since the last, up to the largest batch: so expiry keeps up.
 */

export const BATCH_KEYS_MAX = 1_000;
/** Shared by the partitions that this node purges. */
const SMALL_BATCH_KEYS = 128;
/** The same, while the store is warm: a turn's work for a replica, which has the batches of all nodes. */
const LARGE_BATCH_KEYS = 1_536;
/** Others may be about to begin. */
const FIRST_BATCH_KEYS = 16;

interface Counts {
  /** Keys with a time to live. */
  readonly expiring: number;
}

interface Batch {
  readonly keys: number;
  /** `expiring`, without those keys. */
  left: number;
}

export class PurgePace<Partition> {
  /** Of the partitions that had due keys at their last look. */
  readonly #last = new Map<Partition, Batch>();

  keysMax(partition: Partition, counts: Counts, isCold: boolean): number {
    const last = this.#last.get(partition);
    const partitions = Math.max(this.#last.size, 1);
    const share = Math.ceil(SMALL_BATCH_KEYS / partitions);
    if (last === undefined) return Math.min(share, FIRST_BATCH_KEYS);
    const added = Math.max(0, counts.expiring - last.left);
    const grown = isCold ? share : Math.min(share + 2 * last.keys, Math.ceil(LARGE_BATCH_KEYS / partitions));
    return Math.min(grown + added, BATCH_KEYS_MAX);
  }

  /** Before it is applied. */
  onBatch(partition: Partition, counts: Counts, keys: number): void {
    if (keys === 0) this.#last.delete(partition);
    else this.#last.set(partition, { keys, left: counts.expiring - keys });
  }

  /** One key of the batch is still there. */
  onFailed(partition: Partition): void {
    const last = this.#last.get(partition);
    if (last !== undefined) last.left += 1;
  }

  keepOnly(isPurged: (partition: Partition) => boolean): void {
    for (const partition of this.#last.keys()) if (!isPurged(partition)) this.#last.delete(partition);
  }
}
