/**
 * A simulated node's disk, at the level of the log and the storage engines: what was made durable survives a
 * crash, everything else is gone.
 */

import type { Entry, HardState, SnapshotMeta } from "../../src/codec/raft-types.js";
import { assert } from "../../src/core/assert.js";
import { allocOwnBytes, type Bytes, copyBytes, EMPTY_BYTES, type Key } from "../../src/core/bytes.js";
import { type GroupId, type LogIndex, logIndex, replicaId, term } from "../../src/core/ids.js";
import {
  type AppliedState,
  type DiskRoom,
  type EngineSizes,
  type GroupInstall,
  type GroupSnapshot,
  type GroupStore,
  HEAD_BYTES,
  type RangeOptions,
  type Splice,
  type StorageEngine,
  type StoredValue,
  type TableName,
} from "../../src/ports/storage-engine.js";
import { Exclusive } from "../../src/storage/exclusive.js";
import { sizeOfGroups } from "../../src/storage/group-sizes.js";
import type { LogAppend, RecoveredGroup, WriteAheadLog } from "../../src/storage/log/types.js";
import { ChunkReader, ChunkWriter } from "../../src/storage/snapshot-chunk.js";
import { type SplicedTable, spliceByCopy } from "../../src/storage/splice.js";
import type { SimProcess, World } from "../world/world.js";

export type Tables = Record<TableName, Map<Key, Bytes>>;

export const TABLES: readonly TableName[] = ["data", "expiry", "meta"];

function emptyTables(): Tables {
  return { data: new Map(), expiry: new Map(), meta: new Map() };
}

function copyTables(tables: Tables): Tables {
  return { data: new Map(tables.data), expiry: new Map(tables.expiry), meta: new Map(tables.meta) };
}

/** Small, so that transfers have many steps to break at. */
const SNAPSHOT_CHUNK_BYTES = 200;

/** In the order of a snapshot. */
function* recordsOf(tables: Tables): IterableIterator<[table: number, key: Key, value: Bytes]> {
  for (const [i, table] of TABLES.entries()) {
    const sorted = [...tables[table]].sort(([a], [b]) => (a < b ? -1 : 1));
    for (const [key, value] of sorted) yield [i, key, value];
  }
}

interface LoggedGroup {
  hardState: HardState;
  snapshot: SnapshotMeta;
  entries: Entry[];
}

/** A group as an engine has it on disk. */
export interface StoredGroup {
  readonly applied: AppliedState;
  readonly tables: Tables;
}

export type EngineKind = "disk" | "memory";

/** What a node's disk holds. */
export class DurableState {
  readonly log = new Map<GroupId, LoggedGroup>();
  readonly stores: Record<EngineKind, Map<GroupId, StoredGroup>> = { disk: new Map(), memory: new Map() };
  /** Before this time a write takes this long. */
  slowUntilMs = 0;
  slowMs = 0;

  wipe(): void {
    this.log.clear();
    this.stores.disk.clear();
    this.stores.memory.clear();
  }

  recovered(): Map<GroupId, RecoveredGroup> {
    return new Map([...this.log].map(([id, group]) => [id, { ...group, entries: [...group.entries] }]));
  }
}

type LogRecord =
  | {
      readonly kind: "append";
      readonly append: LogAppend;
      /** The entries that `append` has copies of. */
      readonly given: readonly Entry[];
      readonly onDurable: () => void;
    }
  | { readonly kind: "compact"; readonly group: GroupId; readonly snapshot: SnapshotMeta }
  | { readonly kind: "drop"; readonly group: GroupId; readonly onDurable: () => void };

/** One write at a time, durable after a moment; what waits meanwhile goes together. */
export class SimLog implements WriteAheadLog {
  readonly #durable: DurableState;
  readonly #process: SimProcess;
  readonly #world: World;
  #queued: LogRecord[] = [];
  #isWriting = false;
  #isClosed = false;
  #source: (isWriting: boolean) => void = () => undefined;

  constructor(durable: DurableState, process: SimProcess, world: World) {
    this.#durable = durable;
    this.#process = process;
    this.#world = world;
  }

