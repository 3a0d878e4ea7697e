/**
 * Which groups this node knows to be without a leader that has a majority and that it can reach.
 *
 * A fail-over is ridden out in silence: requests wait for the next leader. But who has had no leader for longer
 * than a fail-over takes has no majority, and requests are refused at once until there is a leader again. The time
 * for which this node stands still itself does not count: it could neither vote nor hear of a leader.
 *
 * Votes wait for disks. So an election that a majority takes part in may be slow, and is waited for.
 */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { ELECTIONS_MS_MAX } from "../cluster/elections.js";
import { ListeningTime } from "../cluster/listening-time.js";

/** `electing`: the replica here takes part in an election, or without one another node reports it; and a majority of the group's nodes is heard. */
export type Leadership = "served" | "electing" | "missing";

/** Longer than a fail-over on sound disks: an election that fails once, by split votes, and the next one. */
const LOST_AFTER_MS = 1_500;
/** Between two looks of a node at rest. */
const LOOK_MS_MAX = 500;

export class LeaderlessGroups {
  readonly #time: ListeningTime;
  readonly #sinceMs = new Map<GroupId, number>();
  readonly #electing = new Set<GroupId>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#time = new ListeningTime(clock, LOOK_MS_MAX);
  }

  /** To be told often, of each group that requests may go to. */
  note(group: GroupId, leadership: Leadership): void {
    if (leadership === "served") return this.forget(group);
    const nowMs = this.#time.nowMs();
    const sinceMs = this.#sinceMs.get(group) ?? nowMs;
    this.#sinceMs.set(group, sinceMs);
    if (leadership === "electing" && nowMs - sinceMs < ELECTIONS_MS_MAX) this.#electing.add(group);
    else this.#electing.delete(group);
  }

  forget(group: GroupId): void {
    if (this.#sinceMs.delete(group)) this.#electing.delete(group);
  }

  /** Its next leader is worth waiting for. */
  isElecting(group: GroupId): boolean {
    return this.#electing.has(group);
  }

  electing(): Iterable<GroupId> {
    return this.#electing;
  }

  isLost(group: GroupId): boolean {
    const sinceMs = this.#sinceMs.get(group);
    if (sinceMs === undefined || this.isElecting(group)) return false;
    return this.#time.nowMs() - sinceMs >= LOST_AFTER_MS;
  }
}
