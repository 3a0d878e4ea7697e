/**
 * What this node does for the eventual keyspaces that are split (docs/adr/0024): each of its replicas fills those that
 * take over from it here (replica-copy.ts), and lets them take over once the map has the new partitions for the keyspace.
 *
 * Invariants:
 * - From the moment on at which this node follows such a map, its old replicas take and answer nothing (`EventualNode`).
 * - That there is such a map is on this disk before a new replica takes over: a restart does not go back to the old ones.
 */
import {
  type GroupId,
  groupOf,
  type KeyspaceId,
  type NodeId,
  partitionId,
  partitionOf,
} from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Logger } from "../../../ports/logger.js";
import { partitionOfSlot } from "../../../sharding/partitions.js";
import type { ClusterMap } from "../../cluster/map/cluster-map.js";
import { heirsOn } from "../../cluster/map/eventual-splits.js";
import { isRebalanceFast } from "../../cluster/map/rebalance-pace.js";
import type { KeyspaceSplit } from "../../cluster/map/split-map.js";
import { CopyPace } from "../../cluster/splits/copy-pace.js";
import type { EventualReplica } from "./replica.js";
import { ReplicaCopy } from "./replica-copy.js";

export interface ReplicaSplitsHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  replica(group: GroupId): EventualReplica | undefined;
  /** Resolves once the map that this node follows is on its disk. */
  recordMap(): Promise<void>;
}

/** What is on its way to the disk is looked after so often. */
const LOOK_AGAIN_MS = 1;
/** A disk that is behind has so long before it is asked again. */
const CATCH_UP_MS = 100;

/** One replica of this node that is replaced. */
interface Running {
  readonly copy: ReplicaCopy;
  readonly into: KeyspaceId;
  isTakenOver: boolean;
  isBusy: boolean;
  isClosed: boolean;
}

export class ReplicaSplits {
  readonly #host: ReplicaSplitsHost;
  readonly #pace: CopyPace;
  /** By the old partition. */
  readonly #running = new Map<GroupId, Running>();
  /** By the new keyspace: which of this node's replicas take over from which, as the map says that was seen last. */
  readonly #heirs = new Map<KeyspaceId, ReturnType<typeof heirsOn>>();
  #map: ClusterMap | undefined;

  constructor(host: ReplicaSplitsHost) {
    this.#host = host;
    this.#pace = new CopyPace(host.clock);
  }

  /** From time to time, and with each new map: `splits` are those of eventual keyspaces in it. */
  run(map: ClusterMap, splits: readonly KeyspaceSplit[]): void {
    if (this.#map !== map) this.#follow(map, splits);
    for (const split of splits) {
      for (const [partition, heirs] of this.#heirsIn(split)) this.#look(split, partition, heirs);
    }
  }

  #follow(map: ClusterMap, splits: readonly KeyspaceSplit[]): void {
    this.#map = map;
    this.#heirs.clear();
    for (const split of splits) this.#heirs.set(split.target.id, heirsOn(map, split, this.#host.self));
    for (const [group, running] of this.#running) {
      const isDue = this.#heirs.get(running.into)?.has(partitionOf(group)) === true;
      if (isDue && this.#host.replica(group) === running.copy.source) continue;
      running.isClosed = true;
      running.copy.close();
      this.#running.delete(group);
    }
  }

  #heirsIn({ target }: KeyspaceSplit): ReturnType<typeof heirsOn> {
    return this.#heirs.get(target.id) ?? new Map<number, readonly number[]>();
  }

  #look(split: KeyspaceSplit, partition: number, heirs: readonly number[]): void {
    const group = groupOf(split.source.id, partitionId(partition));
    const running = this.#running.get(group) ?? this.#begin(split, group, heirs);
    if (running === undefined) return;
    if (split.isTakenOver && !running.isTakenOver) {
      running.isTakenOver = true;
      running.copy.seal();
      this.#pace.hurry();
    }
    const hasWork = running.isTakenOver ? !running.copy.isOver : !running.copy.isCopied;
    if (running.isBusy || !hasWork) return;
    running.isBusy = true;
    this.#goOn(running)
      .catch((error: unknown) => {
        this.#host.logger.error("a replica could not be split", { group, error: String(error) });
      })
      .finally(() => {
        running.isBusy = false;
      });
  }

  /** Undefined as long as one of the replicas is not open. */
  #begin({ target }: KeyspaceSplit, group: GroupId, partitions: readonly number[]): Running | undefined {
    const source = this.#host.replica(group);
    const heirs = new Map<number, EventualReplica>();
    for (const partition of partitions) {
      const heir = this.#host.replica(groupOf(target.id, partitionId(partition)));
      if (heir !== undefined) heirs.set(partition, heir);
    }
    if (source === undefined || heirs.size < partitions.length) return undefined;
    const copy = new ReplicaCopy(source, heirs, (slot) => partitionOfSlot(slot, target.partitions));
    const running: Running = { copy, into: target.id, isTakenOver: false, isBusy: false, isClosed: false };
    this.#running.set(group, running);
    return running;
  }

  /** Copies what there is to copy. Once the new partitions are the keyspace, nothing changes any more, and they go on. */
  async #goOn(running: Running): Promise<void> {
    const { copy } = running;
    let isRecorded = false;
    while (!running.isClosed && !(copy.isCopied && !running.isTakenOver)) {
      if (running.isTakenOver && !isRecorded) {
        await this.#host.recordMap();
        isRecorded = true;
      } else if (!copy.isCopied) {
        const isUrgent = copy.isUrgent || (this.#map !== undefined && isRebalanceFast(this.#map));
        const isTaken = await this.#pace.inTurn(isUrgent, async () => await copy.step());
        if (!isTaken) await this.#after(CATCH_UP_MS);
      } else if (copy.source.isIdle) {
        await copy.handOver();
        return;
      } else {
        await this.#after(LOOK_AGAIN_MS);
      }
    }
  }

  async #after(delayMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#host.clock.after(delayMs, resolve);
    });
  }

  /** The node stops. */
  close(): void {
    for (const running of this.#running.values()) {
      running.isClosed = true;
      running.copy.close();
    }
  }

  /** What is left to copy of this node's replicas takes a moment. */
  isReady(split: KeyspaceSplit): boolean {
    return this.#isEach(split, (running) => running.copy.isReady);
  }

  /** Some replica has not been copied to its end yet, or begins again. */
  isFarBehind(split: KeyspaceSplit): boolean {
    return !this.#isEach(split, (running) => running.copy.isAtEnd);
  }

  /** This node needs its old replicas no more. */
  isOver(split: KeyspaceSplit): boolean {
    return split.isTakenOver && this.#isEach(split, (running) => running.copy.isOver);
  }

  #isEach(split: KeyspaceSplit, is: (running: Running) => boolean): boolean {
    return [...this.#heirsIn(split).keys()].every((partition) => {
      const running = this.#running.get(groupOf(split.source.id, partitionId(partition)));
      return running !== undefined && is(running);
    });
  }
}
