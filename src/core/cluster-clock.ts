/**
 * What the nodes of a cluster together take for the time of day: each its own wall clock while that is within half a
 * second of the median of all clocks that it has heard of, and the median when it is a second off, or more. A clock that
 * jumps or is hours off is overruled by the others, as long as these are the majority; of two clocks the earlier counts.
 *
 * ```
 *   what is called now,    500 ms ┤      ╱╲
 *   less the median               │    ╱    ╲         so a clock that drifts makes no jump
 *                               0 ┼──╱────────╲────→  the own clock, less the median
 *                                    0   500  1,000 ms
 * ```
 * What was heard of another's clock goes on with this node's monotonic clock, which neither jumps nor is set. The two
 * drift apart by up to 0.01 %, so what was heard is forgotten after an hour.
 *
 * What comes late, as to a process that stood still, makes the other's clock look behind, and never ahead. So that a
 * clock is ahead of what was known is believed at once, that it has gone back only when nothing else has been heard for
 * two seconds: else this node would call its own right clock wrong, and what it writes then would lose against what is older.
 *
 * A node that starts while another is away is told that one's clock by those that remember it: else the two that are left would
 * have different medians.
 *
 * Invariant: `#others` are the offsets of the clocks in `#heard` that are not stale, in their order.
 */
import type { NodeId } from "./ids.js";

/** How far the own clock may be off the median before it is held. */
export const HELD_WITHIN_MS = 500;
/** What was heard longer ago than this says nothing any more. */
export const STALE_AFTER_MS = 3_600_000;
/** Several reports long. */
export const GONE_BACK_AFTER_MS = 2_000;
/** Of a clock that is held. The first reports that a node hears may have come late, and there is nothing to compare them with. */
const TOLD_AFTER_MS = 2_000;

export interface ClusterClockHost {
  /** Milliseconds since 1970; may jump. */
  wallMs(): number;
  /** Milliseconds from an arbitrary start; never goes back. */
  monotonicMs(): number;
  /** The own clock has been held for a while: so much ahead of the median, behind it when negative. */
  onHeld(aheadMs: number): void;
  /** After `onHeld`: the own clock is followed again. */
  onReleased(): void;
}

interface Heard {
  /** Their wall clock less the own monotonic clock. */
  readonly offsetMs: number;
  /** When it was heard last. */
  readonly atMs: number;
  /** Since when it has only looked to have gone back, and to what at most; undefined when it does not. */
  readonly behind: { readonly sinceMs: number; readonly offsetMs: number } | undefined;
  /** Only other nodes have told of it. */
  readonly isRelayed?: true;
}

/** A node, what its wall clock shows now, and how long ago it has said so itself; in milliseconds. */
export type RelayedClock = readonly [node: NodeId, wallMs: number, ageMs: number];

export class ClusterClock {
  readonly #host: ClusterClockHost;
  readonly #heard = new Map<NodeId, Heard>();
  #others: number[] = [];
  /** When the first of what was heard will be stale, by the monotonic clock. */
  #staleAtMs = Number.POSITIVE_INFINITY;
  /** By the monotonic clock; undefined while the own clock is followed. */
  #heldSinceMs: number | undefined;
  #hasTold = false;

  constructor(host: ClusterClockHost) {
    this.#host = host;
  }

  /** Other clocks that the time is taken from. */
  get others(): number {
    return this.#others.length;
  }

  /** A message of `node` says what its wall clock showed when it was sent. */
  onHeard(node: NodeId, theirWallMs: number): void {
    if (!Number.isFinite(theirWallMs)) return;
    const atMs = this.#host.monotonicMs();
    this.#heard.set(node, heardOf(this.#heard.get(node), theirWallMs - atMs, atMs));
    this.#sort(atMs);
  }

