/**
 * Finds the pages that a command will read by running it on a view that is thrown away (docs/adr/0053). A run ends at the first
 * page that is not in memory, or at a range of items; when that is loaded, it begins anew.
 *
 * Invariants:
 * - Nothing of a replica changes: not its time, nor the numbers of its pages.
 * - A run is short, and there are few. What they have not found is read when the command is carried out.
 * - Between two runs the data may change, and the replica may go.
 */

import type { Pages } from "../../collections/editable-tree.js";
import { copyOfSpan, type NodeBytes } from "../../collections/node.js";
import { FIRST_NEW_PAGE } from "../../collections/page-patch.js";
import type { ItemRange } from "../../collections/tree.js";
import { GivenUp, StagedView, type StagingBase } from "../../commands/transactions/staged-view.js";
import { baseToThrowAway } from "../../commands/transactions/thrown-away.js";
import type { Entry } from "../../commands/types.js";
import type { Key } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { GroupId } from "../../core/ids.js";
import type { GroupKey } from "../../ports/preloader.js";
import { pageKey } from "./cold-pages.js";
import { type ColdSource, ColdTrees, entryIn } from "./cold-trees.js";
import type { Rounds } from "./rounds.js";

const RUNS_MAX = 24;
/** Of one run. */
const READ_BYTES_MAX = 64 * 1024;
/** A range of no more is found page by page. After a longer one there is no further run. */
const SHORT_ITEMS_MAX = 8;

/** Thrown through the command. One serves for all: a stack trace would cost more than the run. */
const STOP = new Error("a dry run has stopped");

export class DryRun {
  readonly #source: ColdSource;
  /** Of the pages that earlier runs have read, by group and number. */
  readonly #copies = new Map<string, NodeBytes>();
  /** The page that the last run has stopped at: it is read, whatever the store says. */
  #loaded: GroupKey | undefined;
  /** What the run has stopped at. */
  #page: GroupKey | undefined;
  #range: Rounds | undefined;
  #readBytes = 0;
  #nextPage = FIRST_NEW_PAGE;

  constructor(source: ColdSource) {
    this.#source = source;
  }

  /** Ends with what `run` returns, if it comes so far. `key`: one of the command's, whose partition tells the time. */
  *rounds<T>(key: Key, run: (view: StagedView) => T): Rounds<T | undefined> {
    for (let runs = 0; runs < RUNS_MAX; runs += 1) {
      const result = this.#try(key, run);
      if (this.#range !== undefined) yield* this.#range;
      if (this.#page === undefined) return result;
      this.#loaded = this.#page;
      yield [this.#page];
    }
    return undefined;
  }

  #try<T>(key: Key, run: (view: StagedView) => T): T | undefined {
    this.#page = undefined;
    this.#readBytes = 0;
    const machine = this.#source.machineOf(this.#source.groupOf(key));
    if (machine === undefined) return undefined;
    const terms = { nowMs: machine.timeMs, valueBytesMax: machine.view.valueBytesMax };
    try {
      return run(new StagedView(terms, this.#base()));
    } catch (error) {
      // The command will come to its own error.
      if (error === STOP || error instanceof MinikeyError || error instanceof GivenUp) return undefined;
      throw error;
    }
  }

  #base(): StagingBase {
    const get = (key: Key): Entry | undefined => {
      const entry = entryIn(this.#source, key);
      return entry && this.#counted(entry);
    };
    return baseToThrowAway(get, (key) => this.#readerOf(key));
  }

  #readerOf(key: Key): Pick<Pages, "read" | "expect" | "newPage"> {
    const group = this.#source.groupOf(key);
    const read = (page: number): NodeBytes => this.#read(group, page);
    const expect = (range: ItemRange): void => {
      if (range.to - range.from <= SHORT_ITEMS_MAX) return;
      this.#range = new ColdTrees(this.#source, key).loadingRange(range);
      throw STOP;
    };
    return { read, expect, newPage: () => this.#nextPage++ };
  }

  #read(group: GroupId, page: number): NodeBytes {
    const name = `${group} ${page}`;
    const known = this.#copies.get(name);
    if (known !== undefined) return this.#counted(known);
    const copy = copyOfSpan(this.#counted(this.#fetch(group, page)));
    this.#copies.set(name, copy);
    return copy;
  }

  #fetch(group: GroupId, page: number): NodeBytes {
    const pages = this.#source.machineOf(group)?.view.pages;
    const wanted = pageKey(group, page);
    const isLoaded = pages?.copyOf(page) !== undefined || wanted.key === this.#loaded?.key;
    if (!isLoaded && this.#source.preloader.lacks(wanted)) {
      this.#page = wanted;
      throw STOP;
    }
    const node = pages?.copyOf(page) ?? pages?.find(page);
    if (node === undefined) throw STOP;
    return node;
  }

  #counted<T extends NodeBytes>(read: T): T {
    this.#readBytes += read.end - read.start;
    if (this.#readBytes > READ_BYTES_MAX) throw STOP;
    return read;
  }
}
