/**
 * Brings keys from the disk into memory beside the event loop, so that looking them up waits for nothing (docs/adr/0053).
 * Only time depends on it: a key that was not preloaded reads the same.
 */
import type { Key } from "../core/bytes.js";
import type { GroupId } from "../core/ids.js";

export interface WantedKey {
  /** Else it is of `data`. */
  readonly table?: "meta";
  readonly key: Key;
  /** No more than `GroupStore.head` will be asked for. */
  readonly isHeadEnough?: boolean;
}

export interface GroupKey extends WantedKey {
  readonly group: GroupId;
}

/** A kind of work that all eventual replicas do by themselves. */
export type BackgroundOwner = "comparisons" | "hints" | "expiry" | "tombstones";

/** An object stands for a client. */
export type PreloadOwner = GroupId | BackgroundOwner | object;

export interface Preload {
  readonly isDone: boolean;
}

export const NOTHING_TO_PRELOAD: Preload = { isDone: true };

export interface Preloader {
  /** Lookups have lately waited for the disk. Else preloading is not worth its time. */
  readonly isCold: boolean;
  /** Whether the group is one of this engine's. */
  holds(group: GroupId): boolean;
  /** Whether `preload` would load the key. */
  lacks(key: GroupKey): boolean;
  /**
   * Keys of groups that the engine does not have are passed over. Owners take turns. Unless the result is done at once, `onDone` is
   * called when it is, also after a failure; but no more once the engine is closed.
   */
  preload(keys: readonly GroupKey[], owner: PreloadOwner, onDone: () => void): Preload;
}
