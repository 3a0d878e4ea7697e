/** What the engine and its writer thread say to each other. A job counts as a whole, or not at all. */

import type { RecordBlock } from "../../storage/overlay/records.js";
import { type CacheSizes } from "./preload/cache-watch.js";

/** What the thread starts with. */
export interface WriterData {
  /** Of the environment, which is there. */
  readonly path: string;
  /** As for `openStore`. */
  readonly mapBytes: number | undefined;
  readonly cache?: CacheSizes | undefined;
  /** See gate.ts. */
  readonly gate: Int32Array;
  /** One shared word: how much of the sliced job under way is committed, of `PROGRESS_WHOLE`. */
  readonly progress: Int32Array;
}

export const PROGRESS_WHOLE = 65_536;

/** Writes of a job to one tree, before its `commit`: shared memory, which nobody changes any more. */
export interface BlocksMessage {
  readonly kind: "blocks";
  readonly job: number;
  readonly tree: number;
  readonly blocks: readonly RecordBlock[];
}

/** Everything of a job, on disk when the reply comes. */
export interface CommitMessage {
  readonly kind: "commit";
  readonly job: number;
  /** Group records, to be stored with the counts as they are after this job; given with those before it. */
  readonly groups: readonly { readonly group: number; readonly record: Uint8Array }[];
  readonly removedGroups: readonly number[];
  /** Trees that become garbage. */
  readonly discarded: readonly number[];
  /** Trees that are garbage no longer. */
  readonly adopted: readonly number[];
  /** See gentle-work.ts. */
  readonly isGentle?: boolean;
  /** See sliced-commits.ts. Without it the job is one transaction. */
  readonly slicedOverMs?: number | undefined;
}

/** Deletes some keys of garbage trees (dead-trees.ts). Always gentle. */
export interface CollectMessage {
  readonly kind: "collect";
  readonly job: number;
  readonly trees: readonly number[];
}

export interface CloseMessage {
  readonly kind: "close";
}

export type WriterMessage = BlocksMessage | CommitMessage | CollectMessage | CloseMessage;

export interface WriterReply {
  readonly job: number;
  /** How many keys each tree gained. */
  readonly deltas: ReadonlyMap<number, number>;
  /** Of `collect`: how many of the first trees are gone. */
  readonly emptied: number;
  readonly error: string | undefined;
}
