/**
 * Numbered questions to peers, and a short wait for their receipts. A peer that has let a wait run out is still asked, but not
 * waited for until it answers again: else each question would take the whole time while a node hangs.
 */
import type { NodeId } from "../core/ids.js";
import { within } from "../core/within.js";
import type { Clock } from "../ports/clock.js";

interface Question {
  readonly awaited: Set<NodeId>;
  readonly onAnswered: () => void;
}

export class Receipts {
  readonly #clock: Pick<Clock, "after">;
  readonly #waitMs: number;
  readonly #open = new Map<number, Question>();
  readonly #late = new Set<NodeId>();
  #lastNumber = 0;

  constructor(clock: Pick<Clock, "after">, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /** Resolves when all have answered or are gone, or the time is over. `send`: false when the peer cannot be asked. */
  async ask(peers: readonly NodeId[], send: (peer: NodeId, number: number) => boolean): Promise<void> {
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    const awaited = new Set(peers.filter((peer) => send(peer, number) && !this.#late.has(peer)));
    if (awaited.size === 0) return;
    const answered = new Promise<void>((onAnswered) => {
      this.#open.set(number, { awaited, onAnswered });
    });
    await within(this.#clock, this.#waitMs, answered);
    this.#open.delete(number);
    for (const peer of awaited) this.#late.add(peer);
  }

  onReceipt(peer: NodeId, number: number): void {
    this.#late.delete(peer);
    const question = this.#open.get(number);
    if (question !== undefined) strikeOff(question, peer);
  }

  onDown(peer: NodeId): void {
    this.#late.delete(peer);
    for (const question of this.#open.values()) strikeOff(question, peer);
  }
}

function strikeOff({ awaited, onAnswered }: Question, peer: NodeId): void {
  if (awaited.delete(peer) && awaited.size === 0) onAnswered();
}
