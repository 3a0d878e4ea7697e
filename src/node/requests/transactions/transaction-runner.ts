/**
 * Carries out what has keys in several partitions, and scripts. What reads goes into the queue (transaction-queue.ts). What only
 * writes (`MSET`) rests on nothing, needs no place there, and shares a commit with others (shared-transactions.ts).
 * Many of those on the same locked keys go into the queue all the same: there they share a round, and nodes take turns.
 */
import type { Reply } from "../../../commands/reply.js";
import { TURN_WEIGHT_MAX } from "../../../commands/weight.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { KeyspaceId, NodeId } from "../../../core/ids.js";
import { StepQueue } from "../../../core/step-queue.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import type { Random } from "../../../ports/random.js";
import { numberOf } from "../../cluster/map/cluster-map.js";
import type { Route } from "../../cluster/router.js";
import { type Latch, type Latches, readLatchNames } from "../../latches/latches.js";
import type { OverrunKeys } from "../../latches/overrun-keys.js";
import { asReply, refusalError } from "../../protocol/refusal.js";
import { type LogVersions, TRANSACTIONS } from "../../replication/log-versions.js";
import { LockedReads } from "../reads/locked-reads.js";
import type { Entries } from "../reads/snapshot-reads.js";
import { lockedTimeoutMs, writesTimeoutMs } from "../request-clock.js";
import type { Requests } from "../requests.js";
import { type BlindWrites, blindWritesOf } from "./blind-writes.js";
import type { CommitPace } from "./commit-pace.js";
import type { KeyLister } from "./fetched-listings.js";
import { GuardTurns } from "./guards.js";
import { HeavyRuns } from "./heavy-runs.js";
import type { Transaction } from "./queued-transaction.js";
import { RoundTime } from "./round-time.js";
import { SharedTransactions } from "./shared-transactions.js";
import { TransactionCommits, unknownOutcome } from "./transaction-commits.js";
import { blindParts, blindPartsInTurns, type Part } from "./transaction-parts.js";
import { type QueueHost, TransactionQueue } from "./transaction-queue.js";

export interface TransactionRunnerParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly requests: Requests;
  readonly shipper: QueueHost["shipper"];
  readonly pace: CommitPace;
  readonly versions: Pick<LogVersions, "mayClientsUse">;
  readonly latches: Latches;
  readonly homes: QueueHost["homes"];
  /** As `NodeOptions` has it. */
  readonly turnMs?: number | undefined;
}

/** Tries together with others, before it is tried alone. */
const SHARED_TRIES_MAX = 3;
/** Tries where commits are slow, before it is queued. */
const SLOW_TRIES_MAX = 2;
const STARTING_POLL_MS = 10;

/** Nothing was written: it cannot share a commit now, and others are trying one of its keys. */
const CROWDED = Symbol("crowded");
type Written = Reply | typeof CROWDED;

export class TransactionRunner {
  readonly commits: TransactionCommits;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #versions: TransactionRunnerParts["versions"];
  readonly #steps: StepQueue;
  readonly #shared: SharedTransactions;
  readonly #queueHost: Omit<QueueHost, "guardTurns" | "roundTime">;
  /** By the keyspace's number. */
  readonly #queues = new Map<number, TransactionQueue>();
  /** By the keyspace's id. */
  readonly #lockedReads = new Map<KeyspaceId, LockedReads>();

