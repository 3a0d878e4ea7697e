/**
 * The work of a heavy command, done in steps before its entry of the log is applied (docs/adr/0041).
 *
 * Invariants:
 * - The command is the first of the next entry. Until that is applied no key changes, nor do the numbers of pages:
 *   reads, checkpoints and snapshots find the partition between two entries. The last steps remove dropped pages, and store new ones ahead.
 * - The entry does the same to the byte with and without this. So it can be given up at any step, each replica for itself.
 */
import type { Pages } from "../../collections/editable-tree.js";
import { LargePages } from "../../collections/large-pages.js";
import { copyOfSpan, type NodeBytes } from "../../collections/node.js";
import type { Args, CommandSpec, Entry, EventRecorder, LastingView, Run } from "../../commands/types.js";
import { BATCH_WEIGHT_MAX, weightOn } from "../../commands/weight.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { countUpTo, TREE_ITEMS_A_STEP, type Work } from "../../core/work.js";
import { type NodeCommandSpec, ONCE, unwrapped } from "./node-commands.js";
import { type StorePages, SWEPT_A_PAGE } from "./store-pages.js";
import type { StoreView } from "./store-view.js";

/** Ends with what makes the writes; with undefined when the command is to be carried out at once, as a light one is. */
export type Precomputation = Work<Run | undefined>;

/** Where and when the entry will be applied. */
export interface Circumstances {
  readonly view: StoreView;
  readonly nowMs: number;
  /** While keyspace notifications are on. */
  readonly events: EventRecorder | undefined;
}

/** Of the large values that a transaction reads, and keeps: carried out at once, it copies none. */
const COPIED_BYTES_MAX = 16 * 1024 * 1024;
const LARGE_BYTES = 4 * 1024;

/** Undefined for a light command, and for one without steps. `args` must stay as they are. */
export function precomputationOf(
  spec: CommandSpec | NodeCommandSpec,
  args: Args,
  circumstances: Circumstances,
): Precomputation | undefined {
  const own = spec === ONCE ? unwrapped(args) : { spec, args };
  if (own.spec === undefined || "apply" in own.spec || own.spec.steps === undefined) return undefined;
  const { view, nowMs } = circumstances;
  view.nowMs = nowMs;
  if (weightOn(view, own.spec, own.args) <= BATCH_WEIGHT_MAX) return undefined;
  return precompute(own.spec.steps, own.args, circumstances);
}

function* precompute(
  steps: NonNullable<CommandSpec["steps"]>,
  args: Args,
  circumstances: Circumstances,
): Precomputation {
  try {
    const pages = new LastingPages(circumstances.view.pages);
    const finish = yield* steps(lastingView(circumstances, pages), args);
    if (finish.edit !== undefined) yield* finish.edit.writingPages();
    yield* pages.storingAhead();
    return (view) => {
      pages.release();
      return finish(view, args);
    };
  } catch (error) {
    // Carried out at once, it comes to its own error.
    if (error instanceof MinikeyError || error instanceof TooMuchRead) return undefined;
    throw error;
  }
}

/** Not a `MinikeyError`, which a transaction would take for the reply to one of its commands. */
class TooMuchRead extends Error {}

/** It has a time of its own: reads in between set that of the partition's view. */
function lastingView({ view, nowMs, events }: Circumstances, pages: Pages): LastingView {
  const copies = new Map<Key, Entry>();
  let copiedBytes = 0;
  const get = (key: Key): Entry | undefined => {
    if (copies.has(key)) return copies.get(key);
    view.nowMs = nowMs;
    const entry = view.get(key);
    if (entry === undefined) return undefined;
    if (entry.end - entry.start >= LARGE_BYTES) copiedBytes += entry.end - entry.start;
    if (copiedBytes > COPIED_BYTES_MAX) throw new TooMuchRead();
    const copy = { ...entry, ...copyOfSpan(entry) };
    copies.set(key, copy);
    return copy;
  };
  return {
    nowMs,
    valueBytesMax: view.valueBytesMax,
    events,
    get,
    set: (...write) => view.set(...write),
    setExpiry: (key, expiresAtMs) => view.setExpiry(key, expiresAtMs),
    delete: (key) => view.delete(key),
    collections: { ...view.collections, pagesOf: () => pages },
  };
}

/** Gives the numbers that the partition would give, without using them up, and holds new pages back. */
class LastingPages implements Pages {
  readonly #below: StorePages;
  readonly #copies = new LargePages({ read: (page) => copyOfSpan(this.#below.peek(page)) });
  #made: number;
  /** Undefined once the entry is applied. */
  #held: [page: number, node: NodeBytes][] | undefined = [];
  #aheadBytes = 0;

  constructor(below: StorePages) {
    this.#below = below;
    this.#made = below.made;
    below.removeAhead();
  }

  newPage(): number {
    this.#made += 1;
    return this.#made;
  }

  /** Those that were written so far. */
  *storingAhead(): Work {
    const held = this.#held?.splice(0) ?? [];
    const store = (i: number): void => {
      const [page, node] = held[i];
      this.#below.storeAhead(page, node);
      this.#aheadBytes += node.end - node.start;
    };
    yield* countUpTo(held.length, () => this.#below.sweep(SWEPT_A_PAGE), TREE_ITEMS_A_STEP);
    yield* countUpTo(held.length, store, TREE_ITEMS_A_STEP);
  }

  /** The entry is applied: before anything else is written. */
  release(): void {
    this.#below.adoptAhead(this.#made, this.#aheadBytes);
    this.#held = undefined;
  }

  read(page: number): NodeBytes {
    return this.#copies.read(page);
  }

  peek(page: number): NodeBytes {
    return this.read(page);
  }

  write(page: number, node: NodeBytes): void {
    if (this.#held === undefined) this.#below.write(page, node);
    else this.#held.push([page, node]);
  }

  drop(page: number): void {
    this.#below.drop(page);
  }

  dropTree(page: number): void {
    this.#below.dropTree(page);
  }
}
