/**
 * The commands about all keys inside a transaction: what the partitions list, with what the transaction has changed so far.
 * That nobody else makes or deletes such keys meanwhile is the source's affair (docs/adr/0042).
 */
import type { Key } from "../core/bytes.js";
import { MinikeyError } from "../core/errors.js";
import type { Draft } from "./draft.js";
import { Glob } from "./glob.js";
import { nextRandom } from "./random-key.js";
import { OK, type Reply } from "./reply.js";
import { parseScan, type ScanRequest } from "./scan.js";
import { keyReply } from "./spec.js";
import type { Listings, StagedView } from "./staged-view.js";
import type { Args, CommandSpec, Entry } from "./types.js";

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

/** So many keys are gone through in one turn of the event loop: to delete them, or to draw among them. */
const ALL_KEYS_MAX = 20_000;
/** Of the values that `FLUSHDB` reads to delete them. */
const FLUSHED_BYTES_MAX = 64 * 1024 * 1024;
/** Keys that the transaction has deleted may be drawn: after so many of those, all are listed. */
const DRAWS_IN_VAIN_MAX = 4;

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
        return this.#keys(view, args.key(1)).map(keyReply);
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
    if (this.#source.count() > ALL_KEYS_MAX) view.giveUp(tooMuchToFlush());
    let sizeBytes = 0;
    for (const key of this.#keys(view, "*")) {
      const { start, end } = view.get(key) ?? { start: 0, end: 0 };
      sizeBytes += end - start;
      if (sizeBytes > FLUSHED_BYTES_MAX) view.giveUp(tooMuchToFlush());
      view.delete(key);
    }
    return OK;
  }

  /** Among very many keys, those that the transaction has made have no chance. */
  #randomKey(view: StagedView): Reply {
    const isShown = (key: Key): boolean => this.#leftOf(view, [key], isThere).length > 0;
    for (let i = 0; i < DRAWS_IN_VAIN_MAX && this.#source.count() > ALL_KEYS_MAX; i += 1) {
      const key = this.#source.draw(this.#nextDraw(view));
      if (key !== undefined && isShown(key)) return keyReply(key);
    }
    const keys = this.#source.keys("*").concat([...this.#draft.writtenKeys], view.touchedKeys);
    const first = scrambled(view.nowMs, this.#nextDraw(view));
    for (let i = 0; i < keys.length; i += 1) {
      const key = keys[(first + i) % keys.length];
      if (isShown(key)) return keyReply(key);
    }
    return null;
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
    `nothing is carried out: FLUSHDB inside a transaction or script removes ${ALL_KEYS_MAX} keys and ` +
      `${FLUSHED_BYTES_MAX / 1024 / 1024} MiB of texts at most`,
  );
