/**
 * Makes several commits of LMDB count as one: all of them, or none (docs/adr/0054).
 *
 * LMDB overwrites no page of a commit that a reader holds. So a reader holds the commit before the first, and all but the last
 * carry its roots in the place of the layout's version. Whoever opens a store with that mark makes these roots the newest again.
 * The file is then as after a crash within a single commit: only free pages have changed.
 *
 *     mark (little-endian)
 *     +----------------+-------------------------+-----------------+
 *     | UNFINISHED u32 | CRC-32C of the rest u32 | roots           |
 *     +----------------+-------------------------+-----------------+
 *
 * Invariant: nothing is written to a marked store once that reader is gone.
 */
import { allocOwnBytes, type Bytes, copyBytes } from "../../core/bytes.js";
import { crc32c } from "../../core/crc32c.js";
import type { HeldRead, LmdbStore } from "./binding.js";
import { encodeFormat, FORMAT_KEY, FORMAT_VERSION, UNFINISHED } from "./layout.js";
import { type ReadableFile, ROOTS_BYTES, readRoots } from "./meta-page.js";

const CHECKSUM_AT = 4;
const ROOTS_AT = 8;
const MARK_BYTES = ROOTS_AT + ROOTS_BYTES;

/** Of the newest commit. Only the thread that writes makes one, outside a transaction. */
export class Savepoint {
  readonly #store: LmdbStore;
  readonly #held: HeldRead;
  readonly #mark = allocOwnBytes(MARK_BYTES);

  constructor(store: LmdbStore, file: ReadableFile) {
    this.#store = store;
    this.#mark.writeUInt32LE(UNFINISHED, 0);
    this.#mark.set(readRoots(file), ROOTS_AT);
    this.#mark.writeUInt32LE(crc32c(this.#mark, ROOTS_AT), CHECKSUM_AT);
    store.resetReadTxn();
    this.#held = store.useReadTransaction();
  }

  /** Inside a transaction: more are to follow. */
  mark(): void {
    this.#store.put(FORMAT_KEY, this.#mark);
  }

  /** Inside a transaction: with it, all count. */
  unmark(): void {
    this.#store.put(FORMAT_KEY, encodeFormat(FORMAT_VERSION));
  }

  release(): void {
    this.#held.done();
    this.#store.resetReadTxn();
  }
}

/** What a marked store goes back to. Undefined without a mark, and for a damaged one. */
export function savedRootsOf(store: LmdbStore): Bytes | undefined {
  const found = store.getBinaryFast(FORMAT_KEY);
  if (found?.length !== MARK_BYTES || found.readUInt32LE(0) !== UNFINISHED) return undefined;
  const roots = copyBytes(found, ROOTS_AT, MARK_BYTES);
  return crc32c(roots) === found.readUInt32LE(CHECKSUM_AT) ? roots : undefined;
}
