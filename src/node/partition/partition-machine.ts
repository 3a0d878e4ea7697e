/**
 * The replicated state machine of one partition: applies log entries to a storage engine, deterministically.
 *
 * Invariants:
 * - What `apply` does depends on the entries applied so far and on nothing else: no clock, no randomness.
 * - A batch's time is the larger of its stamp and the time of the batch before. It goes back by a correction alone,
 *   and only once every key has been removed that somebody may have been told is gone.
 * - A batch of a session is applied once and in order: number n + 1 after n. Another number is a repeat (its
 *   replies are remembered until acknowledged) or refused without a change.
 * - A batch is applied up to the first command that meets a key locked by a transaction, or finds the batch's budget spent.
 *   The session is then closed, so that nothing that the origin sent after it can overtake; the origin goes on in a new one.
 */

import { ByteReader } from "../../codec/byte-reader.js";
import { ByteWriter } from "../../codec/byte-writer.js";
import { readConfiguration, writeConfiguration } from "../../codec/raft-entry.js";
import type { Configuration, Entry } from "../../codec/raft-types.js";
import { isSameSpan } from "../../collections/node.js";
import { decodeCommandFrom, findFirstArguments } from "../../commands/encoding.js";
import { keyArguments } from "../../commands/key-positions.js";
import type { Reply } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { runCommand } from "../../commands/run.js";
import { Args, type CommandSpec, type EventRecorder, type Run } from "../../commands/types.js";
import { assert } from "../../core/assert.js";
import { type Bytes, EMPTY_BYTES } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type LogIndex, logIndex, type Term, term } from "../../core/ids.js";
import { type AppliedState, type GroupStore, PREFETCH_KEYS_MAX } from "../../ports/storage-engine.js";
import { replayBytesOf } from "../replay-bytes.js";
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  type BatchLevel,
  commandsOf,
  readBatchHeader,
  timeCorrectionIn,
} from "./batch.js";
import { refusalOf, stopsAt } from "./batch-limits.js";
import type { InnerPageRoom } from "./inner-pages.js";
import { LEFT_OUT, LeavingOut, LOGGED_READ } from "./logged-read.js";
import { type NodeCommandSpec, ONCE, PURGE } from "./node-commands.js";
import { type Precomputation, precomputationOf } from "./precomputation.js";
import { BatchReplies } from "./retain-reply.js";
import { forgetReplies, Sessions } from "./sessions.js";
import { checkSplit, Split } from "./split.js";
import { SWEPT_A_PAGE } from "./store-pages.js";
import { StoreView } from "./store-view.js";
import { Transactions } from "./transactions.js";

/** 1 and 2 were never released. */
const STATE_FORMAT = 3;
/** As 3, and then the partition's part in a split: written only while it has one. */
export const SPLIT_STATE_FORMAT = 4;
/** As 3, and then the pages made for collections, and whether a part in a split follows: written once there are any. */
const PAGES_STATE_FORMAT = 5;
/** Pages of collections that are gone, removed with each batch: so many, and more for those that it has written. */
const SWEPT_PAGES = 64;
const SWEPT_PAGES_MAX = 65_536;

/** Finds a command by the number it has in the log. */
export type OpcodeLookup = (opcode: number) => CommandSpec | NodeCommandSpec | undefined;

type RunStatus = "applied" | "blocked" | "stopped";

/** What became of a batch. */
export interface AppliedBatch {
  readonly session: number;
  readonly sequence: number;
  readonly level: BatchLevel;
  /**
   * `applied`: `replies` has one for each command. `blocked`: for the first commands only, the next met a lock.
   * `stopped`: as that, but they have spent the batch's budget; a repeat of it is `blocked`.
   * `refused`: nothing was applied, because a number before this one is missing or the session is closed.
   * `acknowledged`: a repeat of a batch whose replies the origin has had. `forgotten`: nothing was applied, as the
   * session is not known and may be a forgotten one; the reply is the second that a new session must be opened after.
   */
  readonly status: RunStatus | "refused" | "acknowledged" | "forgotten";
  readonly replies: readonly Reply[];
}

