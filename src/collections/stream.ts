/**
 * A stream is one tree, in which everything that belongs to it is an item: its entries, what it remembers, its consumer
 * groups and what they have yet to acknowledge (stream-layout.ts). So it is written, copied, split and backed up as every
 * other collection is, and what is counted is the distance of two positions.
 */
import type { Bytes } from "../core/bytes.js";
import { addInt64, INT64_MAX, type Int64 } from "../core/int64.js";
import { countUpTo, TREE_ITEMS_A_STEP, visitAll, visitWhile, type Work } from "../core/work.js";
import { ByteStrings } from "./byte-strings.js";
import type { EditableTree } from "./editable-tree.js";
import { nextAfter, type Span, spanOf } from "./node.js";
import { compareIds, ID_BYTES, ID_MAX, ID_MIN, largerId, type StreamId } from "./stream-id.js";
import {
  CONSUMER,
  type Consumer,
  consumerValue,
  ENTRY,
  entryKey,
  FACTS,
  factsValue,
  GROUP,
  type Group,
  groupInKey,
  groupValue,
  idOf,
  keyOf,
  NO_SPAN,
  nameInKey,
  OWNED,
  ownedKey,
  PENDING,
  type Pending,
  pendingKey,
  pendingValue,
  readConsumer,
  readFacts,
  readGroup,
  readLastId,
  readPending,
  type StreamFacts,
  type StreamItem,
} from "./stream-layout.js";
import type { Tree, Walk } from "./tree.js";

const FACTS_KEY = spanOf(keyOf(FACTS, []));
const BEFORE_ENTRIES = spanOf(keyOf(ENTRY, []));

/** No more than fits. */
export const plus = (a: Int64, b: Int64): Int64 => addInt64(a, b) ?? INT64_MAX;

/** Something with a name, as it lies in the tree. */
export interface Named<T> {
  readonly name: Span;
  readonly value: T;
}

export interface PendingEntry {
  readonly id: StreamId;
  readonly pending: Pending;
}

/** Positions in the tree, up to before `to`. */
interface Range {
  readonly from: number;
  readonly to: number;
}

/** All that it takes to find what belongs to a group. */
type Numbered = Pick<Group, "number">;

export class Stream<T extends Tree = Tree> {
  protected readonly tree: T;

  constructor(tree: T) {
    this.tree = tree;
  }

  // --- What it remembers ---

  get facts(): StreamFacts {
    const facts = this.#storedFacts;
    return { ...facts, lastId: this.#lastIdBy(facts.lastId) };
  }

  /** Those of the facts that are known without a look at the last entry. */
  get removals(): Pick<StreamFacts, "deletedId" | "gone"> {
    return this.#storedFacts;
  }

  get #storedFacts(): StreamFacts {
    const { value } = this.tree.seek(FACTS_KEY);
    return readFacts(value.bytes, value.start);
  }

  get lastId(): StreamId {
    const { value } = this.tree.seek(FACTS_KEY);
    return this.#lastIdBy(readLastId(value.bytes, value.start));
  }

