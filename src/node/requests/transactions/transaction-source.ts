/**
 * What the transactions of one round read: entries that were fetched, and beyond these what this node's replicas have now.
 *
 * A replica may lag, and entries may be of different moments. So nothing that was read here counts before its version has been
 * compared: by the partition when it votes, or by a read where nothing is written.
 *
 * Pages never change and no number is used twice in a partition. So any replica's page is right, however far that has come.
 */
import { copyOfSpan, type NodeBytes } from "../../../collections/node.js";
import { childPages, rootsOf } from "../../../collections/record.js";
import { malformedAnswer } from "../../../commands/errors.js";
import { type Reply, Slice } from "../../../commands/reply.js";
import { type DraftSource, NotAtHand } from "../../../commands/transactions/draft.js";
import { type Entry, makeArgs } from "../../../commands/types.js";
import { type Key, pooledCopy } from "../../../core/bytes.js";
import { MinikeyError } from "../../../core/errors.js";
import type { GroupId } from "../../../core/ids.js";
import { isCollection } from "../../../core/value-types.js";
import type { Route } from "../../cluster/router.js";
import type { PageCopies } from "../../partition/page-copies.js";
import { KV_PAGES } from "../../partition/pages-command.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import { retainReply } from "../../partition/retain-reply.js";
import { MOVED } from "../moved-commands.js";
import { groupOfKey } from "../reads/local-reads.js";
import type { Entries, KnownEntries } from "../reads/snapshot-reads.js";
import type { Requests } from "../requests.js";

export type SourceHost = Pick<Requests, "replica" | "isServed" | "read">;

/** What was read of one collection. */
interface Read {
  readonly record: NodeBytes;
  readonly pages: Map<number, NodeBytes>;
  /** Fetched, and not read yet. */
  readonly unused: Set<number>;
  /** Times that pages were fetched. */
  fetches: number;
}

/** Fetches of a single page: enough for some ways from the root to a leaf. Each later one brings four times as many. */
const SINGLE_FETCHES = 4;
const FETCHED_PAGES_MAX = 8192;
/**
 * A run begins anew after each fetch. So after this many, each fetched page that is read earns the *credit* for some more, also of
 * the next collections. For that at most twice as many pages are fetched in vain as are needed.
 */
const FETCHES_WITHOUT_CREDIT = 16;
const CREDIT_A_PAGE = 3;
const COLLECTIONS_AHEAD_MAX = 32;

export class TransactionSource implements DraftSource {
  readonly route: Route;
  readonly nowMs: number;
  /** Of the values and pages that it holds. */
  sizeBytes = 0;
  readonly #host: SourceHost;
  readonly #fetched = new Map<Key, Entry | undefined>();
  readonly #collections = new Map<Key, Read>();
  /** Found to have a leader since anything was last waited for. */
  readonly #served = new Set<GroupId>();
  readonly #kept = new Map<GroupId, PageCopies>();
  /** Of pages, from all collections. */
  #fetches = 0;
  #credit = 0;

  /** `route`: in the keyspace's present partitions. */
  constructor(host: SourceHost, route: Route, nowMs: number) {
    this.#host = host;
    this.route = route;
    this.nowMs = nowMs;
  }

  /** What was fetched for these keys. */
  add(keys: Iterable<Key>, entries: Entries): void {
    for (const key of keys) this.#keep(key, entries.get(key));
  }

