/**
 * Which groups this node knows to be without a leader that has a majority and that it can reach.
 *
 * A fail-over is ridden out in silence: requests wait for the next leader. But who has had no leader for longer
 * than a fail-over takes has no majority, and requests are refused at once until there is a leader again. The time
 * for which this node stands still itself does not count: it could neither vote nor hear of a leader.
 */
import type { GroupId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { ListeningTime } from "../cluster/listening-time.js";

/** Longer than an election that fails once, by split votes, and the next one, unless votes wait for very slow disks. */
const LOST_AFTER_MS = 1_500;
/** Between two looks of a node at rest. */
const LOOK_MS_MAX = 500;

export class LeaderlessGroups {
  readonly #time: ListeningTime;
  readonly #sinceMs = new Map<GroupId, number>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#time = new ListeningTime(clock, LOOK_MS_MAX);
  }

  /** To be told often, of each group that requests may go to. */
  note(group: GroupId, isServed: boolean): void {
    if (isServed) {
      this.#sinceMs.delete(group);
      return;
    }
    const nowMs = this.#time.nowMs();
    if (!this.#sinceMs.has(group)) this.#sinceMs.set(group, nowMs);
  }

  forget(group: GroupId): void {
    this.#sinceMs.delete(group);
  }

  isLost(group: GroupId): boolean {
    const sinceMs = this.#sinceMs.get(group);
    return sinceMs !== undefined && this.#time.nowMs() - sinceMs >= LOST_AFTER_MS;
  }
}