  /** The other clocks, for a node that may not hear them. */
  relay(): RelayedClock[] {
    const nowMs = this.#host.monotonicMs();
    return [...this.#heard].map(([node, { offsetMs, atMs }]) => [
      node,
      Math.max(0, Math.floor(nowMs + offsetMs)),
      Math.ceil(nowMs - atMs),
    ]);
  }

  /** As if the node had been heard here that long ago; nothing is taken of one that has been. */
  onRelayed([node, wallMs, ageMs]: RelayedClock): void {
    const nowMs = this.#host.monotonicMs();
    const offsetMs = wallMs - nowMs;
    const known = this.#heard.get(node);
    // Of several tellings the one that looks furthest ahead has come quickest.
    if (known !== undefined && (known.isRelayed !== true || offsetMs <= known.offsetMs)) return;
    this.#heard.set(node, { offsetMs, atMs: nowMs - ageMs, behind: undefined, isRelayed: true });
    this.#sort(nowMs);
  }

  /** Milliseconds since 1970. May go back, as any wall clock may. */
  nowMs(): number {
    const wallMs = this.#host.wallMs();
    if (this.#others.length === 0) {
      this.#release();
      return wallMs;
    }
    const monotonicMs = this.#host.monotonicMs();
    if (monotonicMs >= this.#staleAtMs) this.#sort(monotonicMs);
    const medianMs = monotonicMs + this.#medianWith(wallMs - monotonicMs);
    const aheadMs = wallMs - medianMs;
    if (Math.abs(aheadMs) <= HELD_WITHIN_MS) {
      this.#release();
      return wallMs;
    }
    this.#heldSinceMs ??= monotonicMs;
    if (!this.#hasTold && monotonicMs - this.#heldSinceMs >= TOLD_AFTER_MS) {
      this.#hasTold = true;
      this.#host.onHeld(Math.round(aheadMs));
    }
    const keptMs = Math.max(0, 2 * HELD_WITHIN_MS - Math.abs(aheadMs));
    return Math.floor(medianMs + Math.sign(aheadMs) * keptMs);
  }

  /** Of the other offsets and this one. With it among n others it is the one with ⌊n / 2⌋ before it. */
  #medianWith(own: number): number {
    const others = this.#others;
    const middle = Math.floor(others.length / 2);
    const least = middle === 0 ? Number.NEGATIVE_INFINITY : others[middle - 1];
    const most = middle === others.length ? Number.POSITIVE_INFINITY : others[middle];
    return Math.min(Math.max(own, least), most);
  }

  #sort(nowMs: number): void {
    this.#others = [];
    this.#staleAtMs = Number.POSITIVE_INFINITY;
    for (const [node, { offsetMs, atMs }] of this.#heard) {
      if (nowMs - atMs >= STALE_AFTER_MS) {
        this.#heard.delete(node);
        continue;
      }
      this.#others.push(offsetMs);
      this.#staleAtMs = Math.min(this.#staleAtMs, atMs + STALE_AFTER_MS);
    }
    this.#others.sort((a, b) => a - b);
  }

  #release(): void {
    this.#heldSinceMs = undefined;
    if (!this.#hasTold) return;
    this.#hasTold = false;
    this.#host.onReleased();
  }
}

/** What is known of a clock after it was heard at `atMs`, with this offset. */
function heardOf(known: Heard | undefined, offsetMs: number, atMs: number): Heard {
  if (known === undefined || offsetMs >= known.offsetMs) return { offsetMs, atMs, behind: undefined };
  const { behind } = known;
  // After a silence what comes first may be late again; and what is far from it says something else.
  const isSame = behind !== undefined && Math.abs(offsetMs - behind.offsetMs) <= HELD_WITHIN_MS;
  const before = isSame && atMs - known.atMs < GONE_BACK_AFTER_MS ? behind : undefined;
  const sinceMs = before?.sinceMs ?? atMs;
  const latestMs = Math.max(before?.offsetMs ?? offsetMs, offsetMs);
  if (atMs - sinceMs >= GONE_BACK_AFTER_MS) return { offsetMs: latestMs, atMs, behind: undefined };
  return { offsetMs: known.offsetMs, atMs, behind: { sinceMs, offsetMs: latestMs } };
}
