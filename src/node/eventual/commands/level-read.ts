/**
 * A read of the newest that so many replicas have: their records of the keys are merged, and a replica that had less is
 * sent what the others had (read repair). The same way goes a query of keys that no replica here has.
 *
 * ```
 *   own records ──┐
 *   fetch ─▶ n2 ──┼─▶ enough of every partition ─▶ merged ─▶ answered, and sent to those that had less
 *   fetch ─▶ n3 ──┘
 * ```
 * A replica that was asked answers with what it had after the read began, so whatever was answered at `quorum` before
 * is in the records of any majority. What was written at `one` through a node without a replica is with the node that has
 * taken it (`forwarded-writes.ts`): that one is asked first, and waited for unless it is slow.
 */

import type { ByteReader } from "../../../codec/byte-reader.js";
import { copyBytes, type Key } from "../../../core/bytes.js";
import type { MinikeyError } from "../../../core/errors.js";
import { type GroupId, type KeyspaceId, keyspaceOf, type NodeId } from "../../../core/ids.js";
import { BatchWriter } from "../../../eventual/batch.js";
import { merge } from "../../../eventual/merge.js";
import { checkRecord, readEventual } from "../../../eventual/record.js";
import type { EventualRecord } from "../../../eventual/types.js";
import type { Route } from "../../cluster/router.js";
import type { ReplySink } from "../../protocol/database.js";
import {
  type EventualLevel,
  replicasNeeded,
  tooFewAnswered,
  tooFewReachable,
  tooMuchToDo,
} from "../../protocol/levels.js";
import { encodeEventualFrame } from "../../protocol/peer-frames.js";
import { nodeStopping } from "../../protocol/refusal.js";

import { groupOfKey } from "../../requests/reads/local-reads.js";
import type { CommandReplica, EventualHost } from "../parts.js";
import { answerTooLarge, storedRecords } from "./answer-size.js";
import type { ForwardedWrites } from "./forwarded-writes.js";
import {
  BUSY,
  DONE,
  encodeFetch,
  encodeRepair,
  FETCHED,
  MOVED,
  NOT_HERE,
  readOutcome,
  TOO_LARGE,
} from "./frames.js";
import type { Asker, PeerRequests, Unanswered } from "./peer-requests.js";
import type { RetryQueue } from "./retry-queue.js";

/** What reads through this node have found and put right since it was started, by keyspace. */
export class RepairCounts {
  readonly #records = new Map<KeyspaceId, number>();

  /** Records that a replica was found not to have, and was given. */
  of(keyspace: KeyspaceId): number {
    return this.#records.get(keyspace) ?? 0;
  }

  add(group: GroupId, records: number): void {
    const keyspace = keyspaceOf(group);
    this.#records.set(keyspace, this.of(keyspace) + records);
  }
}

export interface LevelReadParts {
  readonly host: EventualHost;
  readonly requests: PeerRequests;
  readonly retryQueue: RetryQueue;
  readonly repairs: RepairCounts;
  readonly forwarded: Pick<ForwardedWrites, "lastTakerOf">;
}

/** By key; a key that no replica has is not among them. */
export type Records = ReadonlyMap<Key, EventualRecord>;

export type OnFetched = ReplySink["onFetched"];

export interface LevelReading {
  /** Each once. */
  readonly keys: readonly Key[];
  readonly route: Route;
  readonly level: EventualLevel;
  readonly deadlineMs: number;
  readonly onFetched: OnFetched;
  readonly done: (records: Records | MinikeyError) => void;
}

/** The records of `keys`, in their order, as one replica has them. */
type Answer = readonly (EventualRecord | undefined)[];

/** One partition's part of a read. */
class Share {
  readonly group: GroupId;
  /** Of the partition's replicas: answers of another one do not count (eventual/membership.ts). */
  readonly view: number;
  readonly keys: Key[] = [];
  /** By node. */
  readonly answers = new Map<NodeId, Answer>();
  replicas = 0;
  needed = 0;
  readonly asked = new Set<NodeId>();
  /** Asked, and not heard of yet. */
  open = 0;
  /** Has taken this node's writes, and its answer is waited for. */
  taker: NodeId | undefined;
  /** Replicas that have too much to do, or no room for their answer: perhaps for those of other shares. */
  busy: NodeId[] = [];
  /** Some replica knows another view. */
  isBehind = false;
  /** Some replica is not complete: one that is new counts in the map a moment before it is. */
  hasIncomplete = false;

  constructor(group: GroupId, view: number) {
    this.group = group;
    this.view = view;
  }

  get isEnough(): boolean {
    return this.answers.size >= this.needed && this.taker === undefined;
  }
}

export class LevelRead {
  readonly #parts: LevelReadParts;
  readonly #reading: LevelReading;
  #shares: Share[] = [];
  /** Shares that need more answers. */
  #lacking = new Set<Share>();
  #isDone = false;
  /** As of the last start. */
  #route: Route;

