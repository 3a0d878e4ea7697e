/**
 * Who waits for something to come to one key, in the order in which they came. Whoever's turn it is is called, tries to take
 * something, and goes, or comes back to the old place when somebody was faster. Pure.
 */
import type { NodeId } from "../../core/ids.js";

export interface Waiter {
  readonly node: NodeId;
  /** The node's own for this wait for this key. */
  readonly number: number;
  /** Since when, by the cluster's time. */
  readonly sinceMs: number;
  /** Elements that it takes at most. */
  readonly count: number;
}

/** Lets a line call one client after the other, for a limited time. */
export interface HandOver {
  /** Whether the next client may be held back until the one before it has been served. */
  tryHold(): boolean;
  /** Nobody is held back now. */
  release(): void;
}

/** Whoever has been called and does nothing does not keep up the others for longer. */
const CALLED_MS = 1_000;

function isBefore(a: Waiter, b: Waiter): boolean {
  if (a.sinceMs !== b.sinceMs) return a.sinceMs < b.sinceMs;
  return a.node === b.node ? a.number < b.number : a.node < b.node;
}

export class Line {
  /** In order. */
  readonly #waiting: Waiter[] = [];
  /** By this node's clock, since when. */
  readonly #called = new Map<Waiter, number>();
  /** Of those, who should have come by now. */
  readonly #late = new Set<Waiter>();
  /** Of those who were called, who cannot have found what has come since. */
  readonly #missed = new Set<Waiter>();
  /** Elements for which somebody has been called, who is not late. */
  #promised = 0;
  /** Elements that are there for those who are held back. */
  #spare = 0;
  /** Whom `newlyDue` has named. */
  readonly #due = new WeakSet<Waiter>();
  /** So many at the front of `#waiting` are among them. */
  #dueInFront = 0;
  readonly #handOver: HandOver;
  readonly #isSilent: (node: NodeId) => boolean;

  /** `isSilent`: its clients are called in their turn, and nobody waits for them. */
  constructor(handOver: HandOver, isSilent: (node: NodeId) => boolean = () => false) {
    this.#handOver = handOver;
    this.#isSilent = isSilent;
  }

  get size(): number {
    return this.#waiting.length + this.#called.size;
  }

  get hasCalled(): boolean {
    return this.#called.size > 0;
  }

  /** Most come last. */
  add(waiter: Waiter): void {
    let at = this.#waiting.length;
    while (at > 0 && isBefore(waiter, this.#waiting[at - 1])) at -= 1;
    this.#waiting.splice(at, 0, waiter);
    if (at < this.#dueInFront) this.#dueInFront = this.#due.has(waiter) ? this.#dueInFront + 1 : at;
  }

  /** One who was called has found nothing. Returns whether `callAll` has been called since. */
  takeBack(waiter: Waiter): boolean {
    if (this.#endCall(waiter)) this.add(waiter);
    return this.#missed.delete(waiter);
  }

  remove(waiter: Waiter): void {
    this.#missed.delete(waiter);
    if (this.#endCall(waiter)) return;
    const at = this.#placeOf(waiter);
    if (this.#waiting[at] === waiter) this.#takeOut(at, 1);
    if (this.#waiting.length === 0) this.#handOver.release();
  }

  #takeOut(at: number, count: number): Waiter[] {
    if (at < this.#dueInFront) this.#dueInFront = Math.max(at, this.#dueInFront - count);
    return this.#waiting.splice(at, count);
  }

  /** False when it had not been called. */
  #endCall(waiter: Waiter): boolean {
    if (!this.#called.delete(waiter)) return false;
    if (!this.#late.delete(waiter)) this.#promised -= waiter.count;
    return true;
  }

  #placeOf(waiter: Waiter): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.#waiting[middle], waiter)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Something has come that is for everybody. */
  callAll(nowMs: number): readonly Waiter[] {
    for (const waiter of this.#called.keys()) this.#missed.add(waiter);
    return this.call(Number.POSITIVE_INFINITY, nowMs);
  }

  /**
   * There are `available` things to take: whose turn it is, beside those who have been called for them. Where that is infinite,
   * nobody takes anything from another, and all are called together.
   */
  call(available: number, nowMs: number): readonly Waiter[] {
    let turns = 0;
    let isHeld = false;
    for (; turns < this.#waiting.length && this.#promised < available; turns += 1) {
      isHeld = this.#promised > 0 && Number.isFinite(available) && this.#handOver.tryHold();
      if (isHeld) break;
      const waiter = this.#waiting[turns];
      if (this.#isSilent(waiter.node)) this.#late.add(waiter);
      else this.#promised += waiter.count;
    }
    if (!isHeld) this.#handOver.release();
    this.#spare = isHeld ? available - this.#promised : 0;
    const next = this.#takeOut(0, turns);
    for (const waiter of next) this.#called.set(waiter, nowMs);
    return next;
  }

  /** After `call`: who is held back although there may be an element for it. Each is named once. */
  newlyDue(): readonly Waiter[] {
    const end = Math.min(this.#spare, this.#waiting.length);
    const named = this.#waiting.slice(this.#dueInFront, end).filter((waiter) => !this.#due.has(waiter));
    for (const waiter of named) this.#due.add(waiter);
    this.#dueInFront = Math.max(this.#dueInFront, end);
    return named;
  }

  /** From time to time: waits no more for those who were called long ago. Returns them: the call may have been lost. */
  review(nowMs: number): Iterable<Waiter> {
    for (const [waiter, sinceMs] of this.#called) {
      if (nowMs - sinceMs < CALLED_MS || this.#late.has(waiter)) continue;
      this.#late.add(waiter);
      this.#promised -= waiter.count;
    }
    return this.#late;
  }
}
