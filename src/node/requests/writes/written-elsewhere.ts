/**
 * The partitions to which this node has written while it had no replica of them. One that comes to it later may lack these
 * writes, and nothing here waits for them to be applied. So it answers stale reads only after one ReadIndex.
 */
import type { GroupId } from "../../../core/ids.js";
import type { GroupReplica } from "../../replication/group-replica.js";

export class WrittenElsewhere {
  readonly #groups = new Set<GroupId>();
  readonly #replicaOf: (group: GroupId) => GroupReplica | undefined;
  readonly #onCaughtUp: (group: GroupId) => void;

  constructor(replicaOf: (group: GroupId) => GroupReplica | undefined, onCaughtUp: (group: GroupId) => void) {
    this.#replicaOf = replicaOf;
    this.#onCaughtUp = onCaughtUp;
  }

  has(group: GroupId): boolean {
    return this.#groups.has(group);
  }

  add(group: GroupId): void {
    this.#groups.add(group);
  }

  forget(group: GroupId): void {
    this.#groups.delete(group);
  }

  /** From time to time. */
  sweep(): void {
    for (const group of this.#groups) {
      const replica = this.#replicaOf(group);
      replica?.awaitReadable((isConfirmed) => {
        const isCaughtUp = isConfirmed && this.#replicaOf(group) === replica;
        if (isCaughtUp && this.#groups.delete(group)) this.#onCaughtUp(group);
      });
    }
  }
}
