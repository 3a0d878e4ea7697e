/**
 * Places in several keys' values as of one moment, over partitions (docs/adr/0013).
 *
 * Each partition is asked once (`KV.FIELD`) and answers from one state of its data that holds everything committed
 * before the question: what it found, its revision, and since which revision it has been like this. A partition's
 * `floor` is a revision that was committed before the questions were asked. Then:
 *
 * - A partition whose answer says "unchanged since the floor or before" had these values at every moment from when
 *   the questions were asked until it answered. Many are asked over several turns: the moment of the first counts.
 * - If all partitions say so, all values stood together at the moment when the questions were asked.
 * - If all but one say so even when asked again after that one has answered, all values stood together at the
 *   moment of its answer, whenever that was. So a key that is written all the time costs no more than this.
 * - Otherwise all are asked again. Floors are then the revisions of the answers so far: all of these were committed
 *   by now. Of what has not changed since, the value does not travel again.
 *
 * The first floors are what this node's own replicas have applied when the command comes. They lag a little behind
 * at most, so one round is enough unless a key is just being written. Where there is no replica here, the floor is the
 * revision of the partition's last answer. A request's moment lies between its arrival and its answer: it is linearizable.
 *
 * Transactions fit in because a partition that holds a part of one does not answer for its keys (`PartitionReader`
 * waits for the lock's end). A transaction shows in an answer, or in a floor, only after it was carried out there;
 * by then all its partitions had it prepared in their logs. Whoever is asked later either has carried it out, too,
 * with a revision above a floor from before, or waits. So no two values are on different sides of it.
 *
 * An expiry shows only as the delete that it is in the log: overdue keys are purged before they are read.
 *
 * Keys that several partitions write all the time are read under a lock after a few rounds, or after one that locks have held up.
 */

import { lookupsOf, resolveAll } from "../../../commands/look.js";
import { lookAmong } from "../../../commands/look-all.js";
import { ReadSize } from "../../../commands/read-size.js";
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import type { AskedPaths, Entry, Looked, Lookup, Resolved } from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { listOf } from "../../../core/lists.js";
import type { PathCandidates } from "../../../document/path-candidates.js";
import type { PathList } from "../../../document/path-list.js";
import type { Clock } from "../../../ports/clock.js";
import type { Route } from "../../cluster/router.js";
import { answerAt, fieldArgs, KV_FIELD, revisionOf } from "../../partition/field-command.js";
import type { ReadOwner, ReplySink } from "../../protocol/database.js";
import { asReply, refusalError } from "../../protocol/refusal.js";
import { STARVING_MS } from "../lulls.js";
import { MOVED } from "../moved-commands.js";
import { lockedTimeoutMs } from "../request-clock.js";
import type { Requests } from "../requests.js";
import { groupOfKey, LocalReads, type LocalReadsHost } from "./local-reads.js";
import type { PathSink } from "./read-turn.js";

/** By key; missing keys are left out. */
export type Entries = ReadonlyMap<Key, Entry>;

/** As they were read earlier, in memory of their own. */
export type KnownEntries = ReadonlyMap<Key, Entry | undefined>;

/** Times that all are asked before the lock. */
const ROUNDS_MAX = 3;
/** When so many are asked for, the other partitions are asked in the next turn of the event loop. */
const LOOKUPS_A_TURN = 4_096;
/** Nothing of the partition is known to have been committed. */
const NO_FLOOR = -1;

const NO_RESULTS: readonly (Resolved | undefined)[] = [];
const NO_PATHS: AskedPaths = {
  candidatesAt(i) {
    assert(false, "there is no path %", i);
  },
};

/** Gets, once, one result a lookup, in order, or why there are none. Bytes are valid during the call, unless they `areKept`. */
interface LookSink extends Pick<ReplySink, "follows"> {
  onLooked(results: readonly (Looked | undefined)[] | MinikeyError, areKept: boolean): void;
}

