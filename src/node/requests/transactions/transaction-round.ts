/**
 * Transactions that run one after the other on one draft, and are committed together (group commit; docs/adr/0032).
 *
 * Those that share a key or a connection are a *chain*: each rests on the ones before it, so a chain is committed whole or not at
 * all. Nothing is answered before the versions of all that its chain has read were compared.
 */

import { ANY_VERSION, NotAtHand } from "../../../commands/transactions/draft.js";
import { StagedView } from "../../../commands/transactions/staged-view.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { joined } from "../../../core/lists.js";
import { pauseUntil } from "../../../core/pause.js";
import { writesTimeoutMs } from "../request-clock.js";
import { ClaimSet } from "./claims.js";
import { connected, groupedBy } from "./connected.js";
import { type GuardTurns, joinPrefixes, meetsGuard, NO_PREFIXES, type Prefixes } from "./guards.js";
import { runLong } from "./long-transaction.js";
import type { OrphanHost } from "./orphaned-scripts.js";
import { keysOfAll, type QueuedTransaction, type ReadMode } from "./queued-transaction.js";
import { type Hold, type TransactionCommits, unknownOutcome } from "./transaction-commits.js";
import { inAllPartitions, joinParts, type Part } from "./transaction-parts.js";
import { type StageHost, TransactionStage } from "./transaction-stage.js";

export interface RoundHost extends StageHost, OrphanHost {
  readonly guardTurns: GuardTurns;
  readonly commits: TransactionCommits;
}

/**
 * `done`: so many of the first transactions are over, and the others were left for a later round. With `unknown` nobody can say
 * whether they were committed.
 */
export type Verdict = { readonly done: number; readonly unknown?: MinikeyError } | "conflict";

/** Transactions that share their end. */
export interface Bundle<T> {
  readonly members: readonly T[];
  /** Rejects with `MinikeyError` when nothing was carried out. */
  readonly verdict: Promise<Verdict>;
}

/** A round takes no more transactions when it has written and answered so much, or worked for so long. */
const ROUND_BYTES = 1024 * 1024;
const ROUND_MS = 100;
/** Or spent so much of a request's time on it, waiting included. */
const FETCHING_SHARE = 0.2;
const GUARD_POLL_MS = 2;

/** The transactions that have run, and what comes of them. */
interface Outcome<T> {
  readonly ran: readonly T[];
  readonly parts: readonly Part[];
}

export class TransactionRound<T extends QueuedTransaction> {
  readonly #host: RoundHost;
  readonly #members: readonly T[];
  readonly #stage: TransactionStage;
  #deadlineMs: number;

  /** `members`: in their order, at least one, all of one keyspace and level. A long one is alone. */
  constructor(host: RoundHost, members: readonly T[]) {
    const { requests, clock } = host;
    this.#host = host;
    this.#members = members;
    this.#stage = new TransactionStage(host, members);
    this.#deadlineMs = clock.monotonicMs() + requests.requestTimeoutMs;
  }

  // --- On this node's replicas alone ---

