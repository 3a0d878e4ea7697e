/**
 * Keeps the logs of all groups short in memory. On disk a restart needs them from the last checkpoint on.
 *
 * A voter that is behind, or away, would need a snapshot of all the data for the few writes that it lacks. So those are kept for it,
 * while they are much less than the data and the node has room (docs/adr/0052). Followers keep them too: one may lead by then.
 */
import { type GroupId, type LogIndex, logIndex, type NodeId, type ReplicaId } from "../../core/ids.js";
import type { GroupReplica } from "./group-replica.js";
import type { Groups } from "./groups.js";

/** Of the log in memory, for members of all groups that get a snapshot and will need what follows it. */
const SNAPSHOT_KEPT_BYTES_MAX = 128 * 1024 * 1024;
/** Of a partition's size. For more, a snapshot is no worse. */
const MISSED_SHARE_MAX = 1 / 2;
/** Of the log on disk, which a restart reads: two segments. */
const DISK_BYTES_MAX = 128 * 1024 * 1024;

export interface LogTrimmingParts {
  readonly self: NodeId;
  readonly groups: Pick<Groups, "all" | "log">;
  /** As `NodeOptions` has them. */
  readonly logBytesKept: number;
  readonly missedBytesMax: number;
  readonly snapshotLogBytesMax?: number | undefined;
  readonly view: {
    stateOf(node: NodeId): string;
    isLeaving(node: NodeId): boolean;
    readonly sizes: { of(group: GroupId, nodes: readonly NodeId[]): number | undefined };
  };
  nodeOf(replica: ReplicaId): NodeId | undefined;
}

/** What some voter of a group lacks. */
interface Missed {
  readonly group: GroupReplica;
  readonly after: LogIndex;
  readonly sizeBytes: number;
}

export class LogTrimming {
  readonly #parts: LogTrimmingParts;
  /** Their logs have let go of what a voter lacks: no use in keeping later entries until it is back. */
  readonly #givenUp = new WeakSet<GroupReplica>();

  constructor(parts: LogTrimmingParts) {
    this.#parts = parts;
  }

  run(): void {
    const groups = [...this.#parts.groups.all()];
    for (const group of groups)
      if (this.#givenUp.has(group) && !this.#isAnyUnknown(group)) this.#givenUp.delete(group);
    const bytesKept = this.#parts.logBytesKept / groups.length;
    const long = groups.filter((group) => group.isLogBeyond(bytesKept));
    if (long.length === 0) return;
    const { snapshotLogBytesMax = SNAPSHOT_KEPT_BYTES_MAX } = this.#parts;
    const snapshotBytesMax =
      snapshotLogBytesMax / Math.max(1, groups.filter((group) => group.sendsSnapshots).length);
    const kept = this.#choose(
      long.flatMap((group) => this.#missedIn(group) ?? []),
      bytesKept,
    );
    for (const group of long) group.trimLog(bytesKept, snapshotBytesMax, kept.get(group));
  }

  /** Whether a checkpoint is to leave the group's log on disk: this node may stop before a voter is back. */
  isWantedOnDisk(group: GroupReplica): boolean {
    const { groups, view, missedBytesMax } = this.#parts;
    // The first segment also has entries that nobody needs.
    const hasRoom = groups.log.neededBytes() < Math.min(DISK_BYTES_MAX, 2 * missedBytesMax);
    if (!hasRoom || this.#givenUp.has(group)) return false;
    return group.core.configuration.voters.some((voter) => {
      const node = voter === group.replica ? undefined : this.#parts.nodeOf(voter);
      return node !== undefined && (view.isLeaving(node) || this.#isAway(voter));
    });
  }

  /** The smallest first: they spare the most snapshots. */
  #choose(missed: readonly Missed[], bytesKept: number): Map<GroupReplica, LogIndex> {
    const { self, view, missedBytesMax } = this.#parts;
    const kept = new Map<GroupReplica, LogIndex>();
    let leftBytes = missedBytesMax;
    for (const { group, after, sizeBytes } of missed.toSorted((a, b) => a.sizeBytes - b.sizeBytes)) {
      const dataBytes = view.sizes.of(group.id, [self]) ?? Number.POSITIVE_INFINITY;
      if (sizeBytes > Math.min(leftBytes, bytesKept + MISSED_SHARE_MAX * dataBytes)) this.#givenUp.add(group);
      else {
        kept.set(group, after);
        leftBytes -= sizeBytes;
      }
    }
    return kept;
  }

  #missedIn(group: GroupReplica): Missed | undefined {
    const { core, isLeader, replica } = group;
    const start = core.status().firstIndex - 1;
    const others = core.configuration.voters.filter((voter) => voter !== replica);
    const matches: number[] = isLeader ? others.map((voter) => core.matchOf(voter)) : [];
    if (this.#isAnyUnknown(group) && !this.#givenUp.has(group)) matches.push(start);
    const after = Math.min(...matches.filter((match) => match >= start));
    if (after >= core.lastIndex) return undefined;
    return { group, after: logIndex(after), sizeBytes: core.logMemoryAfter(logIndex(after)) };
  }

  /** Whether a voter may lack anything, for all that this replica knows. */
  #isAnyUnknown({ core, isLeader, replica }: GroupReplica): boolean {
    return core.configuration.voters.some(
      (voter) => voter !== replica && (isLeader ? core.matchOf(voter) === 0 : this.#isAway(voter)),
    );
  }

  #isAway(voter: ReplicaId): boolean {
    const node = this.#parts.nodeOf(voter);
    return node !== undefined && this.#parts.view.stateOf(node) !== "active";
  }
}
