/**
 * What the reads of one turn look for on this node's own replicas, and where: their paths one behind the other, of
 * each key its partition, of each partition its share. A read itself is one object.
 */

import type { AskedPaths, Resolved } from "../../../commands/types.js";
import type { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import type { PathCandidates } from "../../../document/path-candidates.js";
import { PathList } from "../../../document/path-list.js";
import { PREFETCH_KEYS_MAX } from "../../../ports/storage-engine.js";
import type { Route } from "../../cluster/router.js";
import type { StoreView } from "../../partition/store-view.js";
import type { ReplySink } from "../../protocol/database.js";
import type { GroupReplica } from "../../replication/group-replica.js";
import type { LongRead } from "./long-read.js";

/** Gets, once, one result a path, in order, or why there are none. Bytes are valid during the call. */
export interface PathSink extends Pick<ReplySink, "follows"> {
  /** `isKept`: the bytes of the results stay as they are, and not only during the call. */
  onResolved(
    results: readonly (Resolved | undefined)[] | MinikeyError,
    paths: AskedPaths,
    isKept?: boolean,
  ): void;
}

export class ReadTurn {
  readonly paths: PathList;
  /** Where each key of `paths` is. */
  readonly places: LocalPartition[] = [];
  readonly groups = new Map<GroupId, LocalPartition>();

  /** `sizeBytes` of paths are expected. */
  constructor(sizeBytes: number) {
    this.paths = new PathList(sizeBytes);
  }
}

/** One partition's share of a turn. */
export class LocalPartition {
  readonly replica: GroupReplica;
  /** What the replica had applied before any of the reads came. */
  readonly floor: number;
  /** The partition's, by then. */
  readonly lastForwarded: number;
  readonly reads: LocalRead[] = [];
  askedMs = 0;
  /** While reads are carried out, the data; undefined when the replica has gone. */
  view: StoreView | undefined;
  /** Some keys are a transaction's. */
  hasLocks = false;
  /** The run of reads that it was made ready for. */
  #run = 0;
  /** Of keys that are about to be read, in that order. */
  readonly #spans: number[] = [];
  #spansCount = 0;

  constructor(replica: GroupReplica, lastForwarded: number) {
    this.lastForwarded = lastForwarded;
    this.replica = replica;
    this.floor = replica.machine.view.revision;
  }

  /** True the first time in a run: `view` is then to be set, and nothing is prefetched yet. */
  enter(run: number): boolean {
    if (this.#run === run) return false;
    this.#run = run;
    this.#spansCount = 0;
    return true;
  }

  /** The key `paths[start, end)` is about to be read. False when no more fit. */
  notePrefetch(start: number, end: number): boolean {
    if (this.#spansCount === PREFETCH_KEYS_MAX) return false;
    this.#spans[2 * this.#spansCount] = start;
    this.#spans[2 * this.#spansCount + 1] = end;
    this.#spansCount += 1;
    return true;
  }

  /** Searches for the keys prefetched, which are parts of the turn's paths. */
  prefetch({ paths }: ReadTurn): void {
    this.replica.machine.view.prefetch(paths.bytes, this.#spans, 0, this.#spansCount);
  }
}

export class LocalRead implements AskedPaths {
  readonly turn: ReadTurn;
  /** Its paths are the turn's from `first` to before `end`. */
  readonly first: number;
  readonly end: number;
  readonly route: Route;
  readonly sink: PathSink;
  /** What it has copied before it started anew. */
  earlier: LongRead | undefined;
  isDone = false;
  /** Partitions that it is about, and those of them that are not confirmed yet. */
  partitions = 0;
  open = 0;

  constructor(turn: ReadTurn, first: number, route: Route, sink: PathSink, earlier?: LongRead) {
    this.turn = turn;
    this.first = first;
    this.end = turn.paths.count;
    this.route = route;
    this.sink = sink;
    this.earlier = earlier;
  }

  candidatesAt(i: number): PathCandidates {
    return this.turn.paths.candidatesAt(this.first + i);
  }

  allCandidates(): PathCandidates[] {
    return Array.from({ length: this.end - this.first }, (_, i) => this.candidatesAt(i));
  }
}
