/**
 * Transactions that run one after the other on one draft, and are committed together (group commit; docs/adr/0032).
 *
 * Those that share a key or a connection are a *chain*: each rests on the ones before it, so a chain is committed whole or not at
 * all. Nothing is answered before the versions of all that its chain has read were compared.
 */

import { ANY_VERSION, Draft, NotAtHand } from "../../commands/draft.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { StagedView, type StagingTerms } from "../../commands/staged-view.js";
import { type KeyValueView } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { joined } from "../../core/lists.js";
import { pause } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import { connected, groupedBy } from "./connected.js";
import { lookAhead } from "./look-ahead.js";
import {
  addClaims,
  type Claim,
  distinct,
  hasClaimIn,
  keysOfAll,
  type QueuedTransaction,
  type ReadMode,
} from "./queued-transaction.js";
import type { Requests } from "./requests.js";
import { type Hold, type TransactionCommits, unknownOutcome } from "./transaction-commits.js";
import { joinParts, type Part, partsOf } from "./transaction-parts.js";
import { TransactionSource } from "./transaction-source.js";
import { STEPS_GRACE_MS, within } from "./within.js";

export interface RoundHost {
  readonly requests: Requests;
  readonly commits: TransactionCommits;
  readonly clock: Clock;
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
/** It has the event loop for so long at a time. */
const TURN_MS = 10;
/** While keys are locked others are waited for no longer: whoever has those may be waiting for these. */
const LOCKED_READ_MS = 200;

export class TransactionRound<T extends QueuedTransaction> {
  readonly #host: RoundHost;
  readonly #members: readonly T[];
  readonly #source: TransactionSource;
  readonly #draft: Draft;
  readonly #terms: StagingTerms;
  readonly #deadlineMs: number;
  #sizeBytes = 0;
  #workMs = 0;
  #hasFetched = false;

  /** `members`: in their order, at least one, all of one keyspace and level. */
  constructor(host: RoundHost, members: readonly T[]) {
    const { requests, clock } = host;
    const { valueBytesMax, scripts } = requests;
    const nowMs = requests.nowMs();
    this.#host = host;
    this.#members = members;
    this.#source = new TransactionSource(
      requests,
      requests.currentRoute(members[0].transaction.route),
      nowMs,
    );
    this.#draft = new Draft(this.#source);
    this.#terms = { nowMs, valueBytesMax, scripts };
    this.#deadlineMs = clock.monotonicMs() + requests.requestTimeoutMs;
  }

  // --- On this node's replicas alone ---

