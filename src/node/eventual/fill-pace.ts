/**
 * How fast a new replica is filled while its partition lacks none: as a strong one is (replication/snapshot-pace.ts). After
 * each page the comparison rests for some times as long as the page took.
 */
import { type SessionPace, SILENCE_MS } from "../../eventual/reconcile.js";
import type { Clock } from "../../ports/clock.js";

const REST_TIMES = 4;
/** Of a page with its rest: neither side is to take that for silence. */
const ROUND_MS_MAX = SILENCE_MS / 3;

export class FillPace implements SessionPace {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  #askedMs: number | undefined;

  constructor(clock: Pick<Clock, "monotonicMs" | "after">) {
    this.#clock = clock;
  }

  rest(ask: () => void): void {
    const tookMs = this.#askedMs === undefined ? 0 : this.#clock.monotonicMs() - this.#askedMs;
    const restMs = Math.min(REST_TIMES * tookMs, ROUND_MS_MAX - tookMs);
    const askNow = (): void => {
      this.#askedMs = this.#clock.monotonicMs();
      ask();
    };
    if (restMs > 0) this.#clock.after(restMs, askNow);
    else askNow();
  }
}
