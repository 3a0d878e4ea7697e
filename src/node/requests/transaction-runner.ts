/**
 * Carries out what has keys in several partitions, and scripts. What reads goes into the queue (transaction-queue.ts). What only
 * writes (`MSET`) rests on nothing, needs no place there, and shares a commit with others (shared-transactions.ts).
 */
import { Draft, type DraftSource, NotAtHand } from "../../commands/draft.js";
import type { Reply } from "../../commands/reply.js";
import { StagedView } from "../../commands/staged-view.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Random } from "../../ports/random.js";
import { numberOf } from "../cluster/cluster-map.js";
import type { Route } from "../cluster/router.js";
import type { ContendedKeys } from "../latches/contended-keys.js";
import type { Latches } from "../latches/latches.js";
import { asReply, refusalError } from "../protocol/refusal.js";
import type { KeyLister } from "./fetched-listings.js";
import { GuardTurns } from "./guards.js";
import { HeavyRuns } from "./heavy-runs.js";
import type { Transaction } from "./queued-transaction.js";
import type { Requests } from "./requests.js";
import { SharedTransactions } from "./shared-transactions.js";
import { TransactionCommits, unknownOutcome } from "./transaction-commits.js";
import { partsOf } from "./transaction-parts.js";
import { type QueueHost, TransactionQueue } from "./transaction-queue.js";
import { STEPS_GRACE_MS, within } from "./within.js";

export interface TransactionRunnerParts {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly random: Random;
  readonly requests: Requests;
  readonly latches: Latches;
  /** As `NodeOptions` has it. */
  readonly turnMs?: number | undefined;
}

/** What a transaction writes that reads nothing. */
interface BlindWrites {
  readonly keys: readonly Key[];
  readonly draft: Draft;
  readonly reply: Reply;
}

/** Tries together with others, before it is tried alone. */
const SHARED_TRIES_MAX = 3;

const notAtHand = (key: Key): never => {
  throw new NotAtHand(key);
};
const NO_SOURCE: DraftSource = { entry: notAtHand, page: notAtHand };

export class TransactionRunner {
  readonly commits: TransactionCommits;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #shared: SharedTransactions;
  readonly #queueHost: Omit<QueueHost, "guardTurns">;
  /** By the keyspace's number. */
  readonly #queues = new Map<number, TransactionQueue>();

  constructor({ requests, clock, random, self, latches, turnMs }: TransactionRunnerParts, lister: KeyLister) {
    const commits = new TransactionCommits(requests, clock, random, self);
    this.commits = commits;
    this.#requests = requests;
    this.#clock = clock;
    this.#queueHost = { requests, clock, latches, lister, commits, heavyRuns: new HeavyRuns(clock, turnMs) };
    this.#shared = new SharedTransactions({
      clock,
      wake: (transactions) => requests.wakeReader(transactions),
      commit: async (one) => await commits.commit(one),
    });
  }

  run(transaction: Transaction): void {
    const mayBeBlind = transaction.isPlain && !transaction.place.isAmongScripts;
    const writes = mayBeBlind ? this.#blindWritesOf(transaction) : undefined;
    if (writes === undefined) this.#queueOf(transaction.route).run(transaction);
    else this.#runBlind(transaction, writes);
  }

  #runBlind(transaction: Transaction, writes: BlindWrites): void {
    this.#writeInTurn(transaction, writes).then(
      (reply) => transaction.onReply(reply),
      (error: unknown) => transaction.onReply(asReply(error)),
    );
  }

  async #writeInTurn(transaction: Transaction, writes: BlindWrites): Promise<Reply> {
    // What comes before it on its connection has a time of its own.
    while (!transaction.place.mayBeTried(this.#shared.company)) await transaction.place.change();
    const limitMs = this.#requests.requestTimeoutMs + STEPS_GRACE_MS;
    const reply = await within(this.#clock, limitMs, this.#write(transaction, writes));
    if (reply === undefined) throw unknownOutcome();
    return reply;
  }

  contendedIn(route: Route): Pick<ContendedKeys, "hasAny"> {
    return this.#queueOf(route).contended;
  }

  #queueOf({ keyspace }: Route): TransactionQueue {
    const known = this.#queues.get(numberOf(keyspace));
    if (known !== undefined) return known;
    const host = this.#queueHost;
    const queue = new TransactionQueue({ ...host, guardTurns: new GuardTurns(this.#clock, host.latches) });
    this.#queues.set(numberOf(keyspace), queue);
    return queue;
  }

  /** Undefined when it reads. */
  #blindWritesOf(transaction: Transaction): BlindWrites | undefined {
    const draft = new Draft(NO_SOURCE);
    const { valueBytesMax } = this.#requests;
    const view = new StagedView({ nowMs: this.#requests.nowMs(), valueBytesMax }, draft);
    try {
      const reply = view.run((own) => transaction.run(own));
      view.apply();
      return { keys: view.touchedKeys.filter((key) => draft.isWritten(key)), draft, reply };
    } catch (error) {
      if (error instanceof NotAtHand) return undefined;
      throw error;
    }
  }

  async #write(transaction: Transaction, { keys, draft, reply }: BlindWrites): Promise<Reply> {
    if (keys.length === 0) return reply;
    const { commits } = this;
    const { route, place } = transaction;
    const onCommitted = () => transaction.onCommitted();
    const deadlineMs = this.#clock.monotonicMs() + this.#requests.requestTimeoutMs;
    for (let failures = 0; ; ) {
      const parts = partsOf(keys, draft, this.#requests.currentRoute(route));
      // Commands of this node on the same keys go together once these are free, and do not fight for them.
      if (!commits.areFree(keys)) await commits.untilFree(keys, deadlineMs);
      const mayShare = failures < SHARED_TRIES_MAX;
      const companyNow = () => (mayShare && commits.isReady(parts) ? this.#shared.company : undefined);
      let company = companyNow();
      for (; !place.mayBeTried(company); company = companyNow()) await place.change();
      const one = { parts, level: route.level, deadlineMs, onCommitted, place };
      const isShared = company !== undefined;
      const outcome = isShared ? await this.#shared.join(one) : await commits.commit(one);
      if (outcome === "committed") return reply;
      if (outcome === "not tried") continue;
      if (this.#clock.monotonicMs() > deadlineMs) {
        throw outcome instanceof MinikeyError ? outcome : refusalError("locked");
      }
      failures += 1;
      // What was in the way of a shared transaction may not be in the way of this command.
      if (!isShared || !commits.isReady(parts)) await commits.pause();
    }
  }
}
