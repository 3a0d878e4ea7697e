/**
 * Saves what groups have written: each in one job of the writer thread, together with its applied state. Small groups share a
 * job, which saves waits for the disk. Large ones have their own: LMDB reuses none of the pages that a job frees before it is
 * over, so that keeps the file small.
 *
 * Invariant: a group's frozen overlay is dropped only after the job that holds it is on disk. Until then, and for good when it
 * fails, the newest commit may hold a part of the job: what counts keys or copies trees reads the commit before it.
 */
import type { Clock } from "../../ports/clock.js";
import { captureGroups, STATE_BYTES_A_TURN } from "../../storage/capture-groups.js";
import type { HeldRead } from "./binding.js";
import type { FrozenGroup, LmdbGroupStore } from "./group-store.js";
import { encodeGroupRecord, type TreeState } from "./layout.js";
import type { CommitMessage } from "./messages.js";
import type { Reader } from "./reader.js";
import type { Writer } from "./writer.js";

/** Groups share a job up to about this many pages changed. */
const PAGES_A_JOB = 4096;

export interface GroupSaverParts {
  readonly clock: Clock;
  readonly reader: Reader;
  readonly writer: Writer;
  readonly newTree: () => TreeState;
}

export interface SaveOptions {
  readonly isGentle?: boolean;
  /** As for `SlicedCheckpoints.spread`. */
  readonly overMs?: number;
}

type Pace = Pick<CommitMessage, "isGentle" | "slicedOverMs">;

export class GroupSaver {
  maySlice = false;
  /** A checkpoint has begun, and has yet to set the writes of some groups aside. */
  isFreezing = false;
  readonly #parts: GroupSaverParts;
  /** The commit before the job that is under way, or has failed. */
  #before: HeldRead | undefined;
  /** Of that job, if it is sliced. */
  #slicedBytes = 0;

  constructor(parts: GroupSaverParts) {
    this.#parts = parts;
  }

  /** One call at a time. Resolves with the trees that have become garbage. */
  async save(
    stores: Iterable<LmdbGroupStore>,
    { isGentle = false, overMs = 0 }: SaveOptions,
  ): Promise<number[]> {
    this.#parts.writer.throwIfFailed();
    this.isFreezing = true;
    const frozen = await captureGroups(this.#parts.clock, stores, (store) => store.freeze());
    this.isFreezing = false;
    const pageMs = overMs / Math.max(1, pagesOf(frozen));
    const discarded: number[] = [];
    for (const batch of batches(frozen)) {
      const slicedOverMs = this.maySlice ? pageMs * pagesOf(batch) : undefined;
      discarded.push(...(await this.#saveBatch(batch, { isGentle, slicedOverMs })));
    }
    return discarded;
  }

  /** As `SlicedCheckpoints.committedBytes`. */
  committedBytes(bytesMax: number): number {
    return Math.min(this.#slicedBytes, bytesMax) * this.#parts.writer.committedShare;
  }

  /** The newest commit in which every group is whole. */
  holdWhole(): HeldRead {
    this.#before?.use();
    return this.#before ?? this.#parts.reader.hold();
  }

  close(): void {
    this.#release();
  }

  #release(): void {
    this.#before?.done();
    this.#before = undefined;
    this.#slicedBytes = 0;
  }

  async #saveBatch(batch: readonly FrozenGroup[], pace: Pace): Promise<number[]> {
    const { reader, writer } = this.#parts;
    const job = writer.newJob();
    const newTrees = new Map<FrozenGroup, TreeState[]>();
    const discarded: number[] = [];
    for (const group of batch) {
      const trees = this.#treesAfter(group, discarded);
      newTrees.set(group, trees);
      for (const [i, { frozen }] of group.store.tables.entries()) {
        if (frozen !== undefined) await writer.sendBlocks(job, trees[i].tree, frozen.blocks);
      }
    }
    this.#before = reader.hold();
    for (const { store } of batch) store.pin(this.#before);
    if (pace.slicedOverMs !== undefined) for (const { sizeBytes } of batch) this.#slicedBytes += sizeBytes;
    const groups = Array.from(newTrees, ([{ store, applied }, trees]) => ({
      group: store.group,
      record: encodeGroupRecord({ applied, trees }),
    }));
    const { deltas } = await writer.commit({
      job,
      groups,
      removedGroups: [],
      discarded,
      adopted: [],
      ...pace,
    });
    reader.refresh();
    for (const [{ store, applied }, trees] of newTrees) {
      const counted = trees.map(({ tree, count }) => ({ tree, count: count + (deltas.get(tree) ?? 0) }));
      store.settle(applied, counted);
      store.pin(undefined);
    }
    this.#release();
    return discarded;
  }

  /** The group's trees as its frozen writes find them: a cleared table starts a new one. */
  #treesAfter({ store }: FrozenGroup, discarded: number[]): TreeState[] {
    return store.tables.map((table) => {
      if (table.frozen?.cleared !== true) return table.treeState;
      if (store.isOnDisk) discarded.push(table.tree);
      return this.#parts.newTree();
    });
  }
}

const pagesOf = (groups: readonly FrozenGroup[]): number => groups.reduce((sum, { pages }) => sum + pages, 0);

/** Splits groups into jobs. The states of one job are copied in one turn. */
function* batches(groups: readonly FrozenGroup[]): Generator<FrozenGroup[]> {
  let batch: FrozenGroup[] = [];
  let [pages, stateBytes] = [0, 0];
  for (const group of groups) {
    if (batch.length > 0 && (pages + group.pages > PAGES_A_JOB || stateBytes >= STATE_BYTES_A_TURN)) {
      yield batch;
      batch = [];
      [pages, stateBytes] = [0, 0];
    }
    batch.push(group);
    pages += group.pages;
    stateBytes += group.applied.state.length;
  }
  if (batch.length > 0) yield batch;
}
