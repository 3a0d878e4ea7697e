/** What a node keeps of its own clients that wait. */
import type { Key } from "../../core/bytes.js";
import type { GroupId, NodeId } from "../../core/ids.js";
import type { Selected } from "../protocol/select-number.js";
import type { WaitedFor } from "../protocol/wait-control.js";
import type { Digest } from "./digest.js";
import type { ReaderTurns } from "./reader-turns.js";

/** One client's wait. */
export interface Client extends Omit<WaitedFor, "count"> {
  readonly count: number;
  /** By the cluster's time. */
  sinceMs: number;
  /** The same moment by the monotonic clock. */
  readonly begunMs: number;
  /** The client's own: it selects nothing else while it waits. */
  readonly context: Selected;
  readonly onTurn: (key: Key) => void;
  /** Of one that reads several streams. */
  readonly readerTurns: ReaderTurns | undefined;
  readonly places: Place[];
  /** It has had a turn, and has not come back yet. */
  isTrying: boolean;
  /** `placing`: some keys have no place yet. `ended`: some may still have one. */
  state: "placing" | "placed" | "ended";
}

/** For one key. */
export interface Place {
  readonly number: number;
  readonly key: Key;
  readonly client: Client;
  group: Partition | undefined;
  /** No leader has heard of it yet. */
  isNew: boolean;
  isCalled: boolean;
  /** Whoever was told last has said that it stands in line. */
  isHeard: boolean;
  /** A leader has had an element for it, and held it back. */
  wasDue: boolean;
}

/** One whose keys somebody waits for. */
export interface Partition {
  readonly id: GroupId;
  /** Who has been told of all its places. */
  toldTo: NodeId | undefined;
  readonly places: Set<Place>;
  readonly digest: Digest;
  /** Places that `toldTo` has sent away, though it seems to lead: it is told of them again. */
  readonly sentAway: Set<Place>;
}

export const isConfirmed = ({ group, isHeard, isCalled, wasDue }: Place): boolean =>
  isHeard && !isCalled && !wasDue && group?.toldTo !== undefined;