  /**
   * Runs all that can run without waiting, and begins to commit them. Those that are in no bundle are to be tried again.
   * `isBusy`: another round has the key.
   */
  runAtOnce(isBusy: (key: Key) => boolean): Bundle<T>[] {
    const ran: T[] = [];
    const putOff = new ClaimSet();
    for (const member of this.#members) {
      if (this.#isFull || this.#stage.isTurnOver) break;
      if (!putOff.meets(member) && this.#tryLocally(member, isBusy)) ran.push(member);
      else putOff.add(member);
    }
    const chains = connected(ran).map((members) => ({ members, parts: this.#partsOf(members) }));
    return groupedBy(chains, ({ members, parts }) => this.#companyOf(members, parts)).map((together) => {
      const members = joined(together, (chain) => chain.members);
      const parts = joinParts(together.map((chain) => chain.parts));
      return { members, verdict: hasWrites(parts) ? this.#commit(members, parts) : this.#confirm(members) };
    });
  }

  #tryLocally(member: T, isBusy: (key: Key) => boolean): boolean {
    const view = this.#stage.run(member);
    if (!(view instanceof StagedView)) {
      if (!(view instanceof NotAtHand && isBusy(view.key))) member.mode = "read";
      return false;
    }
    for (const key of member.keys) if (isBusy(key)) return false;
    this.#stage.apply(member, view);
    return true;
  }

  /** The same for chains that are committed together: all of one partition, and all of several. Not where one may fail. */
  #companyOf(members: readonly T[], parts: readonly Part[]): unknown {
    if (!hasWrites(parts) || !this.#host.commits.isReady(parts)) return members;
    return parts.length === 1 ? parts[0].group : "several";
  }

  // --- In as many turns as it takes ---

  /** All members are one chain. Rejects with `MinikeyError`. */
  async runChain(mode: ReadMode): Promise<Verdict> {
    const { commits, clock, requests, guardTurns, lister } = this.#host;
    const keys = mode === "local" ? [] : keysOfAll(this.#members);
    await commits.untilFree(keys, this.#stage.source.route, this.#deadlineMs);
    const guarded = this.#members.reduce((all, { listed }) => joinPrefixes(all, listed), NO_PREFIXES);
    if (guarded.length === 0) return await this.#runOn(keys, mode, guarded);
    // While a guard waited for a partition, writes would in all others; and it would refuse the commit of a slow transaction.
    for (const prefix of guarded) await lister.untilListable(prefix, this.#stage.source.route);
    const endTurn = await guardTurns.begin(this.#stage.source.route);
    this.#deadlineMs = clock.monotonicMs() + requests.requestTimeoutMs;
    return await this.#runOn(keys, mode, guarded).finally(endTurn);
  }

  /** `keys`: those to read first. */
  async #runOn(keys: readonly Key[], mode: ReadMode, guarded: Prefixes): Promise<Verdict> {
    const stage = this.#stage;
    const [first] = this.#members;
    const hold = await this.#hold(mode === "locked" ? keys : [], guarded);
    try {
      if (this.#members.some(({ isHeavy }) => isHeavy)) stage.source.keepPages(keys);
      const held = mode === "locked" ? hold?.entries : undefined;
      stage.source.add(keys, held ?? (await stage.inTime(first.transaction.readTogether(keys))));
      const outcome = await (first.transaction.isLong ? this.#runLong(first) : this.#runInOrder(mode));
      return outcome === undefined ? "conflict" : await this.#end(outcome, keys, hold);
    } finally {
      stage.source.letGoOfPages();
      if (hold !== undefined) this.#host.commits.release(hold);
    }
  }

  /** Undefined when there is nothing to lock or to guard. */
  async #hold(keys: readonly Key[], prefixes: Prefixes): Promise<Hold | undefined> {
    const guarded = prefixes.length > 0 ? prefixes : undefined;
    if (keys.length === 0 && guarded === undefined) return undefined;
    const hold = await this.#host.commits.hold(keys, this.#stage.source.route, this.#deadlineMs, guarded);
    this.#stage.hold(keys, prefixes);
    return hold;
  }

  /** Undefined when something has changed that was read. */
  async #runInOrder(mode: ReadMode): Promise<Outcome<T> | undefined> {
    const ran: T[] = [];
    const stage = this.#stage;
    const { clock, requests, roundTime } = this.#host;
    const endMs = clock.monotonicMs() + requests.requestTimeoutMs * FETCHING_SHARE;
    for (const member of this.#members) {
      if (this.#isFull || clock.monotonicMs() > endMs) break;
      if (stage.isTurnOver) await stage.nextTurn();
      if (stage.isSplit) return undefined;
      // One that has waited for its entries does not go away with nothing.
      if (roundTime.isSpent && (mode === "local" || ran.length > 0)) break;
      const missing = stage.try(member);
      const hasRun = missing === undefined || (await stage.tryFetching(member, missing, this.#deadlineMs));
      // It has turned out so, and gets a round of its own.
      if (member.transaction.isLong) break;
      if (!hasRun) return undefined;
      ran.push(member);
    }
    return { ran, parts: this.#partsOf(ran) };
  }

  async #runLong(member: T): Promise<Outcome<T> | undefined> {
    const parts = await runLong(this.#host, this.#stage, member);
    // After a conflict `MSETNX` mostly finds a key, and has nothing to write.
    member.isDear = this.#stage.draft.hasWrites && !member.transaction.isPlain;
    return parts && { ran: [member], parts };
  }

  /** `first`: the keys that were read at one moment. */
  async #end({ ran, parts }: Outcome<T>, first: readonly Key[], hold: Hold | undefined): Promise<Verdict> {
    if (ran.length === 0) return { done: 0 };
    if (hold?.guarded !== undefined) return await this.#commitGuarded(ran, parts, hold);
    if (hasWrites(parts)) return await this.#commitUnguarded(ran, parts, hold);
    const together = new Set(first);
    if (keysOfAll(ran).every((key) => together.has(key))) return { done: ran.length };
    // A read would wait for the locks.
    return hold === undefined ? await this.#confirm(ran) : await this.#commit(ran, parts, hold);
  }

  /**
   * A guard would refuse it, locks or not, and the next try might meet the next guard. So it waits for the pause between the two. But
   * only for a few commits' time: the guard's listing may be waiting for its locks.
   */
  async #commitUnguarded(members: readonly T[], parts: readonly Part[], hold?: Hold): Promise<Verdict> {
    const { clock, commits, requests } = this.#host;
    const isClear = () => !meetsGuard(parts, this.#stage.source.route, requests);
    if (!isClear()) await pauseUntil(clock, isClear, GUARD_POLL_MS, commits.pace.pauseMsMax);
    return await this.#commit(members, parts, hold);
  }

  /** Every partition votes, also when nothing is written: each says that its guard has lasted. */
  async #commitGuarded(members: readonly T[], parts: readonly Part[], hold: Hold): Promise<Verdict> {
    const { listings, source, isSplit } = this.#stage;
    if (isSplit || listings.isContradictedBy(keysOfAll(members))) return "conflict";
    return await this.#commit(members, inAllPartitions(parts, source.route), hold);
  }

  // --- Either way ---

  get #isFull(): boolean {
    return this.#stage.sizeBytes >= ROUND_BYTES || this.#stage.workMs >= ROUND_MS;
  }

  #partsOf(members: readonly T[]): Part[] {
    return this.#stage.partsOf(keysOfAll(members));
  }

  /** Of transactions that write nothing: whether all that they have read is so at one moment. */
  async #confirm(members: readonly T[]): Promise<Verdict> {
    const keys = keysOfAll(members);
    const entries = await members[0].transaction.readTogether(keys, this.#stage.source.entries);
    const isCurrent = (key: Key) =>
      [ANY_VERSION, entries.get(key)?.version ?? 0].includes(this.#stage.draft.versionOf(key));
    return keys.every(isCurrent) ? { done: members.length } : "conflict";
  }

  async #commit(members: readonly T[], parts: readonly Part[], hold?: Hold): Promise<Verdict> {
    const { commits, clock, requests } = this.#host;
    const onCommitted = () => {
      for (const { transaction } of members) transaction.onCommitted();
    };
    const [{ transaction: first, keys }] = members;
    const timeMs = writesTimeoutMs(
      requests.requestTimeoutMs,
      first.isPlain && first.isLong ? keys.length : 0,
    );
    const deadlineMs = clock.monotonicMs() + timeMs;
    const { route } = this.#stage.source;
    const level = hasWrites(parts) ? route.level : "majority";
    const commit = { parts, level, deadlineMs, onCommitted, hold };
    const isAtOnce = parts.length === 1 && hold === undefined && first.isKnownToAll;
    const done = members.length;
    try {
      // A single write ends within a request's time by itself.
      const outcome = await (isAtOnce
        ? commits.commitAtOnce(commit)
        : requests.deadlines.within(route.keyspace.id, timeMs, commits.commit(commit)));
      if (outcome === undefined) return { done, unknown: unknownOutcome() };
      return outcome === "committed" ? { done } : "conflict";
    } catch (error) {
      if (error instanceof MinikeyError && error.outcome === "unknown") return { done, unknown: error };
      throw error;
    }
  }
}

const hasWrites = (parts: readonly Part[]): boolean => parts.some(({ writes }) => writes.length > 0);
