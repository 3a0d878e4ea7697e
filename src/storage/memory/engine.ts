/**
 * The memory engine: groups in tries (see trie.ts), all in one arena; on disk only as snapshot files.
 *
 * A checkpoint takes the root of every table of a changed group in one moment, then writes a file a group
 * while writes go on. It rewrites the whole group each time: how often is the host's decision, and the log
 * carries what comes between.
 */
import { assert } from "../../core/assert.js";
import { type Bytes, copyInto } from "../../core/bytes.js";
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Disk } from "../../ports/disk.js";
import type { Logger } from "../../ports/logger.js";
import type {
  AppliedState,
  DiskRoom,
  EngineSizes,
  GroupInstall,
  GroupSnapshot,
  GroupStore,
  StorageEngine,
} from "../../ports/storage-engine.js";
import { captureGroups } from "../capture-groups.js";
import { EngineGroup, type GroupHost } from "../engine-group.js";
import { Exclusive } from "../exclusive.js";
import { sizeOfGroups } from "../group-sizes.js";
import { SizeEstimates } from "../size-estimates.js";
import { ChunkReader } from "../snapshot-chunk.js";
import { ChunkStream } from "../snapshot-chunk-stream.js";
import { TABLES } from "../tables.js";
import { TurnSlices } from "../turn-slices.js";
import { ARENA_FULL_BYTES } from "./arena.js";
import { Defragmenter, GAP_BYTES_MIN } from "./defragmenter.js";
import { MemoryTable, TrieEntries, TrieMemory } from "./memory-table.js";
import { SnapshotStore } from "./snapshot-store.js";
import type { Trie, TrieVersion } from "./trie.js";

/** Towards the end of the arena, free slots count as room for only an eighth of all pages: they serve no records of other sizes. */
const PAGES_TAKEN_PART_MIN = 7 / 8;
/** Gaps beyond this part of the limit count as data, so that writes cannot outrun the defragmenter. At rest it leaves fewer. */
const UNCOUNTED_GAPS_PART = 1 / 4;

export interface MemoryEngineOptions {
  readonly disk: Disk;
  /** Where the snapshot files are, relative to the disk. */
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export async function openMemoryEngine(options: MemoryEngineOptions): Promise<StorageEngine> {
  const files = await SnapshotStore.open(options.disk, options.directory, options.logger);
  return new MemoryEngine(options.clock, files);
}

/** A group, and which of its writes are on disk. */
class MemoryGroup extends EngineGroup<MemoryTable> {
  /** The count of writes that the last durable checkpoint found. */
  savedWrites = 0;

  get writes(): number {
    return this.tables.reduce((sum, table) => sum + table.writes, 0);
  }
}

class MemoryEngine implements StorageEngine, GroupHost<MemoryGroup> {
  readonly kind = "memory";
  readonly #clock: Clock;
  readonly #files: SnapshotStore;
  readonly #memory: TrieMemory;
  readonly #defragmenter: Defragmenter;
  readonly #estimates = new SizeEstimates();
  readonly #groups = new Map<GroupId, MemoryGroup>();
  /** Checkpoints, and all that replaces or removes a group's files. */
  readonly #exclusive = new Exclusive();
  #waitingCheckpoint: Promise<void> | undefined;

  constructor(clock: Clock, files: SnapshotStore) {
    this.#clock = clock;
    this.#files = files;
    this.#memory = new TrieMemory(clock);
    this.#defragmenter = new Defragmenter(this.#memory, clock, () =>
      [...this.#groups.values()].flatMap(({ tables }) => tables.map(({ trie }) => trie)),
    );
  }

