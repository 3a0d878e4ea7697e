/**
 * Lookups in several partitions of which this node holds a replica: the way that nearly every one goes, with no
 * promise, no message and little garbage. `snapshot-reads.ts` says why what it answers stood at one moment; whatever
 * is not as simple as here (a lock, an overdue key, a key that was just written, a partition without a replica or
 * without a leader) goes the way described there.
 *
 * A turn's lookups share one confirmation a partition (ReadIndex). A read waits for those of its own partitions only,
 * and is then carried out at once, on all of them. The keys of reads that are carried out together are searched for
 * together, as a search mostly waits for memory.
 *
 * What takes more than its share of a turn (reply-budget.ts) is read over several of them (long-read.ts).
 */

import { resolveIn } from "../../../commands/look.js";
import { type EntryLookup, findAll, SHARED_LOOKUPS_MIN } from "../../../commands/look-all.js";
import type { Entry, Resolved } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type GroupId, groupOf, partitionId } from "../../../core/ids.js";
import type { PathCandidates } from "../../../document/path-candidates.js";
import type { PathList } from "../../../document/path-list.js";
import { GrowingKey, slotOfKey } from "../../../sharding/slots.js";
import type { Route } from "../../cluster/router.js";
import { asReply } from "../../protocol/refusal.js";
import type { GroupReplica } from "../../replication/group-replica.js";

import { LongRead } from "./long-read.js";
import { LocalPartition, LocalRead, type PathSink, ReadTurn } from "./read-turn.js";
import { ANSWERED_BYTES_MAX, type ReplyBudget } from "./reply-budget.js";

/** What such reads need of their node. */
export interface LocalReadsHost {
  monotonicMs(): number;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
  replica(group: GroupId): GroupReplica | undefined;
  /** Asked of another node before the replica here could be read. They may yet show more than it does. */
  hasForwardedReads(group: GroupId): boolean;
  /** As `PartitionReader.lastForwarded`. */
  lastForwardedRead(group: GroupId): number;
  readonly replyBudget: ReplyBudget;
  /** Of transactions that are committed, and perhaps not carried out here. */
  readonly endingKeys: { has(key: Key): boolean };
  readonly laggingReplicas: { has(group: GroupId): boolean };
  /** Has `flush` called at the end of this turn. */
  wakeReader(reads: LocalReads): void;
}

/** The way for what cannot be read here. */
export interface SlowPath {
  ask(paths: readonly PathCandidates[], route: Route, sink: PathSink): void;
}

type Results = readonly (Resolved | undefined)[];

export const NOT_HERE = "not here";
/** As a floor: whatever is there now. */
const ANY_REVISION = Number.POSITIVE_INFINITY;
export type EntryHere = Entry | undefined | typeof NOT_HERE;

/** A confirmation that takes longer may be lost, or there is no leader. */
const CONFIRM_MS = 200;
/** Past this, reads are counted where they are bounded. */
const OPEN_READS_MAX = 65_536;
/** Reads of more paths are long, whatever they find. */
const PATHS_AT_ONCE_MAX = 4_096;
/** Kept by all long reads together: past it only the oldest goes on. */
const KEPT_BYTES_PAUSE = 256 * 1024 * 1024;
/** Kept by one, which is refused beyond. */
const KEPT_BYTES_MAX = 1024 * 1024 * 1024;
/** A long read that has started so often takes the slow path. */
const LONG_READ_TRIES_MAX = 8;

export class LocalReads {
  isAwake = false;
  readonly #host: LocalReadsHost;
  readonly #slowPath: SlowPath;
  #turn = new ReadTurn(0);
  readonly #growing = new GrowingKey();
  readonly #asked = new Set<LocalPartition>();
  #open = 0;
  #isClosed = false;
  /** Runs of reads that were carried out together. */
  #runs = 0;
  /** Found for the read at hand. */
  #foundBytes = 0;
  /** Oldest first. */
  readonly #longReads = new Set<LongRead>();
  #keptBytes = 0;

  constructor(host: LocalReadsHost, slowPath: SlowPath) {
    this.#host = host;
    this.#slowPath = slowPath;
  }

