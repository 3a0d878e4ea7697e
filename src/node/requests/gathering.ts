/**
 * Whether commands that could leave wait a moment for others, as PostgreSQL's do with `commit_delay` (docs/adr/0037).
 *
 * Busy clients send new commands upon answers, one after the other. If the first few left at once, they would have a round of
 * their own, which costs the nodes nearly as much as one for hundreds. So they wait until most of those have come that are
 * usually under way: at most until the last round is over and twice its time has passed again,
 * and never for longer than `WAIT_MS_MAX`.
 *
 * That gains nothing where commands come at their own pace. There each wait has more under way than the last, until waits time
 * out. Then nobody waits for many rounds, and for twice as many when it happens again.
 */
import type { CancelTimer, Clock } from "../../ports/clock.js";

/** Of those that are usually under way, what is waited for. A round is over when as large a part of it is answered. */
const SHARE = 0.85;
/** What is usual follows what is so by this part a round. */
const FOLLOWING = 1 / 8;
const WAITED_ROUNDS = 2;
const WAIT_MS_MAX = 15;
/** A wait that times out counts 1, and one that does not takes as much back. */
const TIMEOUTS_MAX = 3;
/** Rounds without waiting. */
const PAUSE_MIN = 32;
const PAUSE_MAX = 16_384;
/** After so many waits without a pause the next pause is short again. */
const WAITS_TO_RECOVER = 128;
/** After so long without a round, what comes is another load: nothing is usual, and a pause is over. */
const IDLE_MS = 1000;

interface Round {
  readonly size: number;
  readonly leftMs: number;
  overMs: number | undefined;
}

interface Wait {
  readonly beganMs: number;
  untilMs: number;
  hasTimedOut: boolean;
  cancel: CancelTimer | undefined;
}

export class Gathering {
  readonly #usualMin: number;
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #onTimeout: () => void;
  #usual = 0;
  /** The most that were under way since the last round left. */
  #peak = 0;
  #last: Round = { size: 0, leftMs: 0, overMs: 0 };
  #wait: Wait | undefined;
  #timeouts = 0;
  /** Since the last pause. */
  #waits = 0;
  #pauseLeft = 0;
  #nextPause = PAUSE_MIN;

  /** `usualMin`: nobody waits where fewer are usually under way. `onTimeout`: `mustWait` is to be asked again. */
  constructor(usualMin: number, clock: Pick<Clock, "after" | "monotonicMs">, onTimeout: () => void) {
    this.#usualMin = usualMin;
    this.#clock = clock;
    this.#onTimeout = onTimeout;
  }

  /** `underWay`: all that are not answered, those that have `gathered` included. */
  mustWait(gathered: number, underWay: number): boolean {
    this.#peak = Math.max(this.#peak, underWay);
    if (this.#usual < this.#usualMin || this.#pauseLeft > 0) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#last.leftMs > IDLE_MS) return false;
    if (underWay - gathered <= (1 - SHARE) * this.#last.size) this.#last.overMs ??= nowMs;
    if (gathered === 0 || gathered >= SHARE * this.#usual) return false;
    this.#wait ??= {
      beganMs: nowMs,
      untilMs: Number.POSITIVE_INFINITY,
      hasTimedOut: false,
      cancel: undefined,
    };
    return this.#goesOn(this.#wait, nowMs);
  }

  /** So many leave together. */
  onLeft(gathered: number): void {
    if (gathered === 0) return;
    // The others have gone: who is left must not wait a second time.
    const isDeserted = this.#wait?.hasTimedOut === true && gathered < this.#usual / 4;
    this.#usual = isDeserted ? 0 : this.#usual + FOLLOWING * (this.#peak - this.#usual);
    this.#peak = 0;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#last.leftMs > IDLE_MS) {
      this.#usual = 0;
      this.#pauseLeft = 0;
      this.#nextPause = PAUSE_MIN;
    }
    this.#last = { size: gathered, leftMs: nowMs, overMs: undefined };
    if (this.#pauseLeft > 0) this.#pauseLeft -= 1;
    if (this.#wait !== undefined) this.#endWait(this.#wait);
  }

  #goesOn(wait: Wait, nowMs: number): boolean {
    const { leftMs, overMs = Number.POSITIVE_INFINITY } = this.#last;
    const untilMs = Math.min(wait.beganMs + WAIT_MS_MAX, overMs + WAITED_ROUNDS * (overMs - leftMs));
    wait.hasTimedOut ||= nowMs >= untilMs;
    if (wait.hasTimedOut) return false;
    if (untilMs < wait.untilMs) {
      wait.untilMs = untilMs;
      wait.cancel?.();
      wait.cancel = this.#clock.after(Math.ceil(untilMs - nowMs), () => {
        wait.hasTimedOut = true;
        this.#onTimeout();
      });
    }
    return true;
  }

  #endWait({ cancel, hasTimedOut }: Wait): void {
    cancel?.();
    this.#wait = undefined;
    this.#timeouts = Math.max(0, this.#timeouts + (hasTimedOut ? 1 : -1));
    this.#waits += 1;
    if (this.#waits === WAITS_TO_RECOVER) this.#nextPause = PAUSE_MIN;
    if (this.#timeouts < TIMEOUTS_MAX) return;
    this.#pauseLeft = this.#nextPause;
    this.#nextPause = Math.min(2 * this.#nextPause, PAUSE_MAX);
    this.#timeouts = 0;
    this.#waits = 0;
  }
}