  /** The facts are not written anew for each entry. */
  #lastIdBy(remembered: StreamId): StreamId {
    const top = this.topId;
    return top === undefined ? remembered : largerId(remembered, top);
  }

  // --- Entries ---

  get length(): number {
    return this.tree.size - this.#firstEntry;
  }

  /** Its position in the tree. */
  get #firstEntry(): number {
    return this.tree.seek(BEFORE_ENTRIES).position;
  }

  /** The entry that is last; undefined when there are none. */
  get #top(): Walk | undefined {
    const last = this.tree.walk(this.tree.size - 1, -1);
    return last.advance() && last.bytes[last.keyStart] === ENTRY ? last : undefined;
  }

  get topId(): StreamId | undefined {
    const top = this.#top;
    return top && idOf(top);
  }

  /** What the fields of the last entry take; 0 when there is none. */
  get topEntryBytes(): number {
    const top = this.#top;
    return top === undefined ? 0 : top.valueEnd - top.valueStart;
  }

  get firstId(): StreamId | undefined {
    const first = this.tree.walk(this.#firstEntry);
    return first.advance() ? idOf(first) : undefined;
  }

  /** The fields of an entry; undefined when it is not there. */
  entry(id: StreamId): Span | undefined {
    const { isFound, value } = this.tree.seek(entryKey(id));
    return isFound ? value : undefined;
  }

  /** How many entries have a smaller id. */
  countBefore(id: StreamId): number {
    return this.tree.seek(entryKey(id)).position - this.#firstEntry;
  }

  /** How many entries have a larger id. */
  countAfter(id: StreamId): number {
    return this.tree.size - this.#positionBehind(id);
  }

  /** How many entries there are from `first` to `last`, both included. */
  countBetween(first: StreamId, last: StreamId): number {
    return Math.max(0, this.#positionBehind(last) - this.tree.seek(entryKey(first)).position);
  }

  #positionBehind(id: StreamId): number {
    if (compareIds(id, ID_MAX) === 0) return this.tree.size;
    const { isFound, position } = this.tree.seek(entryKey(id));
    return isFound ? position + 1 : position;
  }

  /** The entries from `first` to `last`, both included; backwards they begin with that of `last`. `wanted`: a hint, of how many. */
  *entries(first: StreamId, last: StreamId, direction: 1 | -1 = 1, wanted = 0): IterableIterator<Walk> {
    if (compareIds(first, last) > 0) return;
    const from = this.tree.seek(entryKey(first)).position;
    yield* this.#walk(from, this.#positionBehind(last), direction, wanted);
  }

  /** The same, but for the first `passed` of them. */
  entriesBehind(first: StreamId, last: StreamId, direction: 1 | -1, passed: number): Iterable<Walk> {
    const [from, to] = [this.tree.seek(entryKey(first)).position, this.#positionBehind(last)];
    return direction === 1 ? this.#walk(from + passed, to) : this.#walk(from, to - passed, direction);
  }

  /** The same walk each time, at the next item. */
  *#walk(from: number, to: number, direction: 1 | -1 = 1, wanted = 0): IterableIterator<Walk> {
    const walk = this.tree.walk(direction === 1 ? from : to - 1, direction, Math.min(wanted, to - from));
    for (let left = to - from; left > 0 && walk.advance(); left -= 1) yield walk;
  }

  /** Positions of all items whose keys begin so. */
  protected range(prefix: Bytes): Range {
    const from = this.tree.seek(spanOf(prefix)).position;
    return { from, to: this.tree.seek(spanOf(nextAfter(prefix))).position };
  }

  #countOf(prefix: Bytes): number {
    const { from, to } = this.range(prefix);
    return to - from;
  }

  *#named<V>(prefix: Bytes, read: (value: Span) => V): IterableIterator<Named<V>> {
    const nameAt = prefix.length;
    const { from, to } = this.range(prefix);
    for (const { bytes, keyStart, keyEnd, valueStart, valueEnd } of this.#walk(from, to)) {
      const name = { bytes, start: keyStart + nameAt, end: keyEnd };
      yield { name, value: read({ bytes, start: valueStart, end: valueEnd }) };
    }
  }

  // --- Groups ---

  group(name: Span): Group | undefined {
    const { isFound, value } = this.tree.seek(spanOf(keyOf(GROUP, [], name)));
    return isFound ? readGroup(value) : undefined;
  }

  get groupCount(): number {
    return this.#countOf(keyOf(GROUP, []));
  }

  /** Of all groups together: how many they and their consumers are, and what they have yet to acknowledge. */
  get groupTotals(): { readonly named: number; readonly pending: number } {
    const named = this.groupCount + this.#countOf(keyOf(CONSUMER, []));
    return { named, pending: this.#countOf(keyOf(PENDING, [])) };
  }

  /** In the order of their names, as all that is named. */
  groups(): IterableIterator<Named<Group>> {
    return this.#named(keyOf(GROUP, []), readGroup);
  }

  consumer({ number }: Numbered, name: Span): Consumer | undefined {
    const { isFound, value } = this.tree.seek(spanOf(keyOf(CONSUMER, [number], name)));
    return isFound ? readConsumer(value) : undefined;
  }

  consumerCount({ number }: Group): number {
    return this.#countOf(keyOf(CONSUMER, [number]));
  }

  consumers({ number }: Group): IterableIterator<Named<Consumer>> {
    return this.#named(keyOf(CONSUMER, [number]), readConsumer);
  }

  hasConsumer({ number }: Numbered, consumer: number): boolean {
    return this.tree.seek(ownedKey(number, consumer)).isFound;
  }

  /** Of a consumer that is there. */
  nameOf({ number }: Numbered, consumer: number): Span {
    return this.tree.seek(ownedKey(number, consumer)).value;
  }

  // --- What they have yet to acknowledge ---

  pending({ number }: Group, id: StreamId): Pending | undefined {
    const { isFound, value } = this.tree.seek(pendingKey(number, id));
    return isFound ? readPending(value.bytes, value.start) : undefined;
  }

  pendingCount({ number }: Group, consumer?: Consumer): number {
    if (consumer === undefined) return this.#countOf(keyOf(PENDING, [number]));
    const { from, to } = this.#ownedFrom(number, consumer, ID_MIN);
    return to - from;
  }

  /** Of a group, or of one of its consumers, in order from `first` on. */
  *pendingFrom(group: Group, first: StreamId, consumer?: Consumer): IterableIterator<PendingEntry> {
    const { number } = group;
    if (consumer === undefined) {
      const from = this.tree.seek(pendingKey(number, first)).position;
      for (const walk of this.#walk(from, this.range(keyOf(PENDING, [number])).to)) {
        yield { id: idOf(walk), pending: readPending(walk.bytes, walk.valueStart) };
      }
      return;
    }
    for (const walk of this.owned(group, consumer, first)) {
      const id = idOf(walk);
      const pending = this.pending(group, id);
      if (pending !== undefined) yield { id, pending };
    }
  }

  /** The items that say which of those are a consumer's. */
  protected owned({ number }: Group, consumer: Consumer, first: StreamId): IterableIterator<Walk> {
    const { from, to } = this.#ownedFrom(number, consumer, first);
    return this.#walk(from, to);
  }

  /** Their positions. The consumer's name lies before them. */
  #ownedFrom(group: number, { number }: Consumer, first: StreamId): Range {
    const from = this.tree.seek(ownedKey(group, number, first)).position;
    return { from, to: this.tree.seek(spanOf(nextAfter(keyOf(OWNED, [group, number])))).position };
  }

  /** The last that a group has yet to acknowledge. */
  lastPending({ number }: Group): StreamId | undefined {
    const { from, to } = this.range(keyOf(PENDING, [number]));
    for (const walk of this.#walk(from, to, -1)) return idOf(walk);
    return undefined;
  }
}

