/**
 * A partition's part in the splitting of its keyspace (docs/adr/0024): it may be one that is replaced, one that takes
 * over, or, nearly always, neither.
 *
 * While it is sealed, or not complete yet, it is *closed*: every key counts as held by a transaction. So whoever asks for
 * one waits, wherever that is, as for the end of a transaction.
 */
import type { ByteReader } from "../../codec/byte-reader.js";
import type { ByteWriter } from "../../codec/byte-writer.js";
import type { KeyspaceId } from "../../core/ids.js";
import { SplitSource } from "./split-source.js";
import { SplitTarget } from "./split-target.js";
import type { StoreView } from "./store-view.js";
import type { Transactions } from "./transactions.js";

/** Reads a captured part in a split, for an error where it is malformed. */
export function checkSplit(reader: ByteReader): void {
  const parts = reader.u8();
  if ((parts & 1) !== 0) SplitSource.decode(reader);
  if ((parts & 2) !== 0) SplitTarget.decode(reader);
}

export class Split {
  /** It takes over from more than one partition. */
  readonly hasSeveralSources: boolean;
  readonly #view: StoreView;
  readonly #transactions: Transactions;
  #source: SplitSource | undefined;
  #target: SplitTarget | undefined;

  /** `sources`: the partitions that it takes over from; none for one that is its keyspace's from the beginning. */
  constructor(view: StoreView, transactions: Transactions, sources: readonly number[]) {
    this.hasSeveralSources = sources.length > 1;
    this.#view = view;
    this.#transactions = transactions;
    this.#set(undefined, sources.length === 0 ? undefined : new SplitTarget(sources));
  }

  /** While the partition is being replaced. */
  get source(): SplitSource | undefined {
    return this.#source;
  }

  /** While it waits for what it is to take over. */
  get target(): SplitTarget | undefined {
    return this.#target;
  }

  get isActive(): boolean {
    return this.#source !== undefined || this.#target !== undefined;
  }

  /**
   * From now on all changes are noted, until the split into that keyspace is over. Undefined when a later one has begun:
   * ids grow, and the word of a leader that was cut off comes late.
   */
  begin(into: KeyspaceId): SplitSource | undefined {
    const source = this.#source;
    if (source?.into === into) return source;
    if (source !== undefined && (source.isSealed || into < source.into)) return undefined;
    const next = new SplitSource(into);
    this.#set(next, this.#target);
    return next;
  }

  /** The split into that keyspace was given up. Once a partition is sealed, others have taken over. */
  giveUp(into: KeyspaceId): void {
    if (this.#source?.into === into && !this.#source.isSealed) this.#set(undefined, this.#target);
  }

  seal(source: SplitSource): void {
    source.isSealed = true;
    this.#set(source, this.#target);
  }

  /** The partition has all that it takes over. */
  open(target: SplitTarget): void {
    this.#view.resumeAt(target.revision);
    this.#set(this.#source, undefined);
    // Clients may have begun to wait here for what came afterwards, as a copy.
    this.#view.awaited?.noteAllWritten();
  }

  #set(source: SplitSource | undefined, target: SplitTarget | undefined): void {
    this.#source = source;
    this.#target = target;
    this.#view.changes = source;
    this.#transactions.isClosed = source?.isSealed === true || target !== undefined;
  }

  encode(writer: ByteWriter): void {
    writer.u8((this.#source === undefined ? 0 : 1) | (this.#target === undefined ? 0 : 2));
    this.#source?.encode(writer);
    this.#target?.encode(writer);
  }

  /** Without a reader: as it is when the partition takes no part in one. */
  decode(reader: ByteReader | undefined): void {
    const parts = reader?.u8() ?? 0;
    const source = reader !== undefined && (parts & 1) !== 0 ? SplitSource.decode(reader) : undefined;
    const target = reader !== undefined && (parts & 2) !== 0 ? SplitTarget.decode(reader) : undefined;
    this.#set(source, target);
  }
}
