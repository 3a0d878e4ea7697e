/** How long the writes to a partition pause after the first of them has met a transaction's lock. */

/** The pause after meeting a lock that the replica here does not show: as a rule the transaction is over. */
const UNSEEN_PAUSE_MS = 1;
/** Else, unless the lock is seen to go before; twice as long each time that it is still there. */
const BLOCKED_PAUSE_MS = 5;
const BLOCKED_PAUSE_MS_MAX = 80;

export class LockPause {
  /** On the monotonic clock. */
  #untilMs = 0;
  /** Times in a row that the first write has met a lock. */
  #times = 0;
  /** The replica here shows the lock that is in the way. */
  #isLockSeen = false;
  /** It has been seen to go, since a write last met one. */
  #hasLockGone = false;

  /** No write has got through since one has met a lock. */
  get isBlocked(): boolean {
    return this.#times > 0;
  }

  lastsAt(nowMs: number): boolean {
    return nowMs < this.#untilMs;
  }

  /** The first write has met a lock. Returns the length of the pause. */
  begin(isLockSeen: boolean, nowMs: number): number {
    const before = this.#times;
    const isOvertaken = before > 0 && this.#hasLockGone;
    this.#hasLockGone = false;
    this.#isLockSeen = isLockSeen;
    this.#times = isOvertaken ? 1 : before + 1;
    // The next transaction was faster, and would be again when its end is seen here. Sent now, the write comes right behind that.
    const pauseMs = isOvertaken ? 0 : pauseMsAfter(before, isLockSeen);
    this.#untilMs = nowMs + pauseMs;
    return pauseMs;
  }

  /** Takes what the replica here shows now. True when the lock was seen and is gone, which ends the pause. */
  endsWith(isLockSeen: boolean): boolean {
    const wasSeen = this.#isLockSeen;
    this.#isLockSeen = isLockSeen;
    if (!wasSeen || isLockSeen) return false;
    this.#hasLockGone = true;
    this.#untilMs = 0;
    return true;
  }

  /** A write has got through. */
  onProgress(): void {
    this.#times = 0;
  }

  clear(): void {
    this.#untilMs = 0;
    this.#times = 0;
  }
}

function pauseMsAfter(timesBefore: number, isLockSeen: boolean): number {
  if (timesBefore === 0 && !isLockSeen) return UNSEEN_PAUSE_MS;
  return Math.min(BLOCKED_PAUSE_MS * 2 ** timesBefore, BLOCKED_PAUSE_MS_MAX);
}
