/**
 * Changes the members of the groups that this node leads, one step at a time, until they are those of the cluster map.
 *
 * A leader that lags behind the map could take back in who has left already, and deleted its replica. So it changes
 * nothing before it has asked, in its term, for the newest map: that one is at least as new as those by which earlier
 * leaders went.
 */
import type { ReplicaId, Term } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import type { Logger } from "../../ports/logger.js";
import type { RaftStatus } from "../../raft/types.js";
import { GroupReplica } from "./group-replica.js";
import { Groups } from "./groups.js";
import { type LearnerProgress, nextConfiguration, type WantedMembers } from "./next-configuration.js";

/** Entries that a replica may lack and count as caught up: a learner becomes a voter, a voter may take over. */
export const CAUGHT_UP_ENTRIES = 64;
/** While a leader hands over, its group takes no writes: it does not try again at once. */
const HAND_OVER_AGAIN_MS = 2_000;
/** For a learner to be heard for the first time. */
const LEARNER_HEARD_MS = 2_000;
/** Then the group goes on without it, and it hands over to whoever is left. */
const HAND_OVERS_MAX = 5;

export interface ConfigurationHost {
  readonly groups: Groups;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Logger;
  /** Undefined when the map does not know the group. */
  wanted(group: GroupReplica): WantedMembers | undefined;
  /** Resolves once this node follows the map as of the call, or a later one. */
  catchUpWithMap(): Promise<void>;
}

interface HandOvers {
  readonly term: Term;
  readonly count: number;
  readonly triedMs: number;
}

export class ConfigurationChanges {
  readonly #host: ConfigurationHost;
  /** The terms in which the newest map was asked for. */
  readonly #informed = new WeakMap<GroupReplica, Term>();
  readonly #handOvers = new WeakMap<GroupReplica, HandOvers>();
  /** When this node proposed the last change of a group's members. */
  readonly #proposedMs = new WeakMap<GroupReplica, number>();
  #isAsking = false;

  constructor(host: ConfigurationHost) {
    this.#host = host;
  }

  /** From time to time. */
  run(): void {
    const uninformed: GroupReplica[] = [];
    for (const group of this.#host.groups.all()) {
      if (!group.isLeader || !group.core.canServe) continue;
      const wanted = this.#host.wanted(group);
      if (wanted === undefined) continue;
      const isStaying = wanted.voters.includes(group.replica);
      const target = nextConfiguration(group.core.configuration, wanted, this.#progressIn(group));
      if (target === undefined && isStaying) continue;
      if (this.#informed.get(group) !== group.core.term) uninformed.push(group);
      else if (isStaying || !this.#handOver(group, wanted)) this.#propose(group, target);
    }
    if (uninformed.length > 0 && !this.#isAsking) this.#inform(uninformed);
  }

  /** Learners that have just been added are not taken for silent: others would be given their votes without them. */
  #progressIn(group: GroupReplica): LearnerProgress {
    const { isAlive, isCaughtUp } = progressIn(group);
    const sinceMs =
      this.#host.clock.monotonicMs() - (this.#proposedMs.get(group) ?? Number.NEGATIVE_INFINITY);
    if (sinceMs > LEARNER_HEARD_MS) return { isAlive, isCaughtUp };
    const { learners } = group.core.configuration;
    return { isAlive: (replica) => learners.includes(replica) || isAlive(replica), isCaughtUp };
  }

  #inform(groups: readonly GroupReplica[]): void {
    const terms = groups.map((group) => group.core.term);
    this.#isAsking = true;
    this.#host
      .catchUpWithMap()
      .then(
        () => groups.forEach((group, i) => this.#informed.set(group, terms[i])),
        (error: unknown) => {
          this.#host.logger.debug("members cannot change before the map is known", { error: String(error) });
        },
      )
      .finally(() => {
        this.#isAsking = false;
      });
  }

  /** Whether a leader that is to leave waits for a successor among those that stay. */
  #handOver(group: GroupReplica, wanted: WantedMembers): boolean {
    const { core } = group;
    const { isAlive, isCaughtUp } = progressIn(group);
    const candidates = core.configuration.voters.filter(
      (id) => wanted.voters.includes(id) && isAlive(id) && isCaughtUp(id),
    );
    const before = this.#handOvers.get(group);
    const count = before?.term === core.term ? before.count : 0;
    if (candidates.length === 0 || count >= HAND_OVERS_MAX) return false;
    const nowMs = this.#host.clock.monotonicMs();
    if (count > 0 && before !== undefined && nowMs - before.triedMs < HAND_OVER_AGAIN_MS) return true;
    this.#handOvers.set(group, { term: core.term, count: count + 1, triedMs: nowMs });
    const successor = candidates.reduce((a, b) => (core.matchOf(b) > core.matchOf(a) ? b : a));
    core.transferLeadership(successor);
    this.#host.groups.wake(group);
    return true;
  }

  #propose(group: GroupReplica, target: ReturnType<typeof nextConfiguration>): void {
    if (target === undefined) return;
    const { learners } = group.core.configuration;
    if (target.learners.some((id) => !learners.includes(id))) group.prepareForLearners();
    const result = group.core.proposeConfiguration(target);
    this.#host.groups.wake(group);
    if (!result.ok) return;
    this.#proposedMs.set(group, this.#host.clock.monotonicMs());
    this.#host.logger.info("changing the members of a group", {
      group: group.id,
      voters: target.voters.join(","),
      learners: target.learners.join(","),
    });
  }
}

function progressIn({ core, replica: self }: GroupReplica): LearnerProgress {
  let status: RaftStatus | undefined;
  const find = (replica: ReplicaId) => {
    status ??= core.status();
    return status.progress.find(({ id }) => id === replica);
  };
  return {
    isAlive: (replica) => replica === self || find(replica)?.recentlyActive === true,
    // One that was away for a moment stays in the state `probe` while there is nothing to send: it has all of it.
    isCaughtUp: (replica) => {
      const member = find(replica);
      if (member === undefined || !member.recentlyActive || member.state === "snapshot") return false;
      // What the log does not hold any more takes a snapshot.
      const firstIndex = status?.firstIndex ?? 0;
      return member.match + CAUGHT_UP_ENTRIES >= core.lastIndex && member.match + 1 >= firstIndex;
    },
  };
}
