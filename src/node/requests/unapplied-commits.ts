/**
 * Commits over partitions that their leaders have confirmed, and that a replica on this node may not have applied: a stale read
 * would miss them. As a rule it applies them a moment later. What it does not, or gets in a snapshot, is told by a ReadIndex.
 */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { TransactionId } from "../partition/transactions.js";
import type { GroupReplica } from "../replication/group-replica.js";

export interface UnappliedCommitsHost {
  readonly requestTimeoutMs: number;
  applyingReplica(group: GroupId): GroupReplica | undefined;
}

interface Unapplied {
  readonly id: TransactionId;
  readonly lacking: Set<GroupReplica>;
  readonly onShown: () => void;
}

/** Those that are left after so long share one ReadIndex a partition. */
const ASK_AFTER_MS = 50;

export class UnappliedCommits {
  readonly #host: UnappliedCommitsHost;
  readonly #clock: Clock;
  readonly #unasked = new Set<Unapplied>();
  #isAskingDue = false;

  constructor(host: UnappliedCommitsHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
  }

  /** `onShown`: the replicas here have it, or are waited for no longer. It may be called twice. */
  add(id: TransactionId, groups: readonly GroupId[], onShown: () => void): void {
    const replicas = groups.flatMap((group) => this.#host.applyingReplica(group) ?? []);
    const lacking = replicas.filter((replica) => !hasApplied(replica, id));
    if (lacking.length === 0) {
      onShown();
      return;
    }
    this.#unasked.add({ id, lacking: new Set(lacking), onShown });
    if (this.#isAskingDue) return;
    this.#isAskingDue = true;
    this.#clock.after(ASK_AFTER_MS, () => this.#ask());
  }

  onApplied(replica: GroupReplica): void {
    if (this.#unasked.size === 0) return;
    for (const commit of this.#unasked) {
      const { id, lacking, onShown } = commit;
      if (lacking.has(replica) && hasApplied(replica, id)) lacking.delete(replica);
      if (lacking.size > 0) continue;
      this.#unasked.delete(commit);
      onShown();
    }
  }

  #ask(): void {
    this.#isAskingDue = false;
    const commits = [...this.#unasked];
    this.#unasked.clear();
    if (commits.length === 0) return;
    const showAll = (): void => {
      for (const { onShown } of commits) onShown();
    };
    const cancelTimer = this.#clock.after(this.#host.requestTimeoutMs, showAll);
    const behind = new Set<GroupReplica>();
    for (const { lacking } of commits) for (const replica of lacking) behind.add(replica);
    for (const replica of [...behind]) {
      replica.awaitReadable((isConfirmed) => {
        if (isConfirmed) behind.delete(replica);
        if (behind.size > 0) return;
        cancelTimer();
        showAll();
      });
    }
  }
}

const hasApplied = ({ machine }: GroupReplica, id: TransactionId): boolean =>
  machine.transactions.isCommitted(id);