/** Fields and names that it finds are gone when it is saved: replies take them from the stream as it was. */
export class EditableStream extends Stream<EditableTree> {
  /** An empty tree becomes a stream without entries. */
  constructor(tree: EditableTree) {
    super(tree);
    if (tree.size > 0) return;
    this.remember({ lastId: ID_MIN, deletedId: ID_MIN, gone: 0, numbers: 0 });
  }

  remember(facts: StreamFacts): void {
    this.tree.put(FACTS_KEY, factsValue(facts));
  }

  /** Items from outside that `checkStreamItems` has let pass; stream-fill.ts says what holds afterwards. */
  *filling(items: Iterator<StreamItem>): Work {
    let { numbers } = this.facts;
    yield* visitAll(items, (item) => (numbers = Math.max(numbers, this.#fillIn(item))), TREE_ITEMS_A_STEP);
    const { facts } = this;
    if (numbers > facts.numbers) this.remember({ ...facts, numbers });
  }

  /** Returns the number that the item gives to a group or a consumer; 0 for others. */
  #fillIn({ name: key, value }: StreamItem): number {
    const kind = key.bytes[key.start];
    if (kind === OWNED) return 0;
    if (kind === PENDING) {
      const id = idOf({ bytes: key.bytes, keyEnd: key.end });
      this.putPending({ number: groupInKey(key) }, id, readPending(value.bytes, value.start));
      return 0;
    }
    this.tree.put(key, value);
    if (kind !== CONSUMER) return kind === GROUP ? readGroup(value).number : 0;
    const { number } = readConsumer(value);
    this.tree.put(ownedKey(groupInKey(key), number), nameInKey(key));
    return number;
  }

  // --- Entries ---

  /** `id`: behind that of all others there were. `fields`: as they lie in the leaf of a hash. */
  add(id: StreamId, fields: Span): void {
    this.tree.insertAt(this.tree.size, { key: entryKey(id), value: fields });
  }

  /** Returns whether the entry was there. */
  remove(id: StreamId): boolean {
    const { facts } = this;
    if (!this.tree.remove(entryKey(id))) return false;
    const { deletedId, gone } = facts;
    this.remember({ ...facts, deletedId: largerId(deletedId, id), gone: plus(gone, 1) });
    return true;
  }

  /** Removes so many entries from the start. */
  trim(count: number): void {
    if (count === 0) return;
    const { facts } = this;
    const from = this.tree.size - this.length;
    this.tree.removeRange(from, from + count);
    this.remember({ ...facts, gone: plus(facts.gone, count) });
  }

  // --- Groups ---

  #newNumber(): number {
    const { facts } = this;
    const numbers = facts.numbers + 1;
    this.remember({ ...facts, numbers });
    return numbers;
  }

  createGroup(name: Span, progress: Omit<Group, "number">): void {
    this.putGroup(name, { ...progress, number: this.#newNumber() });
  }

  putGroup(name: Span, group: Group): void {
    this.tree.put(spanOf(keyOf(GROUP, [], name)), groupValue(group));
  }

  /** With its consumers, and all that it has yet to acknowledge. */
  removeGroup(name: Span, { number }: Group): void {
    for (const kind of [OWNED, PENDING, CONSUMER]) this.#removeAll(keyOf(kind, [number]));
    this.tree.remove(spanOf(keyOf(GROUP, [], name)));
  }

  #removeAll(prefix: Bytes): void {
    const { from, to } = this.range(prefix);
    this.tree.removeRange(from, to);
  }

  createConsumer(group: Group, name: Span, nowMs: number): Consumer {
    const consumer = { number: this.#newNumber(), seenMs: nowMs, activeMs: 0 };
    this.tree.put(ownedKey(group.number, consumer.number), name);
    this.putConsumer(group, name, consumer);
    return consumer;
  }

  putConsumer({ number }: Group, name: Span, consumer: Consumer): void {
    this.tree.put(spanOf(keyOf(CONSUMER, [number], name)), consumerValue(consumer));
  }

  /** What it has yet to acknowledge is forgotten by its group, too. */
  *removingConsumer(group: Group, name: Span, consumer: Consumer): Work {
    const ids = new ByteStrings(this.pendingCount(group, consumer));
    const gather = ({ bytes, keyEnd }: Walk): boolean => {
      ids.push(bytes, keyEnd - ID_BYTES, keyEnd);
      return true;
    };
    yield* visitWhile(this.owned(group, consumer, ID_MIN), gather);
    const remove = (i: number) => this.tree.remove(spanOf(keyOf(PENDING, [group.number], ids.at(i))));
    yield* countUpTo(ids.length, remove, TREE_ITEMS_A_STEP);
    this.#removeAll(keyOf(OWNED, [group.number, consumer.number]));
    this.tree.remove(spanOf(keyOf(CONSUMER, [group.number], name)));
  }

  // --- What they have yet to acknowledge ---

  /** In the place of what was there, whoever had it. */
  putPending({ number }: Numbered, id: StreamId, pending: Pending): void {
    const key = pendingKey(number, id);
    const { isFound, value } = this.tree.seek(key);
    const old = isFound ? readPending(value.bytes, value.start) : undefined;
    this.tree.put(key, pendingValue(pending));
    if (old?.consumer === pending.consumer) return;
    if (old !== undefined) this.tree.remove(ownedKey(number, old.consumer, id));
    this.tree.put(ownedKey(number, pending.consumer, id), NO_SPAN);
  }

  /** Returns whether it was pending. */
  removePending({ number }: Group, id: StreamId): boolean {
    const key = pendingKey(number, id);
    const { isFound, value } = this.tree.seek(key);
    if (!isFound) return false;
    const { consumer } = readPending(value.bytes, value.start);
    this.tree.remove(key);
    this.tree.remove(ownedKey(number, consumer, id));
    return true;
  }
}