  #keep(key: Key, entry: Entry | undefined): void {
    this.#fetched.set(key, entry);
    if (entry !== undefined) this.sizeBytes += entry.end - entry.start;
  }

  /** All that was read. */
  get entries(): KnownEntries {
    return this.#fetched;
  }

  /** Something was waited for: a partition may have lost its leader meanwhile. */
  noteWait(): void {
    this.#served.clear();
  }

  /** Whether the key was read already: it stays as it was then. */
  has(key: Key): boolean {
    return this.#fetched.has(key);
  }

  entry(key: Key): Entry | undefined {
    return this.#fetched.has(key) ? this.#fetched.get(key) : this.#localEntry(key);
  }

  #localEntry(key: Key): Entry | undefined {
    const group = groupOfKey(key, this.route);
    const machine = this.#machineOf(group);
    // Without a leader a read is refused for certain, where a commit would leave the outcome unknown.
    const isUsable = machine?.transactions.holderOf(key) === undefined && this.#isServed(group);
    if (machine === undefined || !isUsable) throw new NotAtHand(key);
    const entry = machine.viewAt(this.nowMs).borrow(key);
    const own = entry && ownEntry(entry);
    this.#keep(key, own);
    return own;
  }

  #isServed(group: GroupId): boolean {
    if (this.#served.has(group)) return true;
    const isServed = this.#host.isServed(group);
    if (isServed) this.#served.add(group);
    return isServed;
  }

  /** That of the key's partition on this node, if there is one that can be read. */
  machineWith(key: Key): PartitionMachine | undefined {
    return this.#machineOf(groupOfKey(key, this.route));
  }

  #machineOf(group: GroupId): PartitionMachine | undefined {
    return this.#host.replica(group)?.readable;
  }

  /** Until `letGoOfPages`, the pages that the replicas here have, or get, can be read, whatever is written. */
  keepPages(keys: readonly Key[]): void {
    for (const group of keys.map((key) => groupOfKey(key, this.route))) {
      const copies = this.#kept.has(group) ? undefined : this.#machineOf(group)?.view.pages.copyWhatGoes();
      if (copies !== undefined) this.#kept.set(group, copies);
    }
  }

  /** As `keepPages`, once the keys are read: later pages are of no use. */
  keepPagesOfNow(keys: readonly Key[]): void {
    this.keepPages(keys);
    for (const copies of this.#kept.values()) copies.limitToPresent();
  }

  letGoOfPages(): void {
    for (const copies of this.#kept.values()) copies.close();
    this.#kept.clear();
  }

  page(key: Key, page: number): NodeBytes {
    const { pages, unused } = this.#readOf(key);
    if (unused.size > 0 && unused.delete(page)) this.#credit += CREDIT_A_PAGE;
    const known = pages.get(page);
    if (known !== undefined) return known;
    const group = groupOfKey(key, this.route);
    const node = this.#machineOf(group)?.view.pages.find(page) ?? this.#kept.get(group)?.pages.get(page);
    if (node === undefined) throw new NotAtHand(key, page);
    const own = copyOfSpan(node);
    pages.set(page, own);
    this.sizeBytes += own.end;
    return own;
  }

  #readOf(key: Key): Read {
    let read = this.#collections.get(key);
    if (read !== undefined) return read;
    const record = this.#fetched.get(key);
    if (record === undefined) throw malformedAnswer();
    read = { record, pages: new Map(), unused: new Set(), fetches: 0 };
    this.#collections.set(key, read);
    return read;
  }

  /**
   * Fetches a page that was not at hand, and others with it when its collection, or one after the other of `keys`, seems to be read
   * through. False when it is gone: the collection has changed. Rejects with `MinikeyError`.
   */
  async fetchPage(key: Key, page: number, keys: readonly Key[]): Promise<boolean> {
    const read = this.#readOf(key);
    read.fetches += 1;
    this.#fetches += 1;
    const count = Math.min(4 ** Math.max(0, read.fetches - SINGLE_FETCHES), FETCHED_PAGES_MAX);
    const credit = this.#fetches > FETCHES_WITHOUT_CREDIT ? Math.min(this.#credit, FETCHED_PAGES_MAX) : 0;
    const wanted = lackingPages(read, Math.max(count, credit), page);
    const ahead = this.#lackingBehind(key, keys, credit - wanted.length);
    const fetches = [[key, wanted] as const, ...ahead].map((part) => this.#fetchPages(...part));
    const [isFetched] = await Promise.all(fetches);
    return isFetched;
  }

  /** Of the collections behind that key which have no replica here: so many pages in all. */
  #lackingBehind(key: Key, keys: readonly Key[], count: number): (readonly [Key, number[]])[] {
    const lacking: (readonly [Key, number[]])[] = [];
    let left = count;
    for (const next of left > 0 ? keys.slice(keys.indexOf(key) + 1) : []) {
      const entry = this.#fetched.get(next);
      if (entry === undefined || !isCollection(entry.type) || this.machineWith(next) !== undefined) continue;
      const pages = lackingPages(this.#readOf(next), left);
      if (pages.length > 0) lacking.push([next, pages]);
      left -= pages.length;
      if (left === 0 || lacking.length === COLLECTIONS_AHEAD_MAX) break;
    }
    return lacking;
  }

  async #fetchPages(key: Key, wanted: readonly number[]): Promise<boolean> {
    const read = this.#readOf(key);
    const reply = await new Promise<Reply>((resolve) => {
      const args = makeArgs([KV_PAGES.name, ...wanted.map(String)]);
      const sink = { onReply: (answer: Reply) => resolve(retainReply(answer)) };
      this.#host.read(groupOfKey(key, this.route), KV_PAGES, args, "linearizable", sink, undefined);
    });
    if (reply === MOVED) return false;
    if (reply instanceof MinikeyError) throw reply;
    if (!Array.isArray(reply) || reply.length === 0) throw malformedAnswer();
    for (const [i, node] of (reply as readonly Reply[]).entries()) {
      if (!(node instanceof Slice)) continue;
      read.pages.set(wanted[i], node);
      read.unused.add(wanted[i]);
      this.#credit -= 1;
      this.sizeBytes += node.end - node.start;
    }
    // The others may never be needed.
    return read.pages.has(wanted[0]);
  }
}

/** Those that are known of and not at hand, `count` at most. `first`: one of them. */
function lackingPages({ record, pages }: Read, count: number, first?: number): number[] {
  const wanted = first === undefined ? [] : [first];
  for (const node of [...rootsOf(record), ...pages.values()]) {
    for (const child of childPages(node)) {
      if (wanted.length === count) return wanted;
      if (child !== first && !pages.has(child)) wanted.push(child);
    }
  }
  return wanted;
}

function ownEntry({ type, bytes, start, end, expiresAtMs, version }: Entry): Entry {
  return { type, bytes: pooledCopy(bytes, start, end), start: 0, end: end - start, expiresAtMs, version };
}
