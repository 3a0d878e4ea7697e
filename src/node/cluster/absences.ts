/**
 * For how long members have not been heard. Counted in the time that this node has spent listening: after it has stood
 * still itself, for however long, nobody is taken to be gone.
 */
import type { NodeId } from "../../core/ids.js";
import type { Clock } from "../../ports/clock.js";
import { ListeningTime } from "./listening-time.js";

export class Absences {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #silentMs = new Map<NodeId, number>();
  /** When this node first knew of each. */
  readonly #knownSinceMs = new Map<NodeId, number>();
  readonly #listened: ListeningTime;
  #lookedMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#listened = new ListeningTime(clock);
  }

  /** From time to time, more often than once a second. */
  look(members: readonly NodeId[], isHeard: (node: NodeId) => boolean): void {
    const nowMs = this.#clock.monotonicMs();
    const passedMs = this.#listened.nowMs() - this.#lookedMs;
    this.#lookedMs += passedMs;
    for (const node of this.#silentMs.keys()) {
      if (members.includes(node)) continue;
      this.#silentMs.delete(node);
      this.#knownSinceMs.delete(node);
    }
    for (const node of members) {
      if (!this.#knownSinceMs.has(node)) this.#knownSinceMs.set(node, nowMs);
      this.#silentMs.set(node, isHeard(node) ? 0 : this.silentMs(node) + passedMs);
    }
  }

  silentMs(node: NodeId): number {
    return this.#silentMs.get(node) ?? 0;
  }

  /** For how long this node has known of the member. */
  knownMs(node: NodeId): number {
    const nowMs = this.#clock.monotonicMs();
    return nowMs - (this.#knownSinceMs.get(node) ?? nowMs);
  }
}
