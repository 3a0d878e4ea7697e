/**
 * The keys that a script seems to want beyond the one that is missing, so that they are fetched together: one by one, each
 * would cost a round trip, and a run of all before it. Nothing that it does here counts.
 *
 * Missing keys count as absent. But a script that goes through an index uses what it reads, and ends at the first that is not
 * there. When that has happened a few times, each counts as the last entry that was at hand: for ever more keys, as the script
 * may as well be looking for one that is free.
 */
import { hasPages } from "../../../collections/record.js";
import type { Reply } from "../../../commands/reply.js";
import { TooLongForTurn } from "../../../commands/script-runner.js";
import { type Draft, NotAtHand } from "../../../commands/transactions/draft.js";
import {
  StagedView,
  type StagingBase,
  type StagingTerms,
} from "../../../commands/transactions/staged-view.js";
import { NOT_WRITTEN } from "../../../commands/transactions/thrown-away.js";
import type { Entry } from "../../../commands/types.js";
import type { Key } from "../../../core/bytes.js";
import { isCollection } from "../../../core/value-types.js";
import type { Work } from "../../../core/work.js";
import { NotListed } from "./fetched-listings.js";

/** Read for a transaction that may not want them after all. */
const KEYS_AHEAD_MAX = 10_000;
const STAND_INS_FROM = 3;
/** Behind a stand-in, without another key that is missing: it may lead a script that follows links in a circle. */
const READS_IN_VAIN_MAX = 256;
/** Of a slow script: on keys that seem absent it may never end. */
const STEPS_MAX = 2_000;

/** Counts also the reads that it answers by itself. */
class CountingView extends StagedView {
  readsLeft = Number.POSITIVE_INFINITY;

  override get(key: Key): Entry | undefined {
    this.readsLeft -= 1;
    if (this.readsLeft < 0) throw new NotAtHand(key);
    return super.get(key);
  }
}

export interface Lookout {
  /** Of the transaction, on that view. */
  readonly steps: (view: StagedView) => Work<Reply>;
  readonly draft: Draft;
  readonly terms: StagingTerms;
  /** Times that keys were fetched for this run of the transaction. */
  readonly fetches: number;
}

export function* lookAhead(lookout: Lookout, first: Key): Work<Key[]> {
  const { fetches } = lookout;
  const keys = yield* missingKeys(lookout, first, KEYS_AHEAD_MAX, false);
  if (keys.length > 1 || fetches < STAND_INS_FROM) return keys;
  return yield* missingKeys(lookout, first, Math.min(4 ** fetches, KEYS_AHEAD_MAX), true);
}

function* missingKeys(
  { steps, draft, terms }: Lookout,
  first: Key,
  countMax: number,
  hasStandIns: boolean,
): Work<Key[]> {
  const missing = new Set([first]);
  let standIn: Entry | undefined;
  const get: StagingBase["get"] = (key) => {
    try {
      const entry = draft.get(key);
      if (hasStandIns && entry !== undefined && isWhole(entry)) standIn = entry;
      return entry;
    } catch (error) {
      if (!(error instanceof NotAtHand) || missing.size === countMax) throw error;
      missing.add(key);
      if (standIn !== undefined) view.readsLeft = READS_IN_VAIN_MAX;
      return standIn;
    }
  };
  const view = new CountingView(terms, { get, collections: draft.collections, ...NOT_WRITTEN });
  try {
    const running = view.running(steps(view));
    for (let left = STEPS_MAX; left > 0 && running.next().done !== true; left -= 1) yield;
  } catch (error) {
    if (!(error instanceof NotAtHand || error instanceof NotListed || error instanceof TooLongForTurn))
      throw error;
  }
  return [...missing];
}

/** Pages belong to their key. */
const isWhole = (entry: Entry): boolean => !isCollection(entry.type) || !hasPages(entry);
