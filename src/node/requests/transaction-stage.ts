/** Where the transactions of a round run, one after the other: a draft, and the fetching of what is not at hand for it. */
import { Draft, NotAtHand } from "../../commands/draft.js";
import { KeyListings } from "../../commands/key-listings.js";
import type { Reply } from "../../commands/reply.js";
import { valueBytesOf } from "../../commands/reply-encoding.js";
import { StagedView, type StagingTerms } from "../../commands/staged-view.js";
import type { KeyValueView } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { pause } from "../../core/pause.js";
import type { Clock } from "../../ports/clock.js";
import { FetchedListings, type KeyLister, NotListed } from "./fetched-listings.js";
import { lookAhead } from "./look-ahead.js";
import {
  commonPrefix,
  distinct,
  keysOfAll,
  type QueuedTransaction,
  type Transaction,
} from "./queued-transaction.js";
import type { Requests } from "./requests.js";
import { type Part, partsOf } from "./transaction-parts.js";
import { TransactionSource } from "./transaction-source.js";
import { within } from "./within.js";

/** What runs on a view of its own: a transaction, or a slice of a long one. Each run notes what it wants, and its reply. */
export interface Step {
  readonly transaction: Pick<Transaction, "run" | "findsKeys">;
  keys: readonly Key[];
  listed: Key | undefined;
  reply: Reply;
}

export type Missing = NotAtHand | NotListed;

export interface StageHost {
  readonly requests: Requests;
  readonly clock: Clock;
  readonly lister: KeyLister;
}

/** A round has the event loop for so long at a time. */
const TURN_MS = 10;
/** While keys are locked others are waited for no longer: whoever has those may be waiting for these. */
const LOCKED_READ_MS = 200;
/** From when a prefix is guarded until its keys are listed. Writes of such keys wait meanwhile, and must not run out of time. */
const LISTING_MS = 1_500;

export class TransactionStage {
  readonly source: TransactionSource;
  readonly draft: Draft;
  readonly listings: KeyListings;
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #members: readonly QueuedTransaction[];
  readonly #terms: StagingTerms;
  #held: ReadonlySet<Key> | undefined = undefined;
  #guard: { readonly prefix: Key; readonly listedByMs: number } | undefined = undefined;
  #sizeBytes = 0;
  #workMs = 0;
  #turnEndMs = TURN_MS;
  #hasFetched = false;

  /** `members`: at least one, all of one keyspace and level. */
  constructor({ requests, clock, lister }: StageHost, members: readonly QueuedTransaction[]) {
    const { valueBytesMax, scripts } = requests;
    const nowMs = requests.nowMs();
    this.#requests = requests;
    this.#clock = clock;
    this.#members = members;
    this.source = new TransactionSource(requests, requests.currentRoute(members[0].transaction.route), nowMs);
    this.draft = new Draft(this.source);
    this.listings = new KeyListings(new FetchedListings(lister, this.source), this.draft);
    this.#terms = { nowMs, valueBytesMax, scripts, listings: this.listings };
  }

  /** These keys are locked for the round, and that prefix is guarded. */
  hold(keys: readonly Key[], prefix: Key | undefined): void {
    this.#held = new Set(keys);
    if (prefix !== undefined) this.#guard = { prefix, listedByMs: this.#clock.monotonicMs() + LISTING_MS };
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

  async nextTurn(): Promise<void> {
    await pause(this.#clock, 0);
    this.source.noteWait();
    this.#turnEndMs = this.#workMs + TURN_MS;
  }

  /** After a split the same versions lie in other pages. */
  get isSplit(): boolean {
    const { route } = this.source;
    return this.#requests.currentRoute(route).keyspace.id !== route.keyspace.id;
  }

  partsOf(keys: readonly Key[]): Part[] {
    return partsOf(keys, this.draft, this.source.route, this.#held);
  }

  // --- With what is at hand ---

  /** Nothing but the step has changed until the view is applied. */
  run(step: Step): StagedView | Missing {
    const view = new StagedView(this.#terms, this.draft);
    const startMs = this.#clock.monotonicMs();
    try {
      step.reply = view.run((own) => step.transaction.run(own));
      step.keys = view.touchedKeys;
      return view;
    } catch (error) {
      if (!(error instanceof NotAtHand || error instanceof NotListed)) throw error;
      noteWanted(step, view, error);
      return error;
    } finally {
      this.#workMs += this.#clock.monotonicMs() - startMs;
    }
  }

  apply({ reply }: Step, view: StagedView): void {
    this.#sizeBytes += view.writtenBytes + valueBytesOf(reply);
    view.apply();
  }

  /** Undefined when it has run, and is applied; else what it lacks. */
  try(step: Step): Missing | undefined {
    const view = this.run(step);
    if (!(view instanceof StagedView)) return view;
    this.apply(step, view);
    return undefined;
  }

  // --- With what is not ---

  /**
   * Until it has run. False when something has changed that was read, it lists keys that are not guarded, or the time is over.
   * Rejects with `MinikeyError`.
   */
  async tryFetching(step: Step, first: Missing, deadlineMs: number): Promise<boolean> {
    let fetches = 0;
    for (let missing: Missing | undefined = first; missing !== undefined; missing = this.try(step)) {
      let isFetched: boolean;
      if (missing instanceof NotListed) isFetched = await this.#list(missing);
      else if (missing.page === undefined) isFetched = await this.#fetch(step, missing.key, fetches++);
      else isFetched = await this.source.fetchPage(missing.key, missing.page);
      this.source.noteWait();
      if (!isFetched || this.isSplit || this.#clock.monotonicMs() > deadlineMs) return false;
    }
    return true;
  }

  async #list({ prefix, obtain }: NotListed): Promise<boolean> {
    const guard = this.#guard;
    if (guard === undefined || !prefix.startsWith(guard.prefix)) return false;
    const limitMs = Math.max(0, guard.listedByMs - this.#clock.monotonicMs());
    const listing = obtain().then(() => true);
    if ((await within(this.#clock, limitMs, listing)) === undefined) throw notListedInTime();
    return true;
  }

  /** `fetches`: those for the same step before this one. */
  async #fetch(step: Step, key: Key, fetches: number): Promise<boolean> {
    const { transaction } = step;
    const run = (view: KeyValueView) => transaction.run(view);
    const lookout = { run, draft: this.draft, terms: this.#terms, fetches };
    if (transaction.findsKeys) step.keys = distinct([...step.keys, ...lookAhead(lookout, key)]);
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

function noteWanted(step: Step, view: StagedView, missing: Missing): void {
  const keys = [...step.keys, ...view.touchedKeys];
  if (missing instanceof NotAtHand) keys.push(missing.key);
  else step.listed = commonPrefix(step.listed, missing.prefix);
  step.keys = distinct(keys);
}

const notListedInTime = (): MinikeyError =>
  new MinikeyError(
    "OVERLOADED",
    `nothing is carried out: listing its keys takes more than ${LISTING_MS / 1_000} s, for which writes would wait`,
  );
