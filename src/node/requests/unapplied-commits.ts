/**
 * Commits over partitions that their leaders have confirmed, and that a replica on this node may not have applied: a stale read
 * would miss them. As a rule it applies them a moment later. What it gets in a snapshot is told by a ReadIndex.
 */
import type { GroupId } from "../../core/ids.js";
import type { TransactionId } from "../partition/transactions.js";
import type { GroupReplica } from "../replication/group-replica.js";

export interface UnappliedCommitsHost {
  readonly requestTimeoutMs: number;
  monotonicMs(): number;
  applyingReplica(group: GroupId): GroupReplica | undefined;
}

interface Unapplied {
  readonly id: TransactionId;
  readonly deadlineMs: number;
  readonly onShown: () => void;
  /** Replicas that it waits for. */
  lacking: number;
}

export class UnappliedCommits {
  readonly #host: UnappliedCommitsHost;
  /** Oldest first. */
  readonly #byReplica = new Map<GroupReplica, Set<Unapplied>>();

  constructor(host: UnappliedCommitsHost) {
    this.#host = host;
  }

  /** `onShown`: the replicas here have it, or are waited for no longer. */
  add(id: TransactionId, groups: readonly GroupId[], onShown: () => void): void {
    const deadlineMs = this.#host.monotonicMs() + this.#host.requestTimeoutMs;
    const commit = { id, deadlineMs, onShown, lacking: 0 };
    for (const group of groups) {
      const replica = this.#host.applyingReplica(group);
      if (replica === undefined || hasApplied(replica, commit)) continue;
      commit.lacking += 1;
      this.#byReplica.set(replica, (this.#byReplica.get(replica) ?? new Set()).add(commit));
    }
    if (commit.lacking === 0) onShown();
  }

  /** Stops at the first commit that is not applied, as they come nearly in order: `sweep` takes the rest. */
  onApplied(replica: GroupReplica): void {
    const commits = this.#byReplica.get(replica);
    if (commits === undefined) return;
    for (const commit of commits) {
      if (!hasApplied(replica, commit)) return;
      this.#release(replica, commit);
    }
  }

  /** From time to time. */
  sweep(): void {
    const nowMs = this.#host.monotonicMs();
    for (const [replica, commits] of this.#byReplica) {
      const isGone = this.#host.applyingReplica(replica.id) !== replica;
      for (const commit of commits) {
        if (isGone || nowMs >= commit.deadlineMs || hasApplied(replica, commit))
          this.#release(replica, commit);
      }
      if (commits.size === 0) continue;
      const asked = [...commits];
      replica.awaitReadable((isConfirmed) => {
        if (isConfirmed) for (const commit of asked) this.#release(replica, commit);
      });
    }
  }

  #release(replica: GroupReplica, commit: Unapplied): void {
    const commits = this.#byReplica.get(replica);
    if (commits?.delete(commit) !== true) return;
    if (commits.size === 0) this.#byReplica.delete(replica);
    commit.lacking -= 1;
    if (commit.lacking === 0) commit.onShown();
  }
}

/** False again once the partition has forgotten the commit. */
const hasApplied = ({ machine }: GroupReplica, { id }: Unapplied): boolean =>
  machine.transactions.isCommitted(id);
