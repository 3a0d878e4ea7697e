/** The readers and writers of the partitions that this node has asked something of: each is made with its first request. */
import type { MinikeyError } from "../../core/errors.js";
import type { GroupId } from "../../core/ids.js";
import { keyspaceDropped, nodeStopping, refusalError } from "../protocol/refusal.js";
import { type LanesHost, PartitionLanes } from "./lanes/partition-lanes.js";
import { MOVED } from "./moved-commands.js";
import { PartitionReader } from "./reads/partition-reader.js";
import type { ReaderHost } from "./reads/reader-host.js";
import type { RequestsHost } from "./requests-host.js";
import { PartitionWriter } from "./writes/partition-writer.js";
import { type WriterHost } from "./writes/writer-host.js";

type Partitions = Pick<RequestsHost, "exists" | "isReplaced">;
type Host = WriterHost<PartitionWriter> & ReaderHost<PartitionReader> & LanesHost;

/** Where a reader or a writer is undefined, nothing may be asked of the group: `refusalOf` and `ownRefusalOf` say why. */
export class OpenPartitions {
  readonly writers = new Map<GroupId, PartitionWriter>();
  /** For what ends transactions: it must not wait behind writes that wait for these transactions. */
  readonly ownWriters = new Map<GroupId, PartitionWriter>();
  /** For what waits for all replicas, and must hold up no other writes (replication-barrier.ts). */
  readonly barrierWriters = new Map<GroupId, PartitionWriter>();
  readonly readers = new Map<GroupId, PartitionReader>();
  readonly lanes = new Map<GroupId, PartitionLanes>();
  /** The node stops: none is made any more. */
  isClosed = false;
  readonly #partitions: Partitions;
  readonly #host: Host;

  constructor(partitions: Partitions, host: Host) {
    this.#partitions = partitions;
    this.#host = host;
  }

  readerOf(group: GroupId): PartitionReader | undefined {
    return this.readers.get(group) ?? this.#newReader(group);
  }

  writerOf(group: GroupId): PartitionWriter | undefined {
    return this.writers.get(group) ?? this.#newWriter(group);
  }

  lanesOf(group: GroupId): PartitionLanes | undefined {
    return this.lanes.get(group) ?? this.#newLanes(group);
  }

  ownWriterOf(group: GroupId): PartitionWriter | undefined {
    return this.ownWriters.get(group) ?? this.#newOwnWriter(group, this.ownWriters);
  }

  barrierWriterOf(group: GroupId): PartitionWriter | undefined {
    return this.barrierWriters.get(group) ?? this.#newOwnWriter(group, this.barrierWriters);
  }

  #newReader(group: GroupId): PartitionReader | undefined {
    if (this.isClosed || !this.#partitions.exists(group) || this.#partitions.isReplaced(group))
      return undefined;
    const reader = new PartitionReader(group, this.#host);
    this.readers.set(group, reader);
    return reader;
  }

  #newWriter(group: GroupId): PartitionWriter | undefined {
    const reader = this.readerOf(group);
    if (reader === undefined) return undefined;
    const writer = new PartitionWriter(group, this.#host, reader.writes, reader.clock);
    this.writers.set(group, writer);
    return writer;
  }

  #newLanes(group: GroupId): PartitionLanes | undefined {
    const [reader, writer] = [this.readerOf(group), this.writerOf(group)];
    if (reader === undefined || writer === undefined) return undefined;
    const lanes = new PartitionLanes(this.#host, reader, writer);
    this.lanes.set(group, lanes);
    return lanes;
  }

  #newOwnWriter(group: GroupId, writers: Map<GroupId, PartitionWriter>): PartitionWriter | undefined {
    if (this.isClosed || !this.#partitions.exists(group)) return undefined;
    const writer = new PartitionWriter(group, this.#host);
    writers.set(group, writer);
    return writer;
  }

  /** Groups of which something was asked. */
  groups(): ReadonlySet<GroupId> {
    return new Set([...[...this.allWriters()].map(({ group }) => group), ...this.readers.keys()]);
  }

  *allWriters(): IterableIterator<PartitionWriter> {
    yield* this.writers.values();
    yield* this.ownWriters.values();
    yield* this.barrierWriters.values();
  }

  /** Others have taken over from the partition: what clients have asked of it may yet go on there. */
  isMoving(group: GroupId): boolean {
    return this.#partitions.isReplaced(group) && !this.isClosed;
  }

  /** Refuses what is under way to the group, but for what moves. */
  close(group: GroupId): void {
    const isMoving = this.isMoving(group);
    const own = [this.ownWriters, this.barrierWriters];
    const kinds = isMoving ? own : [this.writers, ...own, this.readers, this.lanes];
    const open = kinds.map((kind) => kind.get(group));
    const reader = isMoving ? undefined : this.readers.get(group);
    // Commands that wait for those answered here start now: they must find nothing to wait in.
    for (const kind of kinds) kind.delete(group);
    for (const each of open) each?.close(this.ownRefusalOf(group));
    // Some may wait there for commands that have gone on in other partitions.
    reader?.end();
  }

  /** Of what a client asks. */
  refusalOf(group: GroupId): MinikeyError {
    return this.isMoving(group) ? MOVED : this.ownRefusalOf(group);
  }

  /** Of what this node asks for itself, and of what was under way. */
  ownRefusalOf(group: GroupId): MinikeyError {
    if (this.isClosed) return nodeStopping();
    return this.#partitions.isReplaced(group) ? refusalError("unreachable") : keyspaceDropped();
  }
}
