/**
 * A short command may write a large value anew, or answer all of it: `APPEND`, `EXPIRE`, an edit of a document. Hundreds of those in
 * one entry of the log would hold up every replica, or take many rounds (docs/adr/0049). So the node that was asked
 * estimates the size of each value: what its replica has, and what its own writes are about to add.
 */
import type { Args, CommandSpec, WeighedView } from "../../../commands/types.js";
import { rewrites } from "../../../commands/weight.js";
import type { Key } from "../../../core/bytes.js";
import type { WritePlaces } from "./write-places.js";

/** Without a replica here. */
const ASSUMED_BYTES = 128 * 1024;
/** Values that are set are remembered from this size on. To look at one may be to read it, so it stands for the next few. */
const LARGE_BYTES = 32 * 1024;
/** Each seventh is looked at: keys that take turns seldom do so in sevens. */
const SKIPPED_LOOKS = 6;
/** A pipeline of shorter edits adds little to a value. */
const GROWTH_BYTES_MIN = 128;
/** Edits other than `APPEND` may replace as much as they bring. Where they do not, an entry still stays within its limit. */
const EDIT_GROWTH = 1 / 16;

export class RewrittenValues {
  readonly #places: Pick<WritePlaces, "given" | "isSettled">;
  readonly #localView: () => WeighedView | undefined;
  /** What writes bring to their keys: those up to `#olderUpTo`, and those since. */
  #older = new Map<Key, number>();
  #newer = new Map<Key, number>();
  #olderUpTo = 0;
  #newerUpTo = 0;
  #storedBytes = 0;
  #looksToSkip = 0;

  constructor(places: Pick<WritePlaces, "given" | "isSettled">, localView: () => WeighedView | undefined) {
    this.#places = places;
    this.#localView = localView;
  }

  /** For the write that is given its place next; 0 when it costs no more than its arguments show. */
  sizeOf(spec: CommandSpec, args: Args): number {
    const isRewrite = rewrites(spec, args);
    if (spec.keys.first !== 1 || (!isRewrite && args.bytesUsed < LARGE_BYTES)) return 0;
    this.#forgetApplied();
    const key = args.key(1);
    const newerBytes = this.#newer.get(key) ?? 0;
    if (args.bytesUsed >= GROWTH_BYTES_MIN) {
      const addedBytes = args.bytesUsed * (spec.name === "APPEND" ? 1 : EDIT_GROWTH);
      this.#newer.set(key, isRewrite ? newerBytes + addedBytes : args.bytesUsed);
      this.#newerUpTo = this.#places.given + 1;
    }
    return isRewrite ? this.#storedSizeOf(key) + (this.#older.get(key) ?? 0) + newerBytes : 0;
  }

  #forgetApplied(): void {
    while (this.#older.size + this.#newer.size > 0 && this.#places.isSettled(this.#olderUpTo)) {
      this.#older = this.#newer;
      this.#olderUpTo = this.#newerUpTo;
      this.#newer = new Map();
    }
  }

  #storedSizeOf(key: Key): number {
    const view = this.#localView();
    if (view === undefined) return ASSUMED_BYTES;
    if (this.#looksToSkip > 0) this.#looksToSkip -= 1;
    else {
      const entry = view.get(key);
      this.#storedBytes = entry === undefined ? 0 : entry.end - entry.start;
      if (this.#storedBytes >= LARGE_BYTES) this.#looksToSkip = SKIPPED_LOOKS;
    }
    return this.#storedBytes;
  }
}
