/** Other nodes are to know of new topics: over when all that are there have heard of them. */
export class Announcement {
  #left = 0;
  #onOver: (() => void) | undefined;

  /** One more node is to hear of them. */
  begin(): void {
    this.#left += 1;
  }

  /** It has, or is gone. */
  end(): void {
    this.#left -= 1;
    if (this.#left === 0) this.#onOver?.();
  }

  get isOver(): boolean {
    return this.#left === 0;
  }

  whenOver(run: () => void): void {
    this.#onOver = run;
  }
}