  /** Reads not answered yet. */
  get pending(): number {
    return this.#open;
  }

  /** To add the paths of a read to, right before `look` is called for it. */
  get paths(): PathList {
    return this.#turn.paths;
  }

  /** Looks at `paths` from the one at `first` on, at least one. */
  look(first: number, route: Route, sink: PathSink): void {
    this.#look(first, route, sink, undefined);
  }

  /** `earlier`: the read's last try, when it starts anew. */
  #look(first: number, route: Route, sink: PathSink, earlier: LongRead | undefined): void {
    const turn = this.#turn;
    const read = new LocalRead(turn, first, route, sink, earlier);
    if (route.guarantee === "stale") {
      const results = this.#lookStale(read);
      if (results !== undefined) {
        sink.onResolved(results, read);
        // Whoever was answered may have asked for more.
        if (turn.paths.count === read.end) turn.paths.truncate(first);
        return;
      }
    } else if (this.#join(read)) {
      return;
    }
    const candidates = read.allCandidates();
    turn.paths.truncate(first);
    this.#slowPath.ask(candidates, route, sink);
  }

  /** At once, from what the replicas here have. Undefined when there is none of some partition. */
  #lookStale(read: LocalRead): Results | MinikeyError | undefined {
    const nowMs = this.#host.nowMs();
    return lookThrough(read, (key) => {
      const group = groupOfKey(key, read.route);
      if (this.#host.endingKeys.has(key) || this.#host.laggingReplicas.has(group)) return NOT_HERE;
      const replica = this.#host.replica(group);
      const isHere = replica !== undefined && replica.machine.split.target === undefined;
      return isHere ? replica.machine.viewAt(nowMs).get(key) : NOT_HERE;
    });
  }

  /** Goes with the others of this turn. False when the paths cannot be read here. */
  #join(read: LocalRead): boolean {
    if (this.#isClosed || this.#open >= OPEN_READS_MAX) return false;
    // Also if it cannot: the places found so far are not to outlast the turn, as their replicas may go.
    this.#host.wakeReader(this);
    if (!this.#findPlaces(read)) return false;
    const { paths, places } = read.turn;
    const endKey = paths.firstKeyOf(read.end);
    for (let key = paths.firstKeyOf(read.first); key < endKey; key += 1) {
      const { reads } = places[key];
      // A read that has joined was the last to do so.
      if (reads.length > 0 && reads[reads.length - 1] === read) continue;
      reads.push(read);
      read.partitions += 1;
    }
    read.open = read.partitions;
    this.#open += 1;
    return true;
  }

  /** False when there is none here for some key. */
  #findPlaces({ turn, first, end, route }: LocalRead): boolean {
    const { paths, places } = turn;
    const growing = this.#growing;
    for (let path = first; path < end; path += 1) {
      growing.reset(paths.bytes, paths.startOf(path));
      const endKey = paths.firstKeyOf(path + 1);
      for (let key = paths.firstKeyOf(path); key < endKey; key += 1) {
        const group = groupOfSlot(growing.slotTo(paths.endOfKey(key)), route);
        const place = turn.groups.get(group) ?? this.#newPlace(turn, group);
        if (place === undefined) return false;
        places[key] = place;
      }
    }
    return true;
  }

  #newPlace(turn: ReadTurn, group: GroupId): LocalPartition | undefined {
    const replica = this.#host.replica(group);
    if (replica === undefined || replica.isInstalling || this.#host.hasForwardedReads(group))
      return undefined;
    const place = new LocalPartition(replica, this.#host.lastForwardedRead(group));
    turn.groups.set(group, place);
    return place;
  }

  /** At the end of a turn. */
  flush(): void {
    const turn = this.#turn;
    this.#turn = new ReadTurn(turn.paths.sizeBytes);
    const nowMs = this.#host.monotonicMs();
    for (const place of turn.groups.values()) {
      if (place.reads.length === 0) continue;
      place.askedMs = nowMs;
      this.#asked.add(place);
      place.replica.awaitReadable((confirmed) => this.#onConfirmed(place, confirmed));
    }
  }

  /** From time to time. */
  sweep(): void {
    const nowMs = this.#host.monotonicMs();
    for (const place of this.#asked) if (nowMs - place.askedMs > CONFIRM_MS) this.#onConfirmed(place, false);
  }

  /** Whatever is under way, and whatever comes from now on, is to be read another way. */
  close(): void {
    // Commands that wait for those answered here start now: they must find nothing to join.
    this.#isClosed = true;
    const gathered = this.#turn;
    this.#turn = new ReadTurn(0);
    for (const place of [...this.#asked, ...gathered.groups.values()]) this.#onConfirmed(place, false);
    for (const long of this.#longReads) this.#endLong(long, undefined);
  }

  #onConfirmed(place: LocalPartition, confirmed: boolean): void {
    // A confirmation may come after it was given up.
    this.#asked.delete(place);
    const ready: LocalRead[] = [];
    for (const read of place.reads) {
      if (read.isDone) continue;
      read.open -= 1;
      if (!confirmed) this.#finish(read, undefined);
      else if (read.open === 0) ready.push(read);
    }
    for (let at = 0; at < ready.length; ) {
      const end = this.#prepare(ready, at);
      for (; at < end; at += 1) if (!ready[at].isDone) this.#answer(ready[at]);
    }
  }

  #answer(read: LocalRead): void {
    const { replyBudget } = this.#host;
    const isLongByNow = read.earlier !== undefined || read.end - read.first > PATHS_AT_ONCE_MAX;
    if (isLongByNow || !replyBudget.mayRead(read.sink)) {
      this.#beginLong(read);
      return;
    }
    this.#foundBytes = 0;
    const results = this.#carryOut(read);
    const isLeft = replyBudget.mayTake(this.#foundBytes);
    const isLong = results === undefined ? this.#foundBytes > ANSWERED_BYTES_MAX : !isLeft;
    if (isLong) this.#beginLong(read);
    else this.#finish(read, results);
  }

  // --- Long reads ---

  #beginLong(read: LocalRead): void {
    const { earlier } = read;
    const { paths, places } = read.turn;
    const { machine } = places[paths.firstKeyOf(read.first)].replica;
    const floor = read.partitions === 1 ? machine.view.revision : undefined;
    const long = new LongRead(read, floor, earlier);
    read.earlier = undefined;
    this.#longReads.add(long);
    this.#keptBytes += long.keptBytes;
    // What little has changed is read before it changes again.
    if (earlier === undefined) this.#goOnLater(long);
    else this.#goOn(long);
  }

  #goOnLater(long: LongRead): void {
    this.#host.replyBudget.putOff(long.read.sink, () => this.#goOn(long));
  }

  #goOn(long: LongRead): void {
    if (long.read.isDone) return;
    const [oldest] = this.#longReads;
    long.isPaused = this.#keptBytes >= KEPT_BYTES_PAUSE && long !== oldest;
    if (long.isPaused) return;
    const nowMs = this.#host.nowMs();
    this.#runs += 1;
    const before = long.keptBytes;
    const work = long.step((key, place) => {
      if (place.enter(this.#runs)) this.#openPlace(place, nowMs);
      return entryAt(key, place, long.floor ?? place.floor);
    });
    this.#keptBytes += long.keptBytes - before;
    if (work === undefined) this.#startAnew(long);
    else if (long.keptBytes > KEPT_BYTES_MAX) this.#endLong(long, tooMuchAtOnce());
    else {
      this.#host.replyBudget.mayTake(work);
      if (long.isComplete) this.#endLong(long, long.finish());
      else this.#goOnLater(long);
    }
  }

  /** Something has changed since, or is not here. */
  #startAnew(long: LongRead): void {
    const { read } = long;
    if (long.tries === LONG_READ_TRIES_MAX) {
      this.#endLong(long, undefined);
      return;
    }
    this.#forgetLong(long);
    read.isDone = true;
    this.#open -= 1;
    const first = this.paths.count;
    for (let path = read.first; path < read.end; path += 1) this.paths.addFrom(read.turn.paths, path);
    this.#look(first, read.route, read.sink, long);
  }

  #endLong(long: LongRead, results: Results | MinikeyError | undefined): void {
    this.#forgetLong(long);
    this.#finish(long.read, results, true);
  }

  #forgetLong(long: LongRead): void {
    this.#longReads.delete(long);
    this.#keptBytes -= long.keptBytes;
    for (const other of this.#longReads) {
      if (other.isPaused) this.#goOnLater(other);
      other.isPaused = false;
    }
  }

  /**
   * Makes the partitions of the reads from `from` on ready, and searches for their keys: of as many reads as one
   * search is good for. Returns where the others begin.
   */
  #prepare(reads: readonly LocalRead[], from: number): number {
    const nowMs = this.#host.nowMs();
    const { turn } = reads[from];
    const { paths, places } = turn;
    const entered: LocalPartition[] = [];
    this.#runs += 1;
    let at = from;
    for (let isFull = false; at < reads.length && !isFull; at += 1) {
      const { first, end } = reads[at];
      // It is long, and makes its partitions ready in each step.
      if (end - first > PATHS_AT_ONCE_MAX) continue;
      for (let path = first; path < end; path += 1) {
        const start = paths.startOf(path);
        const firstKey = paths.firstKeyOf(path);
        // In the order in which they are read.
        for (let key = paths.firstKeyOf(path + 1) - 1; key >= firstKey; key -= 1) {
          const place = places[key];
          if (place.enter(this.#runs)) {
            this.#openPlace(place, nowMs);
            entered.push(place);
          }
          if (!place.notePrefetch(start, paths.endOfKey(key))) isFull = true;
        }
      }
    }
    // What one read alone looks for is not waited for together.
    if (at - from > 1) for (const place of entered) place.prefetch(turn);
    return at;
  }

  #openPlace(place: LocalPartition, nowMs: number): void {
    const { replica } = place;
    const { machine } = replica;
    // Since it was asked, a replica may have gone, or be taking a snapshot in.
    const isHere = this.#host.replica(replica.id) === replica && !replica.isInstalling;
    // Another node may have shown an earlier read of the connection more meanwhile.
    const isInOrder = this.#host.lastForwardedRead(replica.id) === place.lastForwarded;
    place.view = isHere && isInOrder ? machine.viewAt(nowMs) : undefined;
    place.hasLocks = !machine.transactions.isIdle;
  }

  /** Undefined when it takes the slow path to tell. */
  #carryOut(read: LocalRead): Results | MinikeyError | undefined {
    const { turn, first, end, partitions } = read;
    const { paths, places } = turn;
    if (end - first >= SHARED_LOOKUPS_MIN) {
      return resolveMany(read, (key, at) => this.#entryAt(key, places[at], partitions));
    }
    const results: (Resolved | undefined)[] = [];
    for (let path = first; path < end; path += 1) {
      const firstKey = paths.firstKeyOf(path);
      const lastKey = paths.firstKeyOf(path + 1) - 1;
      const longest = paths.longestKeyOf(path);
      let result: Resolved | undefined;
      // Keys behind the first that exists decide about nothing.
      for (let at = lastKey; at >= firstKey && result === undefined; at -= 1) {
        const key = at === lastKey ? longest : longest.slice(0, paths.lengthOfKey(path, at));
        const entry = this.#entryAt(key, places[at], partitions);
        if (entry === NOT_HERE) return undefined;
        if (entry !== undefined) result = resolveIn(entry, paths.wayBehind(path, at), lastKey - at);
      }
      results.push(result);
    }
    return results;
  }

  /** For a read that has found more than a turn may answer, nothing more is here. */
  #entryAt(key: Key, place: LocalPartition, partitions: number): EntryHere {
    if (this.#foundBytes > ANSWERED_BYTES_MAX) return NOT_HERE;
    const entry = entryAt(key, place, partitions === 1 ? ANY_REVISION : place.floor);
    if (entry !== undefined && entry !== NOT_HERE) this.#foundBytes += entry.end - entry.start;
    return entry;
  }

  #finish(read: LocalRead, results: Results | MinikeyError | undefined, isKept = false): void {
    read.isDone = true;
    this.#open -= 1;
    if (results === undefined) this.#slowPath.ask(read.allCandidates(), read.route, read.sink);
    else read.sink.onResolved(results, read, isKept);
  }
}