  async openGroup(id: GroupId): Promise<GroupStore> {
    assert(!this.#groups.has(id), "group % is open already", id);
    const builder = new TableBuilder(this.#memory, this.#clock);
    const restored = await this.#files.load(id, (chunk) => builder.add(chunk as Bytes));
    const tables = builder.tries.map((trie) => new MemoryTable(this.#memory, trie));
    const group = new MemoryGroup(this, id, restored, tables);
    this.#groups.set(id, group);
    return group;
  }

  async listGroups(): Promise<GroupId[]> {
    return this.#files.groups();
  }

  removeGroup(id: GroupId): Promise<void> {
    assert(!this.#groups.has(id), "group % is open", id);
    return this.#exclusive.run(() => this.#files.remove(id));
  }

  checkpoint(): Promise<void> {
    this.#waitingCheckpoint ??= this.#exclusive.run(() => {
      this.#waitingCheckpoint = undefined;
      return this.#checkpoint();
    });
    return this.#waitingCheckpoint;
  }

  uncheckpointedBytes(): number {
    return this.#memory.writtenBytes;
  }

  unsavedBytes(): number {
    return 0;
  }

  /** Its files are written anew each time. */
  diskRoom(isMeant: (group: GroupId) => boolean): DiskRoom {
    return { usedBytes: sizeOfGroups(this.#groups, isMeant).meant, freeBytes: Number.POSITIVE_INFINITY };
  }

  sizes(): EngineSizes {
    const ofGroups = this.#estimates.of(this.#groups.values(), { bytesMin: 0, bytesMax: this.memoryBytes() });
    return { ofGroups, freeBytes: Number.POSITIVE_INFINITY };
  }

  memoryBytes(): number {
    const { arena, leaves } = this.#memory;
    return arena.reservedBytes + leaves.outsideBytes;
  }

  fullness(bytesMax: number): number {
    const { arena, leaves } = this.#memory;
    const arenaBytes = Math.max(arena.usedBytes, PAGES_TAKEN_PART_MIN * arena.reservedBytes);
    const gapBytes = Math.max(0, arena.gapBytes - Math.max(GAP_BYTES_MIN, UNCOUNTED_GAPS_PART * bytesMax));
    return Math.max(
      arenaBytes / ARENA_FULL_BYTES,
      (arena.usedBytes + leaves.outsideBytes + gapBytes) / bytesMax,
    );
  }

  defragment(): void {
    this.#defragmenter.tick();
  }

  close(): Promise<void> {
    this.#defragmenter.close();
    return this.#exclusive.idle();
  }

  async snapshot(group: MemoryGroup): Promise<GroupSnapshot> {
    return new MemorySnapshot(this.#memory, this.#clock, group);
  }

  beginInstall(group: MemoryGroup): GroupInstall {
    return new MemoryInstall(new TableBuilder(this.#memory, this.#clock), (tries, applied) =>
      this.#exclusive.run(() => this.#commitInstall(group, tries, applied)),
    );
  }

  closeGroup(group: MemoryGroup): Promise<void> {
    return this.#exclusive.run(async () => this.#forget(group));
  }

  destroyGroup(group: MemoryGroup): Promise<void> {
    return this.#exclusive.run(async () => {
      await this.#files.remove(group.group);
      this.#forget(group);
    });
  }

  async #checkpoint(): Promise<void> {
    this.#memory.writtenBytes = 0;
    const changed = await captureGroups(this.#clock, this.#groups.values(), (group) => {
      const { writes } = group;
      const snapshot = new MemorySnapshot(this.#memory, this.#clock, group);
      const { applied } = snapshot;
      if (writes !== group.savedWrites || !group.isDurable(applied))
        return { group, snapshot, applied, writes };
      snapshot.release();
      return undefined;
    });
    try {
      for (const { group, snapshot, applied, writes } of changed) {
        await this.#files.save(group.group, applied, snapshot.chunks);
        group.setDurable(applied);
        group.savedWrites = writes;
        snapshot.release();
      }
    } finally {
      for (const { snapshot } of changed) snapshot.release();
    }
  }

  async #commitInstall(group: MemoryGroup, tries: readonly Trie[], applied: AppliedState): Promise<void> {
    const entries = tries.map((trie) => new TrieEntries(this.#memory, trie.root));
    await this.#files.save(group.group, applied, new ChunkStream(this.#clock, entries));
    group.setDurable(applied);
    group.tables.forEach((table, i) => table.replaceContent(tries[i]));
    group.savedWrites = group.writes;
  }

  #forget(group: MemoryGroup): void {
    if (this.#groups.get(group.group) !== group) return;
    this.#groups.delete(group.group);
    for (const table of group.tables) table.clear();
  }
}

/** All tables of a group at one moment. */
class MemorySnapshot implements GroupSnapshot {
  readonly applied: AppliedState;
  readonly chunks: ChunkStream;
  readonly #held: { trie: Trie; version: TrieVersion }[];
  #released = false;

  constructor(memory: TrieMemory, clock: Clock, group: MemoryGroup) {
    this.applied = group.capture();
    this.#held = group.tables.map(({ trie }) => ({ trie, version: trie.hold() }));
    const entries = this.#held.map(({ version }) => new TrieEntries(memory, version.root));
    this.chunks = new ChunkStream(clock, entries);
  }

  next(sizeBytes: number, recordsMax?: number): Promise<Bytes | undefined> {
    return this.chunks.next(sizeBytes, recordsMax);
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    this.chunks.close();
    for (const { trie, version } of this.#held) trie.release(version);
  }
}

/** Records between two looks at the clock. */
const RECORDS_A_LOOK = 64;

/** Makes tries of snapshot chunks. */
class TableBuilder {
  readonly tries: readonly Trie[];
  readonly #clock: Clock;

  constructor(memory: TrieMemory, clock: Clock) {
    this.tries = TABLES.map(() => memory.newTrie());
    this.#clock = clock;
  }

  /** Adds a chunk; returns how many records it had. */
  async add(chunk: Bytes): Promise<number> {
    const slices = new TurnSlices(this.#clock);
    const reader = new ChunkReader(chunk);
    let records = 0;
    while (reader.advance()) {
      const { key, valueStart, valueEnd } = reader;
      const room = this.tries[reader.table].reserve(key, valueEnd - valueStart);
      copyInto(room.bytes, room.start, chunk, valueStart, valueEnd);
      records += 1;
      if (records % RECORDS_A_LOOK === 0 && slices.isDue()) await slices.pause();
    }
    return records;
  }

  discard(): void {
    for (const trie of this.tries) trie.clear();
  }
}

class MemoryInstall implements GroupInstall {
  readonly #builder: TableBuilder;
  readonly #commit: (tries: readonly Trie[], applied: AppliedState) => Promise<void>;
  #ended = false;

  constructor(
    builder: TableBuilder,
    commit: (tries: readonly Trie[], applied: AppliedState) => Promise<void>,
  ) {
    this.#builder = builder;
    this.#commit = commit;
  }

  async write(chunk: Bytes): Promise<void> {
    assert(!this.#ended, "an installation that has ended takes no chunk");
    await this.#builder.add(chunk);
  }

  async commit(applied: AppliedState): Promise<void> {
    assert(!this.#ended, "an installation ends once");
    this.#ended = true;
    await this.#commit(this.#builder.tries, applied);
  }

  async abort(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    this.#builder.discard();
  }
}
