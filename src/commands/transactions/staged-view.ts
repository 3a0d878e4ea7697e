/**
 * A view on which any command can be carried out without anything being changed: it sees its own writes, and holds them
 * back. Whoever made it then applies all of them, or none.
 *
 * Below it is a partition, or a draft of changes to several (draft.ts). What a draft does not have at hand goes through every
 * command as an exception, to whoever runs it; once it is there, all begins anew. So what runs here must come to the same end
 * each time: it gets the same time, and sees nothing but the view.
 */
import type { Pages } from "../../collections/editable-tree.js";
import { isEmpty, type NodeBytes } from "../../collections/node.js";
import { buildRecord, itemsOfWhole } from "../../collections/record.js";
import { assert } from "../../core/assert.js";
import type { Bytes, Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { type CollectionType, isCollection, type ValueType } from "../../core/value-types.js";
import type { Work } from "../../core/work.js";
import type { Reply } from "../reply.js";
import type { Args, Collections, CommandSpec, Entry, KeyValueView } from "../types.js";

/** What a staged view reads from, and writes to in the end. */
export interface StagingBase
  extends Pick<KeyValueView, "get" | "set" | "setExpiry" | "delete" | "collections"> {
  /** Of the values that it has taken copies of so far; absent where it takes none. */
  readonly copiedBytes?: number;
}

export interface StagingTerms
  extends Pick<KeyValueView, "nowMs" | "valueBytesMax" | "scripts" | "scriptsMs"> {
  /** Absent above a partition, which does not know the keys of the others. */
  readonly listings?: Listings;
  /** Whoever runs commands here catches `TooLongForTurn`, and begins again in steps. */
  readonly mayBeginAgain?: boolean;
}

/** Answers the commands that list keys (key-listings.ts). */
export interface Listings {
  answer(view: StagedView, spec: CommandSpec, args: Args): Reply;
}

/**
 * What may be held back, in values: it waits in memory, and goes into the log in one piece. As much as one command may
 * bring, where values are longer. The same on every replica.
 */
const WRITTEN_BYTES_MAX = 64 * 1024 * 1024;

/** Writes get their version when a partition makes them. Until then they have one that nobody can have watched. */
export const NO_VERSION = -1;

/** Thrown through all commands, too. */
export class GivenUp extends Error {
  readonly reply: MinikeyError;

  constructor(reply: MinikeyError) {
    super("what runs on the view was given up");
    this.reply = reply;
  }
}

export class StagedView implements KeyValueView {
  readonly nowMs: number;
  readonly valueBytesMax: number;
  readonly scripts: KeyValueView["scripts"];
  readonly scriptsMs: number | undefined;
  readonly mayBeginAgain: boolean;
  events: KeyValueView["events"] = undefined;
  readonly #base: StagingBase;
  readonly #listings: Listings | undefined;
  #collections: Collections | undefined;
  /** By the pages that they are above. */
  #pages: Map<Pages, StagedPages> | undefined;
  /** What was done to keys, in its order. */
  readonly #steps: (() => void)[] = [];
  /** Of all keys that were read or written, as they are now; undefined for one that is not there. */
  readonly #entries = new Map<Key, Entry | undefined>();
  /** By key, the last record of a collection that was put, and which of the steps puts it. */
  #records: Map<Key, { readonly entry: Entry; readonly step: number }> | undefined;
  #writtenBytes = 0;

  constructor(terms: StagingTerms, base: StagingBase) {
    this.nowMs = terms.nowMs;
    this.scripts = terms.scripts;
    this.scriptsMs = terms.scriptsMs;
    this.valueBytesMax = terms.valueBytesMax;
    this.mayBeginAgain = terms.mayBeginAgain === true;
    this.#base = base;
    this.#listings = terms.listings;
  }

  /** The reply to `command`, which is carried out here. */
  run(command: (view: StagedView) => Reply): Reply {
    try {
      return command(this);
    } catch (error) {
      return this.#replyTo(error);
    }
  }

  /** The same, of a command in steps. */
  *running(steps: Work<Reply>): Work<Reply> {
    try {
      return yield* steps;
    } catch (error) {
      return this.#replyTo(error);
    }
  }

  #replyTo(error: unknown): Reply {
    if (!(error instanceof GivenUp)) throw error;
    this.#pages = undefined;
    this.#steps.length = 0;
    this.#writtenBytes = 0;
    return error.reply;
  }

  /** Ends what runs here, wherever it is: that is the reply, and nothing is written. */
  giveUp(reply: MinikeyError): never {
    throw new GivenUp(reply);
  }

  // --- What came of it ---

  /** All that were read or written. */
  get touchedKeys(): Key[] {
    return [...this.#entries.keys()];
  }

  get touchedCount(): number {
    return this.#entries.size;
  }

  hasTouched(key: Key): boolean {
    return this.#entries.has(key);
  }

  /** As what is below has it: also of earlier views. */
  get copiedBytes(): number {
    return this.#base.copiedBytes ?? 0;
  }

  /** About what is held back. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** The part of `apply` that nobody sees: no key leads to these pages yet. Nothing runs on the view afterwards. */
  passPagesOn(): void {
    this.#pages?.forEach((pages) => pages.passOn());
  }

  /** `run` is called among the writes, if these are made. */
  whenApplied(run: () => void): void {
    this.#steps.push(run);
  }

  /** Makes the writes in what is below, which has not changed meanwhile. */
  apply(): void {
    this.#pages?.forEach((pages) => pages.apply());
    for (const step of this.#steps) step();
  }

  // --- As commands see it ---

  get(key: Key): Entry | undefined {
    const known = this.#entries.get(key);
    if (known !== undefined || this.#entries.has(key)) return known;
    const entry = this.#base.get(key);
    this.#entries.set(key, entry);
    return entry;
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, type: ValueType, bytes: Bytes, start: number, end: number, expiresAtMs: number): number {
    if (isCollection(type)) {
      this.delete(key);
      const record = buildRecord(type, itemsOfWhole({ bytes, start, end }), this.#pagesOf(key));
      this.#putRecord(key, type, record, expiresAtMs);
    } else {
      this.#write(key, { type, bytes, start, end, expiresAtMs, version: NO_VERSION });
      this.#steps.push(() => this.#base.set(key, type, bytes, start, end, expiresAtMs));
    }
    return NO_VERSION;
  }

  setExpiry(key: Key, expiresAtMs: number): number {
    const entry = this.get(key);
    if (entry === undefined) return NO_VERSION;
    this.#write(key, { ...entry, expiresAtMs, version: NO_VERSION });
    this.#steps.push(() => this.#base.setExpiry(key, expiresAtMs));
    return NO_VERSION;
  }

  delete(key: Key): boolean {
    if (!this.has(key)) return false;
    this.#entries.set(key, undefined);
    this.#steps.push(() => this.#base.delete(key));
    return true;
  }

  #write(key: Key, entry: Entry): void {
    this.#count(entry.end - entry.start);
    this.#entries.set(key, entry);
  }

  /** So much more is held back, or less. */
  #count(sizeBytes: number): void {
    this.#writtenBytes += sizeBytes;
    const refusal = tooMuchToWrite(this.#writtenBytes, this.valueBytesMax);
    if (refusal !== undefined) this.giveUp(refusal);
  }

  /** The reply to a command about all keys. */
  list(spec: CommandSpec, args: Args): Reply {
    return this.#listings === undefined ? aboutAllKeys() : this.#listings.answer(this, spec, args);
  }

  // --- Collections ---

  get collections(): Collections {
    this.#collections ??= {
      pagesOf: (key) => this.#pagesOf(key),
      put: (key, type, record, expiresAtMs) => this.#putRecord(key, type, record, expiresAtMs),
      rename: (from, to, copy) => this.#rename(from, to, copy),
    };
    return this.#collections;
  }

  get #baseCollections(): Collections {
    const { collections } = this.#base;
    assert(collections !== undefined, "transactions are refused where there are no collections");
    return collections;
  }

  #pagesOf(key: Key): StagedPages {
    const below = this.#baseCollections.pagesOf(key);
    this.#pages ??= new Map();
    let pages = this.#pages.get(below);
    if (pages === undefined)
      this.#pages.set(below, (pages = new StagedPages(below, (sizeBytes) => this.#count(sizeBytes))));
    return pages;
  }

  #putRecord(key: Key, type: CollectionType, record: NodeBytes, expiresAtMs: number): void {
    // The record may be a node that grows.
    const { bytes, start, end } = record;
    const entry = { type, bytes, start, end, expiresAtMs, version: NO_VERSION };
    const put = () => this.#baseCollections.put(key, type, entry, expiresAtMs);
    if (isEmpty(record)) {
      this.#entries.set(key, undefined);
      this.#steps.push(put);
      return;
    }
    // A script may push to one list a hundred thousand times: only the last record is held back.
    const last = this.#records?.get(key);
    const isReplacing = last !== undefined && last.entry === this.#entries.get(key);
    if (isReplacing) this.#count(last.entry.start - last.entry.end);
    const step = isReplacing ? last.step : this.#steps.length;
    this.#write(key, entry);
    this.#steps[step] = put;
    (this.#records ??= new Map()).set(key, { entry, step });
  }

  #rename(from: Key, to: Key, copy: NodeBytes | undefined): void {
    const entry = this.get(from);
    if (entry === undefined) return;
    if (copy !== undefined && isCollection(entry.type)) {
      this.delete(from);
      this.delete(to);
      this.#putRecord(to, entry.type, copy, entry.expiresAtMs);
      return;
    }
    this.#entries.set(from, undefined);
    this.#write(to, { ...entry, version: NO_VERSION });
    this.#steps.push(() => this.#baseCollections.rename(from, to));
  }

  // --- What there is not ---

  /** Whoever gives the entries shows none whose time has come. */
  purge(): boolean {
    return false;
  }

  clear(): never {
    throw aboutAllKeys();
  }

  count(): never {
    throw aboutAllKeys();
  }

  keys(): never {
    throw aboutAllKeys();
  }
}

