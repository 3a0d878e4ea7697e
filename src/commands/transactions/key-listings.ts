/**
 * The commands about all keys inside a transaction: what the partitions list, with what the transaction has changed so far.
 * That nobody else makes or deletes such keys meanwhile is the source's affair (docs/adr/0042).
 */
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { Glob, patternArg } from "../glob/glob.js";
import { nextRandom } from "../listing/random-key.js";
import { parseScan, type ScanRequest } from "../listing/scan.js";
import { OK, type Reply } from "../reply.js";
import { keyReply } from "../spec.js";
import type { Args, CommandSpec, Entry } from "../types.js";
import type { Draft } from "./draft.js";
import { type Listings, NO_VERSION, type StagedView } from "./staged-view.js";

export interface ScanPage {
  /** 0 behind the last page. */
  readonly cursor: number;
  readonly keys: readonly Key[];
}

/** The keyspace without the draft. Each may throw when its answer is not at hand, and else gives the same each time. */
export interface ListingSource {
  keys(pattern: Key): readonly Key[];
  page(request: ScanRequest): ScanPage;
  count(): number;
  /** The n-th key that is drawn at random, from 0; undefined when there are none. */
  draw(n: number): Key | undefined;
  /** Whether the key's entry has been read, or that there is none. */
  hasRead(key: Key): boolean;
}

type Filter = (entry: Entry | undefined) => boolean;

const isThere: Filter = (entry) => entry !== undefined;

/** `FLUSHDB` deletes them one by one, in one turn of the event loop. */
const FLUSHED_KEYS_MAX = 20_000;
/** Of the values that `FLUSHDB` reads to delete them. */
const FLUSHED_BYTES_MAX = 64 * 1024 * 1024;
/** So many draws of a round are asked of the partitions. Later ones choose from a list of all keys, if that is no longer. */
const FETCHED_DRAWS = 15;
const LISTED_KEYS_MAX = 20_000;
/** Keys that the transaction has deleted or written may be drawn in vain. After so many, those are listed that are left, however many. */
const DRAWS_IN_VAIN_MAX = 8;

export class KeyListings implements Listings {
  readonly #source: ListingSource;
  readonly #draft: Draft;
  /** Shown without a look at their entries. */
  #trusted: Set<Key> | undefined;
  /** Keys drawn by the views that were applied, and up to now by each other view: a run that begins anew draws the same. */
  #draws = 0;
  #drawsOf: WeakMap<StagedView, number> | undefined;

  constructor(source: ListingSource, draft: Draft) {
    this.#source = source;
    this.#draft = draft;
  }

  answer(view: StagedView, { name }: CommandSpec, args: Args): Reply {
    switch (name) {
      case "KEYS":
        return this.#keys(view, patternArg(args, 1)).map(keyReply);
      case "SCAN":
        return this.#scan(view, parseScan(args));
      case "RANDOMKEY":
        return this.#randomKey(view);
      case "FLUSHDB":
        return this.#flush(view);
      default:
        return this.#count(view);
    }
  }

  /** Whether one of these was shown, and then found absent: it has expired in between, or the replica here lags. */
  isContradictedBy(keys: readonly Key[]): boolean {
    const trusted = this.#trusted;
    return trusted !== undefined && keys.some((key) => trusted.has(key) && this.#draft.versionOf(key) === 0);
  }

  #keys(view: StagedView, pattern: Key): Key[] {
    const left = this.#leftOf(view, this.#source.keys(pattern), isThere);
    const made = this.#made(view, pattern, isThere);
    return made.length === 0 ? left : [...new Set([...left, ...made])];
  }

  #flush(view: StagedView): Reply {
    if (this.#source.count() > FLUSHED_KEYS_MAX) view.giveUp(tooMuchToFlush());
    let sizeBytes = 0;
    for (const key of this.#keys(view, "*")) {
      const { start, end } = view.get(key) ?? { start: 0, end: 0 };
      sizeBytes += end - start;
      if (sizeBytes > FLUSHED_BYTES_MAX) view.giveUp(tooMuchToFlush());
      view.delete(key);
    }
    return OK;
  }

