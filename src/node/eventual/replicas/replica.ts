/**
 * One replica of one partition of an eventual keyspace: takes writes, keeps them, and shows what it has.
 *
 * ```
 *   write ──▶ the next batch ────┐                        ┌▶ merged into the state ─▶ sent to the others
 *                                ├▶ entries of the log ───┤  (in the order of the log) ▶ commands answered
 *   take ───▶ others' batches ───┘   on this disk         └▶ acknowledged
 * ```
 * Invariants, on which safety rests:
 * - Nothing is shown, sent, acknowledged or answered that this disk does not have: the state is as of what is durable.
 * - Entries are merged in the order of the log, so that a restart comes to the same.
 * - Commands that write see the state and what was written before them, on disk or on the way there: a write is stamped
 *   later than all that its replica has shown of the key. Since entries come to the disk in their order, no number is
 *   given to two writes that anybody hears of.
 * - What one command writes is in one batch: it is there as a whole after a crash, or not at all.
 */

import type { Configuration, Entry, EntryKind } from "../../../codec/raft-types.js";
import { ENDKEY } from "../../../commands/listing/internal.js";
import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { runCommand } from "../../../commands/run.js";
import {
  type Args,
  type CommandSpec,
  type EventRecorder,
  type KeyValueView,
  makeArgs,
} from "../../../commands/types.js";
import { assert } from "../../../core/assert.js";
import { allocOwnBytes, type Bytes, type Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { type HybridClock, stampAt } from "../../../core/hybrid-clock.js";
import {
  type GroupId,
  keyspaceOf,
  type LogIndex,
  logIndex,
  type ReplicaId,
  term,
} from "../../../core/ids.js";
import { BatchReader, BatchWriter, keysOfBatch } from "../../../eventual/batch.js";
import { writesOf } from "../../../eventual/merge.js";
import { readEventual } from "../../../eventual/record.js";
import type { Dot } from "../../../eventual/types.js";
import type { VersionVector } from "../../../eventual/version-vector.js";
import type { GroupStore } from "../../../ports/storage-engine.js";
import type { RecoveredGroup, WriteAheadLog } from "../../../storage/log/types.js";
import { PreloadWindow } from "../../preloading/preload-window.js";
import { type Preloading } from "../../preloading/step-reads.js";
import type { EventSink } from "../../protocol/event-sink.js";
import { nodeStopping } from "../../protocol/refusal.js";
import type { StorageLag } from "../../replication/checkpoints.js";
import type { CommandReplica, WriteDone } from "../parts.js";
import { encodeInheritance, type Inheritance } from "./inheritance.js";
import { type Intake, type MergePace, mergeWeight } from "./merge-pace.js";
import { OwnBatch } from "./own-batch.js";
import { EventualState, FLOOR_BYTES, VIEW_BYTES } from "./state.js";
import { EventualView } from "./view.js";

/** What a replica tells the rest of its node. */
export interface ReplicaEvents {
  /** An own batch (eventual/batch.ts) with the writes after `after` up to `upTo` is on disk and merged. */
  onWritten(replica: EventualReplica, batch: Bytes, after: number, upTo: number): void;
}

/** What a replica needs of its node. */
export interface ReplicaHost {
  readonly log: WriteAheadLog;
  /** The node's one clock for stamps. */
  readonly stamps: HybridClock;
  /** Own writes remembered for replicas that are away. */
  readonly hintsMax: number;
  readonly events: ReplicaEvents;
  readonly merges: MergePace;
  readonly preloading?: Preloading | undefined;
  /** Absent where nothing is ever notified. */
  readonly notifications?: EventSink | undefined;
  /** The cluster's time, in milliseconds since 1970. */
  nowMs(): number;
  /** False while the node has heard of too few others: its clock may be hours off. */
  isTimeSure(): boolean;
  /** Whether the group is still to have this replica. */
  isCurrent(group: GroupId, replica: ReplicaId): boolean;
  /** Others take over from the group's partition, and are filled from it. */
  isCopied(group: GroupId): boolean;
  /** How far this node's disk is behind the writes. */
  storageLag(): StorageLag;
  /** The replica has something for the log. */
  wake(replica: EventualReplica): void;
}

/** On the way to the disk. Beyond, nothing more is taken. */
const UNDERWAY_BYTES_MAX = 64 * 1024 * 1024;
/** With so many batches waiting, a repair would come too late for the next read, which sends another. */
const REPAIRED_BEHIND_MAX = 1024;
/** A batch of so many bytes is closed, and the next one begun. */
const BATCH_BYTES_MAX = 1024 * 1024;

/** What comes from elsewhere: records and vectors of other replicas, or a mark. */
interface Taken {
  readonly kind: EntryKind;
  readonly data: Bytes;
  /** As `MergePace` counts. */
  readonly weight: number;
  readonly onMerged: () => void;
}

/** An entry on its way to the disk. */
interface Underway {
  readonly entry: Entry;
  readonly source: OwnBatch | Taken;
}

export interface OpenOptions {
  readonly group: GroupId;
  readonly self: ReplicaId;
  /** Among the replicas that the keyspace began with: an empty disk lacks nothing. */
  readonly isFounder: boolean;
  /** It takes over from a replica of another partition on this node, unless it has. */
  readonly isHeir?: boolean;
  readonly store: GroupStore;
  readonly recovered: RecoveredGroup | undefined;
  readonly valueBytesMax: number;
}

const TERM = term(1);

export class EventualReplica implements CommandReplica, Intake {
  readonly group: GroupId;
  readonly self: ReplicaId;
  readonly store: GroupStore;
  readonly state: EventualState;
  /** Set while the node has this replica in its list of those with something to do. */
  isAwake = false;
  /**
   * It has yet to take over from the replica of the partition that its own replaces: until then nobody hears of it, and
   * records are copied here alone.
   */
  isFilling: boolean;
  /** That is a matter of a moment: commands wait for it. */
  isNearlyFilled = false;
  /** Is told of each batch that was merged. */
  onMerged: ((batch: Bytes) => void) | undefined;
  /** It is handing on what it has, and takes nothing: what is asked of it waits for a moment. */
  #isPaused = false;
  readonly #host: ReplicaHost;
  readonly #readView: EventualView;
  readonly #writeView: EventualView;
  /** Of the commands since the log was last given any. */
  #filling = new OwnBatch();
  /** The last one that was handed to the log, until it is on disk. */
  #lastOwn: OwnBatch | undefined;
  /** Until `MergePace` admits them. Own writes go first. */
  #taken: Taken[] = [];
  readonly preloading: Preloading | undefined;
  readonly #preloads: PreloadWindow<Taken>;
  /** For the next append. */
  #added: Underway[] = [];
  #underway: Underway[] = [];
  /** Of all three. */
  #underwayBytes = 0;
  /** Of the last entry appended. */
  #lastIndex: LogIndex;
  /** The log does not reach as far as the store: the next append makes it begin there. */
  #startsAfter: LogIndex | undefined;
  #isClosed = false;

  /** Takes up where the store's last durable state is, and merges what the log holds after it. */
  constructor(options: OpenOptions, host: ReplicaHost) {
    const { group, self, store, recovered, isFounder, valueBytesMax } = options;
    this.group = group;
    this.self = self;
    this.store = store;
    this.preloading = host.preloading;
    this.#host = host;
    this.#preloads = new PreloadWindow({
      preloader: host.preloading?.preloader,
      group,
      begin: ({ kind, data }, preloader) => {
        const keys = kind === "command" ? keysOfBatch(data).map((key) => ({ group, key })) : [];
        return preloader.preload(keys, group, () => this.#offerTaken());
      },
    });
    this.state = new EventualState(store, self, isFounder, host.hintsMax);
    this.#lastIndex = this.#replay(recovered);
    this.isFilling = options.isHeir === true && !this.state.hasInherited;
    host.stamps.resumeAt(this.state.latestStamp);
    this.#readView = new EventualView(this.state, host.stamps, valueBytesMax);
    this.#writeView = new EventualView(this.state, host.stamps, valueBytesMax);
    store.onCheckpoint(() => this.state.capture(host.stamps.last));
  }

  /** The number that own writes have come to, those included that are not on the disk yet. */
  get given(): number {
    return this.#writeView.number;
  }

  /** The number of the latest own write that is on the disk and merged. */
  get merged(): number {
    return this.state.vector.get(this.self);
  }

  /** May answer, and counts for levels. */
  get isComplete(): boolean {
    return this.state.isComplete && !this.#isSilent;
  }

  get isPaused(): boolean {
    if (this.isFilling) return this.isNearlyFilled;
    return this.#isPaused && this.state.letGoIn === undefined;
  }

  /** Nothing waits and nothing is under way. */
  get isIdle(): boolean {
    return (
      this.#filling.dones.length === 0 &&
      this.#taken.length + this.#added.length + this.#underway.length === 0
    );
  }

  /**
   * Carries one write out; `args` may be reused at once. `done` is called once the outcome is on this disk, or with a
   * `MinikeyError`, when nothing was changed. Returns the bytes of the reply that are kept until then.
   */
  write(spec: CommandSpec, args: Args, done: WriteDone): number {
    const refusal = this.#refusal();
    if (refusal !== undefined) {
      done(refusal, 0);
      return 0;
    }
    const view = this.#writeView;
    const before = view.number;
    view.nowMs = this.#host.nowMs();
    const { notifications } = this.#host;
    const log = notifications?.isOn === true ? notifications.newLog() : undefined;
    view.events = log;
    const reply = runCommand(spec, view, args);
    view.events = undefined;
    const { number } = view;
    if (number === before) return this.#answerUnwritten(reply, done);
    this.#filling.add(log === undefined ? done : this.#notifyBefore(done, log), reply, number);
    if (view.stagedBytes > BATCH_BYTES_MAX) this.#closeBatch();
    this.#host.wake(this);
    return valueBytesOf(reply);
  }

  /** The replica that takes a write publishes its keyspace events, once the write is on disk. Number 0: it was refused. */
  #notifyBefore(done: WriteDone, log: EventRecorder): WriteDone {
    return (reply, number) => {
      if (number > 0) this.#host.notifications?.publish(keyspaceOf(this.group), log);
      done(reply, number);
    };
  }

  /** A read of what was written here so far, on disk or not: answered once all that it may come of is. */
  readWritten(spec: CommandSpec, args: Args, done: WriteDone): number {
    this.#writeView.nowMs = this.#host.nowMs();
    const reply = this.#isClosed ? nodeStopping() : runCommand(spec, this.#writeView, args);
    return this.#answerUnwritten(reply, (outcome, number) => {
      // That is said of the writes that it waited for: a read changes nothing.
      const isUnknown = outcome instanceof MinikeyError && outcome.outcome === "unknown";
      done(isUnknown ? nodeStopping() : outcome, number);
    });
  }

  /**
   * Records and vectors of other replicas (eventual/batch.ts, checked by whoever received them): on disk when their
   * turn has come, then merged, then `onMerged`, all in the order in which they were taken. False: nothing was taken,
   * for this disk is too far behind.
   */
  take(batch: Bytes, onMerged: () => void): boolean {
    if (this.#isClosed || this.#isSilent || this.#isFull || this.#host.storageLag() === "far") return false;
    this.#take({ kind: "command", data: batch, weight: mergeWeight(batch), onMerged });
    return true;
  }

  #take(taken: Taken): void {
    this.#taken.push(taken);
    this.#underwayBytes += taken.data.length;
    this.#offerTaken();
  }

  #offerTaken(): void {
    if (!this.hasTaken) return;
    this.#host.merges.enqueue(this);
    this.#host.wake(this);
  }

  get hasTaken(): boolean {
    return this.#taken.length > 0 && !this.#preloads.mustWait(this.#taken, 0);
  }

  admitTaken(): number {
    const taken = this.#taken.shift();
    assert(taken !== undefined, "group %: something was taken", this.group);
    this.#append(taken.kind, taken.data, taken);
    this.#host.wake(this);
    return taken.weight;
  }

  /**
   * Records that a read has found on other replicas. What comes of a replica that is gone may have been deleted, and
   * the deletion dropped: only the others' own ways know. So of such a write nothing is taken that was not here before.
   * Nor is anything while the replica is being filled: it cannot tell what it has missed, and the repair may have been
   * meant for the one that was here before it.
   */
  repair(batch: Bytes): boolean {
    if (!this.isComplete || this.#taken.length >= REPAIRED_BEHIND_MAX) return false;
    const known = this.#withoutStrangers(batch);
    return known !== undefined && this.take(known, ignore);
  }

  #withoutStrangers(batch: Bytes): Bytes | undefined {
    const { vector } = this.state;
    const isKnown = (dot: Dot) => vector.has(dot) || this.#host.isCurrent(this.group, dot.origin);
    const kept = new BatchWriter();
    const reader = new BatchReader(batch);
    while (reader.next()) if (writesOf(readEventual(reader)).every(isKnown)) kept.stored(reader.key, reader);
    return kept.records === 0 ? undefined : kept.take();
  }

  /** All records of the partition before are here: from now on this replica is what that one was. */
  inherit(inheritance: Inheritance, onMerged: () => void): boolean {
    if (this.#isClosed) return false;
    this.#mark(encodeInheritance(inheritance), () => {
      this.#writeView.goOn();
      this.isFilling = false;
      onMerged();
    });
    return true;
  }

  /**
   * From now on the replica answers: it has all that was ever answered at `quorum`. Of deletions that were dropped before
   * it came it has the floor alone, which a restart must not lose.
   */
  becomeComplete(): void {
    const data = allocOwnBytes(FLOOR_BYTES);
    data.writeDoubleLE(this.state.floor, 0);
    this.#mark(data);
  }

  /** Nothing is written, taken or answered until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  /** As if it had not been paused, or had not let go. */
  resume(): void {
    this.#isPaused = false;
    if (this.state.letGoIn !== undefined) this.becomeComplete();
  }

  /** Paused in the view of that mark: others have all that it has, and may go on without it. */
  letGo(view: number): void {
    const data = allocOwnBytes(VIEW_BYTES);
    data.writeUInt32LE(view, 0);
    this.#mark(data);
  }

  /** It keeps its place behind what was taken. */
  #mark(data: Bytes, onMerged = ignore): void {
    if (!this.#isClosed) this.#take({ kind: "noop", data, weight: 0, onMerged });
  }

  /** By a wrong clock, what is far ahead would go too early; and a copy may still have what was deleted. */
  get mayDropTombstones(): boolean {
    return this.#host.isTimeSure() && !this.#host.isCopied(this.group) && this.hasRoom;
  }

  dropTombstones(mark: number, noted: VersionVector, countMax: number): boolean {
    assert(this.mayDropTombstones, "group %: tombstones may go", this.group);
    const mayBeMore = this.state.dropTombstones(mark, noted, stampAt(this.#host.nowMs()), countMax);
    const unended = this.state.takeUnended();
    // What cannot be written now is found again in the next round.
    if (this.isComplete) for (const key of unended) this.write(ENDKEY, makeArgs([ENDKEY.name, key]), ignore);
    return mayBeMore;
  }

  /** What is durable here, as of `nowMs`; valid until the next write. */
  viewAt(nowMs: number): KeyValueView {
    this.#readView.nowMs = nowMs;
    return this.#readView;
  }

  writtenBytes(key: Key): number {
    this.#writeView.nowMs = this.#host.nowMs();
    const entry = this.#writeView.get(key);
    return entry === undefined ? 0 : entry.end - entry.start;
  }

  /** Hands to the log what was written and taken since the last time. */
  flush(): void {
    if (this.#isClosed) return;
    this.#closeBatch();
    const added = this.#added;
    if (added.length === 0) return;
    this.#added = [];
    for (const each of added) this.#underway.push(each);
    const startsAfter = this.#startsAfter;
    this.#startsAfter = undefined;
    this.#host.log.append(
      {
        group: this.group,
        hardState: undefined,
        entries: added.map(({ entry }) => entry),
        snapshot: startsAfter === undefined ? undefined : this.#meta(startsAfter),
      },
      () => this.#onDurable(added.length),
    );
  }

  /** A checkpoint has made the store durable: a restart needs nothing that comes before it in the log. */
  onCheckpointed(): void {
    const durable = this.store.durableIndex();
    if (durable > 0) this.#host.log.compact(this.group, this.#meta(durable));
  }

  /** Nothing is taken any more. What the log has not got is refused, what is under way is answered as unknown. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const [underway, added, filling] = [this.#underway, this.#added, this.#filling];
    this.#taken = [];
    this.#underway = [];
    this.#added = [];
    this.#filling = new OwnBatch();
    for (const { source } of underway) if (source instanceof OwnBatch) source.refuse(outcomeUnknown());
    for (const { source } of added) if (source instanceof OwnBatch) source.refuse(nodeStopping());
    filling.refuse(nodeStopping());
    await this.store.close();
  }

  /** Paused, or others may go on without it: what it has changes no more. */
  get #isSilent(): boolean {
    return this.#isPaused || this.state.letGoIn !== undefined;
  }

  get hasRoom(): boolean {
    return !this.#isFull && this.#host.storageLag() === "none";
  }

  get #isFull(): boolean {
    return this.#underwayBytes + this.#writeView.stagedBytes > UNDERWAY_BYTES_MAX;
  }

  #refusal(): MinikeyError | undefined {
    if (this.#isClosed) return nodeStopping();
    if (this.hasRoom) return undefined;
    return new MinikeyError("OVERLOADED", "the replica of the key's partition has too much to do");
  }

  /** A command wrote nothing: what it says may come of what is not on disk yet, and waits for that. */
  #answerUnwritten(reply: Reply, done: WriteDone): number {
    const last = this.#writeView.stagedBytes > 0 ? this.#filling : this.#lastOwn;
    if (last === undefined) {
      done(reply, 0);
      return 0;
    }
    last.add(done, reply, 0);
    return valueBytesOf(reply);
  }

  /** What commands wrote since the last entry becomes one. */
  #closeBatch(): void {
    const staged = this.#writeView.take();
    if (staged?.bytes === undefined) return;
    const own = this.#filling;
    own.staged = staged;
    this.#filling = new OwnBatch();
    this.#lastOwn = own;
    this.#underwayBytes += staged.bytes.length;
    this.#append("command", staged.bytes, own);
  }

  #append(kind: EntryKind, data: Bytes, source: OwnBatch | Taken): void {
    this.#lastIndex = logIndex(this.#lastIndex + 1);
    this.#added.push({ entry: { index: this.#lastIndex, term: TERM, kind, data }, source });
  }

  /** The next `count` entries under way are on disk. Of a closed replica none are. */
  #onDurable(count: number): void {
    for (const { entry, source } of this.#underway.splice(0, count)) {
      this.#underwayBytes -= entry.data.length;
      if (source instanceof OwnBatch) this.#mergeOwn(entry, source);
      else this.#mergeTaken(entry, source);
    }
  }

  #mergeTaken(entry: Entry, { weight, onMerged }: Taken): void {
    this.#host.merges.measure(weight, () => this.state.apply(entry));
    if (entry.kind === "command") this.onMerged?.(entry.data);
    this.#host.stamps.observe(this.state.othersStamp, this.#host.nowMs());
    onMerged();
  }

  #mergeOwn(entry: Entry, own: OwnBatch): void {
    const { staged } = own;
    assert(staged !== undefined, "group %: an own batch was staged", this.group);
    this.state.apply(entry, staged.keys);
    this.onMerged?.(entry.data);
    this.#writeView.onMerged(staged);
    if (this.#lastOwn === own) this.#lastOwn = undefined;
    this.#host.events.onWritten(this, entry.data, staged.after, staged.upTo);
    own.answer();
  }

  /** Returns the last index. Throws `DATA_CORRUPT` when there is a gap between store and log. */
  #replay(recovered: RecoveredGroup | undefined): LogIndex {
    const restored = this.store.restored?.index ?? logIndex(0);
    const logStart = recovered?.snapshot.index ?? logIndex(0);
    const entries = recovered?.entries ?? [];
    if (restored < logStart) {
      throw new MinikeyError(
        "DATA_CORRUPT",
        `group ${this.group}: the log starts after entry ${logStart}, but the store ends at ${restored}`,
      );
    }
    for (const entry of entries) if (entry.index > restored) this.state.apply(entry);
    const logEnd = logIndex(logStart + entries.length);
    if (logEnd >= restored) return logEnd;
    this.#startsAfter = restored;
    return restored;
  }

  #meta(index: LogIndex): { index: LogIndex; term: typeof TERM; configuration: Configuration } {
    return {
      index,
      term: TERM,
      configuration: { voters: [this.self], votersOutgoing: [], learners: [] },
    };
  }
}

const ignore = (): void => undefined;

function outcomeUnknown(): MinikeyError {
  return new MinikeyError(
    "OUTCOME_UNKNOWN",
    "the replica was closed before it knew that the write is on its disk",
  );
}
