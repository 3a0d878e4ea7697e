/**
 * Reads chunks of this replica's state for followers that are too far behind for the log.
 *
 * The first chunk is the state beside the tables (`AppliedState`), after its CRC-32C as in the others, which come
 * from the store's snapshot. One snapshot a follower; a follower that asks for the last chunk again gets the same
 * bytes.
 *
 * Whoever has a snapshot needs the log behind it: else the next one is due before the first is installed, and so
 * on for ever, when writes go on. So the log is kept from there on (`sentTo`) until the follower has come as far
 * as others are served from the log, within bounds that the group sets. Past them the snapshot is given up for a
 * newer one. That waits for those of other groups: alone it is through sooner, and has more room for its log.
 */
import { ByteWriter } from "../../codec/byte-writer.js";
import type { SnapshotMeta } from "../../codec/raft-types.js";
import type { Bytes } from "../../core/bytes.js";
import { EMPTY_BYTES } from "../../core/bytes.js";
import { crc32c } from "../../core/crc32c.js";
import { type LogIndex, logIndex, type ReplicaId } from "../../core/ids.js";
import type { AppliedState, GroupSnapshot } from "../../ports/storage-engine.js";
import type { SnapshotRead } from "../../raft/types.js";
import { configurationOf } from "../partition/partition-machine.js";
import { GentleChunks } from "./gentle-chunks.js";
import type { SnapshotGroup } from "./snapshot-group.js";

/** One chunk is under way at a time: large, so that in a hurry a busy event loop's turns do not set the pace. */
const CHUNK_BYTES = 1024 * 1024;
/** Then a member's snapshot is let go of: while one is held, the engine uses no room again, of any group. */
const UNHEARD_MS = 10_000;
/** The log kept for a member may double with each snapshot that was outrun, so often. */
const DOUBLINGS_MAX = 2;
/** For how many times as long as a chunk takes a snapshot rests that is in no hurry; less after each that was outrun. */
const REST_TIMES = 4;
const REST_TIMES_LESS = 2;
/** At the start of each chunk. */
export const CHECKSUM_BYTES = 4;

interface Transfer {
  readonly snapshot: GroupSnapshot;
  readonly meta: SnapshotMeta;
  /** The chunk sent last, and where it starts. */
  chunk: Bytes;
  offsetBytes: number;
  done: boolean;
  /** When the chunk sent last left, if it was paced. */
  sentMs: number | undefined;
  readonly gentle: GentleChunks;
  /** When its member was last known to be there. */
  heardMs: number;
}

export class SnapshotSender {
  readonly #group: SnapshotGroup;
  readonly #transfers = new Map<ReplicaId, Transfer>();
  /** Where the latest snapshot of each member ends that gets one, or has had one and catches up. */
  readonly #sent = new Map<ReplicaId, LogIndex>();
  /** How many snapshots of a member in a row have been outrun by writes. */
  readonly #outrun = new Map<ReplicaId, number>();
  readonly #busy = new Set<ReplicaId>();
  #isClosed = false;

  constructor(group: SnapshotGroup) {
    this.#group = group;
  }