/** Only the first commands of the batch were carried out, and its session is closed. */
export const isCutShort = (status: AppliedBatch["status"]): boolean =>
  status === "blocked" || status === "stopped";

/** What else is carried out at places within a batch. It changes nothing, and may differ from replica to replica. */
export interface BatchPlaces {
  /** The batch is carried out now, for the first time. False: nothing has a place in it. */
  enter(session: number, sequence: number): boolean;
  /** Command `i` of the batch is next. */
  beforeCommand(i: number): void;
  /** So many commands were carried out. `isWhole`: no others of the batch will be. */
  leave(count: number, isWhole: boolean): void;
}

const NO_REPLIES: readonly Reply[] = [];
/** No origin has session 0, and so nobody waits for it. */
const TIME_CORRECTED: AppliedBatch = {
  session: 0,
  sequence: 0,
  level: "majority",
  status: "acknowledged",
  replies: NO_REPLIES,
};

/** Keys removed by one correction of the time: a few milliseconds' work. The same on every replica. */
const CORRECTION_PURGES_MAX = 4_096;

export class PartitionMachine {
  readonly view: StoreView;
  readonly transactions = new Transactions();
  readonly sessions = new Sessions();
  readonly split: Split;
  readonly lookup: OpcodeLookup;
  /** Of all entries that this process has applied (replay-bytes.ts). */
  replayBytes = 0;
  readonly #store: GroupStore;
  readonly #args = new Args(EMPTY_BYTES);
  #appliedIndex: LogIndex = logIndex(0);
  #appliedTerm: Term = term(0);
  #timeMs = 0;
  /** Of the batch being applied, as `findFirstArguments` leaves them. */
  readonly #spans: number[] = [];
  #configuration: Configuration;

