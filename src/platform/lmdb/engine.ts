/**
 * The disk engine: groups in one LMDB environment a node, behind overlays in memory.
 *
 * LMDB (Chu, "MDB: A Memory-Mapped Database and Backend for OpenLDAP", 2011) is a copy-on-write B+tree in a
 * memory map: a commit is atomic, a read transaction sees one commit for as long as it likes, and opening
 * reads two pages. Its price is one writer at a time and random page writes, so writes collect in overlays,
 * and `checkpoint` has a thread write them, in key order, while this thread goes on.
 *
 * When a commit fails nothing is written any more: reads stay right, `checkpoint` rejects, the node must stop.
 */

import { randomBytes } from "node:crypto";
import { assert } from "../../core/assert.js";
import { BlockCopies } from "../../core/block-copies.js";
import { copyBytes } from "../../core/bytes.js";
import { MinikeyError } from "../../core/errors.js";
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type {
  AppliedState,
  DiskRoom,
  EngineSizes,
  GroupInstall,
  GroupSnapshot,
  GroupStore,
  SlicedCheckpoints,
  SnapshotOptions,
  StorageEngine,
} from "../../ports/storage-engine.js";
import type { GroupHost } from "../../storage/engine-group.js";
import { Exclusive } from "../../storage/exclusive.js";
import { sizeOfGroups } from "../../storage/group-sizes.js";
import { BlockPool } from "../../storage/overlay/block-pool.js";
import { KeyHash } from "../../storage/overlay/key-hash.js";
import type { OverlayParts } from "../../storage/overlay/overlay.js";
import { SizeEstimates } from "../../storage/size-estimates.js";
import { TABLES } from "../../storage/tables.js";
import { ChunkCommits, type FilledTree } from "./chunk-commits.js";
import { freeBytesAt } from "./full-disk.js";
import { GroupSaver, type SaveOptions } from "./group-saver.js";
import { LmdbGroupStore } from "./group-store.js";
import { LmdbInstall } from "./install.js";
import { encodeGroupRecord, type TreeState } from "./layout.js";
import { openEnvironment } from "./open-environment.js";
import { type CacheSizes } from "./preload/cache-watch.js";
import { ExactReads } from "./preload/exact-reads.js";
import { PreloadQueue } from "./preload/preload-queue.js";
import { PreloadThreads } from "./preload/preload-threads.js";
import { RangeLoader } from "./preload/range-loader.js";
import { newScope, Reader, scopedKeyEncoder } from "./reader.js";
import { LmdbSnapshot } from "./snapshot.js";
import { LmdbTable } from "./table.js";
import { Writer, writerThreadFile } from "./writer.js";

/** Named to the writer thread at once. */
const DEAD_TREES_A_JOB = 64;

export interface LmdbEngineOptions {
  /** Directory of the environment; made when missing. */
  readonly path: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called once, as soon as nothing more can be written, with what every checkpoint will reject with. */
  readonly onFailure?: (error: MinikeyError) => void;
  readonly cache?: CacheSizes;
}

/** Rejects with `DATA_NEWER`, `DATA_CORRUPT` or `DISK_FAILED`, naming the path, or with `BAD_CONFIG`. */
export async function openLmdbEngine(options: LmdbEngineOptions): Promise<StorageEngine> {
  const { path, clock, logger, cache, onFailure = () => {} } = options;
  // Before anything is opened.
  writerThreadFile();
  const scope = newScope();
  const { store, mapBytes } = await openEnvironment(path, scopedKeyEncoder(scope), logger);
  const copies = new BlockCopies();
  const reader = new Reader(store, scope, copies, clock, new ExactReads(path, cache));
  const secret = randomBytes(8);
  const overlayParts = {
    hash: new KeyHash(secret.readInt32LE(0), secret.readInt32LE(4)),
    copies,
    pool: new BlockPool(clock),
  };
  const writer = new Writer({ path, mapBytes, cache, onFailure });
  return new LmdbEngine(options, overlayParts, reader, writer);
}