  read(request: SnapshotRead): void {
    if (this.#busy.has(request.to)) return;
    if (this.#mustWait(request.to)) {
      // It is asked for again after a heartbeat.
      this.#group.core.snapshotFailed(request.to);
      return;
    }
    this.#busy.add(request.to);
    this.#answer(request)
      .catch((error: unknown) => {
        this.#group.logger.warn("a snapshot could not be read", {
          group: this.#group.groupId,
          error: String(error),
        });
        this.#drop(request.to);
        this.#group.core.snapshotFailed(request.to);
      })
      .finally(() => {
        this.#busy.delete(request.to);
        this.#group.wake();
      });
  }

  #mustWait(to: ReplicaId): boolean {
    return this.#outrun.has(to) && !this.#sent.has(to) && this.#group.isAnySentTo(to);
  }

  /** Those that get a snapshot in a hurry, or catch up behind one. */
  get receivers(): readonly ReplicaId[] {
    return [...this.#sent.keys()].filter((to) => !this.#hasTime(to));
  }

  /** Whether a member needs the log behind a snapshot. */
  get isNeeded(): boolean {
    return this.#sent.size > 0;
  }

  /**
   * Behind which entry a member that gets a snapshot needs the log, when it has acknowledged `match`; undefined
   * for one that gets none, or has come as far as `upTo`.
   */
  sentTo(to: ReplicaId, match: LogIndex, upTo: LogIndex): LogIndex | undefined {
    const sent = this.#sent.get(to);
    if (sent === undefined) return undefined;
    if (match < upTo) return logIndex(Math.max(sent, match));
    this.#forget(to);
    return undefined;
  }

  /** How much of the log is kept for a member, when it is `bytesMax` for the first snapshot. */
  logBytesMax(to: ReplicaId, bytesMax: number): number {
    return bytesMax * 2 ** Math.min(DOUBLINGS_MAX, this.#outrun.get(to) ?? 0);
  }

  /** The log behind a member's snapshot has grown too long to be kept: the member gets another snapshot. */
  giveUp(to: ReplicaId, lackedBytes: number): void {
    this.#sent.delete(to);
    this.#outrun.set(to, (this.#outrun.get(to) ?? 0) + 1);
    this.#group.logger.warn("writes have outrun a snapshot: it is sent anew", {
      group: this.#group.groupId,
      to,
      lackedBytes,
    });
    // There is no next chunk then, and the transfer begins anew. A chunk that is being read is dropped when it is there.
    if (!this.#busy.has(to)) this.#drop(to);
  }

  /** Lets go of transfers to members that no longer wait for one, and of what only a leader, or a member that is behind, needs. */
  sweep(): void {
    if (this.#transfers.size + this.#sent.size + this.#outrun.size === 0) return;
    const { progress, lastIndex } = this.#group.core.status();
    const nowMs = this.#group.monotonicMs();
    for (const [to, transfer] of [...this.#transfers]) {
      const member = progress.find(({ id }) => id === to);
      if (member?.recentlyActive === true) transfer.heardMs = nowMs;
      const isWaiting = member?.state === "snapshot" && nowMs - transfer.heardMs < UNHEARD_MS;
      if (!isWaiting && !this.#busy.has(to)) this.#drop(to);
    }
    for (const to of [...this.#sent.keys(), ...this.#outrun.keys()]) {
      if (!progress.some(({ id, match }) => id === to && match < lastIndex)) this.#forget(to);
    }
  }

  #forget(to: ReplicaId): void {
    this.#sent.delete(to);
    this.#outrun.delete(to);
  }

  close(): void {
    this.#isClosed = true;
    for (const to of [...this.#transfers.keys()]) this.#drop(to);
  }

  async #answer(request: SnapshotRead): Promise<void> {
    const { to, offsetBytes } = request;
    let transfer = this.#transfers.get(to);
    if (offsetBytes === 0) {
      if (transfer === undefined || transfer.offsetBytes !== 0) transfer = await this.#begin(to);
    } else if (transfer === undefined) {
      this.#group.core.snapshotFailed(to);
      return;
    } else if (offsetBytes === transfer.offsetBytes + transfer.chunk.length && !transfer.done) {
      const next = await transfer.snapshot.next(CHUNK_BYTES, this.#recordsMax(to, transfer));
      transfer.chunk = next ?? EMPTY_BYTES;
      transfer.done = next === undefined;
      transfer.offsetBytes = offsetBytes;
    } else if (offsetBytes !== transfer.offsetBytes) {
      throw new Error(`chunk at ${offsetBytes} asked for, chunk at ${transfer.offsetBytes} sent last`);
    }
    if (this.#group.isPaced(to)) {
      const restTimes = Math.max(0, REST_TIMES - REST_TIMES_LESS * (this.#outrun.get(to) ?? 0));
      transfer.sentMs = await this.#group.awaitTurn(transfer.chunk.length, restTimes, transfer.sentMs);
    } else transfer.sentMs = undefined;
    if (this.#isClosed) {
      // It may have been begun since.
      this.#drop(to);
      return;
    }
    if (!this.#sent.has(to)) {
      // Given up while the chunk was read.
      this.#drop(to);
      this.#group.core.snapshotFailed(to);
      return;
    }
    this.#group.core.snapshotChunk(to, transfer.meta, transfer.offsetBytes, transfer.chunk, transfer.done);
    if (transfer.done) this.#drop(to);
  }

  /** The member's snapshot is paced, and writes have not outrun it. */
  #hasTime(to: ReplicaId): boolean {
    return this.#group.isPaced(to) && !this.#outrun.has(to);
  }

  #recordsMax(to: ReplicaId, { gentle, sentMs }: Transfer): number | undefined {
    if (sentMs === undefined || !this.#hasTime(to)) return undefined;
    return gentle.nextRecords(this.#group.monotonicMs() - sentMs);
  }

  async #begin(to: ReplicaId): Promise<Transfer> {
    this.#drop(to);
    // The snapshot will be of this moment or later.
    this.#sent.set(to, this.#group.machine.appliedIndex);
    const snapshot = await this.#group.store.snapshot({ isGentle: this.#hasTime(to) });
    const { applied } = snapshot;
    const transfer: Transfer = {
      snapshot,
      meta: {
        index: applied.index,
        term: applied.term,
        // Who takes part may have changed since; a snapshot carries the members as of its own index.
        configuration: configurationOf(applied),
      },
      chunk: encodeFirstChunk(applied),
      offsetBytes: 0,
      done: false,
      sentMs: undefined,
      heardMs: this.#group.monotonicMs(),
      gentle: new GentleChunks(),
    };
    this.#transfers.set(to, transfer);
    this.#sent.set(to, applied.index);
    this.#group.logger.info("sending a snapshot", { group: this.#group.groupId, to, index: applied.index });
    return transfer;
  }

  #drop(to: ReplicaId): void {
    this.#transfers.get(to)?.snapshot.release();
    this.#transfers.delete(to);
  }
}

/** The state beside the tables, as a snapshot begins. */
export function encodeFirstChunk(applied: AppliedState): Bytes {
  const writer = new ByteWriter(applied.state.length + 32);
  writer.u32(0);
  writer.varint(applied.index);
  writer.varint(applied.term);
  writer.blob(applied.state);
  const chunk = writer.toBytes();
  chunk.writeUInt32LE(crc32c(chunk, CHECKSUM_BYTES), 0);
  return chunk;
}
