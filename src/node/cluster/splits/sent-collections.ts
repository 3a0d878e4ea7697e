/**
 * The large collections of a partition as its leader has last sent them in a split (docs/adr/0024), so that it can send edits
 * when they change: a whole one takes seconds, and after the takeover clients wait for it.
 *
 * Only in that leader's memory, and bounded. A collection is sent whole when it is not remembered, when a page of the earlier
 * version is gone, and when most of it has changed.
 */
import { ByteWriter } from "../../../codec/byte-writer.js";
import { type EarlierVersion, type Edit, findEdits } from "../../../collections/edits.js";
import { itemTree } from "../../../collections/record.js";
import type { PageReader } from "../../../collections/tree.js";
import type { Entry } from "../../../commands/types.js";
import type { Bytes, Key } from "../../../core/bytes.js";
import { type CollectionType, isCollection } from "../../../core/value-types.js";
import { withOwnBytes } from "../../partition/before-images.js";
import { writeCopiedEdits } from "../../partition/copied-edits.js";
import { estimatePagedBytes } from "../../partition/copied-records.js";
import type { PageCopies } from "../../partition/page-copies.js";
import { type CopiedKey, STEP_BYTES } from "../../partition/split-commands.js";
import type { StorePages } from "../../partition/store-pages.js";

/** A smaller one is sent whole in no time. */
const REMEMBERED_BYTES_MIN = 8 * 1024;
/** A record has a kilobyte or two. Those go first that have not changed for the longest. */
const REMEMBERED_MAX = 4_096;
/** Edits found and pages read for one message: some milliseconds' work on either side. */
const WORK_A_MESSAGE = 1_024;

interface Sent extends EarlierVersion {
  readonly record: Entry;
  readonly type: CollectionType;
}

/** A collection of a step that the new partition has an earlier version of. */
export interface EditedKey {
  readonly key: Key;
  readonly was: Sent;
  readonly is: Sent;
}

/** The keys of one step, by how they are sent. */
export interface SortedStep {
  readonly whole: readonly CopiedKey[];
  readonly edited: readonly EditedKey[];
  /** The new partitions have all of them. `hasAllChanges`: the step has left no changed key for a later one. */
  onTaken(hasAllChanges: boolean): void;
}

class PageGone extends Error {}

export class SentCollections {
  readonly #pages: StorePages;
  readonly #sent = new Map<Key, Sent>();
  /** The pages that have gone since some of the last steps, the oldest first. */
  readonly #copies: PageCopies[] = [];

  constructor(pages: StorePages) {
    this.#pages = pages;
  }

  /** In the turn in which the keys were read. They are forgotten until `onTaken`: nobody knows what a failed step leaves. */
  beginStep(keys: readonly CopiedKey[]): SortedStep {
    const whole: CopiedKey[] = [];
    const edited: EditedKey[] = [];
    const large = new Map<Key, Sent>();
    for (const { key, entry } of keys) {
      // It has changed, and has its turn among the keys in order, too.
      if (large.has(key)) continue;
      const [was, is] = [this.#sent.get(key), this.#toRemember(entry)];
      this.#sent.delete(key);
      if (is !== undefined) large.set(key, is);
      if (is !== undefined && was?.type === is.type) edited.push({ key, was, is });
      else whole.push({ key, entry });
    }
    // The oldest stay for keys that have waited long for their turn, the latest for those of the last step.
    for (const copies of this.#copies.splice(1, this.#copies.length - 2)) copies.close();
    if (large.size + this.#sent.size > 0) this.#copyWhatGoes();
    return { whole, edited, onTaken: (hasAllChanges) => this.#remember(large, hasAllChanges) };
  }

  /** What one `SPLIT.EDIT` after another is to carry. `onWhole`: that key has to be sent whole after all. */
  *encodeEdits(keys: readonly EditedKey[], onWhole: (key: CopiedKey) => void): IterableIterator<Bytes> {
    const message = { writer: new ByteWriter(1024), work: 0 };
    for (const one of keys) {
      try {
        if (yield* this.#encodeKey(one, message)) continue;
      } catch (error) {
        if (!(error instanceof PageGone)) throw error;
      }
      onWhole({ key: one.key, entry: one.is.record });
    }
    if (message.writer.length > 0) yield message.writer.toBytes();
  }

  /** Whether a change of it would be sent as edits, as far as can be told. */
  has(key: Key): boolean {
    return this.#sent.has(key);
  }

  /** For each further one, another is forgotten. */
  get isFull(): boolean {
    return this.#sent.size >= REMEMBERED_MAX;
  }

  /** The new partitions have none of them any more, or this replica does not copy any more. */
  clear(): void {
    this.#sent.clear();
    for (const copies of this.#copies.splice(0)) copies.close();
  }

  /** False when it turns out that the whole is less work. */
  *#encodeKey(
    { key, was, is }: EditedKey,
    message: { readonly writer: ByteWriter; work: number },
  ): Generator<Bytes, boolean> {
    const { writer } = message;
    const { type, record } = is;
    const part = { key, type, from: was.record.version, expiresAtMs: record.expiresAtMs };
    const pages: PageReader = { read: (page) => this.#read(page) };
    let editsLeft = itemTree(type, record, pages).size / 2;
    let edits: Edit[] = [];
    let sizeBytes = 0;
    for (const edit of findEdits(type, was, record, pages)) {
      if (message.work >= WORK_A_MESSAGE || writer.length + sizeBytes >= STEP_BYTES) {
        writeCopiedEdits(writer, { ...part, version: part.from, edits });
        yield writer.toBytes();
        writer.clear();
        [edits, sizeBytes, message.work] = [[], 0, 0];
      }
      message.work += 1;
      if (edit === undefined) continue;
      editsLeft -= 1;
      if (editsLeft < 0) return false;
      edits.push(edit);
      sizeBytes += bytesOf(edit);
    }
    writeCopiedEdits(writer, { ...part, version: record.version, edits });
    return true;
  }

  #read(page: number): ReturnType<PageReader["read"]> {
    let node = this.#pages.findKept(page);
    for (const { pages } of this.#copies) node ??= pages.get(page);
    if (node === undefined) throw new PageGone();
    return node;
  }

  #toRemember(entry: Entry | undefined): Sent | undefined {
    if (entry === undefined || !isCollection(entry.type)) return undefined;
    if (estimatePagedBytes(entry, this.#pages) < REMEMBERED_BYTES_MIN) return undefined;
    return { type: entry.type, record: withOwnBytes(entry), pagesMade: this.#pages.made };
  }

  #copyWhatGoes(): void {
    const copies = this.#pages.copyWhatGoes();
    copies.limitToPresent();
    this.#copies.push(copies);
  }

  #remember(large: ReadonlyMap<Key, Sent>, hasAllChanges: boolean): void {
    for (const [key, sent] of large) this.#sent.set(key, sent);
    for (const key of this.#sent.keys()) {
      if (this.#sent.size <= REMEMBERED_MAX) break;
      this.#sent.delete(key);
    }
    // All that is remembered now was as it is remembered when the step began.
    if (hasAllChanges) for (const copies of this.#copies.splice(0, this.#copies.length - 1)) copies.close();
  }
}

const bytesOf = (edit: Edit): number =>
  ("key" in edit ? edit.key.end - edit.key.start : 0) +
  ("value" in edit ? edit.value.end - edit.value.start : 0);
