/**
 * The trees of one key, for who reads no page before it is loaded. Between two pages the collection may change, and the replica
 * may go: a way that is lost begins anew, at the root that the key has by then.
 */
import { childFor, pagesBeside } from "../../collections/children.js";
import { JOINED_BYTES_MAX } from "../../collections/editable-tree.js";
import { hashedKey } from "../../collections/hashed-keys.js";
import {
  isLeaf,
  itemBytes,
  LEVEL_BYTES,
  levelOf,
  type NodeBytes,
  pageAt,
  type Shape,
  type Span,
} from "../../collections/node.js";
import { rootsOf } from "../../collections/record.js";
import { type ItemRange, seekInLeaf } from "../../collections/tree.js";
import { ITEM_BYTES_MAX } from "../../commands/read-size.js";
import type { Entry } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import type { ValueType } from "../../core/value-types.js";
import type { Preloader } from "../../ports/preloader.js";
import { isPaged } from "../partition/copied-records.js";
import type { PartitionMachine } from "../partition/partition-machine.js";
import { type ColdPages, loadingLeaves, pageKey } from "./cold-pages.js";
import type { Rounds } from "./rounds.js";

export interface ColdSource {
  readonly preloader: Pick<Preloader, "lacks">;
  groupOf(key: Key): GroupId;
  /** Undefined when there is no replica that can be read. */
  machineOf(group: GroupId): Pick<PartitionMachine, "view" | "timeMs"> | undefined;
}

export const entryIn = (source: ColdSource, key: Key): Entry | undefined =>
  source.machineOf(source.groupOf(key))?.view.peek(key);

/** In a row. */
const LOST_WAYS_MAX = 3;

/** The way goes on at the child at `at`. `parent` lasts for the call. */
type OnStep = (parent: NodeBytes, at: number) => void;

export class ColdTrees implements ColdPages {
  readonly group: GroupId;
  readonly #source: ColdSource;
  readonly #key: Key;
  readonly #type: ValueType | undefined;

  /** A value of another type has no trees. */
  constructor(source: ColdSource, key: Key, type = entryIn(source, key)?.type) {
    this.group = source.groupOf(key);
    this.#source = source;
    this.#key = key;
    this.#type = type;
  }

  find(page: number): NodeBytes | undefined {
    return this.#source.machineOf(this.group)?.view.pages.glance(page);
  }

  /** The pages down to an item, or to its place. Ends with the last, which is not looked up; without one where the root is all. */
  *loadingItem(shape: Shape, item: Span, onStep?: OnStep): Rounds<number | undefined> {
    const order = shape.isHashed ? hashedKey(item) : item;
    let node = this.#rootOf(shape);
    for (let lost = 0; node !== undefined && !isLeaf(node); ) {
      const { at } = childFor(node, order);
      const page = pageAt(node.bytes, at);
      const isLast = levelOf(node) === 1;
      onStep?.(node, at);
      if (this.#lacks(page)) yield [pageKey(this.group, page)];
      if (isLast) return page;
      node = this.find(page) ?? (++lost < LOST_WAYS_MAX ? this.#rootOf(shape) : undefined);
    }
    return undefined;
  }

  /** Ends with the item's leaf, which lasts until anything is written. */
  *loadingLeaf(shape: Shape, item: Span, onStep?: OnStep): Rounds<NodeBytes | undefined> {
    for (let lost = 0; lost < LOST_WAYS_MAX; lost += 1) {
      const page = yield* this.loadingItem(shape, item, onStep);
      const leaf = page === undefined ? this.#rootOf(shape) : this.find(page);
      if (leaf !== undefined) return isLeaf(leaf) ? leaf : undefined;
    }
    return undefined;
  }

  /** Also the neighbours that the pages on the way may join. */
  *loadingToRemove(shape: Shape, item: Span): Rounds {
    const wanted: number[] = [];
    let beside: readonly number[] = [];
    const leaf = yield* this.loadingLeaf(shape, item, (parent, at) => {
      if (parent.end - parent.start <= JOINED_BYTES_MAX) wanted.push(...beside);
      beside = pagesBeside(parent, at);
    });
    if (leaf === undefined) return;
    const { isFound, value } = seekInLeaf(leaf, shape, item);
    if (!isFound) return;
    const leftBytes = leaf.end - leaf.start - itemBytes(shape, item, value);
    if (leftBytes > LEVEL_BYTES && leftBytes <= JOINED_BYTES_MAX) wanted.push(...beside);
    yield wanted.filter((page) => this.#lacks(page)).map((page) => pageKey(this.group, page));
  }

  /** No more than about what a reply may have. */
  *loadingRange({ shape, from, to }: ItemRange): Rounds {
    let leftBytes = ITEM_BYTES_MAX;
    for (let position = from, lost = 0; position < to && leftBytes > 0 && lost < LOST_WAYS_MAX; ) {
      const root = this.#rootOf(shape);
      if (root === undefined || isLeaf(root)) return;
      const parent = yield* loadingLeaves(this, root, position, to);
      const sample = parent && this.find(parent.leaves[0]);
      if (parent && sample) leftBytes -= parent.leaves.length * (sample.end - sample.start);
      position = parent?.to ?? position;
      lost = parent === undefined ? lost + 1 : 0;
    }
  }

  #rootOf({ isHashed }: Shape): NodeBytes | undefined {
    const entry = this.#source.machineOf(this.group)?.view.peek(this.#key);
    if (entry === undefined || entry.type !== this.#type || !isPaged(entry)) return undefined;
    // Of a sorted set's two trees, the second is hashed.
    return rootsOf(entry).at(isHashed ? -1 : 0);
  }

  #lacks(page: number): boolean {
    const isCopied = this.#source.machineOf(this.group)?.view.pages.copyOf(page) !== undefined;
    return !isCopied && this.#source.preloader.lacks(pageKey(this.group, page));
  }
}
