/**
 * The slots that commands under way are about (context-order.ts). Most connections have one such command at a time, so slots are
 * counted only when there is another.
 */

/** What a command is about: one slot, which most are, or several. */
export type Slots = number | ReadonlySet<number>;

/** In the place of a slot: the command may be about any. */
export const ANY_SLOT = -1;
export const NO_SLOTS: Slots = new Set<number>();

export class TakenSlots {
  /** By slot, how many commands are about it. */
  #counts: Map<number, number> | undefined;
  /** Of the latest command, while these are not counted. */
  #latest: ReadonlySet<number> | undefined;

  take(slots: ReadonlySet<number>): void {
    if (this.#latest !== undefined) this.#count(this.#latest, 1);
    this.#latest = slots;
  }

  giveBack(slots: ReadonlySet<number>): void {
    if (this.#latest === slots) this.#latest = undefined;
    else this.#count(slots, -1);
  }

  hasAny(slots: Slots): boolean {
    if (slots === ANY_SLOT) return (this.#latest?.size ?? 0) + (this.#counts?.size ?? 0) > 0;
    if (typeof slots === "number") return this.#has(slots);
    for (const slot of slots) if (this.#has(slot)) return true;
    return false;
  }

  #has(slot: number): boolean {
    return this.#latest?.has(slot) === true || this.#counts?.has(slot) === true;
  }

  #count(slots: ReadonlySet<number>, change: number): void {
    const counts = (this.#counts ??= new Map<number, number>());
    for (const slot of slots) {
      const now = (counts.get(slot) ?? 0) + change;
      if (now === 0) counts.delete(slot);
      else counts.set(slot, now);
    }
  }
}
