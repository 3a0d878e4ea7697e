/**
 * The work of a heavy command, done in steps before its entry of the log is applied (docs/adr/0041).
 *
 * Invariants:
 * - The command is the first of the next entry. Until that is applied the partition does not change, not even in the numbers
 *   of its pages: reads, checkpoints and snapshots find it between two entries.
 * - The entry does the same to the byte with and without this. So it can be given up at any step, each replica for itself.
 */
import type { Pages } from "../../collections/editable-tree.js";
import { type NodeBytes, spanOf } from "../../collections/node.js";
import { GivenUp } from "../../commands/staged-view.js";
import { COMMANDS } from "../../commands/table.js";
import type { Args, CommandSpec, Entry, EventRecorder, LastingView, Run } from "../../commands/types.js";
import { BATCH_WEIGHT_MAX, weightOf } from "../../commands/weight.js";
import { type Key, pooledCopy } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import { innerArgs, type NodeCommandSpec, ONCE } from "./node-commands.js";
import type { StorePages } from "./store-pages.js";
import type { StoreView } from "./store-view.js";

/** Ends with what makes the writes; with undefined when the command is to be carried out at once, as a light one is. */
export type Precomputation = Generator<undefined, Run | undefined, undefined>;

/** Where and when the entry will be applied. */
export interface Circumstances {
  readonly view: StoreView;
  readonly nowMs: number;
  /** While keyspace notifications are on. */
  readonly events: EventRecorder | undefined;
}

/** Of the values that a transaction reads, and keeps: carried out at once, it copies none. */
const COPIED_BYTES_MAX = 16 * 1024 * 1024;

/** Undefined for a node's own command. `args` must stay as they are. */
export function precomputationOf(
  spec: CommandSpec | NodeCommandSpec,
  args: Args,
  circumstances: Circumstances,
): Precomputation | undefined {
  if (spec === ONCE && args.count > BATCH_WEIGHT_MAX) {
    const inner = innerArgs(args);
    const innerSpec = COMMANDS.byName(inner.text(0));
    return innerSpec && precomputationOf(innerSpec, inner, circumstances);
  }
  return "apply" in spec ? undefined : precompute(spec, args, circumstances);
}

function* precompute(spec: CommandSpec, args: Args, circumstances: Circumstances): Precomputation {
  try {
    if (spec.steps === undefined || weightOf(spec, args) <= BATCH_WEIGHT_MAX) return undefined;
    const pages = new LastingPages(circumstances.view.pages);
    const finish = yield* spec.steps(lastingView(circumstances, pages), args);
    return (view) => {
      pages.claimNumbers();
      return finish(view, args);
    };
  } catch (error) {
    // Carried out at once, it comes to its own error.
    if (error instanceof MinikeyError || error instanceof GivenUp || error instanceof TooMuchRead)
      return undefined;
    throw error;
  }
}

/** Not a `MinikeyError`, which a transaction would take for the reply to one of its commands. */
class TooMuchRead extends Error {}

/** What an engine gives lasts until the turn ends. */
const copyOf = ({ bytes, start, end }: NodeBytes): NodeBytes => spanOf(pooledCopy(bytes, start, end));

/** It has a time of its own: reads in between set that of the partition's view. */
function lastingView({ view, nowMs, events }: Circumstances, pages: Pages): LastingView {
  let copiedBytes = 0;
  const get = (key: Key): Entry | undefined => {
    view.nowMs = nowMs;
    const entry = view.get(key);
    if (entry === undefined) return undefined;
    copiedBytes += entry.end - entry.start;
    if (copiedBytes > COPIED_BYTES_MAX) throw new TooMuchRead();
    return { ...entry, ...copyOf(entry) };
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

/** Gives the numbers that the partition would give, without using them up. */
class LastingPages implements Pages {
  readonly #below: StorePages;
  #made: number;

  constructor(below: StorePages) {
    this.#below = below;
    this.#made = below.made;
  }

  newPage(): number {
    this.#made += 1;
    return this.#made;
  }

  /** Before anything is written. */
  claimNumbers(): void {
    this.#below.made = this.#made;
  }

  read(page: number): NodeBytes {
    return copyOf(this.#below.peek(page));
  }

  peek(page: number): NodeBytes {
    return this.read(page);
  }

  write(page: number, node: NodeBytes): void {
    this.#below.write(page, node);
  }

  drop(page: number): void {
    this.#below.drop(page);
  }

  dropTree(page: number): void {
    this.#below.dropTree(page);
  }
}