class LmdbEngine implements StorageEngine, GroupHost<LmdbGroupStore> {
  readonly kind = "disk";
  readonly preloader: PreloadQueue;
  readonly slices: SlicedCheckpoints = {
    allow: (isAllowed) => {
      this.#saver.maySlice = isAllowed;
    },
    spread: (overMs) => (this.#saver.maySlice && overMs > 0 ? this.#spread(overMs) : this.checkpoint()),
    committedBytes: (bytesMax) => this.#saver.committedBytes(bytesMax),
    hurry: () => this.#hurrySpread?.(),
  };
  readonly #path: string;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #reader: Reader;
  readonly #ranges: RangeLoader;
  readonly #writer: Writer;
  readonly #saver: GroupSaver;
  readonly #chunkCommits: ChunkCommits;
  readonly #overlayParts: OverlayParts;
  readonly #estimates = new SizeEstimates();
  readonly #stores = new Map<GroupId, LmdbGroupStore>();
  /** Checkpoints, and all that replaces or removes a group's content. */
  readonly #exclusive = new Exclusive();
  #waitingCheckpoint: Promise<void> | undefined;
  #hurrySpread: (() => void) | undefined;
  #nextTree: number;
  /** Dead trees, marked as such on disk. */
  readonly #garbage: number[];
  /** Those that are under way, and some that were. */
  #installs: readonly LmdbInstall[] = [];
  #collecting: Promise<void> | undefined;
  #closing = false;

  constructor(options: LmdbEngineOptions, overlayParts: OverlayParts, reader: Reader, writer: Writer) {
    this.#overlayParts = overlayParts;
    this.#path = options.path;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#reader = reader;
    this.#writer = writer;
    this.#saver = new GroupSaver({ clock: options.clock, reader, writer, newTree: () => this.#newTree() });
    this.#chunkCommits = new ChunkCommits(writer, options.clock);
    const loading = { ...options, watch: reader.watch, threads: new PreloadThreads(options.path) };
    this.#ranges = new RangeLoader(loading);
    this.preloader = new PreloadQueue({
      ...loading,
      recent: reader.recent,
      holds: (group) => this.#stores.has(group),
      storedKey: (wanted) => this.#stores.get(wanted.group)?.keyToPreload(wanted),
    });
    this.#garbage = reader.garbageTrees();
    this.#nextTree = 1 + Math.max(0, ...this.#garbage, ...this.#usedTrees());
    this.#collectGarbage();
  }

  async openGroup(group: GroupId): Promise<GroupStore> {
    assert(!this.#stores.has(group), "group % is open already", group);
    const record = this.#reader.groupRecord(group);
    const trees = record?.trees ?? this.#newTrees();
    const tables = trees.map((state) => new LmdbTable(this.#reader, this.#overlayParts, this.#clock, state));
    const store = new LmdbGroupStore(this, group, record?.applied, tables);
    this.#stores.set(group, store);
    return store;
  }

  async listGroups(): Promise<GroupId[]> {
    return this.#reader.groups();
  }

  /** To open one reads nothing of its tables. */
  async removeGroup(group: GroupId): Promise<void> {
    await (await this.openGroup(group)).destroy();
  }

  checkpoint(): Promise<void> {
    this.#waitingCheckpoint ??= this.#runNext(() => {
      this.#waitingCheckpoint = undefined;
      return this.#save(this.#stores.values(), {});
    });
    return this.#waitingCheckpoint;
  }

  async #spread(overMs: number): Promise<void> {
    const saved = this.#exclusive.run(() => this.#save(this.#stores.values(), { overMs }));
    const hurried = new Promise<void>((resolve) => {
      this.#hurrySpread = resolve;
    });
    await Promise.race([saved, hurried]);
    await this.#writer.hurryFor(saved);
  }

  uncheckpointedBytes(): number {
    if (this.#saver.isFreezing) return 0;
    let sizeBytes = 0;
    for (const { tables } of this.#stores.values()) {
      for (const table of tables) sizeBytes += table.activeBytes;
    }
    return sizeBytes;
  }

  unsavedBytes(): number {
    let sizeBytes = 0;
    for (const { tables } of this.#stores.values()) {
      for (const { activeBytes, frozen } of tables) sizeBytes += activeBytes + (frozen?.sizeBytes ?? 0);
    }
    return sizeBytes;
  }

  diskRoom(isMeant: (group: GroupId) => boolean): DiskRoom {
    const { all, meant } = sizeOfGroups(this.#stores, isMeant);
    const { usedBytes, freeBytes } = this.#reader.pages();
    // What was written a moment ago is in no page yet.
    const share = all === 0 ? 0 : meant / all;
    return { usedBytes: Math.max(usedBytes, all) * share, freeBytes: freeBytes + freeBytesAt(this.#path) };
  }

  sizes(): EngineSizes {
    const { usedBytes, freeBytes } = this.#reader.pages();
    const hasOtherTrees = this.#garbage.length > 0 || this.#installs.some(({ isOpen }) => isOpen);
    // Pages are hardly ever less than a third full.
    const bytesMin = hasOtherTrees ? 0 : usedBytes / 3;
    const ofGroups = this.#estimates.of(this.#stores.values(), { bytesMin, bytesMax: usedBytes });
    return { ofGroups, freeBytes: freeBytes + freeBytesAt(this.#path) };
  }

  memoryBytes(): number {
    return this.unsavedBytes();
  }

  async close(): Promise<void> {
    this.#closing = true;
    await this.#writer.hurryFor(this.#exclusive.idle().then(() => this.#collecting));
    await this.preloader.close();
    await this.#writer.close();
    this.#saver.close();
    await this.#reader.close();
  }

  async snapshot(store: LmdbGroupStore, { isGentle = false }: SnapshotOptions): Promise<GroupSnapshot> {
    this.slices.hurry();
    await (isGentle ? this.#exclusive.run(() => this.#save([store], { isGentle })) : this.checkpoint());
    const held = this.#saver.holdWhole();
    const record = this.#reader.groupRecord(store.group, held);
    assert(record !== undefined, "group % is on disk after a checkpoint", store.group);
    const cursors = record.trees.map(({ tree }) => this.#reader.heldCursor(tree, held, this.#ranges));
    return new LmdbSnapshot(this.#clock, record.applied, cursors, held);
  }

  beginInstall(store: LmdbGroupStore): GroupInstall {
    const host = {
      commitInstall: (applied: AppliedState, trees: readonly FilledTree[]) =>
        this.#runNext(() => this.#commitInstall(store, applied, trees)),
      abandonTrees: (trees: readonly TreeState[]) => this.#addGarbage(trees.map(({ tree }) => tree)),
    };
    const install = new LmdbInstall(
      host,
      this.#chunkCommits,
      this.#clock,
      this.#overlayParts.pool,
      this.#newTrees(),
    );
    this.#installs = [...this.#installs.filter(({ isOpen }) => isOpen), install];
    return install;
  }

  closeGroup(store: LmdbGroupStore): Promise<void> {
    return this.#runNext(async () => this.#forget(store));
  }

  destroyGroup(store: LmdbGroupStore): Promise<void> {
    return this.#runNext(async () => {
      if (store.isOnDisk) {
        const discarded = treesOf(store);
        const job = this.#writer.newJob();
        await this.#writer.commit({
          job,
          groups: [],
          removedGroups: [store.group],
          discarded,
          adopted: [],
        });
        this.#reader.refresh();
        this.#addGarbage(discarded);
      }
      this.#forget(store);
    });
  }

  /** Behind what is under way, which hurries for it. */
  #runNext<T>(work: () => Promise<T>): Promise<T> {
    return this.#writer.hurryFor(this.#exclusive.run(work));
  }

  async #save(stores: Iterable<LmdbGroupStore>, options: SaveOptions): Promise<void> {
    this.#addGarbage(await this.#saver.save(stores, options));
  }

  async #commitInstall(
    store: LmdbGroupStore,
    applied: AppliedState,
    trees: readonly FilledTree[],
  ): Promise<void> {
    await this.#chunkCommits.flush();
    const discarded = store.isOnDisk ? treesOf(store) : [];
    const job = this.#writer.newJob();
    await this.#writer.commit({
      job,
      groups: [{ group: store.group, record: encodeGroupRecord({ applied, trees }) }],
      removedGroups: [],
      discarded,
      adopted: trees.filter(({ isMarked }) => isMarked).map(({ tree }) => tree),
    });
    this.#reader.refresh();
    store.replaceContent({ ...applied, state: copyBytes(applied.state) }, trees);
    this.#addGarbage(discarded);
  }

  #forget(store: LmdbGroupStore): void {
    if (this.#stores.get(store.group) === store) this.#stores.delete(store.group);
  }

  #newTree(): TreeState {
    return { tree: this.#nextTree++, count: 0 };
  }

  #newTrees(): TreeState[] {
    return TABLES.map(() => this.#newTree());
  }

  #usedTrees(): number[] {
    return this.#reader
      .groups()
      .flatMap((group) => this.#reader.groupRecord(group)?.trees ?? [])
      .map(({ tree }) => tree);
  }

  #addGarbage(trees: readonly number[]): void {
    this.#garbage.push(...trees);
    this.#collectGarbage();
  }

  /** Deletes dead trees in the background, a few keys a transaction. */
  #collectGarbage(): void {
    if (this.#collecting !== undefined || this.#garbage.length === 0 || this.#closing) return;
    this.#collecting = this.#collectAll()
      .catch((error: unknown) => this.#logger.error("cannot remove dead data", { error: String(error) }))
      .finally(() => {
        this.#collecting = undefined;
      });
  }

  async #collectAll(): Promise<void> {
    while (this.#garbage.length > 0 && !this.#closing) {
      const gone = await this.#writer.collect(this.#garbage.slice(-DEAD_TREES_A_JOB).toReversed());
      for (const tree of gone) this.#garbage.splice(this.#garbage.indexOf(tree), 1);
    }
  }
}

const treesOf = (store: LmdbGroupStore): number[] => store.tables.map((table) => table.tree);
