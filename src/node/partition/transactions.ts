/**
 * Writes over several partitions, all or nothing (Sinfonia's minitransactions; Aguilera et al., 2007).
 *
 * The coordinator reads, decides, and sends each partition its part: versions that must still hold, and the
 * writes to make. A partition that can do its part locks the keys, keeps the writes and votes yes, in its log.
 * The transaction is committed exactly when all partitions have voted yes; then each is told to carry it out.
 * A coordinator that dies leaves locks behind: any partition's leader then asks all others for their votes
 * (a partition that never voted votes no, for good) and finishes the transaction.
 *
 * A transaction that lists keys also *guards* their prefixes, in all partitions: others may read such keys, and write none
 * (docs/adr/0042).
 *
 * This is one partition's share of that: locks, kept writes, votes. Replicated state. What it remembers, and how
 * long, so that no late message can have a transaction done here and undone there, without trust in any clock:
 *
 * - A commit, until every participant has confirmed it: then no one holds the transaction, and no one asks.
 *   Commits that are not confirmed are bounded by refusing new transactions, not by forgetting.
 * - Of aborts, nothing. Who votes no for good, or forgets a commit in the place of its coordinator, *fences* that
 *   coordinator's generation instead: no transaction of it, or of an earlier one, is prepared here again. A
 *   coordinator that lives goes on in a new generation. That is one number a node, however much is aborted.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import { keyArguments } from "../../commands/key-positions.js";
import type { Args, CommandSpec, KeyPositions } from "../../commands/types.js";
import { type Key } from "../../core/bytes.js";
import { type GroupId, groupId, type NodeId } from "../../core/ids.js";
import { YoungMap } from "../../core/young-map.js";
import { LockTable } from "./lock-table.js";
import { EncodedWrites } from "./staged-writes.js";

export type TransactionId = string;

/** What decides whether a command meets a lock: the keys that it names. */
export interface LockingCommand {
  readonly keys: KeyPositions;
  readonly keysInside?: CommandSpec["keysInside"];
  /** Absent for a node's own commands, which write. */
  readonly access?: CommandSpec["access"];
  /** Runs whatever transactions hold. */
  readonly ignoresLocks?: boolean;
}

export interface Prepared {
  readonly id: TransactionId;
  /** All groups that take part, this one included. */
  readonly participants: readonly GroupId[];
  readonly locked: readonly Key[];
  readonly writes: EncodedWrites;
  /** Nobody else writes a key that begins with one of these. */
  readonly guarded?: readonly Key[] | undefined;
}

/** No key is empty. Among the stored keys of a transaction this one says that the prefixes follow which it guards. */
const GUARD_MARK: Key = "";

/** Who holds the keys of a partition that is closed by a split. No coordinator's transaction is called so. */
const SPLIT: TransactionId = "split";

/** Prepared, or committed and not confirmed by all participants: past this many, no more are prepared. */
const OPEN_MAX = 16_384;

/** Who coordinates a transaction: a node, and how often it has had to begin anew. */
interface Coordinator {
  readonly name: string;
  readonly generation: number;
}

/** `node.generation.random`; of another form: a coordinator of its own. */
export function newTransactionId(node: NodeId, generation: number, random: number): TransactionId {
  return `${node}.${generation}.${random.toString(36)}`;
}

export function coordinatorOf(id: TransactionId): Coordinator {
  const match = /^(.*)\.([0-9]{1,14})\.[0-9a-z]+$/s.exec(id);
  return match === null ? { name: id, generation: 0 } : { name: match[1], generation: Number(match[2]) };
}

/** Not a guard that writes nothing: its own listings would wait for it. */
const holdsUpListings = ({ locked, writes, guarded }: Prepared): boolean =>
  (guarded === undefined ? locked.length : writes.count) > 0;

