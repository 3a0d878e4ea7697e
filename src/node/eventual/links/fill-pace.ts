/**
 * How fast a new replica is filled while its partition lacks none: as a strong one is (replication/snapshot-pace.ts). After
 * each page the comparison rests for some times as long as the page took, beyond its way there and back.
 */
import { type SessionPace, SILENCE_MS } from "../../../eventual/reconcile.js";

const REST_TIMES = 4;
/** Of a page with its rest: neither side is to take that for silence. */
const ROUND_MS_MAX = SILENCE_MS / 3;

export interface FillHost {
  nowMs(): number;
  after(delayMs: number, run: () => void): void;
  /** A replica is missing by now, or the operator is in a hurry: there is no time for rests. */
  isUrgent(): boolean;
}

/** To be made when its session begins. */
export class FillPace implements SessionPace {
  readonly #host: FillHost;
  #askedMs: number;
  /** The shortest round; mostly the first, whose answer is hardly any work. */
  #wayMs = Number.POSITIVE_INFINITY;

  constructor(host: FillHost) {
    this.#host = host;
    this.#askedMs = host.nowMs();
  }

  rest(ask: () => void): void {
    const host = this.#host;
    const tookMs = host.nowMs() - this.#askedMs;
    this.#wayMs = Math.min(this.#wayMs, tookMs);
    const restMs = Math.min(REST_TIMES * (tookMs - this.#wayMs), ROUND_MS_MAX - tookMs);
    const askNow = (): void => {
      this.#askedMs = host.nowMs();
      ask();
    };
    if (restMs > 0 && !host.isUrgent()) host.after(restMs, askNow);
    else askNow();
  }
}