/** What such reads need of their node. */
export interface SnapshotHost {
  readonly requests: Pick<
    Requests,
    | "requestTimeoutMs"
    | "deadlines"
    | "committedRevision"
    | "noteRevision"
    | "read"
    | "localReads"
    | "currentRoute"
    | "hasLastingLock"
    | "hasPlacedReadOf"
  > &
    LocalReadsHost;
  readonly clock: Clock;
  /** Entries of one moment, whatever it costs. Rejects with `MinikeyError`. */
  readLocked(keys: readonly Key[], route: Route): Promise<Entries>;
}

export class SnapshotReads {
  readonly #host: SnapshotHost;
  readonly #own: LocalReads;

  constructor(host: SnapshotHost) {
    this.#host = host;
    this.#own = new LocalReads(host.requests, this);
    host.requests.localReads = this.#own;
  }

  /** To add the paths of a read to, right before `look` is called for it. */
  get paths(): PathList {
    return this.#own.paths;
  }

  /** Looks at `paths` from the one at `first` on. */
  look(first: number, route: Route, sink: PathSink): void {
    if (first === this.paths.count) sink.onResolved(NO_RESULTS, NO_PATHS);
    else this.#own.look(first, route, sink);
  }

  /** Asks the partitions, wherever they are. */
  ask(paths: readonly PathCandidates[], route: Route, sink: PathSink): void {
    const asked: AskedPaths = { candidatesAt: (i) => paths[i] };
    const onLooked: LookSink["onLooked"] = (results, areKept) => {
      const resolved = results instanceof MinikeyError ? results : resolveAll(paths, results);
      // A short answer is better sent at once.
      sink.onResolved(resolved, asked, areKept && paths.length > LOOKUPS_A_TURN);
    };
    new SnapshotRead(lookupsOf(paths), route, false, { onLooked, follows: sink.follows }, this.#host).start();
  }

  /** Values, and records of collections, in memory of their own, whatever the route says of reads. Rejects with `MinikeyError`. */
  async read(keys: readonly Key[], route: Route, known?: KnownEntries): Promise<Entries> {
    if (keys.length === 0) return new Map();
    return await new Promise((resolve, reject) => {
      const lookups = keys.map((key) => ({ key, path: [] }));
      const onLooked: LookSink["onLooked"] = (results) => {
        if (results instanceof MinikeyError) reject(results);
        else resolve(entriesOf(keys, results));
      };
      const linearizable: Route = { ...route, guarantee: "linearizable" };
      const read = new SnapshotRead(lookups, linearizable, true, { onLooked }, this.#host);
      if (known !== undefined) read.assume(known);
      read.start();
    });
  }
}

/** One partition's lookups, and what it answered last. */
interface Part extends ReplySink {
  readonly group: GroupId;
  /** Until its first answer: later it would wait for reads that came behind it. */
  follows: ReplySink["follows"];
  /** Which of all lookups are this partition's. */
  readonly positions: number[];
  /** A revision that was committed before the partition was asked. */
  floor: number;
  revision: number;
  /** The partition's lookups have been as answered since this revision. */
  changedAt: number;
}

class SnapshotRead {
  readonly #lookups: readonly Lookup[];
  #route: Route;
  readonly #keeps: boolean;
  readonly #host: SnapshotHost;
  /** Of a long read: its parts have one share of a turn (reply-budget.ts). A short one would wait for others once for each. */
  readonly #owner: ReadOwner | undefined;
  #parts: Part[] = [];
  readonly #results: (Looked | undefined)[];
  readonly #startMs: number;
  #sink: LookSink | undefined;
  /** Partitions asked that have not answered yet. */
  #open = 0;
  /** Of the answers to the latest questions. */
  #copied = new ReadSize();
  #round = 0;
  /** The one that has changed, while the others are asked again whether they have not. */
  #changed: Part | undefined;
  #cancelTimer: (() => void) | undefined;

  /** `keeps`: the results get memory of their own. */
  constructor(lookups: readonly Lookup[], route: Route, keeps: boolean, sink: LookSink, host: SnapshotHost) {
    this.#lookups = lookups;
    this.#route = host.requests.currentRoute(route);
    this.#sink = sink;
    this.#host = host;
    this.#results = listOf<Looked | undefined>(lookups.length, () => undefined);
    this.#startMs = host.clock.monotonicMs();
    this.#keeps = keeps;
    this.#owner = lookups.length > LOOKUPS_A_TURN ? {} : undefined;
    this.#cutUp();
  }

  #cutUp(): void {
    const parts = new Map<GroupId, Part>();
    this.#lookups.forEach(({ key }, i) => {
      const group = groupOfKey(key, this.#route);
      let part = parts.get(group);
      if (part === undefined) parts.set(group, (part = this.#newPart(group)));
      part.positions.push(i);
    });
    this.#parts = [...parts.values()];
  }

  #newPart(group: GroupId): Part {
    const floor = this.#host.requests.committedRevision(group) ?? NO_FLOOR;
    const context = this.#sink?.follows;
    const isBehind =
      context?.order !== undefined && this.#host.requests.hasPlacedReadOf(context.order, group);
    const part: Part = {
      group,
      positions: [],
      floor,
      revision: NO_FLOOR,
      changedAt: 0,
      owner: this.#owner,
      follows: isBehind ? context : undefined,
      onReply: (reply) => this.#onReply(part, reply),
    };
    return part;
  }

  /** Of lookups for whole values: those that are still so do not travel. */
  assume(known: KnownEntries): void {
    this.#lookups.forEach(({ key }, i) => {
      const entry = known.get(key);
      if (entry === undefined) return;
      const { type, version, expiresAtMs, bytes, start, end } = entry;
      this.#results[i] = { type, version, expiresAtMs, found: { kind: "value", start, end }, bytes };
    });
  }

  start(): void {
    this.#askAll();
  }

  #askAll(): void {
    this.#round += 1;
    this.#ask(this.#parts);
  }

  #ask(parts: readonly Part[]): void {
    this.#open = parts.length;
    this.#copied = new ReadSize();
    this.#askFrom(0, parts);
  }

  #askFrom(first: number, parts: readonly Part[]): void {
    const { requests, clock } = this.#host;
    let next = first;
    for (let count = 0; next < parts.length && count < LOOKUPS_A_TURN; next += 1) {
      const part = parts[next];
      const args = fieldArgs(this.#lookups, part.positions, this.#results);
      count += part.positions.length;
      requests.read(part.group, KV_FIELD, args, this.#route.guarantee, part, undefined);
    }
    if (next === parts.length) return;
    clock.after(0, () => {
      if (this.#awaits(parts[next])) this.#askFrom(next, parts);
    });
  }

  /** False when the read is over, or has begun anew in other partitions. */
  #awaits(part: Part): boolean {
    return this.#sink !== undefined && this.#parts.includes(part);
  }

  #onReply(part: Part, reply: Reply): void {
    if (!this.#awaits(part)) return;
    part.follows = undefined;
    if (reply === MOVED) {
      this.#beginAnew();
      return;
    }
    if (reply instanceof MinikeyError) {
      this.#finish(reply);
      return;
    }
    try {
      this.#note(part, reply);
    } catch (error) {
      this.#finish(asReply(error));
      return;
    }
    this.#open -= 1;
    if (this.#open === 0) this.#judge();
  }

  /** The keyspace has been split: its new partitions are asked, and nothing is known of them. */
  #beginAnew(): void {
    this.#route = this.#host.requests.currentRoute(this.#route);
    this.#results.fill(undefined);
    this.#round = 0;
    this.#changed = undefined;
    this.#cutUp();
    this.#askAll();
  }

  /** Throws `MinikeyError` when another node has answered what is no answer, or the values are too large. */
  #note(part: Part, reply: Reply): void {
    part.revision = revisionOf(reply);
    this.#host.requests.noteRevision(part.group, part.revision);
    part.changedAt = 0;
    const keeps = this.#copiesValues;
    // A client may name a key many times. Those who keep entries name each once, and have bounds of their own.
    if (keeps && !this.#keeps) this.#copied.add(valueBytesOf(reply));
    part.positions.forEach((position, i) => {
      const { changedAt, looked } = answerAt(reply, i, this.#results[position], keeps);
      part.changedAt = Math.max(part.changedAt, changedAt);
      this.#results[position] = looked;
    });
  }

  /** Other parts answer later; there may be more of them since a split. */
  get #copiesValues(): boolean {
    return this.#keeps || this.#parts.length > 1;
  }

  /** All that were asked have answered. */
  #judge(): void {
    if (this.#route.guarantee === "stale" || this.#parts.length === 1) {
      this.#finish(this.#results);
      return;
    }
    const held = this.#changed;
    this.#changed = undefined;
    const changed = this.#parts.filter((part) => part !== held && part.changedAt > part.floor);
    if (changed.length === 0) this.#finish(this.#results);
    else if (this.#isStarving) this.#readLocked();
    else if (changed.length === 1 && held === undefined) this.#confirmAllBut(changed[0]);
    else this.#tryAgain();
  }

  #confirmAllBut(part: Part): void {
    this.#limitTime();
    this.#changed = part;
    this.#ask(this.#parts.filter((other) => other !== part));
  }

  #tryAgain(): void {
    if (this.#round === ROUNDS_MAX) {
      this.#readLocked();
      return;
    }
    this.#limitTime();
    for (const part of this.#parts) part.floor = part.revision;
    this.#askAll();
  }

  /** With a time of its own: all partitions have just answered, and only other transactions are in the way. */
  #readLocked(): void {
    const keys = [...new Set(this.#lookups.map((lookup) => lookup.key))];
    const { requestTimeoutMs, deadlines } = this.#host.requests;
    this.#cancelTimer?.();
    const giveUp = () => this.#finish(refusalError("unreachable"));
    this.#cancelTimer = deadlines.after(this.#route.keyspace.id, lockedTimeoutMs(requestTimeoutMs), giveUp);
    this.#host
      .readLocked(keys, this.#route)
      .then((entries) => lookAmong(this.#lookups, (key) => entries.get(key)))
      .then(
        (results) => this.#finish(results),
        (error: unknown) => this.#finish(asReply(error)),
      );
  }

  /** Each question ends in time by itself; several in a row must, too. */
  #limitTime(): void {
    if (this.#cancelTimer !== undefined) return;
    const { requestTimeoutMs } = this.#host.requests;
    this.#after(requestTimeoutMs, () => {
      if (!this.#isStarving) this.#finish(refusalError("unreachable"));
      else this.#after(lockedTimeoutMs(requestTimeoutMs), () => this.#finish(refusalError("locked")));
    });
  }

  /** Counted from its start. */
  #after(timeMs: number, run: () => void): void {
    const { clock, requests } = this.#host;
    const spentMs = clock.monotonicMs() - this.#startMs;
    this.#cancelTimer = requests.deadlines.after(this.#route.keyspace.id, timeMs, run, spentMs);
  }

  /** Locks have kept it for long, and would in each further round. */
  get #isStarving(): boolean {
    const { clock, requests } = this.#host;
    const isLate = clock.monotonicMs() - this.#startMs >= STARVING_MS;
    return isLate && this.#parts.some(({ group }) => requests.hasLastingLock(group));
  }

  #finish(results: readonly (Looked | undefined)[] | MinikeyError): void {
    const sink = this.#sink;
    if (sink === undefined) return;
    this.#sink = undefined;
    this.#cancelTimer?.();
    sink.onLooked(results, this.#copiesValues);
  }
}

function entriesOf(keys: readonly Key[], results: readonly (Looked | undefined)[]): Entries {
  const entries = new Map<Key, Entry>();
  results.forEach((looked, i) => {
    if (looked === undefined) return;
    const { type, version, expiresAtMs, found, bytes } = looked;
    assert(found.kind === "value", "an empty path leads to the whole value");
    entries.set(keys[i], { type, version, expiresAtMs, bytes, start: found.start, end: found.end });
  });
  return entries;
}