export class Transactions {
  /** The partition is closed by a split (split.ts): every key counts as held. */
  isClosed = false;
  /** Transactions that have let go of their keys, since this process began. */
  releases = 0;
  #locks = new LockTable();
  /** No key is guarded twice. */
  readonly #guards = new Map<TransactionId, readonly Key[]>();
  readonly #prepared = new YoungMap<TransactionId, Prepared>();
  /** Committed here, and perhaps not known to all participants. */
  readonly #committed = new Map<TransactionId, readonly GroupId[]>();
  /** By node: the latest generation of which nothing more is prepared. */
  readonly #fences = new Map<string, number>();

  get isIdle(): boolean {
    return this.#locks.isEmpty && this.#guards.size === 0 && !this.isClosed;
  }

  get hasGuards(): boolean {
    return this.#guards.size > 0;
  }

  holderOf(key: Key): TransactionId | undefined {
    return this.isClosed ? SPLIT : this.#locks.holderOf(key);
  }

  /** Who keeps others from writing the key. */
  guardOf(key: Key): TransactionId | undefined {
    if (this.#guards.size === 0) return undefined;
    for (const [id, prefixes] of this.#guards) if (prefixes.some((one) => key.startsWith(one))) return id;
    return undefined;
  }

  /** Whether the key is held or guarded. */
  refusesWrites(key: Key): boolean {
    return (this.holderOf(key) ?? this.guardOf(key)) !== undefined;
  }

  /** Whether nobody but `holder` guards a key with that prefix. */
  mayGuard(prefix: Key, holder: TransactionId | undefined): boolean {
    const overlaps = (other: Key) => other.startsWith(prefix) || prefix.startsWith(other);
    return (
      !this.isClosed && [...this.#guards].every(([id, others]) => id === holder || !others.some(overlaps))
    );
  }

  /** Prepared, or committed and not confirmed by all participants. */
  get hasOpen(): boolean {
    return this.#prepared.size + this.#committed.size > 0;
  }

  /** Votes are given whose end is not known here. */
  get hasPrepared(): boolean {
    return this.#prepared.size > 0;
  }

  /** True when the command must not run now, because a transaction holds a key that it names, or guards one that it writes. */
  blocks(spec: LockingCommand, args: Args): boolean {
    if (this.isIdle || spec.ignoresLocks === true) return false;
    return this.isClosed || this.#meetsLock(spec, args);
  }

  /** Apart from `blocks`, which every command comes through: V8 makes room for a closure at each call. */
  #meetsLock(spec: LockingCommand, args: Args): boolean {
    const isRead = spec.access === "read";
    // A command over all keys of the partition.
    if (spec.keys.first === 0) return !isRead || this.awaitedByListings.length > 0;
    const isHeld = (key: Key) =>
      this.holderOf(key) !== undefined || (!isRead && this.guardOf(key) !== undefined);
    for (const position of keyArguments(spec.keys, args)) if (isHeld(args.key(position))) return true;
    const inside = spec.keysInside?.(args) ?? [];
    for (let i = 0; i < inside.length; i += 2) {
      if (isHeld(args.bytes.latin1Slice(inside[i], inside[i + 1]))) return true;
    }
    return false;
  }

  /** For whom a read of all keys waits. */
  get awaitedByListings(): readonly TransactionId[] {
    return this.#prepared
      .values()
      .filter(holdsUpListings)
      .map(({ id }) => id);
  }

  /** Whether that transaction is prepared, and holds a key that begins so. */
  holdsUnder(id: TransactionId, prefix: Key): boolean {
    return this.#prepared.get(id)?.locked.some((key) => key.startsWith(prefix)) === true;
  }

  /** Votes yes: holds the keys until the end. The caller has checked that all of them are free. */
  prepare(transaction: Prepared): void {
    this.#prepared.set(transaction.id, transaction);
    this.#locks.lock(transaction);
    if (transaction.guarded !== undefined) this.#guards.set(transaction.id, transaction.guarded);
  }

  prepared(id: TransactionId): Prepared | undefined {
    return this.#prepared.get(id);
  }

  allPrepared(): readonly Prepared[] {
    return this.#prepared.values();
  }

  /** No room for more: somewhere participants cannot be reached that commits wait for. */
  get isFull(): boolean {
    return this.#prepared.size + this.#committed.size >= OPEN_MAX;
  }

  isCommitted(id: TransactionId): boolean {
    return this.#committed.has(id);
  }

  /** Those that not all participants are known to have confirmed, and who they are. */
  allCommitted(): IterableIterator<[TransactionId, readonly GroupId[]]> {
    return this.#committed.entries();
  }

  /** Releases the keys and remembers the commit; returns the writes to make, none when it is done already. */
  commit(id: TransactionId): EncodedWrites | undefined {
    const transaction = this.#release(id);
    // Told to commit without having voted, or since having forgotten: every participant has confirmed.
    if (transaction === undefined) return undefined;
    this.#committed.set(id, transaction.participants);
    return transaction.writes;
  }

  /** Releases the keys. A commit stays one. */
  abort(id: TransactionId): void {
    this.#release(id);
  }

  #release(id: TransactionId): Prepared | undefined {
    const transaction = this.#prepared.get(id);
    if (transaction === undefined) return undefined;
    this.#prepared.delete(id);
    this.#guards.delete(id);
    this.releases += 1;
    this.#locks.unlock(transaction);
    return transaction;
  }

  /** Every participant has the commit: nobody will ask again. */
  forget(id: TransactionId): void {
    this.#committed.delete(id);
  }

  /** The generation up to which nothing of the transaction's coordinator is prepared; undefined when it may be. */
  fenceOf(id: TransactionId): number | undefined {
    if (this.#fences.size === 0) return undefined;
    const { name, generation } = coordinatorOf(id);
    const fence = this.#fences.get(name);
    return fence === undefined || fence < generation ? undefined : fence;
  }

  /** From now on nothing is prepared of the transaction's coordinator up to this generation. */
  fence(id: TransactionId): void {
    const { name, generation } = coordinatorOf(id);
    const fence = this.#fences.get(name);
    if (fence === undefined || fence < generation) this.#fences.set(name, generation);
  }

  encode(writer: ByteWriter): void {
    writer.varint(this.#prepared.size);
    for (const transaction of this.#prepared.values()) {
      writer.latin1(transaction.id);
      writer.varint(transaction.participants.length);
      for (const group of transaction.participants) writer.varint(group);
      const { locked, guarded } = transaction;
      const keys = guarded === undefined ? locked : [...locked, GUARD_MARK, ...guarded];
      writer.varint(keys.length);
      for (const key of keys) writer.latin1(key);
      transaction.writes.encode(writer);
    }
    writer.varint(this.#committed.size);
    for (const [id, participants] of this.#committed) {
      writer.latin1(id);
      writer.varint(participants.length);
      for (const group of participants) writer.varint(group);
    }
    writer.varint(this.#fences.size);
    for (const [name, generation] of this.#fences) {
      writer.latin1(name);
      writer.u48(generation);
    }
  }

  decode(reader: ByteReader): void {
    this.#locks = new LockTable();
    this.#guards.clear();
    this.#prepared.clear();
    this.#committed.clear();
    this.#fences.clear();
    for (let left = reader.varint(); left > 0; left -= 1) {
      const id = reader.latin1();
      const participants = reader.list(() => groupId(reader.varint()));
      const locked = reader.list(() => reader.latin1());
      const markAt = locked.indexOf(GUARD_MARK);
      const guarded = markAt === -1 ? undefined : locked.splice(markAt).slice(1);
      const writes = EncodedWrites.read(reader).copy();
      this.prepare({ id, participants, locked, writes, guarded });
    }
    for (let left = reader.varint(); left > 0; left -= 1) {
      const id = reader.latin1();
      this.#committed.set(
        id,
        reader.list(() => groupId(reader.varint())),
      );
    }
    for (let left = reader.varint(); left > 0; left -= 1) {
      const name = reader.latin1();
      this.#fences.set(name, reader.u48());
    }
  }
}
