/**
 * The partitions whose replica here may lack what this node has written or shown, and so answers no stale reads yet:
 *
 * - This node has written to it while it had no replica, and nothing here waits for these writes to be applied. One ReadIndex
 *   ends that.
 * - It replays its log after a crash, from a checkpoint that may be a minute old. That needs no other node.
 *
 * Either ends only with `onCaughtUp`, so that no read passes those that have waited.
 */
import type { GroupId } from "../../../core/ids.js";
import type { GroupReplica } from "../../replication/group-replica.js";

export class LaggingReplicas {
  readonly #writtenElsewhere = new Set<GroupId>();
  /** As far as somebody has asked. */
  readonly #replaying = new Set<GroupId>();
  readonly #replicaOf: (group: GroupId) => GroupReplica | undefined;
  readonly #onCaughtUp: (group: GroupId) => void;

  constructor(replicaOf: (group: GroupId) => GroupReplica | undefined, onCaughtUp: (group: GroupId) => void) {
    this.#replicaOf = replicaOf;
    this.#onCaughtUp = onCaughtUp;
  }

  /** Whoever is told yes gets `onCaughtUp`: a replay is watched from here on. */
  has(group: GroupId): boolean {
    if (this.#isReplaying(group)) this.#replaying.add(group);
    return this.#replaying.has(group) || this.#writtenElsewhere.has(group);
  }

  #isReplaying(group: GroupId): boolean {
    return this.#replicaOf(group)?.isReplaying === true;
  }

  noteWrittenElsewhere(group: GroupId): void {
    this.#writtenElsewhere.add(group);
  }

  forget(group: GroupId): void {
    this.#writtenElsewhere.delete(group);
    this.#replaying.delete(group);
  }

  /** From time to time. */
  sweep(): void {
    for (const group of this.#replaying) if (!this.#isReplaying(group)) this.#end(this.#replaying, group);
    for (const group of this.#writtenElsewhere) {
      const replica = this.#replicaOf(group);
      replica?.awaitReadable((isConfirmed) => {
        if (isConfirmed && this.#replicaOf(group) === replica) this.#end(this.#writtenElsewhere, group);
      });
    }
  }

  #end(cause: Set<GroupId>, group: GroupId): void {
    if (cause.delete(group) && !this.has(group)) this.#onCaughtUp(group);
  }
}
