/**
 * State machine safety where it shows: every version is one write, the same key and the same bytes on every replica
 * that carries it out, before and after restarts; and on each replica a key's versions only grow.
 */
import { childPages, rootsOf } from "../../src/collections/record.js";
import type { Entry } from "../../src/commands/types.js";
import { crc32c } from "../../src/core/crc32c.js";
import type { GroupId, NodeId } from "../../src/core/ids.js";
import { isCollection } from "../../src/core/value-types.js";
import { readRecord } from "../../src/node/partition/record.js";
import type { GroupStore, StoredValue, TableName } from "../../src/ports/storage-engine.js";
import { fingerprintOf } from "../world/fingerprint.js";
import type { Trace } from "../world/trace.js";
import type { RefusedWrites } from "./refused-writes.js";
import type { Report } from "./violation.js";

/** Kinds of events in the digest. */
const WRITTEN = 21;
const DELETED = 22;
const CLEARED = 23;

/** The newest that its roots lead to; 0 for none. */
const lastPageOf = (entry: Entry): number =>
  isCollection(entry.type) ? Math.max(0, ...rootsOf(entry).flatMap(childPages)) : 0;

/** A record for which room was made, and which is read once it has been laid out. */
interface Reserved {
  readonly node: NodeId;
  readonly group: GroupId;
  readonly key: string;
  readonly room: StoredValue;
  /** Of the record that it replaces; 0 for none. */
  readonly versionBefore: number;
  readonly lastPageBefore: number;
}

export class StateSafety {
  readonly #report: Report;
  readonly #trace: Trace;
  readonly #refusedWrites: RefusedWrites;
  readonly #isSplit: (group: GroupId) => boolean;
  #reserved: Reserved | undefined;
  /** By group and version. */
  readonly #written = new Map<GroupId, Map<number | string, number>>();

  /** Checksums, made once: there are few keys. */
  readonly #keyHashes = new Map<string, number>();

  /** `isSplit`: the group has taken keys over from others, whose versions may be the same. */
  constructor(
    report: Report,
    trace: Trace,
    refusedWrites: RefusedWrites,
    isSplit: (group: GroupId) => boolean,
  ) {
    this.#isSplit = isSplit;
    this.#report = report;
    this.#trace = trace;
    this.#refusedWrites = refusedWrites;
  }

  /** Watches what a node's state machine writes to `store`. */
  observe(node: NodeId, store: GroupStore): void {
    const { group } = store;
    const reserve = store.reserve.bind(store);
    const remove = store.delete.bind(store);
    const clear = store.clear.bind(store);
    const splice = store.splice.bind(store);
    const watch = (table: TableName, key: string, write: () => StoredValue): StoredValue => {
      this.lookBack();
      const before = table === "data" ? store.get(table, key) : undefined;
      const entry = before && readRecord(before);
      const [versionBefore, lastPageBefore] =
        entry === undefined ? [0, 0] : [entry.version, lastPageOf(entry)];
      const room = write();
      if (table === "data") this.#reserved = { node, group, key, room, versionBefore, lastPageBefore };
      return room;
    };
    store.reserve = (table, key, sizeBytes) => watch(table, key, () => reserve(table, key, sizeBytes));
    store.splice = (table, key, change) => {
      if (this.#isUnfinished(node, group, key)) this.#reserved = undefined;
      return watch(table, key, () => splice(table, key, change));
    };
    store.delete = (table, key) => {
      this.lookBack();
      this.#trace.note(DELETED, group, this.#hashOf(key));
      remove(table, key);
    };
    store.clear = (table) => {
      this.lookBack();
      this.#trace.note(CLEARED, group, table.length);
      clear(table);
    };
  }

  /** A command may change a record in place twice, and gives it its version at the end. */
  #isUnfinished(node: NodeId, group: GroupId, key: string): boolean {
    const last = this.#reserved;
    const isSame = last?.node === node && last.group === group && last.key === key;
    return isSame && readRecord(last.room).version === last.versionBefore;
  }

  #hashOf(key: string): number {
    let hash = this.#keyHashes.get(key);
    if (hash === undefined) {
      hash = crc32c(Buffer.from(key, "latin1"));
      this.#keyHashes.set(key, hash);
    }
    return hash;
  }

  /** Reads what was laid out last, before anything else can move it. */
  lookBack(): void {
    const record = this.#reserved;
    if (record === undefined) return;
    this.#reserved = undefined;
    this.#onWritten(record);
  }

  #onWritten({ node, group, key, room, versionBefore, lastPageBefore }: Reserved): void {
    const entry = readRecord(room);
    const { version } = entry;
    this.#refusedWrites.onWritten(node, key, entry);
    const keyHash = this.#hashOf(key);
    const hash = fingerprintOf(room.bytes.subarray(room.start, room.end), keyHash);
    this.#trace.note(WRITTEN, group, hash);
    if (this.#trace.isWritten) this.#trace.say(node, `applies   ${group}: ${key} gets version ${version}`);
    // A large collection is copied, and edited, part by part, and keeps its version meanwhile.
    const lastPage = lastPageOf(entry);
    const isNextPart = version === versionBefore && this.#isSplit(group) && lastPage + lastPageBefore > 0;
    if (version <= versionBefore && !isNextPart) {
      const text = `${node}: group ${group}: ${key} goes from version ${versionBefore} to ${version}`;
      this.#report("versions grow", text);
    }
    // Edits that make no page leave nothing by which to tell the record from the one before.
    if (isNextPart && lastPage <= lastPageBefore) return;
    let versions = this.#written.get(group);
    if (versions === undefined) {
      versions = new Map();
      this.#written.set(group, versions);
    }
    // Each part, and each copy that is made again, has pages of its own.
    const name = this.#isSplit(group) ? `${version} ${keyHash} ${lastPage}` : version;
    const known = versions.get(name);
    if (known === undefined) versions.set(name, hash);
    else if (known !== hash) {
      const text = `${node}: group ${group}: version ${version} is a write to ${key}, and elsewhere another`;
      this.#report("state machine safety", text);
    }
  }
}
