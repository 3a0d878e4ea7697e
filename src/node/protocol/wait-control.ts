/** Clients that wait for something to come to a key, as the servers see it. */
import type { Key } from "../../core/bytes.js";
import type { ValueType } from "../../core/value-types.js";
import type { RequestContext } from "./database.js";

export interface WaitedFor {
  /** What has to come. */
  readonly type: ValueType;
  /**
   * Of streams, in Latin-1: the group whose new entries it takes. It is called, too, when that is gone. Absent for a reader, who is
   * called for every entry.
   */
  readonly consumerGroup?: string | undefined;
  /** How many elements it takes at most; absent for one. */
  readonly count?: number | undefined;
  /** To any of these keys of the context's keyspace. */
  readonly keys: readonly Key[];
}

/** To be ended when the client has what it waits for, or waits no more. */
export interface Wait {
  /** Nothing was there when its turn had come: it waits on, in its old place. */
  again(): void;
  end(): void;
  /** The nodes that lead the keys' partitions have said that they had nothing for it, and have had nothing since. */
  readonly isHeard: boolean;
}

export interface WaitControl {
  /**
   * Waits in the order in which clients of all nodes came, the longest first. `onTurn` is called with the key that has something, also
   * when it was there before; perhaps more than once, and perhaps for nothing. Undefined where nobody can wait: who asks is
   * told why.
   */
  wait(context: RequestContext, waitedFor: WaitedFor, onTurn: (key: Key) => void): Wait | undefined;
}