/** What the read's paths lead to, by the entries of their keys. Undefined when some entry is not here. */
export function lookThrough(
  read: LocalRead,
  entryOf: (key: Key) => EntryHere,
): Results | MinikeyError | undefined {
  const { turn, first, end } = read;
  const { paths } = turn;
  if (end - first >= SHARED_LOOKUPS_MIN) return resolveMany(read, entryOf);
  const results: (Resolved | undefined)[] = [];
  for (let path = first; path < end; path += 1) {
    const firstKey = paths.firstKeyOf(path);
    const lastKey = paths.firstKeyOf(path + 1) - 1;
    const longest = paths.longestKeyOf(path);
    let result: Resolved | undefined;
    for (let at = lastKey; at >= firstKey && result === undefined; at -= 1) {
      const key = longest.slice(0, paths.lengthOfKey(path, at));
      const entry = entryOf(key);
      if (entry === NOT_HERE) return undefined;
      if (entry !== undefined) result = resolveIn(entry, paths.wayBehind(path, at), lastKey - at);
    }
    results.push(result);
  }
  return results;
}

/**
 * What many paths lead to, by the entries of their keys, which are counted as the turn's paths count them: first all
 * entries, then all ways into them. Undefined when some entry is not here.
 */
function resolveMany(
  { turn, first, end }: LocalRead,
  entryOf: (key: Key, at: number) => EntryHere,
): Results | MinikeyError | undefined {
  const { paths } = turn;
  const entries = new Map<Key, Entry | undefined>();
  const lookups: (EntryLookup & { readonly meaning: number })[] = [];
  const asked: number[] = [];
  for (let path = first; path < end; path += 1) {
    const candidates = paths.candidatesAt(path);
    const lastKey = paths.firstKeyOf(path + 1) - 1;
    for (let meaning = 0; meaning < candidates.count; meaning += 1) {
      const key = candidates.keyAt(meaning);
      let entry = entries.get(key);
      if (entry === undefined && !entries.has(key)) {
        const there = entryOf(key, lastKey - meaning);
        if (there === NOT_HERE) return undefined;
        entry = there;
        entries.set(key, entry);
      }
      if (entry === undefined) continue;
      lookups.push({ entry, path: candidates.pathAt(meaning), meaning });
      asked.push(path - first);
      break;
    }
  }
  const results: (Resolved | undefined)[] = Array.from({ length: end - first });
  try {
    for (const [i, found] of findAll(lookups).entries()) {
      const { entry, meaning } = lookups[i];
      const { type, version, expiresAtMs, bytes } = entry;
      results[asked[i]] = { meaning, type, version, expiresAtMs, found, bytes };
    }
    return results;
  } catch (error) {
    return asReply(error);
  }
}

/** `NOT_HERE` when what is here does not tell what there was at `floor`, or later where nothing has changed since. */
function entryAt(key: Key, place: LocalPartition, floor: number): EntryHere {
  const { view } = place;
  if (view === undefined) return NOT_HERE;
  if (place.hasLocks && place.replica.machine.transactions.holderOf(key) !== undefined) return NOT_HERE;
  const entry = view.peek(key);
  if (entry === undefined) return view.isAbsentSince(key, floor) ? undefined : NOT_HERE;
  if (view.isDue(entry)) return NOT_HERE;
  return entry.version <= floor ? entry : NOT_HERE;
}

const tooMuchAtOnce = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `the values take more than ${KEPT_BYTES_MAX / 1024 / 1024} MiB: ask for fewer at a time`,
  );

export const groupOfKey = (key: Key, route: Route): GroupId => groupOfSlot(slotOfKey(key), route);

const groupOfSlot = (slot: number, route: Route): GroupId =>
  groupOf(route.keyspace.id, partitionId(route.partitionOf(slot)));