  constructor(parts: LevelReadParts, reading: LevelReading) {
    this.#parts = parts;
    this.#reading = reading;
    this.#route = reading.route;
  }

  start(): void {
    this.#route = this.#parts.host.currentRoute(this.#route);
    const shares = new Map<GroupId, Share>();
    for (const key of this.#reading.keys) {
      const group = groupOfKey(key, this.#route);
      let share = shares.get(group);
      if (share === undefined) {
        share = new Share(group, this.#parts.host.viewOf(group));
        shares.set(group, share);
      }
      share.keys.push(key);
    }
    this.#shares = [...shares.values()];
    for (const share of this.#shares) if (!this.#prepare(share)) return;
    this.#lacking = new Set(this.#shares.filter((share) => !share.isEnough));
    if (this.#lacking.size === 0) this.#finish();
    else for (const share of this.#shares) this.#ask(share);
  }

  /** Reads what is here. False when too few replicas can be reached: the read waits or has failed. */
  #prepare(share: Share): boolean {
    const { host, retryQueue } = this.#parts;
    const { level, deadlineMs } = this.#reading;
    const holders = host.holdersOf(share.group);
    share.replicas = holders.length;
    share.needed = replicasNeeded(level, holders.length);
    const replica = host.replica(share.group);
    // Nobody else has all of it yet.
    if (replica?.isPaused === true && this.#startAgain(share.group)) return false;
    if (replica?.isComplete === true) {
      const own = ownRecords(replica, share.keys);
      if (own === undefined) {
        this.#fail(answerTooLarge());
        return false;
      }
      share.answers.set(host.self, own);
    }
    const reachable = share.answers.size + this.#others(share).length;
    if (reachable >= share.needed) return true;
    if (retryQueue.wait(share.group, deadlineMs, () => this.start())) return false;
    this.#fail(retryQueue.isClosed ? nodeStopping() : tooFewReachable(level, share.replicas, reachable));
    return false;
  }

  #others(share: Share): NodeId[] {
    const { host } = this.#parts;
    const isOther = (node: NodeId) => node !== host.self && host.transport.isUp(node);
    return host.holdersOf(share.group).filter(isOther);
  }

  /** Asks those that were not asked yet, if more answers are needed: at `one` the next alone. */
  #ask(share: Share): void {
    if (this.#isOver(share) || share.isEnough) return;
    const { host, requests, forwarded } = this.#parts;
    const { group, keys, asked, view } = share;
    const { deadlineMs, level } = this.#reading;
    const encode = (request: number) => encodeFetch(request, view, keys);
    const taker = share.answers.has(host.self) ? undefined : forwarded.lastTakerOf(group);
    const others = this.#others(share).toSorted((a, b) => Number(b === taker) - Number(a === taker));
    for (const node of others) {
      if (asked.has(node)) continue;
      if (!requests.ask(node, group, FETCHED, deadlineMs, this.#askerOf(share, node), encode)) continue;
      asked.add(node);
      share.open += 1;
      if (node === taker) share.taker = node;
      if (level === "one") break;
    }
    this.#giveUpIfShort(share);
  }

  #askerOf(share: Share, node: NodeId): Asker {
    const after = (handle: () => void): void => {
      if (share.taker === node) share.taker = undefined;
      handle();
      if (this.#isOver(share) || !share.isEnough) return;
      this.#lacking.delete(share);
      if (this.#lacking.size === 0) this.#finish();
    };
    return {
      onAnswer: (from, reader) => after(() => this.#onAnswer(share, from, reader)),
      onSlow: () => after(() => this.#ask(share)),
      onUnanswered: (_from, why) => after(() => this.#onUnanswered(share, why)),
    };
  }

  #onAnswer(share: Share, from: NodeId, reader: ByteReader): void {
    const outcome = readOutcome(reader);
    const answer = outcome === DONE ? readAnswer(reader, share.keys.length) : undefined;
    share.open -= 1;
    if (this.#isOver(share)) return;
    if (outcome === TOO_LARGE) {
      this.#fail(answerTooLarge());
      return;
    }
    if (outcome === BUSY) share.busy.push(from);
    if (outcome === MOVED) share.isBehind = true;
    if (outcome === NOT_HERE) share.hasIncomplete = true;
    if (answer === undefined) this.#ask(share);
    else share.answers.set(from, answer);
  }

  #onUnanswered(share: Share, why: Unanswered): void {
    share.open -= 1;
    if (this.#isOver(share)) return;
    if (why === "stopping") this.#fail(nodeStopping());
    else if (why === "late") this.#giveUpIfShort(share);
    else this.#ask(share);
  }

  /** When the answers that may still come are too few. */
  #giveUpIfShort(share: Share): void {
    const { answers, open, needed, replicas, busy, isBehind } = share;
    if (this.#isOver(share) || answers.size + open >= needed) return;
    const { host, retryQueue } = this.#parts;
    const isPassing =
      isBehind ||
      host.isMoving(share.group) ||
      (share.hasIncomplete && retryQueue.hasJustChanged(share.group));
    if (isPassing && this.#startAgain(share.group)) return;
    const isBusy = busy.length > 0;
    if (isBusy && this.#askAgain(share)) return;
    if (retryQueue.isClosed) this.#fail(nodeStopping());
    else this.#fail(isBusy ? tooMuchToDo() : tooFewAnswered(this.#reading.level, replicas, answers.size));
  }

  /** Those that were busy, in a moment; the answers so far are kept. False when there is no time left. */
  #askAgain(share: Share): boolean {
    const { busy } = share;
    const again = () => {
      share.open -= busy.length;
      for (const node of busy) share.asked.delete(node);
      this.#ask(share);
    };
    if (!this.#parts.retryQueue.waitForRoom(share.group, this.#reading.deadlineMs, again)) return false;
    share.busy = [];
    share.open += busy.length;
    return true;
  }

  /** In a moment, with the map as it is then. False when there is no time left. */
  #startAgain(group: GroupId): boolean {
    const { retryQueue } = this.#parts;
    if (!retryQueue.waitForRoom(group, this.#reading.deadlineMs, () => this.start())) return false;
    this.#shares = [];
    return true;
  }

  /** Answered, or begun anew. */
  #isOver(share: Share): boolean {
    return this.#isDone || !this.#shares.includes(share);
  }

  #fail(error: MinikeyError): void {
    this.#isDone = true;
    this.#reading.done(error);
  }

  #finish(): void {
    this.#isDone = true;
    const records = new Map<Key, EventualRecord>();
    for (const share of this.#shares) {
      const merged = mergeAnswers(share);
      share.keys.forEach((key, i) => {
        const record = merged[i];
        if (record !== undefined) records.set(key, record);
      });
      if (share.answers.size > 1) this.#repair(share, merged);
    }
    this.#reading.onFetched?.(sizeOf(records));
    this.#reading.done(records);
  }

  /** Whoever answered with less gets what was found; what is lost of it comes by what keeps the replicas alike anyway. */
  #repair(share: Share, merged: Answer): void {
    const { host, repairs } = this.#parts;
    for (const [node, answer] of share.answers) {
      const lacks = new BatchWriter();
      let records = 0;
      share.keys.forEach((key, i) => {
        const [record, had] = [merged[i], answer[i]];
        if (record === undefined || !addsTo(had, record)) return;
        records += 1;
        for (const part of partsOf(record, share, i)) if (addsTo(had, part)) lacks.record(key, part);
      });
      if (records === 0) continue;
      const batch = lacks.take();
      if (node === host.self) {
        if (host.replica(share.group)?.repair(batch) === true) repairs.add(share.group, records);
      } else {
        const frame = encodeEventualFrame("request", share.group, encodeRepair(batch));
        if (host.transport.send(node, frame)) repairs.add(share.group, records);
      }
    }
  }
}

function sizeOf(records: Records): number {
  let sizeBytes = 0;
  for (const { start, end } of records.values()) sizeBytes += end - start;
  return sizeBytes;
}

/** As the replica has them now, in memory of their own. Undefined when they are too large together. */
function ownRecords(replica: CommandReplica, keys: readonly Key[]): Answer | undefined {
  return storedRecords(replica, keys)?.records.map((stored) => {
    if (stored === undefined) return undefined;
    const bytes = copyBytes(stored.bytes, stored.start, stored.end);
    return readEventual({ bytes, start: 0, end: bytes.length });
  });
}

/** Of `count` keys. Throws `MinikeyError` for what no replica would have. */
function readAnswer(reader: ByteReader, count: number): Answer {
  const records: (EventualRecord | undefined)[] = [];
  for (let i = 0; i < count; i += 1) {
    const length = reader.varint();
    const start = reader.skip(length);
    const stored = { bytes: reader.bytes, start, end: start + length };
    if (length > 0) checkRecord(stored);
    records.push(length === 0 ? undefined : readEventual(stored));
  }
  reader.expectEnd();
  return records;
}

const addsTo = (had: EventualRecord | undefined, record: EventualRecord): boolean =>
  had === undefined || merge(had, record) !== had;

/**
 * The answers for the `i`th key that `merged` is made of. Only what some replica has had may be sent: in a merge of
 * answers of different times, a value whose deletion was dropped meanwhile would come back with what was added since.
 */
function partsOf(merged: EventualRecord, { answers }: Share, i: number): readonly EventualRecord[] {
  const all = [...answers.values()].flatMap((answer) => answer[i] ?? []);
  return all.includes(merged) ? [merged] : all;
}

function mergeAnswers({ keys, answers }: Share): Answer {
  const merged: (EventualRecord | undefined)[] = Array.from({ length: keys.length });
  for (const answer of answers.values()) {
    answer.forEach((record, i) => {
      const other = merged[i];
      if (record !== undefined) merged[i] = other === undefined ? record : merge(other, record);
    });
  }
  return merged;
}