  append(append: LogAppend, onDurable: () => void): void {
    assert(!this.#isClosed, "append to a closed log");
    // What a disk holds shares no memory with the node.
    const entries = append.entries.map((entry) => ({ ...entry, data: copyBytes(entry.data) }));
    this.#queued.push({
      kind: "append",
      append: { ...append, entries },
      given: [...append.entries],
      onDurable,
    });
  }

  gatherFrom(source: (isWriting: boolean) => void): void {
    this.#source = source;
  }

  flush(): void {
    if (this.#isWriting) return;
    if (!this.#isClosed) this.#source(this.#queued.length > 0);
    if (this.#queued.length === 0) return;
    this.#isWriting = true;
    const unit = this.#queued;
    this.#queued = [];
    this.#process.later(this.#delayMs(), () => {
      for (const record of unit) this.#write(record);
      this.#isWriting = false;
      // As the real log does: what waits is part of the next write before anybody hears of this one.
      if (!this.#isClosed) this.#source(this.#queued.length > 0);
      for (const record of unit) if (record.kind !== "compact") record.onDurable();
      this.flush();
    });
  }

  compact(group: GroupId, snapshot: SnapshotMeta): void {
    this.#queued.push({ kind: "compact", group, snapshot });
  }

  dropGroup(group: GroupId, onDurable: () => void): void {
    this.#queued.push({ kind: "drop", group, onDurable });
  }

  /** This log never fails: its node crashes instead. */
  unlessFailed(durable: Promise<void>): Promise<void> {
    return durable;
  }

  sizeBytes(): number {
    return 0;
  }

  neededBytes(): number {
    return 0;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.flush();
    while (this.#isWriting) {
      await new Promise<void>((resolve) => {
        this.#process.later(1, resolve);
      });
    }
  }

  #delayMs(): number {
    const { random, nowMs } = this.#world;
    if (nowMs < this.#durable.slowUntilMs) return this.#durable.slowMs * random.unit();
    return random.chance(0.01) ? 20 : 0.1 + random.unit();
  }

  #write(record: LogRecord): void {
    if (record.kind === "append") {
      // The real log reads large ones only now, long after their checksum.
      const isUnchanged = record.given.every(({ data }, i) => data.equals(record.append.entries[i].data));
      assert(isUnchanged, "group %: an entry's data stays as it was given to the log", record.append.group);
      this.#append(record.append);
    } else if (record.kind === "drop") this.#durable.log.delete(record.group);
    else {
      const logged = this.#durable.log.get(record.group);
      if (logged !== undefined) startAfter(logged, record.snapshot);
    }
  }

  #append({ group, hardState, entries, snapshot }: LogAppend): void {
    let logged = this.#durable.log.get(group);
    if (logged === undefined) {
      logged = {
        hardState: { term: term(0), vote: replicaId(0), commit: logIndex(0) },
        snapshot: {
          index: logIndex(0),
          term: term(0),
          configuration: { voters: [], votersOutgoing: [], learners: [] },
        },
        entries: [],
      };
      this.#durable.log.set(group, logged);
    }
    if (hardState !== undefined) logged.hardState = hardState;
    if (snapshot !== undefined) {
      // As the real log: what follows the snapshot's last entry stays, if that was here.
      const last = [logged.snapshot, ...logged.entries].find(({ index }) => index === snapshot.index);
      logged.entries = logged.entries.filter(
        ({ index }) => last?.term === snapshot.term && index > snapshot.index,
      );
      logged.snapshot = snapshot;
    }
    if (entries.length === 0) return;
    const [{ index: first }] = entries;
    const lastIndex = logged.snapshot.index + logged.entries.length;
    assert(first > logged.snapshot.index, `group ${group}: entry ${first} is covered by the snapshot`);
    assert(first <= lastIndex + 1, `group ${group}: entry ${first} does not follow entry ${lastIndex}`);
    logged.entries.length = first - logged.snapshot.index - 1;
    logged.entries.push(...entries);
  }
}

function startAfter(logged: LoggedGroup, snapshot: SnapshotMeta): void {
  if (snapshot.index <= logged.snapshot.index) return;
  logged.entries = logged.entries.filter((entry) => entry.index > snapshot.index);
  logged.snapshot = snapshot;
}

/** Bytes that a write of any size counts: checkpoints are to be frequent. */
const COUNTED_BYTES = 100_000;

export class SimEngine implements StorageEngine {
  readonly kind: EngineKind;
  readonly durable: DurableState;
  readonly process: SimProcess;
  /** As in the real engines: checkpoints and installations take turns. */
  readonly exclusive = new Exclusive();
  readonly #open = new Map<GroupId, SimStore>();
  #waitingCheckpoint: Promise<void> | undefined;
  writtenBytes = 0;
  #savingBytes = 0;
  /** As nodes are told. */
  freeBytes = Number.POSITIVE_INFINITY;

  constructor(kind: EngineKind, durable: DurableState, process: SimProcess) {
    this.kind = kind;
    this.durable = durable;
    this.process = process;
  }

  /** Groups on disk. */
  get stored(): Map<GroupId, StoredGroup> {
    return this.durable.stores[this.kind];
  }

  /** The open groups. */
  get groups(): ReadonlyMap<GroupId, SimStore> {
    return this.#open;
  }

