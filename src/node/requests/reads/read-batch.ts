/** The reads that one partition is asked for in one turn. Arguments lie one after the other in one buffer. */
import { ByteWriter } from "../../../codec/byte-writer.js";
import { encodeCommand } from "../../../commands/encoding.js";
import { listedPrefixOf } from "../../../commands/listing/internal.js";
import { type Args, type CommandSpec, copyArgs } from "../../../commands/types.js";
import { allocUnsafeBytes, type Bytes, type Key } from "../../../core/bytes.js";
import type { GroupId } from "../../../core/ids.js";
import { PREFETCH_KEYS_MAX } from "../../../ports/storage-engine.js";
import type { PartitionMachine } from "../../partition/partition-machine.js";
import type { TransactionId, Transactions } from "../../partition/transactions.js";
import type { ContextOrder } from "../../protocol/context-order.js";
import type { ReplySink, RequestContext } from "../../protocol/database.js";
import type { ReadGuarantee } from "../../protocol/levels.js";
import type { Refusal } from "../../protocol/refusal.js";
import { type MovedCommand, placeOfRead } from "../moved-commands.js";
import type { Awaited } from "../turn-work.js";
import type { WritePlaces } from "../writes/write-places.js";
import type { ForwardedReads } from "./forwarded-reads.js";
import { ownerOf } from "./reply-budget.js";

/** Whether there is an earlier batch to wait for; if so, it is told. */
export function awaits(earlier: ReadBatch | undefined): boolean {
  if (earlier !== undefined) earlier.isAwaited = true;
  return earlier !== undefined;
}

export interface BatchedRead {
  readonly spec: CommandSpec;
  /** Undefined once it is answered. */
  sink: ReplySink | undefined;
  readonly context: RequestContext | undefined;
  /** As `ReplyBudget` gave it. */
  readonly sequence: number;
  /** The writes of this node before it, and the last of them that it has to see; 0 for none. */
  readonly place: number;
  readonly behind: number;
  /**
   * Whether that write had yet to leave when the read came: then it is in the log behind all that anybody was told
   * before, and the read needs no ReadIndex.
   */
  readonly isJoined: boolean;
  /** Where the first of its arguments starts, among the bounds of its batch. */
  readonly firstBound: number;
}

export class ReadBatch {
  readonly guarantee: ReadGuarantee;
  deadlineMs: number;
  readonly reads: BatchedRead[] = [];
  readonly #bytes = new ByteWriter(512, allocUnsafeBytes);
  /** In `#bytes`: each argument ends where the next starts. */
  readonly #bounds: number[] = [0];
  /** All are of connections that waited for a write when they came; for a write, or for many reads. */
  #isBehindWrites = true;
  #isAmongOthers = true;
  /** The writes of this node that had left when the first of these reads came. */
  #sentBefore = 0;
  /** The first that has not come to its place. */
  next = 0;
  /** Everything that was committed before these reads came is applied here. */
  isConfirmed = false;
  /** Some of the reads wait for a ReadIndex, the first or another. */
  isDue = true;
  /** Some were asked for with their context, and so have places. */
  #hasPlaced = false;
  /** Reads that could be carried out, and wait for a turn with room for their answers. */
  readonly late = new Set<number>();
  #renewed: Set<number> | undefined;
  /** Reads not answered yet. */
  open = 0;
  /** Why it was not carried out the last time. */
  refusal: Refusal = "unreachable";
  /** How often a transaction's lock was in its way, and when first, by the partition's `RequestClock`. */
  lockedTimes = 0;
  lockedSinceMs: number | undefined = undefined;
  askedMs = 0;
  /** Its reader's, when the batch was made, or its latest confirmation was asked for. */
  lastForwarded = 0;
  /** While another node is asked. */
  forwarded: ForwardedReads | undefined;
  /** Reads of later batches are held back for it, and are asked for again when it is done. */
  isAwaited = false;
  /** Keys that are being purged, and whether one has been since the last try. */
  purging: Set<Key> | undefined;
  isPurged = false;
  /** Those that were prepared when a read of all keys was first held up. */
  #awaited: readonly TransactionId[] | undefined;

  constructor(guarantee: ReadGuarantee, deadlineMs: number) {
    this.guarantee = guarantee;
    this.deadlineMs = deadlineMs;
  }

