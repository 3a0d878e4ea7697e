/** Where the transactions of a round run, one after the other: a draft, and the fetching of what is not at hand for it. */

import type { Reply } from "../../../commands/reply.js";
import { valueBytesOf } from "../../../commands/reply-encoding.js";
import { TooLongForTurn } from "../../../commands/script-runner.js";
import { Draft, NotAtHand } from "../../../commands/transactions/draft.js";
import { KeyListings } from "../../../commands/transactions/key-listings.js";
import { StagedView, type StagingTerms } from "../../../commands/transactions/staged-view.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { pause } from "../../../core/pause.js";
import { within } from "../../../core/within.js";
import { atOnce, inOneStep, type Work } from "../../../core/work.js";
import type { Clock } from "../../../ports/clock.js";
import { keyspaceDropped, nodeStopping } from "../../protocol/refusal.js";
import type { Requests } from "../requests.js";
import { FetchedListings, type KeyLister, NotListed } from "./fetched-listings.js";
import { covers, NO_PREFIXES, type Prefixes, widened } from "./guards.js";
import type { HeavyRunHost, HeavyRuns } from "./heavy-runs.js";
import { lookAhead } from "./look-ahead.js";
import { distinct, keysOfAll, type QueuedTransaction, type Transaction } from "./queued-transaction.js";
import type { RoundTime } from "./round-time.js";
import { RunLimit } from "./run-limit.js";
import { type AskedWrite, StagedReplies } from "./staged-replies.js";
import type { TornReads } from "./torn-reads.js";
import { type Part, partsOf } from "./transaction-parts.js";
import { TransactionSource } from "./transaction-source.js";

/** What runs on a view of its own: a transaction, or a slice of a long one. Each run notes what it wants, and its reply. */
export interface Step {
  readonly transaction: Pick<Transaction, "run" | "findsKeys"> &
    Partial<Pick<Transaction, "stepsOn" | "slowSteps" | "mayWrite" | "numbered" | "onRepeat">>;
  keys: readonly Key[];
  listed: Prefixes;
  reply: Reply;
  isHeavy?: boolean;
  isDear?: boolean;
}

/** What the slices of a long transaction share. */
export interface WholeRun {
  readonly limit: RunLimit;
  readonly tornReads: TornReads | undefined;
}

/** A run that takes more than one turn: its steps on that view, not begun. */
class NeedsTurns {
  readonly view: StagedView;
  readonly steps: Work<Reply>;

  constructor(view: StagedView, steps: Work<Reply>) {
    this.view = view;
    this.steps = view.running(steps);
  }
}

/** What keeps a step from running at once. */
export type Hindrance = NotAtHand | NotListed | NeedsTurns | TooLongForTurn;

export interface StageHost {
  readonly requests: Requests;
  readonly clock: Clock;
  readonly lister: KeyLister;
  readonly heavyRuns: HeavyRuns;
  readonly roundTime: RoundTime;
}

/** A round has the event loop for so long at a time. */
const TURN_MS = 10;
/** While keys are locked others are waited for no longer: whoever has those may be waiting for these. */
const LOCKED_READ_MS = 200;
/** From when keys are guarded until the round has run. Their writes wait meanwhile, and must not run out of time. */
const GUARD_MS = 1_800;
const SPLIT_LOOK_MS = 20;

export class TransactionStage {
  readonly source: TransactionSource;
  readonly draft: Draft;
  readonly replies: StagedReplies;
  readonly listings: KeyListings;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #members: readonly QueuedTransaction[];
  readonly #terms: StagingTerms;
  readonly #heavyRuns: HeavyRuns;
  readonly #roundTime: RoundTime;
  #held: ReadonlySet<Key> | undefined = undefined;
  #guarded = NO_PREFIXES;
  #guardEndMs = 0;
  #sizeBytes = 0;
  #workMs = 0;
  #turnEndMs = TURN_MS;
  #hasFetched = false;

  /** `members`: at least one, all of one keyspace and level. */
  constructor(host: StageHost, members: readonly QueuedTransaction[]) {
    const { requests, clock, lister } = host;
    const { valueBytesMax, scripts } = requests;
    const nowMs = requests.nowMs();
    this.#requests = requests;
    this.#clock = clock;
    this.#members = members;
    this.#heavyRuns = host.heavyRuns;
    this.#roundTime = host.roundTime;
    this.source = new TransactionSource(requests, requests.currentRoute(members[0].transaction.route), nowMs);
    this.draft = new Draft(this.source);
    this.replies = new StagedReplies(this.source);
    this.listings = new KeyListings(new FetchedListings(lister, this.source), this.draft);
    this.#terms = { nowMs, valueBytesMax, scripts, listings: this.listings, mayBeginAgain: true };
  }

