/** A new leader's grace period: it hears from the nodes who has been waiting, before it calls the first (docs/adr/0031). */
import { inOneStep } from "../../core/work.js";
import type { Clock } from "../../ports/clock.js";
import type { TaskQueue } from "./task-queue.js";

export const GRACE_PERIOD_MS = 100;
/** So many in that time are part of a crowd, which takes longer to tell of. */
const CROWD = 128;
/** Nobody is served meanwhile, so no round begins after this time whatever comes. */
const GRACE_PERIOD_MS_MAX = 3_000;

type GracePeriodClock = Pick<Clock, "after" | "monotonicMs">;

export class GracePeriod {
  readonly #clock: GracePeriodClock;
  readonly #tasks: Pick<TaskQueue, "add">;
  /** Of all partitions: a node tells of one after the other. */
  #retold = 0;
  /** When that last came to a multiple of `CROWD`. */
  #crowdHeardMs = Number.NEGATIVE_INFINITY;

  constructor(clock: GracePeriodClock, tasks: Pick<TaskQueue, "add">) {
    this.#clock = clock;
    this.#tasks = tasks;
  }

  /** A node has told of a wait that had begun before. */
  noteRetold(): void {
    this.#retold += 1;
    if (this.#retold % CROWD === 0) this.#crowdHeardMs = this.#clock.monotonicMs();
  }

  /** Whether nodes may have yet to tell of a partition whose election this node has won so long ago. */
  mayHearMore(sinceElectedMs: number): boolean {
    const isHearingCrowd = this.#clock.monotonicMs() - this.#crowdHeardMs < GRACE_PERIOD_MS;
    return sinceElectedMs < (isHearingCrowd ? GRACE_PERIOD_MS_MAX : GRACE_PERIOD_MS);
  }

  begin(onEnd: () => void, endMs = this.#clock.monotonicMs() + GRACE_PERIOD_MS_MAX): void {
    const before = this.#retold;
    const endRound = (): void => {
      if (this.#retold - before >= CROWD && this.#clock.monotonicMs() < endMs) this.begin(onEnd, endMs);
      else onEnd();
    };
    // Behind all that has arrived by then.
    this.#clock.after(GRACE_PERIOD_MS, () => this.#tasks.add(inOneStep(endRound)));
  }
}
