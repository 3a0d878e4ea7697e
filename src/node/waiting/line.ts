/**
 * Who waits for something to come to one key, in the order in which they came. Whoever's turn it is is called, tries to take
 * something, and goes, or comes back to the old place when somebody was faster. Pure.
 */
import type { NodeId } from "../../core/ids.js";
import { Calls } from "./calls.js";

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

function isBefore(a: Waiter, b: Waiter): boolean {
  if (a.sinceMs !== b.sinceMs) return a.sinceMs < b.sinceMs;
  return a.node === b.node ? a.number < b.number : a.node < b.node;
}

export class Line {
  /** In order. */
  #waiting: Waiter[] = [];
  /** Made when it is needed, as `#due` is: most lines are idle, and there may be hundreds of thousands. */
  #calls: Calls | undefined;
  /** Elements that are there for those who are held back. */
  #spare = 0;
  /** Whom `newlyDue` has named. */
  #due: Set<Waiter> | undefined;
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
    return this.#waiting.length + (this.#calls?.size ?? 0);
  }

  get hasCalled(): boolean {
    return this.size > this.#waiting.length;
  }

  get #promised(): number {
    return this.#calls?.promised ?? 0;
  }

  add(waiter: Waiter): void {
    const at = this.#placeOf(waiter);
    // An array that grows makes room for 16 more, and most lines stay at one.
    if (this.#waiting.length === 0) this.#waiting = [waiter];
    else this.#waiting.splice(at, 0, waiter);
    if (at < this.#dueInFront) this.#dueInFront = this.#due?.has(waiter) === true ? this.#dueInFront + 1 : at;
  }

  /** One who was called has found nothing. Returns whether `callAll` has been called since. */
  takeBack(waiter: Waiter): boolean {
    const hasMissed = this.#calls?.hasMissed(waiter) === true;
    if (this.#calls?.delete(waiter) === true) this.add(waiter);
    return hasMissed;
  }

  remove(waiter: Waiter): void {
    this.#due?.delete(waiter);
    if (this.#calls?.delete(waiter) === true) return;
    const at = this.#placeOf(waiter);
    if (this.#waiting[at] === waiter) this.#takeOut(at, 1);
    if (this.#waiting.length === 0) this.#handOver.release();
  }

  #takeOut(at: number, count: number): Waiter[] {
    if (at < this.#dueInFront) this.#dueInFront = Math.max(at, this.#dueInFront - count);
    return this.#waiting.splice(at, count);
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
    this.#calls?.missAll();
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
      (this.#calls ??= new Calls()).add(waiter, nowMs, this.#isSilent(waiter.node));
    }
    if (!isHeld) this.#handOver.release();
    this.#spare = isHeld ? available - this.#promised : 0;
    return this.#takeOut(0, turns);
  }

  /** After `call`: who is held back although there may be an element for it. Each is named once. */
  newlyDue(): readonly Waiter[] {
    const end = Math.min(this.#spare, this.#waiting.length);
    if (end <= this.#dueInFront) return [];
    const due = (this.#due ??= new Set());
    const named = this.#waiting.slice(this.#dueInFront, end).filter((waiter) => !due.has(waiter));
    for (const waiter of named) due.add(waiter);
    this.#dueInFront = end;
    return named;
  }

  /** From time to time: waits no more for those who were called long ago. Returns them: the call may have been lost. */
  review(nowMs: number): Iterable<Waiter> {
    return this.#calls?.review(nowMs) ?? [];
  }
}