  /** These keys are locked for the round, and these prefixes guarded. */
  hold(keys: readonly Key[], guarded: Prefixes): void {
    this.#held = new Set(keys);
    this.#guarded = guarded;
    this.#guardEndMs = this.#clock.monotonicMs() + GUARD_MS;
  }

  /**
   * What `work` gives. A round that guards keys does not wait for it beyond its time, nor for the partitions of a split, which
   * wait for its guard: it rejects with `MinikeyError` then.
   */
  async inTime<T>(work: Promise<T>): Promise<T> {
    if (this.#guarded.length === 0) return await work;
    const working = work.then((result) => ({ result }));
    for (;;) {
      const done = await within(this.#clock, SPLIT_LOOK_MS, working);
      if (this.#clock.monotonicMs() >= this.#guardEndMs) throw guardedTooLong();
      if (done !== undefined) return done.result;
      if (this.isSplit) throw new MinikeyError("CONFLICT", "the keyspace was split meanwhile");
    }
  }

  get isHolding(): boolean {
    return this.#held !== undefined;
  }

  /** Written and answered so far. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get workMs(): number {
    return this.#workMs;
  }

  get isTurnOver(): boolean {
    return this.#workMs >= this.#turnEndMs;
  }

  /** Rejects with `MinikeyError` when the node stops, or the keyspace is gone. */
  async nextTurn(): Promise<void> {
    await this.inTime(pause(this.#clock, 0));
    if (this.#requests.isClosed) throw nodeStopping();
    if (this.#requests.isDropped(this.source.route)) throw keyspaceDropped();
    this.source.noteWait();
    this.#turnEndMs = this.#workMs + TURN_MS;
  }

  /** After a split the same versions lie in other pages. */
  get isSplit(): boolean {
    const { route } = this.source;
    return this.#requests.currentRoute(route).keyspace.id !== route.keyspace.id;
  }

  partsOf(keys: readonly Key[]): Part[] {
    return partsOf(keys, this, this.source.route, this.#held);
  }

  // --- With what is at hand ---

  /** Nothing but the step has changed until the view is applied. */
  run(step: Step): StagedView | Hindrance {
    const view = new StagedView(this.#terms, this.draft);
    const startMs = this.#clock.monotonicMs();
    try {
      const { numbered } = step.transaction;
      if (numbered !== undefined) {
        if (this.#tryAsRepeat(step, numbered)) return view;
        view.whenApplied(() => this.replies.add(numbered, step.reply));
      }
      const steps = step.transaction.stepsOn?.(view);
      if (steps !== undefined) return noteWanted(step, view, new NeedsTurns(view, steps));
      step.reply = view.run((own) => step.transaction.run(own));
      step.keys = view.touchedKeys;
      return view;
    } catch (error) {
      if (error instanceof TooLongForTurn) return noteWanted(step, view, this.#slowly(step) ?? error);
      if (!(error instanceof NotAtHand || error instanceof NotListed)) throw error;
      return noteWanted(step, view, error);
    } finally {
      const spentMs = this.#clock.monotonicMs() - startMs;
      this.#workMs += spentMs;
      this.#roundTime.spend(spentMs);
    }
  }

  /** False when it is new. */
  #tryAsRepeat(step: Step, numbered: AskedWrite): boolean {
    const reply = this.replies.earlierReply(numbered);
    if (reply === undefined) return false;
    step.transaction.onRepeat?.();
    step.reply = reply;
    // The first may be in this round, and both then stand or fall together.
    step.keys = [numbered.key];
    return true;
  }

  #slowly({ transaction: { slowSteps } }: Step): NeedsTurns | undefined {
    const view = new StagedView(this.#terms, this.draft);
    return slowSteps && new NeedsTurns(view, slowSteps(view));
  }

  apply({ reply }: Step, view: StagedView): void {
    this.#sizeBytes += view.writtenBytes + valueBytesOf(reply);
    view.apply();
  }

  /** Undefined when it has run, and is applied; else what keeps it from that. */
  try(step: Step): Hindrance | undefined {
    const view = this.run(step);
    if (!(view instanceof StagedView)) return view;
    this.apply(step, view);
    return undefined;
  }

  // --- With what is not ---

  /**
   * Until it has run. False when something has changed that was read, it lists keys that are not guarded, it is too slow for
   * this round, or the time is over. `whole`: of the transaction that it is a slice of. Rejects with `MinikeyError`.
   */
  async tryFetching(step: Step, first: Hindrance, deadlineMs: number, whole?: WholeRun): Promise<boolean> {
    let fetches = 0;
    // Of all its runs in steps, from the start of the first: it begins again after each fetch.
    let limit: RunLimit | undefined;
    const askedMs = this.#clock.monotonicMs();
    const nextTurn = async (): Promise<void> => {
      await this.nextTurn();
      limit ??=
        whole?.limit.extend(this.#clock.monotonicMs() - askedMs) ?? new RunLimit(this.#clock, this.isHolding);
      limit.check();
      await whole?.tornReads?.check();
    };
    const host = { isUrgent: this.isHolding, nextTurn };
    try {
      for (let next: Hindrance | undefined = first; next !== undefined; next = this.try(step)) {
        if (next instanceof TooLongForTurn) return false;
        const missing = next instanceof NeedsTurns ? await this.#takeSteps(step, next, host) : next;
        if (missing === undefined) return !this.isSplit;
        const isFetched = await this.inTime(this.#obtain(step, missing, fetches, host));
        if (missing instanceof NotAtHand && missing.page === undefined) fetches += 1;
        this.source.noteWait();
        if (!isFetched || this.isSplit) return false;
        if (limit === undefined && this.#clock.monotonicMs() > deadlineMs) return false;
      }
      return true;
    } finally {
      this.#heavyRuns.leave(host);
    }
  }

  /** As `try`, over as many turns as it takes. */
  async #takeSteps(
    step: Step,
    { view, steps }: NeedsTurns,
    host: HeavyRunHost,
  ): Promise<NotAtHand | NotListed | undefined> {
    const startMs = this.#clock.monotonicMs();
    this.source.keepPagesOfNow(step.keys);
    try {
      step.reply = await this.#heavyRuns.run(steps, host);
    } catch (error) {
      if (!(error instanceof NotAtHand || error instanceof NotListed)) throw error;
      step.isDear = step.transaction.mayWrite === true;
      return noteWanted(step, view, error);
    } finally {
      this.#workMs += this.#clock.monotonicMs() - startMs;
    }
    step.keys = view.touchedKeys;
    this.apply(step, view);
    step.isDear = step.keys.some((key) => this.draft.isWritten(key));
    return undefined;
  }

  async #obtain(
    step: Step,
    missing: NotAtHand | NotListed,
    fetches: number,
    host: HeavyRunHost,
  ): Promise<boolean> {
    if (missing instanceof NotAtHand) {
      const { key, page } = missing;
      return await (page === undefined
        ? this.#fetch(step, key, fetches, host)
        : this.source.fetchPage(key, page, step.keys));
    }
    if (!covers(this.#guarded, missing.prefix)) return false;
    await missing.obtain();
    return true;
  }

  /** `fetches`: those for the same step before this one. */
  async #fetch(step: Step, key: Key, fetches: number, host: HeavyRunHost): Promise<boolean> {
    const { transaction, isHeavy } = step;
    if (transaction.findsKeys) {
      const slowSteps = isHeavy === true ? transaction.slowSteps : undefined;
      const steps = slowSteps ?? ((view: StagedView) => inOneStep(() => transaction.run(view)));
      const looking = lookAhead({ steps, draft: this.draft, terms: this.#terms, fetches }, key);
      const ahead = slowSteps === undefined ? atOnce(looking) : await this.#heavyRuns.run(looking, host);
      step.keys = distinct([...step.keys, ...ahead]);
    }
    // The first time, those of all the others with them.
    const wanted = this.#hasFetched ? step.keys : keysOfAll([...this.#members, step]);
    const keys = wanted.filter((one) => !this.source.has(one));
    this.#hasFetched = true;
    const reading = this.#members[0].transaction.readTogether(keys);
    const entries = await (this.#held === undefined ? reading : within(this.#clock, LOCKED_READ_MS, reading));
    if (entries !== undefined) this.source.add(keys, entries);
    return entries !== undefined;
  }
}

function noteWanted<T extends Hindrance>(step: Step, view: StagedView, missing: T): T {
  const keys = [...step.keys, ...view.touchedKeys];
  if (missing instanceof NeedsTurns) step.isHeavy = true;
  else if (missing instanceof NotAtHand) keys.push(missing.key);
  else if (missing instanceof NotListed) step.listed = widened(step.listed, missing.prefix);
  step.keys = distinct(keys);
  return missing;
}

const guardedTooLong = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `nothing is carried out: it lists keys and takes more than ${GUARD_MS / 1_000} s, for which their writes would wait`,
  );