  constructor(parts: TransactionRunnerParts, lister: KeyLister) {
    const { requests, clock, random, logger, self, latches, homes, shipper, turnMs } = parts;
    const commits = new TransactionCommits(requests, clock, random, self, parts.pace);
    this.commits = commits;
    this.#requests = requests;
    this.#clock = clock;
    this.#versions = parts.versions;
    this.#steps = new StepQueue(clock);
    const heavyRuns = new HeavyRuns(clock, turnMs);
    this.#queueHost = { requests, clock, logger, latches, homes, lister, commits, shipper, heavyRuns };
    this.#shared = new SharedTransactions({
      clock,
      wake: (transactions) => requests.wakeReader(transactions),
      commit: async (one) => await commits.commit(one),
    });
  }

  /** Its time does not run during a lull, nor while a new keyspace elects its first leaders. */
  run(transaction: Transaction): void {
    const { keyspace } = transaction.route;
    const waiting = this.#requests.lulls.waitingIn(keyspace.id);
    if (waiting !== undefined) waiting.push(() => this.run(transaction));
    else if (this.#requests.isAnyStarting(keyspace))
      this.#clock.after(STARTING_POLL_MS, () => this.run(transaction));
    else if (transaction.isPlain && transaction.isLong) this.#beginLong(transaction);
    else this.#begin(transaction);
  }

  /** An `MSETNX` of many keys. Later transactions of its connection wait for it by their places. */
  #beginLong(transaction: Transaction): void {
    this.#steps.run(transaction.gatherKeys()).then(
      () => this.#queueOf(transaction.route).run(transaction),
      (error: unknown) => transaction.onReply(asReply(error)),
    );
  }

  #begin(transaction: Transaction): void {
    const mayBeBlind =
      transaction.isPlain && !transaction.place.isAmongScripts && transaction.numbered === undefined;
    const { valueBytesMax } = this.#requests;
    const writes = mayBeBlind
      ? blindWritesOf(transaction, { nowMs: this.#requests.nowMs(), valueBytesMax })
      : undefined;
    if (writes === undefined) this.#queueOf(transaction.route).run(transaction);
    else this.#runBlind(transaction, writes);
  }

  #runBlind(transaction: Transaction, writes: BlindWrites): void {
    this.#writeInTurn(transaction, writes).then(
      (reply) =>
        reply === CROWDED ? this.#queueOf(transaction.route).run(transaction) : transaction.onReply(reply),
      (error: unknown) => transaction.onReply(asReply(error)),
    );
  }

  async #writeInTurn(transaction: Transaction, blind: BlindWrites): Promise<Written> {
    // What comes before it on its connection has a time of its own.
    while (!transaction.place.mayBeTried(this.#shared.company)) await transaction.place.change();
    const timeMs = writesTimeoutMs(this.#requests.requestTimeoutMs, blind.writes.length);
    const lockedUntilMs = this.#clock.monotonicMs() + lockedTimeoutMs(timeMs);
    const { deadlines } = this.#requests;
    const { id } = transaction.route.keyspace;
    for (let leftMs = timeMs; ; ) {
      const writing = this.#write(transaction, blind, Math.min(leftMs, timeMs)).catch(asReply);
      const reply = await deadlines.within(id, timeMs, writing);
      if (reply === undefined) throw unknownOutcome();
      if (!(reply instanceof MinikeyError && reply.code === "CONFLICT")) return reply;
      leftMs = deadlines.leftMs(id, lockedUntilMs, timeMs);
      if (leftMs <= 0) return reply;
    }
  }

  /** Entries of one moment, for keys that change too often to be read side by side. Rejects with `MinikeyError`. */
  readLocked(keys: readonly Key[], route: Route): Promise<Entries> {
    const clock = this.#clock;
    const { deadlines, requestTimeoutMs } = this.#requests;
    const { id } = route.keyspace;
    const reads =
      this.#lockedReads.get(id) ??
      new LockedReads({ clock, deadlines, readLocked: (...asked) => this.#lockAndRead(...asked) });
    this.#lockedReads.set(id, reads);
    return reads.read(keys, route, clock.monotonicMs() + lockedTimeoutMs(requestTimeoutMs));
  }

  /** Where commits are slow, nodes take turns for it. */
  async #lockAndRead(keys: readonly Key[], route: Route, deadlineMs: number): Promise<Entries> {
    if (!this.commits.pace.isSlow || !this.#versions.mayClientsUse(TRANSACTIONS))
      return await this.commits.readLocked(keys, route, deadlineMs);
    const latch = await new Promise<Latch>((resolve) => {
      this.#queueHost.latches.acquire(readLatchNames(route.keyspace.id, keys), resolve);
    });
    return await this.commits.readLocked(keys, route, deadlineMs).finally(() => latch.release());
  }

  overrunIn(route: Route): Pick<OverrunKeys, "among" | "isInTurns"> {
    return this.#queueOf(route).overrun;
  }

  /** Whether a transaction that has not come from `origin` wants one of a shipment's keys. */
  findRivalOf(keys: readonly Key[], origin: NodeId, route: Route): boolean {
    return this.#queueOf(route).findRivalOf(keys, origin);
  }

  #queueOf({ keyspace }: Route): TransactionQueue {
    const known = this.#queues.get(numberOf(keyspace));
    if (known !== undefined) return known;
    const host = this.#queueHost;
    const queue = new TransactionQueue({
      ...host,
      guardTurns: new GuardTurns(this.#clock, host.latches, this.commits.pace),
      roundTime: new RoundTime(this.#clock),
    });
    this.#queues.set(numberOf(keyspace), queue);
    return queue;
  }

  async #write(transaction: Transaction, { writes, reply }: BlindWrites, timeMs: number): Promise<Written> {
    if (writes.length === 0) return reply;
    const keys = writes.map(({ key }) => key);
    const isLong = writes.length > TURN_WEIGHT_MAX;
    const { commits } = this;
    const { route, place } = transaction;
    const onCommitted = () => transaction.onCommitted();
    const deadlineMs = this.#clock.monotonicMs() + timeMs;
    let lockedSinceMs: number | undefined;
    for (let failures = 0; ; ) {
      const now = this.#requests.currentRoute(route);
      const parts = isLong ? await blindPartsInTurns(writes, now, this.#clock) : blindParts(writes, now);
      // Commands of this node on the same keys go together once these are free, and do not fight for them.
      if (!commits.areFree(keys)) await commits.untilFree(keys, route, deadlineMs);
      const needsTurn = !isLong && this.#needsTurn(transaction, keys, failures);
      const mayShare = !isLong && !needsTurn && failures < SHARED_TRIES_MAX;
      const companyNow = () => (mayShare && commits.isReady(parts) ? this.#shared.company : undefined);
      let company = companyNow();
      for (; !place.mayBeTried(company); company = companyNow()) await place.change();
      if (company === undefined && !isLong && this.#isCrowded(keys, parts, needsTurn)) return CROWDED;
      const one = { parts, level: route.level, deadlineMs, onCommitted, place };
      const isShared = company !== undefined;
      const outcome = isShared ? await this.#shared.join(one) : await commits.commit(one);
      if (outcome === "committed") return reply;
      if (outcome === "not tried") continue;
      if (this.#clock.monotonicMs() > deadlineMs) {
        throw outcome instanceof MinikeyError ? outcome : refusalError("locked");
      }
      failures += 1;
      commits.noteLock(route, (lockedSinceMs ??= this.#clock.monotonicMs()));
      // What was in the way of a shared transaction may not be in the way of this command.
      if (!isShared || !commits.isReady(parts)) await commits.pause();
    }
  }

  /**
   * Those that have waited together would all try alone at once, and all but one in vain. But without a leader they are to be
   * refused side by side: the queue would do that one after the other.
   */
  #isCrowded(keys: readonly Key[], parts: readonly Part[], needsTurn: boolean): boolean {
    const isWanted = needsTurn || !this.commits.areFree(keys);
    return isWanted && parts.every(({ group }) => this.#requests.isServed(group));
  }

  /** Where commits are slow, a command has time for few tries: too few to win against other nodes by chance. */
  #needsTurn({ route }: Transaction, keys: readonly Key[], failures: number): boolean {
    return this.commits.pace.isSlow && (failures >= SLOW_TRIES_MAX || this.#queueOf(route).isContended(keys));
  }
}
