/** What sending and receiving snapshots needs of the replica that they are of. */
import type { GroupId, ReplicaId } from "../../core/ids.js";
import type { Logger } from "../../ports/logger.js";
import type { GroupStore } from "../../ports/storage-engine.js";
import type { RaftCore } from "../../raft/types.js";
import type { PartitionMachine } from "../partition/partition-machine.js";

export interface SnapshotGroup {
  /** Not `id`: as a large number it would change the shape of all objects that begin with the `id` of a replica. */
  readonly groupId: GroupId;
  readonly core: RaftCore;
  readonly machine: PartitionMachine;
  readonly store: GroupStore;
  readonly logger: Logger;
  monotonicMs(): number;
  /** There is time for that member: it makes up for none that was lost, and the operator is in no hurry. */
  isPaced(member: ReplicaId): boolean;
  /** Whether any group of this node counts that member's node among its `SnapshotSender.receivers`. */
  isAnySentTo(member: ReplicaId): boolean;
  /** As `SnapshotPace` has it. */
  awaitTurn(sizeBytes: number, restTimes: number, beforeMs: number | undefined): Promise<number>;
  /** There is something to do in this turn. */
  wake(): void;
  /** A snapshot has replaced the state: nothing is known of the entries it covers. */
  onInstalled(): void;
  /** The disk failed: the node must stop. */
  onDiskFailure(error: unknown): void;
}
