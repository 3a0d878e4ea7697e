/**
 * The listings of keys that the transactions of one round have asked for. They are fetched while the round guards their
 * prefix, so each stays true until its commit (docs/adr/0042).
 */
import { malformedAnswer } from "../../../commands/errors.js";
import { Glob } from "../../../commands/glob/glob.js";
import type { ScanRequest } from "../../../commands/listing/scan.js";
import { LongList, type Reply, Slice } from "../../../commands/reply.js";
import type { ListingSource, ScanPage } from "../../../commands/transactions/key-listings.js";
import type { Key } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import { listOf } from "../../../core/lists.js";
import type { Route } from "../../cluster/router.js";
import type { TransactionSource } from "./transaction-source.js";

export interface KeyLister {
  /** Carries out a command about all keys, linearizably. Errors are replies. */
  list(words: readonly Key[], route: Route): Promise<Reply>;
  /** Until all partitions have answered, and the transactions are over that hold such keys now. Rejects with `MinikeyError`. */
  untilListable(prefix: Key, route: Route): Promise<void>;
  /** With which `SCAN` goes on behind that key. */
  cursorBehind(key: Key, route: Route): number;
}

/** As `NotAtHand`, of a listing. */
export class NotListed extends Error {
  /** Of all keys that it may have. */
  readonly prefix: Key;
  /** Rejects with `MinikeyError`. */
  readonly obtain: () => Promise<void>;

  constructor(pattern: Key, obtain: () => Promise<void>) {
    super("the keys that are listed are not at hand");
    this.prefix = new Glob(pattern).prefix;
    this.obtain = obtain;
  }
}

/** A scan that goes on fetches so many times more with each step: after each the transaction runs again from its start. */
const SCAN_GROWTH = 8;
const DRAWS_AT_ONCE_MAX = 256;

/** Where a page begins in what one `SCAN` has fetched. */
interface Place {
  readonly fetched: ScanPage;
  readonly from: number;
}

export class FetchedListings implements ListingSource {
  readonly #lister: KeyLister;
  readonly #entries: TransactionSource;
  /** By pattern. */
  readonly #keys = new Map<Key, readonly Key[]>();
  readonly #places = new Map<string, Place>();
  /** Of the pages at which a scan would have to be fetched on: how many keys to look at. */
  readonly #nextCounts = new Map<string, number>();
  #count: number | undefined;
  readonly #drawn: (Key | undefined)[] = [];

  constructor(lister: KeyLister, entries: TransactionSource) {
    this.#lister = lister;
    this.#entries = entries;
  }

  hasRead(key: Key): boolean {
    return this.#entries.has(key);
  }

  keys(pattern: Key): readonly Key[] {
    const keys = this.#keys.get(pattern);
    if (keys !== undefined) return keys;
    throw new NotListed(pattern, async () => {
      this.#keys.set(pattern, keysIn(await this.#ask("KEYS", pattern)));
    });
  }

  count(): number {
    if (this.#count !== undefined) return this.#count;
    throw new NotListed("*", async () => {
      const count = await this.#ask("DBSIZE");
      if (typeof count !== "number") throw malformedAnswer();
      this.#count = count;
    });
  }

  /** Each fetch draws as many as all before it, up to a bound. */
  draw(n: number): Key | undefined {
    if (n < this.#drawn.length) return this.#drawn[n];
    throw new NotListed("*", async () => {
      const count = Math.min(2 * n + 1 - this.#drawn.length, DRAWS_AT_ONCE_MAX);
      const replies = await Promise.all(listOf(count, () => this.#ask("RANDOMKEY")));
      for (const reply of replies) this.#drawn.push(reply === null ? undefined : keyIn(reply));
    });
  }

  /** Of no more keys than were asked for, however many were fetched: scripts pass them to `unpack`, which has a limit. */
  page(request: ScanRequest): ScanPage {
    const place = this.#places.get(nameOf(request));
    if (place === undefined) throw new NotListed(request.pattern, () => this.#fetchPages(request));
    const { fetched, from } = place;
    const to = from + request.count;
    const keys = fetched.keys.slice(from, to);
    if (to >= fetched.keys.length) return { cursor: fetched.cursor, keys };
    const cursor = this.#lister.cursorBehind(fetched.keys[to - 1], this.#entries.route);
    this.#places.set(nameOf({ ...request, cursor }), { fetched, from: to });
    return { cursor, keys };
  }

  async #fetchPages(request: ScanRequest): Promise<void> {
    const { cursor, pattern, type } = request;
    const count = this.#nextCounts.get(nameOf(request)) ?? request.count;
    const ofType = type === "" ? [] : ["TYPE", type];
    const reply = await this.#ask("SCAN", `${cursor}`, "MATCH", pattern, "COUNT", `${count}`, ...ofType);
    if (!Array.isArray(reply)) throw malformedAnswer();
    const [next, keys] = reply as readonly Reply[];
    const fetched = { cursor: Number(next), keys: keysIn(keys) };
    this.#places.set(nameOf(request), { fetched, from: 0 });
    const nextCount = Math.min(SCAN_GROWTH * count, Number.MAX_SAFE_INTEGER);
    this.#nextCounts.set(nameOf({ ...request, cursor: fetched.cursor }), nextCount);
  }

  async #ask(...words: readonly Key[]): Promise<Reply> {
    const reply = await this.#lister.list(words, this.#entries.route);
    if (reply instanceof MinikeyError) throw reply;
    return reply;
  }
}

const nameOf = ({ cursor, count, type, pattern }: ScanRequest): string =>
  `${cursor} ${count} ${type.length} ${type}${pattern}`;

function keysIn(reply: Reply): Key[] {
  const items = reply instanceof LongList ? reply.toArray() : reply;
  if (!Array.isArray(items)) throw malformedAnswer();
  return (items as readonly Reply[]).map(keyIn);
}

function keyIn(reply: Reply): Key {
  if (!(reply instanceof Slice)) throw malformedAnswer();
  return reply.bytes.latin1Slice(reply.start, reply.end);
}