/** Pages that are held back. One that is replaced before the end is never written, and does not count. */
class StagedPages implements Pages {
  readonly expect: Pages["expect"];
  readonly #below: Pages;
  readonly #count: (sizeBytes: number) => void;
  readonly #written = new Map<number, NodeBytes>();
  readonly #dropped: number[] = [];
  readonly #droppedTrees: number[] = [];

  /** `count`: is told how much more is held back, or less. */
  constructor(below: Pages, count: (sizeBytes: number) => void) {
    this.expect = below.expect;
    this.#below = below;
    this.#count = count;
  }

  /** The same number on every replica: each carries out the same. */
  newPage(): number {
    return this.#below.newPage();
  }

  read(page: number): NodeBytes {
    return this.#written.get(page) ?? this.#below.read(page);
  }

  peek(page: number): NodeBytes {
    return this.#written.get(page) ?? this.#below.peek(page);
  }

  write(page: number, { bytes, start, end }: NodeBytes): void {
    this.#count(end - start);
    this.#written.set(page, { bytes, start, end });
  }

  drop(page: number): void {
    const own = this.#written.get(page);
    if (own === undefined) this.#dropped.push(page);
    else this.#count(own.start - own.end);
    this.#written.delete(page);
  }

  dropTree(page: number): void {
    this.#droppedTrees.push(page);
  }

  passOn(): void {
    for (const [page, node] of this.#written) this.#below.write(page, node);
    this.#written.clear();
  }

  apply(): void {
    this.passOn();
    for (const page of this.#dropped) this.#below.drop(page);
    for (const page of this.#droppedTrees) this.#below.dropTree(page);
  }
}

/** Why so much cannot be held back; undefined when it can. */
export function tooMuchToWrite(sizeBytes: number, valueBytesMax: number): MinikeyError | undefined {
  const bytesMax = Math.max(WRITTEN_BYTES_MAX, 2 * valueBytesMax);
  if (sizeBytes <= bytesMax) return undefined;
  return new MinikeyError(
    "VALUE_TOO_LARGE",
    `nothing is carried out: it would write more than ${bytesMax / 1024 / 1024} MiB at once`,
  );
}

const aboutAllKeys = (): MinikeyError =>
  new MinikeyError("UNSUPPORTED", "a transaction is about certain keys, not about all of a keyspace");