  async openGroup(group: GroupId): Promise<SimStore> {
    assert(!this.#open.has(group), `group ${group} is open already`);
    await Promise.resolve();
    const store = new SimStore(group, this);
    this.#open.set(group, store);
    return store;
  }

  async listGroups(): Promise<GroupId[]> {
    await Promise.resolve();
    return [...this.stored.keys()];
  }

  async removeGroup(group: GroupId): Promise<void> {
    await (await this.openGroup(group)).destroy();
  }

  checkpoint(): Promise<void> {
    this.#waitingCheckpoint ??= this.exclusive.run(() => {
      this.#waitingCheckpoint = undefined;
      return this.#checkpoint();
    });
    return this.#waitingCheckpoint;
  }

  async #checkpoint(): Promise<void> {
    this.#savingBytes = this.writtenBytes;
    this.writtenBytes = 0;
    const states = [...this.#open.values()].map((store) => ({ store, state: store.capture() }));
    await this.pause(5);
    for (const { store, state } of states) {
      if (state !== undefined && this.#open.get(state.group) === store) this.stored.set(state.group, state);
    }
    this.#savingBytes = 0;
  }

  /** Never resolves when the process dies meanwhile. */
  async pause(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.process.later(delayMs, resolve);
    });
  }

  forget(store: SimStore): void {
    if (this.#open.get(store.group) === store) this.#open.delete(store.group);
  }

  uncheckpointedBytes(): number {
    return this.writtenBytes;
  }

  unsavedBytes(): number {
    return this.#savingBytes + this.writtenBytes;
  }

  diskRoom(isMeant: (group: GroupId) => boolean): DiskRoom {
    return { usedBytes: sizeOfGroups(this.#open, isMeant).meant, freeBytes: this.freeBytes };
  }

  sizes(): EngineSizes {
    const ofGroups = new Map(Array.from(this.#open, ([group, store]) => [group, store.sizeBytes]));
    return { ofGroups, freeBytes: this.freeBytes };
  }

  /** The model counts far more for a write than it holds: that is not to make it a large memory engine. */
  memoryBytes(): number {
    return Math.min(this.unsavedBytes(), 64 * 1024 * 1024);
  }

  close(): Promise<void> {
    return this.exclusive.idle();
  }
}

export class SimStore implements GroupStore {
  readonly group: GroupId;
  readonly restored: AppliedState | undefined;
  readonly #engine: SimEngine;
  #tables: Tables;
  #capture: (() => AppliedState) | undefined;
  #isClosed = false;
  /** How often something was written. */
  changes = 0;
  /** Until a key comes or goes. */
  readonly #sorted = new Map<TableName, readonly Key[]>();
  /** Since the last write. */
  #lent: Bytes[] = [];

  constructor(group: GroupId, engine: SimEngine) {
    this.group = group;
    this.#engine = engine;
    const durable = engine.stored.get(group);
    this.restored = durable?.applied;
    this.#tables = durable === undefined ? emptyTables() : copyTables(durable.tables);
  }

  get(table: TableName, key: Key): StoredValue | undefined {
    const bytes = this.#tables[table].get(key);
    return bytes === undefined ? undefined : { bytes, start: 0, end: bytes.length };
  }

  /** What it lends is overwritten by the next write, so that whoever keeps it is found out. */
  peek(table: TableName, key: Key): StoredValue | undefined {
    const stored = this.#tables[table].get(key);
    if (stored === undefined) return undefined;
    const bytes = copyBytes(stored);
    this.#lent.push(bytes);
    return { bytes, start: 0, end: bytes.length };
  }

  #onChange(): void {
    this.changes += 1;
    for (const bytes of this.#lent) bytes.fill(0xff);
    this.#lent = [];
  }

  /** No more than is promised. */
  head(table: TableName, key: Key): StoredValue | undefined {
    const bytes = this.peek(table, key)?.bytes.subarray(0, HEAD_BYTES);
    return bytes && { bytes, start: 0, end: bytes.length };
  }

  has(table: TableName, key: Key): boolean {
    return this.#tables[table].has(key);
  }

  prefetch(): void {}

  put(table: TableName, key: Key, value: StoredValue): void {
    const room = this.reserve(table, key, value.end - value.start);
    value.bytes.copy(room.bytes, 0, value.start, value.end);
  }

  reserve(table: TableName, key: Key, sizeBytes: number): StoredValue {
    assert(!this.#isClosed, "no write to a closed group");
    this.#onChange();
    this.#engine.writtenBytes += COUNTED_BYTES;
    const bytes = allocOwnBytes(sizeBytes);
    if (!this.has(table, key)) this.#sorted.delete(table);
    this.#tables[table].set(key, bytes);
    return { bytes, start: 0, end: sizeBytes };
  }

  reserveBrief(table: TableName, key: Key, sizeBytes: number): StoredValue {
    assert(!this.has(table, key), "a brief key is new");
    return this.reserve(table, key, sizeBytes);
  }

  splice(table: TableName, key: Key, change: Splice): StoredValue {
    const spliced: SplicedTable = {
      get: (one) => this.get(table, one),
      reserve: (one, sizeBytes) => this.reserve(table, one, sizeBytes),
      reserveBrief: (one, sizeBytes) => this.reserveBrief(table, one, sizeBytes),
      delete: (one) => this.delete(table, one),
    };
    return spliceByCopy(spliced, key, change);
  }

  delete(table: TableName, key: Key): void {
    this.#onChange();
    if (this.#tables[table].delete(key)) this.#sorted.delete(table);
  }

  deleteExisting(table: TableName, key: Key): void {
    assert(this.has(table, key), "a key that is said to exist does");
    this.delete(table, key);
  }

  clear(table: TableName): void {
    this.#onChange();
    this.#sorted.delete(table);
    this.#tables[table].clear();
  }

  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const table of Object.values(this.#tables))
      for (const [key, value] of table) sizeBytes += key.length + value.length;
    return sizeBytes;
  }

  count(table: TableName): number {
    return this.#tables[table].size;
  }

  isEmpty(table: TableName): boolean {
    return this.count(table) === 0;
  }

  *range(table: TableName, options: RangeOptions = {}): IterableIterator<[Key, StoredValue]> {
    const { start = "", prefix = "", exclusive = false, end, keysOnly = false } = options;
    for (const key of this.#keysInOrder(table)) {
      if (end !== undefined && key >= end) return;
      if (!key.startsWith(prefix) || key < start || (exclusive && key === start)) continue;
      const value = this.get(table, key);
      if (value !== undefined) yield [key, keysOnly ? { bytes: EMPTY_BYTES, start: 0, end: 0 } : value];
    }
  }

  #keysInOrder(table: TableName): readonly Key[] {
    let keys = this.#sorted.get(table);
    if (keys === undefined) {
      keys = [...this.#tables[table].keys()].sort();
      this.#sorted.set(table, keys);
    }
    return keys;
  }

  onCheckpoint(capture: () => AppliedState): void {
    this.#capture = capture;
  }

  /** The state as of now; undefined while the group is being opened. */
  capture(): (StoredGroup & { readonly group: GroupId }) | undefined {
    const applied = this.captureApplied();
    if (applied === undefined) return undefined;
    return {
      group: this.group,
      applied: { ...applied, state: copyBytes(applied.state) },
      tables: this.captureTables(),
    };
  }

  captureApplied(): AppliedState | undefined {
    return this.#capture?.();
  }

  captureTables(): Tables {
    return copyTables(this.#tables);
  }

  durableIndex(): LogIndex {
    return this.#engine.stored.get(this.group)?.applied.index ?? logIndex(0);
  }

  async snapshot(): Promise<GroupSnapshot> {
    await this.#engine.pause(1);
    const captured = this.capture();
    assert(captured !== undefined, "nobody has said what the state is");
    const records = recordsOf(captured.tables);
    let next = records.next();
    return {
      applied: captured.applied,
      next: async () => {
        await this.#engine.pause(1);
        const chunk = new ChunkWriter(SNAPSHOT_CHUNK_BYTES);
        for (; next.done !== true; next = records.next()) {
          const [table, key, bytes] = next.value;
          const value = { bytes, start: 0, end: bytes.length };
          if (!chunk.fits(key, value)) break;
          chunk.add(table, key, value);
        }
        return chunk.isEmpty ? undefined : chunk.finish();
      },
      release: () => undefined,
    };
  }

  beginInstall(): GroupInstall {
    const chunks: Bytes[] = [];
    return {
      write: async (chunk) => {
        await this.#engine.pause(1);
        chunks.push(copyBytes(chunk));
      },
      // As in the real engines, a checkpoint that waited may begin before the caller hears that this is done.
      commit: async (applied) => {
        await this.#engine.exclusive.run(() => this.#install(chunks, applied));
      },
      abort: async () => {
        await Promise.resolve();
      },
    };
  }

  async #install(chunks: readonly Bytes[], applied: AppliedState): Promise<void> {
    await this.#engine.pause(3);
    const tables = emptyTables();
    for (const chunk of chunks) {
      const reader = new ChunkReader(chunk);
      while (reader.advance()) {
        const value = copyBytes(chunk, reader.valueStart, reader.valueEnd);
        tables[TABLES[reader.table]].set(reader.key, value);
      }
    }
    this.#tables = tables;
    this.#sorted.clear();
    this.changes += 1;
    const state = copyBytes(applied.state);
    this.#engine.stored.set(this.group, { applied: { ...applied, state }, tables: copyTables(tables) });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#engine.exclusive.run(async () => this.#engine.forget(this));
  }

  destroy(): Promise<void> {
    this.#isClosed = true;
    return this.#engine.exclusive.run(async () => {
      await this.#engine.pause(2);
      this.#engine.stored.delete(this.group);
      this.#engine.forget(this);
    });
  }
}