  /** Takes up where the store's last durable state is. `sources`: as `Split` has them. */
  constructor(
    store: GroupStore,
    configuration: Configuration,
    valueBytesMax: number,
    lookup: OpcodeLookup,
    sources: readonly number[] = [],
    pageRoom?: InnerPageRoom,
  ) {
    this.#store = store;
    this.lookup = lookup;
    this.#configuration = configuration;
    this.view = new StoreView(store, valueBytesMax, pageRoom);
    this.split = new Split(this.view, this.transactions, sources);
    if (store.restored !== undefined) this.restore(store.restored);
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  get appliedTerm(): Term {
    return this.#appliedTerm;
  }

  /** The time of the latest batch, in milliseconds since 1970. */
  get timeMs(): number {
    return this.#timeMs;
  }

  /** Of values and pages, by this process. An entry adds the same on every replica. */
  get writtenBytes(): number {
    return this.view.writtenBytes + this.view.pages.writtenBytes;
  }

  raiseTime(timeMs: number): void {
    this.#timeMs = Math.max(this.#timeMs, timeMs);
    this.view.nowMs = this.#timeMs;
  }

  /** The members as of the applied index. */
  get configuration(): Configuration {
    return this.#configuration;
  }

  /** Notes an entry that is not for the state machine: a new leader's first, or a change of members. */
  skip(entry: Entry, configuration: Configuration | undefined): void {
    this.#advance(entry);
    if (configuration !== undefined) this.#configuration = configuration;
  }

  /** Of the first command of the next entry, if that may be heavy and will be carried out. `events`: while they are notified. */
  precompute({ kind, data }: Entry, events?: EventRecorder): Precomputation | undefined {
    if (kind !== "command" || data.length <= BATCH_HEADER_BYTES) return undefined;
    const spec = this.lookup(commandsOf(data).varint());
    if (spec === undefined || !mayHaveSteps(spec)) return undefined;
    const header = readBatchHeader(data);
    const { lastSequence = 0, closed = this.#isForgotten(header) } =
      this.sessions.origin(header.session) ?? {};
    if (closed || header.sequence !== lastSequence + 1) return undefined;
    const args = new Args(EMPTY_BYTES);
    decodeCommandFrom(commandsOf(data), args);
    if (this.transactions.blocks(spec, args)) return undefined;
    return precomputationOf(spec, args, {
      view: this.view,
      nowMs: Math.max(this.#timeMs, header.timeMs),
      events,
    });
  }

  /** Of a session that is not known. In number 1 `acked` is when it was opened; in others, batches that were applied in it. */
  #isForgotten({ sequence, acked }: BatchHeader): boolean {
    return sequence === 1 ? acked <= this.sessions.originsForgotten : acked > 0;
  }

  /** Applies one `command` entry. Throws only for a broken invariant. `precomputed`: what `precompute` has ended with. */
  apply(entry: Entry, places?: BatchPlaces, precomputed?: Run): AppliedBatch {
    this.#advance(entry);
    const batch = entry.data;
    const correctedMs = timeCorrectionIn(batch);
    if (correctedMs !== undefined) {
      this.#setTimeBack(correctedMs);
      return TIME_CORRECTED;
    }
    const header = readBatchHeader(batch);
    const { session: id, sequence, level, acked } = header;
    this.#timeMs = Math.max(this.#timeMs, header.timeMs);
    this.view.nowMs = this.#timeMs;
    let session = this.sessions.origin(id);
    if (session === undefined) {
      if (this.#isForgotten(header)) {
        return {
          session: id,
          sequence,
          level,
          status: "forgotten",
          replies: [this.sessions.originsForgotten],
        };
      }
      if (sequence !== 1) return { session: id, sequence, level, status: "refused", replies: NO_REPLIES };
      session = this.sessions.openOrigin(id, entry.index, acked);
    }
    this.sessions.useOrigin(id, session, entry.index);
    if (sequence <= session.lastSequence) {
      const replies = session.replies.get(sequence);
      if (replies === undefined) {
        return { session: id, sequence, level, status: "acknowledged", replies: NO_REPLIES };
      }
      // The last batch of a closed session was cut short. The state does not say why.
      const status = session.closed && sequence === session.lastSequence ? "blocked" : "applied";
      return { session: id, sequence, level, status, replies };
    }
    if (session.closed && header.budgetBytes !== undefined) forgetReplies(session, acked);
    if (session.closed || sequence !== session.lastSequence + 1) {
      return { session: id, sequence, level, status: "refused", replies: NO_REPLIES };
    }
    if (sequence > 1) forgetReplies(session, acked);
    session.lastSequence = sequence;
    const replies: Reply[] = [];
    const entered = places?.enter(id, sequence) === true ? places : undefined;
    const { pages } = this.view;
    const writtenBefore = pages.writtenAtOnce;
    const status = this.#runCommands(entry, header, replies, entered, precomputed);
    const complete = status === "applied";
    pages.fresh.release();
    entered?.leave(replies.length, complete);
    pages.sweep(
      Math.min(SWEPT_PAGES_MAX, SWEPT_PAGES + SWEPT_A_PAGE * (pages.writtenAtOnce - writtenBefore)),
    );
    session.replies.set(sequence, replies);
    if (!complete) this.sessions.closeOrigin(id, session);
    return { session: id, sequence, level, status, replies };
  }

  /** The data as of `nowMs` or the time of the latest batch, whichever is later. */
  viewAt(nowMs: number): StoreView {
    this.view.nowMs = Math.max(this.#timeMs, nowMs);
    return this.view;
  }

  /** A read at that time. */
  read(spec: CommandSpec, args: Args, nowMs: number): Reply {
    return runCommand(spec, this.viewAt(nowMs), args);
  }

  /** Everything beside the tables, as of the applied index. */
  capture(): AppliedState {
    const writer = new ByteWriter();
    const { made } = this.view.pages;
    const isSplit = this.split.isActive;
    writer.u8(made > 0 ? PAGES_STATE_FORMAT : isSplit ? SPLIT_STATE_FORMAT : STATE_FORMAT);
    writer.u48(this.#timeMs);
    writer.u48(this.view.revision);
    writeConfiguration(this.#configuration, writer);
    this.sessions.encode(writer);
    this.transactions.encode(writer);
    if (made > 0) {
      writer.u48(made);
      writer.u8(isSplit ? 1 : 0);
    }
    if (isSplit) this.split.encode(writer);
    // No copy: with unacknowledged replies it may have megabytes.
    const state = writer.bytes.subarray(0, writer.length);
    return { index: this.#appliedIndex, term: this.#appliedTerm, state };
  }

  restore(applied: AppliedState): void {
    const { reader, format } = openState(applied);
    this.#appliedIndex = applied.index;
    this.#appliedTerm = applied.term;
    this.#timeMs = reader.u48();
    this.view.resumeAt(reader.u48());
    this.#configuration = readConfiguration(reader);
    this.sessions.decode(reader);
    this.transactions.decode(reader);
    this.view.pages.resumeAt(format === PAGES_STATE_FORMAT ? reader.u48() : 0);
    this.split.decode(hasSplit(reader, format) ? reader : undefined);
    reader.expectEnd();
  }

  /** The arguments of the command that name a key whose time has come, but which is still there. */
  overdueKeys(spec: CommandSpec, args: Args, nowMs: number): number[] {
    this.view.nowMs = Math.max(this.#timeMs, nowMs);
    return keyArguments(spec.keys, args).filter((position) => this.view.isOverdue(args.key(position)));
  }

  /**
   * Removes what is due by the time that has been, some of it an entry: nothing comes back that was answered as gone.
   * When nothing is left, the time is set back.
   */
  #setTimeBack(timeMs: number): void {
    if (timeMs >= this.#timeMs) return;
    this.view.nowMs = this.#timeMs;
    const due = this.view.dueKeys(this.#timeMs, CORRECTION_PURGES_MAX + 1);
    if (due.some((key) => this.transactions.holderOf(key) !== undefined)) return;
    for (const key of due.slice(0, CORRECTION_PURGES_MAX)) this.view.purge(key);
    if (due.length <= CORRECTION_PURGES_MAX) this.#timeMs = timeMs;
  }

  #advance(entry: Entry): void {
    assert(
      entry.index === this.#appliedIndex + 1,
      "group %: entry % after % applied",
      this.#store.group,
      entry.index,
      this.#appliedIndex,
    );
    this.#appliedIndex = entry.index;
    this.replayBytes += replayBytesOf(entry);
    this.#appliedTerm = entry.term;
  }

  /** Fills `replies`. */
  #runCommands(
    entry: Entry,
    { budgetBytes }: BatchHeader,
    replies: Reply[],
    places?: BatchPlaces,
    precomputed?: Run,
  ): RunStatus {
    const args = this.#args;
    const reader = commandsOf(entry.data);
    const writtenBefore = this.writtenBytes;
    let replyBytes = 0;
    const leavingOut = new LeavingOut();
    const spans = this.#spans;
    const { fresh } = this.view.pages;
    const kept = new BatchReplies();
    const count = findFirstArguments(commandsOf(entry.data), spans);
    for (let i = 0; i < count; i += 1) {
      if (i % PREFETCH_KEYS_MAX === 0) {
        this.view.prefetch(entry.data, spans, i, Math.min(i + PREFETCH_KEYS_MAX, count));
      }
      if (places !== undefined) {
        places.beforeCommand(i);
        this.view.nowMs = this.#timeMs;
      }
      const opcode = decodeCommandFrom(reader, args);
      const spec = this.lookup(opcode);
      assert(spec !== undefined, "group %: entry % has opcode %", this.#store.group, entry.index, opcode);
      if (leavingOut.takeFollower()) {
        replies.push(LEFT_OUT);
        continue;
      }
      if (this.transactions.blocks(spec, args)) return "blocked";
      const writtenBytes = this.writtenBytes - writtenBefore;
      if (stopsAt(spec, replyBytes + writtenBytes, budgetBytes)) return "stopped";
      const isFollowed = i + 1 < count && hasKeyOfNext(entry.data, spans, i);
      fresh.beginCommand(isFollowed);
      const reply =
        refusalOf(spec, replyBytes, writtenBytes, leavingOut) ??
        this.#run(spec, args, kept, i === 0 ? precomputed : undefined);
      if (spec === LOGGED_READ) leavingOut.onReply(args, reply);
      fresh.endCommand(isFollowed);
      replyBytes += valueBytesOf(reply);
      replies.push(reply);
    }
    return "applied";
  }

  #run(
    spec: CommandSpec | NodeCommandSpec,
    args: Args,
    kept: BatchReplies,
    precomputed: Run | undefined,
  ): Reply {
    if ("apply" in spec) return this.#runOwn(spec, args, precomputed);
    // A slice may lie in the engine's memory, which changes; the reply is remembered for longer.
    return kept.retain(runCommand(spec, this.view, args, precomputed));
  }

  #runOwn(spec: NodeCommandSpec, args: Args, precomputed: Run | undefined): Reply {
    const { events } = this.view;
    // The coordinator notifies the writes of a transaction. Splits and restores notify nothing.
    if (spec !== ONCE && spec !== PURGE) this.view.events = undefined;
    try {
      return spec.apply(this, args, precomputed);
    } catch (error) {
      if (error instanceof MinikeyError) return error;
      throw error;
    } finally {
      this.view.events = events;
    }
  }
}

/** `spans`: of the commands' first arguments, which are their keys as a rule. */
const hasKeyOfNext = (bytes: Bytes, spans: readonly number[], i: number): boolean =>
  isSameSpan(bytes, spans[2 * i], spans[2 * i + 1], {
    bytes,
    start: spans[2 * i + 2],
    end: spans[2 * i + 3],
  });

const mayHaveSteps = (spec: CommandSpec | NodeCommandSpec): boolean =>
  "apply" in spec ? spec === ONCE : spec.steps !== undefined;

/** The members as of a captured state, all of which is read. Throws `MinikeyError` when it is malformed. */
export function checkState(applied: AppliedState): Configuration {
  const { reader, format } = openState(applied);
  reader.u48();
  reader.u48();
  const configuration = readConfiguration(reader);
  new Sessions().decode(reader);
  new Transactions().decode(reader);
  if (format === PAGES_STATE_FORMAT) reader.u48();
  if (hasSplit(reader, format)) checkSplit(reader);
  reader.expectEnd();
  return configuration;
}

/** The members as of a captured state. */
export function configurationOf(applied: AppliedState): Configuration {
  const { reader } = openState(applied);
  reader.u48();
  reader.u48();
  return readConfiguration(reader);
}

function openState(applied: AppliedState): { readonly reader: ByteReader; readonly format: number } {
  const reader = new ByteReader(applied.state, "state of a partition", "DATA_CORRUPT");
  const format = reader.u8();
  if (format > PAGES_STATE_FORMAT) {
    throw new MinikeyError(
      "DATA_NEWER",
      `the data has state format ${format}, newer than ${PAGES_STATE_FORMAT}, the latest that this version knows`,
    );
  }
  if (format < STATE_FORMAT) {
    throw new MinikeyError(
      "DATA_CORRUPT",
      `the data has state format ${format}, of a version before the first`,
    );
  }
  return { reader, format };
}

/** Whether the partition's part in a split follows. */
const hasSplit = (reader: ByteReader, format: number): boolean =>
  format === SPLIT_STATE_FORMAT || (format === PAGES_STATE_FORMAT && reader.u8() === 1);