  add(
    spec: CommandSpec,
    args: Args,
    sink: ReplySink,
    context: RequestContext | undefined,
    writes: WritePlaces,
    behind: number,
    sequence: number,
  ): void {
    if (this.reads.length === 0) this.#sentBefore = writes.sent;
    if (context?.order?.hasOpenWrites !== true) this.#isBehindWrites = false;
    if (context?.order?.isBusy !== true) this.#isAmongOthers = false;
    if (context !== undefined) this.#hasPlaced = true;
    const isJoined = behind > writes.sent;
    this.reads.push({
      spec,
      sink,
      context,
      sequence,
      place: writes.given,
      behind,
      isJoined,
      firstBound: this.#keep(args),
    });
    this.open += 1;
  }

  /** Of the next read, all but its name. Returns its `firstBound`. */
  #keep(args: Args): number {
    for (let i = 1; i < args.count; i += 1) {
      this.#bytes.raw(args.bytes, args.start(i), args.end(i));
      this.#bounds.push(this.#bytes.length);
    }
    return this.#bounds.length - args.count;
  }

  /** Shares its owners out among itself and new batches, `count` in all at most. Returns the new ones. `args` is scratch space. */
  divide(count: number, args: Args): ReadBatch[] {
    // This batch keeps places in order.
    if (this.late.size > 0 || this.#hasPlaced) return [];
    const shares: ReadBatch[] = [this];
    const shareOf = new Map<object, number>();
    this.reads.forEach((read, i) => {
      if (read.sink === undefined) return;
      const at = shareOf.get(this.remoteOwnerOf(i)) ?? shareOf.size % count;
      shareOf.set(this.remoteOwnerOf(i), at);
      if (at === 0) return;
      const share = (shares[at] ??= new ReadBatch(this.guarantee, this.deadlineMs));
      this.load(i, args);
      share.reads.push({ ...read, firstBound: share.#keep(args) });
      share.open += 1;
      this.take(i);
    });
    return shares.slice(1);
  }

  /** `sent`: the writes of this node that have left. Stale reads never wait: a later one would be answered at once. */
  mayWaitFor(awaited: Awaited, sent: number): boolean {
    if (this.guarantee === "stale" || sent !== this.#sentBefore) return false;
    return awaited === "company" ? this.#isAmongOthers : this.#isBehindWrites;
  }

  /** It has had its ReadIndex, which holds for the batches before it, too. A stale one counts as confirmed without any. */
  get awaitsOnlyLocks(): boolean {
    const hasReadIndex = this.isConfirmed && this.guarantee !== "stale";
    return hasReadIndex && this.isDue && this.open > 0 && this.refusal === "locked";
  }

  noteConfirmedAfter(lastForwarded: number): void {
    this.lastForwarded = Math.max(this.lastForwarded, lastForwarded);
  }

  /** Read i has waited for its turn or its client, which is no part of a request's time. Once for each read. */
  renewDeadline(i: number, deadlineMs: number): void {
    this.#renewed ??= new Set();
    if (!this.#renewed.has(i)) this.deadlineMs = deadlineMs;
    this.#renewed.add(i);
  }

  /** One that is not answered. */
  hasPlacedReadOf(order: ContextOrder): boolean {
    return (
      this.#hasPlaced &&
      this.reads.some(({ context, sink }) => context?.order === order && sink !== undefined)
    );
  }

  /** The read's connection has written to the partition since: elsewhere than at its place it might show that. */
  isOvertaken(i: number, group: GroupId): boolean {
    const { context, place } = this.reads[i];
    return (context?.order?.lastWrite(group) ?? 0) > place;
  }

  /** Whether that is so of a read that was put off. */
  hasLateOvertaken(group: GroupId): boolean {
    for (const i of this.late) if (this.isOvertaken(i, group)) return true;
    return false;
  }

  /** Each read has its place beside a write of its connection that has yet to leave, and is carried out there. */
  goesWithWrites(group: GroupId): boolean {
    return this.reads.every(({ isJoined }, i) => isJoined || this.isOvertaken(i, group));
  }

  /**
   * Whether a transaction is in the way of read i, which is confirmed, and in `args`. One of all keys waits for none that is
   * prepared later, and so committed after the read came: a busy partition is never without one. So each key counts by itself.
   */
  isBlocked(i: number, args: Args, transactions: Transactions): boolean {
    const { spec } = this.reads[i];
    if (!transactions.blocks(spec, args)) return false;
    if ((spec.routing !== "all" && spec.routing !== "all-sum") || transactions.isClosed) return true;
    this.#awaited ??= transactions.awaitedByListings;
    const prefix = listedPrefixOf(spec, args);
    return this.#awaited.some((id) => transactions.holdsUnder(id, prefix));
  }

  /** Whether each read is carried out that has its place before that write, and a later one of its connection. */
  hasLeftBefore(write: number, group: GroupId): boolean {
    return this.reads.every(
      ({ sink, place }, i) => sink === undefined || place >= write - 1 || !this.isOvertaken(i, group),
    );
  }

  /** Those that are not answered, for other partitions. `args` is scratch space. */
  takeRest(args: Args): MovedCommand[] {
    const { guarantee } = this;
    return this.reads.flatMap(({ spec: { opcode }, place }, i) => {
      const read = this.take(i);
      if (read === undefined) return [];
      this.load(i, args);
      return { ...read, place: placeOfRead(place), opcode, args: copyArgs(args), guarantee };
    });
  }

  /** Points `args` at command i. Its name is empty, as that of a command from the log. */
  load(i: number, args: Args): void {
    const bounds = this.#bounds;
    const { firstBound } = this.reads[i];
    args.reset(this.#bytes.bytes);
    args.push(bounds[firstBound], bounds[firstBound]);
    for (let at = firstBound, last = this.#lastBound(i); at < last; at += 1)
      args.push(bounds[at], bounds[at + 1]);
  }

  #lastBound(i: number): number {
    return i + 1 < this.reads.length ? this.reads[i + 1].firstBound : this.#bounds.length - 1;
  }

  /** These commands, for another node. `args` is scratch space. */
  encode(reads: readonly number[], args: Args): Bytes {
    const commands = new ByteWriter(1024);
    for (const i of reads) {
      this.load(i, args);
      encodeCommand(commands, this.reads[i].spec.opcode, args);
    }
    return commands.toBytes();
  }

  /** The first arguments of the commands from the i-th on: as a rule their keys. `spans` is scratch space. */
  prefetch(i: number, machine: PartitionMachine, spans: number[]): void {
    const end = Math.min(i + PREFETCH_KEYS_MAX, this.reads.length);
    let count = 0;
    for (let next = i; next < end; next += 1) {
      const { firstBound, sink } = this.reads[next];
      if (sink === undefined || firstBound === this.#lastBound(next)) continue;
      spans[2 * count] = this.#bounds[firstBound];
      spans[2 * count + 1] = this.#bounds[firstBound + 1];
      count += 1;
    }
    machine.view.prefetch(this.#bytes.bytes, spans, 0, count);
  }

  /** Who has open reads in the batches before this one, and in which first: these will show more than was read for it so far. */
  ownersAhead(batches: readonly ReadBatch[]): ReadonlyMap<object, ReadBatch> {
    const owners = new Map<object, ReadBatch>();
    for (const earlier of batches) {
      if (earlier === this) break;
      earlier.reads.forEach(({ sink }, i) => {
        if (sink !== undefined && !owners.has(earlier.remoteOwnerOf(i)))
          owners.set(earlier.remoteOwnerOf(i), earlier);
      });
    }
    return owners;
  }

  /** Of a read that is not answered: whose share of a turn its answer takes. */
  ownerOf(i: number): object {
    const { sink, context } = this.reads[i];
    return ownerOf(sink as ReplySink, context);
  }

  /** Among whose reads it keeps its order when another node answers. */
  remoteOwnerOf(i: number): object {
    return this.reads[i].sink?.follows ?? this.ownerOf(i);
  }

  take(i: number): { sink: ReplySink; context: RequestContext | undefined } | undefined {
    const { sink, context } = this.reads[i];
    if (sink === undefined) return undefined;
    this.reads[i].sink = undefined;
    this.open -= 1;
    if (this.late.size > 0) this.late.delete(i);
    return { sink, context };
  }
}