  #randomKey(view: StagedView): Reply {
    // Whether these were there before is not asked: each would have to be fetched.
    const written = [...this.#touched(view)].filter((key) => view.get(key)?.version === NO_VERSION);
    for (let i = 0; i < DRAWS_IN_VAIN_MAX; i += 1) {
      const draw = this.#nextDraw(view);
      const place = scrambled(view.nowMs, draw) % Math.max(1, written.length + this.#source.count());
      if (place < written.length) return keyReply(written[place]);
      const key = this.#sourceKey(draw, place - written.length);
      if (key === undefined) break;
      if (!written.includes(key) && this.#leftOf(view, [key], isThere).length > 0) return keyReply(key);
    }
    const left = this.#keys(view, "*");
    return left.length === 0
      ? null
      : keyReply(left[scrambled(view.nowMs, this.#nextDraw(view)) % left.length]);
  }

  /** Undefined when there are none. `place`: a random one among them. */
  #sourceKey(draw: number, place: number): Key | undefined {
    const isFetched = draw < FETCHED_DRAWS || this.#source.count() > LISTED_KEYS_MAX;
    return isFetched ? this.#source.draw(draw) : this.#source.keys("*").at(place);
  }

  #nextDraw(view: StagedView): number {
    const drawsOf = (this.#drawsOf ??= new WeakMap());
    const draw = drawsOf.get(view) ?? this.#draws;
    drawsOf.set(view, draw + 1);
    view.whenApplied(() => {
      this.#draws = draw + 1;
    });
    return draw;
  }

  /** Keys that the transaction has made come with the last page. */
  #scan(view: StagedView, request: ScanRequest): Reply {
    const type = request.type.toLowerCase();
    const fits: Filter = type === "" ? isThere : (entry) => entry?.type === type;
    const { cursor, keys } = this.#source.page(request);
    const made = cursor === 0 ? this.#made(view, request.pattern, fits) : [];
    return [`${cursor}`, [...this.#leftOf(view, keys, fits), ...made].map(keyReply)];
  }

  #count(view: StagedView): number {
    let count = this.#source.count();
    for (const key of this.#touched(view)) {
      count += Number(view.has(key)) - Number(isThere(this.#draft.original(key)));
    }
    return count;
  }

  /** Those of the listed keys that still fit. Only entries that are at hand anyway are looked at. */
  #leftOf(view: StagedView, listed: readonly Key[], fits: Filter): Key[] {
    const trusted = (this.#trusted ??= new Set());
    return listed.filter((key) => {
      const isAtHand = view.hasTouched(key) || this.#draft.isWritten(key) || this.#source.hasRead(key);
      if (!isAtHand) trusted.add(key);
      return !isAtHand || fits(view.get(key));
    });
  }

  /** Keys that fit now, and did not before. */
  #made(view: StagedView, pattern: Key, fits: Filter): Key[] {
    const glob = new Glob(pattern);
    return [...this.#touched(view)].filter(
      (key) => glob.matches(key) && fits(view.get(key)) && !fits(this.#draft.original(key)),
    );
  }

  /** All that may differ from the source's. */
  #touched(view: StagedView): ReadonlySet<Key> {
    return new Set([...this.#draft.writtenKeys, ...view.touchedKeys]);
  }
}

/** A number below 2^32 that looks random, and is the same for the same two. */
function scrambled(a: number, b: number): number {
  const mixed = Math.imul(nextRandom(a) + b, 0x9e37_79b1);
  return nextRandom(mixed ^ (mixed >>> 15));
}

const tooMuchToFlush = (): MinikeyError =>
  new MinikeyError(
    "VALUE_TOO_LARGE",
    `nothing is carried out: FLUSHDB inside a transaction or script removes ${FLUSHED_KEYS_MAX} keys and ` +
      `${FLUSHED_BYTES_MAX / 1024 / 1024} MiB of texts at most`,
  );
