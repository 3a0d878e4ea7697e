/** How commands get at collections: for reading, and to change them. */
import { EditableTree, EMPTY_ROOT } from "../../collections/editable-tree.js";
import { LargePages } from "../../collections/large-pages.js";
import type { NodeBytes, Span } from "../../collections/node.js";
import { itemTree, recordOf, rootsOf, SHAPES } from "../../collections/record.js";
import { EditableSortedSet, SortedSet } from "../../collections/sorted-set.js";
import { EditableStream, Stream } from "../../collections/stream.js";
import { type PageReader, Tree } from "../../collections/tree.js";
import { assert } from "../../core/assert.js";
import type { Key } from "../../core/bytes.js";
import type { CollectionType } from "../../core/value-types.js";
import type { Work } from "../../core/work.js";
import { wrongType } from "../errors.js";
import { refusedEventually } from "../eventual.js";
import { Slice } from "../reply.js";
import {
  type Args,
  borrowFrom,
  type Collections,
  type Entry,
  type EventualRule,
  type KeyValueView,
} from "../types.js";

type Source = Pick<KeyValueView, "get" | "collections">;

/** Argument i as a field, a member or an element. */
export const spanArg = (args: Args, i: number): Span => ({
  bytes: args.bytes,
  start: args.start(i),
  end: args.end(i),
});

/** A part of a collection as a bulk string. */
export const spanReply = ({ bytes, start, end }: Span): Slice => new Slice(bytes, start, end);

/** Throws `WRONG_TYPE` for another. */
function ofType(type: CollectionType, entry: Entry | undefined): Entry | undefined {
  if (entry !== undefined && entry.type !== type) throw wrongType();
  return entry;
}

export function collectionsOf({ collections }: Source): Collections {
  assert(collections !== undefined, "a keyspace without collections refuses their commands");
  return collections;
}

/** In the place of whatever the key holds. The record's pages are new, and the key's. */
export function replaceCollection(
  view: KeyValueView,
  key: Key,
  type: CollectionType,
  record: NodeBytes,
  expiresAtMs: number,
): void {
  view.delete(key);
  collectionsOf(view).put(key, type, record, expiresAtMs);
}

type Reading = (pages: PageReader) => PageReader;

const directly: Reading = (pages) => pages;
export const forManySearches: Reading = (pages) => new LargePages(pages);

/** A hash, list or set to read; undefined when the key is not there. */
export function readTree(
  view: Source,
  key: Key,
  type: Exclude<CollectionType, "zset">,
  reading = directly,
): Tree | undefined {
  const entry = ofType(type, view.get(key));
  return entry && itemTree(type, entry, reading(collectionsOf(view).pagesOf(key)));
}

export function readSortedSet(view: Source, key: Key, reading = directly): SortedSet | undefined {
  const entry = ofType("zset", view.get(key));
  return entry && SortedSet.read(rootsOf(entry), reading(collectionsOf(view).pagesOf(key)));
}

/** As `readTree`, for a command that writes nothing: the record is not copied. */
export function borrowTree(view: Source, key: Key, type: Exclude<CollectionType, "zset">): Tree | undefined {
  const entry = ofType(type, borrowFrom(view, key));
  return entry && new Tree(SHAPES[type], entry, collectionsOf(view).pagesOf(key));
}

export function borrowSortedSet(view: Source, key: Key): SortedSet | undefined {
  const entry = ofType("zset", borrowFrom(view, key));
  return entry && SortedSet.read(rootsOf(entry), collectionsOf(view).pagesOf(key));
}

/**
 * A hash, list or set to change; an empty one when the key is not there. Nothing has changed before `save`, which is to be
 * left out when nothing is to. A command that throws does so before it changes the tree: then its pages begin to go.
 */
export class TreeEdit {
  /** As it was, and stays for the reply; undefined when the key is not there. */
  readonly before: Tree | undefined;
  readonly tree: EditableTree;
  readonly #save: (root: NodeBytes, target?: Source) => void;

  constructor(view: Source, key: Key, type: Exclude<CollectionType, "zset">) {
    const entry = ofType(type, view.get(key));
    const pages = collectionsOf(view).pagesOf(key);
    this.before = entry && itemTree(type, entry, pages);
    this.tree = new EditableTree(SHAPES[type], entry ?? EMPTY_ROOT, pages);
    this.#save = (root, target = view) => collectionsOf(target).put(key, type, root, entry?.expiresAtMs ?? 0);
  }

  writingPages(): Work {
    return this.tree.writingPages();
  }

  /** Keeps the key's time to live. A key whose collection is empty is gone. `target`: another view of the same data. */
  save(target?: Source): void {
    this.#save(this.tree.finish(), target);
  }
}

/** As `TreeEdit`, of a sorted set. */
export class SortedSetEdit {
  readonly set: EditableSortedSet;
  readonly #save: (record: NodeBytes, target?: Source) => void;

  constructor(view: Source, key: Key) {
    const entry = ofType("zset", view.get(key));
    this.set = new EditableSortedSet(
      entry === undefined ? [EMPTY_ROOT] : rootsOf(entry),
      collectionsOf(view).pagesOf(key),
    );
    this.#save = (record, target = view) =>
      collectionsOf(target).put(key, "zset", record, entry?.expiresAtMs ?? 0);
  }

  writingPages(): Work {
    return this.set.writingPages();
  }

  save(target?: Source): void {
    this.#save(recordOf(this.set.finish()), target);
  }
}

export function readStream(view: Source, key: Key): Stream | undefined {
  const tree = readTree(view, key, "stream");
  return tree && new Stream(tree);
}

/** As `TreeEdit`, of a stream, which stays when it has no entries. */
export class StreamEdit {
  readonly before: Stream | undefined;
  readonly stream: EditableStream;
  readonly #edit: TreeEdit;

  constructor(view: Source, key: Key) {
    const edit = new TreeEdit(view, key, "stream");
    this.#edit = edit;
    this.before = edit.before && new Stream(edit.before);
    this.stream = new EditableStream(edit.tree);
  }

  writingPages(): Work {
    return this.#edit.writingPages();
  }

  save(target?: Source): void {
    this.#edit.save(target);
  }
}

/** In eventual keyspaces collections are refused by name. */
export const noCollections = (name: string): EventualRule =>
  refusedEventually(
    name,
    "two replicas may change the same collection, and of two values the later wins as a whole",
  );