  /**
   * Runs all that can run without waiting, and begins to commit them. Those that are in no bundle are to be tried again.
   * `isBusy`: another round has the key.
   */
  runAtOnce(isBusy: (key: Key) => boolean): Bundle<T>[] {
    const ran: T[] = [];
    const putOff = new Set<Claim>();
    for (const member of this.#members) {
      if (this.#isFull || this.#workMs >= TURN_MS) break;
      if (!hasClaimIn(putOff, member) && this.#tryLocally(member, isBusy)) ran.push(member);
      else addClaims(putOff, member);
    }
    const chains = connected(ran).map((members) => ({ members, parts: this.#partsOf(members) }));
    return groupedBy(chains, ({ members, parts }) => this.#companyOf(members, parts)).map((together) => {
      const members = joined(together, (chain) => chain.members);
      const parts = joinParts(together.map((chain) => chain.parts));
      return { members, verdict: hasWrites(parts) ? this.#commit(members, parts) : this.#confirm(members) };
    });
  }

  #tryLocally(member: T, isBusy: (key: Key) => boolean): boolean {
    const view = this.#stage(member);
    if (view instanceof NotAtHand) {
      if (!isBusy(view.key)) member.mode = "read";
      return false;
    }
    for (const key of member.keys) if (isBusy(key)) return false;
    this.#apply(member, view);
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
    const { commits } = this.#host;
    const keys = mode === "local" ? [] : keysOfAll(this.#members);
    await commits.untilFree(keys, this.#deadlineMs);
    const hold =
      mode === "locked" ? await commits.hold(keys, this.#source.route, this.#deadlineMs) : undefined;
    try {
      this.#source.add(keys, hold?.entries ?? (await this.#members[0].transaction.readTogether(keys)));
      const ran = await this.#runInOrder(hold);
      return ran === undefined ? "conflict" : await this.#end(ran, new Set(keys), hold);
    } finally {
      if (hold !== undefined) commits.release(hold);
    }
  }

  /** Those that have run; undefined when something has changed that was read. */
  async #runInOrder(hold: Hold | undefined): Promise<readonly T[] | undefined> {
    const ran: T[] = [];
    const { clock, requests } = this.#host;
    const endMs = clock.monotonicMs() + requests.requestTimeoutMs * FETCHING_SHARE;
    let turnEndMs = TURN_MS;
    for (const member of this.#members) {
      if (this.#isFull || clock.monotonicMs() > endMs) break;
      if (this.#workMs >= turnEndMs) {
        await pause(clock, 0);
        this.#source.noteWait();
        turnEndMs = this.#workMs + TURN_MS;
      }
      if (this.#isSplit) return undefined;
      const missing = this.#try(member);
      if (missing !== undefined && !(await this.#tryFetching(member, missing, hold))) return undefined;
      ran.push(member);
    }
    return ran;
  }

  /** `first`: the keys that were read at one moment. */
  async #end(ran: readonly T[], first: ReadonlySet<Key>, hold: Hold | undefined): Promise<Verdict> {
    const parts = this.#partsOf(ran);
    if (hasWrites(parts)) return await this.#commit(ran, parts, hold);
    if (keysOfAll(ran).every((key) => first.has(key))) return { done: ran.length };
    // A read would wait for the locks.
    return hold === undefined ? await this.#confirm(ran) : await this.#commit(ran, parts, hold);
  }

  /** Undefined when it has run; else what it lacks. */
  #try(member: T): NotAtHand | undefined {
    const view = this.#stage(member);
    if (view instanceof NotAtHand) return view;
    this.#apply(member, view);
    return undefined;
  }

  /** After a split the same versions lie in other pages. */
  get #isSplit(): boolean {
    const { route } = this.#source;
    return this.#host.requests.currentRoute(route).keyspace.id !== route.keyspace.id;
  }

  /** False when something has changed that was read. */
  async #tryFetching(member: T, first: NotAtHand, hold: Hold | undefined): Promise<boolean> {
    let fetches = 0;
    for (let missing: NotAtHand | undefined = first; missing !== undefined; missing = this.#try(member)) {
      const { key, page } = missing;
      const isFetched =
        page === undefined
          ? await this.#fetch(member, key, fetches++, hold)
          : await this.#source.fetchPage(key, page);
      this.#source.noteWait();
      if (!isFetched || this.#isSplit || this.#host.clock.monotonicMs() > this.#deadlineMs) return false;
    }
    return true;
  }

  /** `fetches`: those for the same member before this one. */
  async #fetch(member: T, key: Key, fetches: number, hold: Hold | undefined): Promise<boolean> {
    const { transaction } = member;
    const run = (view: KeyValueView) => transaction.run(view);
    const lookout = { run, draft: this.#draft, terms: this.#terms, fetches };
    if (transaction.findsKeys) member.keys = distinct([...member.keys, ...lookAhead(lookout, key)]);
    // The first time, those of all the others with them.
    const keys = keysOfAll(this.#hasFetched ? [member] : this.#members).filter(
      (one) => !this.#source.has(one),
    );
    this.#hasFetched = true;
    const reading = transaction.readTogether(keys);
    const entries = await (hold === undefined ? reading : within(this.#host.clock, LOCKED_READ_MS, reading));
    if (entries !== undefined) this.#source.add(keys, entries);
    return entries !== undefined;
  }

  // --- Either way ---

  get #isFull(): boolean {
    return this.#sizeBytes >= ROUND_BYTES || this.#workMs >= ROUND_MS;
  }

  /** Runs the transaction, which notes its reply and its keys. Nothing else has changed yet. */
  #stage(member: T): StagedView | NotAtHand {
    const { clock } = this.#host;
    const view = new StagedView(this.#terms, this.#draft);
    const startMs = clock.monotonicMs();
    try {
      member.reply = view.run((own) => member.transaction.run(own));
      member.keys = view.touchedKeys;
      return view;
    } catch (error) {
      if (!(error instanceof NotAtHand)) throw error;
      member.keys = distinct([...member.keys, ...view.touchedKeys, error.key]);
      return error;
    } finally {
      this.#workMs += clock.monotonicMs() - startMs;
    }
  }

  #apply({ reply }: T, view: StagedView): void {
    this.#sizeBytes += view.writtenBytes + valueBytesOf(reply);
    view.apply();
  }

  #partsOf(members: readonly T[]): Part[] {
    return partsOf(keysOfAll(members), this.#draft, this.#source.route);
  }

  /** Of transactions that write nothing: whether all that they have read is so at one moment. */
  async #confirm(members: readonly T[]): Promise<Verdict> {
    const keys = keysOfAll(members);
    const entries = await members[0].transaction.readTogether(keys);
    const isCurrent = (key: Key) =>
      [ANY_VERSION, entries.get(key)?.version ?? 0].includes(this.#draft.versionOf(key));
    return keys.every(isCurrent) ? { done: members.length } : "conflict";
  }

  async #commit(members: readonly T[], parts: readonly Part[], hold?: Hold): Promise<Verdict> {
    const { commits, clock, requests } = this.#host;
    const onCommitted = () => {
      for (const { transaction } of members) transaction.onCommitted();
    };
    const deadlineMs = clock.monotonicMs() + requests.requestTimeoutMs;
    const commit = { parts, level: this.#source.route.level, deadlineMs, onCommitted, hold };
    const isAtOnce = parts.length === 1 && hold === undefined && members[0].transaction.isKnownToAll;
    const done = members.length;
    try {
      // A single write ends within a request's time by itself.
      const outcome = await (isAtOnce
        ? commits.commitAtOnce(commit)
        : within(clock, requests.requestTimeoutMs + STEPS_GRACE_MS, commits.commit(commit)));
      if (outcome === undefined) return { done, unknown: unknownOutcome() };
      return outcome === "committed" ? { done } : "conflict";
    } catch (error) {
      if (error instanceof MinikeyError && error.outcome === "unknown") return { done, unknown: error };
      throw error;
    }
  }
}

const hasWrites = (parts: readonly Part[]): boolean => parts.some(({ writes }) => writes.length > 0);
