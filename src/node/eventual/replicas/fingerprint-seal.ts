/**
 * Whether the stored sums of a partition's fingerprints can be gone on with. 0.1.0 leaves parts of counters out of them,
 * and a node may go back to it and come again; the sums of plain records are the same in every version.
 *
 * ```
 *   meta   f → applied index (6 bytes), tombstones gone (6 bytes); while there are records that are not plain
 * ```
 * A row, since 0.1.0 passes over it. Whatever changes a fingerprint changes one of the two numbers, so a seal that still
 * has them says that no other version has been at work.
 */
import type { GroupStore } from "../../../ports/storage-engine.js";

const KEY = "f";
const NUMBER_BYTES = 6;

export interface SealedState {
  readonly appliedIndex: number;
  /** Since the partition began. */
  readonly tombstonesGone: number;
  /** Some records are not plain. */
  readonly isComposed: boolean;
}

export class FingerprintSeal {
  readonly #store: GroupStore;
  #isStored: boolean;

  constructor(store: GroupStore) {
    this.#store = store;
    this.#isStored = store.peek("meta", KEY) !== undefined;
  }

  holds({ appliedIndex, tombstonesGone, isComposed }: SealedState): boolean {
    const row = this.#store.peek("meta", KEY);
    if (row === undefined) return !isComposed;
    const { bytes, start } = row;
    return (
      bytes.readUIntBE(start, NUMBER_BYTES) === appliedIndex &&
      bytes.readUIntBE(start + NUMBER_BYTES, NUMBER_BYTES) === tombstonesGone
    );
  }

  /** The sums are this version's, in that state. */
  renew({ appliedIndex, tombstonesGone, isComposed }: SealedState): void {
    if (isComposed) {
      const { bytes, start } = this.#store.reserve("meta", KEY, 2 * NUMBER_BYTES);
      bytes.writeUIntBE(appliedIndex, start, NUMBER_BYTES);
      bytes.writeUIntBE(tombstonesGone, start + NUMBER_BYTES, NUMBER_BYTES);
    } else if (this.#isStored) this.#store.delete("meta", KEY);
    this.#isStored = isComposed;
  }
}
